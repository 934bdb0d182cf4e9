#include "test/simulation/simulator/cluster/node.hpp"

#include "core/text/ascii.hpp"
#include "core/text/number.hpp"
#include "viz/raft/sim/violation.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::sim {

namespace {

// The number of inputs that peer connections buffer for a paused node. Further inputs are dropped.
constexpr std::size_t backlog_max = 2000;
// Detects a replica that does not advance its deadline when it is ticked, and so would spin.
constexpr int same_time_ticks_max = 1000;

}  // namespace

std::string_view name_of(CrashPoint point) {
  switch (point) {
    case CrashPoint::before_write:
      return "crash before a log write";
    case CrashPoint::write_lost:
      return "crash during a log write";
    case CrashPoint::before_send:
      return "crash after a log write, before sending";
    case CrashPoint::during_send:
      return "crash while sending";
    case CrashPoint::after_send:
      return "crash after sending";
    case CrashPoint::before_vote_write:
      return "crash before a vote write";
    case CrashPoint::vote_write_lost:
      return "crash during a vote write";
    case CrashPoint::before_vote_send:
      return "crash after a vote write, before sending";
    case CrashPoint::after_vote_send:
      return "crash after sending a vote";
    case CrashPoint::before_compaction:
      return "crash before a compaction";
    case CrashPoint::compaction_lost:
      return "crash during a compaction";
    case CrashPoint::compaction_unreported:
      return "crash after a compaction, before sending";
    case CrashPoint::snapshot_write_lost:
      return "crash during a snapshot write";
    case CrashPoint::snapshot_unreported:
      return "crash after a snapshot write, before it is reported";
  }
  return "";
}

Node::Node(
    NodeId id, Disk disk, Clock clock, Scheduler& scheduler, Rng& rng, NodeObserver& observer)
    : id_(std::move(id)),
      disk_(std::move(disk)),
      clock_(clock),
      scheduler_(scheduler),
      rng_(rng),
      observer_(observer) {}

void Node::start(const ClusterId& cluster, replica::Options options) {
  require(process_ == nullptr, "only a node that is down is started", [&] { return id_.text; });
  ++generation_;
  process_ = std::make_unique<Process>();
  const raft::Identity identity{.cluster = cluster,
                                .node = id_,
                                .storage_id = disk_.storage_id(),
                                .incarnation = disk_.incarnation(),
                                .incarnations = disk_.incarnations()};
  process_->replica = std::make_unique<replica::Replica>(
      identity, options, std::exchange(recovered_, replica::RecoveredState()), begin_step());
  run_guarded([&] {
    process_->loop = std::make_unique<replica::Loop>(*process_->replica, make_callbacks());
    process_->loop->step(replica::ExternalEvent{event::NodeStart{.version = "sim"}});
  });
  if (space_ != DiskSpace::enough) {
    schedule_space_check();
  }
}

void Node::crash(std::string_view reason) {
  if (!running()) {
    return;
  }
  process_->crashed = true;
  if (storage_ != nullptr) {
    const raft::LogWrite* log_write =
        process_->pending_log_write ? &*process_->pending_log_write : nullptr;
    const kv::SnapshotWrite* snapshot_write =
        process_->pending_snapshot_write ? &*process_->pending_snapshot_write : nullptr;
    storage_->crash(log_write, snapshot_write);
  }
  armed_crash_.reset();
  paused_ = false;
  backlog_.clear();
  ++generation_;
  observer_.on_crash(*this, reason);
  destroy_if_crashed();
}

// A replica cannot be destroyed from within one of its own calls.
void Node::destroy_if_crashed() {
  if (call_depth_ == 0 && process_ != nullptr && process_->crashed) {
    process_.reset();
  }
}

void Node::pause() {
  if (running()) {
    paused_ = true;
  }
}

void Node::resume() {
  if (!paused_) {
    return;
  }
  paused_ = false;
  resumed_at_ = scheduler_.now();
  if (process_->write_done_while_paused) {
    process_->write_done_while_paused = false;
    report_log_write();
  }
  if (running() && process_->snapshot_done_while_paused) {
    process_->snapshot_done_while_paused = false;
    step(replica::SnapshotWritten{Duration(1), 0});
  }
  std::deque<replica::Input> backlog = std::exchange(backlog_, {});
  while (!backlog.empty()) {
    step(std::move(backlog.front()));
    backlog.pop_front();
  }
  if (running() && process_->timer_due_while_paused) {
    process_->timer_due_while_paused = false;
    run_guarded([&] { process_->loop->tick(); });
  }
}

void Node::step(replica::Input&& input) {
  if (!running()) {
    return;
  }
  if (paused_) {
    if (backlog_.size() < backlog_max || std::holds_alternative<replica::ValuesLoaded>(input) ||
        std::holds_alternative<replica::SnapshotWritten>(input)) {
      backlog_.push_back(std::move(input));
    }
    return;
  }
  run_guarded([&] { process_->loop->step(std::move(input)); });
}

