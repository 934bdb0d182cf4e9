#pragma once

#include "core/kv/snapshot.hpp"
#include "core/kv/snapshot_reader.hpp"
#include "store/database_file.hpp"
#include "store/log/log.hpp"
#include "store/state/recovery.hpp"
#include "store/state/state.hpp"
#include "store/state/tables.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

// Shared fixtures for the state store tests.

namespace graftd::test {

// An in-memory state machine with sessions. It produces the writes for a StateStore under test, and
// is the expected result of recovery.
struct SourceState {
  kv::StateMachine state;
  kv::Sessions sessions;
  std::map<std::string, std::string> session_ids;  // By client.
  std::uint64_t index = 0;

  void apply(const kv::Command& command) { state.apply({++index}, kv::encode_command(command)); }

  void put(const std::string& key, const std::string& value) { apply(kv::Put{{{key, value}}}); }

  // Registers a put with the sessions at the next index. Does not apply it to the state machine.
  // The first put of a client opens its session, at an index of its own.
  kv::Sessions::CheckResult put_in_session(std::uint64_t sequence,
                                           const std::string& client = "client",
                                           std::uint64_t sessions_max = 10) {
    const kv::SessionStamp stamp{.time_us = 1, .ttl_us = 1'000'000, .sessions_max = sessions_max};
    if (!session_ids.contains(client)) {
      sessions.open({++index}, {client, stamp});
      session_ids[client] = kv::session_id(client, {index});
    }
    return sessions.register_write({++index},
                                   {{session_ids[client], sequence}, stamp, kv::Put{{{"k", "v"}}}});
  }

  // Returns snapshot metadata for the current index, with a made-up term and log hash.
  kv::SnapshotMetadata metadata() const {
    kv::SnapshotMetadata metadata{.position = {{index}, {2}, {index * 7}},
                                  .configuration_index = {1},
                                  .configuration = {.members = {}, .version = cluster_version_max},
                                  .state_hash = kv::compute_state_hash(state, sessions),
                                  .revisions = state.revisions()};
    metadata.configuration.members[node0] = {.role = MemberRole::voter, .raft_address = "h:1"};
    return metadata;
  }

  // Returns the changes since the previous call as an incremental snapshot.
  kv::SnapshotDelta drain_delta() {
    return {metadata(), state.drain_unsaved(), kv::drain_record_changes(state, sessions)};
  }

  // Returns the whole state as the chunks that a leader would send. `bytes_max` limits the size of
  // the chunks that contain keys.
  std::vector<kv::SnapshotChunk> snapshot_chunks(std::uint64_t bytes_max) {
    std::vector<kv::SnapshotChunk> chunks;
    for (const auto& [name, bytes] : kv::collect_records(state, sessions)) {
      chunks.push_back(
          {.first = chunks.empty(), .records = {{name, bytes}}, .kvs = {}, .metadata = {}});
    }
    for (kv::SnapshotReader reader(state, node0); !reader.finished();) {
      kv::SnapshotChunk chunk{.first = chunks.empty(), .records = {}, .kvs = {}, .metadata = {}};
      reader.read(state, bytes_max, chunk.kvs, chunk.changes);
      chunks.push_back(std::move(chunk));
    }
    chunks.back().metadata = metadata();
    state.close_view(node0);
    return chunks;
  }
};

// A data directory of node0 with a log store, which provides the identity that a state store needs.
struct NodeDirectory {
  explicit NodeDirectory(const std::string& path) : directory(path) {
    identity = new_identity("node0");
    if (store::log::LogStore::exists(directory)) {
      identity = store::log::LogStore::open(directory, node0).identity();
    } else {
      identity = store::log::LogStore::create(directory, identity, raft::RecoveredLog()).identity();
    }
  }

  // Opens or creates the state store. `base` is the position through which the log is compacted.
  store::state::StateStore open_state(Position base = {}) {
    if (!directory.contains("state.db") && base.index == Index{}) {
      store::state::create_state_database(directory, identity);
    }
    return store::state::StateStore::open(directory, identity, base);
  }

  store::DataDirectory directory;
  raft::Identity identity;
};

// Creates state.db with empty tables and opens it directly, without a StateStore.
inline store::Database create_empty_state(store::DataDirectory& directory) {
  store::create_database(
      directory, "state.db", store::Journal::rollback, [](store::Database& database) {
        store::state::create_tables(database, node0, {1});
      });
  return store::Database(directory.real_path_of("state.db"), store::Journal::rollback);
}

// Checks that the recovered snapshot `found` equals `expected`.
inline void check_matches(const kv::Snapshot& found, const SourceState& expected) {
  CHECK(found.metadata == expected.metadata());
  CHECK(found.state_machine.digest() == expected.state.digest());
  CHECK(found.sessions == expected.sessions);
  CHECK(found.state_machine.size() == expected.state.size());
  CHECK(found.state_machine.revisions() == expected.state.revisions());
  CHECK(found.state_machine.history() == expected.state.history());
}

}  // namespace graftd::test
