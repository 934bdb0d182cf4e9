#include "store/state/blocks.hpp"

#include "core/hash/digest.hpp"
#include "store/database_file.hpp"
#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::store::state {

namespace {

// The garbage of consecutive versions shares one BlockUsage::FutureGarbage up to this size.
constexpr std::uint64_t future_garbage_step = 256 << 10;

// Added to the size of a value if its location and hash follow.
constexpr std::uint64_t in_file_flag = std::uint64_t{1} << 32;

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

// A small value is unloaded only if it is damaged, and the row must match its checksum.
bool belongs_in_file(const kv::Value& value) { return value.is_large() || !value.is_loaded(); }

// Returns the values that must be appended to a file, in order.
std::vector<kv::Value> load_new_values(const std::vector<StoredVersion>& versions,
                                       bool keeps_damage) {
  std::vector<kv::Value> loaded;
  bool is_memory_intact = true;
  for (const StoredVersion& version : versions) {
    is_memory_intact &= version.key.is_intact() && version.versioned.value.is_intact();
    if (belongs_in_file(version.versioned.value) && !version.location) {
      loaded.push_back(version.versioned.value);
    }
  }
  try {
    values::load_all(loaded);
  } catch (const values::DamagedValueError&) {
    is_memory_intact &= std::ranges::all_of(loaded, [](const kv::Value& value) {
      return value.is_loaded() || value.cell()->damage() != kv::ValueCell::Damage::memory;
    });
    if (is_memory_intact && !keeps_damage) {
      throw;
    }
  }
  if (!is_memory_intact) {
    throw DamageError(integrity::Fault::memory, "an unsaved key or value was damaged in memory");
  }
  return loaded;
}

}  // namespace

void write_block(Statement& statement,
                 ValueFiles& files,
                 BlockId id,
                 const std::vector<StoredVersion>& versions,
                 bool keeps_damage) {
  const std::vector<kv::Value> loaded = load_new_values(versions, keeps_damage);
  std::string hashes;
  Block block{
      .generation = id.generation, .number = id.number, .oldest = versions.front().revision()};
  ByteWriter out(block.keys);
  for (auto next_loaded = loaded.begin(); const StoredVersion& version : versions) {
    const kv::Value& value = version.versioned.value;
    block.oldest = std::min(block.oldest, version.revision());
    kv::write_version_header(out, version);
    if (!belongs_in_file(value)) {
      out.varint(value.size());
      block.values += value.view();
      ByteWriter(hashes).fixed64(value.content_hash().value);
      block.values_checksum = digest_of(value, block.values_checksum);
      continue;
    }
    ValueLocation location;
    if (version.location) {
      location = *version.location;
    } else {
      location =
          next_loaded->is_loaded() ? files.append(id, value, *next_loaded) : files.refer(id, value);
      ++next_loaded;
    }
    out.varint(in_file_flag + value.size());
    out.varint(location.file);
    out.varint(location.offset);
    out.fixed64(value.content_hash().value);
  }
  block.values += hashes;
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

StoredVersion BlockEntry::to_version(std::string_view value) const {
  return {header.with_value(location ? values::unplaced_value(value_bytes, value_hash) : value),
          location};
}

std::vector<BlockEntry> decode_entries(const Block& block) {
  std::vector<BlockEntry> entries;
  ByteReader in(block.keys);
  while (in.remaining() > 0) {
    entries.push_back({.header = kv::read_version_header(in), .value_bytes = in.varint()});
    if (BlockEntry& entry = entries.back(); entry.value_bytes >= in_file_flag) {
      entry.value_bytes %= in_file_flag;
      entry.location = {.file = in.varint(), .offset = in.varint()};
      entry.value_hash = {in.fixed64()};
    }
  }
  if (!in.ok()) {
    throw_block_error(block, "cannot be read");
  }
  return entries;
}

std::vector<StoredVersion> decode_versions(const Block& block, bool keeps_damage) {
  const std::vector<BlockEntry> entries = decode_entries(block);
  std::vector<StoredVersion> versions;
  versions.reserve(entries.size());
  std::string_view values = block.values;
  Digest checksum;
  for (const BlockEntry& entry : entries) {
    const std::string_view value = values.substr(0, entry.location ? 0 : entry.value_bytes);
    values.remove_prefix(value.size());
    versions.push_back(entry.to_version(value));
    if (!entry.location) {
      checksum = digest_of(versions.back().versioned.value, checksum);
    }
  }
  bool is_intact = true;
  if (!values.empty() && !(keeps_damage && checksum == block.values_checksum)) {
    ByteReader hashes(values);
    checksum = {};
    for (StoredVersion& version : versions) {
      if (kv::Value& value = version.versioned.value; !version.location) {
        if (const Digest hash{hashes.fixed64()}; hash != value.content_hash()) {
          is_intact = false;
          value = values::unplaced_value(value.size(), hash);
        }
        checksum = digest_of(value, checksum);
      }
    }
  }
  if (checksum != block.values_checksum || !(is_intact || keeps_damage)) {
    throw_block_error(block, "has values that do not match their checksum");
  }
  return versions;
}

std::vector<StoredVersion> read_versions(PreparedStatements& statements, BlockId id) {
  Statement& query = statements.read_blocks.bind(id.generation, id.number);
  const std::optional<Block> block =
      query.step() ? std::optional(read_block(query, id.generation)) : std::nullopt;
  query.reset();
  if (!block || block->number != id.number) {
    throw_block_error({.number = id.number}, "has disappeared");
  }
  return decode_versions(*block);
}

void move_values(PreparedStatements& statements,
                 ValueFiles& files,
                 std::uint64_t generation,
                 const ValueFiles::Move& move) {
  Transaction transaction(statements.database);
  for (const auto& [block, locations] : move) {
    std::vector<StoredVersion> versions = read_versions(statements, {generation, block});
    for (StoredVersion& version : versions) {
      if (version.location && locations.contains(*version.location)) {
        version.versioned.value = files.release(block, *version.location);
        version.location.reset();
      }
    }
    write_block(statements.update_block, files, {generation, block}, versions);
  }
  files.commit(transaction);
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
  const kv::Value& value = version.versioned.value;
  versions_.push_back({version, files_.reclaim(usage_.next_number, value)});
  usage_.add(version);
  row_bytes_ += kv::stored_bytes(version.key.size(), 0);
  (value.is_large() ? file_bytes_ : row_bytes_) += value.size();
  if (row_bytes_ >= block_bytes || file_bytes_ >= block_file_bytes) {
    flush();
  }
}

void BlockWriter::flush() {
  if (versions_.empty()) {
    return;
  }
  write_block(statements_.insert_block,
              files_,
              {generation_, usage_.next_number++},
              versions_,
              keeps_damage_);
  versions_.clear();
  written_row_bytes_ += std::exchange(row_bytes_, 0);
  file_bytes_ = 0;
}

}  // namespace graftd::store::state
