#pragma once

#include "cmd/sim/disk.hpp"
#include "cmd/sim/random.hpp"
#include "cmd/sim/schedule.hpp"
#include "core/replica/replica.hpp"
#include "core/replica/replica_loop.hpp"

#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::sim {

// Where in a batch a server dies (catalogue V1, D1).
enum class CrashPoint : std::uint8_t {
  before_write,           // what may leave early has left; the write never starts
  write_lost,             // while the write is under way
  before_send,            // the write is on the disk, nobody has been told
  during_send,            // after the first of the messages that wait for the write
  after_send,             // after the batch, before the next
  before_vote_write,      // as before_write, but only of a write that holds a vote
  vote_write_lost,        // as write_lost, of such a write
  before_vote_send,       // as before_speak, of such a write
  after_vote_send,        // as after_speak, of such a write
  before_compaction,      // as before_write, of one that compacts or resets the log
  compaction_lost,        // as write_lost, of such a write
  compaction_unreported,  // as before_speak, of such a write
  snapshot_write_lost,    // while the state is written
  snapshot_unreported,    // the state is on the disk, the replica does not know yet
};

constexpr std::uint64_t crash_point_count =
    static_cast<std::uint64_t>(CrashPoint::snapshot_unreported) + 1;

std::string_view name_of(CrashPoint point);

// Why a server dies that has said farewell.
inline constexpr std::string_view clean_shutdown_reason = "told to end";

class Node;

// What a server does to its surroundings. May throw Broken.
class NodeObserver {
 public:
  NodeObserver() = default;
  NodeObserver(const NodeObserver&) = delete;
  NodeObserver& operator=(const NodeObserver&) = delete;
  virtual ~NodeObserver() = default;
  virtual void on_send(Node& node, const raft::Message& message) = 0;
  virtual void on_response(Node& node, replica::ClientResponse response) = 0;
  virtual void on_events(Node& node, std::vector<event::Event> events) = 0;
  virtual void on_log_written(Node& node, const raft::LogWrite& write) = 0;
  virtual void on_snapshot_written(Node& node, const kv::SnapshotWrite& write) = 0;
  virtual void on_crash(Node& node, std::string_view reason) = 0;
  // It starts with a write that nobody was told of.
  virtual void on_unreported_write(Node& node) = 0;
  // A write of its log waits for some.
  virtual void on_no_space(Node& node) = 0;
};

// How fast a server's disk and loop are.
struct Latencies {
  Duration write_min{};
  Duration write_max{};
  Duration snapshot_write_max{};
  Duration batch_delay_max{};  // inputs that arrive within it make one batch
};

// A simulated server: the real replica and the real loop on a simulated disk and clock. It can be
// killed, started again on the same disk, paused, and given another disk.
class Node {
 public:
  Node(NodeId id, Disk disk, Clock clock, Scheduler& scheduler, Rng& rng, NodeObserver& observer);

  // Reads its disk; before each start.
  void recover(const ClusterId& cluster);
  // Bits of the disk flip, and it reads them: what is taken for whole must be.
  void recover_corrupted_disk(const ClusterId& cluster);
  void start(const ClusterId& cluster, replica::Options options);
  void crash(std::string_view reason);

  void arm_crash(CrashPoint point) { armed_crash_ = point; }

  void disarm_crash() { armed_crash_.reset(); }

  void pause();
  void resume();

  // Only when not running. With a storage, the disk is the model of what must be there.
  void replace_disk(Disk disk, std::unique_ptr<Storage> storage);
  // From now on no call to the disk fails.
  void stop_disk_faults();
  // Of its disk: `none` is full.
  void set_space(DiskSpace space);

  DiskSpace space() const { return space_; }

  // For how long its disk has not answered a write.
  Duration pending_write_time() const {
    return running() && process_->pending_log_write ? scheduler_.now() - process_->log_write_started
                                                    : Duration(0);
  }

  // What its server knows: it looks from time to time.
  DiskSpace reported_space() const {
    return running() ? process_->reported_space : DiskSpace::enough;
  }

  // Steps at once, or when the pause is over; lost when not running.
  void step(replica::Input&& input);

  const NodeId& id() const { return id_; }

  bool running() const { return process_ != nullptr && !process_->crashed; }

