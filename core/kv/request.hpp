#pragma once

#include "core/bytes.hpp"
#include "core/configuration.hpp"
#include "core/kv/command.hpp"
#include "core/kv/transaction.hpp"
#include "core/server_state.hpp"
#include "core/types.hpp"

#include <array>
#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::kv {

// Given by the server that took the request from a client; dense, per incarnation.
struct RequestId {
  std::uint64_t value = 0;
  auto operator<=>(const RequestId&) const = default;
};

// ---- what a client can ask ----

enum class ReadConsistency : std::uint8_t { linearizable, local };

struct GetRequest {
  std::string key;
  ReadConsistency consistency = ReadConsistency::linearizable;
};

// With a session key a write may be asked for again and again, and is carried out once.
struct PutRequest {
  std::vector<PutOp> pairs;
  std::optional<SessionKey> session = std::nullopt;
};

struct DeleteRequest {
  std::string key;
  std::optional<SessionKey> session = std::nullopt;
};

// Keys in a range, in order.
struct RangeRequest {
  KeyRange range;
  std::uint64_t limit = 0;  // 0: as many as fit into an answer
  Revision revision{};      // as they were then; 0: as they are
  ReadConsistency consistency = ReadConsistency::linearizable;
  RangeMode mode = RangeMode::keys;
};

struct TxnRequest {
  Txn txn;
  std::optional<SessionKey> session = std::nullopt;
};

// What the keys were before a revision is to be forgotten.
struct CompactRequest {
  std::optional<Revision> revision;  // nothing: the last one
};

// What happens to the keys in a range. It is answered by the server that is asked, whoever leads,
// as soon as there is something to tell, or else at its deadline; and it goes on by asking for what
// is next. So nothing is kept for those who watch: a slow one costs no memory, and misses nothing.
struct WatchRequest {
  KeyRange range;
  Revision start_revision{};         // the first that is told; 0: the next one
  bool prev_kv = false;              // also what the keys were
  bool respond_immediately = false;  // answered though there is nothing to tell yet
  // Continues a watch that this member has accepted. It is exempt from the overload limits, and may
  // read history that is compacted but still in memory.
  bool is_continuation = false;
  bool require_leader = false;  // refused with no_quorum if the member has lost its leader
};

// A sign of life of a lease's holder.
struct KeepAliveRequest {
  LeaseId lease;
};

// All leases, or one with its keys.
struct LeasesRequest {
  LeaseId lease{};  // 0: all
  ReadConsistency consistency =
      ReadConsistency::linearizable;  // local: without the time that is left
};

// A server asks to become a member, or to stay one under a new address or directory.
struct JoinRequest {
  NodeId id;
  std::string raft_address;
  std::string http_address;
  StorageId storage_id;       // 0: not told
  bool stay_learner = false;  // a new member never votes, until somebody promotes it
  bool add_only = false;      // done when it is a member; it may be started later
};

// A learner is to become a voter. It has to be there, and almost level with the leader.
struct PromoteRequest {
  NodeId id;
};

struct RemoveRequest {
  NodeId id;
};

struct TransferRequest {
  std::optional<NodeId> to;  // nothing: the leader chooses
};

struct MembersRequest {
  ReadConsistency consistency =
      ReadConsistency::linearizable;  // local: as the server that is asked knows them
};

struct StatusRequest {
  Index entry_index{};  // to be told of, too; 0: none
};

using Request = std::variant<GetRequest,
                             PutRequest,
                             DeleteRequest,
                             JoinRequest,
                             RemoveRequest,
                             PromoteRequest,
                             TransferRequest,
                             MembersRequest,
                             StatusRequest,
                             RangeRequest,
                             TxnRequest,
                             WatchRequest,
                             KeepAliveRequest,
                             LeasesRequest,
                             CompactRequest>;

// ---- what it is told ----

// Committed and applied; for a membership change, in force and committed.
struct AppliedResponse {
  Index index;
  Revision revision{};  // of the store after a write; 0 if the request was not a write
};

struct GetResponse {
  std::string value;
  Revision mod_revision;
};

struct RangeResponse {
  RangeResult result;
  Revision revision;            // at which the keys were read
  Revision current_revision{};  // of the state that served the read, for the response header
};

struct TxnResponse {
  Index index;
  Revision revision;  // of the store after it
  TxnResult result;
};

// Those that there are, if any.
struct WatchResponse {
  WatchBatch batch;
};

// From the moment on at which it was asked for, a lease holds for so long.
struct KeepAliveResponse {
  LeaseId lease;
  Duration ttl;
};

