// What each event of graftd's stream says for the story.
#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/array.hpp>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace graftd::viz::story {

namespace {

namespace json = boost::json;

constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t names_max = 64;
constexpr std::size_t text_bytes_max = 400;
// Beyond the year 2200 no clock is right.
constexpr std::uint64_t time_us_max = 7'258'118'400'000'000;
// Disks that are quicker are no story.
constexpr std::int64_t slow_us = 100'000;

using Details = json::object;
using Read = std::optional<Body> (*)(const Details&, Sign&);

std::string word(const Details& d, std::string_view field) {
  return std::string(text_of(d, field).substr(0, name_bytes_max));
}

std::vector<std::string> words(const Details& d, std::string_view field) {
  std::vector<std::string> names;
  const json::array* list = list_of(d, field);
  for (std::size_t i = 0; list != nullptr && i < std::min(list->size(), names_max); ++i) {
    if (const json::string* name = (*list)[i].if_string()) {
      names.emplace_back(std::string_view(*name).substr(0, name_bytes_max));
    }
  }
  return names;
}

std::int64_t time_in(const Details& d, std::string_view field) {
  return static_cast<std::int64_t>(std::min(number_of(d, field).value_or(0), time_us_max));
}

void move_back(Sign& sign, std::int64_t least_us, std::int64_t most_us) {
  sign.when = {std::max<std::int64_t>(0, sign.when.from_us - most_us),
               std::max<std::int64_t>(0, sign.when.to_us - least_us)};
  sign.term = 0;  // it is told in one that may not have begun then
}

// ---- the process ----

std::optional<Body> start(const Details& d, Sign& sign) {
  Started started;
  if (const Details* restored = find_object(d, "restored")) {
    // A founder begins with the entry that names itself.
    started.had_data = number_of(*restored, "last").value_or(0) > 1 || sign.term > 1;
  }
  if (const Details* config = find_object(d, "config")) {
    started.voters = words(*config, "voters");
  }
  return started;
}

std::optional<Body> stop(const Details& d, Sign&) {
  const std::string_view reason = text_of(d, "reason");
  const std::string error(text_of(d, "error").substr(0, text_bytes_max));
  const bool asked = error.empty() && reason == "asked";
  return Ended{.why = asked ? Ended::Why::asked : Ended::Why::failed, .error = error};
}

std::optional<Body> gap(const Details& d, Sign&) {
  const std::uint64_t from = number_of(d, "from").value_or(0);
  const std::uint64_t to = number_of(d, "to").value_or(0);
  return from == 0 || to < from ? std::nullopt : std::optional<Body>(Missing{to - from + 1});
}

// The slowest write of the last second.
std::optional<Body> stat(const Details& d, Sign& sign) {
  const std::int64_t took = time_in(d, "sync_us_max");
  if (const std::string leader = word(d, "leader"); took < slow_us) {
    return leader.empty() ? Body(Spoke{})
                          : Follows{.leader = leader,
                                    .for_us = time_in(d, "leader_us"),
                                    .voters = words(d, "voters")};
  }
  constexpr std::int64_t reported_every_us = 1'000'000;
  move_back(sign, took, took + reported_every_us);
  return SlowDisk{took};
}

// It began so long ago.
std::optional<Body> stall(const Details& d, Sign& sign) {
  const std::int64_t lasted = time_in(d, "us");
  move_back(sign, lasted, lasted);
  return StoodStill{.for_us = lasted};
}

std::optional<Body> write(const Details& d, Sign&) {
  const std::int64_t took = time_in(d, "us");
  return took < slow_us ? Body(Spoke{}) : Body(SlowDisk{took});
}

// ---- leaders ----

std::optional<Body> role(const Details& d, Sign&) {
  const std::optional<Role> to = role_named(text_of(d, "to"));
  if (!to) {
    return std::nullopt;
  }
  RoleTaken taken{.role = *to, .votes = words(d, "votes"), .by = {}};
  taken.why = reason_named(text_of(d, "why"));
  return taken;
}

std::optional<Body> vote(const Details& d, Sign& sign) {
  VoteAnswered answer{
      .candidate = word(d, "for"), .granted = flag_of(d, "granted"), .pre = flag_of(d, "pre")};
  if (answer.candidate == sign.member) {
    return Spoke{};
  }
  answer.refusal = refusal_named(text_of(d, "why"));
  return answer;
}

// It has heard no leader since its timer was set.
std::optional<Body> timer(const Details& d, Sign& sign) {
  if (text_of(d, "timer") != "election") {
    return Spoke{.everything = true};
  }
  const std::int64_t waited = time_in(d, "waited_us");
  move_back(sign, waited, waited);
  return Follows{};
}

std::optional<Body> receive(const Details& d, Sign& sign) {
  const std::string_view kind = text_of(d, "kind");
  const std::string_view verdict = text_of(d, "verdict");
  if (kind == "PreVoteReply" || kind == "RequestVoteReply") {
    return VoterHeard{word(d, "from")};
  }
  if ((kind != "AppendEntries" && kind != "InstallSnapshot") || verdict == "stale-term" ||
      number_of(d, "mterm") != sign.term) {
    return Spoke{.everything = true};
  }
  return Follows{word(d, "from")};
}

// Only a leader counts who has an entry; the others hear of it.
std::optional<Body> commit(const Details& d, Sign& sign) {
  return text_of(d, "by") == "quorum" ? Body(Follows{sign.member}) : Body(HeardLeader{});
}

std::optional<Body> transfer(const Details& d, Sign&) {
  const bool failed = text_of(d, "phase") == "aborted";
  return Transfer{.to = word(d, "to"),
                  .phase = failed ? Transfer::Phase::failed : Transfer::Phase::begun};
}

// ---- links and members ----

std::optional<Body> connection(const Details& d, Sign&) {
  const std::string_view state = text_of(d, "state");
  const std::string_view error = text_of(d, "error");
  const auto says = [&](std::string_view words) {
    return error.find(words) != std::string_view::npos;
  };
  if (state == "refused") {
    return Spoke{};  // somebody answers, and is none of this cluster
  }
  Connection link{.peer = word(d, "peer"), .up = state == "up"};
  if (says("refused")) {
    link.loss = Connection::Loss::refused;
  } else if (says("End of file") || says("reset")) {
    link.loss = Connection::Loss::broke_off;
  } else if (says("silent") || says("timed out") || says("unreachable")) {
    link.loss = Connection::Loss::silence;
  }
  return link;
}

std::optional<Body> members(const Details& d, Sign&) {
  if (text_of(d, "phase") != "committed") {
    return Spoke{};
  }
  MembersChanged change{.added = {},
                        .promoted = {},
                        .removed = {},
                        .voters = words(d, "voters"),
                        .members = words(d, "learners"),
                        .index = number_of(d, "index").value_or(0),
                        .adds = text_of(d, "kind") == "add"};
  change.members.insert(change.members.end(), change.voters.begin(), change.voters.end());
  return change;
}

std::optional<Body> truncate(const Details& d, Sign&) {
  const std::uint64_t first = number_of(d, "from").value_or(0);
  const std::uint64_t last = number_of(d, "old_last").value_or(0);
  return first == 0 || last < first ? std::nullopt
                                    : std::optional<Body>(ThrownAway{first, last - first + 1});
}

// A write is answered with its place in the log, and a read with a value. What another server has
// passed on is told there, too.
std::optional<Body> answer(const Details& d, Sign& sign) {
  const std::string_view status = text_of(d, "status");
  const bool passed_on = !text_of(d, "op").starts_with("op." + sign.member + ".");
  const bool written = status == "ok" && number_of(d, "index").value_or(0) > 0 &&
                       find(d, "val") == nullptr && find(d, "vlen") == nullptr;
  if (passed_on || (!written && status != "unknown")) {
    return Spoke{.everything = true};
  }
  const std::int64_t took = time_in(d, "us");
  move_back(sign, took, took);
  return WriteSeen{.outcome = written ? WriteSeen::Outcome::confirmed : WriteSeen::Outcome::unknown,
                   .took_us = took};
}

// ---- what others tell ----

std::optional<Body> fault(const Details& d, Sign& sign) {
  Fault fault{
      .id = word(d, "id"), .kind = word(d, "kind"), .text = {}, .members = words(d, "nodes")};
  const Details* params = find_object(d, "params");
  if (params != nullptr) {
    const std::string_view text = text_of(*params, "text");
    fault.text = (text.empty() ? text_of(*params, "space") : text).substr(0, text_bytes_max);
    if (fault.members.empty() && !word(*params, "node").empty()) {
      fault.members = {word(*params, "node")};
    }
  }
  if (fault.members.empty() && !sign.member.empty()) {
    fault.members = {sign.member};
  }
  // Who is cut off from one peer only can still work.
  const std::string peer = params == nullptr ? "" : word(*params, "peer");
  if (!peer.empty() && peer != "*") {
    fault.members.push_back(peer);
  }
  return fault;
}

std::optional<Body> fault_begin(const Details& d, Sign& sign) {
  std::optional<Body> body = fault(d, sign);
  std::get<Fault>(*body).begins = true;
  return body;
}

std::optional<Body> violation(const Details& d, Sign&) {
  return RuleBroken{.rule = word(d, "property"),
                    .text = std::string(text_of(d, "message").substr(0, text_bytes_max))};
}

std::optional<Body> alive(const Details&, Sign&) { return Spoke{}; }

struct Reader {
  std::string_view type;
  Read read;
};

constexpr std::array readers = {
    Reader{"node.start", start},
    Reader{"node.stop", stop},
    Reader{"node.stat", stat},
    Reader{"node.stall", stall},
    Reader{"trace.gap", gap},
    Reader{"log.persist", write},
    Reader{"hs.persist", write},
    Reader{"role.change", role},
    Reader{
        "leader.seen",
        [](const Details& d, Sign&) -> std::optional<Body> { return Follows{word(d, "leader")}; }},
    Reader{"vote", vote},
    Reader{"timer.fire", timer},
    Reader{"msg.recv", receive},
    Reader{"msg.send",
           [](const Details&, Sign&) -> std::optional<Body> { return Spoke{.everything = true}; }},
    Reader{"commit", commit},
    Reader{"client.resp", answer},
    Reader{"transfer", transfer},
    Reader{"peer.conn", connection},
    Reader{"config.change", members},
    Reader{"log.truncate", truncate},
    Reader{"snap.install",
           [](const Details& d, Sign&) -> std::optional<Body> {
             return CaughtUp{.from = word(d, "from")};
           }},
    Reader{"fault.begin", fault_begin},
    Reader{"fault.end", fault},
    Reader{"check.violation", violation},
};

// Clients, the commands of `graftd chaos` and vizor itself are no members.
std::string teller_of(const json::object& event, std::string_view type) {
  const std::string_view node = text_of(event, "node");
  const bool outside = type.starts_with("op.") || type.starts_with("check.") || node == "chaos" ||
                       node == "vizor" || text_of(event, "mod") == "client";
  return outside ? std::string() : std::string(node.substr(0, name_bytes_max));
}

// By the clock of the record, where there is one: those of the nodes may differ.
std::optional<std::int64_t> time_of(const json::object& event) {
  std::optional<std::uint64_t> time = number_of(event, "at");
  const json::array* hlc = list_of(event, "hlc");
  if (!time && hlc != nullptr && !hlc->empty()) {
    time = number_of(&hlc->front());
  }
  time = time ? time : number_of(event, "wall");
  return time ? std::optional(static_cast<std::int64_t>(std::min(*time, time_us_max)))
              : std::nullopt;
}

std::string proof_of(const json::object& event) {
  const auto incarnation = number_of(event, "inc");
  const auto seq = number_of(event, "seq");
  return incarnation && seq
             ? word(event, "node") + "/" + std::to_string(*incarnation) + "/" + std::to_string(*seq)
             : std::string();
}

}  // namespace

std::optional<Sign> read_sign(const json::object& event) {
  static const Details nothing;
  const std::string_view type = text_of(event, "type");
  const std::optional<std::int64_t> time = time_of(event);
  if (type.empty() || !time) {
    return std::nullopt;
  }
  Sign sign{.when = {*time, *time},
            .member = teller_of(event, type),
            .run = word(event, "run"),
            .term = number_of(event, "term").value_or(0),
            .proof = proof_of(event),
            .body = Spoke{}};
  const auto* reader = std::find_if(
      readers.begin(), readers.end(), [&](const Reader& it) { return it.type == type; });
  const Details* d = find_object(event, "d");
  std::optional<Body> body =
      (reader == readers.end() ? alive : reader->read)(d == nullptr ? nothing : *d, sign);
  if (!body || (sign.member.empty() && std::holds_alternative<Spoke>(*body))) {
    return std::nullopt;
  }
  sign.body = std::move(*body);
  return sign;
}

}  // namespace graftd::viz::story
