#pragma once

#include "cmd/sim/node.hpp"
#include "core/replica/options.hpp"

#include <array>
#include <cstdint>
#include <string>

namespace graftd::sim {

struct NetworkPlan {
  Duration delay_min{};
  Duration delay_max{};
  bool in_order = false;  // as a stream delivers
  // Per million messages.
  std::uint64_t loss_ppm = 0;
  std::uint64_t duplicate_ppm = 0;
  std::uint64_t late_ppm = 0;  // arrives after up to late_max: long after it made sense
  Duration late_delay_max{};
};

enum class FaultKind : std::uint8_t {
  crash,
  armed_crash,
  crash_all,
  isolate,
  isolate_one_way,
  partition_halves,
  partition_bridge,
  partition_random_links,
  pause,
  slow_disk,
  wall_clock_jump,
  clock_rate_change,
  link_flap,
  storm,  // loss, copies and delays on all links for a while
  transfer_leadership,
  add_member,
  remove_member,
  wipe_member,
  full_disk,
  disk_corruption,
  disk_rollback,
  forged_messages,
  clean_shutdown,
  address_change,
  duplicate_id,
};

constexpr std::size_t fault_kind_count = 25;

struct ClientPlan {
  std::uint64_t clients = 0;
  std::uint64_t keys = 0;
  Duration think_time_max{};
  Duration timeout_min{};
  Duration timeout_max{};
  std::uint64_t get_ppm = 0;  // per million operations
  std::uint64_t delete_ppm = 0;
  std::uint64_t local_get_ppm = 0;
  std::uint64_t pairs_max = 1;
  std::uint64_t value_bytes_max = 0;
  std::uint64_t session_ppm = 0;  // per million writes
  std::uint64_t retries_max = 0;  // of a write in a session
  bool shared_session = false;    // that all clients share
  std::uint64_t watchers = 0;
  std::uint64_t lease_holders = 0;    // of leases
  std::uint64_t clock_drift_ppm = 0;  // as the plan's
  std::uint64_t mvcc_ppm = 0;         // per million operations: transactions and listings
};

// Everything that a seed decides before a run begins. Each kind of fault is left out of about half
// of all plans, so that every combination comes up.
struct Plan {
  std::uint64_t seed = 0;
  std::string node_id_prefix = "n";   // the servers: n0, n1, ...
  std::size_t voters = 3;             // at the start
  std::size_t spares = 0;             // servers that may join later
  bool expects_progress = true;       // a run in which clients get no answers proves nothing
  bool starts_with_one_node = false;  // begins as a cluster of one that the others join
  replica::Options options;
  Latencies latencies;
  NetworkPlan network;
  // Per million ends and starts of a server: a peer notices at once that a connection broke or
  // came.
  std::uint64_t link_notification_ppm = 700'000;
  ClientPlan clients;
  std::uint64_t clock_drift_ppm = 0;  // parts per million
  // Wall clocks begin at this time, or up to so much later.
  Duration wall_start = std::chrono::hours(480'000);
  Duration wall_spread = std::chrono::milliseconds(200);
  std::array<std::uint64_t, fault_kind_count> fault_weights{};
  // Between the beginnings of two faults.
  Duration fault_interval_min = std::chrono::milliseconds(1);
  Duration fault_interval_max{};
  Duration fault_duration_min = std::chrono::milliseconds(1);
  Duration fault_duration_max{};
  Duration duration{};  // faults stop then; the cluster has to recover after it
};

Plan random_plan(std::uint64_t seed, Duration duration);
// Three healthy servers, and strangers who talk to them all the time.
Plan random_forgery_plan(std::uint64_t seed, Duration duration);

// The longest time between a leader's end and the campaign of a server that has noticed, on the
// slowest clock.
Duration election_time_max(const Plan& plan);

}  // namespace graftd::sim
