#pragma once

#include "core/base/bytes.hpp"
#include "core/base/large_variant.hpp"
#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/server_state.hpp"
#include "core/cluster/service_state.hpp"
#include "core/kv/auth_record.hpp"
#include "core/kv/command.hpp"
#include "core/kv/transaction.hpp"

#include <array>
#include <compare>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

// The requests that a replica accepts and the responses that it returns. The HTTP API and the etcd
// API both translate their calls into these types. Any member accepts any request, and forwards it
// to the leader if necessary.

namespace graftd::kv {

// Matches a client request with its response. The member that receives the request assigns the IDs
// consecutively; they are unique only until that member restarts.
struct RequestId {
  std::uint64_t value = 0;
  auto operator<=>(const RequestId&) const = default;
};

// ---- Requests ----

// The consistency of a read. A `linearizable` read is confirmed by the leader and sees every
// write that completed before it (ReadIndex, thesis §6.4). A `local` read is served from the
// receiving member's own state and may be stale, like etcd's serializable read.
enum class ReadConsistency : std::uint8_t { linearizable, local };

// What a request does with a result that is too large for one response. A caller that does not
// choose never receives a partial result.
enum class Paging : std::uint8_t {
  // Beyond StateMachine::range_bytes_max, a read fails with `bad_request`. A write is applied, and
  // its response is an UnknownOutcome.
  none,
  // The result ends after about StateMachine::range_bytes_max, with RangeResult::more set.
  truncated,
  // The result ends after page_budget (read_view.hpp). The member then pins RangeResult::rest_at
  // for further pages, for as long as the caller keeps replica::ClientResponse::pin.
  pinned,
};

// Reads the current value of one key. The response is a GetResponse, or NotFound.
struct GetRequest {
  std::string key;
  ReadConsistency consistency = ReadConsistency::linearizable;
};

// Puts one or more keys atomically, in one revision. The response is an AppliedResponse. To attach
// a key to a lease, use a TxnRequest.
struct PutRequest {
  std::vector<PutOp> pairs;
  std::optional<SessionKey> session = std::nullopt;  // If set, retries are applied at most once.
};

// Deletes one key. The response is an AppliedResponse, whether or not the key existed.
struct DeleteRequest {
  std::string key;
  std::optional<SessionKey> session = std::nullopt;  // If set, retries are applied at most once.
};

// Reads or counts the keys in a range, in key order, at the current or a past revision. The
// response is a RangeResponse, or an Error if the revision is compacted or in the future.
struct RangeRequest {
  KeyRange range;
  std::uint64_t limit = 0;  // The maximum number of keys; 0 for no limit.
  Revision revision{};      // The revision to read at; 0 for the current one.
  ReadConsistency consistency = ReadConsistency::linearizable;
  RangeMode mode = RangeMode::keys;
  bool keys_only = false;  // Return empty values, which then do not count toward the size limit.
  Paging paging = Paging::none;
  // If false, large values are returned unloaded, and only the keys count toward the size limit.
  bool loads_values = true;
  // Set to RangeResult::rest_at, instead of `revision`, for a further page, which must be a local
  // read. It may read a compacted revision, and fails with `unavailable` if the pin has ended.
  std::optional<ReadPoint> continue_at{};
  // If set instead of `revision`, reads the revision that the store had at this time.
  std::optional<WallInstant> at_time{};
  std::uint64_t skipped = 0;  // For a further page of changes (see Changes) or of segments.
};

// Reads the next pages of several ranges, which together have the size of one page. The response is
// a PagesResponse. It fails like a further page of a RangeRequest.
struct PagesRequest {
  // Limit what one request copies and authorizes. Only its first range may exceed the bytes.
  static constexpr std::size_t ranges_max = 128;
  static constexpr std::size_t key_bytes_max = 32 << 10;

