// Converts graftd events (docs/reference/events.md) to observations. The input is untrusted, so
// names, lists and times are clamped.
#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/array.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace graftd::viz::timeline {

namespace {

namespace json = boost::json;

constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t names_max = 64;
constexpr std::size_t text_bytes_max = 400;
// The start of the year 2200. Larger times and durations are clamped to prevent overflow.
constexpr std::uint64_t time_us_max = 7'258'118'400'000'000;
// Faster disk writes are not reported as slow.
constexpr std::int64_t slow_disk_us_min = 100'000;

using Details = json::object;
// Converts the "d" object of an event to a body, or returns nullopt to drop the event. May adjust
// the time and term of the observation.
using ParseFunction = std::optional<Body> (*)(const Details&, Observation&);

std::string get_name(const Details& details, std::string_view field) {
  return std::string(get_string(details, field).substr(0, name_bytes_max));
}

std::vector<std::string> get_names(const Details& details, std::string_view field) {
  std::vector<std::string> names;
  const json::array* list = find_array(details, field);
  for (std::size_t i = 0; list != nullptr && i < std::min(list->size(), names_max); ++i) {
    if (const json::string* name = (*list)[i].if_string()) {
      names.emplace_back(std::string_view(*name).substr(0, name_bytes_max));
    }
  }
  return names;
}

std::int64_t get_micros(const Details& details, std::string_view field) {
  return static_cast<std::int64_t>(std::min(get_uint(details, field).value_or(0), time_us_max));
}

// Moves `obs` back by between `min_us` and `max_us`, to when the reported condition began.
void backdate(Observation& obs, std::int64_t min_us, std::int64_t max_us) {
  obs.when = {std::max<std::int64_t>(0, obs.when.from_us - max_us),
              std::max<std::int64_t>(0, obs.when.to_us - min_us)};
  obs.term = 0;  // The event's term may not have begun at the earlier time.
}

// ---- Process and disk ----

std::optional<Body> parse_start(const Details& details, Observation& obs) {
  Started started;
  if (const Details* restored = find_object(details, "restored")) {
    // A node that bootstraps a cluster starts with one entry, its own configuration.
    started.had_data = get_uint(*restored, "last").value_or(0) > 1 || obs.term > 1;
  }
  if (const Details* config = find_object(details, "config")) {
    started.voters = get_names(*config, "voters");
  }
  return started;
}

std::optional<Body> parse_stop(const Details& details, Observation&) {
  const std::string_view reason = get_string(details, "reason");
  const std::string error(get_string(details, "error").substr(0, text_bytes_max));
  const bool requested = error.empty() && reason == "asked";
  return Exited{.reason = requested ? Exited::Reason::requested : Exited::Reason::failed,
                .error = error};
}

std::optional<Body> parse_gap(const Details& details, Observation&) {
  const std::uint64_t from = get_uint(details, "from").value_or(0);
  const std::uint64_t to = get_uint(details, "to").value_or(0);
  return from == 0 || to < from ? std::nullopt : std::optional<Body>(EventGap{to - from + 1});
}

// Parses node.stat, which reports the slowest disk write of the last second and the current leader.
std::optional<Body> parse_stat(const Details& details, Observation& obs) {
  const std::int64_t duration_us = get_micros(details, "sync_us_max");
  if (const std::string leader = get_name(details, "leader"); duration_us < slow_disk_us_min) {
    return leader.empty() ? Body(Alive{})
                          : Following{.leader = leader,
                                      .duration_us = get_micros(details, "leader_us"),
                                      .voters = get_names(details, "voters")};
  }
  constexpr std::int64_t stat_interval_us = 1'000'000;
  backdate(obs, duration_us, duration_us + stat_interval_us);
  return SlowDisk{duration_us};
}

// A node reports a stall when it resumes, so the observation is moved back to the start.
std::optional<Body> parse_stall(const Details& details, Observation& obs) {
  const std::int64_t duration_us = get_micros(details, "us");
  backdate(obs, duration_us, duration_us);
  return Paused{.duration_us = duration_us};
}

std::optional<Body> parse_persist(const Details& details, Observation&) {
  const std::int64_t duration_us = get_micros(details, "us");
  return duration_us < slow_disk_us_min ? Body(Alive{}) : Body(SlowDisk{duration_us});
}

// ---- Elections and leadership ----

std::optional<Body> parse_role_change(const Details& details, Observation&) {
  const std::optional<Role> to = parse_role(get_string(details, "to"));
  if (!to) {
    return std::nullopt;
  }
  RoleChanged change{.role = *to, .votes = get_names(details, "votes"), .term_source = {}};
  change.reason = parse_role_reason(get_string(details, "why"));
  return change;
}

std::optional<Body> parse_vote(const Details& details, Observation& obs) {
  VoteCast vote{.candidate = get_name(details, "for"),
                .granted = get_bool(details, "granted"),
                .pre_vote = get_bool(details, "pre")};
  if (vote.candidate == obs.member) {
    return Alive{};
  }
  vote.reject_reason = parse_reject_reason(get_string(details, "why"));
  return vote;
}

// An election timeout means that the node has had no contact with a leader since the timer was set.
std::optional<Body> parse_timer(const Details& details, Observation& obs) {
  if (get_string(details, "timer") != "election") {
    return Alive{.full_trace = true};
  }
  const std::int64_t waited_us = get_micros(details, "waited_us");
  backdate(obs, waited_us, waited_us);
  return Following{};
}

std::optional<Body> parse_receive(const Details& details, Observation& obs) {
  const std::string_view kind = get_string(details, "kind");
  const std::string_view result = get_string(details, "verdict");
  if (kind == "PreVoteReply" || kind == "RequestVoteReply") {
    return VoteReplyReceived{get_name(details, "from")};
  }
  if ((kind != "AppendEntries" && kind != "InstallSnapshot") || result == "stale-term" ||
      get_uint(details, "mterm") != obs.term) {
    return Alive{.full_trace = true};
  }
  return Following{get_name(details, "from")};
}

// Only the leader commits by counting a quorum. A follower learns the commit index from the leader.
std::optional<Body> parse_commit(const Details& details, Observation& obs) {
  return get_string(details, "by") == "quorum" ? Body(Following{obs.member})
                                               : Body(LeaderContact{});
}

std::optional<Body> parse_transfer(const Details& details, Observation&) {
  const bool failed = get_string(details, "phase") == "aborted";
  return LeadershipTransfer{
      .to = get_name(details, "to"),
      .phase = failed ? LeadershipTransfer::Phase::failed : LeadershipTransfer::Phase::started};
}

// ---- Connections, membership, log and clients ----

std::optional<Body> parse_connection(const Details& details, Observation&) {
  const std::string_view state = get_string(details, "state");
  const std::string_view error = get_string(details, "error");
  const auto error_contains = [&](std::string_view needle) {
    return error.find(needle) != std::string_view::npos;
  };
  if (state == "refused") {
    return Alive{};  // The peer responds but does not belong to this cluster.
  }
  Connection connection{.peer = get_name(details, "peer"), .up = state == "up"};
  if (error_contains("refused")) {
    connection.loss = Connection::Loss::refused;
  } else if (error_contains("End of file") || error_contains("reset")) {
    connection.loss = Connection::Loss::reset;
  } else if (error_contains("silent") || error_contains("timed out") ||
             error_contains("unreachable")) {
    connection.loss = Connection::Loss::timeout;
  }
  return connection;
}

std::optional<Body> parse_config_change(const Details& details, Observation&) {
  if (get_string(details, "phase") != "committed") {
    return Alive{};
  }
  MembershipChanged change{.added = {},
                           .promoted = {},
                           .removed = {},
                           .voters = get_names(details, "voters"),
                           .members = get_names(details, "learners"),
                           .index = get_uint(details, "index").value_or(0),
                           .is_add = get_string(details, "kind") == "add"};
  change.members.insert(change.members.end(), change.voters.begin(), change.voters.end());
  return change;
}

std::optional<Body> parse_truncate(const Details& details, Observation&) {
  const std::uint64_t first = get_uint(details, "from").value_or(0);
  const std::uint64_t last = get_uint(details, "old_last").value_or(0);
  return first == 0 || last < first ? std::nullopt
                                    : std::optional<Body>(LogTruncated{first, last - first + 1});
}

// A successful write has a log index and, unlike a read, no value. A forwarded request is skipped,
// because the node that forwarded it reports it too.
std::optional<Body> parse_client_response(const Details& details, Observation& obs) {
  const std::string_view status = get_string(details, "status");
  const bool forwarded = !get_string(details, "op").starts_with(fmt::format("op.{}.", obs.member));
  const bool written = status == "ok" && get_uint(details, "index").value_or(0) > 0 &&
                       find_field(details, "val") == nullptr &&
                       find_field(details, "vlen") == nullptr;
  if (forwarded || (!written && status != "unknown")) {
    return Alive{.full_trace = true};
  }
  const std::int64_t duration_us = get_micros(details, "us");
  backdate(obs, duration_us, duration_us);
  return ClientWrite{
      .outcome = written ? ClientWrite::Outcome::committed : ClientWrite::Outcome::unknown,
      .duration_us = duration_us};
}

// ---- Faults and invariant violations ----

std::optional<Body> parse_fault(const Details& details, Observation& obs) {
  Fault fault{.id = get_name(details, "id"),
              .kind = get_name(details, "kind"),
              .detail = {},
              .members = get_names(details, "nodes")};
  const Details* params = find_object(details, "params");
  if (params != nullptr) {
    const std::string_view text = get_string(*params, "text");
    fault.detail = (text.empty() ? get_string(*params, "space") : text).substr(0, text_bytes_max);
    if (fault.members.empty() && !get_name(*params, "node").empty()) {
      fault.members = {get_name(*params, "node")};
    }
  }
  if (fault.members.empty() && !obs.member.empty()) {
    fault.members = {obs.member};
  }
  // List both ends of a single link, so that is_partition() does not treat the member as isolated.
  const std::string peer = params == nullptr ? "" : get_name(*params, "peer");
  if (!peer.empty() && peer != "*") {
    fault.members.push_back(peer);
  }
  return fault;
}

std::optional<Body> parse_fault_begin(const Details& details, Observation& obs) {
  std::optional<Body> body = parse_fault(details, obs);
  std::get<Fault>(*body).active = true;
  return body;
}

std::optional<Body> parse_violation(const Details& details, Observation&) {
  return InvariantViolated{
      .invariant = get_name(details, "property"),
      .message = std::string(get_string(details, "message").substr(0, text_bytes_max))};
}

std::optional<Body> parse_other(const Details&, Observation&) { return Alive{}; }

struct EventParser {
  std::string_view type;
  ParseFunction parse;
};

constexpr std::array event_parsers = {
    EventParser{"node.start", parse_start},
    EventParser{"node.stop", parse_stop},
    EventParser{"node.stat", parse_stat},
    EventParser{"node.stall", parse_stall},
    EventParser{"trace.gap", parse_gap},
    EventParser{"log.persist", parse_persist},
    EventParser{"hs.persist", parse_persist},
    EventParser{"role.change", parse_role_change},
    EventParser{"leader.seen",
                [](const Details& details, Observation&) -> std::optional<Body> {
                  return Following{get_name(details, "leader")};
                }},
    EventParser{"vote", parse_vote},
    EventParser{"timer.fire", parse_timer},
    EventParser{"msg.recv", parse_receive},
    EventParser{"msg.send",
                [](const Details&, Observation&) -> std::optional<Body> {
                  return Alive{.full_trace = true};
                }},
    EventParser{"commit", parse_commit},
    EventParser{"client.resp", parse_client_response},
    EventParser{"transfer", parse_transfer},
    EventParser{"peer.conn", parse_connection},
    EventParser{"config.change", parse_config_change},
    EventParser{"log.truncate", parse_truncate},
    EventParser{"snap.install",
                [](const Details& details, Observation&) -> std::optional<Body> {
                  return SnapshotInstalled{.from = get_name(details, "from")};
                }},
    EventParser{"fault.begin", parse_fault_begin},
    EventParser{"fault.end", parse_fault},
    EventParser{"check.violation", parse_violation},
};

// Returns the node that emitted `event`, or an empty string for clients, `graftd chaos` and vizor.
std::string reporting_member(const json::object& event, std::string_view type) {
  const std::string_view node = get_string(event, "node");
  const bool external = type.starts_with("op.") || type.starts_with("check.") || node == "chaos" ||
                        node == "vizor" || get_string(event, "mod") == "client";
  return external ? std::string() : std::string(node.substr(0, name_bytes_max));
}

// Returns the time of `event`. Prefers the event log's time ("at"), then the hybrid logical clock,
// because the wall clocks of the nodes may differ.
std::optional<std::int64_t> event_time_us(const json::object& event) {
  std::optional<std::uint64_t> time = get_uint(event, "at");
  const json::array* hlc = find_array(event, "hlc");
  if (!time && hlc != nullptr && !hlc->empty()) {
    time = get_uint(&hlc->front());
  }
  time = time ? time : get_uint(event, "wall");
  return time ? std::optional(static_cast<std::int64_t>(std::min(*time, time_us_max)))
              : std::nullopt;
}

std::string event_id(const json::object& event) {
  const auto incarnation = get_uint(event, "inc");
  const auto seq = get_uint(event, "seq");
  return incarnation && seq ? fmt::format("{}/{}/{}", get_name(event, "node"), *incarnation, *seq)
                            : std::string();
}

}  // namespace

std::optional<Observation> parse_observation(const json::object& event) {
  static const Details no_details;
  const std::string_view type = get_string(event, "type");
  const std::optional<std::int64_t> time = event_time_us(event);
  if (type.empty() || !time) {
    return std::nullopt;
  }
  Observation obs{.when = {*time, *time},
                  .member = reporting_member(event, type),
                  .cluster_id = get_name(event, "run"),
                  .term = get_uint(event, "term").value_or(0),
                  .evidence = event_id(event),
                  .body = Alive{},
                  .outlasts_reports = get_bool(event, "excerpt") && type != "node.stat"};
  const auto* parser =
      std::find_if(event_parsers.begin(), event_parsers.end(), [&](const EventParser& candidate) {
        return candidate.type == type;
      });
  const Details* details = find_object(event, "d");
  std::optional<Body> body = (parser == event_parsers.end() ? parse_other : parser->parse)(
      details == nullptr ? no_details : *details, obs);
  if (!body || (obs.member.empty() && std::holds_alternative<Alive>(*body))) {
    return std::nullopt;
  }
  obs.body = std::move(*body);
  return obs;
}

}  // namespace graftd::viz::timeline
