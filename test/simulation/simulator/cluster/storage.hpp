#pragma once

#include "core/replica/replica.hpp"

#include <cstdint>

namespace graftd::sim {

// Returns the metadata of the full snapshot with which `write` replaces the stored one, or null.
inline const kv::SnapshotMetadata* replacement_in(const kv::SnapshotWrite& write) {
  if (const auto* load = std::get_if<kv::SharedSnapshotLoad>(&write)) {
    return (*load)->has_failed() ? nullptr : &(*load)->metadata;
  }
  const auto* chunk = std::get_if<kv::SnapshotChunk>(&write);
  if (chunk == nullptr || !chunk->metadata || chunk->source == kv::SnapshotChunk::Source::leader) {
    return nullptr;
  }
  return &*chunk->metadata;
}

// The outcome of one attempt to write to a Storage.
enum class WriteResult : std::uint8_t {
  done,      // The write is durable.
  no_space,  // Nothing was written, and the write may be retried.
  failed,    // The node must stop. The write may or may not be durable.
};

// The interface through which a simulated node uses the production storage code (implemented in
// test/simulation/simulator/store). The node applies the same writes to its Disk model, which
// defines what the storage must contain after a restart.
class Storage {
 public:
  Storage() = default;
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;
  virtual ~Storage() = default;

  // The result of open(): the number that identifies this start of the node, and the recovered
  // data.
  struct OpenResult {
    Incarnation incarnation;
    replica::RecoveredState recovered;
  };

  // Opens the storage for a node start, creating it on the first call, and records a new
  // incarnation (start number). Returns that number and the recovered data.
  virtual OpenResult open(const ClusterId& cluster) = 0;
  // Makes one synchronous attempt to persist a log write. Requires: the storage is open.
  virtual WriteResult write(const raft::LogWrite& write) = 0;
  // Makes one synchronous attempt to persist the changes since the previous snapshot, or a chunk of
  // a received snapshot. Requires: the storage is open.
  virtual WriteResult write(const kv::SnapshotWrite& write) = 0;
  // Simulates the end of the node's process, at any point during the given in-flight writes. Either
  // pointer is null if no such write is in flight. Call open() before the next write.
  virtual void crash(const raft::LogWrite* write, const kv::SnapshotWrite* snapshot_write) = 0;
  // Makes the disk full, so that writes that need space return no_space, or ends that condition.
  virtual void set_full(bool full) = 0;
  // Stops injecting I/O errors and power cuts into later writes.
  virtual void stop_faults() = 0;
};

}  // namespace graftd::sim