struct LeaseStatus {
  LeaseId id;
  Duration ttl;
  Duration remaining;
  std::uint64_t key_count = 0;
  std::vector<std::string> keys;  // when one lease was asked for
};

struct LeasesResponse {
  std::vector<LeaseStatus> leases;
  Revision revision{};  // of the store that has them
};

struct NotFound {};

struct MemberStatus {
  NodeId id;
  Member member;
  bool is_leader = false;
  bool reachable = false;  // heard within an election timeout
  Index match_index;
  std::uint64_t lag = 0;              // entries behind the leader's last
  std::int64_t last_contact_us = -1;  // -1: never
};

struct MembersResponse {
  std::vector<MemberStatus> members;
};

struct StatusResponse {
  ClusterId cluster;
  NodeId id;
  StorageId storage_id;
  Incarnation incarnation;
  RaftRole role = RaftRole::follower;
  bool is_member = false;
  bool is_voter = false;
  Term term;
  std::optional<NodeId> leader;
  std::string leader_http_address;
  // Where this server itself is reached now.
  std::string raft_address;
  std::string http_address;
  Index commit_index;
  Index applied_index;
  Index last_index;
  Index persisted_index;
  Term last_term;
  Digest log_hash;                  // of the last entry
  std::optional<Position> entry{};  // that was asked for, if the log has it
  Digest state_hash;                // of the applied state
  Index snapshot_index;             // the state on the disk goes up to here
  Index first_index;                // the entries before it are compacted
  std::uint64_t log_bytes = 0;
  std::uint64_t keys = 0;
  Revisions revisions{};
  std::uint64_t history_percent = 0;   // of the size at which it is forgotten, however young
  std::uint64_t pending_requests = 0;  // client requests without an answer yet
  std::uint64_t watches = 0;           // that wait for something to happen
  std::uint64_t leases = 0;
  std::uint64_t pending_bytes = 0;
  std::uint64_t uncommitted_bytes = 0;  // appended, and not known to be committed
  std::uint64_t leader_changes = 0;     // leaderships that this server has seen since its start
  std::uint64_t rejected_messages =
      0;  // that no member sends (core/raft/validation.cpp), since then
  // Milliseconds since this server last heard from a leader; 0 in the leader; -1: never.
  std::int64_t leader_contact_ms = -1;
  // Has applied all that it knows to be committed, and what its leader had committed lately.
  bool caught_up = false;
  // The cluster went on without what was confirmed here (core/raft/incarnations.cpp).
  bool diverged = false;
  Index recent_leader_commit;      // by the leader, as far as this server heard
  std::string unavailable_reason;  // why it takes no requests for keys; empty: it does
  DiskSpace disk_space = DiskSpace::enough;
};

enum class ErrorCode : std::uint8_t {
  bad_request,
  not_found,
  conflict,
  busy,
  not_leader,
  no_quorum,
  unavailable,      // a joining server could not be reached
  no_space,         // the leader's disk is full, and nobody could take over from it
  compacted,        // what was at that revision is forgotten
  future_revision,  // that revision is yet to come
  key_not_found,    // that was to be changed
  duplicate_key,    // written twice by one transaction
  forbidden,        // the caller lacks a permission
  auth_changed,     // the request's AuthGuard is stale; net/auth authorizes it again
  unauthenticated,  // the caller is unknown; never sent between members
};

// Surely not applied, and never will be. Of a write with a session key: this attempt; whether an
// earlier one was applied, the message says.
struct Error {
  ErrorCode code = ErrorCode::no_quorum;
  std::string message;
};

// It may have been applied, or may still be.
struct UnknownOutcome {
  std::string message;
};

using Response = std::variant<AppliedResponse,
                              GetResponse,
                              NotFound,
                              MembersResponse,
                              StatusResponse,
                              Error,
                              UnknownOutcome,
                              RangeResponse,
                              TxnResponse,
                              WatchResponse,
                              KeepAliveResponse,
                              LeasesResponse>;

// Bytes that a request holds while it waits, near enough for limits.
std::uint64_t approximate_bytes(const Request& request);

// Requests and outcomes as they travel between a follower and the leader. Only those that can be
// forwarded have an encoding: StatusRequest and local reads are answered where they are asked.
void write_request(ByteWriter& out, const Request& request);
Request read_request(ByteReader& in);
void write_response(ByteWriter& out, const Response& response);
Response read_response(ByteReader& in);

}  // namespace graftd::kv
