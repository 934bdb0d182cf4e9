#pragma once

#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// Events of the process that a server is, whatever it does in the cluster.

namespace graftd::event {

// off: nothing. news: what a node tells people, leaders, members and errors. core: roles, votes,
// membership, commits, faults. full: every message and entry.
enum class TraceLevel : std::uint8_t { off, operator_log, core, full };

struct Param {
  std::string name;
  std::int64_t value = 0;
};

struct NodeStart {
  std::string version;
  std::int64_t pid = 0;
  std::string host;
  std::string boot_id;  // of the machine: same id, same monotonic clock
  std::string time_ns;  // of the Linux time namespace
  std::string http;
  std::string raft;
  std::vector<Param> params;
  // Filled in by the replica: what is told, and what was found on the disk.
  TraceLevel trace = TraceLevel::core;
  StorageId storage_id;
  Configuration configuration;
  Index configuration_index;
  Term restored_term;
  std::optional<NodeId> restored_vote;
  Position restored_last;
  Position restored_snapshot;
};

struct NodeStop {
  std::string reason;
  std::string error;
};

struct NodeStat {
  std::int64_t rss_bytes = 0;
  double cpu_percent = 0;
  std::uint64_t events_queued = 0;
  std::uint64_t events_dropped = 0;
  std::int64_t sync_us_max = 0;
  // Filled in by the replica.
  Index commit;
  Index last;
  Index applied;
  Digest log_hash;
  Digest state_hash;
  std::uint64_t log_bytes = 0;
  std::uint64_t keys = 0;
  // For who listens only since a moment ago: whom it has followed, in this term, for so long.
  std::optional<NodeId> leader;
  std::int64_t leader_us = 0;
  std::vector<NodeId> voters;
};

// Its process did not run for so long until now, though there was something to do: it was stopped,
// or got no time.
struct NodeStall {
  std::int64_t us = 0;
};

// Events that the emitter had to drop: none of this node with from <= seq <= to will come.
struct TraceGap {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::string reason;
};

// Free text, as a log line: for people.
struct LogLine {
  std::string level;   // trace, debug, info, warn, error
  std::string module;  // node, store, http, net, raft, chaos
  std::string message;
  std::vector<std::pair<std::string, std::string>> fields;
};

}  // namespace graftd::event
