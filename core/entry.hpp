#pragma once

#include "core/configuration.hpp"
#include "core/types.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace graftd {

// Bytes that never change, which copies share. Those of an entry are in the log, on their way to
// every follower and to the disk, and wait for the next save of the state: they are in memory once.
class Payload {
 public:
  Payload() = default;

  Payload(std::string_view bytes)
      : bytes_(std::make_shared_for_overwrite<char[]>(bytes.size())), size_(bytes.size()) {
    std::copy(bytes.begin(), bytes.end(), bytes_.get());
  }

  Payload(const std::string& bytes) : Payload(std::string_view(bytes)) {}

  Payload(const char* bytes) : Payload(std::string_view(bytes)) {}

  std::string_view view() const { return {bytes_.get(), size_}; }

  operator std::string_view() const { return view(); }

  std::size_t size() const { return size_; }

  bool operator==(const Payload& other) const { return view() == other.view(); }

 private:
  std::shared_ptr<char[]> bytes_;
  std::size_t size_ = 0;
};

// One entry of the replicated log. `payload` is encoded once, when it is proposed, and the same
// bytes are hashed, stored, sent and applied.
struct Entry {
  Index index;
  Term term;
  Digest log_hash;  // over the previous entry's chain, the term and the payload
  Payload payload;
  bool operator==(const Entry&) const = default;
};

// Names an entry and, through the chain, everything before it.
struct Position {
  Index index;
  Term term;
  Digest log_hash;
  bool operator==(const Position&) const = default;
};

inline Position position_of(const Entry& entry) {
  return {entry.index, entry.term, entry.log_hash};
}

// Bytes an entry takes in memory, on disk and on the wire, near enough for limits.
inline std::size_t approximate_bytes(const Entry& entry) { return entry.payload.size() + 48; }

// 64-bit hash of some bytes (core/entry.cpp says which).
Digest digest_of(std::string_view bytes, Digest seed = {});
Digest next_log_hash(Digest previous, Term term, std::string_view payload);

void write_position(ByteWriter& out, const Position& position);
Position read_position(ByteReader& in);

// Raft creates two kinds of entries itself, and the first byte of the payload identifies them. Any
// other payload is a command of the state machine (core/kv/command.hpp), which is opaque to Raft.
constexpr std::uint8_t noop_entry_tag = 0;
constexpr std::uint8_t configuration_entry_tag = 3;

Payload encode_noop_entry();
Payload encode_configuration_entry(const Configuration& configuration);

// Returns true if the payload is tagged as a configuration entry. Does not validate the rest.
inline bool is_configuration_entry(std::string_view payload) {
  return payload.starts_with(static_cast<char>(configuration_entry_tag));
}

// Returns nullopt if the payload is not a well-formed configuration entry.
std::optional<Configuration> decode_configuration_entry(std::string_view payload);

}  // namespace graftd
