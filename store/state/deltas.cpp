#include "store/state/deltas.hpp"

#include "store/state/blocks.hpp"

#include <map>
#include <utility>
#include <vector>

namespace graftd::store::state {

namespace {

// A large delta commits its blocks in transactions of this size, which bounds the page cache.
constexpr std::uint64_t transaction_bytes_max = 4 << 20;

// Marks the versions that need not be saved because a compacted one has replaced them. Small
// requests can store a large value again and again, and the quota bounds only the uncompacted
// versions. A version that changes the size stays, because the garbage collector's estimate depends
// on it.
std::vector<bool> find_unreachable(const kv::SnapshotDelta& delta) {
  std::vector<bool> is_unreachable(delta.versions.size());
  std::map<std::string_view, std::size_t> latest;
  for (std::size_t i = 0; i < delta.versions.size() &&
                          delta.versions[i].revision() < delta.metadata.revisions.compacted;
       ++i) {
    const kv::KeyVersion& version = delta.versions[i];
    if (!version.deleted && version.replaced_bytes == kv::stored_bytes(version)) {
      const auto [previous, is_first] = latest.try_emplace(version.key, i);
      is_unreachable[std::exchange(previous->second, i)] = !is_first;
    }
  }
  return is_unreachable;
}

// May commit the caller's transaction and begin another. That keeps the delta atomic, because
// startup ignores blocks that are newer than the revision in the `snapshot` row.
BlockUsage save_versions(StoredSnapshot& stored, const kv::SnapshotDelta& delta) {
  const std::uint64_t generation = stored.row.generation;
  const std::uint64_t first_number = stored.current->collector.next_block_number();
  stored.current->statements.delete_blocks_from.bind(generation, first_number).run();
  BlockWriter writer(
      stored.current->statements, stored.files, {generation, first_number}, /*keeps_damage=*/true);
  std::uint64_t committed_bytes = 0;
  const std::vector<bool> is_unreachable = find_unreachable(delta);
  for (std::size_t i = 0; const kv::KeyVersion& version : delta.versions) {
    if (writer.row_bytes() - committed_bytes >= transaction_bytes_max) {
      committed_bytes = writer.row_bytes();
      stored.current->database.execute("COMMIT");
      stored.current->database.execute("BEGIN IMMEDIATE");
    }
    if (!is_unreachable[i] && version.revision() > stored.row.metadata.revisions.current) {
      writer.add(version);
    }
    ++i;
  }
  writer.flush();
  return writer.usage();
}

}  // namespace

std::uint64_t save_delta(StoredSnapshot& stored, const kv::SnapshotDelta& delta) {
  if (stored.current == nullptr) {
    throw CorruptionError("it has not been replaced yet");
  }
  Transaction transaction(stored.current->database);
  const BlockUsage usage = save_versions(stored, delta);
  std::uint64_t written_bytes = usage.bytes;
  for (const auto& [name, bytes] : delta.records) {
    if (bytes) {
      write_record(stored.current->statements, stored.row.generation, name, *bytes);
    } else {
      stored.current->statements.delete_record.bind(stored.row.generation, Blob{name}).run();
    }
    written_bytes += kv::approximate_record_bytes(name, bytes.value_or(""));
  }
  SnapshotRow written =
      stored.write_metadata(*stored.current, stored.row.generation, delta.metadata);
  stored.files.commit(transaction);
  stored.current->collector.add(usage);
  stored.row = std::move(written);
  return written_bytes;
}

std::uint64_t save_restored_values(StoredSnapshot& stored, const kv::RestoredValues& restored) {
  if (stored.current == nullptr) {
    throw CorruptionError("it has not been replaced yet");
  }
  std::uint64_t bytes = 0;
  for (const kv::Value& value : restored.values) {
    bytes += value.size();
  }
  stored.require_room(bytes);
  move_values(stored.current->statements,
              stored.files,
              stored.row.generation,
              stored.files.find_restored(restored.values));
  return bytes;
}

}  // namespace graftd::store::state
