#include "store/state/blocks.hpp"

#include "core/digest.hpp"
#include "store/database_file.hpp"

#include <fmt/core.h>

#include <algorithm>

namespace graftd::store::state {

namespace {

// The garbage of consecutive versions shares one BlockUsage::FutureGarbage up to this size.
constexpr std::uint64_t future_garbage_step = 256 << 10;

Digest checksum_of_keys(const Block& block) {
  Digest checksum = digest_of(block.keys);
  for (const std::uint64_t number :
       {block.generation, block.number, block.oldest.value, block.values_checksum.value}) {
    checksum = combine_digests({number}, checksum);
  }
  return checksum;
}

[[noreturn]] void throw_block_error(const Block& block, std::string_view problem) {
  throw CorruptionError(fmt::format("block {} {}", block.number, problem));
}

}  // namespace

void append_version(Block& block, const kv::KeyVersion& version) {
  const SharedBytes& value = version.versioned.value;
  block.oldest =
      block.keys.empty() ? version.revision() : std::min(block.oldest, version.revision());
  ByteWriter out(block.keys);
  kv::write_version_header(out, version);
  out.varint(value.size());
  block.values += value.view();
  block.values_checksum = digest_of(value, block.values_checksum);
}

void write_block(Statement& statement, const Block& block) {
  statement
      .bind(block.generation,
            block.number,
            block.oldest.value,
            checksum_of_keys(block).value,
            block.values_checksum.value,
            Blob{block.keys},
            Blob{block.values})
      .run();
}

Block read_block(Statement& query, std::uint64_t generation) {
  Block block{.generation = generation,
              .number = query.integer(0),
              .oldest = {query.integer(1)},
              .values_checksum = {query.integer(3)},
              .keys = std::string(query.blob(4)),
              .values = std::string(query.blob(5))};
  if (checksum_of_keys(block).value != query.integer(2)) {
    query.reset();
    throw_block_error(block, "does not match its checksum");
  }
  return block;
}

std::vector<BlockEntry> decode_entries(const Block& block) {
  std::vector<BlockEntry> entries;
  ByteReader in(block.keys);
  while (in.remaining() > 0) {
    entries.push_back({.header = kv::read_version_header(in), .value_bytes = in.varint()});
  }
  if (!in.ok()) {
    throw_block_error(block, "cannot be read");
  }
  return entries;
}

std::vector<kv::KeyVersion> decode_versions(const Block& block) {
  const std::vector<BlockEntry> entries = decode_entries(block);
  std::vector<kv::KeyVersion> versions;
  versions.reserve(entries.size());
  std::string_view values = block.values;
  Digest checksum;
  for (const BlockEntry& entry : entries) {
    const std::string_view value = values.substr(0, entry.value_bytes);
    values.remove_prefix(value.size());
    versions.push_back(entry.header.with_value(value));
    checksum = digest_of(versions.back().versioned.value, checksum);
  }
  if (!values.empty() || checksum != block.values_checksum) {
    throw_block_error(block, "has values that do not match their checksum");
  }
  return versions;
}

void BlockUsage::add(const kv::KeyVersion& version) {
  const std::uint64_t size = kv::stored_bytes(version);
  bytes += size;
  const std::uint64_t garbage = version.replaced_bytes + (version.deleted ? size : 0);
  if (garbage == 0) {
    return;
  }
  if (future_garbage.empty() || future_garbage.back().bytes + garbage > future_garbage_step) {
    future_garbage.emplace_back();
  }
  future_garbage.back().revision = version.revision();
  future_garbage.back().bytes += garbage;
}

void BlockUsage::add(const BlockUsage& later) {
  next_number = later.next_number;
  bytes += later.bytes;
  future_garbage.insert(
      future_garbage.end(), later.future_garbage.begin(), later.future_garbage.end());
}

void BlockWriter::add(const kv::KeyVersion& version) {
  append_version(block_, version);
  usage_.add(version);
  if (block_.keys.size() + block_.values.size() >= block_bytes) {
    flush();
  }
}

void BlockWriter::flush() {
  if (block_.keys.empty()) {
    return;
  }
  block_.number = usage_.next_number++;
  write_block(statements_.insert_block, block_);
  block_.values_checksum = {};
  block_.keys.clear();
  block_.values.clear();
}

}  // namespace graftd::store::state
