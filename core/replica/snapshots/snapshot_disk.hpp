#pragma once

#include "core/replica/base/effects.hpp"

#include <functional>
#include <memory>

namespace graftd::replica {

// The one write to the stored snapshot that may be in flight. Saves, received snapshots and repairs
// take turns here, so a received snapshot never overwrites a newer save.
class SnapshotDisk {
 public:
  using Done = std::function<void(StepContext& ctx, const SnapshotWritten& written)>;

  bool is_busy() const { return done_ != nullptr; }

  // These two start a write, whose end `done` handles. Requires: !is_busy().
  void write(StepContext& ctx, kv::SnapshotWrite data, Done done);
  void write_backup(StepContext& ctx, std::shared_ptr<const kv::Snapshot> backup, Done done);

  // Frees the chunks of an incomplete snapshot, if there are any and no write is in flight.
  void discard_chunks(StepContext& ctx);

  void on_written(StepContext& ctx, const SnapshotWritten& written);

 private:
  void start(Done done);

  Done done_;
  bool has_chunks_ = false;     // The disk holds chunks that have replaced no snapshot.
  bool is_completing_ = false;  // The write in flight replaces the snapshot.
};

}  // namespace graftd::replica
