#include "store/state/salvage.hpp"

#include "core/kv/damaged_values.hpp"
#include "core/kv/mvcc/freed_value.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/text/json_writer.hpp"
#include "store/database_file.hpp"
#include "store/log/files.hpp"
#include "store/log/repair.hpp"
#include "store/log/wal_check.hpp"
#include "store/state/recovery.hpp"
#include "store/state/state.hpp"
#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <tuple>
#include <utility>

namespace graftd::store::state {

namespace {

// What remains of a log. The entries ascend, but may have gaps.
struct Log {
  raft::Identity identity{};
  std::vector<Entry> entries{};
  Index last_index{};
  // A restored store begins with a compacted log, whose entries lack the restored data.
  bool is_compacted = true;
};

Log read_log(DataDirectory& directory, const LossCallback& on_loss) {
  const auto verified = log::open_and_verify_log(directory, log::read_node_id(directory));
  if (const std::optional<LostWrites> lost = find_lost_writes(directory, *verified)) {
    on_loss(lost->description);
  }
  const Index last_index = log::last_position(verified->recovered).index;
  return {verified->identity,
          std::move(verified->recovered.entries),
          last_index,
          verified->recovered.base.index != Index{}};
}

kv::Snapshot release_snapshot(VerifiedState& state) {
  return {state.row.metadata, std::move(state.state_machine), std::move(state.sessions)};
}

StoreError needed_value_error(const std::string& user, const std::string& defect) {
  return StoreError(
      fmt::format("{} needs a damaged value; the first defect is: {}; export another member, or "
                  "leave the value out with `graftd export -salvage`",
                  user,
                  defect));
}

std::string without_advice(const StoreError& error) {
  const auto* verification = dynamic_cast<const VerificationError*>(&error);
  return verification != nullptr ? verification->problem : error.what();
}

// Collects the keys that `txn` writes or not depending on the state.
void collect_conditional_keys(const kv::Txn& txn,
                              bool is_conditional,
                              std::set<std::string>& keys) {
  is_conditional = is_conditional || !txn.comparisons.empty();
  for (const auto* branch : {&txn.then_ops, &txn.else_ops}) {
    for (const kv::Operation& operation : *branch) {
      const auto* del = std::get_if<kv::DeleteRangeOp>(&operation);
      const std::string* key = del != nullptr ? &del->range.from : kv::key_written_by(operation);
      if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
        collect_conditional_keys(nested->nested.front(), is_conditional, keys);
      } else if (key != nullptr && is_conditional) {
        keys.insert(*key);
      }
    }
  }
}

// Applies the entries after `snapshot`. Most entries create one revision, so a lost one counts as
// that, and later comparisons of revisions usually have their original result.
FinalState apply_log(kv::Snapshot snapshot,
                     const Log& log,
                     bool is_exact,
                     const LossCallback& on_loss) {
  FinalState result{
      log.identity.cluster, snapshot.metadata.position, snapshot.metadata.configuration, {}};
  replica::AppliedState state(snapshot, {});
  const auto skip_to = [&](Index last) {
    const Index first = state.index().next();
    on_loss(fmt::format("the log has lost {}, with the writes that followed revision {}",
                        first == last
                            ? fmt::format("entry {}", last.value)
                            : fmt::format("the entries {} to {}", first.value, last.value),
                        state.store().revisions().current.value));
    state.store().apply(
        {}, kv::encode_command(kv::BumpRevision{.amount = last.value - state.index().value}));
    kv::Snapshot skipped{
        .metadata = {}, .state_machine = state.release(), .sessions = state.sessions()};
    skipped.metadata.position.index = last;
    skipped.metadata.configuration = result.configuration;
    skipped.metadata.alarms = skipped.state_machine.quota().status().alarms;
    state.restore(std::move(skipped), {});
    is_exact = false;
  };
  std::set<std::string> doubtful_keys;
  for (const Entry& entry : log.entries) {
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    if (entry.index <= state.index() || !command) {
      continue;
    }
    if (entry.index != state.index().next()) {
      skip_to(entry.index.prev());
    } else if (entry.log_hash !=
               next_log_hash(result.position.log_hash, entry.term, entry.payload)) {
      result.store = std::move(state.store());
      return result;  // A snapshot from the leader has replaced this log.
    }
    result.configuration = decode_configuration_entry(entry.payload).value_or(result.configuration);
    result.position = position_of(entry);
    auto unlimited = kv::WorkBudget::blocking();
    const kv::Response response =
        state.apply(entry, result.configuration.hash_key, unlimited, /*wants_response=*/false)
            .value()
            .response;
    if (const kv::Txn* txn = kv::find_txn(*command); txn != nullptr && !is_exact) {
      collect_conditional_keys(*txn, std::holds_alternative<kv::Error>(response), doubtful_keys);
    }
  }
  if (state.index() < log.last_index) {
    skip_to(log.last_index);
  }
  for (const std::string& key : doubtful_keys) {
    on_loss(
        fmt::format("a transaction on key {} may have depended on lost data", kv::quote_key(key)));
  }
  result.store = std::move(state.store());
  return result;
}

// Calls `visit` for each row of a query from the number `first` on, and goes on behind a damaged
// row or page. `seek` starts the query at a number. `visit` returns the number of the row, or
// throws CorruptionError. Returns true if nothing was skipped.
bool for_each_readable_row(std::uint64_t first,
                           const std::function<Statement&(std::uint64_t)>& seek,
                           const std::function<std::uint64_t(Statement&)>& visit) {
  constexpr int errors_max = 1'000'000;
  // The steps grow with the gap, which may have no end. A step that leaves it is repeated in small
  // ones.
  std::uint64_t gap = 0;
  for (int errors = 0; errors < errors_max && gap < json_safe_limit; ++errors) {
    const std::uint64_t skipped = gap / 256;
    Statement& query = seek(first + skipped);
    try {
      if (skipped == 0) {
        for (; query.step(); gap = 0) {
          // NOLINTNEXTLINE(clang-analyzer-deadcode.DeadStores): It is read after an exception.
          first = visit(query) + 1;
        }
        return errors == 0;
      }
      query.step();
      gap = 0;
    } catch (const std::runtime_error&) {
      first += skipped + 1;
      gap += skipped + 1;
    }
    query.reset();
  }
  return false;
}

// Opens a database that may be truncated, or was copied while it grew. SQLite rejects a file that
// is shorter than its header says, and ignores the rest of a longer one, unless that size is 0. The
// write also keeps SQLite from deleting the WAL of an empty file.
// https://www.sqlite.org/fileformat2.html#in_header_database_size
Database open_damaged(const DataDirectory& directory, const std::string& name, Journal journal) {
  constexpr int size_offset = 28;
  std::fstream(directory.real_path_of(name)).seekp(size_offset).write("\0\0\0\0", 4);
  return {directory.real_path_of(name), journal};
}

// The first page has only SQLite's header and the schema. Both are alike in every state.db, because
// the tables are created in one order and their root pages never move. The page of an empty
// database therefore replaces it, whether it is damaged or not.
Database open_damaged_state(DataDirectory& directory) {
  const std::string empty = "empty-state.db";
  create_database(directory, empty, Journal::rollback, [](Database& database) {
    create_tables(database, {}, {});
  });
  const std::string page = directory.read(empty, page_bytes(Journal::rollback)).value();
  directory.remove(empty);
  std::fstream(directory.real_path_of("state.db")).write(page.data(), std::ssize(page));
  return open_damaged(directory, "state.db", Journal::rollback);
}

// What is intact in one file of the log.
struct SalvagedSegment {
  std::vector<Entry> entries{};
  std::optional<log::HardStateRow> row{};
  bool is_compacted = true;
};

SalvagedSegment salvage_segment(DataDirectory& directory, const std::string& name, Index first) {
  if (const std::string wal = directory.read(name + "-wal", std::size_t{1} << 32).value_or("");
      !wal.empty() && log::find_wal_corruption(wal)) {
    directory.replace(name + "-wal", log::recompute_wal_checksums(wal));
  }
  if (directory.contains(name + "-wal") && !directory.contains(name)) {
    directory.create_empty(name);
  }
  SalvagedSegment segment;
  const auto add_entry = [&](Statement& row) {
    Entry entry{{row.integer(0)}, {row.integer(1)}, {row.integer(2)}, row.blob(3)};
    if (log::row_checksum(entry).value != row.integer(4)) {
      throw CorruptionError("an entry does not match its checksum");
    }
    return segment.entries.emplace_back(std::move(entry)).index.value;
  };
  try {
    Database database = open_damaged(directory, name, Journal::wal);
    Statement query(database,
                    "SELECT idx, term, log_hash, payload, checksum FROM entry WHERE idx >= ?");
    for_each_readable_row(
        first.value,
        [&](std::uint64_t index) -> Statement& { return query.bind(index); },
        add_entry);
    Statement hard_state(database, log::read_hard_state_sql);
    segment.row = log::read_hard_state(hard_state);
    Statement base(database, "SELECT idx, term, log_hash, checksum FROM base");
    segment.is_compacted = log::read_base(base).index != Index{};
  } catch (const std::runtime_error&) {
    return segment;
  }
  return segment;
}

// Returns what is intact in both files of the log, from `first` on.
Log salvage_segments(DataDirectory& directory,
                     Index first,
                     const std::optional<log::IdentityFile>& identity,
                     const LossCallback& on_loss) {
  SalvagedSegment current = salvage_segment(directory, log::segment_file(0), first);
  SalvagedSegment previous = salvage_segment(directory, log::segment_file(1), first);
  // The other segment has no entries until the `identity` file names it.
  if (identity ? !(identity->segment % 2 == 0 ? current : previous).row
               : !current.row || (!previous.row && directory.contains(log::segment_file(1)))) {
    on_loss("it is unknown where the log ended, so the latest writes may be lost");
  }
  const auto age = [&](const SalvagedSegment& segment) {
    const Position last =
        segment.entries.empty() ? Position{} : position_of(segment.entries.back());
    return std::tuple(current.row && previous.row ? segment.row->segment : 0,
                      last.term,
                      last.index,
                      segment.row.has_value());
  };
  if (age(previous) > age(current)) {
    std::swap(current, previous);
  }
  const Position end = current.row ? current.row->end : Position{};
  Log log{.identity = identity ? identity->identity : raft::Identity{},
          .entries = std::move(previous.entries),
          .last_index = end.index,
          .is_compacted = current.is_compacted};
  std::erase_if(log.entries, [&](const Entry& entry) {
    return current.entries.empty() ? entry.index >= end.index && position_of(entry) != end
                                   : entry.index >= current.entries.front().index;
  });
  // An entry that was truncated must not take the place of its damaged replacement.
  if (!log.entries.empty() && !current.entries.empty()) {
    const Entry& next = current.entries.front();
    if (next.index == log.entries.back().index.next() &&
        next.log_hash != next_log_hash(log.entries.back().log_hash, next.term, next.payload)) {
      log.entries.pop_back();
    }
  }
  std::ranges::move(current.entries, std::back_inserter(log.entries));
  return log;
}

Log salvage_log(DataDirectory& directory, Index first, const LossCallback& on_loss) {
  if (!directory.contains(log::segment_file(0))) {
    log::put_back(directory, log::damaged_suffix);  // A repair was interrupted.
  }
  try {
    // If the log begins after `first`, its files may still have the compacted entries.
    if (Log log = read_log(directory, on_loss);
        log.last_index.value - log.entries.size() < first.value) {
      return log;
    }
  } catch (const StoreError& error) {
    on_loss(without_advice(error));
  }
  const auto identity = log::decode_identity_file(directory.read("identity", 4096).value_or(""));
  return salvage_segments(directory, first, identity, on_loss);
}

// Returns what is intact in the files with `suffix`, if there are any. They replace the log's own.
Log salvage_set_aside(DataDirectory& directory, const char* suffix, const LossCallback& on_loss) {
  if (!log::put_back(directory, suffix)) {
    return {};
  }
  return salvage_segments(directory, Index{1}, std::nullopt, on_loss);
}

// Adds the entries of `earlier`, which `log` has replaced, unless `log` has overtaken it (thesis
// §3.6.1). Where both have an entry, that of `log` counts, because a later leader has sent it.
// Returns true if it has added them.
bool complete_log(Log& log, const Log& earlier) {
  const auto rank = [](const Log& each) {
    const Position last = each.entries.empty() ? Position{} : position_of(each.entries.back());
    return std::pair(last.term, last.index);
  };
  if (rank(earlier) <= rank(log)) {
    return false;
  }
  std::vector<Entry> entries;
  std::ranges::set_union(
      log.entries, earlier.entries, std::back_inserter(entries), {}, &Entry::index, &Entry::index);
  log.entries = std::move(entries);
  log.last_index = std::max(log.last_index, earlier.last_index);
  log.is_compacted = earlier.is_compacted;
  return true;
}

// Returns the index of the first entry of the cluster that was forced in place of `kept`, if `log`
// still has it. That entry is a configuration, and the next one bumps the revision.
std::optional<Index> find_force(const Log& log, const Log& kept) {
  for (const Entry& entry : log.entries) {
    if (kept.entries.empty() || entry.term <= kept.entries.back().term) {
      continue;
    }
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    if (command && std::holds_alternative<kv::BumpRevision>(*command)) {
      return entry.index.prev();
    }
  }
  return std::nullopt;
}

void collect_written_ranges(const kv::Txn& txn, std::vector<kv::KeyRange>& ranges) {
  for (const auto* branch : {&txn.then_ops, &txn.else_ops}) {
    for (const kv::Operation& operation : *branch) {
      if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
        collect_written_ranges(nested->nested.front(), ranges);
      } else if (const auto* del = std::get_if<kv::DeleteRangeOp>(&operation)) {
        ranges.push_back(del->range);
      } else if (const std::string* key = kv::key_written_by(operation)) {
        ranges.push_back(kv::single_key_range(*key));
      }
    }
  }
}

