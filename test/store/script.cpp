#include "test/store/script.hpp"

#include "core/kv/snapshot.hpp"
#include "core/kv/snapshot_reader.hpp"

#include <map>
#include <utility>

using namespace graftd::store;

namespace graftd::test {

namespace {

// Generates the writes that a replica would issue, tracking the log and state that they produce.
class ScriptBuilder {
 public:
  std::vector<Step> build() {
    vote();
    append(3, 60);
    save_snapshot();
    append(4, 300);
    overwrite_suffix(3);
    vote();
    append(2, 9000);
    save_snapshot();
    compact();
    add(Restart{});
    append(2, 100);
    vote();
    install_snapshot();
    append(3, 500);
    save_snapshot();
    compact();
    append(1, 50);
    // Each of these rounds begins a new segment of the log, and then truncates the previous one.
    for (int round = 0; round < 5; ++round) {
      append(3, 14'000);
      overwrite_suffix(2);
      if (round == 2) {
        add(Restart{});
      }
      save_snapshot();
      compact();
    }
    return std::move(steps_);
  }

 private:
  void add(Step step) { steps_.push_back(std::move(step)); }

  void vote() {
    term_ = term_.next();
    add(raft::LogWrite{
        .hard_state = raft::HardState{term_, NodeId{"node" + std::to_string(term_.value % 3)}}});
  }

  // Encodes `put`, except that every sixth entry opens a session instead. The third entry after it
  // is a write in that session. The limit of two sessions causes evictions.
  std::string make_payload(Index index, kv::Put put) const {
    if (index.value % 3 != 0) {
      return kv::encode_command(put);
    }
    const kv::SessionStamp stamp{
        .time_us = 1000 + static_cast<std::int64_t>(index.value), .ttl_us = 9, .sessions_max = 2};
    if (index.value % 6 == 3) {
      return kv::encode_command(kv::OpenSession{"client", stamp});
    }
    return kv::encode_command(kv::SessionWrite{
        {kv::session_id("client", {index.value - 3}), index.value}, stamp, std::move(put)});
  }

  void apply(const Entry& entry) {
    const kv::Command command = *kv::decode_command(entry.payload);
    if (const auto* open = std::get_if<kv::OpenSession>(&command)) {
      sessions_.open(entry.index, *open);
    }
    if (const auto* in_session = std::get_if<kv::SessionWrite>(&command)) {
      if (!std::holds_alternative<kv::Sessions::NewWrite>(
              sessions_.register_write(entry.index, *in_session))) {
        return;
      }
    }
    state_.apply(entry.index, entry.payload);
  }

  raft::LogWrite make_entries(Position prev, int count, std::size_t bytes) {
    raft::LogWrite write;
    for (int i = 0; i < count; ++i) {
      const std::string name = "k" + std::to_string((prev.index.value + term_.value) % 7);
      write.entries.push_back(entry_after(
          prev,
          term_,
          make_payload(prev.index.next(), kv::Put{{{name, std::string(bytes, 'v') + name}}})));
      prev = position_of(write.entries.back());
    }
    return write;
  }

  void add_log_write(raft::LogWrite write) {
    for (const Entry& entry : write.entries) {
      log_.insert_or_assign(entry.index, entry);
    }
    last_ = position_of(write.entries.back());
    add(std::move(write));
  }

  void append(int count, std::size_t bytes) { add_log_write(make_entries(last_, count, bytes)); }

  // Replaces the last `count` entries with two entries of a new term.
  void overwrite_suffix(std::uint64_t count) {
    term_ = term_.next();
    const Index from{last_.index.value - count + 1};
    raft::LogWrite write = make_entries(position_of(log_.at(from.prev())), 2, 100);
    write.truncate_from = from;
    write.hard_state = raft::HardState{term_, std::nullopt};
    log_.erase(log_.lower_bound(from), log_.end());
    add_log_write(std::move(write));
  }

  kv::SnapshotMetadata make_metadata() {
    kv::SnapshotMetadata metadata{.position = last_,
                                  .configuration_index = {1},
                                  .configuration = {.members = {}, .version = cluster_version_max},
                                  .state_hash = kv::compute_state_hash(state_, sessions_),
                                  .revisions = state_.revisions()};
    metadata.configuration.members[node0] = {.role = MemberRole::voter, .raft_address = "h:1"};
    return metadata;
  }

  void save_snapshot() {
    for (auto it = log_.upper_bound(saved_.index); it != log_.end(); ++it) {
      apply(it->second);
    }
    saved_ = last_;
    state_.history().compact(state_.revisions().current);  // Leaves garbage to collect.
    add(kv::SnapshotWrite{kv::SnapshotDelta{
        make_metadata(), state_.drain_unsaved(), kv::drain_record_changes(state_, sessions_)}});
  }

  void compact() {
    const Index to = saved_.index.prev();
    add(raft::LogWrite{.compact_to = position_of(log_.at(to))});
    log_.erase(log_.begin(), log_.upper_bound(to));
  }

  // Adds the chunks of a leader's snapshot that is nine entries ahead, followed by a log reset.
  void install_snapshot() {
    const Index before = last_.index;
    for (std::uint64_t i = 1; i <= 9; ++i) {
      const Index index{before.value + i};
      kv::Put put{{{"sent" + std::to_string(i), std::string(700, 's')}}};
      apply({index, term_, {}, make_payload(index, std::move(put))});
    }
    last_ = saved_ = {{before.value + 9}, term_, {4711}};
    std::vector<kv::SnapshotChunk> chunks;
    for (const auto& [name, bytes] : sessions_.records()) {
      chunks.push_back(
          {.first = chunks.empty(), .records = {{name, bytes}}, .kvs = {}, .metadata = {}});
    }
    for (kv::SnapshotReader reader(state_, node0); !reader.finished();) {
      kv::SnapshotChunk chunk{.first = chunks.empty(), .records = {}, .kvs = {}, .metadata = {}};
      reader.read(state_, 3000, chunk.kvs, chunk.changes);
      chunks.push_back(std::move(chunk));
    }
    state_.close_view(node0);
    chunks.back().metadata = make_metadata();
    state_.drain_unsaved();
    sessions_.drain_changes();
    log_.clear();
    for (kv::SnapshotChunk& chunk : chunks) {
      add(kv::SnapshotWrite{std::move(chunk)});
    }
    add(raft::LogWrite{.reset = last_});
  }

  std::vector<Step> steps_;
  Term term_{1};
  Position last_;
  Position saved_;
  std::map<Index, Entry> log_;
  kv::StateMachine state_;
  kv::Sessions sessions_;
};

}  // namespace

std::vector<Step> standard_script() { return ScriptBuilder().build(); }

sim::Disk disk_after(const std::vector<Step>& script, std::size_t steps) {
  sim::Disk disk({1}, replica::RecoveredState());
  for (std::size_t i = 0; i < steps; ++i) {
    if (const auto* write = std::get_if<raft::LogWrite>(&script[i])) {
      disk.apply(*write);
    } else if (const auto* snapshot = std::get_if<kv::SnapshotWrite>(&script[i])) {
      disk.apply(*snapshot);
    } else {
      disk.recover();
    }
  }
  return disk;
}

state::Stores open_or_create_stores(DataDirectory& directory) {
  log::LogStore log =
      log::LogStore::exists(directory)
          ? log::LogStore::open(directory, node0)
          : log::LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  return state::open_stores(directory, std::move(log));
}

}  // namespace graftd::test
