#include "cmd/sim/check/checker.hpp"

#include "cmd/sim/output/describe.hpp"
#include "cmd/sim/violation.hpp"
#include "core/raft/progress.hpp"
#include "core/replica/payloads.hpp"

#include <algorithm>
#include <charconv>
#include <string>
#include <system_error>

namespace graftd::sim {

std::size_t number_of(const NodeId& id) {
  std::size_t number = 0;
  const char* end = id.text.data() + id.text.size();
  const char* digits =
      std::find_if(id.text.data(), end, [](char c) { return c >= '0' && c <= '9'; });
  const auto [at, error] = std::from_chars(digits, end, number);
  require(error == std::errc{} && at == end, "the name of a server ends with its number", [&] {
    return id.text;
  });
  return number;
}

Checker::Checker(const Nodes& nodes, std::size_t servers, Counts& counts)
    : nodes_(nodes), counts_(counts), views_(servers), tips_at_start_(servers) {}

void Checker::starts(const Node& node) { tips_at_start_[number_of(node.id())] = node.disk().end(); }

void Checker::wrote(const Node& node, const Write& write) {
  for (const Entry& entry : write.entries) {
    canon_.entry(entry.index, entry.term, entry.chain);
  }
  keep(write.entries);
  if (write.reset) {
    check_kept(write.reset->index.next());
  }
  if (write.hard_state && write.hard_state->vote) {
    check_vote(node, write.hard_state->term, *write.hard_state->vote);
  }
  if (write.truncate_from && *write.truncate_from <= canon_.last()) {
    check_kept(*write.truncate_from);
  }
}

void Checker::keep(const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    canon_.keep(entry);
  }
}

void Checker::wrote_state(const Node& node, const StateWrite& write) {
  if (const auto* changes = std::get_if<SaveChanges>(&write)) {
    check_head(node, changes->head);
  } else if (const auto& head = std::get<SavePart>(write).head) {
    learn_commit_of(node, *head);
    check_head(node, *head);
  }
}

// A leader that learns of a commit sends what it has before its own write is done, and tells of the
// commit after that; so whoever gets its state may be the first who can be seen to know. Nobody has
// compacted what comes after all that was told to be committed.
void Checker::learn_commit_of(const Node& receiver, const SnapshotHead& head) {
  const Index end = head.position.index;
  if (end <= canon_.last()) {
    return;
  }
  const auto holder = std::ranges::find_if(nodes_, [&](const auto& node) {
    return node->disk().base().index <= canon_.last() &&
           node->disk().position_at(end) == head.position && node->disk().last_index() >= end;
  });
  require(holder != nodes_.end(), "what is sent as a state is in a log", [&] {
    return receiver.id().text + " got the state at " + std::to_string(end.value);
  });
  for (Index i = canon_.last().next(); i <= end; i = i.next()) {
    const Position position = *(*holder)->disk().position_at(i);
    canon_.committed(i, position.term, position.chain, receiver.disk().hard_state().term);
  }
}

// Whoever takes a snapshot, or gets one: it is what everybody has at its index.
void Checker::check_head(const Node& node, const SnapshotHead& head) {
  const Index index = head.position.index;
  require(index <= canon_.last() && canon_.position_at(index) == head.position,
          "a snapshot ends with a committed entry",
          [&] { return node.id().text + " at " + std::to_string(index.value); });
  canon_.state(index, head.digest);
  canon_.configuration(index, head.configuration_index, head.configuration);
}

// A state on the disk stands for all that is in it.
std::optional<Position> Checker::stored_at(const Node& node, Index index) const {
  if (index.value > 0 && index <= node.disk().snapshot().position.index) {
    return canon_.position_at(index);
  }
  return node.disk().position_at(index);
}

