#include "core/replica/watch_hub.hpp"

#include "core/ensure.hpp"
#include "core/replica/errors.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace graftd::replica {

namespace {

kv::Error no_leader_error() {
  return {kv::ErrorCode::no_quorum,
          "this member has had no leader for three election timeouts and may be missing writes; "
          "continue the watch on another member"};
}

}  // namespace

std::optional<kv::Response> WatchHub::watch(PendingId pending_id,
                                            const kv::WatchRequest& request,
                                            Instant now,
                                            bool leader_lost) {
  const kv::History& history = store_.history();
  const Revision oldest = request.is_continuation ? history.retained() : history.compacted();
  ParkedWatch watch{&request, request.start_revision};
  std::optional<kv::Response> response = poll(watch, oldest, now, leader_lost);
  if (!response) {
    if (parked_.empty()) {
      notified_revision_ = store_.revisions().current;
    }
    parked_.emplace(pending_id, watch);
    index_.add(pending_id, request.range);
  }
  return response;
}

std::optional<kv::Response> WatchHub::poll(ParkedWatch& watch,
                                           Revision oldest,
                                           Instant now,
                                           bool leader_lost) {
  const kv::WatchRequest& request = *watch.request;
  const Revision current = store_.revisions().current;
  const bool starts_now = watch.next_revision == Revision{};
  kv::WatchBatch batch{.events = {},
                       .next_revision = starts_now ? current.next() : watch.next_revision};
  if (batch.next_revision < oldest) {
    return compacted_error(watch.next_revision, store_.revisions());
  }
  if (batch.next_revision <= current) {
    batch = store_.watch_events(request.range, batch.next_revision, request.prev_kv);
  }
  const bool is_truncated = batch.next_revision <= current;
  if (!batch.events.empty() || is_truncated || starts_now || request.respond_immediately) {
    return deliver(std::move(batch), now);
  }
  if (request.require_leader && leader_lost) {
    return no_leader_error();
  }
  watch.next_revision = batch.next_revision;
  return std::nullopt;
}

std::vector<WatchHub::Result> WatchHub::notify(Instant now, bool leader_lost) {
  const Revision current = store_.revisions().current;
  if (parked_.empty() || notified_revision_ == current) {
    return {};
  }
  const kv::History& history = store_.history();
  const Revision first = std::exchange(notified_revision_, current).next();
  std::set<PendingId> affected;
  if (first < history.retained()) {
    // A snapshot replaced the store or the revision was bumped, so any key may have changed.
    for (const auto& [pending_id, watch] : parked_) {
      affected.insert(affected.end(), pending_id);
    }
  } else {
    for (std::size_t i = history.index_of(first); i < history.size(); ++i) {
      index_.find(history.changes()[i].key, affected);
    }
  }
  std::vector<Result> results;
  results.reserve(affected.size());
  for (const PendingId pending_id : affected) {
    ParkedWatch& watch = parked_.at(pending_id);
    watch.next_revision = std::max(watch.next_revision, first);
    if (std::optional<kv::Response> response = poll(watch, history.retained(), now, leader_lost)) {
      unpark(pending_id);
      results.push_back({pending_id, *std::move(response)});
    }
  }
  return results;
}

kv::Response WatchHub::expire(PendingId pending_id, Instant now) {
  const Revision next_revision =
      std::max(parked_.at(pending_id).next_revision, notified_revision_.next());
  unpark(pending_id);
  return deliver({.events = {}, .next_revision = next_revision}, now);
}

std::vector<WatchHub::Result> WatchHub::on_leader_lost() {
  std::vector<Result> results;
  for (const auto& [pending_id, watch] : parked_) {
    if (watch.request->require_leader) {
      results.push_back({pending_id, no_leader_error()});
    }
  }
  for (const Result& result : results) {
    unpark(result.pending_id);
  }
  return results;
}

// A period ends at the first call after its time, so a pause of the process uses up only one
// period.
Revision WatchHub::oldest_pinned(Instant now) {
  if (now - pin_period_start_ >= pin_period) {
    pin_period_start_ = now;
    pinned_previous_ = std::exchange(pinned_current_, nothing_pinned);
  }
  return std::min(pinned_current_, pinned_previous_);
}

kv::Response WatchHub::deliver(kv::WatchBatch batch, Instant now) {
  oldest_pinned(now);  // Starts a new period if one is due.
  pinned_current_ = std::min(
      pinned_current_, batch.events.empty() ? batch.next_revision : batch.events.front().revision);
  return kv::WatchResponse{std::move(batch)};
}

void WatchHub::unpark(PendingId pending_id) {
  const auto found = parked_.find(pending_id);
  ensure(found != parked_.end(), "only a parked watch is unparked");
  index_.remove(pending_id, found->second.request->range);
  parked_.erase(found);
}

}  // namespace graftd::replica
