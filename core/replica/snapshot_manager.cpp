#include "core/ensure.hpp"
#include "core/kv/snapshot.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace graftd {

namespace {

// Of a state that was replaced, erased with each input.
constexpr std::uint64_t discarded_at_once = 500;
// Records are small, 2 KiB at most: so many go in one part, whatever its limit.
constexpr std::size_t records_at_least = 32;
// The log is kept no longer for a follower that has been sent the state and does not answer.
constexpr Duration silence_max = std::chrono::seconds(10);

}  // namespace

// ---- the state on the own disk ----

// Once an interval, and the members one after the other: a write waits for a majority of disks, and
// would feel it if all saved at the same entry. By their clocks, which nothing else here asks for;
// where they do not agree, some just save together.
Instant Replica::State::next_snapshot_check(const Moment& now) const {
  const std::map<NodeId, Member>& members = raft.configuration().members;
  const auto before = std::distance(members.begin(), members.lower_bound(identity.node));
  const Duration interval = options.snapshot_interval;
  const Duration own = interval * before / std::max<std::ptrdiff_t>(std::ssize(members), 1);
  const Duration since = (now.wall.time_since_epoch() - own) % interval;
  return now.mono + (since < Duration::zero() ? -since : interval - since);
}

// The interval says how often to look, the threshold whether it is worth while; many bytes do not
// wait for either (catalogue S16).
bool Replica::State::snapshot_is_due(const Moment& now) {
  const std::uint64_t entries = applied.value - raft.snapshot().index.value;
  const bool looked = now.mono >= snapshot_check_due;
  if (looked) {
    snapshot_check_due = next_snapshot_check(now);
  }
  return entries > 0 && ((looked && entries >= options.snapshot_threshold) ||
                         bytes_since_snapshot >= options.snapshot_bytes_max);
}

void Replica::State::pursue_snapshots(Turn& turn) {
  forget_interrupted_install();
  const bool due = snapshot_is_due(turn.now);
  // One at a time; so the last part of a state that is sent never finds a later one on the disk.
  if (due && !state_under_way) {
    save_changes(turn);
  }
  raft.compact(turn, needed_by_followers(turn.now.mono));
  if (!superseded.empty() && superseded.back().discard_some(discarded_at_once)) {
    superseded.pop_back();
  }
}

void Replica::State::save_changes(Turn& turn) {
  SnapshotHead head = snapshot_head();
  bytes_since_snapshot = 0;
  recorder.record(turn, event::SnapshotBegin{.position = head.position, .state = head.digest});
  state_under_way = SavedChanges{head.position, head.digest};
  StateMachine::Unsaved unsaved = values.take_unsaved();
  turn.out.state = SaveChanges{.head = std::move(head),
                               .writes = std::move(unsaved.commands),
                               .records = take_record_changes(values, sessions),
                               .counts = std::move(unsaved.counts)};
}

void Replica::State::on_state_written(Turn& turn, const StateWritten& written) {
  ensure(state_under_way.has_value(), "only a write under way can end");
  const StateUnderWay ended = std::move(*std::exchange(state_under_way, std::nullopt));
  if (const auto* saved = std::get_if<SavedChanges>(&ended)) {
    on_changes_written(turn, *saved, written);
  } else {
    on_part_written(turn, std::get<SavedPart>(ended));
  }
  if (incoming && incoming->waiting) {
    write_part(turn, std::move(*std::exchange(incoming->waiting, std::nullopt)));
  }
}

void Replica::State::on_changes_written(Turn& turn,
                                        const SavedChanges& saved,
                                        const StateWritten& written) {
  raft.snapshot_written(saved.position);
  recorder.record(turn,
                  event::SnapshotEnd{.position = saved.position,
                                     .state = saved.digest,
                                     .bytes = written.bytes,
                                     .us = written.took.count()});
}

// ---- a state that a leader sends ----