// Adds the keys that `entry` may put or delete to `ranges`.
void collect_written_ranges(const Entry& entry, std::vector<kv::KeyRange>& ranges) {
  const std::optional<kv::Command> command = kv::decode_command(entry.payload);
  if (!command) {
    return;
  }
  if (const kv::Txn* txn = kv::find_txn(*command)) {
    return collect_written_ranges(*txn, ranges);
  }
  const auto add = [&](std::string_view key, auto... /*value*/) {
    ranges.push_back(kv::single_key_range(key));
  };
  kv::for_each_write(entry.payload, add, add);
}

bool overlap(const std::vector<kv::KeyRange>& some, const std::vector<kv::KeyRange>& others) {
  return std::ranges::any_of(some, [&](const kv::KeyRange& one) {
    return std::ranges::any_of(others, [&](const kv::KeyRange& other) {
      return one.contains(other.from) || other.contains(one.from);
    });
  });
}

// Applies the writes of `kept` that the cluster lacked which was forced at the index `force` of
// `log`. Those of the forced cluster are newer, so its keys are left alone.
void apply_abandoned_writes(kv::StateMachine& store,
                            const Log& kept,
                            const Log& log,
                            Index force,
                            const LossCallback& on_loss) {
  std::vector<kv::KeyRange> newer;
  for (const Entry& entry : log.entries) {
    if (entry.index >= force) {
      collect_written_ranges(entry, newer);
    }
  }
  std::size_t applied = 0;
  std::size_t skipped = 0;
  for (const Entry& entry : kept.entries) {
    std::vector<kv::KeyRange> ranges;
    collect_written_ranges(entry, ranges);
    if (entry.index < force || ranges.empty()) {
      continue;
    }
    if (!overlap(ranges, newer) &&
        store.apply(entry.index, entry.payload).error == kv::TxnError::none) {
      ++applied;
    } else {
      ++skipped;
    }
  }
  on_loss(
      fmt::format("the forced cluster lacked {} writes that are intact in raft*{}; {} of them "
                  "are included, although transactions may have had other results, and the "
                  "others conflict with newer writes or need a lost lease",
                  applied + skipped,
                  log::kept_suffix,
                  applied));
}

