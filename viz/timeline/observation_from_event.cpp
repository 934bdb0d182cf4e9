// Converts graftd events to observations.
#include "viz/event.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace graftd::viz::timeline {

namespace {

// Faster disk writes are not reported as slow.
constexpr std::int64_t slow_disk_us_min = 100'000;

// Moves `obs` back by between `min_us` and `max_us`, to when the reported condition began.
void backdate(Observation& obs, std::int64_t min_us, std::int64_t max_us) {
  obs.when = {std::max<std::int64_t>(0, obs.when.from_us - max_us),
              std::max<std::int64_t>(0, obs.when.to_us - min_us)};
  obs.term = 0;  // The event's term may not have begun at the earlier time.
}

// Each overload of interpret() converts the body of one type of event, or returns nullopt to drop
// the event. It may move `obs` back in time.
std::optional<Body> interpret(const auto&, Observation&) { return Alive{}; }

// ---- Process and disk ----

std::optional<Body> interpret(const Start& start, Observation& obs) {
  // A node that bootstraps a cluster starts with one entry, its own configuration.
  return Started{.had_data = start.has_restored && (start.last_entry.index > 1 || obs.term > 1),
                 .voters = start.voter_names,
                 .has_converted = start.has_converted};
}

std::optional<Body> interpret(const Stop& stop, Observation&) {
  const bool is_clean = (stop.requested || stop.reloads) && stop.error.empty();
  return Exited{.reason = is_clean ? Exited::Reason::requested : Exited::Reason::failed,
                .error = stop.error,
                .request = stop.reloads ? Exited::Request::reload : Exited::Request::stop};
}

std::optional<Body> interpret(const LogMessage& message, Observation& obs) {
  if (message.code != "damaged" && message.code != "repaired") {
    return Alive{};
  }
  const bool is_active = message.code == "damaged";
  return Fault{is_active, "damage of " + obs.member, "damage", "", {obs.member}};
}

std::optional<Body> interpret(const Gap& gap, Observation&) {
  if (gap.from == 0 || gap.to < gap.from) {
    return std::nullopt;
  }
  return EventGap{gap.to - gap.from + 1};
}

// node.stat reports the slowest disk write of the last second and the current leader.
std::optional<Body> interpret(const Stat& stat, Observation& obs) {
  if (stat.sync_us_max < slow_disk_us_min) {
    obs.contacts = stat.peers;
    return stat.leader.empty()
               ? Body(Alive{})
               : Following{
                     .leader = stat.leader, .duration_us = stat.leader_us, .voters = stat.voters};
  }
  constexpr std::int64_t stat_interval_us = 1'000'000;
  backdate(obs, stat.sync_us_max, stat.sync_us_max + stat_interval_us);
  return SlowDisk{stat.sync_us_max};
}

// A node reports a stall when it resumes, so the observation is moved back to the start.
std::optional<Body> interpret(const Stall& stall, Observation& obs) {
  backdate(obs, stall.duration_us, stall.duration_us);
  return Paused{.duration_us = stall.duration_us};
}

std::optional<Body> interpret(const Persist& write, Observation&) {
  return write.duration_us < slow_disk_us_min ? Body(Alive{}) : SlowDisk{write.duration_us};
}

std::optional<Body> interpret(const HardState& write, Observation&) {
  return write.duration_us < slow_disk_us_min ? Body(Alive{}) : SlowDisk{write.duration_us};
}

// ---- Elections and leadership ----

std::optional<Body> interpret(const RoleChange& change, Observation&) {
  const std::optional<Role> to = parse_role(change.to);
  if (!to) {
    return std::nullopt;
  }
  return RoleChanged{
      .role = *to, .reason = parse_role_reason(change.reason), .votes = change.votes};
}

std::optional<Body> interpret(const LeaderSeen& seen, Observation&) {
  return Following{seen.leader};
}

std::optional<Body> interpret(const viz::VoteCast& vote, Observation& obs) {
  if (vote.candidate == obs.member) {
    return Alive{};
  }
  return VoteCast{.candidate = vote.candidate,
                  .granted = vote.granted,
                  .pre_vote = vote.pre_vote,
                  .reject_reason = parse_reject_reason(vote.reason)};
}

// An election timeout means that the node has had no contact with a leader since the timer was set.
std::optional<Body> interpret(const TimerFire& timer, Observation& obs) {
  if (!timer.is_election) {
    return Alive{.full_trace = true};
  }
  backdate(obs, timer.waited_us, timer.waited_us);
  return Following{.leader = "", .duration_us = timer.waited_us};
}

std::optional<Body> interpret(const MessageEvent& message, Observation& obs) {
  using Kind = MessageEvent::Kind;
  if (message.received &&
      (message.kind == Kind::pre_vote_reply || message.kind == Kind::vote_reply)) {
    return VoteReplyReceived{message.peer};
  }
  const bool is_from_leader =
      message.received && (message.kind == Kind::append || message.kind == Kind::snapshot);
  const bool is_current =
      message.result != "stale-term" && message.term != 0 && message.term == obs.term;
  return is_from_leader && is_current ? Body(Following{message.peer}) : Alive{.full_trace = true};
}

// Only the leader commits by counting a quorum. A follower learns the commit index from the leader.
std::optional<Body> interpret(const Commit& commit, Observation& obs) {
  return commit.by_quorum ? Body(Following{obs.member}) : LeaderContact{};
}

std::optional<Body> interpret(const Transfer& transfer, Observation&) {
  using Phase = LeadershipTransfer::Phase;
  return LeadershipTransfer{.to = transfer.to,
                            .phase = transfer.aborted ? Phase::failed : Phase::started};
}

// ---- Connections, membership, log and clients ----

std::optional<Body> interpret(const PeerConnection& link, Observation&) {
  if (link.state == "refused") {
    return Alive{};  // The peer responds but does not belong to this cluster.
  }
  Connection connection{.peer = link.peer, .up = link.state == "up"};
  if (link.error == DialError::refused) {
    connection.loss = Connection::Loss::refused;
  } else if (link.error == DialError::reset) {
    connection.loss = Connection::Loss::reset;
  } else if (link.error == DialError::unreachable) {
    connection.loss = Connection::Loss::timeout;
  }
  return connection;
}

std::optional<Body> interpret(const ConfigChange& config, Observation&) {
  if (config.phase != ConfigChange::Phase::committed) {
    return Alive{};
  }
  MembershipChanged change{.voters = config.voter_names,
                           .members = config.learners,
                           .index = config.index,
                           .is_add = config.kind == "add"};
  change.members.insert(change.members.end(), change.voters.begin(), change.voters.end());
  return change;
}

std::optional<Body> interpret(const Truncate& truncate, Observation&) {
  if (truncate.from == 0 || truncate.to < truncate.from) {
    return std::nullopt;
  }
  return LogTruncated{truncate.from, truncate.to - truncate.from + 1};
}

std::optional<Body> interpret(const Snapshot& snapshot, Observation&) {
  // The snapshot at index 1 has the data with which a migrated or restored cluster begins.
  // A snapshot that keeps the log is a repair, which has a finding instead.
  return snapshot.installed && !snapshot.kept_suffix && snapshot.last_entry.index != 1
             ? Body(SnapshotInstalled{.from = snapshot.from})
             : Alive{};
}

// A successful write has a log index and, unlike a read, no value. A forwarded request is skipped,
// because the node that forwarded it reports it too.
std::optional<Body> interpret(const ClientResponse& response, Observation& obs) {
  const bool forwarded = !response.op.starts_with(fmt::format("op.{}.", obs.member));
  const bool written = response.status == "ok" && response.index > 0 && !response.has_value;
  if (forwarded || (!written && response.status != "unknown")) {
    return Alive{.full_trace = true};
  }
  backdate(obs, response.duration_us, response.duration_us);
  return ClientWrite{
      .outcome = written ? ClientWrite::Outcome::committed : ClientWrite::Outcome::unknown,
      .duration_us = response.duration_us};
}

// ---- Faults and invariant violations ----

std::optional<Body> interpret(const FaultEvent& event, Observation& obs) {
  Fault fault{.active = event.begins,
              .id = event.id,
              .kind = event.kind,
              .detail = event.detail,
              .members = event.nodes};
  if (fault.members.empty() && !obs.member.empty()) {
    fault.members = {obs.member};
  }
  // List both ends of a single link, so that is_partition() does not treat the member as isolated.
  if (!event.peer.empty()) {
    fault.members.push_back(event.peer);
  }
  return fault;
}

std::optional<Body> interpret(const CheckViolation& violation, Observation&) {
  return InvariantViolated{.invariant = violation.property, .message = violation.message};
}

// Returns the node that emitted `event`, or an empty string for clients, `graftd chaos` and vizor.
std::string reporting_member(const Event& event) {
  const bool external = event.type.starts_with("op.") || event.type.starts_with("check.") ||
                        event.node == "chaos" || event.node == "vizor" || event.module == "client";
  return external ? std::string() : event.node;
}

}  // namespace

std::optional<Observation> to_observation(const Event& event) {
  if (event.type.empty() || (!event.recorded_us && !event.wall_us)) {
    return std::nullopt;
  }
  // The hybrid logical clock is preferred to the wall clock, which may differ between the nodes.
  const std::int64_t time_us = event.recorded_us.value_or(event.hlc.us);
  Observation obs{
      .when = {time_us, time_us},
      .member = reporting_member(event),
      .cluster_id = event.cluster_id,
      .term = event.term,
      .evidence = event.has_id ? event_id(event) : "",
      .body = Alive{},
      .outlasts_reports = event.is_excerpt && !std::holds_alternative<Stat>(event.body)};
  std::optional<Body> body =
      std::visit([&](const auto& details) { return interpret(details, obs); }, event.body);
  if (!body || (obs.member.empty() && std::holds_alternative<Alive>(*body))) {
    return std::nullopt;
  }
  obs.body = std::move(*body);
  return obs;
}

}  // namespace graftd::viz::timeline