// A committed entry is on a majority of the disks for ever: of the committed configuration, or of a
// later one, which counts from append on (§4.1).
void Checker::check_kept(Index from) const {
  const View* committed = nullptr;
  for (const View& view : views_) {
    if (view.commit == canon_.last() && view.configuration_index <= view.commit) {
      committed = &view;
    }
  }
  for (Index i = from; committed != nullptr && i <= canon_.last(); i = i.next()) {
    const auto is_kept_by = [&](const View& view) {
      return view.configuration_index >= committed->configuration_index &&
             holders_of(i, canon_.at(i).chain, view.configuration) >=
                 majority_of(view.configuration.voters().size());
    };
    require(is_kept_by(*committed) || std::ranges::any_of(views_, is_kept_by),
            "a committed entry stays on a majority of the disks",
            [&] { return "entry " + std::to_string(i.value); });
  }
}

// Voters whose disk has it. One whose disk was taken away, or put back to an older copy, counts as
// if it still had it: nobody can hold that against the replica.
std::size_t Checker::holders_of(Index index,
                                Digest chain,
                                const Configuration& configuration) const {
  std::size_t holders = 0;
  for (const auto& [id, member] : configuration.members) {
    if (member.role != MemberRole::voter) {
      continue;
    }
    const Disk& disk = nodes_[number_of(id)]->disk();
    const std::optional<Position> there = stored_at(*nodes_[number_of(id)], index);
    if ((there && there->chain == chain) || disk.directory() != member.directory ||
        disk.is_forgetful(member)) {
      ++holders;
    }
  }
  return holders;
}

bool Checker::is_on_majority(Index index, Digest chain) const {
  return std::ranges::any_of(views_, [&](const View& view) {
    const std::size_t voters = view.configuration.voters().size();
    return voters > 0 && holders_of(index, chain, view.configuration) >= majority_of(voters);
  });
}

void Checker::tells(const Node& node, const std::vector<Event>& events) {
  View& view = views_[number_of(node.id())];
  for (const Event& event : events) {
    counts_.add(Mark::events);
    check_envelope(node, view, event);
    std::visit([&](const auto& body) { check(node, view, event, body); }, event.body);
  }
}

void Checker::check_envelope(const Node& node, View& view, const Event& event) {
  const auto where = [&] {
    return node.id().text + " event " + std::to_string(event.seq) + " after " +
           std::to_string(view.seq);
  };
  const DirectoryId directory = node.disk().directory();
  if (event.incarnation != view.incarnation || directory != view.directory) {
    require(directory != view.directory || event.incarnation > view.incarnation,
            "incarnations grow",
            where);
    view = {.directory = directory, .incarnation = event.incarnation};
  }
  // A busy disk makes events wait, and those beyond a limit are dropped: then it is told which.
  const auto* gap = std::get_if<event::TraceGap>(&event.body);
  const bool is_told = gap != nullptr && gap->from == view.seq + 1 && gap->to > view.seq;
  const std::uint64_t last = is_told ? gap->to : view.seq;
  require(event.seq == last + 1, "events are numbered without an untold hole", where);
  require(event.hlc > view.hlc, "the hybrid clock grows", where);
  require(event.term >= view.term, "the term never falls", where);
  require(event.term <= node.disk().hard_state().term,
          "events are told after the disk has what they say",
          where);
  view.seq = event.seq;
  view.hlc = event.hlc;
  view.term = event.term;
}

void Checker::sends(const Node& node, const Message& message) {
  counts_.add(Mark::messages);
  std::visit([&](const auto& body) { check_body(node, message, body); }, message.body);
}

// Election safety, by what the others get to see; and a leader's own vote is on its disk.
void Checker::check_leader(const Node& node, Term term) {
  const auto [found, added] = leaders_.try_emplace(term, node.id());
  require(found->second == node.id(), "election safety", [&, &first = found->second] {
    return "term " + std::to_string(term.value) + " has the leaders " + first.text + " and " +
           node.id().text;
  });
  const HardState& stored = node.disk().hard_state();
  require(stored.term > term || (stored.term == term && stored.vote == node.id()),
          "a leader's own vote is on its disk",
          [&] { return node.id().text + " in term " + std::to_string(term.value); });
}

