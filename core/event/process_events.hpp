#pragma once

#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/entry.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Events about the node process itself, as opposed to its part in the Raft protocol.

namespace graftd::event {

// Selects which events a node records. Each level includes the levels before it.
//   off      no events
//   summary  the events that do not grow with the load: elections, membership, faults, the process
//   core     also commits and local snapshots
//   full     also every message, log entry and client request
enum class TraceLevel : std::uint8_t { off, summary, core, full };

// A named numeric setting reported in NodeStart, such as "hb", the heartbeat interval in
// microseconds.
struct Param {
  std::string name;
  std::int64_t value = 0;
};

// Event `node.start`: the node started. It reports the process, its settings and the state that was
// recovered from disk.
struct NodeStart {
  std::string version;  // The graftd version.
  std::int64_t pid = 0;
  std::string host;
  std::string boot_id;  // The machine's boot ID; with `time_ns` it identifies the monotonic clock.
  std::string time_ns;  // The ID of the Linux time namespace (not a duration).
  std::string http;     // The advertised client address.
  std::string raft;     // The advertised peer address.
  std::vector<Param> params;
  // The replica fills in the remaining fields: its trace level and the state recovered from disk.
  TraceLevel trace = TraceLevel::core;
  StorageId storage_id;
  Configuration configuration;
  Index configuration_index;
  Term restored_term;
  std::optional<NodeId> restored_vote;
  Position restored_last;      // The last log entry on disk.
  Position restored_snapshot;  // The last entry that the snapshot includes.
};

// Event `node.stop`: the node is shutting down. A node that is killed does not emit it.
struct NodeStop {
  std::string reason;  // "asked" for a requested shutdown, or "failed".
  std::string error;   // An error message, or empty.
};

// Event `node.stat`: a node's resource use and Raft state, sampled once per second.
struct NodeStat {
  std::int64_t rss_bytes = 0;        // Resident memory.
  double cpu_percent = 0;            // Percent of one core since the previous sample.
  std::uint64_t events_queued = 0;   // Events that are waiting to be delivered.
  std::uint64_t events_dropped = 0;  // Events dropped since the node started.
  std::int64_t sync_us_max = 0;  // The slowest log write, with fsync, since the previous sample.
  // The latest health report at the time of the event, as a JSON object, or empty.
  // append_json_line() omits it, and node::append_event_with_report() adds its fields.
  std::string report;
  bool has_names = false;  // `report` can name clients and prefixes.
  // The replica fills in the remaining fields.
  Index commit;
  Index last;  // The index of the last log entry.
  Index applied;
  Digest log_hash;                              // The log hash of the last entry.
  std::optional<Digest> state_hash = Digest{};  // nullopt while the state awaits its repair.
  std::uint64_t log_bytes = 0;                  // The size of the Raft log.
  std::uint64_t keys = 0;                       // The number of keys in the store.
  // The current leader, if known. With `leader_us` and `voters`, it informs consumers that
  // connected after the election.
  std::optional<NodeId> leader;
  std::int64_t leader_us = 0;  // How long this node has known `leader` in this term.
  std::vector<NodeId> voters;
};

// Event `node.stall`: the process has just resumed after not running for `us` microseconds, because
// it was paused or starved of CPU.
struct NodeStall {
  std::int64_t us = 0;
};

// Event `trace.gap`: the node dropped its events with `from` <= seq <= `to`, so consumers should
// not wait for them.
struct TraceGap {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::string reason;
};

// The stable codes of the log lines that programs act on.
namespace log_codes {
constexpr std::string_view damaged = "damaged";  // The member's state is damaged or was outvoted.
constexpr std::string_view repaired = "repaired";
constexpr std::string_view clock_ahead = "clock-ahead";
}  // namespace log_codes

// Event `log`: a human-readable log message.
struct LogLine {
  std::string level;   // The severity: trace, debug, info, warn or error.
  std::string module;  // The emitting component, for example "raft" or "store".
  std::string message;
  std::vector<std::pair<std::string, std::string>> fields;  // Details, as names and values.
  std::string_view code{};                                  // One of log_codes, or empty.
};

}  // namespace graftd::event
