#include "viz/check/model.hpp"

#include <algorithm>
#include <iterator>

namespace graftd::viz::check {
namespace {

constexpr std::uint64_t fold_every = 64;
// Of whom a node has votes or acknowledgements; of more, none are noted.
constexpr std::size_t peers_max = 256;

// An older copy of the directory does not know the last start: it has forgotten what that promised,
// as the other members find out (core/raft/incarnations.cpp). Or the start before this one was such
// a copy, and nothing of it was heard.
bool does_not_know_its_last_start(const NodeModel& node, const Seen& seen) {
  const auto* start = std::get_if<Start>(&seen.body);
  return node.seq != 0 && start != nullptr && start->previous != 0 &&
         start->previous != node.incarnation;
}

}  // namespace

void Model::forget(const Seen& seen) {
  NodeModel& node = node_of(seen);
  const bool is_new = node.seq == 0;
  const bool starts = std::holds_alternative<Start>(seen.body);
  if (is_new || seen.other_life || seen.incarnation != node.incarnation) {
    begin_life(node, seen);
  } else if (seen.lost > 0) {
    static_cast<Recent&>(node) = {};
  } else {
    node.before.reset();
    hear_of_term(node, seen.term);
    return;
  }
  // What came before in this term may be lost; a server that has just started has heard nothing.
  node.heard = Heard(seen.term, starts);
}

void Model::hear_of_term(NodeModel& node, std::uint64_t term) {
  if (term > node.heard.term) {
    node.heard = Heard(term, true);
  }
}

bool Model::is_older_copy(const Seen& seen) const {
  const NodeModel* node = find(seen.node);
  return node != nullptr && seen.incarnation != node->incarnation &&
         does_not_know_its_last_start(*node, seen);
}

// What the last life told counts only for the start that follows it: without that event, nobody
// knows whether the server has its directory still.
void Model::begin_life(NodeModel& node, const Seen& seen) {
  NodeModel next;
  next.name = node.name;
  next.number = node.number;
  next.incarnation = seen.incarnation;
  next.directories = std::move(node.directories);
  const auto* start = std::get_if<Start>(&seen.body);
  const bool forgot = does_not_know_its_last_start(node, seen);
  if (node.seq != 0 && start != nullptr && !seen.other_life && !forgot) {
    next.before = LastLife{
        .last_id =
            node.name + "/" + std::to_string(node.incarnation) + "/" + std::to_string(node.seq),
        .directory = node.directory,
        .term = node.term,
        .durable = node.durable,
        .hard = node.hard,
        .committed = node.committed,
    };
  }
  std::uint64_t& directory = next.directories[seen.incarnation];
  directory = start == nullptr || seen.other_life || forgot ? 0 : start->directory;
  while (next.directories.size() > lives_max) {
    next.directories.erase(next.directories.begin());
  }
  node = std::move(next);
}

void Model::note(const Seen& seen) {
  conflicts_.clear();
  const Witness by = witness(seen);
  if (const auto* append = std::get_if<Append>(&seen.body)) {
    std::uint64_t before = append->before;
    std::uint64_t index = append->first;
    for (const Place& entry : append->entries) {
      if (entry.index != index++) {
        break;  // no log: LeaderAppendOnly tells
      }
      note_place(entry, before, by);
      before = entry.chain;
    }
  } else if (const auto* persist = std::get_if<Persist>(&seen.body)) {
    note_place(persist->tip, std::nullopt, by);
  } else if (const auto* role = std::get_if<RoleChange>(&seen.body)) {
    note_place(role->tip, std::nullopt, by);
  } else if (const auto* start = std::get_if<Start>(&seen.body)) {
    note_place(start->tip, std::nullopt, by);
    if (start->snapshot) {
      note_commit(*start->snapshot, by);
    }
  } else if (const auto* commit = std::get_if<Commit>(&seen.body)) {
    note_place(commit->to, std::nullopt, by);
    note_commit(commit->to, by);
  } else if (const auto* apply = std::get_if<Apply>(&seen.body)) {
    for (std::size_t i = 0; i < apply->chains.size(); ++i) {
      note_commit({apply->first + i, 0, apply->chains[i]}, by);
    }
    note_state(apply->last, apply->state, by);
  } else if (const auto* stat = std::get_if<Stat>(&seen.body)) {
    if (stat->state) {
      note_state(stat->applied, *stat->state, by);
    }
  } else if (const auto* snapshot = std::get_if<Snapshot>(&seen.body)) {
    note_commit(snapshot->tip, by);
    if (snapshot->state) {
      note_state(snapshot->tip.index, *snapshot->state, by);
    }
  }
}

void Model::note_place(const Place& place, std::optional<std::uint64_t> before, Witness witness) {
  if (const auto other = entries_.note(place, before, witness)) {
    conflicts_.push_back({Conflict::Kind::entry, place.index, other->witness});
  }
}

void Model::note_commit(const Place& place, Witness witness) {
  if (const auto other = entries_.commit(place, witness)) {
    conflicts_.push_back({Conflict::Kind::committed, place.index, other->witness});
  }
}

void Model::note_state(std::uint64_t index, std::uint64_t state, Witness witness) {
  if (const auto other = entries_.state(index, state, witness)) {
    conflicts_.push_back({Conflict::Kind::state, index, other->witness});
  }
}

void Model::apply(const Seen& seen) {
  NodeModel& node = node_of(seen);
  node.seq = seen.seq;
  node.stamp = seen.stamp;
  newest_ = std::max(newest_, seen.stamp);
  node.term = std::max(node.term, seen.term);
  node.cut_off.reset();
  if (seen.only_full) {
    node.full = true;
  }
  std::visit([&](const auto& body) { change(node, seen, body); }, seen.body);
}

void Model::change(NodeModel& node, const Seen& seen, const Start& it) {
  node.full = it.full;
  node.directory = node.directories[seen.incarnation];
  if (node.before && it.directory != 0 && node.before->directory == it.directory) {
    node.committed = node.before->committed;
  }
  node.role = "follower";
  node.tip = it.tip;
  node.durable = it.tip;
  node.hard = HardState{it.term, it.voted_for};
  if (!it.voters.empty() || it.tip.index == 0) {
    node.configurations.push_back({it.config_index, it.voters});
  }
  if (it.snapshot) {
    node.commit = it.snapshot->index;
    node.applied = it.snapshot->index;
  }
}

void Model::change(NodeModel& node, const Seen&, const Stat& it) {
  node.applied = std::max(node.applied.value_or(0), it.applied);
  if (++applies_ % fold_every == 0) {
    fold();
  }
}

void Model::change(NodeModel& node, const Seen&, const RoleChange& it) {
  node.role = it.to;
  node.tip = it.tip;
}

void Model::change(NodeModel& node, const Seen&, const HardState& it) { node.hard = it; }

void Model::change(NodeModel& node, const Seen&, const Append& it) {
  node.tip.reset();
  if (it.whole) {
    node.tip = it.entries.back();
  }
}

void Model::change(NodeModel& node, const Seen& seen, const Truncate& it) {
  const Place tip{it.from - std::min<std::uint64_t>(it.from, 1), 0, it.new_tip};
  node.tip = tip;
  if (node.durable && node.durable->index > tip.index) {
    node.durable = tip;
  }
  // The first configuration of all cannot be undone: nothing is before it.
  if (node.configurations.size() > 1 && node.configurations.back().index >= it.from) {
    node.cut_off = CutOff{it.from, check::id_of(seen)};
  }
}

void Model::change(NodeModel& node, const Seen&, const Persist& it) {
  node.tip = it.tip;
  node.durable = it.tip;
}

void Model::change(NodeModel& node, const Seen& seen, const Commit& it) {
  node.commit = it.to.index;
  node.committed = it.to;
  if (it.by_quorum) {
    node.role = "leader";
    node.committed_in = seen.term;
  } else if (it.by_leader && node.role.empty()) {
    node.role = "follower";
  }
}

void Model::change(NodeModel& node, const Seen&, const Apply& it) {
  node.applied = it.last;
  if (++applies_ % fold_every == 0) {
    fold();
  }
}

void Model::change(NodeModel& node, const Seen&, const Membership& it) {
  if (it.phase == Membership::Phase::appended) {
    node.configurations.push_back({it.index, it.voters});
  } else if (it.phase == Membership::Phase::rolled_back) {
    while (!node.configurations.empty() && node.configurations.back().index >= it.index) {
      node.configurations.pop_back();
    }
    if (node.configurations.empty()) {
      node.configurations.push_back({0, it.voters});
    }
  } else if (it.phase == Membership::Phase::committed) {
    std::erase_if(node.configurations, [&](const auto& old) { return old.index < it.index; });
    // It is told of the last one in the log; that of a snapshot may have others behind it.
    if (node.configurations.empty() && !(it.kind == "snapshot" && node.kept_suffix)) {
      node.configurations.push_back({it.index, it.voters});
    }
  }
  // Two are enough for a log that follows the rules.
  constexpr std::size_t configurations_max = 64;
  if (node.configurations.size() > configurations_max) {
    node.configurations.erase(node.configurations.begin());
  }
}

// Acknowledgements and votes of an earlier term count for nothing. The event has the term that the
// node was in before it read the message.
void Model::change(NodeModel& node, const Seen&, const MessageSeen& it) {
  using Kind = MessageSeen::Kind;
  if (it.received && it.kind == Kind::append) {
    hear_of_term(node, it.term);
  }
  Heard& heard = node.heard;
  if (!it.received || it.term != heard.term) {
    return;
  }
  if (it.kind == Kind::vote_reply && it.granted && !it.pre && heard.votes.size() < peers_max) {
    heard.votes.insert(it.peer);
  } else if (it.kind == Kind::append_reply && it.accepted &&
             heard.acknowledged.size() < peers_max) {
    std::uint64_t& match = heard.acknowledged[it.peer];
    match = std::max(match, it.match);
  } else if (it.kind == Kind::append &&
             // What is committed is the same everywhere, so it is not compared.
             (it.verdict == "ok" ||
              (it.verdict == "mismatch" && it.prev_index < node.commit.value_or(0)))) {
    heard.matched = std::max(heard.matched.value_or(0), it.prev_index + it.entries);
  }
}

void Model::change(NodeModel& node, const Seen&, const Snapshot& it) {
  if (!it.installed) {
    return;
  }
  node.committed = it.tip;  // commit tells from where
  if (node.applied) {
    node.applied = std::max(*node.applied, it.tip.index);
  }
  node.kept_suffix = it.kept_suffix;
  if (!it.kept_suffix) {
    node.tip = it.tip;
    node.durable = it.tip;
    node.configurations.clear();  // config.change tells which one came with it
  }
}

NodeModel& Model::node_of(const Seen& seen) {
  const auto [found, added] = nodes_.try_emplace(seen.node);
  if (added) {
    found->second.name = seen.node;
    found->second.number = static_cast<std::uint32_t>(names_.size());
    names_.push_back(seen.node);
  }
  return found->second;
}

const NodeModel* Model::find(const std::string& node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

Witness Model::witness(const Seen& seen) {
  return {node_of(seen).number, static_cast<std::uint32_t>(seen.incarnation), seen.seq};
}

std::string Model::id_of(const Witness& witness) const {
  if (witness.seq == 0 || witness.node >= names_.size()) {
    return {};
  }
  return names_[witness.node] + "/" + std::to_string(witness.incarnation) + "/" +
         std::to_string(witness.seq);
}

std::uint64_t Model::directory_of(const std::string& name,
                                  std::uint64_t incarnation,
                                  std::uint64_t from) const {
  const NodeModel* node = find(name);
  if (node == nullptr) {
    return 0;
  }
  const auto last = node->directories.upper_bound(incarnation);
  const auto first = node->directories.lower_bound(from);
  const bool all_known =
      std::all_of(first, last, [](const auto& life) { return life.second != 0; });
  return all_known && node->directories.contains(incarnation) ? std::prev(last)->second : 0;
}

void Model::fold() {
  std::optional<std::uint64_t> lowest;
  for (const auto& [name, node] : nodes_) {
    if (node.stamp.us + live_us < newest_.us || node.role.empty()) {
      continue;
    }
    if (!node.applied) {
      return;
    }
    lowest = std::min(lowest.value_or(*node.applied), *node.applied);
  }
  if (lowest && *lowest > entries_.base() + 2 * fold_margin) {
    entries_.fold(*lowest - fold_margin);
  }
}

}  // namespace graftd::viz::check
