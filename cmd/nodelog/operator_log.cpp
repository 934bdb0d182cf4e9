#include "cmd/nodelog/operator_log.hpp"

#include "cmd/nodelog/messages.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

namespace graftd {

namespace {

// Beyond it, who is no member yet is not followed.
constexpr std::size_t peers_max = 1000;
// A thing that lasts is said again.
constexpr Duration said_again_after = std::chrono::minutes(1);

bool is_due(const std::optional<Instant>& told, Instant now) {
  return !told || now - *told >= said_again_after;
}

// Translates event::RoleChange::why into the `reason` field of "stepped down as leader".
std::string step_down_reason(std::string_view why) {
  if (why == "message") {
    return "higher-term";
  }
  return why == "forgot" ? std::string("stale-data") : std::string(why);
}

}  // namespace

News::News(NodeId self, Patience patience, Pace::Say say)
    : self_(std::move(self)), patience_(patience), pace_(std::move(say)) {}

void News::begin(const Configuration& members, Index index, Instant now) {
  members_index_ = index;
  current_voters_ = members.voters().size();
  joined_ = index.value > 0 && members.contains(self_);
  follow(members, now);
}

void News::take(const std::vector<Event>& events) {
  for (const Event& event : events) {
    if (const auto* change = std::get_if<event::RoleChange>(&event.body)) {
      on(*change, event);
    } else if (const auto* seen = std::get_if<event::LeaderSeen>(&event.body)) {
      on(*seen, event);
    } else if (const auto* transfer = std::get_if<event::Transfer>(&event.body)) {
      on(*transfer, event);
    } else if (const auto* members = std::get_if<event::ConfigurationChange>(&event.body)) {
      on(*members, event);
    } else if (const auto* line = std::get_if<event::LogLine>(&event.body)) {
      on(*line, event);
    }
  }
}

void News::on(const event::RoleChange& change, const Event& event) {
  if (change.to == "candidate") {
    ordered_ = change.why == "transfer";
  }
  if (change.to == "leader") {
    const std::size_t voters = std::max(current_voters_, change.votes.size());
    const LogMessage message{
        "elected leader",
        {{"term", event.term.value},
         {"votes", std::to_string(change.votes.size()) + "/" + std::to_string(voters)},
         {"voted_by", nodes_field(change.votes)},
         {"reason", ordered_ ? "transfer" : "election"}}};
    tell_leader(self_, message, event);
  } else if (change.from == "leader") {
    const std::optional<NodeId> successor = std::exchange(successor_, std::nullopt);
    LogMessage message{"stepped down as leader"};
    if (successor) {
      message.fields.emplace_back("reason", "transfer");
      message.fields.emplace_back("successor", successor->text);
    } else {
      message.fields.emplace_back("reason", step_down_reason(change.why));
    }
    pace_.tell(
        "leader", successor ? LogLevel::info : LogLevel::warn, std::move(message), event.at.mono);
  }
}

void News::on(const event::Transfer& transfer, const Event& /*event*/) {
  successor_ = transfer.phase == "aborted" ? std::nullopt : std::optional(transfer.to);
}

void News::on(const event::LeaderSeen& seen, const Event& event) {
  const LogMessage message{"following leader",
                           {{"leader", seen.leader.text}, {"term", event.term.value}}};
  tell_leader(seen.leader, message, event);
}

void News::tell_leader(const NodeId& leader, LogMessage message, const Event& event) {
  if (leader_ && *leader_ != leader) {
    message.fields.emplace_back("previous_leader", leader_->text);
  }
  if (std::exchange(leaderless_told_, std::nullopt) && leaderless_since_) {
    message.fields.emplace_back("leaderless_for",
                                duration_field(event.at.mono - *leaderless_since_));
  }
  leaderless_since_.reset();
  leader_ = leader;
  pace_.tell("leader", LogLevel::info, std::move(message), event.at.mono);
}

void News::on(const event::ConfigurationChange& change, const Event& event) {
  if (change.phase != "committed") {
    current_voters_ = change.configuration.voters().size();
  }
  if (change.phase != "committed" || change.index <= members_index_) {
    return;
  }
  members_index_ = change.index;
  const auto log_changes = [&](const Configuration& before, const Configuration& after) {
    for (auto& [id, message] : changes_between(before, after)) {
      if (joined_ || (id == self_ && after.contains(self_))) {
        pace_.tell("member " + id.text, LogLevel::info, std::move(message), event.at.mono);
      }
    }
  };
  // A member always rejoins as a learner, but a follower may commit the rejoin and the promotion
  // in one step.
  Configuration rejoined = change.configuration;
  for (auto& [id, member] : rejoined.members) {
    const Member* old = members_.find(id);
    if (old != nullptr && old->directory.value != 0 && old->directory != member.directory) {
      member.role = MemberRole::learner;
    }
  }
  log_changes(members_, rejoined);
  log_changes(rejoined, change.configuration);
  joined_ = joined_ || change.configuration.contains(self_);
  follow(change.configuration, event.at.mono);
}

void News::on(const event::LogLine& line, const Event& event) {
  if (line.module == "raft" && line.level == "error") {
    LogMessage message{line.message};
    for (const auto& [key, value] : line.details) {
      message.fields.emplace_back(key, value);
    }
    pace_.tell(line.message, LogLevel::error, std::move(message), event.at.mono);
  }
}

void News::follow(const Configuration& members, Instant now) {
  members_ = members;
  std::erase_if(peers_,
                [&](const auto& one) { return !one.second.up && !members.contains(one.first); });
  for (const auto& [id, member] : members.members) {
    if (id != self_) {
      peers_.try_emplace(id, Peer{.since = now, .why = "no connection was established"});
    }
  }
}

void News::take_link(const NodeId& peer, PeerLinkState state, const std::string& why, Instant now) {
  if (peers_.size() >= peers_max && !peers_.contains(peer)) {
    return;
  }
  // Who joins is connected before it is a member.
  Peer& it = peers_.try_emplace(peer, Peer{.since = now}).first->second;
  if (it.up && state != PeerLinkState::up && state != PeerLinkState::down) {
    return;  // a stranger with its name was refused, or an attempt failed beside the link
  }
  if (state != PeerLinkState::up) {
    it.since = std::exchange(it.up, false) ? now : it.since;
    it.why = why;
    return;
  }
  if (std::exchange(it.told, false)) {
    tell_return(peer, it, now - it.since, now);
  }
  it.up = it.seen = true;
}

void News::take_space(const SpaceLeft& left, Instant now) {
  const LogLevel level = left.space == DiskSpace::enough ? LogLevel::info
                         : left.space == DiskSpace::low  ? LogLevel::warn
                                                         : LogLevel::error;
  was_full_ = was_full_ || left.space == DiskSpace::none;
  pace_.tell("space", level, space_message(left), now);
}

void News::take_write(Duration took) {
  if (std::exchange(was_full_, false) || took < patience_.write) {
    return;
  }
  ++slow_writes_;
  slowest_ = std::max(slowest_, took);
}

void News::look(const Look& look, Instant now) {
  look_at_peers(now);
  look_for_silence(look.members, now);
  look_for_leader(look.status, now);
  look_at_disk(look, now);
  look_at_events(look.events, now);
  pace_.look(now);
}

// The second time in a minute is told as soon as the first; beyond that, only how it ended.
void News::tell_loss(const NodeId& id, Peer& peer, LogMessage message, Instant now) {
  peer.again = peer.back_told && !is_due(peer.back_told, now);
  const std::string kind =
      message.text + (peer.again ? " again" : "") + (peer.up ? std::string() : peer.why);
  message.fields.insert(message.fields.begin(), LogField("peer", id.text));
  if (peer.again) {
    message.fields.emplace_back("flapping", "true");
  }
  pace_.tell("peer " + id.text, LogLevel::warn, std::move(message), now, kind);
}

void News::tell_return(const NodeId& id, Peer& peer, Duration after, Instant now) {
  peer.back_told = now;
  LogMessage message{peer.seen ? "peer is reachable again" : "connected to peer",
                     {{"peer", id.text}, {"after", duration_field(after)}}};
  const std::string kind = message.text + (peer.again ? " again" : "");
  if (peer.again) {
    message.fields.emplace_back("flapping", "true");
  }
  pace_.tell("peer " + id.text, LogLevel::info, std::move(message), now, kind);
}

void News::look_at_peers(Instant now) {
  for (auto& [id, peer] : peers_) {
    if (peer.up || peer.told || !members_.contains(id) ||
        now - peer.since < (peer.seen ? patience_.lost : patience_.unreached)) {
      continue;
    }
    peer.told = true;
    const LogMessage message{peer.seen ? "lost connection to peer" : "cannot connect to peer",
                             {{"error", peer.why}}};
    tell_loss(id, peer, message, now);
  }
}

// A process that hangs keeps its connections, and a network may lose one way only.
void News::look_for_silence(const std::vector<MemberReport>& members, Instant now) {
  for (auto& [id, peer] : peers_) {
    const auto report = std::ranges::find(members, id, &MemberReport::id);
    const bool is_judged = peer.up && report != members.end();
    if (!is_judged || report->reachable) {
      const Instant since = std::exchange(peer.silent_since, std::nullopt).value_or(now);
      if (std::exchange(peer.silence_told, false) && is_judged) {
        tell_return(id, peer, now - since, now);
      }
      continue;
    }
    const Duration unheard(std::max<std::int64_t>(report->last_contact_us, 0));
    peer.silent_since = peer.silent_since.value_or(now - unheard);
    if (now - *peer.silent_since >= patience_.silent && !std::exchange(peer.silence_told, true)) {
      const LogMessage message{"peer is connected but not responding",
                               {{"silent_for", duration_field(now - *peer.silent_since)}}};
      tell_loss(id, peer, message, now);
    }
  }
}

void News::look_for_leader(const StatusReport& status, Instant now) {
  const Duration heard = std::chrono::milliseconds(status.leader_contact_ms);
  if (heard.count() >= 0 && heard <= patience_.leader_contact) {
    leaderless_since_.reset();
    leaderless_told_.reset();
    return;
  }
  if (members_.members.empty()) {
    return;  // it has not joined yet, and says how that goes
  }
  const Instant since = leaderless_since_.value_or(now);
  leaderless_since_ = since;
  if (now - since >= patience_.leaderless && is_due(leaderless_told_, now)) {
    leaderless_told_ = now;
    pace_.tell("leader", LogLevel::warn, no_leader_message(now - since), now);
  }
}

LogMessage News::no_leader_message(Duration duration) const {
  const std::vector<NodeId> voters = members_.voters();
  std::vector<NodeId> missing;
  for (const NodeId& voter : voters) {
    const auto peer = peers_.find(voter);
    if (peer != peers_.end() && !peer->second.up) {
      missing.push_back(voter);
    }
  }
  return LogMessage{
      "no leader; writes are unavailable on this node",
      {{"duration", duration_field(duration)},
       {"quorum", std::to_string(voters.size() / 2 + 1) + "/" + std::to_string(voters.size())},
       {"unreachable", nodes_field(missing)}}};
}

// Told once: a node does without whoever wants its events, perhaps for ever.
void News::look_at_events(const std::optional<HeldBack>& events, Instant now) {
  if (!events) {
    if (std::exchange(held_events_told_, false)) {
      pace_.tell("events", LogLevel::info, LogMessage{"event delivery resumed"}, now);
    }
  } else if (events->lasts >= patience_.held_events && !std::exchange(held_events_told_, true)) {
    pace_.tell(
        "events",
        LogLevel::warn,
        LogMessage{"cannot deliver events; buffering the most recent", {{"error", events->why}}},
        now);
  }
}

void News::look_at_disk(const Look& look, Instant now) {
  if (look.writing_since && look.status.disk_space != DiskSpace::none &&
      now - *look.writing_since >= patience_.hanging_write && is_due(hanging_told_, now)) {
    hanging_told_ = now;
    pace_.tell("disk",
               LogLevel::warn,
               LogMessage{"disk write is stalled",
                          {{"duration", duration_field(now - *look.writing_since)}}},
               now);
  }
  if (slow_writes_ == 0 || !is_due(slow_told_, now)) {
    return;
  }
  slow_told_ = now;
  const std::size_t count = std::exchange(slow_writes_, 0);
  const LogMessage message{"slow disk writes",
                           {{"count", count},
                            {"threshold", duration_field(patience_.write)},
                            {"slowest", duration_field(std::exchange(slowest_, Duration{}))},
                            {"hint", "measure the disk with `graftd node check`"}}};
  pace_.tell("slow disk", LogLevel::warn, message, now);
}

}  // namespace graftd
