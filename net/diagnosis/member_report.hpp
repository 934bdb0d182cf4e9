#pragma once

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The health report: the metrics that a graftd member measures once per second. The member
// publishes the report in `GET /v1/status` and in its `node.stat` events.
// docs/reference/events.md lists the JSON fields.

namespace graftd::diagnosis {

// The number of seconds that the latency metrics of a report cover.
inline constexpr std::size_t latency_window_seconds = 5;
// A log write that takes at least this long counts toward MemberReport::fsync_slow_us.
inline constexpr std::int64_t slow_fsync_us = 100'000;
// The period that MemberReport::elections covers.
inline constexpr std::int64_t election_window_us = 300'000'000;
// How long a member keeps reporting its latest pause.
inline constexpr std::int64_t pause_window_us = 60'000'000;
// The number of seconds that the metrics of packet loss cover.
inline constexpr std::size_t loss_window_seconds = 30;
// The number of seconds that the metrics of CPU starvation cover, and the share of one of them that
// makes it count toward MemberReport::starved_seconds.
inline constexpr std::size_t starvation_window_seconds = 10;
inline constexpr std::int64_t starved_percent_min = 25;
// The most peers in a report.
inline constexpr std::size_t report_peers_max = 32;
// The most failing clients in a report.
inline constexpr std::size_t report_failures_max = 12;

// One member's measurements of another member.
struct PeerMetrics {
  std::string id;
  std::int64_t silent_us = 0;            // The time since anything arrived from the peer.
  std::optional<std::int64_t> rtt_us{};  // nullopt without a recent reply to a probe.
  // The number of committed entries that the peer lacks. Only the leader reports it, once the
  // peer has acknowledged an entry.
  std::optional<std::int64_t> lag{};
  std::int64_t lag_us = 0;  // How long the peer, while reachable, has lacked the oldest of them.
  bool shut_down = false;   // The peer announced a clean shutdown and has not returned.
  bool rejected = false;    // `error` is a rejected TLS or peer handshake.
  std::string error{};      // Why connecting to the peer fails; may be empty.
  // The losses on the way to the peer within the loss window; see peers::LinkLosses.
  std::int64_t lossy_seconds = 0;
  std::int64_t retransmissions = 0;
  std::int64_t black_holes = 0;
  bool operator==(const PeerMetrics&) const = default;
};

// The clients and key prefixes that the metrics of a report refer to, ready for display. Only
// administrators may see them. A name is empty if it is unknown or withheld.
struct ReportedNames {
  std::string busy_client{};
  std::string busy_prefix{};
  std::string stalled_client{};
  std::string stalled_prefix{};
  std::string lease_client{};
  std::string largest_prefix{};
  bool operator==(const ReportedNames&) const = default;
};

// A client that keeps receiving errors with one code; see net::ErrorTable.
struct ClientFailure {
  std::string code{};
  std::int64_t count = 0;          // In the last minute.
  std::int64_t other_clients = 0;  // Those that also keep receiving this code.
  // These are like ReportedNames. The last two describe the latest error.
  std::string client{};
  std::string request{};
  std::string message{};
  bool operator==(const ClientFailure&) const = default;
};

// One health report. An optional metric is nullopt if there was nothing to measure.
struct MemberReport {
  std::string id;
  std::string role{};  // "leader", "follower", "learner", "candidate" or "pre-candidate".
  std::string version{};
  bool uses_etcd_flags = false;      // The member runs as `graftd etcd`.
  std::int64_t time_us = 0;          // The member's wall clock.
  std::int64_t clock_offset_us = 0;  // How far that clock is ahead of the members' median clock.
  std::int64_t running_us = 0;       // The time since the process started or last resumed.
  std::int64_t pause_us = 0;         // The length of the latest pause, or 0.
  std::int64_t pause_age_us = 0;     // The time since that pause ended.
  std::int64_t elections = 0;        // Leader changes, not counting leadership transfers.
  std::int64_t starved_percent = 0;  // The share of the time in which the process could not run.
  std::int64_t starved_seconds = 0;

