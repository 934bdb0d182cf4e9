#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

// The vocabulary of the logs of hashicorp/raft and of Consul, Nomad and Vault, which embed it: the
// known messages, and the notation for servers.
//
// Two consumers interpret the messages. The live path (viz/ingest/hclog.hpp) must derive a node's
// state from each line as it arrives. `vizor explain` (viz/explain/hashicorp.hpp) records what each
// line states, and resolves names, clocks and causes only after it has read every file.
// The latter cannot serve the live path: it has no records for the indexes that show replication,
// and it binds an address to one server for good, whereas containers reuse addresses.

namespace graftd::viz::ingest {

// A known log message of hashicorp/raft, Consul, Nomad or Vault, independent of its spelling in a
// particular version.
enum class HashicorpMessage : std::uint8_t {
  unknown,

  // Startup and shutdown.
  initializing_raft,
  initial_configuration,
  initial_state,
  started,
  caught_signal,
  shutting_down,
  exited,
  vault_sealed,
  vault_initialized,

  // Roles and elections.
  entering_follower,
  entering_candidate,
  entering_leader,
  heartbeat_timeout,
  election_timeout,
  pre_voting_for_self,
  voting_for_self,
  asking_for_vote,
  votes_needed,
  vote_granted,
  duplicate_vote_request,
  vote_rejected_has_leader,
  vote_rejected_last_index,
  vote_rejected_last_term,
  request_vote_failed,
  election_won,
  new_leader_elected,
  peer_has_newer_term,
  quorum_lost,
  step_down_requested,

  // Replication.
  replication_started,
  pipelining,
  contact_failed,
  heartbeat_failed,
  append_entries_failed,
  clearing_log_suffix,

  // Requests, which only an instrumented build of the library logs.
  append_entries_received,
  append_entries_sent,
  heartbeat_sent,

  // Snapshots.
  snapshot_started,
  snapshot_complete,
  snapshot_restored,
  snapshot_installed,

  // Membership.
  updating_configuration,
  adding_server,
};

// Identifies a hashicorp/raft log message by its exact text, without level, module and fields.
// Returns `unknown` for any other text.
HashicorpMessage parse_hashicorp_message(std::string_view text);

// Returns the text of `message`, which must not be `unknown`. The text has static lifetime.
std::string_view hashicorp_message_text(HashicorpMessage message);

// A Raft server as a field of a hashicorp/raft log line describes it. The views point into the
// parsed text; a part that the text lacks is empty.
struct HashicorpServer {
  std::string_view id;
  std::string_view address;  // "host:port"
  bool voter = true;
};

// Parses a server in a hashicorp/raft log field: "{Suffrage:Voter ID:a Address:h:1}", "{Voter a
// h:1}", the equivalent JSON object, a bare ID or a bare address. Parts that cannot be found are
// left empty. The result points into `text`.
HashicorpServer parse_hashicorp_server(std::string_view text);

// Parses the servers of a configuration as hashicorp/raft logs it: "[{Suffrage:Voter ID:a
// Address:h:1} {...}]". Returns an empty vector if there are none. The results point into `list`.
std::vector<HashicorpServer> parse_hashicorp_servers(std::string_view list);

}  // namespace graftd::viz::ingest
