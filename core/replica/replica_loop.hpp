#pragma once

#include "core/event/event.hpp"
#include "core/replica/replica.hpp"

#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace graftd::replica {

// The functions through which a Loop reads the time and performs I/O. The Loop calls all of them on
// the thread that calls the Loop.
struct Callbacks {
  // Returns the current monotonic and wall-clock time.
  std::function<Timestamps()> now;
  // Starts a durable log write. When it completes, the owner must call Loop::on_log_written(). At
  // most one log write is in flight.
  std::function<void(raft::LogWrite)> write_log;
  // Starts a durable snapshot write in the background. When it completes, the owner must pass
  // SnapshotWritten to Loop::step(). At most one snapshot write is in flight.
  std::function<void(kv::SnapshotWrite)> write_snapshot;
  // Sends a message to a peer. Delivery need not be reliable.
  std::function<void(raft::Message)> send;
  // Delivers the response to a ClientRequest.
  std::function<void(ClientResponse)> respond;
  // Publishes events, after the log write of their batch is durable.
  std::function<void(std::vector<event::Event>)> emit;
  // Requests a call of Loop::flush() soon, but after the inputs that are already waiting.
  std::function<void()> schedule_flush;
  // Requests a call of Loop::tick() at the given time. Replaces the previous request.
  std::function<void(Instant)> schedule_tick;
  // Runs in each flush after messages are sent and before responses are delivered, so that the
  // owner can react to newly applied entries first. It also runs if no entry was applied.
  std::function<void()> on_applied = [] {};
  // Starts to load values in the background. When that ends, the owner must pass ValuesLoaded to
  // Loop::step(). Any number of loads may be in flight.
  std::function<void(kv::SharedValueLoad)> load_values = {};
  // These two execute Effects::backup and Effects::must_reload.
  std::function<void(std::shared_ptr<const kv::Snapshot>)> write_backup = {};
  std::function<void()> reload = {};
};

// Drives a Replica: passes inputs to it and executes its effects through Callbacks, in the order
// that Raft's safety requires (core/raft/effects.hpp). Responses and messages that do not depend on
// the disk are sent at the next flush. Votes, acknowledgments, events and snapshot writes wait
// until the log write of their batch is durable.
//
// The Loop also loads the values that the replica or a response needs: at once if the kernel has
// cached them, and otherwise through Callbacks::load_values. Only that response waits for the disk
// or for the repair of a value, if necessary beyond the deadline of its request.
//
// Only one log write is in flight at a time. The effects of further inputs accumulate in the next
// batch meanwhile, which yields group commit and pipelining. Not thread-safe.
class Loop {
 public:
  // Schedules the first tick through `callbacks`. `replica` must outlive this object.
  Loop(Replica& replica, Callbacks callbacks);

  // Passes one input to the replica and adds its effects to the next batch. Executes none of them,
  // but schedules a flush and reschedules the tick as needed.
  void step(Input&& input);
  // Runs the replica's timers. Call it at the time requested by Callbacks::schedule_tick.
  void tick();
  // Ends the current batch of inputs. Sends the responses and the messages that do not depend on
  // the disk, and starts the next log write unless one is in flight. Call it when
  // Callbacks::schedule_flush requests it.
  void flush();
  // Reports that the write started by Callbacks::write_log is durable and took `elapsed`. Sends the
  // messages and events that waited for it, informs the replica, and flushes. Requires:
  // is_writing().
  void on_log_written(Duration elapsed);

  // Reports that the write has failed because the files are damaged. The whole log is then written
  // in its place. Requires: is_writing().
  void on_log_damaged(const std::string& description);

  // Returns true while a log write is in flight.
  bool is_writing() const { return writing_; }

 private:
  void step_replica(Input&& input);
  void finish_load(const ValuesLoaded& loaded);
  void limit_events();
  void start_load(kv::SharedValueLoad load);
  void respond(ClientResponse&& response);

  void respond_with(const ValuesLoaded& loaded);
  void drop_unawaited_loads();
  void start_batch();
  void finish_batch(Duration elapsed);

  Replica& replica_;
  Callbacks callbacks_;

  // The effects that wait for the log write in flight.
  struct Batch {
    std::vector<raft::Message> messages_after_persist;
    std::vector<event::Event> events;
    std::optional<kv::SnapshotWrite> snapshot_write;
    bool must_reload = false;
  };

  Effects next_;                        // The effects that accumulate for the next batch.
  std::optional<event::TraceGap> gap_;  // The range of dropped events that is not reported yet.
  Batch batch_;
  std::map<kv::SharedValueLoad, ClientResponse> loading_responses_;
  std::vector<raft::Message> spare_messages_;    // Empty; kept to reuse its capacity.
  std::vector<ClientResponse> spare_responses_;  // Empty; kept to reuse its capacity.
  raft::Persisted persisted_;  // The input to give the replica when the write in flight completes.
  bool writing_ = false;
  bool flush_due_ = false;  // A flush has been scheduled.
  Instant scheduled_tick_;
};

}  // namespace graftd::replica