  bool paused() const { return paused_; }

  // Since when it has been able to do anything without a pause.
  Duration resumed_at() const { return resumed_at_; }

  // Each start is another life; so is no life at all.
  std::uint64_t generation() const { return generation_; }

  const Disk& disk() const { return disk_; }

  void jump_wall(Duration offset) { clock_.jump_wall(offset); }

  // A timer that is set goes by the new rate too, as the kernel's do.
  void set_clock_rate(std::int64_t rate_ppm);

  // Only while running.
  const Configuration& configuration() const { return process_->replica->configuration(); }

  const replica::Replica& replica() const { return *process_->replica; }

  Duration to_sim_time(Instant instant) const { return clock_.to_sim_time(instant); }

  // From now on it is remembered when its clock showed what: for who is told its events.
  void record_step_times() { records_step_times_ = true; }

  // When its clock showed this, which some event of the last batch tells. Forgets what was before.
  Duration step_time_at(Instant instant);

  Timestamps now() const { return clock_.read(scheduler_.now()); }

  Latencies latencies;
  Duration disk_blocked_until{};  // no write ends before

 private:
  struct Process {
    std::unique_ptr<replica::Replica> replica;
    std::unique_ptr<replica::Loop> loop;
    std::optional<raft::LogWrite> pending_log_write;
    Duration log_write_started{};
    std::optional<kv::SnapshotWrite> pending_snapshot_write;
    bool write_has_vote = false;
    bool write_compacts = false;
    bool snapshot_done_while_paused = false;
    bool write_done_while_paused = false;
    bool timer_due_while_paused = false;
    bool crashed = false;
    bool flush_scheduled = false;
    std::uint64_t sent_after_write = 0;  // messages sent since the write ended
    bool crash_on_send = false;
    DiskSpace reported_space = DiskSpace::enough;
    Instant tick_deadline;
    std::optional<Duration> timer;  // the schedule wakes us up then
  };

  // What was under way when it died, and may be on the disk.
  struct InDoubtWrites {
    std::optional<raft::LogWrite> log;
    std::optional<kv::SnapshotWrite> snapshot;
  };

  void resolve_in_doubt_writes(const replica::RecoveredState& recovered);
  void adopt_disk(Disk disk, bool log_written, bool snapshot_written);
  replica::Callbacks make_callbacks();
  void begin_log_write(raft::LogWrite write);
  void complete_log_write(std::uint64_t generation);
  void report_log_write();
  void begin_snapshot_write(kv::SnapshotWrite write);
  void complete_snapshot_write(std::uint64_t generation, Duration backoff);
  template <class WriteType>
  WriteResult try_write(const WriteType& write);
  void schedule_space_check();
  void report_space(DiskSpace space);
  void send(const raft::Message& message);
  void schedule_flush();
  Timestamps begin_step();
  void set_timer(Instant instant);
  void wake_at(Duration due);
  void on_timer(std::uint64_t generation, Duration due);
  bool should_crash(CrashPoint always, CrashPoint with_vote) const;
  bool should_crash(CrashPoint always, CrashPoint with_vote, CrashPoint with_compaction) const;
  template <class Action>
  void run_guarded(const Action& action);
  void destroy_if_crashed();

  NodeId id_;
  Disk disk_;
  std::unique_ptr<Storage> storage_;
  replica::RecoveredState recovered_;
  InDoubtWrites in_doubt_;
  DiskSpace space_ = DiskSpace::enough;
  Clock clock_;
  bool records_step_times_ = false;
  std::deque<std::pair<Instant, Duration>> step_times_;  // by the clock, in simulated time
  Scheduler& scheduler_;
  Rng& rng_;
  NodeObserver& observer_;
  std::unique_ptr<Process> process_;
  std::optional<CrashPoint> armed_crash_;
  std::deque<replica::Input> backlog_;
  bool paused_ = false;
  Duration resumed_at_{};
  int call_depth_ = 0;  // calls into the loop that have not returned
  std::uint64_t generation_ = 0;
  Duration last_tick_{};
  int same_time_ticks_ = 0;
};

template <class Action>
void Node::run_guarded(const Action& action) {
  ++call_depth_;
  action();
  --call_depth_;
  destroy_if_crashed();
}

}  // namespace graftd::sim
