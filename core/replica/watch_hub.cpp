#include "core/replica/watch_hub.hpp"

#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

Watches::ByName* Watches::names_for(const KeyRange& keys) {
  return keys == only(keys.from)             ? &keys_
         : keys == beginning_with(keys.from) ? &beginnings_
                                             : nullptr;
}

void Watches::add(Ticket ticket, const KeyRange& keys, Revision next) {
  if (ByName* names = names_for(keys)) {
    std::set<Ticket>& named = (*names)[keys.from];
    if (names == &beginnings_ && named.empty()) {
      ++lengths_[keys.from.size()];
    }
    named.insert(ticket);
  } else {
    others_.insert(ticket);
  }
  waiting_.emplace(ticket, Waiting{keys, next});
}

void Watches::remove(Ticket ticket) {
  const auto found = waiting_.find(ticket);
  ensure(found != waiting_.end(), "who waits for keys is listed");
  const KeyRange keys = std::move(found->second.keys);
  waiting_.erase(found);
  ByName* names = names_for(keys);
  if (names == nullptr) {
    others_.erase(ticket);
    return;
  }
  const auto named = names->find(keys.from);
  named->second.erase(ticket);
  if (!named->second.empty()) {
    return;
  }
  names->erase(named);
  if (names == &beginnings_ && --lengths_.at(keys.from.size()) == 0) {
    lengths_.erase(keys.from.size());
  }
}

std::set<Ticket> Watches::all() const {
  std::set<Ticket> tickets;
  for (const auto& [ticket, waiting] : waiting_) {
    tickets.insert(tickets.end(), ticket);
  }
  return tickets;
}

void Watches::find(std::string_view key, std::set<Ticket>& concerned) const {
  const auto add = [&](const ByName& names, std::string_view name) {
    if (const auto found = names.find(name); found != names.end()) {
      concerned.insert(found->second.begin(), found->second.end());
    }
  };
  add(keys_, key);
  for (const auto& [length, names] : lengths_) {
    if (length > key.size()) {
      break;
    }
    add(beginnings_, key.substr(0, length));
  }
  for (const Ticket ticket : others_) {
    if (waiting_.at(ticket).keys.holds(key)) {
      concerned.insert(ticket);
    }
  }
}

void HistoryHold::hold(Revision from, Instant now) {
  oldest(now);
  current_ = std::min(current_, from);
}

// A period ends at the first call after its time, so a pause of the process uses up only one
// period.
Revision HistoryHold::oldest(Instant now) {
  if (now - period_began_ >= period) {
    period_began_ = now;
    previous_ = std::exchange(current_, none);
  }
  return std::min(current_, previous_);
}

// ---- how the replica serves watches ----

void Replica::State::watch(Turn& turn, Ticket ticket) {
  const auto& request = std::get<WatchRequest>(waiting.at(ticket).request);
  const History& history = values.history();
  watch_from(
      turn, ticket, request.from, request.continues ? history.retained() : history.compacted());
}

// `oldest` is the first revision that this watch may read.
void Replica::State::watch_from(Turn& turn, Ticket ticket, Revision from, Revision oldest) {
  const auto& request = std::get<WatchRequest>(waiting.at(ticket).request);
  const Revision current = values.revisions().revision;
  KeyEvents batch{.events = {}, .next = from == Revision{} ? current.next() : from};
  if (batch.next < oldest) {
    return answer(turn, ticket, compacted_refusal(from));
  }
  if (batch.next <= current) {
    batch = values.events_of(request.keys, batch.next, request.with_before);
  }
  const bool is_cut = batch.next <= current;
  if (!batch.events.empty() || is_cut || from == Revision{} || request.at_once) {
    return answer_watch(turn, ticket, std::move(batch));
  }
  if (request.require_leader && leader_status == LeaderContact::lost) {
    return answer(turn, ticket, no_leader_refusal());
  }
  if (watches.empty()) {
    watched = current;
  }
  watches.add(ticket, request.keys, batch.next);
  waiting.move_to(ticket, phase::Watching{});
}

void Replica::State::answer_watch(Turn& turn, Ticket ticket, KeyEvents batch) {
  history_hold.hold(batch.events.empty() ? batch.next : batch.events.front().at, turn.now.mono);
  answer(turn, ticket, Watched{std::move(batch)});
}

// A waiting watch has no events up to `watched`, however long ago it asked.
Revision Replica::State::next_revision_of(Ticket watch) const {
  return std::max(watches.next(watch), watched.next());
}

// Must run before compacted history is discarded. The history then lacks revisions after `watched`
// only if the state was replaced by a snapshot or the revision was bumped.
void Replica::State::pursue_watches(Turn& turn) {
  const Revision current = values.revisions().revision;
  if (watches.empty() || watched == current) {
    return;
  }
  const History& history = values.history();
  const Revision first = watched.next();
  std::set<Ticket> concerned;
  if (first < history.retained()) {
    concerned = watches.all();
  } else {
    for (std::size_t i = history.place_of(first); i < history.size(); ++i) {
      watches.find(history.changes()[i].key, concerned);
    }
  }
  watched = current;
  for (const Ticket ticket : concerned) {
    const Revision next = std::max(watches.next(ticket), first);
    watches.remove(ticket);
    waiting.move_to(ticket, phase::Queued{});
    watch_from(turn, ticket, next, history.retained());
  }
}

Refused Replica::State::no_leader_refusal() {
  return {ErrorCode::no_quorum,
          "this member has had no leader for three election timeouts and may be missing writes; "
          "continue the watch on another member"};
}

void Replica::State::update_leader_status(Turn& turn) {
  if (raft.has_leader(turn.now.mono)) {
    leader_status = LeaderContact::present;
  } else if (leader_status == LeaderContact::present) {
    leader_status = LeaderContact::absent;
    leader_lost_due = turn.now.mono + 3 * options.election_timeout;
  } else if (leader_status == LeaderContact::absent && turn.now.mono >= leader_lost_due) {
    leader_status = LeaderContact::lost;
    for (const Ticket ticket : watches.all()) {
      if (std::get<WatchRequest>(waiting.at(ticket).request).require_leader) {
        answer(turn, ticket, no_leader_refusal());
      }
    }
  }
}

}  // namespace graftd
