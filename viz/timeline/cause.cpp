#include "viz/timeline/cause.hpp"

#include "viz/timeline/evidence.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

// The rules behind find_cause(). Each detect_*() function returns a cause if the observations of
// the incident match its pattern, and nullopt otherwise.

namespace graftd::viz::timeline {

namespace {

Cause make_cause(const CauseInput& input,
                 CauseCode kind,
                 const Observation& obs,
                 bool likely = false) {
  return {.kind = kind,
          .likely = likely,
          .since = input.raw.from,
          .evidence = {obs.evidence},
          .detail = {},
          .successor = {}};
}

bool lacks_own_log(const CauseInput& input) {
  const MemberInfo* member = input.cluster.find(input.member);
  return member == nullptr || !member->has_log;
}

// Builds a cause from the injected fault `obs`. The cause starts at the injection if that precedes
// the start of the incident by at most a second.
Cause make_injected_cause(const CauseInput& input, CauseCode kind, const Observation& obs) {
  Cause cause = make_cause(input, kind, obs);
  cause.detail = std::get<Fault>(obs.body).kind;
  if (obs.when.from_us >= input.from_us - second) {
    cause.since = std::min(cause.since, obs.when, [](const TimeRange& a, const TimeRange& b) {
      return a.from_us < b.from_us;
    });
  }
  return cause;
}

// A leader transfers leadership without a request while its disk is full or its data is damaged.
CauseCode transfer_reason(const CauseInput& input, const Observation& transfer) {
  const std::int64_t at_us = transfer.when.from_us;
  if (had_fault(input, input.member, at_us, "disk-full")) {
    return CauseCode::disk_full;
  }
  if (had_fault(input, input.member, at_us, "damage")) {
    return CauseCode::data_corrupt;
  }
  return CauseCode::transferred;
}

// Detects a requested shutdown. A leader first transfers leadership and logs its exit only after
// the successor has taken over, so the exit may come later than `until_us`.
std::optional<Cause> detect_shutdown(const CauseInput& input) {
  const bool is_transferring =
      find_first_by_member<LeadershipTransfer>(
          input, [&](const Observation& obs, const LeadershipTransfer& body) {
            return body.phase != LeadershipTransfer::Phase::failed &&
                   obs.when.from_us <= input.until_us &&
                   transfer_reason(input, obs) == CauseCode::transferred;
          }) != nullptr;
  const std::int64_t latest_us = input.until_us + (is_transferring ? 1200 * ms : 0);
  const Observation* exited =
      find_first_by_member<Exited>(input, [&](const Observation& obs, const Exited& body) {
        return body.reason == Exited::Reason::requested && obs.when.from_us <= latest_us;
      });
  if (exited == nullptr) {
    return std::nullopt;
  }
  // A member that was shut down long after it became unavailable had another problem first.
  constexpr std::int64_t shutdown_us_max = 15 * second;
  if (exited->when.from_us > input.raw.from.to_us + shutdown_us_max) {
    return std::nullopt;
  }
  // A late exit is only a likely cause: the transfer and the stop may have been separate requests.
  Cause cause = make_cause(
      input, CauseCode::shutdown, *exited, exited->when.from_us > input.until_us + 200 * ms);
  cause.request = std::get<Exited>(exited->body).request;
  return cause;
}

// Returns the member's last leadership transfer, or null if there is none or the last one failed.
const Observation* find_last_transfer(const CauseInput& input) {
  const Observation* last = nullptr;
  for (const ObservationRecord& record : input.raw.records) {
    const auto* transfer = std::get_if<LeadershipTransfer>(&record.obs.body);
    if (transfer != nullptr && record.obs.member == input.member &&
        record.obs.when.from_us <= input.until_us) {
      last = transfer->phase == LeadershipTransfer::Phase::failed ? nullptr : &record.obs;
    }
  }
  return last;
}

// Detects a leadership transfer.
std::optional<Cause> detect_transfer(const CauseInput& input) {
  const Observation* transfer = find_last_transfer(input);
  const Observation* campaign =
      find_first<RoleChanged>(input, [&](const Observation& obs, const RoleChanged& role) {
        return role.role == Role::candidate &&
               role.reason == RoleChanged::Reason::transfer_requested &&
               obs.when.from_us <= input.until_us;
      });
  const bool still_leading =
      input.raw.leader_after && input.raw.leader_after->leader == input.member;
  if (still_leading && transfer != nullptr &&
      transfer_reason(input, *transfer) != CauseCode::transferred) {
    // The transfer target was not elected.
    return make_cause(input, transfer_reason(input, *transfer), *transfer);
  }
  if (!input.raw.leader_after || still_leading || (transfer == nullptr && campaign == nullptr)) {
    return std::nullopt;
  }
  // A leader whose disk is completely full cannot report its transfer.
  const Observation& start = transfer == nullptr ? *campaign : *transfer;
  Cause cause = make_cause(input, transfer_reason(input, start), start, transfer == nullptr);
  cause.successor = input.raw.leader_after->leader;
  const bool target_won =
      transfer != nullptr &&
      std::get<LeadershipTransfer>(transfer->body).to == input.raw.leader_after->leader &&
      find_first<RoleChanged>(input, [&](const Observation& obs, auto&) {
        return obs.member == input.raw.leader_after->leader;
      }) == nullptr;
  return campaign != nullptr || target_won ? std::optional(cause) : std::nullopt;
}

std::optional<Cause> detect_removal(const CauseInput& input) {
  const Observation* change =
      find_first<MembershipChanged>(input, [&](const Observation&, const MembershipChanged& body) {
        return contains_name(body.removed, input.member);
      });
  if (change == nullptr) {
    change =
        find_first_by_member<RoleChanged>(input, [](const Observation&, const RoleChanged& role) {
          return role.reason == RoleChanged::Reason::removed;
        });
  }
  return change == nullptr ? std::nullopt
                           : std::optional(make_cause(input, CauseCode::member_removed, *change));
}

std::optional<Cause> detect_failure(const CauseInput& input) {
  const Observation* exited = find_first_by_member<Exited>(
      input,
      [](const Observation&, const Exited& body) { return body.reason == Exited::Reason::failed; });
  if (exited == nullptr) {
    return std::nullopt;
  }
  Cause cause = make_cause(input, CauseCode::process_failed, *exited);
  cause.detail = std::get<Exited>(exited->body).error;
  return cause;
}

std::optional<Cause> detect_quorum_loss(const CauseInput& input) {
  if (input.raw.category != RawIncident::Category::leader || !input.raw.quorum_lost_at ||
      input.raw.quorum_lost_at->from_us > input.until_us || was_elected_without_missing(input)) {
    return std::nullopt;
  }
  Cause cause{.kind = CauseCode::quorum_lost, .since = *input.raw.quorum_lost_at, .evidence = {}};
  return cause;
}

// ---- The process is gone ----

std::optional<Cause> detect_unlogged_restart(const CauseInput& input) {
  const Observation* exited = find_unlogged_exit(input.raw, input.member);
  return exited == nullptr
             ? std::nullopt
             : std::optional(make_cause(input, CauseCode::process_stopped, *exited, true));
}

// Detects an injected kill, or a refused or reset connection to the member.
std::optional<Cause> detect_stop(const CauseInput& input) {
  if (const Observation* killed = find_fault(input, is_kill)) {
    return make_injected_cause(input, CauseCode::process_stopped, *killed);
  }
  // A graftd member waits up to 0.6 s before it redials a closed connection, and an election can
  // be faster than that.
  const bool awaits_redial = !lost_connection_evidence(input).empty() &&
                             !was_active_between(input, input.until_us, input.until_us + second);
  const std::int64_t latest_us = input.until_us + (awaits_redial ? second : 0);
  const Observation* refused =
      find_first<Connection>(input, [&](const Observation& obs, const Connection& connection) {
        return !connection.up && connection.peer == input.member && obs.when.from_us <= latest_us &&
               (connection.loss == Connection::Loss::refused ||
                connection.loss == Connection::Loss::reset);
      });
  if (refused == nullptr || kept_running_after(input, *refused)) {
    return std::nullopt;
  }
  // A firewall can refuse connections too. Only the member's own log shows the difference.
  Cause cause = make_cause(input, CauseCode::process_stopped, *refused, lacks_own_log(input));
  cause.evidence = lost_connection_evidence(input);
  return cause;
}

// Infers a crash from closed connections or from a restart without a shutdown message. The cause is
// certain if the restart happened before another leader took over.
std::optional<Cause> detect_likely_stop(const CauseInput& input) {
  const Observation* started = find_restart(input);
  const std::vector<std::string> lost_connections = lost_connection_evidence(input);
  // The member was still active after the failover, so its stop did not cause the incident.
  const bool stopped_later =
      started != nullptr && was_active_between(input, input.until_us, started->when.from_us);
  if ((started == nullptr && lost_connections.empty()) || stopped_later ||
      find_step_down(input) != nullptr ||
      (lost_connections.empty() && exited_after_failover(input))) {
    return std::nullopt;
  }
  Cause cause{.kind = CauseCode::process_stopped,
              .likely = true,
              .since = input.raw.from,
              .evidence = lost_connections};
  if (started != nullptr) {
    cause.evidence.push_back(started->evidence);
    cause.likely = started->when.from_us > input.until_us;
  }
  // A restart can follow so soon that the gap in the member's events does not count as a silence.
  const bool is_gap_hidden =
      started != nullptr && !lost_connections.empty() &&
      !input.activity.would_detect_silence(input.member, input.from_us, started->when.from_us);
  const std::int64_t after_us = input.from_us + 50 * ms;
  const std::optional<std::int64_t> next = input.activity.next_active_us(input.member, after_us);
  const bool was_alive = is_gap_hidden ? was_active_between(input, after_us, input.until_us)
                                       : next && *next < input.until_us;
  return cause.likely && was_alive ? std::nullopt : std::optional(cause);
}

// ---- The process runs but cannot serve ----

std::optional<Cause> detect_slow_disk(const CauseInput& input) {
  if (const Observation* role =
          find_first_by_member<RoleChanged>(input, [](const Observation&, const RoleChanged& body) {
            return body.reason == RoleChanged::Reason::disk_stalled;
          })) {
    return make_cause(input,
                      had_fault(input, input.member, role->when.from_us, "disk-full")
                          ? CauseCode::disk_full
                          : CauseCode::slow_disk,
                      *role);
  }
  // A slow write alone explains nothing, because a leader keeps sending heartbeats while it writes.
  return std::nullopt;
}

// Infers a disk stall when the member answered vote requests but emitted no events. A node holds
// back its events until the state that they describe is on disk.
std::optional<Cause> detect_likely_disk_stall(const CauseInput& input) {
  const Observation* reply = find_vote_reply(input);
  if (reply == nullptr || !input.activity.has_events(input.member) ||
      find_step_down(input) != nullptr || !lost_connection_evidence(input).empty()) {
    return std::nullopt;
  }
  const std::int64_t at_us = reply->when.from_us;
  const std::optional<Silence> silence =
      input.activity.longest_silence(input.member, at_us, at_us + 1);
  // The reply may have been sent before the silence.
  constexpr std::int64_t in_flight_us = 100 * ms;
  const bool emits_nothing =
      silence && silence->to_us - silence->from_us > ActivityTracker::default_threshold_us &&
      at_us > silence->from_us + in_flight_us;
  return emits_nothing ? std::optional(make_cause(input, CauseCode::slow_disk, *reply, true))
                       : std::nullopt;
}

std::optional<Cause> detect_injected_fault(const CauseInput& input) {
  if (const Observation* paused = find_fault(input, is_pause)) {
    return make_injected_cause(input, CauseCode::process_paused, *paused);
  }
  if (const Observation* partition = find_fault(input, is_partition)) {
    return make_injected_cause(input, CauseCode::network_partition, *partition);
  }
  return std::nullopt;
}

// Derives the start and length of a pause from `silence`. For a leader, the followers' last
// heartbeat gives the start. Any other member emits only one event per second, so the start of its
// pause is uncertain by up to a second.
void measure_pause(Cause& cause, const Silence& silence, bool was_leader) {
  const std::int64_t from_us =
      was_leader ? std::max(silence.from_us, cause.since.from_us) : silence.from_us;
  if (!was_leader) {
    const std::int64_t next_us = std::max(from_us, std::min(from_us + second, cause.since.to_us));
    cause.since = {from_us, next_us};
    cause.uncertainty_us = next_us - from_us;
  }
  cause.duration_us = silence.to_us - from_us;
}

// Detects a pause from the member's own report, or from a silence after which the member resumed.
std::optional<Cause> detect_pause(const CauseInput& input) {
  if (const Observation *pause_obs =
          find_first_by_member<Paused>(input, [&](const Observation& obs, const Paused&) {
            return obs.when.from_us <= input.until_us;
          })) {
    Cause cause = make_cause(input, CauseCode::process_paused, *pause_obs);
    cause.duration_us = std::get<Paused>(pause_obs->body).duration_us;
    return cause;
  }
  if (!input.activity.has_events(input.member)) {
    return std::nullopt;
  }
  // A leader that has stepped down is quiet until it campaigns, so ignore silence after that.
  const Observation* step_down = find_step_down(input);
  const std::int64_t until_us = step_down == nullptr ? input.until_us : step_down->when.from_us;
  const std::optional<Silence> silence = input.activity.longest_silence(
      input.member, input.from_us - 5 * ms, std::min(until_us, input.from_us + 10 * second));
  const std::optional<std::int64_t> last = input.activity.last_active_us(input.member);
  if (!silence || !last || *last < silence->to_us || silence->from_us > input.from_us + 200 * ms) {
    return std::nullopt;
  }
  // Followers time out only after several missed heartbeats, so a shorter gap explains nothing.
  constexpr std::int64_t leader_pause_us_min = 100 * ms;
  const bool was_leader = input.raw.category == RawIncident::Category::leader;
  // A follower that receives nothing has nothing to report until its next health report.
  if (silence->to_us - silence->from_us < (was_leader ? leader_pause_us_min : second)) {
    return std::nullopt;
  }
  Cause cause{.kind = CauseCode::process_paused,
              .likely = true,
              .since = input.raw.from,
              .evidence = {input.raw.id}};
  // If the process exited instead of resuming, the length of the pause is unknown.
  if (!exited_after_failover(input)) {
    measure_pause(cause, *silence, was_leader);
  }
  return cause;
}

// Infers a partition when both the member and its peers kept running but could not communicate.
// Returns CauseCode::stepped_down for a leader that stepped down without such evidence about its
// peers.
std::optional<Cause> detect_likely_partition(const CauseInput& input) {
  if (const Observation* step_down = find_step_down(input)) {
    const bool isolated = was_quorum_available(input, step_down->when.from_us) &&
                          were_peers_running(input, *step_down);
    return make_cause(input,
                      isolated ? CauseCode::network_partition : CauseCode::stepped_down,
                      *step_down,
                      isolated);
  }
  const std::optional<std::int64_t> next_active_us =
      input.activity.next_active_us(input.member, input.from_us);
  // Connections to the member timed out, yet the member was running: it started an election. A
  // campaign just before the recovery proves nothing, because a resumed process campaigns too.
  // The same applies at the end of the member's log.
  const std::int64_t observed_until_us =
      std::min(input.until_us, input.activity.last_active_us(input.member).value_or(0));
  const Observation* timeout = find_peer_timeout(input);
  const Observation* campaign = find_first_by_member<RoleChanged>(
      input, [&](const Observation& obs, const RoleChanged& role) {
        return (role.role == Role::candidate || role.role == Role::pre_candidate) &&
               obs.when.from_us <= observed_until_us - second;
      });
  if (timeout != nullptr && campaign != nullptr) {
    return make_cause(input, CauseCode::network_partition, *campaign, true);
  }
  if (!input.activity.has_events(input.member) || !next_active_us ||
      *next_active_us >= input.until_us) {
    return std::nullopt;
  }
  // A member that emits too few events for a silence to be noticed may just as well have been
  // paused. Activity shortly after the start of the incident proves nothing.
  if (!input.activity.would_detect_silence(input.member, *next_active_us, input.until_us) &&
      !was_active_between(input, std::midpoint(input.from_us, input.until_us), input.until_us)) {
    return std::nullopt;
  }
  // A graftd node starts an election only when a majority has lost contact with the leader.
  const Observation* election =
      find_first<RoleChanged>(input, [&](const Observation& obs, const RoleChanged& role) {
        return role.reason != RoleChanged::Reason::transfer_requested &&
               obs.when.from_us <= input.until_us &&
               (role.role == Role::candidate || role.role == Role::pre_candidate);
      });
  return election == nullptr
             ? std::nullopt
             : std::optional(make_cause(input, CauseCode::network_partition, *election, true));
}

// Detects a leader that stepped down on seeing a higher term, which can happen without any fault.
std::optional<Cause> detect_higher_term(const CauseInput& input) {
  const Observation* step_down = find_first_by_member<RoleChanged>(
      input, [&](const Observation& obs, const RoleChanged& role) {
        return role.reason == RoleChanged::Reason::higher_term && role.role == Role::follower &&
               obs.when.from_us <= input.until_us;
      });
  if (step_down == nullptr || input.raw.category != RawIncident::Category::leader ||
      !input.raw.leader_before) {
    return std::nullopt;
  }
  const Observation* campaign =
      find_first<RoleChanged>(input, [&](const Observation& obs, const RoleChanged& role) {
        return role.role == Role::candidate && obs.member != input.member &&
               obs.term > input.raw.leader_before->term;
      });
  if (campaign == nullptr) {
    return std::nullopt;
  }
  Cause cause = make_cause(input, CauseCode::deposed, *step_down);
  cause.successor = campaign->member;
  return cause;
}

}  // namespace

Cause find_cause(const RawIncident& raw,
                 const std::string& member,
                 const Cluster& cluster,
                 const ActivityTracker& activity) {
  const bool was_leader = raw.category == RawIncident::Category::leader && raw.leader_before &&
                          raw.leader_before->leader == member;
  std::int64_t until_us = std::numeric_limits<std::int64_t>::max() / 4;
  if (was_leader && raw.leader_after && raw.leader_after->term != raw.leader_before->term) {
    until_us = raw.leader_after->since.to_us;
  } else if (raw.to) {
    until_us = raw.to->to_us;
  }
  const CauseInput input{raw, member, cluster, activity, raw.from.from_us, until_us};
  constexpr std::array detectors = {detect_shutdown,
                                    detect_transfer,
                                    detect_removal,
                                    detect_failure,
                                    detect_quorum_loss,
                                    detect_unlogged_restart,
                                    detect_stop,
                                    detect_slow_disk,
                                    detect_injected_fault,
                                    detect_likely_disk_stall,
                                    detect_likely_stop,
                                    detect_pause,
                                    detect_likely_partition,
                                    detect_higher_term};
  for (const auto& detect : detectors) {
    if (std::optional<Cause> cause = detect(input)) {
      return *cause;
    }
  }
  return {.since = raw.from, .evidence = {raw.id}};
}

}  // namespace graftd::viz::timeline
