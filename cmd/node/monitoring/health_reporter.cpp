#include "cmd/node/monitoring/health_reporter.hpp"

#include "core/event/json_line.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/list_text.hpp"
#include "net/health/thresholds.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <limits>
#include <set>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::node {
namespace {

// A round-trip time is reported for this long after the reply that measured it.
constexpr Duration rtt_validity = std::chrono::seconds(3);
// The reports of all members have stopped showing the effects of a fault this long after its end.
constexpr Duration fault_memory = std::chrono::seconds(4);
constexpr std::size_t backlog_samples_max = 3600;
// A leader that was just elected or resumed has this long to collect responses.
constexpr Duration first_responses_time = std::chrono::milliseconds(500);

using LatencySnapshot = net::Histogram::Snapshot;

// Returns the part of `total` that falls into the latency window, and advances the window.
LatencySnapshot advance_window(std::deque<LatencySnapshot>& earlier, LatencySnapshot total) {
  LatencySnapshot recent = total.since(earlier.front());
  earlier.push_back(std::move(total));
  if (earlier.size() > health::latency_window_seconds) {
    earlier.pop_front();
  }
  return recent;
}

std::optional<std::int64_t> percentile_us(const LatencySnapshot& latencies, double percent) {
  return latencies.percentile(percent).transform(&net::Histogram::Bucket::midpoint_us);
}

// Estimates the sum of the durations that are at least `min_us` long.
std::int64_t sum_from_us(const LatencySnapshot& latencies, std::int64_t min_us) {
  std::int64_t sum_us = 0;
  for (std::size_t i = 0; i < latencies.counts.size(); ++i) {
    if (const std::int64_t midpoint_us = latencies.bucket(i).midpoint_us(); midpoint_us >= min_us) {
      sum_us += static_cast<std::int64_t>(latencies.counts[i]) * midpoint_us;
    }
  }
  return sum_us;
}

std::optional<std::int64_t> lower_median(std::vector<std::int64_t> values) {
  std::ranges::sort(values);
  return values.empty() ? std::nullopt : std::optional(values[(values.size() - 1) / 2]);
}

std::int64_t to_metric(std::uint64_t value) {
  return static_cast<std::int64_t>(std::min(value, json_safe_limit));
}

std::string describe_prefix(const std::optional<std::string>& prefix) {
  if (!prefix) {
    return "";
  }
  if (prefix->empty()) {
    return "all keys";
  }
  return '"' + escape_controls(prefix->substr(0, 128)) + '"';
}

std::string describe_client(const net::LoadTable::Entry& entry) {
  return entry.client ? entry.client->describe() : "";
}

void add_outliers(const net::Activity::Outliers& outliers, health::MemberReport& report) {
  if (const auto& [requests, stages] = outliers.delays; requests > 0) {
    report.slow_periods = outliers.delayed_periods;
    report.slow_requests = to_metric(requests);
    report.slow_mean_us = stages.total().count() / report.slow_requests;
    report.slow_stage = stages.longest();
  }
  const auto period =
      std::chrono::duration_cast<std::chrono::seconds>(net::Activity::period_length);
  report.busy_percent = 100 * outliers.busiest.load.work / period;
  report.busy_bytes_per_second = to_metric(outliers.busiest.load.bytes) / period.count();
  report.names.busy_client = describe_client(outliers.busiest);
  report.names.busy_prefix = describe_prefix(outliers.busiest.main_prefix());
  report.watch_stall_us = outliers.most_stalled.load.watch_stall.count();
  report.watch_lag = to_metric(outliers.most_stalled.load.watch_lag);
  report.names.stalled_client = describe_client(outliers.most_stalled);
  report.names.stalled_prefix = describe_prefix(outliers.most_stalled.main_prefix());
  report.lease_grants = to_metric(outliers.most_leases.load.leases);
  report.names.lease_client = describe_client(outliers.most_leases);
}

// Takes the worst client of each code, so that many clients with one error do not hide another.
// One address can fill only half of the list.
void add_failures(const net::Activity::Outliers& outliers, health::MemberReport& report) {
  std::map<std::string, std::size_t> codes_by_address;
  for (const net::ErrorTable::Entry& entry : outliers.persistent_errors) {
    const auto known =
        std::ranges::find(report.failures, entry.error.code, &health::ClientFailure::code);
    if (known != report.failures.end()) {
      ++known->other_clients;
      continue;
    }
    std::size_t& codes = codes_by_address[entry.client->address];
    ++codes;
    if (report.failures.size() < health::report_failures_max &&
        codes <= health::report_failures_max / 2) {
      report.failures.push_back({.code = entry.error.code,
                                 .count = to_metric(entry.count()),
                                 .client = entry.client->describe(),
                                 .request = escape_controls(entry.request),
                                 .message = escape_controls(entry.error.message)});
    }
  }
}

void add_warnings(const HealthReporter::Inputs& inputs, health::MemberReport& report) {
  for (const auto& [latest, duration] : inputs.warnings) {
    const std::string& text = latest.text;
    if (!latest.is_explained &&
        !std::ranges::contains(report.warnings, text, &health::RepeatedWarning::message)) {
      report.warnings.push_back(
          {text, duration.count(), logging::format_message(latest).erase(0, text.size() + 1)});
    }
  }
}

void add_quota(const HealthReporter::Inputs& inputs, health::MemberReport& report) {
  const kv::QuotaStatus& quota = inputs.status.quota;
  report.db_bytes = to_metric(quota.used_bytes());
  report.is_quota_strict = quota.is_strict;
  report.is_memory_scarcer = quota.is_memory_scarcer();
  if (report.is_memory_scarcer) {
    report.quota_bytes = to_metric(quota.memory_limit_bytes);
    report.live_bytes = to_metric(quota.memory_live_bytes());
    report.history_bytes = quota.is_strict ? to_metric(quota.memory_history_bytes) : 0;
  } else {
    report.quota_bytes = to_metric(quota.limit_bytes);
    report.live_bytes = to_metric(quota.live_bytes);
    report.history_bytes = quota.is_strict ? to_metric(quota.history_bytes) : 0;
  }
  report.quota_member = inputs.status.quota_member.text;
  report.alarm = health::SpaceAlarm::none;
  if (quota.alarms.has(kv::AlarmType::no_space)) {
    if (quota.is_strict) {
      report.alarm = health::SpaceAlarm::strict;
    } else if (quota.alarms.has_persistent_no_space()) {
      report.alarm = health::SpaceAlarm::manual;
    } else {
      report.alarm = health::SpaceAlarm::automatic;
    }
  }
  if (inputs.largest_prefix) {
    report.largest_prefix_percent = to_metric(inputs.largest_prefix->percent);
    report.names.largest_prefix = describe_prefix(inputs.largest_prefix->prefix);
  }
}

health::InjectedFault to_reported_fault(const peers::LinkFault& fault) {
  const std::string_view rpc = fault.rpc == peers::RpcFilter::any ? "" : peers::name_of(fault.rpc);
  return {.peer = fault.peer.text,
          .is_outgoing = fault.direction != peers::LinkDirection::in,
          .is_incoming = fault.direction != peers::LinkDirection::out,
          .rpc = std::string(rpc),
          .delay_us = (fault.delay + fault.jitter).count(),
          .has_jitter = fault.jitter > Duration::zero(),
          .loss_percent = fault.partition ? 100 : std::llround(100 * fault.drop)};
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

void add_integrity(const IntegrityStatus& status, WallInstant now, health::MemberReport& report) {
  const auto age_of = [&](WallInstant time) {
    return time == WallInstant{} ? std::nullopt
                                 : std::optional(std::max(now - time, Duration{}).count());
  };
  report.agreed_age_us = age_of(status.agreed_at);
  report.scrubbed_age_us = age_of(status.scrubbed_at);
  report.incident_age_us = age_of(status.incident.found_at);
  report.repaired_age_us = age_of(status.incident.repaired_at);
  report.names.incident = status.incident.description;
  report.exposure = status.incident.exposure;
  report.repairs = to_metric(status.repairs);
  std::set<std::string> opponents;
  for (const NodeId& voter : status.disputed_with) {
    opponents.insert(voter.text);
  }
  report.disputed_with = list_text(opponents);
}

}  // namespace

// A write to a full disk includes the wait for free space.
void HealthReporter::on_log_write_finished(Duration elapsed, Instant now) {
  if (writing_since_ && !is_disk_full_) {
    writes_.observe(std::min(elapsed, now - running_since_));
  }
  writing_since_.reset();
}

void HealthReporter::on_pause(Duration length, Instant now) {
  running_since_ = now;
  if (length.count() >= health::threshold::pause_us) {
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
  } else if (const auto* snapshot = std::get_if<raft::InstallSnapshotRequest>(&message.body)) {
    received_chunks_ = snapshot->chunk + 1;
  }
}

health::MemberReport HealthReporter::report(const Inputs& inputs) {
  const kv::StatusResponse& status = inputs.status;
  const Instant now = inputs.now.mono;
  health::MemberReport result{.id = status.id.text,
                              .cluster = status.cluster.text,
                              .address = status.http_address,
                              .leases = to_metric(status.leases),
                              .empty_leases = to_metric(status.empty_leases)};
  const bool was_disk_full = is_disk_full_;
  is_disk_full_ = status.disk_space == DiskSpace::none;
  if (was_disk_full && !is_disk_full_) {
    writing_since_.reset();
  }
  add_warnings(inputs, result);
  add_outliers(inputs.outliers, result);
  add_failures(inputs.outliers, result);
  add_trends(inputs, result);
  add_latencies(inputs, result);
  update_state(inputs, result);
  add_limits(inputs, result);
  reported_at_ = now;
  return result;
}

void HealthReporter::update_state(const Inputs& inputs, health::MemberReport& report) {
  const kv::StatusResponse& status = inputs.status;
  const Instant now = inputs.now.mono;
  report.disk_full = is_disk_full_ || status.disk_space != DiskSpace::enough;
  report.role = status.is_member && !status.is_voter ? "learner" : graftd::name_of(status.role);
  report.term = to_metric(status.term.value);
  report.leader = status.leader.value_or(NodeId{}).text;
  report.service = status.service;
  report.apply_wait_us = status.apply_wait.count();
  report.is_rolled_back = status.is_rolled_back;
  report.is_majority_rolled_back = status.is_majority_rolled_back;
  report.time_us = inputs.now.wall.time_since_epoch().count();
  report.uptime_us = (now - started_at_).count();
  report.running_us = (now - running_since_).count();
  report.elections = count_elections(status, now);
  if (const Duration age = now - pause_ended_at_;
      pause_ > Duration::zero() && age.count() < health::pause_window_us) {
    report.pause_us = pause_.count();
    report.pause_age_us = age.count();
  }
  const bool has_applied = applied_index_ != status.applied_index;
  applied_index_ = status.applied_index;
  if (!status.leader || status.service.is_withdrawn() ||
      (status.last_index <= status.applied_index && status.delayed_writes == 0)) {
    stalled_since_.reset();
  } else if (has_applied || !stalled_since_) {
    stalled_since_ = now;
  }
  report.stalled_us = (now - std::max(stalled_since_.value_or(now), running_since_)).count();
  if (status.leader) {
    leaderless_since_.reset();
    report.leaderless_us.reset();
  } else {
    leaderless_since_ = std::max(leaderless_since_.value_or(now), running_since_);
    report.leaderless_us = (now - *leaderless_since_).count();
  }
  add_join_progress(inputs, report);
  add_faults(inputs, report);
  add_integrity(status.integrity, inputs.now.wall, report);
  add_quota(inputs, report);
  add_unstarted(inputs, report);
  add_peers(inputs, report);
}

void HealthReporter::add_join_progress(const Inputs& inputs, health::MemberReport& report) {
  const kv::StatusResponse& status = inputs.status;
  const Instant now = inputs.now.mono;
  if (!status.service.has(ServiceState::joining)) {
    join_.reset();
    report.join_stalled_us.reset();
    return;
  }
  if (!join_ || received_chunks_ > join_->chunks) {
    join_ = JoinProgress{.at = now, .chunks = received_chunks_};
  }
  if (status.recent_leader_commit > status.applied_index) {
    const std::uint64_t missing = status.recent_leader_commit.value - status.applied_index.value;
    if (!join_->missing_entries || missing < *join_->missing_entries) {
      join_->missing_entries = missing;
      join_->at = now;
    }
  }
  report.join_stalled_us = (now - join_->at).count();
}

void HealthReporter::add_faults(const Inputs& inputs, health::MemberReport& report) {
  const Instant now = inputs.now.mono;
  auto earlier = std::exchange(faults_, {});
  report.faults.clear();
  for (const peers::ActiveLinkFault& active : inputs.faults) {
    report.faults.push_back(to_reported_fault(active.fault));
    faults_.emplace_back(report.faults.back(), now);
  }
  for (auto& [fault, active_at] : earlier) {
    if (now - active_at < fault_memory && !std::ranges::contains(report.faults, fault)) {
      fault.has_ended = true;
      report.faults.push_back(fault);
      faults_.emplace_back(fault, active_at);
    }
  }
}

void HealthReporter::add_unstarted(const Inputs& inputs, health::MemberReport& report) {
  const Instant now = inputs.now.mono;
  std::erase_if(unstarted_since_,
                [&](const auto& entry) { return !inputs.members.unstarted.contains(entry.first); });
  report.unstarted.clear();
  for (const auto& [id, member] : inputs.members.unstarted) {
    const Instant since = unstarted_since_.try_emplace(id, now).first->second;
    const std::string name = member.name.empty() ? fmt::format("{:x}", id) : member.name;
    const std::string peer_url = member.peer_urls.empty() ? "" : member.peer_urls.front();
    report.unstarted.push_back({.id = name,
                                .peer_url = peer_url,
                                .is_learner = member.is_learner,
                                .waiting_us = (now - since).count()});
  }
}

// Growth is steady if it holds between all samples that are one step apart. A member that catches
// up shows no trend.
void HealthReporter::add_limits(const Inputs& inputs, health::MemberReport& report) {
  constexpr std::size_t step = 10;
  std::vector<health::LimitUse> uses = inputs.limits;
  uses.push_back({.name = "quota",
                  .is_bytes = true,
                  .used = report.live_bytes + report.history_bytes,
                  .limit = report.quota_bytes,
                  .what = "stored data",
                  .setting = report.is_memory_scarcer ? "the members' memory" : "the quota",
                  .consumer = report.names.largest_prefix});
  const bool has_trend = samples_.size() > 3 * step && sample(3 * step).leases;
  for (std::size_t i = 0; i < uses.size(); ++i) {
    health::LimitUse& use = uses[i];
    samples_.front().limits_used.push_back(use.used);
    const auto used = [&](std::size_t age) { return sample(age).limits_used[i]; };
    for (std::size_t age = 0; age < std::min(step, samples_.size()); ++age) {
      use.full_seconds += 100 * used(age) >= health::nearly_full_percent * use.limit ? 1 : 0;
    }
    std::int64_t growth = use.used;
    for (std::size_t age = 0; age <= 2 * step; ++age) {
      growth = std::min(growth, used(age) - used(age + step));
    }
    use.growth_per_minute = has_trend && growth > 0 ? growth * 60 / std::int64_t{step} : 0;
    if (use.name == "leases") {
      use.consumer = report.names.lease_client;
    }
    if (use.limit > 0 && (use.full_seconds > 0 || health::is_running_out(use))) {
      report.limits.push_back(std::move(use));
    }
  }
}

void HealthReporter::add_trends(const Inputs& inputs, health::MemberReport& report) {
  constexpr std::size_t samples_max = 61;
  constexpr std::size_t fill_step = 5;  // The rate must hold in each of three such steps.
  const kv::StatusResponse& status = inputs.status;
  samples_.push_front({inputs.now.mono,
                       inputs.starved_time,
                       inputs.disk_free_bytes,
                       status.is_caught_up() && !status.is_recovering()
                           ? std::optional(status.leases)
                           : std::nullopt});
  for (const auto& [peer, link] : inputs.links) {
    samples_.front().losses[peer] = link.losses;
    samples_.front().round_trips[peer] = link.rtt;
  }
  if (samples_.size() > samples_max) {
    samples_.pop_back();
  }
  const auto starved_percent = [this](std::size_t from, std::size_t to) {
    return 100 * (sample(to).starved_time - sample(from).starved_time) /
           std::max(sample(to).time - sample(from).time, Duration(1));
  };
  report.starved_percent = starved_percent(health::starvation_window_seconds, 0);
  for (std::size_t age = 0; age < health::starvation_window_seconds; ++age) {
    report.starved_seconds += starved_percent(age + 1, age) >= health::starved_percent_min ? 1 : 0;
  }
  for (std::size_t age = 0; age < samples_.size() && sample(age).leases; ++age) {
    report.lease_growth = report.leases - to_metric(*sample(age).leases);
  }
  if (!inputs.disk_free_bytes) {
    return;
  }
  report.disk_free_bytes = to_metric(*inputs.disk_free_bytes);
  std::int64_t rate = std::numeric_limits<std::int64_t>::max();
  for (std::size_t age = 0; age < 3 * fill_step; age += fill_step) {
    const std::int64_t used = to_metric(sample(age + fill_step).disk_free_bytes.value_or(0)) -
                              to_metric(sample(age).disk_free_bytes.value_or(json_safe_limit));
    rate = std::min(rate, used / std::int64_t{fill_step});
  }
  report.disk_fill_bytes_per_second = std::max<std::int64_t>(rate, 0);
}

void HealthReporter::add_latencies(const Inputs& inputs, health::MemberReport& report) {
  const LatencySnapshot writes = advance_window(earlier_writes_, writes_.snapshot());
  report.fsyncs = to_metric(writes.count());
  report.fsync_p50_us = percentile_us(writes, 50);
  report.fsync_p99_us = percentile_us(writes, 99);
  report.fsync_slow_us = sum_from_us(writes, health::slow_fsync_us);
  if (writing_since_) {
    report.fsync_pending_us = (inputs.now.mono - std::max(*writing_since_, running_since_)).count();
  }
  if (report.fsync_pending_us >= health::slow_fsync_us) {
    report.fsync_p99_us = std::max(report.fsync_p99_us.value_or(0), report.fsync_pending_us);
  }
  const std::chrono::duration<double> interval = inputs.now.mono - reported_at_;
  LatencySnapshot requests = inputs.requests.snapshot();
  const std::uint64_t completed = requests.count() - earlier_requests_.back().count();
  report.requests = std::llround(static_cast<double>(completed) / std::max(interval.count(), 1.0));
  report.request_p99_us = percentile_us(advance_window(earlier_requests_, std::move(requests)), 99);
}

void HealthReporter::add_peers(const Inputs& inputs, health::MemberReport& report) {
  const Instant now = inputs.now.mono;
  std::vector<std::int64_t> round_trips;
  std::vector<std::int64_t> clock_offsets = {0};
  const bool expects_responses =
      inputs.status.role == RaftRole::leader &&
      now - std::max(leader_since_, running_since_) >= first_responses_time;
  report.peers.clear();
  for (const kv::MemberStatus& member : inputs.members.members) {
    if (member.id == inputs.status.id) {
      continue;
    }
    const peers::LinkHealth link =
        inputs.links.contains(member.id) ? inputs.links.at(member.id) : peers::LinkHealth{now};
    if (member.member.role == MemberRole::learner && member.member.storage_id.value == 0 &&
        !link.last_reply) {
      report.unstarted.push_back(
          {member.id.text, member.member.raft_address, true, (now - link.last_contact).count()});
      continue;
    }
    const bool cannot_connect = !link.error.empty();
    health::PeerMetrics peer{.id = member.id.text,
                             .silent_us = std::max(now - link.last_contact, Duration(0)).count(),
                             .shut_down = link.shut_down,
                             .rejected = link.rejected,
                             .error = link.error,
                             .error_code = link.error_code,
                             .error_us = cannot_connect ? (now - link.failing_since).count() : 0,
                             .lost = (cannot_connect && link.last_contact <= link.failing_since) ||
                                     (expects_responses && !member.reachable),
                             .is_learner = member.member.role == MemberRole::learner,
                             .address = member.member.http_address};
    const auto& earlier = sample(health::loss_window_seconds).losses;
    const peers::LinkLosses before =
        earlier.contains(member.id) ? earlier.at(member.id) : peers::LinkLosses{};
    peer.lossy_seconds = link.losses.lossy_intervals - before.lossy_intervals;
    peer.retransmissions = link.losses.retransmissions - before.retransmissions;
    peer.black_holes = link.losses.black_holes - before.black_holes;
    if (link.last_reply) {
      clock_offsets.push_back(link.clock_offset.count());
      if (now - *link.last_reply < rtt_validity) {
        peer.rtt_us = round_trips.emplace_back(link.rtt.count());
        peer.rtt_min_us = shortest_round_trip(member.id, link.rtt).count();
      }
    }
    if (inputs.status.role == RaftRole::leader) {
      add_lag(inputs, member, peer);
    }
    report.peers.push_back(std::move(peer));
  }
  std::erase_if(backlogs_, [&](const auto& backlog) {
    const health::PeerMetrics* peer = report.find_peer(backlog.first);
    return peer == nullptr || inputs.status.role != RaftRole::leader || !peer->rtt_us;
  });
  report.rtt_us = lower_median(round_trips);
  // Two of three clocks do not show which one is wrong.
  if (clock_offsets.size() > std::min<std::size_t>(report.peers.size(), 2)) {
    report.clock_offset_us = -lower_median(clock_offsets).value_or(0);
  }
}

Duration HealthReporter::shortest_round_trip(const NodeId& peer, Duration latest) const {
  constexpr std::size_t reports = 3;
  Duration shortest = latest;
  for (std::size_t age = 0; age < reports; ++age) {
    const std::map<NodeId, Duration>& earlier = sample(age).round_trips;
    shortest = std::min(shortest, earlier.contains(peer) ? earlier.at(peer) : Duration::zero());
  }
  return shortest;
}

void HealthReporter::add_lag(const Inputs& inputs,
                             const kv::MemberStatus& member,
                             health::PeerMetrics& peer) {
  const Index match = member.match_index;
  const Index commit = inputs.status.commit_index;
  Backlog& backlog = backlogs_[peer.id];
  if (backlog.size() < backlog_samples_max) {
    backlog.emplace_back(inputs.now.mono, commit);
  }
  while (!backlog.empty() && backlog.front().second <= match) {
    backlog.pop_front();
  }
  if (member.lag) {
    peer.lag = to_metric(commit.value - std::min(commit, match).value);
  }
  peer.lag_us = backlog.empty() ? 0 : (inputs.now.mono - backlog.front().first).count();
}

std::int64_t HealthReporter::count_elections(const kv::StatusResponse& status, Instant now) {
  if (status.leader && status.term != leader_term_) {
    if (leader_term_ != Term{} && status.term > transfer_term_) {
      elections_.push_back(now);
    }
    leader_term_ = status.term;
    leader_since_ = now;
  }
  while (!elections_.empty() && (now - elections_.front()).count() > health::election_window_us) {
    elections_.pop_front();
  }
  return static_cast<std::int64_t>(elections_.size());
}

void PublishedReport::set(health::MemberReport report) {
  const std::scoped_lock lock(mutex_);
  with_names_ = health::encode_report(report);
  report.withhold_names();
  without_names_ = health::encode_report(report);
}

std::string PublishedReport::get(bool with_names) const {
  const std::scoped_lock lock(mutex_);
  return with_names ? with_names_ : without_names_;
}

void append_event_with_report(const event::Event& event,
                              const std::string& cluster_id,
                              std::string& out) {
  const auto* stat = std::get_if<event::NodeStat>(&event.body);
  if (stat == nullptr) {
    return event::append_json_line(event, cluster_id, out);
  }
  const std::size_t begin = out.size();
  if (event.seq == 0) {
    append_unsequenced_stat(event, cluster_id, out);
  } else {
    event::append_json_line(event, cluster_id, out);
  }
  std::string fields = stat->report;
  if (!fields.empty() && out.size() - begin + fields.size() < event::line_bytes_max) {
    // The report, with a comma in place of its closing brace, replaces the opening brace of "d".
    constexpr std::string_view details_key = ",\"d\":";
    fields.back() = ',';
    out.replace(out.find(details_key, begin) + details_key.size(), 1, fields);
  }
}

}  // namespace graftd::node
