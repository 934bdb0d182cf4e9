#include "cmd/node/bootstrap_machine.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

namespace graftd::node {

BootstrapMachine::BootstrapMachine(ClusterId cluster,
                                   std::size_t peers,
                                   const BootstrapRecord& record)
    : cluster_(std::move(cluster)),
      peers_(peers),
      bootstrapped_here_(record.bootstrapped_here),
      state_(record.awaiting_quorum ? State::awaiting_quorum : serving_state()),
      history_(record.accepted_writes     ? History::writes
               : record.had_other_members ? History::other_members
                                          : History::empty),
      has_quorum_marker_(record.awaiting_quorum) {}

std::optional<kv::Error> BootstrapMachine::on_request(Access access, const View& view) {
  if (access == Access::local || !inspects_requests()) {
    return std::nullopt;
  }
  if (state_ == State::leaving) {
    return kv::Error{kv::ErrorCode::no_quorum,
                     fmt::format("this node is rejoining cluster {}; retry the request",
                                 destination_->cluster.text)};
  }
  check_quorum(view);
  if (state_ == State::awaiting_quorum && view.members > 0) {
    return kv::Error{
        kv::ErrorCode::no_quorum,
        fmt::format("the cluster is waiting for a quorum: it has {} of the {} nodes in -peers and "
                    "needs {} voters to rule out that they already have a cluster; start the other "
                    "nodes, or start this one without -peers",
                    view.members,
                    peers_,
                    quorum())};
  }
  if (access == Access::write) {
    history_ = History::writes;
  }
  return std::nullopt;
}

void BootstrapMachine::on_members_changed(std::size_t members) {
  if (members > 1) {
    history_ = std::max(history_, History::other_members);
  }
}

BootstrapMachine::Action BootstrapMachine::on_tick(const View& view) {
  if (!has_quorum_marker_ || is_final()) {
    return Action::none;
  }
  check_quorum(view);
  if (state_ != State::awaiting_quorum) {
    return Action::remove_quorum_marker;
  }
  return view.members > 0 && view.committed ? Action::search_peers : Action::none;
}

BootstrapMachine::Action BootstrapMachine::on_better_cluster(const OtherCluster& better,
                                                             std::size_t members_at_search,
                                                             const View& view) {
  check_quorum(view);
  // The search compared cluster sizes, so its result is void if this cluster has changed since.
  const bool still_better = view.committed && view.members == members_at_search;
  return state_ == State::awaiting_quorum && still_better ? leave_for(better) : Action::none;
}

BootstrapMachine::Action BootstrapMachine::on_claim(const ClusterId& cluster,
                                                    const View& view) const {
  return may_be_duplicate_of(cluster, view) ? Action::verify_claim : Action::none;
}

BootstrapMachine::Action BootstrapMachine::on_claim_verified(const OtherCluster& other,
                                                             const View& view) {
  // A cluster that has grown as large as the older one is a cluster in its own right.
  const bool has_caught_up = view.members > 1 && view.members >= other.members;
  if (!may_be_duplicate_of(other.cluster, view) || has_caught_up) {
    return Action::none;
  }
  // This machine does not see writes that arrive through other members, so a cluster that ever had
  // one may contain data.
  if (view.members == 1 && history_ == History::empty) {
    return leave_for(other);
  }
  state_ = State::conflict;
  return Action::exit;
}

// A forged message can make Raft report a divergence, but only briefly. A real divergence lasts
// for two samples and is confirmed by the leader.
BootstrapMachine::Action BootstrapMachine::on_divergence_sample(bool diverged, bool has_leader) {
  const bool persists = std::exchange(diverged_, diverged) && diverged;
  return persists && has_leader && !is_final() ? Action::verify_divergence : Action::none;
}

BootstrapMachine::Action BootstrapMachine::on_divergence_verified(const OtherCluster& own_cluster) {
  return diverged_ && !is_final() ? leave_for(own_cluster) : Action::none;
}

void BootstrapMachine::check_quorum(const View& view) {
  // Voters are added one at a time, so an uncommitted change can undo at most one of them.
  const std::size_t needed = quorum() + (view.committed ? 0 : 1);
  if (state_ == State::awaiting_quorum &&
      (view.voters >= needed || view.has_data || view.is_established)) {
    state_ = serving_state();
  }
}

// Returns true if this node bootstrapped its cluster and is alone in it, or `other` is older.
// Cluster IDs sort by creation time.
bool BootstrapMachine::may_be_duplicate_of(const ClusterId& other, const View& view) const {
  return state_ == State::bootstrapped &&
         (view.members == 1 || (view.members > 1 && other < cluster_));
}

BootstrapMachine::Action BootstrapMachine::leave_for(const OtherCluster& destination) {
  state_ = State::leaving;
  destination_ = destination;
  return Action::leave;
}

}  // namespace graftd::node
