#pragma once

#include "core/bytes.hpp"
#include "core/kv/key_map.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::kv {

struct PutOp {
  std::string key;
  std::string value;
  LeaseId lease{};  // to which it is tied; a key that is put without one is tied to none
  bool operator==(const PutOp&) const = default;
};

// All keys from `from` on that are less than `to`.
struct KeyRange {
  std::string from;
  std::optional<std::string> to;  // nothing: to the last key
  bool operator==(const KeyRange&) const = default;

  bool contains(std::string_view key) const { return key >= from && (!to || key < *to); }
};

KeyRange single_key_range(std::string_view key);
KeyRange prefix_range(std::string_view prefix);

enum class CompareTarget : std::uint8_t { value, version, create_revision, mod_revision, lease };

enum class Relation : std::uint8_t { equal, not_equal, greater, less };

// Holds if it does for each key in the range. Where there is none, all numbers are 0, and there is
// no value that anything could be compared with.
struct Comparison {
  KeyRange range;
  CompareTarget target = CompareTarget::value;
  Relation relation = Relation::equal;
  std::string value;         // of the field `value`,
  std::uint64_t number = 0;  // of the others
  bool operator==(const Comparison&) const = default;
};

// Keys that one transaction can compare, and erase, or that one lease can hold. Part of the format:
// all servers have to use the same. Each costs some microseconds in which a server does nothing
// else.
constexpr std::uint64_t txn_keys_max = 10'000;

struct DeleteRangeOp {
  KeyRange range;
  std::uint64_t limit = 0;  // the first so many; 0: all
  bool operator==(const DeleteRangeOp&) const = default;
};

// What is told of a range.
enum class RangeMode : std::uint8_t { keys, keys_and_count, count };

struct RangeOp {
  KeyRange range;
  std::uint64_t limit = 0;  // 0: all
  Revision revision{};      // as they were then; 0: as they are
  RangeMode mode = RangeMode::keys;
  bool operator==(const RangeOp&) const = default;
};

// Writes a key that is there. What is not given stays as it was.
struct UpdateOp {
  std::string key;
  std::optional<std::string> value;
  std::optional<LeaseId> lease;
  bool operator==(const UpdateOp&) const = default;
};

// A lease ends when its holder has given no sign of life for this time.
struct GrantLeaseOp {
  LeaseId id{};  // 0: the store chooses one
  Duration ttl{};
  bool operator==(const GrantLeaseOp&) const = default;
};

// Of a KeyValue in the same list: the lease that was granted before it.
constexpr LeaseId lease_granted_in_txn{~std::uint64_t{0}};

// With all its keys.
struct RevokeLeaseOp {
  LeaseId id;
  // For an expiry, the leader's applied index when it decided; 0 for a revocation. A lease with the
  // same ID that was granted after that index is another lease and is left alone.
  Index as_of{};
  bool operator==(const RevokeLeaseOp&) const = default;
};

struct Txn;

// A transaction in the place of an operation. Its comparisons are decided with those of the one
// around it: before anything is written.
struct NestedTxn {
  std::vector<Txn> nested;  // always one: a type cannot hold itself
  bool operator==(const NestedTxn& other) const;
};

// A KeyValue is put.
using Operation =
    std::variant<PutOp, DeleteRangeOp, RangeOp, GrantLeaseOp, RevokeLeaseOp, UpdateOp, NestedTxn>;

// The one kind of write, of which all others are small cases: if all comparisons hold, then these
// operations, else those. It is decided when its entry is applied, on every server alike; each
// operation sees those before it, and all that they change has one revision.
struct Txn {
  std::vector<Comparison> comparisons;
  std::vector<Operation> then_ops;
  std::vector<Operation> else_ops;
  // The ID for a GrantLease that names none, unless it is in use. The member that takes the request
  // draws it at random; with 0, the entry's index is used. It is not part of the request's identity
  // in a session, and is ignored in a nested transaction.
  LeaseId new_lease_id{};
  bool operator==(const Txn&) const = default;
};

