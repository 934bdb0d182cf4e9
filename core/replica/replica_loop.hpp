#pragma once

#include "core/event/event.hpp"
#include "core/replica/replica.hpp"

#include <functional>
#include <optional>
#include <vector>

namespace graftd::replica {

// Where effects go. All called from the thread that calls ReplicaLoop.
struct Callbacks {
  std::function<Timestamps()> now;
  // Makes it durable; then ReplicaLoop::written() must be called. Never called again before that.
  std::function<void(raft::LogWrite)> write_log;
  // Makes it durable beside all else; then StateWritten must be taken. Never called again before.
  std::function<void(kv::SnapshotWrite)> write_snapshot;
  std::function<void(raft::Message)> send;
  std::function<void(ClientResponse)> respond;
  std::function<void(std::vector<event::Event>)> emit;
  // Call ReplicaLoop::flush() soon, but after the inputs that are already there.
  std::function<void()> schedule_flush;
  // Call ReplicaLoop::tick() at this time; the last call counts.
  std::function<void(Instant)> schedule_tick;
  // Before answers leave: entries may have been applied.
  std::function<void()> on_applied = [] {};
};

// Carries effects out, in one place and in one order: write, speak, answer, tell
// (core/raft/effects.hpp). While the disk works, what further inputs ask for gathers in the next
// batch: group commit and pipelining come from this alone.
class Loop {
 public:
  Loop(Replica& replica, Callbacks callbacks);

  void step(Input&& input);
  void tick();
  void flush();
  void on_log_written(Duration elapsed);

  bool is_writing() const { return writing_; }

 private:
  void limit_events();
  void start_batch();
  void finish_batch(Duration elapsed);

  Replica& replica_;
  Callbacks callbacks_;

  // Leaves when its write is done.
  struct Batch {
    std::vector<raft::Message> messages_after_persist;
    std::vector<event::Event> events;
    std::optional<kv::SnapshotWrite> snapshot_write;
  };

  Effects next_;  // gathers
  std::optional<event::TraceGap> gap_;
  Batch batch_;
  std::vector<raft::Message> spare_messages_;  // empty, with room
  std::vector<ClientResponse> spare_responses_;
  raft::Persisted persisted_;
  bool writing_ = false;
  bool flush_due_ = false;
  Instant scheduled_tick_;
};

}  // namespace graftd::replica