  std::int64_t fsyncs = 0;  // The number of completed log writes.
  std::optional<std::int64_t> fsync_p50_us{};
  std::optional<std::int64_t> fsync_p99_us{};  // Includes a slow write that is in progress.
  std::int64_t fsync_slow_us = 0;              // The total duration of the completed slow writes.
  std::int64_t fsync_pending_us = 0;           // The age of the write in progress, or 0.

  std::optional<std::int64_t> rtt_us{};  // The median round-trip time to the peers.
  std::int64_t requests = 0;             // Client reads and writes per second.
  std::optional<std::int64_t> request_p99_us{};
  // How many of the last five periods of 4 s were dominated by slow requests; see net::Activity.
  std::int64_t slow_periods = 0;
  std::int64_t slow_requests = 0;  // In those periods.
  std::int64_t slow_mean_us = 0;
  std::string slow_stage{};  // Where they spent the most time, such as "disk".

  // The share of the time that one client's large requests have taken for at least 12 s.
  std::int64_t busy_percent = 0;
  std::int64_t busy_bytes_per_second = 0;
  std::int64_t watch_stall_us = 0;  // The longest time that a client has left events unread.
  std::int64_t watch_lag = 0;       // The revisions that this client is behind.
  std::int64_t leases = 0;
  std::int64_t empty_leases = 0;  // Leases without keys.
  std::int64_t lease_growth = 0;  // The increase of `leases` in the last minute.
  std::int64_t lease_grants = 0;  // The most that one client was granted here in that time.

  std::int64_t db_bytes = 0;  // Live data and history, as counted against the quota.
  // The quota, or 0 if there is none, and what counts toward it when a write is checked. Only a
  // strict quota counts history. If a strict quota's limit on memory is closer, they refer to that.
  std::int64_t quota_bytes = 0;
  std::int64_t live_bytes = 0;
  std::int64_t history_bytes = 0;
  bool is_quota_strict = false;
  bool is_memory_scarcer = false;
  std::int64_t largest_prefix_percent = 0;  // Its share of the data; 0 while there is room.
  std::string quota_member{};  // The member with the smallest quota, which applies to all.
  std::string alarm{};         // The NOSPACE alarm: "automatic", "strict", "manual" or empty.

  bool disk_full = false;  // The free space is below the reserve.
  std::optional<std::int64_t> disk_free_bytes{};
  std::int64_t disk_reserve_bytes = 0;
  // The rate at which the free space has steadily fallen for the last 15 s.
  std::int64_t disk_fill_bytes_per_second = 0;

  std::optional<std::int64_t> cert_expires_us{};  // The end of the validity of tls.crt.
  std::optional<std::int64_t> ca_expires_us{};    // The same for the last CA in ca.crt to expire.
  std::vector<PeerMetrics> peers{};
  std::vector<ClientFailure> failures{};
  ReportedNames names{};
  bool operator==(const MemberReport&) const = default;

  // Returns the time of the report on the members' median clock, which makes the reports of
  // different members comparable despite clock skew.
  std::int64_t cluster_time_us() const { return time_us - clock_offset_us; }

  // Clears what only administrators may see.
  void withhold_names();

  // Returns the metrics for `peer`, or null if the report has none.
  const PeerMetrics* find_peer(const std::string& peer) const;
};

// Serializes `report` as a JSON object in printable ASCII. Shortens long strings, and omits the
// last failures and peers if the result would exceed about 8 KiB.
std::string encode_report(const MemberReport& report);

// Reads the output of encode_report() from untrusted JSON, which may have additional fields.
// Returns nullopt if the ID or the time is missing. Other invalid fields keep their defaults.
std::optional<MemberReport> parse_report(const boost::json::object& object);

}  // namespace graftd::diagnosis
