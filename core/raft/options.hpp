#pragma once

#include "core/base/types.hpp"
#include "core/raft/rules.hpp"

#include <cstdint>

namespace graftd::raft {

// The write rate of a server that needs no backpressure. See Raft::set_write_rate().
constexpr std::uint64_t unlimited_rate = ~std::uint64_t{0};

// The timeouts and limits of the Raft protocol. replica::Options (core/replica/base/options.hpp)
// adds those of the key-value store. The simulator draws both from its seed.
struct Options {
  // The election timer fires after a random time between this and twice this (thesis §3.4). A
  // follower rejects vote requests for this long after its last contact with the leader, and a
  // leader steps down if a quorum has not replied for this long.
  Duration election_timeout = std::chrono::milliseconds(500);
  // The time between the leader's heartbeats. An undecided election is retried after a random one
  // to four heartbeat intervals, because a vote takes only a round trip and a disk write. A
  // candidate waits longer for voters that are still writing their votes.
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  // When the connection from the leader breaks, a follower starts a pre-vote after a random delay
  // of at most this, instead of waiting for the election timeout.
  Duration broken_link_delay_max = std::chrono::milliseconds(100);
  // A leader whose own log write takes longer than this steps down if a quorum of the other voters
  // has faster disks.
  Duration disk_stall_timeout = std::chrono::milliseconds(1500);

  // The maximum number of entries and of bytes in one AppendEntries request. A single entry that
  // exceeds the byte limit is sent anyway.
  std::uint64_t append_entries_max = 512;
  std::uint64_t append_bytes_max = 1 << 20;
  // The pipelining window: the maximum number and total size of unacknowledged AppendEntries
  // requests per follower. At either limit the leader waits for a reply.
  std::uint64_t inflight_messages_max = 64;
  std::uint64_t inflight_bytes_max = 16 << 20;

  // A snapshot is due as soon as this many bytes of entries were applied since the last one. Raft
  // also derives from it how much of the log it retains for a follower that receives a snapshot.
  std::uint64_t snapshot_bytes_max = 4 << 20;
  // The maximum number and total size of entries that stay in the log although a snapshot includes
  // them, so that lagging followers can catch up. A follower that lags further is sent a snapshot.
  std::uint64_t trailing_logs = 10240;
  std::uint64_t trailing_bytes_max = 16 << 20;

  // A learner can be promoted when it lacks at most this many of the entries that the leader had
  // one to two election timeouts ago.
  std::uint64_t promote_lag_max = 256;

  // The leader removes a voter that has not replied for this long, provided that a quorum of the
  // remaining voters is reachable. If 0, voters are never removed automatically, and the leader
  // logs an error after ten minutes instead.
  Duration remove_unreachable_after{0};

  // The seed for the randomized election timeouts. It is combined with the node ID and the
  // incarnation, so all servers may use the same value.
  std::uint64_t seed = 0;

  // Never null. Only the lessons set this; see Rules.
  const Rules* rules = &paper_rules;

  // Returns the size up to which the log is kept for a follower that is slow, has been away
  // briefly, or is receiving a snapshot.
  std::uint64_t follower_log_bytes_max() const {
    return 10 * (snapshot_bytes_max + trailing_bytes_max);
  }
};

}  // namespace graftd::raft