// Whatever is wrong with what comes is answered with what is wanted, never asserted (catalogue
// S13): the leader may have sent it before we were started again, or another one did.
void Replica::State::on_install_request(Turn& turn,
                                        const Message& message,
                                        const InstallRequest& request,
                                        SnapshotChunk&& chunk) {
  if (message.term != raft.term()) {
    return;  // answered already
  }
  if (raft.contradicts(request.position)) {
    raft.refuse(turn, message, "its state ends with another entry than is committed there");
    return;
  }
  if (incoming && incoming->head) {
    return;  // the disk is about to have it; nothing else counts until then (catalogue S14)
  }
  if (raft.makes_superfluous(turn, request.position)) {
    incoming.reset();
    raft.answer_install(
        turn, message.from, {.transfer = request.transfer, .match = request.position.index});
    return;
  }
  if (incoming && incoming->term == message.term && incoming->transfer > request.transfer &&
      turn.now.mono - incoming->heard < options.election_timeout) {
    return;  // an earlier attempt of the same leader, late; or the later one was a stranger's
  }
  if (!incoming || !incoming->belongs_to(message.term, request.transfer)) {
    if (request.part > 0) {
      raft.answer_install(turn, message.from, {.transfer = request.transfer, .part = 0});
      return;
    }
    incoming = Incoming{.reception = ++receptions_made,
                        .from = message.from,
                        .term = message.term,
                        .transfer = request.transfer,
                        .position = request.position,
                        .heard = {},
                        .values = {},
                        .sessions = {},
                        .pages = History(),
                        .waiting = {},
                        .head = {}};
  }
  incoming->heard = turn.now.mono;
  if (request.part > incoming->parts) {
    // We had more before a restart, and began again with a late copy of its first part (S10).
    incoming.reset();
    raft.answer_install(turn, message.from, {.transfer = request.transfer, .part = 0});
  } else if (request.part < incoming->parts) {
    raft.answer_install(
        turn, message.from, {.transfer = request.transfer, .part = incoming->parts});
  } else if (!incoming->taken) {
    take_part(turn, std::move(chunk));
  }
}

void Replica::State::take_part(Turn& turn, SnapshotChunk&& chunk) {
  bool sound = true;
  for (const Record& record : chunk.records) {
    sound = incoming->load(record) && sound;
  }
  for (const Cell& cell : chunk.cells) {
    incoming->values.load(cell.key, cell.versioned);
  }
  if (chunk.head) {
    sound = incoming->continue_history(chunk.head->revisions) && sound;
    const Digest digest = graftd::state_digest(incoming->values, incoming->sessions);
    sound = digest == chunk.head->digest && sound;
  }
  if (!sound) {
    recorder.record(
        turn,
        event::LogLine{.level = "error",
                       .module = "snap",
                       .message = "received snapshot failed verification; requesting it again",
                       .details = {{"from", incoming->from.text}}});
    raft.answer_install(turn, incoming->from, {.transfer = incoming->transfer, .part = 0});
    incoming.reset();
    return;
  }
  incoming->head = chunk.head;
  incoming->taken = true;
  SavePart part{.first = incoming->parts == 0,
                .records = std::move(chunk.records),
                .cells = std::move(chunk.cells),
                .head = std::move(chunk.head)};
  if (state_under_way) {
    incoming->waiting = std::move(part);
  } else {
    write_part(turn, std::move(part));
  }
}

void Replica::State::write_part(Turn& turn, SavePart part) {
  state_under_way = SavedPart{incoming->reception};
  turn.out.state = std::move(part);
}

// Of a state that nobody waits for any more when another has been begun since.
void Replica::State::on_part_written(Turn& turn, const SavedPart& part) {
  if (!incoming || incoming->reception != part.reception) {
    return;
  }
  incoming->taken = false;
  ++incoming->parts;
  if (incoming->head) {
    adopt_installed(turn, std::move(*std::exchange(incoming, std::nullopt)));
  } else {
    raft.answer_install(
        turn, incoming->from, {.transfer = incoming->transfer, .part = incoming->parts});
  }
}

