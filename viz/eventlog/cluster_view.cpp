#include "viz/eventlog/cluster_view.hpp"

#include "viz/ingest/ingest.hpp"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

namespace graftd::viz {
namespace {

template <class Field, class Value>
void set_if(Field& field, const std::optional<Value>& value) {
  if (value) {
    field = *value;
  }
}

void raise_if(std::uint64_t& field, const std::optional<std::uint64_t>& value) {
  field = std::max(field, value.value_or(0));
}

// Numbers order the events of one incarnation; log lines have only their time.
bool is_older(const StoredEvent& event, const NodeState& node) {
  if (event.seq == 0) {
    return event.time_ns < node.time_ns;
  }
  return std::tie(event.incarnation, event.seq) < std::tie(node.incarnation, node.seq);
}

// Not where it is only the beginning of a longer one, as 10.0.0.1:110 is of 10.0.0.1:11000.
void replace_word(std::string& text, const std::string& word, const std::string& by) {
  constexpr std::string_view digits = "0123456789";
  for (std::size_t at = 0; !word.empty() && (at = text.find(word, at)) != std::string::npos;) {
    const std::size_t end = at + word.size();
    const bool whole = end == text.size() || digits.find(text[end]) == std::string_view::npos;
    if (whole) {
      text.replace(at, word.size(), by);
    }
    at += whole ? by.size() : word.size();
  }
}

}  // namespace

Alive alive(const NodeState& node, std::int64_t now_us) {
  if (node.stopped) {
    return Alive::stopped;
  }
  const bool reports = !node.inferred;
  return reports && now_us - node.last_seen_us >= View::silent_us ? Alive::silent : Alive::up;
}

void View::apply(const StoredEvent& event) {
  ++counters_.events;
  counters_.late += event.late ? 1U : 0U;
  counters_.gaps += event.dropped ? 1U : 0U;
  if (event.of_member) {
    apply_to_node(event);
  }
  if (event.type == "check.violation" && event.module == "vizor") {
    add_violation(event.message, event.text);
  }
  if (event.fault) {
    faults_.take(with_names(*event.fault), event.node);
  }
}

void View::set_received(std::uint64_t duplicates, std::uint64_t malformed, std::uint64_t refused) {
  counters_.duplicates = duplicates;
  counters_.malformed = malformed;
  counters_.refused = refused;
}

std::vector<std::string> View::voters() const {
  if (!voters_.empty()) {
    return voters_;
  }
  std::vector<std::string> names;
  for (const auto& [name, node] : nodes_) {
    names.push_back(name);
  }
  return names;
}

std::int64_t View::ahead_us() const {
  std::vector<std::int64_t> ahead;
  for (const auto& [name, node] : nodes_) {
    ahead.push_back(node.time_ns / 1000 - node.last_seen_us);
  }
  if (ahead.empty()) {
    return 0;
  }
  const auto middle = ahead.begin() + static_cast<std::ptrdiff_t>(ahead.size() / 2);
  std::nth_element(ahead.begin(), middle, ahead.end());
  return *middle;
}

void View::apply_to_node(const StoredEvent& event) {
  if (!event.run.empty() && event.run != run_) {
    begin_run(event.run, event.arrived_us);
  }
  if (!nodes_.contains(event.node) && nodes_.size() >= nodes_max && !make_room(event.arrived_us)) {
    return;
  }
  NodeState& node = nodes_[event.node];
  if (!event.run.empty() && event.run != node.run) {
    node = {.run = event.run};
  }
  node.last_seen_us = std::max(node.last_seen_us, event.arrived_us);
  if (is_older(event, node)) {
    return;
  }
  node.time_ns = event.time_ns;
  if (event.seq != 0) {
    node.seq = event.seq;
    node.incarnation = event.incarnation;
  }
  change(node, event);
  if (event.change.started) {
    faults_.process_began(event.node);
  }
  if (!event.change.voters.empty()) {
    voters_ = event.change.voters;
  }
  if (event.change.members) {
    note_members(*event.change.members);
  }
  note_leader(event);
  forget_removed(event.arrived_us);
}

// As Ingest does.
bool View::make_room(std::int64_t now_us) {
  const auto silent = std::ranges::min_element(
      nodes_, {}, [](const auto& node) { return node.second.last_seen_us; });
  if (now_us - silent->second.last_seen_us < Ingest::gives_way_after_us) {
    return false;
  }
  nodes_.erase(silent);
  return true;
}

// Who joins reads old entries: they change nothing.
void View::note_members(const MemberList& members) {
  if (members.index < members_.index) {
    return;
  }
  removed_.insert(members_.names.begin(), members_.names.end());
  removed_.insert(members.voters_before.begin(), members.voters_before.end());
  for (const std::string& name : members.names) {
    removed_.erase(name);
  }
  while (removed_.size() > nodes_max) {
    removed_.erase(removed_.begin());
  }
  members_ = members;
}

// A server that was removed, or has not come over from an earlier life of the cluster, belongs to
// the past as soon as it tells no more.
void View::forget_removed(std::int64_t now_us) {
  std::erase_if(nodes_, [&](const auto& node) {
    const std::string& run = node.second.run;
    const bool is_past = removed_.contains(node.first) || (!run.empty() && run != run_);
    return is_past && alive(node.second, now_us) != Alive::up;
  });
}

// A new life of the cluster: nodes of the old one that report no more, and its terms, do not count.
void View::begin_run(const std::string& run, std::int64_t now_us) {
  std::erase_if(nodes_, [&](const auto& node) {
    return !node.second.run.empty() && alive(node.second, now_us) != Alive::up;
  });
  leaders_.clear();
  voters_.clear();
  members_ = {};
  removed_.clear();
  run_ = run;
}

void View::change(NodeState& node, const StoredEvent& event) {
  const NodeChange& change = event.change;
  node.inferred = event.inferred || (event.seq == 0 && node.inferred);
  if (change.term && *change.term > node.term) {
    node.vote.clear();
    node.leader.clear();
  }
  set_if(node.term, change.term);
  set_if(node.role, change.role);
  set_if(node.leader, change.leader);
  set_if(node.vote, change.vote);
  set_if(node.http, change.http);
  set_if(node.raft, change.raft);
  if (change.at_least) {
    raise_if(node.commit, change.commit);
    raise_if(node.applied, change.applied);
  } else {
    set_if(node.commit, change.commit);
    set_if(node.applied, change.applied);
  }
  set_if(node.last, change.last);
  node.last = std::max(node.last, change.commit.value_or(0));
  node.stopped = change.stopped;
}

void View::note_leader(const StoredEvent& event) {
  if (event.change.fresh) {
    leaders_.clear();
  }
  const NodeState& node = nodes_[event.node];
  // Term 0 has no leader: log lines did not tell the term.
  if (event.change.role != "leader" || node.term == 0) {
    return;
  }
  const auto [known, is_new] = leaders_.emplace(node.term, event.node);
  if (leaders_.size() > terms_max) {
    leaders_.erase(leaders_.begin());
  }
  if (is_new || known->second == event.node) {
    return;
  }
  add_violation("election safety",
                "two leaders in term " + std::to_string(node.term) + ": " + known->second +
                    " and " + event.node);
}

void View::add_violation(const std::string& rule, const std::string& text) {
  const bool told = std::any_of(
      violations_.begin(), violations_.end(), [&](const Violation& it) { return it.text == text; });
  if (!told && violations_.size() < violations_max) {
    violations_.push_back({rule, text, counters_.events - 1});
  }
}

// Addresses become the names of the nodes that have them.
FaultChange View::with_names(FaultChange fault) const {
  for (const auto& [name, node] : nodes_) {
    for (const std::string& address : {node.http, node.raft}) {
      std::replace(fault.nodes.begin(), fault.nodes.end(), address, name);
      replace_word(fault.text, address, name);
    }
  }
  return fault;
}

std::uint64_t highest(const View& view, std::uint64_t NodeState::*field) {
  std::uint64_t value = 0;
  for (const auto& [name, node] : view.nodes()) {
    value = std::max(value, node.*field);
  }
  return value;
}

}  // namespace graftd::viz
