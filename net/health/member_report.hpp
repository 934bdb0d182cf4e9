#pragma once

#include "core/cluster/dial_error.hpp"
#include "core/cluster/service_state.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The health report: the metrics that a graftd member measures once per second. The member
// publishes the report in `GET /v1/status` and in its `node.stat` events, and also as soon as its
// role, leader, peers, alarms or injected faults change.
// member_report.cpp names the JSON fields.

namespace graftd::health {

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
// The period that MemberReport::restarts covers. Kubernetes waits up to 5 minutes between restarts.
inline constexpr std::int64_t restart_window_us = 1'200'000'000;
// The share of a limit from which it is nearly reached.
inline constexpr std::int64_t nearly_full_percent = 80;
// The most items in each list of a report.
inline constexpr std::size_t report_items_max = 32;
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
  DialError error_code = DialError::none;
  // The losses on the way to the peer within the loss window; see peers::LinkLosses.
  std::int64_t lossy_seconds = 0;
  std::int64_t retransmissions = 0;
  std::int64_t black_holes = 0;
  std::int64_t error_us = 0;  // How long connecting has been failing.
  // Nothing has arrived since connecting failed, or the peer does not respond to this leader.
  bool lost = false;
  bool is_learner = false;
  std::string address{};  // For clients.
  // The shortest round trip of the last three reports, which one late reply cannot raise.
  std::optional<std::int64_t> rtt_min_us{};
  bool operator==(const PeerMetrics&) const = default;
};

// A fault that the member injects into its own peer messages; see peers::LinkFault.
struct InjectedFault {
  std::string peer;  // "*" for all peers.
  bool is_outgoing = false;
  bool is_incoming = false;
  std::string rpc{};          // "append" or "vote" if it affects only those messages.
  std::int64_t delay_us = 0;  // Including the jitter.
  bool has_jitter = false;
  std::int64_t loss_percent = 0;
  bool has_ended = false;  // It ended so recently that the measurements may still show it.
  bool operator==(const InjectedFault&) const = default;

  bool affects(const std::string& id) const { return peer == "*" || peer == id; }

  bool is_partition() const { return loss_percent >= 100 && rpc.empty(); }

  // Returns the time that the fault adds to a request and its reply.
  std::int64_t round_trip_us() const {
    return is_outgoing && is_incoming ? 2 * delay_us : delay_us;
  }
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
  std::string incident{};  // What was damaged or differed, which may name keys.
  bool operator==(const ReportedNames&) const = default;
};

// A client that keeps receiving errors with one code; see net::ErrorTable.
struct ClientFailure {
  std::string code{};
  std::int64_t count = 0;          // In the last minute.
  std::int64_t other_clients = 0;  // Those that also keep receiving this code.
  // These are like ReportedNames, except for a message that cannot quote the client. The last two
  // describe the latest error.
  std::string client{};
  std::string request{};
  std::string message{};
  bool operator==(const ClientFailure&) const = default;
};

// A member that was added to the configuration and has never joined.
struct UnstartedPeer {
  std::string id;  // Its name or, if it has none yet, its numeric ID in hexadecimal.
  std::string peer_url{};
  bool is_learner = false;
  std::int64_t waiting_us = 0;  // For how long the reporting process has known of it.
  bool operator==(const UnstartedPeer&) const = default;
};

// How much of one limit is in use.
struct LimitUse {
  std::string name;  // The `queue` label of the graftd_queue_* metrics.
  bool is_bytes = false;
  std::int64_t used = 0;
  std::int64_t limit = 0;
  std::string what{};                  // The words that follow "the limit on".
  std::string setting{};               // What raises the limit; empty if it is fixed.
  std::int64_t full_seconds = 0;       // In how many of the last 10 it was nearly reached.
  std::int64_t growth_per_minute = 0;  // The rate that has held throughout the last 30 s.
  std::string consumer{};              // The largest one, if known. It is like ReportedNames.
  bool operator==(const LimitUse&) const = default;
};

// A warning or error that the member keeps logging; see logging::RecurringWarnings.
struct RepeatedWarning {
  std::string message;
  std::int64_t duration_us = 0;
  std::string fields{};  // Of the latest line. They are like ReportedNames.
  bool operator==(const RepeatedWarning&) const = default;
};

// The state of the NOSPACE alarm.
enum class SpaceAlarm : std::uint8_t {
  none,
  automatic,  // The alarm ends by itself once there is room.
  strict,     // The quota is strict, so the alarm lasts until an operator disarms it.
  manual,     // An operator has raised it.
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

