#include "cmd/node/monitoring/health_reporter.hpp"

#include "core/event/json_line.hpp"
#include "viz/diagnosis/rules.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::node {
namespace {

namespace diagnosis = viz::diagnosis;

// A round-trip time is reported for this long after the reply that measured it.
constexpr Duration rtt_validity = std::chrono::seconds(3);
constexpr std::size_t backlog_samples_max = 3600;

// Returns the part of `total` that falls into the latency window, and advances the window.
LatencyCounts advance_window(std::deque<LatencyCounts>& earlier, const LatencyCounts& total) {
  const LatencyCounts recent = total.since(earlier.front());
  earlier.push_back(total);
  if (earlier.size() > diagnosis::latency_window_seconds) {
    earlier.pop_front();
  }
  return recent;
}

std::optional<std::int64_t> lower_median(std::vector<std::int64_t> values) {
  std::ranges::sort(values);
  return values.empty() ? std::nullopt : std::optional(values[(values.size() - 1) / 2]);
}

void append_unsequenced_stat(const event::Event& event,
                             const std::string& cluster_id,
                             std::string& out) {
  const auto& stat = std::get<event::NodeStat>(event.body);
  const event::Descriptor descriptor = event::describe(event.body);
  event::append_header(out,
                       {.cluster_id = cluster_id,
                        .node = event.node.text,
                        .incarnation = event.incarnation.value,
                        .seq = 0,
                        .hlc = event.hlc,
                        .wall_us = event.time.wall.time_since_epoch().count(),
                        .mono_us = event.time.mono.time_since_epoch().count(),
                        .type = descriptor.type,
                        .module = descriptor.module,
                        .level = descriptor.level});
  out += fmt::format(R"({{"commit":{},"last":{},"applied":{},"rss":{},"cpu":{:.1f}}}}})",
                     stat.commit.value,
                     stat.last.value,
                     stat.applied.value,
                     stat.rss_bytes,
                     stat.cpu_percent);
  out += '\n';
}

}  // namespace

// A write to a full disk includes the wait for free space.
void HealthReporter::on_log_write_finished(Duration elapsed, Instant now) {
  writing_since_.reset();
  if (!is_disk_full_) {
    writes_.observe(std::min(elapsed, now - running_since_));
  }
}

void HealthReporter::on_pause(Duration length, Instant now) {
  running_since_ = now;
  if (length.count() >= diagnosis::threshold::pause_us) {
    pause_ = length;
    pause_ended_at_ = now;
  }
}

void HealthReporter::on_message(const raft::Message& message) {
  if (std::holds_alternative<raft::TimeoutNow>(message.body)) {
    transfer_term_ = Term{message.term.value + 1};
  } else if (const auto* vote = std::get_if<raft::VoteRequest>(&message.body);
             vote != nullptr && vote->transfer) {
    transfer_term_ = message.term;
  }
}

diagnosis::MemberReport HealthReporter::report(const Inputs& inputs) {
  const kv::StatusResponse& status = inputs.status;
  const Instant now = inputs.now.mono;
  is_disk_full_ = status.disk_space == DiskSpace::none;
  const bool is_memory_scarcer = status.quota.memory_percent() > status.quota.used_percent();
  diagnosis::MemberReport result{
      .id = status.id.text,
      .role = std::string(status.is_member && !status.is_voter ? "learner"
                                                               : graftd::name_of(status.role)),
      .time_us = inputs.now.wall.time_since_epoch().count(),
      .running_us = (now - running_since_).count(),
      .elections = count_elections(status, now),
      .db_bytes = static_cast<std::int64_t>(status.quota.used_bytes()),
      .live_bytes = static_cast<std::int64_t>(is_memory_scarcer ? status.quota.memory_bytes
                                                                : status.quota.binding_bytes()),
      .quota_bytes = static_cast<std::int64_t>(is_memory_scarcer ? status.quota.memory_limit_bytes
                                                                 : status.quota.limit_bytes),
      .quota_member = status.quota_member.text,
      .disk_full = status.disk_space != DiskSpace::enough};
  if (status.quota.alarms.has(kv::AlarmType::no_space)) {
    result.alarm = status.quota.is_strict                          ? "strict"
                   : status.quota.alarms.has_persistent_no_space() ? "manual"
                                                                   : "automatic";
  }
  if (const Duration age = now - pause_ended_at_;
      pause_ > Duration::zero() && age.count() < diagnosis::pause_window_us) {
    result.pause_us = pause_.count();
    result.pause_age_us = age.count();
  }
  add_latencies(inputs, result);
  add_peers(inputs, result);
  reported_at_ = now;
  return result;
}