  // Not empty. Each has `continue_at`, and all have the same `loads_values`.
  std::vector<RangeRequest> ranges;
};

// Executes a transaction. The response is a TxnResponse, whichever branch ran, or an Error if the
// transaction was rejected without effect. A transaction that can write goes through the Raft log.
// A read-only one (see is_read_only()) is served like a RangeRequest, and its session is ignored.
struct TxnRequest {
  Txn txn;
  std::optional<SessionKey> session = std::nullopt;  // If set, retries are applied at most once.
  ReadConsistency consistency = ReadConsistency::linearizable;  // Only for a read-only transaction.
  Paging paging = Paging::none;
};

// Opens a client session, in which retried writes are applied at most once. The response is an
// AppliedResponse, and the session's ID is the session_id() of `nonce` and of that response's
// index.
struct OpenSessionRequest {
  std::string nonce;  // Random text, which the API chooses.
};

// Compacts the MVCC history, so that revisions before `revision` cannot be read or watched. The
// response is an AppliedResponse, or an Error if `revision` is already compacted or in the future.
struct CompactRequest {
  std::optional<Revision> revision;  // nullopt for the current revision.
};

// Raises or disarms an alarm. The response is an AppliedResponse.
struct AlarmRequest {
  Alarm alarm;
  bool is_active = true;  // False to disarm.
};

// Reads the AuthRecord linearizably. The response is a GetResponse with its bytes and its auth
// revision. Only the node itself makes this request.
struct GetAuthRequest {};

// Replaces the AuthRecord. The response is an AppliedResponse, or the error `auth_changed` unless
// record.revision directly follows the current auth revision. Only the node itself makes this
// request.
struct SetAuthRequest {
  AuthRecord record;
};

// Long-polls for the next batch of changes to the keys in a range. The receiving member serves it
// from its own history, without the leader. It returns a WatchResponse as soon as there are events,
// or an empty one at the request's deadline.
//
// The caller continues the watch with a new request from WatchBatch::next_revision. No events are
// queued for a watcher, so a slow one costs no memory. It misses nothing, or gets the error
// `compacted`. Large values are returned unloaded, because few of the events may be sent.
struct WatchRequest {
  KeyRange range;
  // The first revision to report. With 0, the response is an immediate empty batch whose
  // next_revision is the store's next revision.
  Revision start_revision{};
  bool prev_kv = false;              // Also return the value that each change replaced.
  bool respond_immediately = false;  // Return an empty batch instead of waiting for events.
  // True if this request belongs to a watch that the client budget accounts for. Such a request is
  // not rejected for overload, and may read history that is compacted but still in memory.
  bool is_continuation = false;
  bool require_leader = false;  // Fail with no_quorum if the member has lost its leader.
  std::uint64_t bytes_max = watch_batch_bytes_max;  // The approximate size of a batch; at least 1.
  // If not 0, the history from this revision on stays in memory for at least another second.
  Revision keep_from{};
  // If not 0, identifies a series of requests on which many watches depend. The history that the
  // series has yet to read stays in memory, even between two requests. A request without a start
  // revision ends the series.
  std::uint64_t feed_id = 0;
  // If true, a revision with very many events is returned in several batches (WatchBatch::is_part),
  // so that no step takes long. The caller must join them before it delivers any event.
  bool accepts_parts = false;
  std::uint64_t resume_at = 0;  // Where the previous part of `start_revision` ended, or 0.
  // The sender holds on to much of the store. The watch fails with `unavailable` as soon as the
  // member needs that memory for a received snapshot.
  bool ends_with_store = false;
};

// Loads values that an earlier response of the same member returned unloaded. The response is a
// ValuesResponse.
struct ValuesRequest {
  std::vector<Value> values;  // About load_batch_bytes.
};

// Renews leases for their full TTL. The response is a KeepAliveResponse, or an Error if the client
// may not use the first lease.
struct KeepAliveRequest {
  // Keeps the work for one request to a few milliseconds.
  static constexpr std::size_t leases_max = 2500;

  std::vector<LeaseId> leases;  // From 1 to leases_max; an ID may occur more than once.
};

// Lists the leases, or describes one lease and lists its keys. The response is a LeasesResponse, or
// NotFound if the requested lease does not exist.
struct LeasesRequest {
  // A page ends when it has reached this size, as measured by approximate_read_bytes().
  static constexpr std::uint64_t page_bytes = 1 << 20;