  std::string cluster{};
  std::string foreign_peers{};  // The peers' addresses that lead to another cluster, for display.
  std::int64_t term = 0;
  std::string leader{};   // Empty if the member is not in contact with a leader.
  std::string address{};  // For clients.
  Service service{};
  bool is_rolled_back = false;  // Its directory is an older copy, and it awaits readmission.
  bool is_majority_rolled_back = false;  // The member has found too few intact voters.
  std::int64_t stalled_us = 0;  // How long its log has had entries of which none was applied.
  std::string settings{};       // "name=value ..." for those that all members should share.
  std::optional<std::int64_t> uptime_us{};
  std::int64_t restarts = 0;
  std::int64_t restart_gap_us = 0;  // The longest time between two of those restarts.
  std::string last_exit{};          // How the previous process ended, such as "was killed".
  std::string earlier_exit{};       // How one before it ended, if that differs.
  bool was_exit_clean = false;

  std::optional<std::int64_t> leaderless_us{};  // How long the member has run without a leader.
  std::int64_t election_timeout_us = 500'000;
  std::int64_t apply_wait_us = 0;                 // See ServiceFacts.
  std::optional<std::int64_t> join_stalled_us{};  // How long a joining member has come no closer.
  std::vector<InjectedFault> faults{};
  // A `tc netem` delay that has cut the member off, until its peers have had time to reconnect.
  std::optional<std::int64_t> netem_delay_us{};
  std::string netem_device{};

  // See IntegrityStatus. An age is nullopt if that has not happened.
  std::optional<std::int64_t> agreed_age_us{};
  std::optional<std::int64_t> scrubbed_age_us{};
  std::optional<std::int64_t> incident_age_us{};
  std::optional<std::int64_t> repaired_age_us{};
  std::string exposure{};
  std::int64_t repairs = 0;
  std::string disputed_with{};  // A list for display.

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
  SpaceAlarm alarm = SpaceAlarm::none;

  bool disk_full = false;  // The free space is below the reserve.
  std::optional<std::int64_t> disk_free_bytes{};
  std::int64_t disk_reserve_bytes = 0;
  // The rate at which the free space has steadily fallen for the last 15 s.
  std::int64_t disk_fill_bytes_per_second = 0;

  std::optional<std::int64_t> cert_expires_us{};  // The end of the validity of tls.crt.
  std::optional<std::int64_t> ca_expires_us{};    // The same for the last CA in ca.crt to expire.
  // When their renewals are overdue.
  std::optional<std::int64_t> cert_overdue_us{};
  std::optional<std::int64_t> ca_overdue_us{};
  std::vector<PeerMetrics> peers{};
  std::vector<ClientFailure> failures{};
  std::vector<UnstartedPeer> unstarted{};
  std::vector<LimitUse> limits{};  // Only those that were nearly reached or are running out.
  std::vector<RepeatedWarning> warnings{};
  ReportedNames names{};
  // When the report was made, on the clock of the observer, and whether a log shipper delivered it.
  // The observer sets both; they are not encoded.
  std::int64_t observed_us = 0;
  bool is_shipped = false;
  bool is_public = false;  // See report_in_health(). It is not encoded either.
  bool operator==(const MemberReport&) const = default;

  // Returns the time of the report on the members' median clock.
  std::int64_t cluster_time_us() const { return time_us - clock_offset_us; }

  // Returns the time until the certificate or its CA expires, or nullopt without a certificate.
  std::optional<std::int64_t> certificate_left_us() const;

  // Returns true if the member's own configuration lists it as a voter.
  bool is_voter() const;

  // Returns false while the sizes and counts of the member's store may be incomplete.
  bool knows_its_data() const;

  // Clears what only administrators may see.
  void withhold_names();

  // Returns the metrics for `peer`, or null if the report has none.
  const PeerMetrics* find_peer(const std::string& peer) const;
};

// Serializes `report` as a JSON object in printable ASCII. Shortens long strings, and omits the
// items of lists that would take the result beyond 12 KiB.
std::string encode_report(const MemberReport& report);

// Reads the output of encode_report() from untrusted JSON, which may have additional fields.
// Returns nullopt if the ID or the time is missing. Other invalid fields keep their defaults.
std::optional<MemberReport> parse_report(const boost::json::object& object);

// Return the report in a `node.stat` event, or in the response to `GET /v1/status`, if there is
// one.
std::optional<MemberReport> report_in_event(std::string_view line);
std::optional<MemberReport> report_in_status(const boost::json::object& status);

// The request that a member answers at once, without credentials, a quorum or an open store.
inline constexpr const char* public_health_target = "/health?verbose&serializable=true";

// Turns the body of the response to that request, whatever its HTTP status, into a public report,
// which has only `id`, the member's states, and `now_us` as both of its times. `id` is the member's
// address if its name is unknown. Returns nullopt if the body lists no states, or if the most
// important one is unknown.
std::optional<MemberReport> report_in_health(std::string_view body,
                                             std::string id,
                                             std::int64_t now_us);

}  // namespace graftd::health
