#pragma once

#include "core/bytes.hpp"
#include "core/kv/key_map.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd {

struct KeyValue {
  std::string key;
  std::string value;
  LeaseId lease{};  // to which it is tied; a key that is put without one is tied to none
  bool operator==(const KeyValue&) const = default;
};

// All keys from `from` on that are less than `to`.
struct KeyRange {
  std::string from;
  std::optional<std::string> to;  // nothing: to the last key
  bool operator==(const KeyRange&) const = default;

  bool holds(std::string_view key) const { return key >= from && (!to || key < *to); }
};

KeyRange only(std::string_view key);
KeyRange beginning_with(std::string_view prefix);

enum class KeyField : std::uint8_t { value, version, created, revision, lease };

enum class Relation : std::uint8_t { equal, unequal, greater, less };

// Holds if it does for each key in the range. Where there is none, all numbers are 0, and there is
// no value that anything could be compared with.
struct Comparison {
  KeyRange keys;
  KeyField field = KeyField::value;
  Relation relation = Relation::equal;
  std::string value;         // of the field `value`,
  std::uint64_t number = 0;  // of the others
  bool operator==(const Comparison&) const = default;
};

// Keys that one transaction can compare, and erase, or that one lease can hold. Part of the format:
// all servers have to use the same. Each costs some microseconds in which a server does nothing
// else.
constexpr std::uint64_t erased_max = 10'000;

struct EraseKeys {
  KeyRange keys;
  std::uint64_t keys_max = 0;  // the first so many; 0: all
  bool operator==(const EraseKeys&) const = default;
};

// What is told of a range.
enum class Extent : std::uint8_t { keys, keys_and_count, count };

struct ReadKeys {
  KeyRange keys;
  std::uint64_t keys_max = 0;  // 0: all
  Revision at{};               // as they were then; 0: as they are
  Extent extent = Extent::keys;
  bool operator==(const ReadKeys&) const = default;
};

// Writes a key that is there. What is not given stays as it was.
struct ChangeKey {
  std::string key;
  std::optional<std::string> value;
  std::optional<LeaseId> lease;
  bool operator==(const ChangeKey&) const = default;
};

// A lease ends when its holder has given no sign of life for this time.
struct GrantLease {
  LeaseId id{};  // 0: the store chooses one
  Duration time{};
  bool operator==(const GrantLease&) const = default;
};

// Of a KeyValue in the same list: the lease that was granted before it.
constexpr LeaseId lease_granted_here{~std::uint64_t{0}};

// With all its keys.
struct EndLease {
  LeaseId id;
  // For an expiry, the leader's applied index when it decided; 0 for a revocation. A lease with the
  // same ID that was granted after that index is another lease and is left alone.
  Index as_of{};
  bool operator==(const EndLease&) const = default;
};

struct KeyTransaction;

// A transaction in the place of an operation. Its comparisons are decided with those of the one
// around it: before anything is written.
struct InnerTransaction {
  std::vector<KeyTransaction> one;  // always one: a type cannot hold itself
  bool operator==(const InnerTransaction& other) const;
};

// A KeyValue is put.
using Operation =
    std::variant<KeyValue, EraseKeys, ReadKeys, GrantLease, EndLease, ChangeKey, InnerTransaction>;

// The one kind of write, of which all others are small cases: if all comparisons hold, then these
// operations, else those. It is decided when its entry is applied, on every server alike; each
// operation sees those before it, and all that they change has one revision.
struct KeyTransaction {
  std::vector<Comparison> comparisons;
  std::vector<Operation> then;
  std::vector<Operation> otherwise;
  // The ID for a GrantLease that names none, unless it is in use. The member that takes the request
  // draws it at random; with 0, the entry's index is used. It is not part of the request's identity
  // in a session, and is ignored in a nested transaction.
  LeaseId new_lease_id{};
  bool operator==(const KeyTransaction&) const = default;
};

inline bool InnerTransaction::operator==(const InnerTransaction& other) const {
  return one == other.one;
}

// Inside each other. Part of the format.
constexpr int transactions_deep_max = 16;

// Null: it puts none.
const std::string* key_put_by(const Operation& operation);

struct KeysErased {
  std::uint64_t keys = 0;
  bool operator==(const KeysErased&) const = default;
};

// Keys in their order.
struct Listing {
  std::vector<Cell> cells;
  bool more = false;        // there are some behind these
  std::uint64_t count = 0;  // of all in the range, if it was asked for
  bool operator==(const Listing&) const = default;
};

struct LeaseGranted {
  LeaseId id;
  Duration time;
  bool operator==(const LeaseGranted&) const = default;
};

struct Decision;

struct InnerDecision {
  std::vector<Decision> one;  // always one
  bool operator==(const InnerDecision& other) const;
};

// Of a put there is nothing to tell; the end of a lease erases its keys.
using OperationResult =
    std::variant<std::monostate, KeysErased, Listing, LeaseGranted, InnerDecision>;

// Why nothing was done.
enum class Flaw : std::uint8_t {
  none,
  lease_missing,  // there is no such lease
  lease_taken,    // there is one of that name already
  too_many_keys,  // more than erased_max
  key_missing,    // that was to be changed
  not_yet,        // a revision is in the future
  compacted,      // a revision has been compacted
  forbidden,      // a lease has keys that the caller may not write
};

// What came of a transaction: a result for each operation that was carried out.
struct Decision {
  bool held = false;  // all comparisons did
  std::vector<OperationResult> results;
  Flaw flaw = Flaw::none;
  bool operator==(const Decision&) const = default;
};

inline bool InnerDecision::operator==(const InnerDecision& other) const { return one == other.one; }

// The result of a write in a session, kept so that a retry gets the same response. A write that is
// not a transaction sets only `revision`.
struct FirstDecision {
  Revision revision;  // of the store after it
  bool held = false;
  bool changed = false;  // it made that revision
  Flaw flaw = Flaw::none;
  LeaseId granted{};
  bool operator==(const FirstDecision&) const = default;
};

// All but its numbers, in one byte. False: no decision has such a one.
std::uint8_t flags_of(const FirstDecision& first);
bool take_flags(std::uint8_t flags, FirstDecision& first);

// What happened to a key, as those who watch it are told.
struct KeyEvent {
  std::string key;
  Revision at;
  std::optional<Versioned> now;     // nothing: it is gone
  std::optional<Versioned> before;  // nothing: it was not there, or nobody wanted to know
  bool operator==(const KeyEvent&) const = default;
};

// In the order of their revisions. Whoever wants to know more goes on from `next`.
struct KeyEvents {
  std::vector<KeyEvent> events;
  Revision next;
  bool operator==(const KeyEvents&) const = default;
};

// With its counts.
void write_cell(ByteWriter& out, const Cell& cell);
Cell read_cell(ByteReader& in);
void write_listing(ByteWriter& out, const Listing& listing);
Listing read_listing(ByteReader& in);
void write_decision(ByteWriter& out, const Decision& decision);
Decision read_decision(ByteReader& in);

void write_read(ByteWriter& out, const ReadKeys& read);
ReadKeys read_read(ByteReader& in);
void write_range(ByteWriter& out, const KeyRange& range);
KeyRange read_range(ByteReader& in);
// Omits new_lease_id.
void write_transaction_body(ByteWriter& out, const KeyTransaction& transaction);
void write_transaction(ByteWriter& out, const KeyTransaction& transaction);
KeyTransaction read_transaction(ByteReader& in);

}  // namespace graftd
