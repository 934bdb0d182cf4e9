#pragma once

#include "core/replica/base/options.hpp"
#include "viz/sim/node.hpp"

#include <array>
#include <cstdint>
#include <string>

namespace graftd::sim {

// The behavior of every network link. A packet's normal delay is uniform between delay_min and
// delay_max.
struct NetworkPlan {
  Duration delay_min{};
  Duration delay_max{};
  bool in_order = false;            // Normal packets arrive in order, as over TCP.
  std::uint64_t loss_ppm = 0;       // Packets dropped, per million.
  std::uint64_t duplicate_ppm = 0;  // Packets delivered twice, per million.
  std::uint64_t late_ppm = 0;       // Packets delayed by up to late_delay_max, per million.
  Duration late_delay_max{};
};

// The faults and operator actions that Nemesis can inject. The values index Plan::fault_weights.
enum class FaultKind : std::uint8_t {
  crash,        // Kills one node immediately.
  armed_crash,  // Makes one node crash at a random CrashPoint.
  crash_all,
  isolate,           // Cuts all links to and from one node.
  isolate_one_way,   // Cuts either the inbound or the outbound links of one node.
  partition_halves,  // Splits the nodes into two random groups.
  partition_bridge,  // Splits the nodes into two groups, but one node reaches both.
  partition_random_links,
  pause,  // Suspends one node, as SIGSTOP does.
  slow_disk,
  wall_clock_jump,
  clock_rate_change,
  link_flap,  // Reports a spurious connection change to one node.
  storm,      // Heavy loss, duplication and delay on all links.
  transfer_leadership,
  add_member,
  remove_member,
  wipe_member,  // Replaces a member's disk with an empty one.
  full_disk,
  disk_corruption,
  disk_rollback,  // Restores a member's disk from an older copy.
  forged_messages,
  slow_links,  // Adds delay to the links of one node, and limits their bandwidth.
  clean_shutdown,
  address_change,
  duplicate_id,  // A second node tries to join with a member's ID.
};

// The number of FaultKind values.
constexpr std::size_t fault_kind_count = static_cast<std::size_t>(FaultKind::duplicate_id) + 1;

// The workload that Clients generates.
struct ClientPlan {
  std::uint64_t clients = 0;  // Number of concurrent key-value clients.
  std::uint64_t keys = 0;     // Number of distinct keys for puts, gets and deletes.
  Duration think_time_max{};  // Longest pause between two operations of a client.
  Duration timeout_min{};     // Each request's timeout is drawn from this range.
  Duration timeout_max{};
  std::uint64_t get_ppm = 0;          // Gets per million gets, puts and deletes.
  std::uint64_t delete_ppm = 0;       // Deletes per million gets, puts and deletes.
  std::uint64_t local_get_ppm = 0;    // Local (possibly stale) reads per million gets.
  std::uint64_t pairs_max = 1;        // Most keys written by one put.
  std::uint64_t value_bytes_max = 0;  // Most padding bytes added to a value.
  std::uint64_t session_ppm = 0;      // Writes that use a session, per million writes.
  std::uint64_t retries_max = 0;      // Most retries of a write that uses a session.
  bool shared_session = false;        // All clients use the same session.
  std::uint64_t watchers = 0;         // Number of clients that watch keys.
  std::uint64_t lease_holders = 0;    // Number of clients that hold a lease.
  std::uint64_t auth_clients = 0;     // Number of clients that change the users and roles.
  std::uint64_t clock_drift_ppm = 0;  // Must equal Plan::clock_drift_ppm.
  std::uint64_t mvcc_ppm = 0;         // Transactions and range reads per million operations.
};

// All parameters of one run: cluster size, replica options, latencies, workload and fault mix. The
// same plan always produces the same run. random_plan() derives a plan from a seed, and callers can
// also fill one in by hand.
struct Plan {
  std::uint64_t seed = 0;             // Seeds every random choice during the run.
  std::string node_id_prefix = "n";   // Node IDs are this prefix plus the node index.
  std::size_t voters = 3;             // Initial number of voters.
  std::size_t spares = 0;             // Additional nodes that may join later.
  bool expects_progress = true;       // Fail the run if too few client writes succeed.
  bool starts_with_one_node = false;  // Bootstrap one node and join the other voters to it.
  replica::Options options;
  // Add, update, promote and remove members by their numeric IDs, as etcd's API does.
  bool uses_etcd_membership = false;
  // The quota of the first voter, or 0 for none. The other initial voters have up to twice as much,
  // and a node that joins has twice as much.
  std::uint64_t quota_bytes = 0;
  std::uint64_t disk_quota_bytes = 0;  // That of every member.
  std::uint64_t read_failure_ppm = 0;  // Failures per million loads from the disk.
  bool damages_state = false;          // Damage the memory and the files of one member at a time.
  Latencies latencies;
  NetworkPlan network;
  // The probability, per million, that a given peer is notified of the connection change when a
  // node starts or goes down.
  std::uint64_t link_notification_ppm = 700'000;
  ClientPlan clients;
  std::uint64_t clock_drift_ppm = 0;  // Largest deviation of a node's clock rate, per million.
  // Each node's wall clock starts at wall_start (since the Unix epoch) plus a random offset of up
  // to wall_spread.
  Duration wall_start = std::chrono::hours(480'000);
  Duration wall_spread = std::chrono::milliseconds(200);
  // The relative frequency of each FaultKind; 0 disables it.
  std::array<std::uint64_t, fault_kind_count> fault_weights{};
  // The range of the time between the starts of two consecutive faults.
  Duration fault_interval_min = std::chrono::milliseconds(1);
  Duration fault_interval_max{};
  // The range of the time for which a fault lasts or a crashed node stays down.
  Duration fault_duration_min = std::chrono::milliseconds(1);
  Duration fault_duration_max{};
  Duration duration{};  // Length of the fault phase, after which the cluster must recover.
};

}  // namespace graftd::sim