// Loads the latest intact version of each key from a damaged state.db, as if it had been compacted
// at its last revision.
class StateSalvage {
 public:
  StateSalvage(DataDirectory& directory, const LossCallback& on_loss)
      : state_(directory, open_damaged_state(directory)), on_loss_(on_loss) {}

  // Without the row that describes the snapshot, the result is at log index 0.
  kv::Snapshot run() {
    kv::SnapshotMetadata& metadata = state_.row.metadata;
    try {
      state_.row = read_snapshot_row(state_.statements.read_snapshot);
    } catch (const std::runtime_error&) {
      state_.row.generation = static_cast<std::uint64_t>(
          state_.database.query_integer("SELECT coalesce(max(generation), 0) FROM block"));
      metadata.revisions.current = {json_safe_limit};
    }
    read_records();
    read_blocks();
    kv::StateMachine& store = state_.state_machine;
    if (const std::uint64_t count = store.detach_missing_leases(state_.leases)) {
      on_loss_(fmt::format("{} keys have lost their lease, and will not expire", count));
    }
    const Revision revision =
        metadata.position.index != Index{} ? metadata.revisions.current : latest_.next();
    store.finish_loading({revision, revision}, std::move(state_.leases));
    const Digest hash = kv::compute_state_hash(store, state_.sessions);
    if (std::exchange(metadata.state_hash, hash) != hash) {
      report_lost_keys(revision);
    } else {
      is_exact_ = true;
      on_loss_(fmt::format(
          "every key in state.db is intact, but the history before revision {} is left out",
          revision.value));
    }
    return release_snapshot(state_);
  }