// Its leader's term is over. One that only the disk has to finish is finished.
void Replica::State::forget_interrupted_install() {
  if (incoming && incoming->term < raft.term() && !incoming->head) {
    incoming.reset();
  }
}

// The disk has it. What was committed meanwhile stays: what was written since the last snapshot
// holds all that was written since this one (catalogue S3, S4).
void Replica::State::adopt_installed(Turn& turn, Incoming installed) {
  const SnapshotHead& head = *installed.head;
  if (raft.makes_superfluous(turn, head.position)) {
    raft.snapshot_written(head.position);
    sessions.go_on_from(installed.sessions);
    values.leases().go_on_from(installed.values.leases());
    values.history().go_on_from(installed.values.history(), head.revisions.revision);
  } else {
    raft.take_installed(turn, metadata_of(head), head.digest, installed.from);
    superseded.push_back(std::exchange(values, std::move(installed.values)));
    sessions = std::move(installed.sessions);
    session_clock.see(sessions.time_us(), turn.now.mono);
    applied = head.position.index;
    bytes_since_snapshot = 0;
    give_up_proposed(turn);
  }
  raft.answer_install(
      turn, installed.from, {.transfer = installed.transfer, .match = head.position.index});
}

// Their entries came with the state, if they came at all.
void Replica::State::give_up_proposed(Turn& turn) {
  for (const Ticket ticket : waiting.proposed_up_to(applied)) {
    const WaitingRequest& request = waiting.at(ticket);
    if (!request.origin && may_be_repeated(request.request)) {
      waiting.try_again(ticket);
      dispatch(turn, ticket);
    } else {
      answer(turn,
             ticket,
             Unknown{"this server installed a snapshot while the request was pending; it may or "
                     "may not have been applied"});
    }
  }
}

// ---- a state that is sent ----

// The log behind a state that is sent, until all of that is on its way, too: without it the
// follower would need the whole state again. One that has fallen silent holds up nothing.
std::optional<Index> Replica::State::needed_by_followers(Instant now) {
  std::optional<Index> needed;
  const auto keep = [&](Index index) { needed = needed ? std::min(*needed, index) : index; };
  for (const auto& [peer, sending] : outgoing) {
    keep(sending.head.position.index);
  }
  std::erase_if(catching_up, [&](const NodeId& peer) {
    const Progress* progress = raft.progress_of(peer);
    return progress == nullptr || progress->state() == Progress::State::snapshot ||
           progress->next() > raft.log().last_index() ||
           now - progress->heard.value_or(now) > silence_max;
  });
  for (const NodeId& peer : catching_up) {
    keep(raft.progress_of(peer)->match());
  }
  return needed;
}

// A snapshot must have the same history as the sender had at its index, or members would disagree
// on which revisions are compacted. A silent follower holds nothing back, and its transfer starts
// again.
Revision Replica::State::history_needed_by_followers(Instant now) const {
  Revision needed{json_safe_limit};
  for (const auto& [peer, sending] : outgoing) {
    const Progress* progress = raft.progress_of(peer);
    if (sending.history && progress != nullptr && progress->heard &&
        now - *progress->heard <= silence_max) {
      needed = std::min(needed, values.history().needed_by(*sending.history).value_or(needed));
    }
  }
  return needed;
}

