#include "core/replica/state.hpp"

#include <algorithm>
#include <string>
#include <utility>

// When a store begins to count, and how much of its history it keeps (core/kv/history.hpp).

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

namespace {

Refused forgotten(Revision revision, Revision oldest) {
  return {ErrorCode::compacted,
          "revision " + std::to_string(revision.value) + " is forgotten; the oldest is " +
              std::to_string(oldest.value)};
}

Refused yet_to_come(Revision revision, Revision last) {
  return {ErrorCode::not_yet,
          "revision " + std::to_string(revision.value) + " is yet to come; the last one is " +
              std::to_string(last.value)};
}

}  // namespace

// False: it is refused, because not every member could read it.
bool Replica::State::may_count(Turn& turn, Ticket ticket) {
  if (values.counting() || raft.all_speak(wire_version_with_history)) {
    return true;
  }
  answer(turn,
         ticket,
         Refused{ErrorCode::conflict,
                 "transactions need a newer graftd on every member; one of them runs an older "
                 "one, or was not met yet"});
  return false;
}

void Replica::State::propose_transaction(Turn& turn, Ticket ticket, const TransactionRequest& it) {
  if (!may_count(turn, ticket)) {
    return;
  }
  if (values.reads_forgotten(it.transaction)) {
    answer(
        turn, ticket, Refused{ErrorCode::compacted, "a revision that was to be read is forgotten"});
    return;
  }
  if (it.session) {
    propose(turn, ticket, InSession{*it.session, stamp_at(turn.now), it.transaction});
  } else {
    propose(turn, ticket, it.transaction);
  }
}

void Replica::State::propose_compaction(Turn& turn, Ticket ticket, const CompactRequest& it) {
  if (!may_count(turn, ticket)) {
    return;
  }
  const Counting now = counted_so_far();
  const Revision to = it.to.value_or(now.revision);
  if (to > now.revision) {
    answer(turn, ticket, yet_to_come(to, now.revision));
  } else if (to <= now.compacted && it.to) {
    answer(turn, ticket, forgotten(to, now.compacted));
  } else {
    propose(turn, ticket, CompactHistory{to});
  }
}

// A store without a history counts its entries, and knows no earlier state.
Counting Replica::State::counted_so_far() const {
  const Revision last{applied.value};
  return values.counting().value_or(Counting{last, last.prev()});
}

Outcome Replica::State::read_list(const ListRequest& list) const {
  const Counting now = counted_so_far();
  if (list.at > now.revision) {
    return yet_to_come(list.at, now.revision);
  }
  if (list.at != Revision{} && (!values.counting() || list.at < now.compacted)) {
    return forgotten(list.at, values.counting() ? now.compacted : now.revision);
  }
  return Listed{values.read({list.keys, list.keys_max, list.at, list.extent}),
                list.at == Revision{} ? now.revision : list.at};
}

std::uint64_t Replica::State::history_percent() const {
  const History* history = values.history();
  return history == nullptr ? 0
                            : history->bytes() * (100 / room_for) /
                                  std::max<std::uint64_t>(options.history_bytes_max, 1);
}

// A leader's work, one step at a time.
void Replica::State::pursue_compaction(Turn& turn) {
  History* history = values.history();
  if (history == nullptr || !history->forget_some() || !raft.leads() || raft.transferring() ||
      raft.disk_space() != DiskSpace::enough) {
    return;
  }
  revision_times.note(values.counting()->revision, turn.now.mono);
  const bool is_under_way = compaction && *compaction > applied;
  if (is_under_way || history->bytes() <= options.history_bytes_max) {
    return;
  }
  Revision to =
      history->revision_behind(std::min(History::dropped_at_once_max, history->size() / 2));
  if (history->bytes() <= room_for * options.history_bytes_max) {
    to = std::min(to, revision_times.older_than(options.history_min, turn.now.mono));
  }
  if (to > history->compacted()) {
    compaction = raft.propose(turn, encode_command(CompactHistory{to}), "").index;
  }
}

}  // namespace graftd