void Checker::check_vote(const Node& node, Term term, const NodeId& candidate) {
  const Voter voter{node.disk().directory(), node.disk().forgotten()};
  const auto [found, added] = votes_.try_emplace(std::pair(voter, term), candidate);
  require(found->second == candidate, "one vote a term", [&, &first = found->second] {
    return node.id().text + " voted for " + first.text + " and for " + candidate.text +
           " in term " + std::to_string(term.value);
  });
}

void Checker::check_body(const Node& node, const Message& message, const AppendRequest& it) {
  check_leader(node, message.term);
  const auto note = [&](Index index, Term term) {
    const auto [found, added] = sent_.try_emplace(key_of(message.term, index), term.value);
    require(found->second == term.value, "leader append-only", [&] {
      return node.id().text + " changed its entry " + std::to_string(index.value);
    });
  };
  note(it.prev_index, it.prev_term);
  for (const Entry& entry : it.entries) {
    note(entry.index, entry.term);
  }
}

// The entry that an answer promises is on the disk, and is the leader's. After a later term has
// come to the disk in the same batch, the promise is void: that term's leader had its quorum.
void Checker::check_body(const Node& node, const Message& message, const AppendReply& it) {
  if (!it.accepted || it.match.value == 0) {
    return;
  }
  const HardState& stored = node.disk().hard_state();
  const auto what = [&] { return describe(message); };
  require(stored.term >= message.term, "persist before speak: the term", what);
  if (stored.term > message.term) {
    return;
  }
  const std::optional<Position> there = stored_at(node, it.match);
  require(there.has_value(), "persist before speak: the entries", what);
  // A stranger who claims to lead is told of what is committed, which every leader has. A server
  // says so before it tells of the commit: a majority has the entry by then.
  const bool is_committed = it.match <= canon_.last() ? canon_.position_at(it.match) == *there
                                                      : !leaders_.contains(message.term) &&
                                                            is_on_majority(it.match, there->chain);
  const auto sent = sent_.find(key_of(message.term, it.match));
  require(is_committed || (sent != sent_.end() && sent->second == there->term.value),
          "what is acknowledged is the leader's (C6)",
          what);
}

void Checker::check_body(const Node& node, const Message& message, const InstallRequest& it) {
  check_leader(node, message.term);
  counts_.add(Mark::parts_sent);
  // A leader that learns of a commit tells of it when its own write is done, and sends before that;
  // then whoever installs the state is checked.
  if (it.position.index > canon_.last()) {
    return;
  }
  require(canon_.position_at(it.position.index) == it.position,
          "only what is committed is sent as a state",
          [&] { return describe(message); });
  if (it.done) {
    check_head(node, *std::get<SnapshotChunk>(decode_payload(message.body).value()).head);
  }
}

void Checker::check_body(const Node& node, const Message& message, const InstallReply& it) {
  if (it.match.value == 0 || node.disk().hard_state().term > message.term) {
    return;
  }
  const std::optional<Position> there = stored_at(node, it.match);
  const bool told = it.match <= canon_.last();  // that it is committed; see above
  require(there.has_value() && (!told || there == canon_.position_at(it.match)),
          "persist before speak: the state",
          [&] { return describe(message); });
}

void Checker::check_body(const Node& node, const Message& message, const VoteRequest& it) {
  if (it.pre) {
    return;
  }
  check_vote(node, message.term, node.id());
  const HardState& stored = node.disk().hard_state();
  require(stored.term > message.term || (stored.term == message.term && stored.vote == node.id()),
          "a candidate's own vote is on its disk",
          [&] { return describe(message); });
}

void Checker::check_body(const Node& node, const Message& message, const VoteReply& it) {
  if (it.pre || !it.granted) {
    return;
  }
  check_vote(node, message.term, message.to);
  granted_[{message.term, node.id()}] = message.to;
  const HardState& stored = node.disk().hard_state();
  require(stored.term > message.term || (stored.term == message.term && stored.vote == message.to),
          "persist before speak: the vote (V1)",
          [&] { return describe(message); });
}

}  // namespace graftd::sim
