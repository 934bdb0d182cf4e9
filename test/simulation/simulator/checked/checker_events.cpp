#include "core/raft/progress.hpp"
#include "test/simulation/simulator/checked/checker.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace graftd::sim {

namespace {

std::size_t count_voters_not_in(const Configuration& a, const Configuration& b) {
  const std::vector<NodeId> voters = a.voters();
  return static_cast<std::size_t>(
      std::ranges::count_if(voters, [&](const NodeId& id) { return !b.is_voter(id); }));
}

Configuration make_configuration(const std::vector<NodeId>& voters) {
  Configuration configuration;
  for (const NodeId& id : voters) {
    configuration.members[id].role = MemberRole::voter;
  }
  return configuration;
}

}  // namespace

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event&,
                          const event::NodeStart& body) {
  view.configuration = body.configuration;
  view.configuration_index = body.configuration_index;
  view.commit_index = body.restored_snapshot.index;
  view.applied_index = body.restored_snapshot.index;
  require(body.restored_snapshot == node.disk().snapshot().position,
          "a node starts with the snapshot on its disk",
          [&] { return node.id().text; });
  require(body.restored_last == last_position_at_start_[node_index_of(node.id())],
          "a node starts with the log on its disk",
          [&] { return node.id().text; });
}

void Checker::check_event(const Node& node,
                          NodeView&,
                          const event::Event&,
                          const event::TermChange& body) {
  require(body.to > body.from, "a term change increases the term", [&] { return node.id().text; });
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event& event,
                          const event::RoleChange& body) {
  view.is_leader = body.to == RaftRole::leader;
  if (view.is_leader) {
    check_election(node, view, event.term, body);
    coverage_.add(Counter::elections);
    last_leader_ = node_index_of(node.id());
  }
  if (body.from == RaftRole::leader) {
    coverage_.add(Counter::leader_stepped_down);
    coverage_.add(Counter::quorum_lost,
                  body.reason == event::RoleChangeReason::quorum_lost ? 1 : 0);
    coverage_.add(Counter::disk_stalled,
                  body.reason == event::RoleChangeReason::disk_stalled ? 1 : 0);
  }
}

void Checker::check_election(const Node& node,
                             const NodeView& view,
                             Term term,
                             const event::RoleChange& change) {
  check_leader(node, term);
  std::size_t vote_count = 0;
  for (const NodeId& voter : change.votes) {
    const auto vote = granted_votes_.find({term, voter});
    require(voter == node.id() || (vote != granted_votes_.end() && vote->second == node.id()),
            "a candidate counts only votes that were granted to it in this term (V4, V6)",
            [&] { return fmt::format("{} for {}", voter.text, node.id().text); });
    vote_count += view.configuration.is_voter(voter) ? 1U : 0U;
  }
  require(vote_count >= raft::quorum_size(view.configuration.voters().size()),
          "a leader has the votes of a majority of the voters",
          [&] { return fmt::format("{} in term {}", node.id().text, term.value); });
  const Index last_committed = ledger_.last_committed_before(term);
  const std::optional<Position> stored = stored_position(node, last_committed);
  require(last_committed.value == 0 ||
              (stored && stored->log_hash == ledger_.at(last_committed).log_hash),
          "leader completeness",
          [&] {
            return fmt::format(
                "{} in term {} lacks entry {}", node.id().text, term.value, last_committed.value);
          });
}

void Checker::check_event(const Node&, NodeView&, const event::Event&, const event::Vote& body) {
  if (body.pre_vote) {
    coverage_.add(Counter::pre_votes_rejected, body.granted ? 0 : 1);
  } else {
    coverage_.add(body.granted ? Counter::votes_granted : Counter::votes_rejected);
  }
  coverage_.add(Counter::votes_rejected_leader_alive,
                body.reason == event::VoteRejection::leader_alive ? 1 : 0);
}

void Checker::check_event(const Node&,
                          NodeView&,
                          const event::Event&,
                          const event::LeadershipTransfer& body) {
  coverage_.add(Counter::transfers, body.phase == "ordered" ? 1 : 0);
  coverage_.add(Counter::transfers_aborted, body.phase == "aborted" ? 1 : 0);
}

void Checker::check_event(const Node& node,
                          NodeView&,
                          const event::Event& event,
                          const event::LogAppend& body) {
  for (const event::EntrySummary& entry : body.entries) {
    require(body.source != "propose" || entry.term == event.term,
            "a leader's entries carry its term (V20)",
            [&] { return fmt::format("{} entry {}", node.id().text, entry.index.value); });
  }
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event&,
                          const event::LogTruncate& body) {
  const auto detail = [&] { return fmt::format("{} from {}", node.id().text, body.from.value); };
  require(!view.is_leader, "leader append-only", detail);
  require(body.from > view.commit_index, "committed entries are not truncated (C4)", detail);
  coverage_.add(Counter::truncations);
}