void HealthReporter::add_latencies(const Inputs& inputs, diagnosis::MemberReport& report) {
  const LatencyCounts writes = advance_window(earlier_writes_, writes_);
  report.fsyncs = writes.count();
  report.fsync_p50_us = writes.percentile_us(50);
  report.fsync_p99_us = writes.percentile_us(99);
  report.fsync_slow_us = writes.sum_from_us(diagnosis::slow_fsync_us);
  if (writing_since_) {
    report.fsync_pending_us = (inputs.now.mono - std::max(*writing_since_, running_since_)).count();
  }
  if (report.fsync_pending_us >= diagnosis::slow_fsync_us) {
    report.fsync_p99_us = std::max(report.fsync_p99_us.value_or(0), report.fsync_pending_us);
  }
  const std::chrono::duration<double> interval = inputs.now.mono - reported_at_;
  const std::int64_t completed = inputs.requests.count() - earlier_requests_.back().count();
  report.requests = std::llround(static_cast<double>(completed) / std::max(interval.count(), 1.0));
  report.request_p99_us = advance_window(earlier_requests_, inputs.requests).percentile_us(99);
}

void HealthReporter::add_peers(const Inputs& inputs, diagnosis::MemberReport& report) {
  const Instant now = inputs.now.mono;
  std::vector<std::int64_t> round_trips;
  std::vector<std::int64_t> clock_offsets = {0};
  for (const kv::MemberStatus& member : inputs.members.members) {
    const auto found = inputs.links.find(member.id);
    if (found == inputs.links.end()) {
      continue;
    }
    const peers::LinkHealth& link = found->second;
    diagnosis::PeerMetrics peer{.id = member.id.text,
                                .silent_us = std::max(now - link.last_contact, Duration(0)).count(),
                                .shut_down = link.shut_down,
                                .rejected = link.rejected,
                                .error = link.error};
    if (link.last_reply) {
      clock_offsets.push_back(link.clock_offset.count());
      if (now - *link.last_reply < rtt_validity) {
        peer.rtt_us = round_trips.emplace_back(link.rtt.count());
      }
    }
    if (inputs.status.role == RaftRole::leader) {
      add_lag(inputs, member.match_index, peer);
    }
    report.peers.push_back(std::move(peer));
  }
  std::erase_if(backlogs_, [&](const auto& backlog) {
    const diagnosis::PeerMetrics* peer = report.find_peer(backlog.first);
    return peer == nullptr || !peer->lag || !peer->rtt_us;
  });
  report.rtt_us = lower_median(round_trips);
  // Two of three clocks do not show which one is wrong.
  if (clock_offsets.size() > std::min<std::size_t>(report.peers.size(), 2)) {
    report.clock_offset_us = -lower_median(clock_offsets).value_or(0);
  }
}

void HealthReporter::add_lag(const Inputs& inputs, Index match, diagnosis::PeerMetrics& peer) {
  const Index commit = inputs.status.commit_index;
  Backlog& backlog = backlogs_[peer.id];
  if (backlog.size() < backlog_samples_max) {
    backlog.emplace_back(inputs.now.mono, commit);
  }
  while (!backlog.empty() && backlog.front().second <= match) {
    backlog.pop_front();
  }
  peer.lag = static_cast<std::int64_t>(commit.value - std::min(commit, match).value);
  peer.lag_us = backlog.empty() ? 0 : (inputs.now.mono - backlog.front().first).count();
}

std::int64_t HealthReporter::count_elections(const kv::StatusResponse& status, Instant now) {
  if (status.leader && status.term != leader_term_) {
    if (leader_term_ != Term{} && status.term > transfer_term_) {
      elections_.push_back(now);
    }
    leader_term_ = status.term;
  }
  while (!elections_.empty() &&
         (now - elections_.front()).count() > diagnosis::election_window_us) {
    elections_.pop_front();
  }
  return static_cast<std::int64_t>(elections_.size());
}

void PublishedReport::set(std::string json) {
  const std::scoped_lock lock(mutex_);
  json_ = std::move(json);
}

std::string PublishedReport::get() const {
  const std::scoped_lock lock(mutex_);
  return json_;
}

void append_event_with_report(const event::Event& event,
                              const std::string& cluster_id,
                              const PublishedReport& report,
                              std::string& out) {
  if (!std::holds_alternative<event::NodeStat>(event.body)) {
    return event::append_json_line(event, cluster_id, out);
  }
  const std::size_t begin = out.size();
  if (event.seq == 0) {
    append_unsequenced_stat(event, cluster_id, out);
  } else {
    event::append_json_line(event, cluster_id, out);
  }
  std::string fields = report.get();
  if (!fields.empty() && out.size() - begin + fields.size() < event::line_bytes_max) {
    // The report, with a comma in place of its closing brace, replaces the opening brace of "d".
    constexpr std::string_view details_key = ",\"d\":";
    fields.back() = ',';
    out.replace(out.find(details_key, begin) + details_key.size(), 1, fields);
  }
}

}  // namespace graftd::node