  LeaseId lease{};  // 0 for all leases.
  // Only the leader knows the remaining TTLs, so a local read on another member omits them. A local
  // read returns the whole list, and a linearizable read returns one page of it.
  ReadConsistency consistency = ReadConsistency::linearizable;
  // For a local read that starts a backup: the member pins its whole history for as long as
  // the caller keeps replica::ClientResponse::pin.
  bool starts_backup = false;
  bool with_keys = true;    // Whether to list the keys of `lease`.
  LeaseId after_lease{};    // The list of leases continues after this ID.
  std::string after_key{};  // The list of keys continues after this key.
};

// Adds a server to the cluster, or updates the addresses, quota or storage ID of an existing
// member. A new member starts as a learner. By default the AppliedResponse is sent once the server
// has caught up and has been promoted to a voter.
struct JoinRequest {
  NodeId id;
  std::string raft_address;
  std::string http_address;
  StorageId storage_id;           // The ID of the server's data directory; 0 if unknown.
  bool stay_learner = false;      // Keep a new member a learner until it is promoted.
  bool add_only = false;          // Respond once the member is added; it may be started later.
  std::uint64_t quota_bytes = 0;  // As in Member; 0 if unknown.
  std::uint64_t strict_quota_bytes = 0;  // As in Member. Ignored if quota_bytes is 0.
  std::uint64_t disk_quota_bytes = 0;    // Likewise.
  // If not 0, the request may only claim the UnstartedMember with this ID, or update the member
  // that has this ID and `storage_id`. The peer URLs that the cluster has recorded then stay in
  // effect.
  std::uint64_t member_id = 0;
  std::vector<std::string> peer_urls{};  // As in Member.
  std::vector<std::string> client_urls{};
};

// Reserves a place for a new member, or updates, promotes or removes a member. The rules are in
// core/replica/membership/member_change.hpp. The response is an AppliedResponse or an Error.
struct MemberChangeRequest {
  // The values are part of the peer protocol.
  enum class Action : std::uint8_t { add_voter, add_learner, update, promote, remove };

  Action action = Action::add_voter;
  // For an addition, the caller chooses a random nonzero ID, which makes the request idempotent.
  std::uint64_t member_id = 0;
  std::vector<std::string> peer_urls{};  // For an addition or an update.
  NodeId name{};  // If not empty, identifies a started member instead of `member_id`.
  // If true, a promotion waits until the learner has caught up, and also succeeds if the member
  // already is a voter. If false, both cases are errors, as in etcd.
  bool waits_until_voter = false;

  // Returns true if the request is about the started member `id` of `configuration`.
  bool targets(const NodeId& id, const Configuration& configuration) const {
    return name.text.empty() ? member_id == configuration.member_id(id) : name == id;
  }
};

// Returns a request that removes the member `name`.
inline MemberChangeRequest removal_of(NodeId name) {
  return {.action = MemberChangeRequest::Action::remove, .name = std::move(name)};
}

// Returns a request that makes the member `name` a voter as soon as it has caught up.
inline MemberChangeRequest promotion_of(NodeId name) {
  return {.action = MemberChangeRequest::Action::promote,
          .name = std::move(name),
          .waits_until_voter = true};
}

// Returns the action as a verb phrase for logs, for example "add learner".
std::string_view name_of(MemberChangeRequest::Action action);

// Transfers leadership to another voter (thesis §3.10). The response is an AppliedResponse once
// another member leads, or an Error if none can take over.
struct TransferRequest {
  std::optional<NodeId> to;  // nullopt lets the leader choose.
};

// Lists the members of the cluster. The response is a MembersResponse.
struct MembersRequest {
  // With `local`, the receiving member reports its own view instead of asking the leader.
  ReadConsistency consistency = ReadConsistency::linearizable;
  bool committed_only = false;  // A local read ignores a change that is not committed yet.
};

// Asks the receiving member for its own state. It is never forwarded. The response is a
// StatusResponse.
struct StatusRequest {
  Index entry_index{};  // If not 0, also report this log entry's term and log hash.
};

// Any request that a client can submit to a replica. Each is answered by one Response.
using Request = LargeVariant<std::variant<GetRequest,
                                          PutRequest,
                                          DeleteRequest,
                                          OpenSessionRequest,
                                          JoinRequest,
                                          MemberChangeRequest,
                                          TransferRequest,
                                          MembersRequest,
                                          StatusRequest,
                                          RangeRequest,
                                          TxnRequest,
                                          WatchRequest,
                                          KeepAliveRequest,
                                          LeasesRequest,
                                          CompactRequest,
                                          AlarmRequest,
                                          GetAuthRequest,
                                          SetAuthRequest,
                                          ValuesRequest,
                                          PagesRequest>>;

// ---- Responses ----

// The success response to a put, delete, compaction, membership change or leadership transfer. A
// write has been committed and applied; a membership change has been committed.
struct AppliedResponse {
  Index index;          // The log index of the change; for a leadership transfer, the commit index.
  Revision revision{};  // The store's revision after a write; 0 if the request was not a write.
};

// The response to a GetRequest for a key that exists, or to a GetAuthRequest.
struct GetResponse {
  Value value;
  Revision mod_revision;  // The revision of the put that wrote the value.
};

// The result of RangeMode::changes.
struct Changes {
  std::vector<WatchEvent> events;  // The newest revision first.
  // If not 0, the list continues at this revision, after this many of its changes.
  Revision next_revision{};
  std::uint64_t skipped = 0;
};

// What the keys with one prefix count toward the quota.
struct PrefixUsage {
  std::string prefix{};
  std::uint64_t keys = 0;
  std::uint64_t live_bytes = 0;
  std::uint64_t history_bytes = 0;
  // What the live data and the history take in memory, or 0 if the read did not count that.
  std::uint64_t memory_bytes = 0;
  bool is_group = false;  // Several names begin with `prefix`; see UsageRead::Options.

