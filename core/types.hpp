#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <string>

namespace graftd {

// A period of leadership (thesis §3.3). 0 = before the first election.
struct Term {
  std::uint64_t value = 0;
  auto operator<=>(const Term&) const = default;

  Term next() const { return {value + 1}; }
};

// A position in the log; the first entry has index 1, 0 = before it.
struct Index {
  std::uint64_t value = 0;
  auto operator<=>(const Index&) const = default;

  Index next() const { return {value + 1}; }

  Index prev() const { return {value == 0 ? 0 : value - 1}; }
};

// The MVCC revision of a store. A new store is at revision 1, and each write that changes at least
// one key adds 1. The value 0 means "none" or, in a request, "the current revision".
struct Revision {
  std::uint64_t value = 0;
  auto operator<=>(const Revision&) const = default;

  Revision next() const { return {value + 1}; }

  Revision prev() const { return {value == 0 ? 0 : value - 1}; }
};

// Revisions and lease IDs that the server chooses stay below this, so that they are exact in JSON.
constexpr std::uint64_t json_safe_limit = std::uint64_t{1} << 53;

// The revisions that can be read or watched: from `compacted` to `revision`, both included.
struct Revisions {
  Revision current{1};   // the current one
  Revision compacted{};  // 0 if the store was never compacted
  bool operator==(const Revisions&) const = default;
};

// Names a lease, to which keys are tied; 0 = none.
struct LeaseId {
  std::uint64_t value = 0;
  auto operator<=>(const LeaseId&) const = default;
};

// 64-bit hash of an entry and everything before it, or of a state. Detects corruption and
// divergence; it is no defence against forgery.
struct Digest {
  std::uint64_t value = 0;
  auto operator<=>(const Digest&) const = default;
};

// Name of a server, unique in a cluster: "node0".
struct NodeId {
  std::string text;
  auto operator<=>(const NodeId&) const = default;
  bool operator==(const NodeId&) const = default;
};

// ULID made at bootstrap; servers of different clusters never talk.
struct ClusterId {
  std::string text;
  auto operator<=>(const ClusterId&) const = default;
  bool operator==(const ClusterId&) const = default;
};

// Random number of a data directory: a wiped directory is another server under an old name.
// 0 = not known yet.
struct StorageId {
  std::uint64_t value = 0;
  auto operator<=>(const StorageId&) const = default;
};

// One start of a data directory. Each is later than all before it; no two of them are the same,
// also when the directory was copied.
struct Incarnation {
  std::uint64_t value = 0;
  auto operator<=>(const Incarnation&) const = default;

  Incarnation next() const { return {value + 1}; }
};

// Starts are counted from the microseconds since 1970; this is the year 2255. Nobody believes a
// later one: nothing could ever follow it.
constexpr Incarnation incarnation_max{std::uint64_t{1} << 53};

// Names a message of a server for ever: the sender's incarnation and a counter. With the sender it
// is the `id` of messages in the event stream.
struct MessageId {
  Incarnation incarnation;
  std::uint64_t number = 0;
  auto operator<=>(const MessageId&) const = default;
};

using Duration = std::chrono::microseconds;

// Tags only: the core is told the time, it never asks.
struct MonotonicTime {
  using duration = Duration;
};

struct WallTime {
  using duration = Duration;
};

// Microseconds on a clock that never goes back; its origin has no meaning.
using Instant = std::chrono::time_point<MonotonicTime, Duration>;
// Microseconds since 1970 as this server's clock has it; may jump. No decision rests on it.
using WallInstant = std::chrono::time_point<WallTime, Duration>;

// The time at which one thing happened.
struct Timestamps {
  Instant mono;
  WallInstant wall;
};

// Hybrid logical clock (Kulkarni et al. 2014): microseconds since 1970, and a counter that orders
// what happened within the same one.
struct Hlc {
  std::int64_t us = 0;
  std::uint32_t counter = 0;
  auto operator<=>(const Hlc&) const = default;
};

}  // namespace graftd