  // Returns true if run() has found the very keys, leases and users that the snapshot had.
  bool is_exact() const { return is_exact_; }

 private:
  void read_records() {
    const std::uint64_t generation = state_.row.generation;
    const kv::LoadTargets targets{state_.sessions, state_.leases, state_.state_machine};
    bool is_complete = true;
    try {
      for (Statement& row = state_.statements.read_records.bind(generation); row.step();) {
        is_complete &=
            record_checksum(generation, row.blob(0), row.blob(1)).value == row.integer(2) &&
            kv::load_record(targets, row.blob(0), row.blob(1));
      }
    } catch (const SqliteError&) {
      is_complete = false;
    }
    if (!is_complete) {
      on_loss_(state_.state_machine.auth().revision != Revision{}
                   ? "some leases or sessions are lost"
                   : "some leases or sessions are lost, or else all users and roles; check after "
                     "the restore whether authentication is enabled");
    }
  }

  // SQLite does not return a row at all if one of its pages is damaged. The keys are on the first
  // pages, so the values are read separately. The index is not used, because a lost page of it
  // would hide a thousand blocks; the rowids ascend with the numbers of the blocks.
  void read_blocks() {
    const std::uint64_t generation = state_.row.generation;
    Statement keys(state_.database,
                   "SELECT number, oldest, checksum, values_checksum, keys, x'', rowid FROM block "
                   "NOT INDEXED WHERE generation = ? AND rowid >= ? ORDER BY rowid");
    const auto visit = [&](Statement& row) {
      load(read_block(row, generation), row.integer(6));
      return row.integer(6);
    };
    has_unknown_keys_ = !for_each_readable_row(
        0, [&](std::uint64_t rowid) -> Statement& { return keys.bind(generation, rowid); }, visit);
  }

