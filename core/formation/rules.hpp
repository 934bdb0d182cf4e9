#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace graftd::formation {

// What the caller of Formation::decide() must do, after it has made the Record durable.
enum class Action : std::uint8_t {
  wait,     // Change nothing; survey and decide again a little later.
  run,      // Start the replica on the store.
  fence,    // Keep etcd from starting on the directory.
  convert,  // Create a store with etcd's data and Formation::first_configuration().
  create,   // Append Formation::first_configuration() to the restored store, or to a new one.
  prepare,  // Create a store with an empty log for the cluster in Decision::evidence.
  join,     // Send Formation::join_query() to Decision::evidence, and pass on only the response.
  discard,  // Delete the store.
  force,    // Make this node the only member of a cluster with a new ID and the stored data.
  repair,   // Record a loss of writes, and then replace the damaged files.
  restart,  // Stop the replica, and decide again from the store.
  exit,     // End the process. Delete the store first if Record::stage says so.
};

// The situations that Formation tells apart. docs/internals/formation.md summarizes them.
enum class Rule : std::uint8_t {
  listen,  // The members of an existing cluster may not have dialed this node yet.

  // A node that has the directory of a member, and is about to take part.
  clone,      // Another process runs on a copy of this store.
  unreached,  // This process has not been reached at the member's registered address.
  move,       // The operator says that the member has left that address.
  displaced,  // The replica has learned of a new address that was registered in its absence.

  // A node that is not a member.
  await_majority,  // No majority of the listed voters names this node as its candidate.
  await_rival,     // A peer has a cluster, or may create one from another member list.
  create,          // A majority names this node.
  await_leader,    // The cluster to join has no leader.
  make_room,       // The store is an empty log of another cluster, or a copy of the same backup.
  prepare,         // The storage ID must be durable before the cluster learns it.
  join,            // The cluster has a place for this node.
  await_join,      // The join has neither succeeded nor been rejected.
  joined,          // The cluster has committed this node's storage ID.
  rejected,        // The leader has rejected the join.
  other_backup,    // This node was restored from a backup, and the cluster was not from that one.
  other_list,      // The place of this node is reserved for another member list or token.
  lost_data,       // This node's place was claimed with data that it no longer has.
  no_place,        // The cluster has no place for this node.
  not_found,       // This node may not create a cluster, and could join none in time.

  // A node with etcd's data.
  await_etcd_members,  // A voter that is needed has not answered.
  await_conversion,    // Another node is the candidate, or a voter has not agreed and fenced yet.
  mixed_sources,       // A member has data from another source, or has the same name as another.
  odd_members,  // The committed data of a minority of the voters differs from that of the others.
  differing_members,  // The data differs, and no majority agrees.
  abandoned,          // The operator has excluded this node from the conversion.
  inconvertible,      // This node has the most advanced log, but cannot replay it exactly.
  fence,              // All voters name one candidate, or its cluster exists.
  convert,            // They name this node, and are fenced.
  other_source,       // A cluster exists, but was not converted from this log or a later one.
  converter_lost,     // The replica runs without data, and no member is there that has it.

  // A force.
  nothing_to_force,          // There is no data.
  await_log,                 // A reachable member has not read its log yet, or is forced first.
  better_log,                // A reachable member has writes that this node lacks.
  rolled_back_majority,      // Members still run, and know that a majority was rolled back.
  force,                     // The operator has asked for it, and has not had it yet.
  ignore_force,              // It was used before, or the quorum is not lost. The node runs.
  force_needs_confirmation,  // It was ignored, and the cluster has no leader.

  // A member whose log or one of whose small files is damaged.
  await_repair,  // No leader with a quorum of the other voters has answered.
  repair,        // Such a leader lists this store.
  irreparable,   // No other member is known, or the operator wants to force a cluster.

  // A member.
  run,               // Nothing speaks against running the replica.
  stay,              // Nothing speaks against the running replica.
  suspect,           // A rule applies, but has not applied for long enough.
  outdated,          // The store is a copy from when this node was the only voter.
  evicted,           // This node has seen a member replace this cluster by force.
  replaced,          // This cluster was replaced by force earlier, and has no leader.
  outlive,           // It was replaced earlier, but has a leader, so that force was abandoned.
  removed,           // The cluster has removed this node.
  diverged,          // The leader lacks an entry that this node has committed.
  stop_to_leave,     // One of the next two rules may apply, but the replica runs.
  leave_forming,     // This cluster is still forming, and another one is ahead of it.
  leave_duplicate,   // This node created a cluster in error, and no client has written to it.
  duplicate,         // It did so, and that cluster has writes or other members.
  stalled,           // This cluster is still forming, and may be unable to finish.
  foreign_endpoint,  // A configured address belongs to another cluster.
};

constexpr std::size_t rule_count = static_cast<std::size_t>(Rule::foreign_endpoint) + 1;

struct RuleInfo {
  std::string_view name;
  Action action;
  // If true, the rule takes effect only after it has applied for `confirmation_period`, because a
  // single report may be stale.
  bool needs_confirmation = false;
};

RuleInfo info_of(Rule rule);

}  // namespace graftd::formation
