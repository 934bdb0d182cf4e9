#pragma once

#include "core/base/types.hpp"
#include "core/event/process_events.hpp"
#include "core/raft/options.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace graftd::replica {

// The highest Options::request_bytes_max, and the size limit of the auth state. Whatever is stored
// therefore fits into a snapshot chunk and a backup chunk, even after the option is lowered.
constexpr std::uint64_t request_bytes_ceiling = 16 << 20;

// The setting through which the operator changes a limit on requests.
struct LimitSetting {
  std::string_view name;  // Must be static.
  std::uint64_t ceiling;  // The highest value that the setting accepts.

  // Returns the advice for a request that is too large while the setting has `value`.
  std::string advice(std::uint64_t value) const {
    return value < ceiling
               ? "raise " + std::string(name) + " (at most " + std::to_string(ceiling) + ")"
               : "send smaller requests, because no higher limit is supported";
  }
};

struct LimitSettings {
  LimitSetting request_bytes_max{"-request-bytes-max", request_bytes_ceiling};
  LimitSetting txn_ops_max{"-txn-ops-max", 100'000};
  LimitSetting nested_ops_max{"-nested-ops-max", 150'000};
};

// All settings of a replica: Raft's own, and the limits on requests, snapshots and the store.
struct Options : raft::Options {
  // The leader delays client writes while this many bytes are appended but not committed.
  std::uint64_t uncommitted_bytes_max = 16 << 20;
  // The limit on the applied entries that no snapshot on disk includes yet. Client writes are
  // slowed from a quarter of this size on (core/replica/writes/write_throttle.hpp).
  std::uint64_t unsaved_bytes_max = 64 << 20;
  // Bytes of the data directory's file system that are reserved for votes, for entries that other
  // members commit, and for deletes and compactions. With less free space, a leader transfers
  // leadership and rejects new data with `no_space` until an eighth more is free. Room to delete
  // all keys is reserved in addition.
  std::uint64_t disk_reserve = 64 << 20;

  // Limits on pending requests, local and forwarded. Further requests are rejected with `busy`.
  std::uint64_t pending_requests_max = 8192;
  std::uint64_t pending_bytes_max = 64 << 20;

  // Once per interval, the replica takes a snapshot if at least `snapshot_threshold` entries were
  // applied since the last one. See also raft::Options::snapshot_bytes_max.
  Duration snapshot_interval = std::chrono::seconds(120);
  std::uint64_t snapshot_threshold = 8192;
  // The size of a snapshot chunk that is sent to a follower. A single larger key is sent anyway.
  std::uint64_t snapshot_chunk_bytes_max = 512 << 10;
  // The number of chunks that may be sent to a follower but not be durable there yet.
  std::uint64_t snapshot_window_chunks = 16;
  // A member loads and receives no snapshot that needs more memory than this; see kv::Cost::memory.
  std::uint64_t store_memory_max = UINT64_MAX;

  // Limits on client sessions (core/kv/sessions.hpp). The leader's values are stored in each entry,
  // so they apply on all members. At the limit, the session that has been idle longest expires.
  std::uint64_t sessions_max = 4096;
  Duration session_ttl = std::chrono::hours(1);

  // Automatic compaction of the MVCC history (core/kv/mvcc/history.hpp) keeps the revisions of this
  // period, or else this many revisions. At most one is not 0; with both 0 it is off. The default
  // is longer than the ten minutes for which kube-apiserver expects a revision to be readable.
  Duration history_retention = std::chrono::minutes(15);
  std::uint64_t history_revisions = 0;
  // If not 0, automatic compaction runs only once per this period, as in etcd.
  Duration compaction_interval{};

  // A long read yields after this much work (see kv::WorkBudget), which must be at least 1. The
  // next slice is due after the pause, which only the simulator lengthens.
  std::uint64_t read_slice_work = 10'000;
  Duration read_slice_pause{};

  // A request that exceeds one of these limits is rejected with `bad_request`.
  // Here, request_bytes_max applies to each key with its value. The APIs apply it to whole
  // requests.
  std::uint64_t request_bytes_max = 3 << 19;
  std::uint64_t txn_ops_max = 1000;  // Pairs of a put; comparisons and operations of a transaction.
  // The comparisons and operations of all transactions that are nested in one transaction.
  std::uint64_t nested_ops_max = 100'000;
  LimitSettings limit_settings{};

  // The work that one step may spend on applying entries, in the units of kv::WorkBudget. The
  // default takes a millisecond or two. Members may use different values.
  std::uint64_t apply_slice_work = 32'768;
  // The time after which unfinished work continues. Other inputs get their turn even if it is 0,
  // except in the simulator, where a step takes no time.
  Duration apply_slice_pause{};

  // The rules for kv::MemberChangeRequest, as etcd's --max-learners and --strict-reconfig-check.
  std::uint64_t learners_max = 1;
  bool strict_reconfig_check = true;

  // How often the leader compares the states of the members (core/integrity). 0 leaves those
  // messages out of a simulation that is only about Raft.
  Duration state_check_interval{};
  // Selects the events that the replica emits.
  event::TraceLevel trace = event::TraceLevel::core;
  // Omits idle heartbeats, and lowers a full trace to `core` if the cluster has users; see
  // auto_trace.hpp.
  bool is_trace_automatic = false;
};

}  // namespace graftd::replica