  std::uint64_t bytes() const { return live_bytes + history_bytes; }

  // Returns the size by which prefixes are ranked.
  std::uint64_t ranked_bytes() const { return memory_bytes > 0 ? memory_bytes : bytes(); }
};

// The result of RangeMode::usage.
struct Usage {
  PrefixUsage total{};
  std::vector<PrefixUsage> largest{};  // The largest segments first, or a page in key order.
  std::uint64_t segments = 0;          // The number of all segments.
};

// The success response to a RangeRequest.
struct RangeResponse {
  RangeResult result;
  Revision revision;            // The revision at which the keys were read.
  Revision current_revision{};  // The revision of the store that served the read.
  ExportedHash hash{};          // The result of RangeMode::hash.
  std::variant<std::monostate, Changes, Usage>
      inspection{};  // The result of the modes after `hash`.
};

// The response to a PagesRequest: a page for each of its first ranges, and at least one. Only the
// last page can be cut short.
struct PagesResponse {
  std::vector<RangeResult> pages;
};

// The response to a TxnRequest that was executed, whether its comparisons succeeded or not.
struct TxnResponse {
  Index index;        // The transaction's log entry; if it is read-only, the last applied one.
  Revision revision;  // The store's revision after the transaction.
  TxnResult result;
  // The reads whose results are still empty. A response to a client has none.
  std::vector<DeferredRead> deferred_reads{};
};

// The response to a WatchRequest: the next events, possibly none, and the revision to continue
// from.
struct WatchResponse {
  WatchBatch batch;
};

// The response to a ValuesRequest: its values, loaded.
struct ValuesResponse {
  std::vector<Value> values;
};

// The result of one keep-alive. The lease will not expire until at least `ttl` after the request
// was sent.
struct LeaseRenewal {
  LeaseId lease;
  Duration ttl;  // 0 if the lease has expired or does not exist.
};

// The response to a KeepAliveRequest, in the order of the request. It has at least one renewal, and
// ends before the first lease that the client may not use.
struct KeepAliveResponse {
  std::vector<LeaseRenewal> renewals;
};

// The description of one lease in a LeasesResponse.
struct LeaseStatus {
  LeaseId id;
  Duration ttl;        // The granted time to live.
  Duration remaining;  // The time until expiry; 0 if the responding member is not the leader.
  std::uint64_t key_count = 0;    // The number of attached keys.
  std::vector<std::string> keys;  // Only with LeasesRequest::with_keys, for a single lease.
};

// The response to a LeasesRequest: the requested lease, or all leases in order of ID.
struct LeasesResponse {
  std::vector<LeaseStatus> leases;
  Revision revision{};  // The revision of the store that served the request.
  bool more = false;    // True if the list of leases or keys continues after this page.
  AuthRecord auth{};    // Only with LeasesRequest::starts_backup.
};

// The response to a GetRequest or LeasesRequest whose key or lease does not exist.
struct NotFound {};

// One member in a MembersResponse: its configuration and its replication state. Only the leader
// knows the replication state of other members; a follower leaves those fields at their defaults.
struct MemberStatus {
  NodeId id;
  Member member;
  bool is_leader = false;
  bool reachable = false;  // True if the member responded within an election timeout.
  Index match_index;       // The highest index known to be replicated on the member.
  // The number of entries that it lags behind the leader. Unknown until the member has
  // acknowledged an entry to the current leader.
  std::optional<std::uint64_t> lag{};
  std::int64_t last_contact_us = -1;  // Time since its last message, or -1 if there was none.
};

// The response to a MembersRequest: all voters and learners, in order of ID.
struct MembersResponse {
  std::vector<MemberStatus> members;
  std::map<std::uint64_t, UnstartedMember> unstarted{};  // As the member that was asked knows them.
};

// One log entry as reported in a StatusResponse.
struct EntryStatus {
  Index index;
  Term term;
  ExportedHash log_hash;
};

// The response to a StatusRequest: one member's identity, Raft state, store statistics and health,
// as that member sees them.
struct StatusResponse {
  ClusterId cluster;
  NodeId id;
  StorageId storage_id;
  Incarnation incarnation;
  RaftRole role = RaftRole::follower;
  bool is_member = false;  // True if the configuration lists this node with this storage ID.
  bool is_voter = false;
  Term term;
  std::optional<NodeId> leader;     // nullopt if no live leader is known.
  std::string leader_http_address;  // Empty if no live leader is known.
  // The addresses that this member currently advertises.
  std::string raft_address;
  std::string http_address;
  Index commit_index;
  Index applied_index;
  Index last_index;
  Index persisted_index;               // The last log index that is durable on this member's disk.
  Term last_term;                      // The term of the last log entry.
  ExportedHash log_hash;               // The log hash of the last log entry.
  std::optional<EntryStatus> entry{};  // StatusRequest::entry_index, if the log has that entry.
  ExportedHash state_hash;             // The hash of the state machine at applied_index.
  Index snapshot_index;                // The last entry in the snapshot on disk.
  Index first_index;                   // Earlier entries have been compacted from the log.
  std::uint64_t log_bytes = 0;         // The size of the Raft log.
  std::uint64_t keys = 0;              // The number of keys in the store.
  Revisions revisions{};               // A recovering member reports 0 to clients.
  QuotaStatus quota{};
  NodeId quota_member{};  // The member with the smallest quota; empty if no member has one.
  // The compactions that the quota has forced since this member started or installed a snapshot.
  std::uint64_t forced_compactions = 0;
  std::uint64_t pending_requests = 0;  // Client requests awaiting a response, without watches.
  std::uint64_t leases = 0;
  std::uint64_t empty_leases = 0;       // The leases without keys.
  std::uint64_t pending_bytes = 0;      // The approximate size of the pending requests.
  std::uint64_t uncommitted_bytes = 0;  // Entries appended but not known to be committed.
  std::uint64_t unsaved_bytes = 0;      // Applied entries that no snapshot on disk includes yet.
  std::uint64_t delayed_writes = 0;     // Writes that wait because of backpressure.
  Duration write_delay{};               // The sum of all such waits since this member started.
  std::uint64_t leader_changes = 0;     // Leader changes seen since this member started.
  // The number of peer messages rejected as invalid since this member started
  // (core/raft/validation.cpp).
  std::uint64_t rejected_messages = 0;
  // Milliseconds since the last message from a leader: 0 on the leader, -1 if there was none.
  std::int64_t leader_contact_ms = -1;
  bool is_rolled_back = false;           // See raft::State::is_rolled_back().
  bool is_majority_rolled_back = false;  // This member is an intact voter, and has found that.
  Index disputed_index;                  // See raft::State::disputed_index().
  Index recent_leader_commit;            // A recent commit index of the leader, or 0 if unknown.
  DiskSpace disk_space = DiskSpace::enough;
  std::uint64_t delete_bytes = 0;      // See Quota::delete_bytes().
  std::uint64_t member_id = 0;         // This member's numeric ID; see member_id_of().
  std::uint64_t leader_member_id = 0;  // 0 if no live leader is known.
  IntegrityStatus integrity{};
  Service service{};
  Duration apply_wait{};  // See ServiceFacts.

