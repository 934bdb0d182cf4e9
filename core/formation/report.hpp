#pragma once

#include "core/cluster/configuration.hpp"
#include "core/formation/record.hpp"
#include "core/kv/request.hpp"
#include "core/replica/replica.hpp"

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The inputs of Formation: what a node knows about itself, and what it asks and tells others.

namespace graftd::formation {

// The keys in the database of an etcd member.
struct EtcdCheckpoint {
  Index index{};  // The last applied entry, or 0 if nothing is known.
  Revision revision{};
  Digest digest{};
};

// The states that one etcd member can reconstruct: earlier ones than its database from
// the history of its keys, and later ones from its log.
struct EtcdHistory {
  // The revision from each index on, beginning with the member's own checkpoint.
  std::map<Index, Revision> revisions{};
  Index last_index{};  // The last entry that `revisions` covers.
  Revision first_revision{};
  std::vector<Digest> digests{};  // Of the keys at each revision from `first_revision` on.

  // Returns whether the checkpoint of another member fits this history, or nullopt if it is too far
  // ahead or behind to tell. Requires: this member's log is committed as far as it leads to
  // `other`.
  std::optional<bool> matches(const EtcdCheckpoint& other) const;
};

// The Raft log of the stopped etcd member whose directory a node has.
struct EtcdLog {
  // Not 0. It is equal for the live members of one etcd cluster, and for those that were restored
  // from one backup with one member list.
  std::uint64_t source_id = 0;
  std::uint64_t member_id = 0;
  Term last_term{};
  Index last_index{};
  Index commit_index{};
  // The members after the last entry, by ID. One that was added but has never started has no name.
  std::map<std::uint64_t, UnstartedMember> members{};
  bool is_restored = false;     // `etcdutl snapshot restore` wrote it, and etcd has not run since.
  bool is_convertible = false;  // The node could replay the log exactly.
  bool is_fenced = false;       // etcd can no longer start on the directory.
  EtcdCheckpoint checkpoint{};
  Digest leases_and_users{};                     // After the last entry; 0 if that is unknown.
  std::shared_ptr<const EtcdHistory> history{};  // Null without a checkpoint. Not encoded.
};

// A node's own store or, while it runs, its replica. Without a store, it has the default value.
struct View {
  ClusterId cluster{};
  StorageId storage_id{};
  Configuration configuration{};  // The latest one; empty until the log contains one.
  bool has_data = false;          // There is a log entry or a snapshot.
  // False if no client can have written to the log or, while the replica runs, to its committed
  // part.
  bool may_have_writes = true;
  Index last_index{};
  Term last_term{};
  Index configuration_index{};
  std::optional<EtcdLog> etcd{};  // Set while etcd's files have the node's data.
  bool is_damaged = false;  // The store cannot be opened. The fields describe what is readable.
  // The store was repaired, and no leader has readmitted it yet. It counts as having data, although
  // its log may be empty and its configuration old.
  bool awaits_readmission = false;
  bool is_rolled_back = false;  // The node knows that it has lost writes, and is not readmitted.

  // The other fields are set only while the replica runs.
  bool is_running = false;
  bool is_committed = false;   // The configuration is known to be committed.
  bool has_leader = false;     // The node leads, or has heard from a leader within a second.
  bool is_current = false;     // It has also caught up.
  bool has_recovered = false;  // It has applied an entry of a current term since its start.
  bool is_leader = false;
  bool is_majority_rolled_back = false;  // See kv::StatusResponse.
  // The last committed entry, if a leader seems to lack it. A forged message can cause that.
  std::optional<Position> disputed_entry{};
};

// Returns the view of an open store.
View view_of(const raft::Identity& identity, const replica::RecoveredState& stored);
// Returns the view of a running replica.
View view_of(const raft::Identity& identity, const replica::Replica& replica, Instant now);

// Where to ask a node for its Report.
struct Endpoint {
  std::string address;  // "host:port".
  // If true, the node at this client address is first asked for its peer address.
  bool is_client_address = false;
  auto operator<=>(const Endpoint&) const = default;
};

// Asks a node, on its peer port, for its Report.
struct Query {
  Index entry_index{};  // See Report::entry_term.
  // If set, a member of `cluster` first submits this request, which must name the sender.
  std::optional<kv::JoinRequest> join{};
  ClusterId cluster{};
  std::uint64_t backup_id = 0;  // The backup that the sender of `join` was restored from, or 0.
  std::string address{};        // The peer address that the sender has dialed.
  // If not empty, the sender, a member of `cluster`, asks for a query to this address.
  std::string call_back{};
};

// What a node tells others. A node either runs in a cluster or waits for one.
struct Report {
  NodeId node;
  std::string peer_address{};
  Lineage lineage{};

  // These are set while the node waits.
  std::uint64_t list_id = 0;          // A hash of its member list and token.
  std::vector<std::string> voters{};  // The names of the voters in that list.
  std::string listed_as{};            // Its own name in that list.
  bool can_create = false;
  std::string candidate{};  // The listed member that should create the cluster; may be empty.
  std::optional<EtcdLog> etcd{};

  // These are set while the node runs. See View.
  ClusterId cluster{};
  StorageId storage_id{};
  Configuration configuration{};  // The hash key is never sent.
  Index configuration_index{};
  bool is_committed = false;
  bool is_current = false;
  bool is_leader = false;
  bool is_established = false;
  bool has_just_forced = false;  // The running process has forced the cluster.
  Index last_index{};            // Also set while the node waits with a store.
  Term entry_term{};             // The term at Query::entry_index; 0 if there is no entry.
  bool has_joined = false;       // Query::join is committed.
  std::string join_rejection{};  // Why the cluster rejected it; empty if a retry may help.

  // The node has a store on which it is about to run, or only its client port has responded.
  bool is_starting = false;

  ClusterId stored_cluster{};  // That of the store, also while the node waits.
  Term last_term{};
  Digest entry_hash{};                   // The log hash at Query::entry_index.
  bool wants_force = false;              // The node waits, and is about to force a new cluster.
  std::vector<std::string> abandoned{};  // See Settings.
  // The nodes whose etcd data this node has found to be like its own, and unlike it.
  std::vector<std::string> matching{};
  std::vector<std::string> differing{};
  // These are set while the node runs. See View.
  bool is_rolled_back = false;
  bool is_majority_rolled_back = false;

  Endpoint endpoint{};  // Where the report came from. Not encoded.
};

// Reports the entry at Query::entry_index, if the log of `replica` has it.
void set_queried_entry(Report& report, const Query& query, const replica::Replica& replica);

// The bodies of a query and its response. The decoders return nullopt for malformed input.
std::string encode_query(const Query& query);
std::optional<Query> decode_query(std::string_view body);
std::string encode_report(Report report);
std::optional<Report> decode_report(std::string_view body);

// Records the replica's `response` to Query::join in `report`.
void set_join_result(Report& report, const kv::Response& response);

}  // namespace graftd::formation