// Flow control: one part at a time, and the next when the receiver's disk has it.
void Replica::State::pursue_installs(Turn& turn) {
  const std::vector<NodeId> awaiting = raft.peers_awaiting_snapshot();
  if (awaiting.empty() && outgoing.empty()) {
    return;
  }
  for (auto sending = outgoing.begin(); sending != outgoing.end();) {
    const NodeId& peer = sending->first;
    const std::optional<History::Reader>& reader = sending->second.history;
    const bool lost_history = reader && !values.history().needed_by(*reader);  // starts again below
    if (lost_history || std::ranges::find(awaiting, peer) == awaiting.end()) {
      values.close_view(peer);  // it is there, or removed (catalogue S12), or not ours any more
      sending = outgoing.erase(sending);
    } else {
      ++sending;
    }
  }
  for (const NodeId& peer : awaiting) {
    Outgoing& sending = outgoing[peer];
    if (sending.transfer == 0) {
      sending.transfer = ++transfers_made;
      sending.head = snapshot_head();
      sending.records = records_of(values, sessions);
      sending.history = values.history().read_from_here(sending.head.revisions.revision);
      values.open_view(peer);
      sending.under_way = {
          .transfer = sending.transfer, .part = 0, .position = sending.head.position};
      set_chunk(sending.under_way, next_chunk(peer, sending));
      send_part(turn, peer, sending);
    } else if (turn.now.mono - sending.sent >= options.election_timeout) {
      send_part(turn, peer, sending);
    }
  }
}

// Records first: a session keeps no old version of itself, so they take memory until they are sent.
// Then the history, which is retained until it has been read.
SnapshotChunk Replica::State::next_chunk(const NodeId& peer, Outgoing& sending) {
  const std::uint64_t bytes_max = options.snapshot_part_bytes_max;
  SnapshotChunk chunk;
  std::uint64_t bytes = 0;
  for (; sending.records_taken < sending.records.size(); ++sending.records_taken) {
    Record& record = sending.records[sending.records_taken];
    const std::uint64_t weight = weight_of_record(record.name, record.bytes);
    if (chunk.records.size() >= records_at_least && bytes + weight > bytes_max) {
      return chunk;
    }
    bytes += weight;
    chunk.records.push_back(std::move(record));
  }
  sending.records = {};
  sending.records_taken = 0;
  if (bytes >= bytes_max) {
    return chunk;
  }
  // The end of the history shares a part with the first keys, so a small state takes one round
  // trip.
  for (std::uint64_t with_history = bytes; sending.history;) {
    if (values.history().needed_by(*sending.history) > sending.history->up_to) {
      sending.history.reset();
    } else if (with_history >= bytes_max) {
      return chunk;
    } else {
      History::Page page = values.history().read(*sending.history).value();
      with_history += page.bytes.size();
      chunk.records.push_back(record_of(std::move(page)));
    }
  }
  for (auto& [key, version] : values.read_view(peer, bytes_max - bytes)) {
    chunk.cells.push_back({key, std::move(*version)});
  }
  if (values.view_is_read(peer)) {
    chunk.head = sending.head;
  }
  return chunk;
}

void Replica::State::send_part(Turn& turn, const NodeId& peer, Outgoing& sending) {
  sending.sent = turn.now.mono;
  raft.send_install(turn, peer, sending.under_way);
}

void Replica::State::on_install_reply(Turn& turn,
                                      const Message& message,
                                      const InstallReply& reply) {
  const auto found = outgoing.find(message.from);
  if (message.term != raft.term() || !raft.leads() || found == outgoing.end() ||
      found->second.transfer != reply.transfer) {
    return;
  }
  Outgoing& sending = found->second;
  if (reply.match.value > 0) {
    values.close_view(message.from);
    outgoing.erase(found);
    catching_up.insert(message.from);
  } else if (reply.part == sending.under_way.part + 1 && !sending.under_way.done) {
    ++sending.under_way.part;
    set_chunk(sending.under_way, next_chunk(message.from, sending));
    send_part(turn, message.from, sending);
  } else if (reply.part == 0 && sending.under_way.part > 0) {
    // The receiver has nothing of it: from the beginning, and as the state is now (catalogue S10).
    values.close_view(message.from);
    outgoing.erase(found);
  }
}

}  // namespace graftd