  bool is_recovering() const { return service.has(ServiceState::recovering); }

  bool is_caught_up() const { return !service.has(ServiceState::lagging); }
};

// The reason why a request failed. The values are part of the peer protocol.
enum class ErrorCode : std::uint8_t {
  bad_request,      // The request is invalid or exceeds a limit.
  not_found,        // A lease, member, user or other named object does not exist.
  conflict,         // The request conflicts with the current state or its session.
  busy,             // The member is overloaded; retry later.
  not_leader,       // The member that was to execute the request is not the leader.
  no_quorum,        // The member is known to have no leader or no quorum.
  unavailable,      // A member that the request needs is unreachable or lagging.
  no_space,         // Too few voters have free disk space.
  quota_exceeded,   // The store has reached its quota, or the NOSPACE alarm is active.
  corrupt,          // A CORRUPT alarm is active.
  compacted,        // The requested revision has been compacted.
  future_revision,  // The requested revision is newer than the current one.
  key_not_found,    // The key of an UpdateOp does not exist.
  duplicate_key,    // A branch of a transaction puts a key twice, or puts and deletes it.
  forbidden,        // The caller lacks a permission.
  auth_changed,     // Users or roles changed after authorization; net/auth checks again.
  quorum_timeout,   // The request timed out while it waited for a leader or a quorum.
  unauthenticated,  // The caller is unknown. Never sent between members.
};

// The response to a request that failed: it was not applied and never will be. For a write with a
// session key, this holds only for this attempt, and the message says what is known about earlier
// attempts.
struct Error {
  ErrorCode code = ErrorCode::no_quorum;
  std::string message;
  // These two are not sent between members.
  std::size_t advice_size = 0;  // The length of the end of `message` that only says what to do.
  bool is_etcd_text = false;    // `message` is etcd's own, which its clients compare verbatim.

