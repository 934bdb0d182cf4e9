#pragma once

#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "core/host_port.hpp"
#include "core/kv/request.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The queries (net/peers/query.hpp) with which a node finds its cluster, joins it and detects its
// removal if it knows only peer URLs. They need no credentials for the client port.

namespace graftd::node {

// Asks a node for its PeerReport.
struct PeerQuery {
  // If set, a member of `cluster` first submits this request. It must name the sender.
  std::optional<kv::JoinRequest> join{};
  ClusterId cluster{};
  Index entry_index{};  // See PeerReport::entry_term.
};

// A node's view of itself and its cluster.
struct PeerReport {
  NodeId node;
  std::uint64_t backup_id = 0;  // The backup that its data descends from, or 0.

  // These are set while the node looks for its cluster.
  std::uint64_t initial_member_id = 0;  // See initial_member_id().
  bool can_bootstrap = false;
  NodeId candidate{};  // The initial member that should create the cluster; empty if none can.

  // These are set while the node runs.
  ClusterId cluster{};
  StorageId storage_id{};
  Configuration configuration{};  // The latest one. The hash key is never sent.
  Index configuration_index{};
  bool is_committed = false;  // The node knows that the configuration is committed.
  bool is_current = false;    // The node has a live leader and has caught up.
  bool is_leader = false;
  Index last_index{};
  Term entry_term{};             // The term at PeerQuery::entry_index; 0 if there is no entry.
  bool has_joined = false;       // PeerQuery::join is committed.
  std::string join_rejection{};  // Why the cluster rejected it; empty if a retry may help.

  HostPort address{};  // Where the report came from. Not encoded.

  // Returns true if a majority of the cluster's intended voters have joined it.
  bool is_established() const {
    return is_committed && !configuration.members.empty() && !configuration.awaits_voters();
  }
};

// The bodies of a query and its response. The decoders return nullopt for malformed input.
std::string encode_peer_query(const PeerQuery& query);
std::optional<PeerQuery> decode_peer_query(std::string_view body);
std::string encode_peer_report(PeerReport report);
std::optional<PeerReport> decode_peer_report(std::string_view body);

// The outcome of query_peers().
struct PeerSurvey {
  std::vector<PeerReport> reports;
  std::vector<HostPort> other_servers;  // These accepted the connection, but sent no report.
  std::string errors;                   // Why addresses sent no report.
};

// Sends `query` to all peer `addresses` in parallel. Blocks for at most `timeout`; thread-safe.
PeerSurvey query_peers(const Options& options,
                       const std::vector<HostPort>& addresses,
                       const PeerQuery& query = {},
                       Duration timeout = std::chrono::seconds(2));

// Appends the address of `url`, which need not have a scheme, unless it is invalid or present.
void add_peer_address(std::vector<HostPort>& addresses, const std::string& url);

// Returns the peer addresses of the started members other than `self`.
std::vector<HostPort> other_peer_addresses(const Configuration& members, const NodeId& self);

}  // namespace graftd::node