  void load(Block block, std::uint64_t rowid) {
    if (block.oldest > state_.row.metadata.revisions.current ||
        block.number < state_.usage.next_number) {
      return;  // Left by an interrupted save, or found again in a damaged tree.
    }
    state_.usage.next_number = block.number + 1;
    std::vector<StoredVersion> versions;
    bool has_values = true;
    try {
      Statement row(state_.database, "SELECT vals FROM block WHERE rowid = ?");
      block.values = row.bind(rowid).step() ? row.blob(0) : "";
      versions = decode_versions(block, /*keeps_damage=*/true);
    } catch (const std::runtime_error&) {
      has_values = false;
      for (const BlockEntry& entry : decode_entries(block)) {
        versions.push_back(entry.to_version(""));
      }
    }
    for (StoredVersion& version : versions) {
      const bool has_value = version.location ? is_intact_in_file(version)
                                              : has_values && version.versioned.value.is_loaded();
      latest_ = std::max(latest_, version.revision());
      lost_keys_.erase(version.key.str());
      // A placeholder remains the latest version if the change that replaced it is lost.
      if ((!has_value || kv::is_placeholder(version.versioned)) &&
          !std::exchange(version.deleted, true)) {
        lost_keys_.insert(version.key.str());
      }
      if (has_value && version.revision() == state_.row.metadata.revisions.current) {
        kv::load_predecessor(state_.state_machine, version);
        state_.state_machine.load_change(std::move(version));
      } else {
        state_.state_machine.load_compacted(std::move(version));
      }
    }
  }

  bool is_intact_in_file(const StoredVersion& version) {
    try {
      state_.files.adopt({}, *version.location, version.versioned.value);
      kv::Value(version.versioned.value).load();
      return true;
    } catch (const values::DamagedValueError&) {
      return false;
    }
  }

  void report_lost_keys(Revision revision) {
    for (const std::string& key : lost_keys_) {
      on_loss_(fmt::format(
          "the value that key {} had at revision {} is lost", kv::quote_key(key), revision.value));
    }
    if (has_unknown_keys_ || lost_keys_.empty()) {
      on_loss_(
          fmt::format("the state at revision {} is incomplete: keys whose names are lost, leases, "
                      "or the users and roles may be missing, or have an earlier value",
                      revision.value));
    }
  }

  VerifiedState state_;
  const LossCallback& on_loss_;
  Revision latest_{1};
  std::set<std::string> lost_keys_;
  bool has_unknown_keys_ = false;
  bool is_exact_ = false;
};