  // Returns the message without its advice.
  std::string reason() const { return message.substr(0, message.size() - advice_size); }
};

// Returns an error with the message "REASON; ADVICE".
inline Error error_with_advice(ErrorCode code,
                               const std::string& reason,
                               const std::string& advice) {
  const std::string end = "; " + advice;
  return {code, reason + end, end.size()};
}

// Returns the only denial that the replica itself makes; see AuthGuard::lease_key_ranges.
inline Error forbidden_lease_error() {
  return error_with_advice(ErrorCode::forbidden,
                           "the lease has keys that this user has no permission for",
                           "use a lease of your own");
}

// The response to a write or membership change whose outcome is unknown, typically after a timeout.
// The change may have been applied, may still be applied, or may be lost.
struct UnknownOutcome {
  std::string message;
};

// The result of a Request: the success type for that request, NotFound, an Error (no effect), or an
// UnknownOutcome (the request may have taken effect).
using Response = LargeVariant<std::variant<AppliedResponse,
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
                                           LeasesResponse,
                                           ValuesResponse,
                                           PagesResponse>>;

// Returns an estimate of the memory that a pending request occupies, for enforcing limits.
std::uint64_t approximate_bytes(const Request& request);

// Encodes a request that a follower forwards to the leader. The read consistency is not encoded,
// because local reads are never forwarded. Requires: `request` is not a StatusRequest, a
// WatchRequest, a GetAuthRequest or a read of keys, which every member serves itself.
void write_request(ByteWriter& out, const Request& request);
// Decodes a forwarded request written by write_request(). Malformed input fails the reader, and the
// result is then meaningless.
Request read_request(ByteReader& in);
// Encodes the leader's response to a forwarded request. Requires: `response` belongs to a request
// that write_request() accepts.
void write_response(ByteWriter& out, const Response& response);
// Decodes a response written by write_response(). Malformed input fails the reader, and the result
// is then meaningless.
Response read_response(ByteReader& in);

}  // namespace graftd::kv

extern template struct graftd::LargeVariant<graftd::kv::Request::Variant>;
extern template struct graftd::LargeVariant<graftd::kv::Response::Variant>;
