#include "cmd/node/log/operator_log.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/log/messages.hpp"
#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

namespace graftd::nodelog {

namespace {

// Beyond this many tracked peers, connection changes of unknown nodes are ignored.
constexpr std::size_t peers_max = 1000;
// The interval at which a persistent problem is logged again.
constexpr Duration repeat_interval = std::chrono::minutes(1);

bool is_due(const std::optional<Instant>& logged_at, Instant now) {
  return !logged_at || now - *logged_at >= repeat_interval;
}

// Translates event::RoleChange::reason into the `reason` field of "stepped down as leader".
std::string step_down_reason(event::RoleChangeReason reason) {
  switch (reason) {
    case event::RoleChangeReason::higher_term:
      return "higher-term";
    case event::RoleChangeReason::rolled_back:
      return "stale-data";
    default:
      return std::string(name_of(reason));
  }
}

logging::Level level_of(const replica::DiskSpaceChange& change) {
  if (change.space == DiskSpace::enough) {
    return logging::Level::info;
  }
  if (change.space == DiskSpace::low) {
    return logging::Level::warn;
  }
  return logging::Level::error;
}

logging::Level level_of(const event::LogLine& line) {
  if (line.level == "error") {
    return logging::Level::error;
  }
  if (line.level == "warn") {
    return logging::Level::warn;
  }
  return logging::Level::info;
}

}  // namespace

OperatorLog::OperatorLog(NodeId self, Thresholds thresholds, RateLimiter::Logger logger)
    : self_(std::move(self)), thresholds_(thresholds), limiter_(std::move(logger)) {}

void OperatorLog::start(const Configuration& members, Index index, Instant now) {
  members_index_ = index;
  leader_contact_at_ = now;
  current_voters_ = members.voters().size();
  joined_ = index.value > 0 && members.contains(self_);
  set_members(members, now);
}

void OperatorLog::on_events(const std::vector<event::Event>& events) {
  for (const event::Event& event : events) {
    if (const auto* change = std::get_if<event::RoleChange>(&event.body)) {
      handle(*change, event);
    } else if (const auto* seen = std::get_if<event::LeaderSeen>(&event.body)) {
      handle(*seen, event);
    } else if (const auto* transfer = std::get_if<event::LeadershipTransfer>(&event.body)) {
      handle(*transfer, event);
    } else if (const auto* configuration_change =
                   std::get_if<event::ConfigurationChange>(&event.body)) {
      handle(*configuration_change, event);
    } else if (const auto* line = std::get_if<event::LogLine>(&event.body)) {
      handle(*line, event);
    }
  }
}

void OperatorLog::handle(const event::RoleChange& change, const event::Event& event) {
  if (change.to == RaftRole::candidate) {
    campaigning_by_transfer_ = change.reason == event::RoleChangeReason::transfer;
  }
  if (change.to == RaftRole::leader) {
    const std::size_t voters = std::max(current_voters_, change.votes.size());
    const logging::Message message{
        "elected leader",
        {{"term", event.term.value},
         {"votes", fmt::format("{}/{}", change.votes.size(), voters)},
         {"voted_by", nodes_field(change.votes)},
         {"reason", campaigning_by_transfer_ ? "transfer" : "election"}}};
    log_leader(self_, message, event);
  } else if (change.from == RaftRole::leader) {
    leader_contact_at_ = event.time.mono;
    const std::optional<NodeId> successor = std::exchange(successor_, std::nullopt);
    logging::Message message = logging::explained("stepped down as leader");
    if (successor) {
      message.fields.emplace_back("reason", "transfer");
      message.fields.emplace_back("successor", successor->text);
    } else {
      message.fields.emplace_back("reason", step_down_reason(change.reason));
    }
    limiter_.submit("leader",
                    successor ? logging::Level::info : logging::Level::warn,
                    std::move(message),
                    event.time.mono);
  }
}

void OperatorLog::handle(const event::LeadershipTransfer& transfer, const event::Event& /*event*/) {
  successor_ = transfer.phase == "aborted" ? std::nullopt : std::optional(transfer.to);
}

void OperatorLog::handle(const event::LeaderSeen& seen, const event::Event& event) {
  const logging::Message message{"following leader",
                                 {{"leader", seen.leader.text}, {"term", event.term.value}}};
  log_leader(seen.leader, message, event);
}

void OperatorLog::log_leader(const NodeId& leader,
                             logging::Message message,
                             const event::Event& event) {
  if (last_leader_ && *last_leader_ != leader) {
    message.fields.emplace_back("previous_leader", last_leader_->text);
  }
  if (leaderless_logged_at_) {
    leaderless_logged_at_.reset();
    message.fields.emplace_back(
        "leaderless_for", format_duration(round_duration(event.time.mono - leader_contact_at_)));
  }
  leaderless_since_.reset();
  last_leader_ = leader;
  limiter_.submit("leader", logging::Level::info, std::move(message), event.time.mono);
}

void OperatorLog::handle(const event::ConfigurationChange& change, const event::Event& event) {
  if (change.phase != "committed") {
    current_voters_ = change.configuration.voters().size();
  }
  if (change.phase != "committed" || change.index <= members_index_) {
    return;
  }
  members_index_ = change.index;
  const auto log_changes = [&](const Configuration& before, const Configuration& after) {
    for (auto& [id, message] : describe_member_changes(before, after)) {
      if (joined_ || (id == self_ && after.contains(self_))) {
        limiter_.submit(
            "member " + id.text, logging::Level::info, std::move(message), event.time.mono);
      }
    }
  };
  // A member always rejoins as a learner, but a follower may commit the rejoin and the promotion
  // in one step.
  Configuration rejoined = change.configuration;
  for (auto& [id, member] : rejoined.members) {
    const Member* old_member = members_.find(id);
    const bool is_logged = joined_ || id == self_;
    if (is_logged && old_member != nullptr && old_member->storage_id.value != 0 &&
        old_member->storage_id != member.storage_id) {
      member.role = MemberRole::learner;
    }
  }
  log_changes(members_, rejoined);
  log_changes(rejoined, change.configuration);
  joined_ = joined_ || change.configuration.contains(self_);
  set_members(change.configuration, event.time.mono);
}

void OperatorLog::handle(const event::LogLine& line, const event::Event& event) {
  if (line.module != "quota" && line.module != "snap" && line.module != "apply" &&
      line.module != "integrity" && line.module != "trace" &&
      (line.module != "raft" || line.level != "error")) {
    return;
  }
  logging::Message message{line.message};
  message.is_explained = line.code == event::log_codes::clock_ahead;
  for (const auto& [key, value] : line.fields) {
    message.fields.emplace_back(key, value);
  }
  const logging::Level level = level_of(line);
  if (line.module == "integrity") {
    return logging::log_at(level, message);  // A repair is never left out.
  }
  if (line.module == "snap") {
    // One topic keeps the lines in order, and the lines of a new transfer are no duplicates.
    const auto key = fmt::format("{} {}", line.message, event.time.mono.time_since_epoch().count());
    return limiter_.submit(line.module, level, std::move(message), event.time.mono, key);
  }
  limiter_.submit(line.message, level, std::move(message), event.time.mono);
}

void OperatorLog::set_members(const Configuration& members, Instant now) {
  members_ = members;
  std::erase_if(peers_, [&](const auto& entry) {
    return !entry.second.up && !members.contains(entry.first);
  });
  for (const auto& [id, member] : members.members) {
    if (id != self_) {
      peers_.try_emplace(id, Peer{.since = now, .error = "no connection was established"});
    }
  }
}

void OperatorLog::on_link_change(const NodeId& id,
                                 peers::LinkState state,
                                 const std::string& reason,
                                 Instant now) {
  if (peers_.size() >= peers_max && !peers_.contains(id)) {
    return;
  }
  // A joining node connects before it is a member, so non-members are tracked too.
  Peer& peer = peers_.try_emplace(id, Peer{.since = now}).first->second;
  if (peer.up && state != peers::LinkState::up && state != peers::LinkState::down) {
    // The connection is still up: another node with this name was rejected, or a concurrent attempt
    // failed.
    return;
  }
  if (state != peers::LinkState::up) {
    if (peer.up) {
      peer.up = false;
      peer.since = peer.silent_since.value_or(now);
    }
    peer.error = reason;
    return;
  }
  if (peer.loss_logged) {
    peer.loss_logged = false;
    log_peer_recovery(id, peer, now - peer.since, now);
  }
  peer.up = true;
  peer.was_connected = true;
}

void OperatorLog::on_disk_space_change(const replica::DiskSpaceChange& change, Instant now) {
  const logging::Level level = level_of(change);
  disk_was_full_ = disk_was_full_ || change.space == DiskSpace::none;
  limiter_.submit("space", level, disk_space_message(change), now);
}

void OperatorLog::on_log_written(Duration elapsed) {
  if (disk_was_full_) {
    disk_was_full_ = false;
    return;
  }
  if (elapsed < thresholds_.slow_write) {
    return;
  }
  ++slow_writes_;
  slowest_write_ = std::max(slowest_write_, elapsed);
}

void OperatorLog::on_tick(const StatusSample& sample, Instant now) {
  check_peer_links(now);
  check_silent_peers(sample.members, now);
  check_absent_members(sample.members, now);
  check_leader(sample.status, now);
  check_disk(sample, now);
  check_event_delivery(sample.event_stall, now);
  limiter_.on_tick(now);
}

// A second loss within a minute has its own deduplication key, so it is logged as promptly as the
// first. For further flapping, the rate limiter logs only the final state.
void OperatorLog::log_peer_loss(const NodeId& id,
                                Peer& peer,
                                logging::Message message,
                                Instant now) {
  peer.is_flapping = peer.recovery_logged_at && !is_due(peer.recovery_logged_at, now);
  std::string dedup_key = message.text;
  if (peer.is_flapping) {
    dedup_key += " again";
  }
  if (!peer.up) {
    dedup_key += peer.error;
  }
  message.fields.insert(message.fields.begin(), logging::Field("peer", id.text));
  if (peer.is_flapping) {
    message.fields.emplace_back("flapping", "true");
    message.is_explained = false;
  }
  limiter_.submit("peer " + id.text, logging::Level::warn, std::move(message), now, dedup_key);
}

void OperatorLog::log_peer_recovery(const NodeId& id, Peer& peer, Duration outage, Instant now) {
  peer.recovery_logged_at = now;
  logging::Message message{peer.was_connected ? "peer is reachable again" : "connected to peer",
                           {{"peer", id.text}, {"after", format_duration(round_duration(outage))}}};
  const std::string dedup_key = message.text + (peer.is_flapping ? " again" : "");
  if (peer.is_flapping) {
    message.fields.emplace_back("flapping", "true");
  }
  limiter_.submit("peer " + id.text, logging::Level::info, std::move(message), now, dedup_key);
}

void OperatorLog::check_peer_links(Instant now) {
  for (auto& [id, peer] : peers_) {
    if (peer.up || peer.loss_logged || !members_.contains(id) ||
        now - peer.since <
            (peer.was_connected ? thresholds_.peer_lost : thresholds_.peer_never_connected)) {
      continue;
    }
    peer.loss_logged = true;
    // A peer's planned restarts also break its connections, so only flapping needs a finding.
    const logging::Message message = logging::explained(
        peer.was_connected ? "lost connection to peer" : "cannot connect to peer",
        {{"error", peer.error}});
    log_peer_loss(id, peer, message, now);
  }
}

// An open connection does not prove that a peer works: a hung process keeps its connections, and a
// network may drop packets in one direction only.
void OperatorLog::check_silent_peers(const std::vector<kv::MemberStatus>& members, Instant now) {
  for (auto& [id, peer] : peers_) {
    const auto status = std::ranges::find(members, id, &kv::MemberStatus::id);
    const bool is_monitored = peer.up && status != members.end();
    if (!is_monitored || status->reachable) {
      const Instant since = peer.silent_since.value_or(now);
      const bool was_logged = peer.silence_logged;
      peer.silent_since.reset();
      peer.silence_logged = false;
      if (was_logged && is_monitored) {
        log_peer_recovery(id, peer, now - since, now);
      }
      continue;
    }
    const Duration silence(std::max<std::int64_t>(status->last_contact_us, 0));
    peer.silent_since = peer.silent_since.value_or(now - silence);
    if (now - *peer.silent_since >= thresholds_.peer_silent && !peer.silence_logged) {
      peer.silence_logged = true;
      const logging::Message message{
          "peer is connected but not responding",
          {{"silent_for", format_duration(round_duration(now - *peer.silent_since))}}};
      log_peer_loss(id, peer, message, now);
    }
  }
}

// These lines repeat, so that any part of the log shows that a member is missing.
void OperatorLog::check_absent_members(const std::vector<kv::MemberStatus>& members, Instant now) {
  std::map<std::string, Instant> known = std::exchange(absences_, {});
  const auto report = [&](const std::string& name, const char* text, const logging::Field& field) {
    Instant due = known.try_emplace(name, now + thresholds_.member_absent).first->second;
    if (now >= due) {
      due = now + repeat_interval;
      limiter_.submit("absent " + name,
                      logging::Level::warn,
                      logging::explained(text, {{"peer", name}, field}),
                      now);
    }
    absences_[name] = due;
  };
  for (const auto& [id, member] : members_.unstarted) {
    report(
        member.name.empty() && !member.peer_urls.empty() ? member.peer_urls.front() : member.name,
        "member has never joined",
        {"id", fmt::format("{:x}", id)});
  }
  for (const kv::MemberStatus& member : members) {
    if (const auto peer = peers_.find(member.id);
        !member.reachable && peer != peers_.end() && !peer->second.up) {
      report(member.id.text, "peer is still unreachable", {"error", peer->second.error});
    }
  }
}

void OperatorLog::check_leader(const kv::StatusResponse& status, Instant now) {
  const Duration since_contact = std::chrono::milliseconds(status.leader_contact_ms);
  if (since_contact.count() >= 0 && !leaderless_since_) {
    leader_contact_at_ = std::max(leader_contact_at_, now - since_contact);
  }
  if (since_contact.count() >= 0 && since_contact <= thresholds_.leader_contact) {
    leaderless_since_.reset();
    leaderless_logged_at_.reset();
    return;
  }
  if (members_.members.empty()) {
    // The node has not joined yet, and the join logs its own progress.
    return;
  }
  const Instant since = leaderless_since_.value_or(now);
  leaderless_since_ = since;
  if (now - since >= thresholds_.leaderless && is_due(leaderless_logged_at_, now)) {
    leaderless_logged_at_ = now;
    limiter_.submit(
        "leader", logging::Level::warn, no_leader_message(status, now - leader_contact_at_), now);
  }
}

logging::Message OperatorLog::no_leader_message(const kv::StatusResponse& status,
                                                Duration duration) const {
  const std::vector<NodeId> voters = members_.voters();
  std::vector<NodeId> unreachable;
  for (const NodeId& voter : voters) {
    const auto peer = peers_.find(voter);
    if (peer != peers_.end() && !peer->second.up) {
      unreachable.push_back(voter);
    }
  }
  std::string hint;
  if (status.is_majority_rolled_back) {
    hint = fmt::format("a majority was rolled back: {}", survivor_advice);
  } else if (status.is_rolled_back) {
    hint = fmt::format("if all voters run and reach each other, a majority was rolled back: {}",
                       survivor_advice);
  }
  return logging::explained("no leader; writes are unavailable on this node",
                            {{"duration", format_duration(round_duration(duration))},
                             {"quorum", fmt::format("{}/{}", voters.size() / 2 + 1, voters.size())},
                             {"unreachable", nodes_field(unreachable)},
                             {"hint", hint}});
}

// A stall is logged only once, because a node can run indefinitely without a receiver for its
// events.
void OperatorLog::check_event_delivery(const std::optional<EventStall>& stall, Instant now) {
  if (!stall) {
    if (event_stall_logged_) {
      event_stall_logged_ = false;
      limiter_.submit(
          "events", logging::Level::info, logging::Message{"event delivery resumed"}, now);
    }
  } else if (stall->duration >= thresholds_.stalled_events && !event_stall_logged_) {
    event_stall_logged_ = true;
    limiter_.submit("events",
                    logging::Level::warn,
                    logging::Message{"cannot deliver events; buffering the most recent",
                                     {{"error", stall->error}}},
                    now);
  }
}

void OperatorLog::check_disk(const StatusSample& sample, Instant now) {
  if (sample.writing_since && sample.status.disk_space != DiskSpace::none &&
      now - *sample.writing_since >= thresholds_.stalled_write &&
      is_due(stalled_write_logged_at_, now)) {
    stalled_write_logged_at_ = now;
    limiter_.submit(
        "disk",
        logging::Level::warn,
        logging::explained(
            "disk write is stalled",
            {{"duration", format_duration(round_duration(now - *sample.writing_since))}}),
        now);
  }
  if (slow_writes_ == 0 || !is_due(slow_writes_logged_at_, now)) {
    return;
  }
  slow_writes_logged_at_ = now;
  const std::size_t count = std::exchange(slow_writes_, 0);
  const logging::Message message = logging::explained(
      "slow disk writes",
      {{"count", count},
       {"threshold", format_duration(round_duration(thresholds_.slow_write))},
       {"slowest", format_duration(round_duration(std::exchange(slowest_write_, Duration{})))},
       {"hint", "measure the disk with `graftd node check`"}});
  limiter_.submit("slow disk", logging::Level::warn, message, now);
}

}  // namespace graftd::nodelog
