#include "core/replica/state.hpp"

#include <algorithm>
#include <string>
#include <utility>

// Reads at a revision, and automatic compaction of the MVCC history (core/kv/history.hpp).

namespace graftd {

namespace {

constexpr std::uint64_t room_for = 10;  // times history_bytes_max, while it is young

}  // namespace

void RevisionTimes::note(Revision now, Instant at) {
  if (!samples_.empty() && at - samples_.back().at < between) {
    return;
  }
  if (samples_.size() >= samples_max) {
    std::size_t kept = 0;
    for (std::size_t i = 0; i < samples_.size(); i += 2) {
      samples_[kept++] = samples_[i];
    }
    samples_.resize(kept);
  }
  samples_.push_back({now, at});
}

Revision RevisionTimes::older_than(Duration age, Instant now) const {
  const auto younger = std::ranges::partition_point(
      samples_, [&](const Sample& sample) { return now - sample.at >= age; });
  return younger == samples_.begin() ? Revision{} : std::prev(younger)->revision;
}

Refused Replica::State::compacted_refusal(Revision revision) const {
  const std::string subject = revision == Revision{} ? "the requested revision"
                                                     : "revision " + std::to_string(revision.value);
  return {ErrorCode::compacted,
          subject + " has been compacted (oldest available: " +
              std::to_string(values.revisions().compacted.value) +
              "); read the keys again and continue from the revision of that read"};
}

Refused Replica::State::future_refusal(Revision revision) const {
  const std::string subject = revision == Revision{} ? "the requested revision"
                                                     : "revision " + std::to_string(revision.value);
  return {ErrorCode::not_yet,
          subject + " is in the future (current revision: " +
              std::to_string(values.revisions().revision.value) + ")"};
}

void Replica::State::propose_transaction(Turn& turn, Ticket ticket, const TransactionRequest& it) {
  if (it.session) {
    propose(turn, ticket, InSession{*it.session, stamp_at(turn.now), it.transaction});
  } else {
    propose(turn, ticket, it.transaction);
  }
}

Outcome Replica::State::read_list(const ListRequest& list) const {
  const Revisions now = values.revisions();
  if (list.at > now.revision) {
    return future_refusal(list.at);
  }
  if (list.at != Revision{} && list.at < now.compacted) {
    return compacted_refusal(list.at);
  }
  return Listed{.listing = values.read({list.keys, list.keys_max, list.at, list.extent}),
                .revision = list.at == Revision{} ? now.revision : list.at,
                .current = now.revision};
}

std::uint64_t Replica::State::history_percent() const {
  return values.history().bytes() * (100 / room_for) /
         std::max<std::uint64_t>(options.history_bytes_max, 1);
}

// Watches hold compacted history only within the limit on its size.
Revision Replica::State::history_needed_from(Instant now) {
  const Revision for_followers = history_needed_by_followers(now);
  const bool is_full = values.history().bytes() > room_for * options.history_bytes_max;
  return is_full ? for_followers : std::min(for_followers, history_hold.oldest(now));
}

// Every member frees compacted history. The leader also proposes the next compaction, one at a
// time.
void Replica::State::pursue_compaction(Turn& turn) {
  History& history = values.history();
  const bool is_freed = history.discard_compacted(history_needed_from(turn.now.mono));
  if (!is_freed || !raft.leads() || raft.transferring() || raft.disk_space() != DiskSpace::enough) {
    return;
  }
  const Revision current = values.revisions().revision;
  revision_times.note(current, turn.now.mono);
  const bool is_under_way = compaction && *compaction > applied;
  if (is_under_way || history.bytes() <= options.history_bytes_max) {
    return;
  }
  const std::size_t changes = std::min(History::dropped_at_once_max, history.size() / 2);
  Revision to = std::min(history.revision_behind(changes).next(), current);
  if (history.bytes() <= room_for * options.history_bytes_max) {
    to = std::min(to, revision_times.older_than(options.history_min, turn.now.mono));
  }
  if (to > history.compacted()) {
    compaction = raft.propose(turn, encode_command(CompactHistory{to}), "").index;
  }
}

}  // namespace graftd
