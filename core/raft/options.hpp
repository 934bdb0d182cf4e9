#pragma once

#include "core/types.hpp"

#include <cstdint>

namespace graftd::raft {

// The timeouts and limits of the Raft protocol. ReplicaOptions (core/replica/options.hpp) adds
// those of the key-value store. The simulator draws both from its seed.
struct Options {
  // An election timer fires after a random time between this and twice this (thesis §3.4). Also
  // how long a leader may go unheard before votes against it are given, and how long a leader
  // goes on without a quorum.
  Duration election_timeout = std::chrono::milliseconds(500);
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  // After the stream from the leader broke: campaign at a random time within this.
  Duration broken_link_delay_max = std::chrono::milliseconds(100);
  // A campaign that has neither won nor lost is tried again after a random time between one and
  // four heartbeat intervals: a vote takes a round trip and a write, not an election timeout.
  // A candidate waits longer for voters that are still writing their votes.
  // A leader whose own write takes longer than this steps down if a quorum of the others is faster.
  Duration disk_stall_timeout = std::chrono::milliseconds(1500);

  // Entries and bytes of one AppendEntries; at least one entry is always sent.
  std::uint64_t append_entries_max = 512;
  std::uint64_t append_bytes_max = 1 << 20;
  // AppendEntries under way to one peer; at the limit the leader waits for an answer.
  std::uint64_t inflight_messages_max = 64;
  std::uint64_t inflight_bytes_max = 16 << 20;

  // A snapshot is due as soon as this many bytes of entries were applied since the last one. Raft
  // also derives from it how much of the log it retains for a follower that receives a snapshot.
  std::uint64_t snapshot_bytes_max = 4 << 20;
  // Of the entries that a snapshot makes superfluous, so many are kept for followers that lag; one
  // that lags further is sent the state. At either limit the oldest go.
  std::uint64_t trailing_logs = 10240;
  std::uint64_t trailing_bytes_max = 16 << 20;

  // A learner is promoted when it has all but this many of the entries that the leader had an
  // election timeout ago.
  std::uint64_t promote_lag_max = 256;

  // A voter that has not been heard for so long is removed, when the others are a quorum without
  // it. 0: never; then people are told of it.
  Duration remove_unreachable_after{0};

  // Of this server's own chance: election timeouts.
  std::uint64_t seed = 0;
};

}  // namespace graftd::raft
