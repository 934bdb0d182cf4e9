#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace graftd::sim {

// What a run must come across now and then: a simulator that never truncates a log tests nothing.
enum class Counter : std::uint8_t {
  events,
  messages,
  messages_lost,
  messages_duplicated,
  messages_delayed,
  messages_partitioned,
  wrong_storage_id,
  elections,
  pre_votes_rejected,
  votes_granted,
  votes_rejected,
  votes_rejected_leader_alive,
  leader_stepped_down,
  quorum_lost,
  disk_stalled,
  commits,
  entries_applied,
  truncations,
  earlier_term_commits,  // a commit that took entries of an earlier term with it
  configurations_appended,
  configurations_committed,
  configurations_rolled_back,
  transfers,
  transfers_aborted,
  crashes,
  crashes_in_batch,
  restarts,
  wipes,
  disk_rollbacks,
  forged_messages,
  address_changes,
  peer_address_unknown,
  duplicate_ids_rejected,
  node_ids_taken_over,
  pauses,
  partitions,
  storms,
  slow_disks,
  clock_changes,
  link_notifications,
  requests,
  responses,
  write_responses,
  read_responses,
  error_responses,
  unknown_outcomes,
  requests_lost_in_crash,
  requests_forwarded,
  joins,
  removals,
  session_writes,
  session_retries,
  session_duplicates_acknowledged,
  session_conflicts,
  txns_succeeded,
  txns_failed,
  range_responses,
  compacted_errors,
  watch_events,
  leases_renewed,
  leases_expired,
  snapshots,
  compactions,
  snapshot_chunks_sent,
  snapshots_installed,
  full_disks,
  no_space_retries,
  // Only with real storage.
  crashes_during_write,
  torn_files,
  unreported_writes,
  interrupted_starts,
  clean_shutdowns,
  disk_error_exits,
  corruptions,
  harmless_corruptions,  // where nothing was
};

constexpr std::size_t counter_count = static_cast<std::size_t>(Counter::harmless_corruptions) + 1;
constexpr std::size_t counter_count_without_storage =
    static_cast<std::size_t>(Counter::no_space_retries) + 1;

std::string_view name_of(Counter counter);

class Coverage {
 public:
  void add(Counter counter, std::uint64_t amount = 1) {
    values_[static_cast<std::size_t>(counter)] += amount;
  }

  std::uint64_t get(Counter counter) const { return values_[static_cast<std::size_t>(counter)]; }

  void merge(const Coverage& other) {
    for (std::size_t i = 0; i < counter_count; ++i) {
      values_[i] += other.values_[i];
    }
  }

 private:
  std::array<std::uint64_t, counter_count> values_{};
};

}  // namespace graftd::sim