replica::Callbacks Node::make_callbacks() {
  return {
      .now = [this] { return begin_step(); },
      .write_log = [this](raft::LogWrite write) { begin_log_write(std::move(write)); },
      .write_snapshot = [this](kv::SnapshotWrite write) { begin_snapshot_write(std::move(write)); },
      .send = [this](const raft::Message& message) { send(message); },
      .respond =
          [this](replica::ClientResponse response) {
            if (!process_->crashed) {
              observer_.on_response(*this, std::move(response));
            }
          },
      .emit =
          [this](const std::vector<event::Event>& events) {
            if (!process_->crashed) {
              observer_.on_events(*this, events);
            }
          },
      .schedule_flush = [this] { schedule_flush(); },
      .schedule_tick = [this](Instant instant) { set_timer(instant); },
      .load_values = [this](const kv::SharedValueLoad& load) { begin_load(load); },
      .write_backup = [this](const auto&) { soon([this] { step(replica::SnapshotWritten{}); }); },
      .reload = [this] { soon([this] { crash("reload"); }); }};
}

void Node::soon(std::function<void()> action) {
  scheduler_.after(
      latencies.write_max,
      [this, generation = generation_, action = std::move(action), is_alive = running()] {
        if (is_alive && generation == generation_) {
          action();
        }
      });
}

Timestamps Node::begin_step() {
  const Timestamps timestamps = now();
  if (records_step_times_) {
    step_times_.emplace_back(timestamps.mono, scheduler_.now());
  }
  return timestamps;
}

Duration Node::step_time_at(Instant instant) {
  while (step_times_.size() > 1 && step_times_.front().first < instant) {
    step_times_.pop_front();
  }
  return step_times_.empty() ? scheduler_.now() : step_times_.front().second;
}

void Node::send(const raft::Message& message) {
  if (process_->crashed) {
    return;
  }
  observer_.on_send(*this, message);
  if (process_->is_reporting_write && armed_crash_ == CrashPoint::during_send) {
    crash(name_of(CrashPoint::during_send));
  }
}

// Without a batch delay, each input is a batch of its own as long as the disk keeps up.
void Node::schedule_flush() {
  if (process_->crashed || process_->flush_scheduled) {
    return;
  }
  if (latencies.batch_delay_max == Duration(0)) {
    process_->loop->flush();
    return;
  }
  process_->flush_scheduled = true;
  scheduler_.after(rng_.duration(Duration(0), latencies.batch_delay_max),
                   [this, generation = generation_] {
                     if (generation == generation_) {
                       process_->flush_scheduled = false;
                       run_guarded([&] { process_->loop->flush(); });
                     }
                   });
}

// When the deadline moves later, as it does with every heartbeat, the existing wake-up stays
// scheduled, and on_timer() schedules the next one.
void Node::set_timer(Instant instant) {
  if (process_->crashed) {
    return;
  }
  process_->tick_deadline = instant;
  wake_at(clock_.to_sim_time(instant));
}

void Node::set_clock_rate(std::int64_t rate_ppm) {
  clock_.set_rate(scheduler_.now(), rate_ppm);
  if (running() && process_->timer) {
    wake_at(clock_.to_sim_time(process_->tick_deadline));
  }
}

void Node::wake_at(Duration due) {
  if (!process_->timer || *process_->timer > due) {
    process_->timer = due;
    scheduler_.at(due, [this, generation = generation_, due] { on_timer(generation, due); });
  }
}

void Node::on_timer(std::uint64_t generation, Duration due) {
  if (generation != generation_ || process_->timer != due) {
    return;
  }
  process_->timer.reset();
  if (now().mono < process_->tick_deadline) {
    wake_at(clock_.to_sim_time(process_->tick_deadline));
    return;
  }
  if (paused_) {
    process_->timer_due_while_paused = true;
    return;
  }
  if (scheduler_.now() == last_tick_) {
    ++same_time_ticks_;
  } else {
    same_time_ticks_ = 0;
  }
  last_tick_ = scheduler_.now();
  require(same_time_ticks_ < same_time_ticks_max, "a tick advances the replica's deadline", [&] {
    return id_.text;
  });
  run_guarded([&] { process_->loop->tick(); });
}

std::size_t node_index_of(const NodeId& id) {
  const std::string_view digits(std::ranges::find_if(id.text, is_digit), id.text.end());
  const auto node_index = parse_number<std::size_t>(digits);
  require(node_index.has_value(), "a node ID ends with the node's index", [&] { return id.text; });
  return *node_index;
}

}  // namespace graftd::sim