void Checker::check_event(const Node& node,
                          NodeView&,
                          const event::Event&,
                          const event::LogCompact& body) {
  require(body.to <= node.disk().snapshot().position.index,
          "the log is not compacted beyond the stored snapshot (S11)",
          [&] { return fmt::format("{} to {}", node.id().text, body.to.value); });
  coverage_.add(Counter::compactions);
}

void Checker::check_event(const Node&, NodeView&, const event::Event&, const event::SnapshotEnd&) {
  coverage_.add(Counter::snapshots);
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event&,
                          const event::SnapshotInstall& body) {
  require(body.kept_suffix ? body.position.index >= view.applied_index
                           : body.position.index > view.commit_index,
          "an installed snapshot is newer than the commit index (S3)",
          [&] { return fmt::format("{} at {}", node.id().text, body.position.index.value); });
  require(body.position.index <= ledger_.commit_index() &&
              ledger_.position_at(body.position.index) == body.position,
          "state machine safety",
          [&] { return fmt::format("{} installs {}", node.id().text, body.position.index.value); });
  ledger_.record_state_hash(body.position.index, body.state_hash);
  view.applied_index = body.position.index;
  coverage_.add(Counter::snapshots_installed);
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event& event,
                          const event::Commit& body) {
  const auto detail = [&] {
    return fmt::format("{} commits {} to {} in term {}",
                       node.id().text,
                       body.from.value,
                       body.to.value,
                       event.term.value);
  };
  require(body.from == view.commit_index && body.to > body.from,
          "the commit index only increases",
          detail);
  const std::optional<Position> last = stored_position(node, body.to);
  require(last && last->log_hash == body.log_hash,
          "a node reports a commit only after the entry is on its disk",
          detail);
  if (body.source == "quorum") {
    require(view.is_leader, "only a leader commits by counting replicas", detail);
    require(body.term == event.term,
            "a leader commits by counting replicas only for entries of its own term (C1)",
            detail);
    require(count_replicas(body.to, body.log_hash, view.configuration) >=
                raft::quorum_size(view.configuration.voters().size()),
            "an entry is committed only when a majority of the voters has it on disk",
            detail);
    const Term first_term = stored_position(node, body.from.next())->term;
    coverage_.add(Counter::earlier_term_commits, first_term < body.term ? 1 : 0);
    view.last_commit_term = event.term;
  }
  for (Index i = body.from.next(); i <= body.to; i = i.next()) {
    const Position position = *stored_position(node, i);
    ledger_.record_commit(i, position.term, position.log_hash, event.term);
  }
  view.commit_index = body.to;
  coverage_.add(Counter::commits);
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event&,
                          const event::Apply& body) {
  const auto detail = [&] {
    return fmt::format("{} applies {} to {}", node.id().text, body.first.value, body.last.value);
  };
  require(body.first == view.applied_index.next() &&
              body.last.value + 1 - body.first.value == body.log_hashes.size(),
          "entries are applied in order, each once",
          detail);
  require(body.last <= view.commit_index, "only committed entries are applied", detail);
  for (std::size_t i = 0; i < body.log_hashes.size(); ++i) {
    require(body.log_hashes[i] == ledger_.at({body.first.value + i}).log_hash,
            "state machine safety",
            detail);
  }
  record_state_hash(node, body.last, body.state_hash);
  view.applied_index = body.last;
  coverage_.add(Counter::entries_applied, body.log_hashes.size());
}

void Checker::check_event(const Node& node,
                          NodeView& view,
                          const event::Event&,
                          const event::ConfigurationChange& body) {
  if (body.phase == "appended") {
    check_new_configuration(view, body);
    view.configuration = body.configuration;
    view.configuration_index = body.index;
    coverage_.add(Counter::configurations_appended);
  } else if (body.phase == "rolled-back") {
    view.configuration = body.configuration;
    view.configuration_index = node.disk().configuration_at(body.index.prev()).index;
    coverage_.add(Counter::configurations_rolled_back);
  } else {
    if (body.kind == "snapshot") {
      view.configuration = body.configuration;
      view.configuration_index = body.index;
    }
    coverage_.add(Counter::configurations_committed);
  }
}

// Checks the rules of single-server membership changes, which make every majority of the old voters
// overlap every majority of the new ones (thesis §4.1).
void Checker::check_new_configuration(const NodeView& view,
                                      const event::ConfigurationChange& change) const {
  const auto detail = [&] { return fmt::format("at {}", change.index.value); };
  if (change.old_voters.empty()) {
    return;  // This is the first configuration that the node has seen.
  }
  const Configuration old_configuration = make_configuration(change.old_voters);
  require(count_voters_not_in(change.configuration, old_configuration) +
                  count_voters_not_in(old_configuration, change.configuration) <=
              1,
          "a configuration change adds or removes at most one voter (M1)",
          detail);
  if (view.is_leader) {
    require(view.configuration_index <= view.commit_index,
            "a configuration change starts only after the previous one is committed (M19)",
            detail);
    require(view.last_commit_term == view.term,
            "a leader changes the configuration only after a commit in its own term (M1)",
            detail);
  }
}

}  // namespace graftd::sim
