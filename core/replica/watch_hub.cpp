#include "core/replica/watch_hub.hpp"

#include "core/ensure.hpp"
#include "core/replica/errors.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace graftd {

namespace {

Refused no_leader_error() {
  return {ErrorCode::no_quorum,
          "this member has had no leader for three election timeouts and may be missing writes; "
          "continue the watch on another member"};
}

}  // namespace

std::optional<Outcome> WatchHub::watch(Ticket ticket,
                                       const WatchRequest& request,
                                       Instant now,
                                       bool leader_lost) {
  const History& history = store_.history();
  const Revision oldest = request.continues ? history.retained() : history.compacted();
  Parked watch{&request, request.from};
  std::optional<Outcome> outcome = poll(watch, oldest, now, leader_lost);
  if (!outcome) {
    if (parked_.empty()) {
      notified_ = store_.revisions().revision;
    }
    parked_.emplace(ticket, watch);
    index_.add(ticket, request.keys);
  }
  return outcome;
}

std::optional<Outcome> WatchHub::poll(Parked& watch,
                                      Revision oldest,
                                      Instant now,
                                      bool leader_lost) {
  const WatchRequest& request = *watch.request;
  const Revision current = store_.revisions().revision;
  const bool starts_now = watch.next == Revision{};
  KeyEvents batch{.events = {}, .next = starts_now ? current.next() : watch.next};
  if (batch.next < oldest) {
    return compacted_error(watch.next, store_.revisions());
  }
  if (batch.next <= current) {
    batch = store_.events_of(request.keys, batch.next, request.with_before);
  }
  const bool is_truncated = batch.next <= current;
  if (!batch.events.empty() || is_truncated || starts_now || request.at_once) {
    return deliver(std::move(batch), now);
  }
  if (request.require_leader && leader_lost) {
    return no_leader_error();
  }
  watch.next = batch.next;
  return std::nullopt;
}

std::vector<WatchHub::Response> WatchHub::notify(Instant now, bool leader_lost) {
  const Revision current = store_.revisions().revision;
  if (parked_.empty() || notified_ == current) {
    return {};
  }
  const History& history = store_.history();
  const Revision first = std::exchange(notified_, current).next();
  std::set<Ticket> affected;
  if (first < history.retained()) {
    // A snapshot replaced the store or the revision was bumped, so any key may have changed.
    for (const auto& [ticket, watch] : parked_) {
      affected.insert(affected.end(), ticket);
    }
  } else {
    for (std::size_t i = history.place_of(first); i < history.size(); ++i) {
      index_.find(history.changes()[i].key, affected);
    }
  }
  std::vector<Response> responses;
  responses.reserve(affected.size());
  for (const Ticket ticket : affected) {
    Parked& watch = parked_.at(ticket);
    watch.next = std::max(watch.next, first);
    if (std::optional<Outcome> outcome = poll(watch, history.retained(), now, leader_lost)) {
      unpark(ticket);
      responses.push_back({ticket, *std::move(outcome)});
    }
  }
  return responses;
}

Outcome WatchHub::expire(Ticket ticket, Instant now) {
  const Revision next = std::max(parked_.at(ticket).next, notified_.next());
  unpark(ticket);
  return deliver({.events = {}, .next = next}, now);
}

std::vector<WatchHub::Response> WatchHub::on_leader_lost() {
  std::vector<Response> responses;
  for (const auto& [ticket, watch] : parked_) {
    if (watch.request->require_leader) {
      responses.push_back({ticket, no_leader_error()});
    }
  }
  for (const Response& response : responses) {
    unpark(response.ticket);
  }
  return responses;
}

// A period ends at the first call after its time, so a pause of the process uses up only one
// period.
Revision WatchHub::oldest_pinned(Instant now) {
  if (now - pin_period_start_ >= pin_period) {
    pin_period_start_ = now;
    pinned_before_ = std::exchange(pinned_now_, nothing_pinned);
  }
  return std::min(pinned_now_, pinned_before_);
}

Outcome WatchHub::deliver(KeyEvents batch, Instant now) {
  oldest_pinned(now);  // Starts a new period if one is due.
  pinned_now_ = std::min(pinned_now_, batch.events.empty() ? batch.next : batch.events.front().at);
  return Watched{std::move(batch)};
}

void WatchHub::unpark(Ticket ticket) {
  const auto found = parked_.find(ticket);
  ensure(found != parked_.end(), "a watch is unparked once");
  index_.remove(ticket, found->second.request->keys);
  parked_.erase(found);
}

}  // namespace graftd