// Verifies state.db on its own, because the log may be too damaged to say whose it is.
kv::Snapshot read_snapshot(DataDirectory& directory) {
  raft::Identity owner;
  try {
    VerifiedState state(directory, Database(directory.real_path_of("state.db"), Journal::rollback));
    const SnapshotRow row = read_snapshot_row(state.statements.read_snapshot);
    owner = {.node = row.node, .storage_id = row.storage_id};
  } catch (const std::runtime_error& error) {
    throw StoreError(
        fmt::format("{} cannot be read: {}", directory.path_of("state.db"), error.what()));
  }
  const auto state = open_and_verify_state(directory, owner, {});
  if (!state->value_damage.empty()) {
    throw DamagedFileError(fmt::format("a value of key {} is damaged: {}",
                                       kv::quote_key(state->damaged_key),
                                       state->value_damage));
  }
  return release_snapshot(*state);
}

// In a copy of a running node, the journal may belong to another moment than state.db, and a
// rollback would then damage an intact file.
kv::Snapshot read_copied_snapshot(DataDirectory& directory) {
  if (directory.file_size("state.db-journal") > 0) {
    directory.rename("state.db-journal", "unused-journal");
    try {
      return read_snapshot(directory);
    } catch (const StoreError&) {
      directory.rename("unused-journal", "state.db-journal");
    }
  }
  return read_snapshot(directory);
}

}  // namespace

FinalState read_final_state(DataDirectory& directory) {
  const auto refuse = [](const std::string& loss) {
    throw StoreError(loss +
                     "; export another member, or accept the loss with `graftd export -salvage`");
  };
  const Log log = read_log(directory, refuse);
  const Position base{.index = {log.last_index.value - log.entries.size()}};
  if (!directory.contains("state.db") && base.index == Index{}) {
    return apply_log({}, log, /*is_exact=*/true, refuse);
  }
  // A damaged value matters only if the log needs it, or if it remains afterward.
  const auto state = open_and_verify_state(directory, log.identity, base);
  try {
    FinalState result = apply_log(release_snapshot(*state), log, /*is_exact=*/true, refuse);
    if (const auto damaged = kv::find_damaged_values(result.store); !damaged.empty()) {
      throw needed_value_error("key " + kv::quote_key(damaged.front().key), state->value_damage);
    }
    return result;
  } catch (const values::DamagedValueError& error) {
    throw needed_value_error("a log entry", error.what());
  }
}

FinalState salvage_final_state(DataDirectory& directory, const LossCallback& on_loss) {
  kv::Snapshot snapshot;
  bool is_intact = true;
  try {
    snapshot = read_copied_snapshot(directory);
  } catch (const NoSpaceError&) {
    throw;
  } catch (const StoreError& error) {
    on_loss(without_advice(error));
    is_intact = false;
  }
  Log log = salvage_log(directory, snapshot.metadata.position.index.next(), on_loss);
  complete_log(log, salvage_set_aside(directory, log::damaged_suffix, on_loss));
  const Log kept = salvage_set_aside(directory, log::kept_suffix, on_loss);
  const std::optional<Index> force = find_force(log, kept);
  // The force itself may have been interrupted.
  if (!kept.entries.empty() && !force && !complete_log(log, kept)) {
    on_loss(
        fmt::format("the writes in raft*{} are left out, because the log no longer shows which "
                    "keys the forced cluster has changed",
                    log::kept_suffix));
  }
  const bool is_whole_log =
      !log.is_compacted && !log.entries.empty() && log.entries.size() == log.last_index.value;
  if (!is_intact && !is_whole_log) {
    try {
      StateSalvage salvage(directory, on_loss);
      snapshot = salvage.run();
      is_intact = salvage.is_exact();
    } catch (const SqliteError&) {
      on_loss(
          "nothing in state.db can be read, so its keys, leases, users and roles are lost; check "
          "after the restore whether authentication is enabled");
    }
    if (snapshot.metadata.position.index == Index{} && snapshot.state_machine.size() > 0) {
      on_loss("the members are lost, and the log is not applied because its place is unknown");
      log = {log.identity};
    }
  }
  FinalState result = apply_log(std::move(snapshot), log, is_intact || is_whole_log, on_loss);
  if (force) {
    apply_abandoned_writes(result.store, kept, log, *force, on_loss);
  }
  if (result.store.size() == 0 && !is_whole_log) {
    throw StoreError(fmt::format("no data in {} is intact; restore a backup", directory.path()));
  }
  return result;
}

}  // namespace graftd::store::state