inline bool NestedTxn::operator==(const NestedTxn& other) const { return nested == other.nested; }

// Inside each other. Part of the format.
constexpr int txn_depth_max = 16;

// Null: it puts none.
const std::string* key_written_by(const Operation& operation);

struct DeleteResult {
  std::uint64_t deleted = 0;
  bool operator==(const DeleteResult&) const = default;
};

// Keys in their order.
struct RangeResult {
  std::vector<KeyValue> kvs;
  bool more = false;        // there are some behind these
  std::uint64_t count = 0;  // of all in the range, if it was asked for
  bool operator==(const RangeResult&) const = default;
};

struct GrantLeaseResult {
  LeaseId id;
  Duration ttl;
  bool operator==(const GrantLeaseResult&) const = default;
};

struct TxnResult;

struct NestedTxnResult {
  std::vector<TxnResult> result;  // always one
  bool operator==(const NestedTxnResult& other) const;
};

// Of a put there is nothing to tell; the end of a lease erases its keys.
using OperationResult =
    std::variant<std::monostate, DeleteResult, RangeResult, GrantLeaseResult, NestedTxnResult>;

// Why nothing was done.
enum class TxnError : std::uint8_t {
  none,
  lease_not_found,  // there is no such lease
  lease_exists,     // there is one of that name already
  too_many_keys,    // more than erased_max
  key_not_found,    // that was to be changed
  future_revision,  // a revision is in the future
  compacted,        // a revision has been compacted
  forbidden,        // a lease has keys that the caller may not write
};

// What came of a transaction: a result for each operation that was carried out.
struct TxnResult {
  bool succeeded = false;  // all comparisons did
  std::vector<OperationResult> results;
  TxnError error = TxnError::none;
  bool operator==(const TxnResult&) const = default;
};

inline bool NestedTxnResult::operator==(const NestedTxnResult& other) const {
  return result == other.result;
}

// The result of a write in a session, kept so that a retry gets the same response. A write that is
// not a transaction sets only `revision`.
struct CachedResult {
  Revision revision;  // of the store after it
  bool succeeded = false;
  bool changed = false;  // it made that revision
  TxnError error = TxnError::none;
  LeaseId granted_lease{};
  bool operator==(const CachedResult&) const = default;
};

// All but its numbers, in one byte. False: no decision has such a one.
std::uint8_t encode_flags(const CachedResult& cached);
bool decode_flags(std::uint8_t flags, CachedResult& cached);

// What happened to a key, as those who watch it are told.
struct WatchEvent {
  std::string key;
  Revision revision;
  std::optional<VersionedValue> current;   // nothing: it is gone
  std::optional<VersionedValue> previous;  // nothing: it was not there, or nobody wanted to know
  bool operator==(const WatchEvent&) const = default;
};

// In the order of their revisions. Whoever wants to know more goes on from `next`.
struct WatchBatch {
  std::vector<WatchEvent> events;
  Revision next_revision;
  bool operator==(const WatchBatch&) const = default;
};

// With its counts.
void write_key_value(ByteWriter& out, const KeyValue& kv);
KeyValue read_key_value(ByteReader& in);
void write_range_result(ByteWriter& out, const RangeResult& result);
RangeResult read_range_result(ByteReader& in);
void write_txn_result(ByteWriter& out, const TxnResult& txn_result);
TxnResult read_txn_result(ByteReader& in);

void write_range_op(ByteWriter& out, const RangeOp& op);
RangeOp read_range_op(ByteReader& in);
void write_key_range(ByteWriter& out, const KeyRange& range);
KeyRange read_key_range(ByteReader& in);
// Omits new_lease_id.
void write_txn_body(ByteWriter& out, const Txn& txn);
void write_txn(ByteWriter& out, const Txn& txn);
Txn read_txn(ByteReader& in);

}  // namespace graftd::kv
