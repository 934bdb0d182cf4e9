#include "core/entry.hpp"

#include "core/bytes.hpp"

namespace graftd {

namespace {

// The finalizer of SplitMix64: a bijection on 64-bit values in which every input bit affects every
// output bit.
std::uint64_t mix(std::uint64_t x) {
  x ^= x >> 30;
  x *= 0xbf58476d1ce4e5b9U;
  x ^= x >> 27;
  x *= 0x94d049bb133111ebU;
  x ^= x >> 31;
  return x;
}

// Reads fewer than eight bytes as a little-endian integer, padded with zeros.
std::uint64_t load_tail(std::string_view bytes) {
  std::uint64_t word = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    word |= static_cast<std::uint64_t>(static_cast<unsigned char>(bytes[i])) << (8 * i);
  }
  return word;
}

}  // namespace

// Mixes in eight bytes at a time. The length is mixed in first, so that the zero padding of the
// last word cannot cause collisions.
Digest digest_of(std::string_view bytes, Digest seed) {
  std::uint64_t hash = mix(seed.value ^ (bytes.size() * 0x9e3779b97f4a7c15U));
  while (bytes.size() >= 8) {
    hash = mix(hash ^ load_fixed64(bytes.data())) + 0x9e3779b97f4a7c15U;
    bytes.remove_prefix(8);
  }
  return {mix(hash ^ load_tail(bytes))};
}

Digest next_log_hash(Digest previous, Term term, std::string_view payload) {
  return digest_of(payload, {mix(previous.value) ^ term.value});
}

void write_position(ByteWriter& out, const Position& position) {
  out.varint(position.index.value);
  out.varint(position.term.value);
  out.fixed64(position.log_hash.value);
}

Position read_position(ByteReader& in) {
  Position position;
  position.index = {in.varint()};
  position.term = {in.varint()};
  position.log_hash = {in.fixed64()};
  return position;
}

Payload encode_noop_entry() { return std::string(1, static_cast<char>(noop_entry_tag)); }

Payload encode_configuration_entry(const Configuration& configuration) {
  std::string payload;
  ByteWriter out(payload);
  out.byte(configuration_entry_tag);
  write_configuration(out, configuration);
  return payload;
}

std::optional<Configuration> decode_configuration_entry(std::string_view payload) {
  if (!is_configuration_entry(payload)) {
    return std::nullopt;
  }
  ByteReader in(payload.substr(1));
  Configuration configuration = read_configuration(in);
  return in.finished() ? std::optional(std::move(configuration)) : std::nullopt;
}

}  // namespace graftd
