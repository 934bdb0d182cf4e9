#include "store/log/recovery.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace graftd::store::log {

namespace {

std::string entry_label(Index index) { return fmt::format("entry {}", index.value); }

void verify_checksum(Digest expected, std::uint64_t stored, const std::string& label) {
  if (expected.value != stored) {
    throw CorruptionError(label + " does not match its checksum");
  }
}

void expect_row(Statement& statement, const std::string& label) {
  if (!statement.step()) {
    throw CorruptionError(label + " is missing");
  }
}

void expect_no_more_rows(Statement& statement, const std::string& label) {
  if (statement.step()) {
    throw CorruptionError(label + " is duplicated");
  }
}

void check_entry(const Entry& entry, std::uint64_t checksum, const Position& previous) {
  if (entry.index != previous.index.next()) {
    throw CorruptionError(fmt::format("{} is missing (the next stored entry is {})",
                                      entry_label(previous.index.next()),
                                      entry.index.value));
  }
  verify_checksum(row_checksum(entry), checksum, entry_label(entry.index));
  if (entry.log_hash != next_log_hash(previous.log_hash, entry.term, entry.payload)) {
    throw CorruptionError(fmt::format("{} does not follow from {}: the hash chain is broken",
                                      entry_label(entry.index),
                                      entry_label(previous.index)));
  }
  if (entry.term < previous.term) {
    throw CorruptionError(fmt::format(
        "{} has an older term than {}", entry_label(entry.index), entry_label(previous.index)));
  }
}

}  // namespace

raft::Identity read_identity(Statement& row) {
  expect_row(row, "the identity row");
  raft::Identity identity{.cluster = {std::string(row.text(0))},
                          .node = {std::string(row.text(1))},
                          .storage_id = {row.integer(2)},
                          .incarnation = {row.integer(3)}};
  verify_checksum(row_checksum(identity), row.integer(4), "the identity row");
  expect_no_more_rows(row, "the identity row");
  return identity;
}

Position read_base(Statement& row) {
  expect_row(row, "the log base row");
  const Position base{{row.integer(0)}, {row.integer(1)}, {row.integer(2)}};
  verify_checksum(base_row_checksum(base), row.integer(3), "the log base row");
  expect_no_more_rows(row, "the log base row");
  return base;
}

HardStateRow read_hard_state(Statement& row) {
  expect_row(row, "the hard state row (term and vote)");
  HardStateRow state{.hard_state = {.term = {row.integer(0)}, .vote = std::nullopt},
                     .end = {{row.integer(2)}, {row.integer(3)}, {row.integer(4)}},
                     .segment = row.integer(5),
                     .writes = row.integer(6)};
  if (!row.is_null(1)) {
    state.hard_state.vote = NodeId{std::string(row.text(1))};
  }
  verify_checksum(row_checksum(state), row.integer(7), "the hard state row (term and vote)");
  expect_no_more_rows(row, "the hard state row (term and vote)");
  return state;
}

void check_format(Database& database) {
  if (database.query_integer("PRAGMA application_id") != application_id) {
    throw CorruptionError("it is not a graftd log database");
  }
  const std::int64_t format = database.query_integer("PRAGMA user_version");
  if (format != format_version || read_schema(database) != expected_schema()) {
    throw CorruptionError("its schema is not that of a graftd log database");
  }
}

Digest compute_rows_digest(Database& database) {
  const auto checksum_in = [&](const std::string& table) {
    return static_cast<std::uint64_t>(database.query_integer("SELECT checksum FROM " + table));
  };
  return {checksum_in("state") + 3 * checksum_in("base")};
}

Position last_position(const raft::RecoveredLog& recovered) {
  return recovered.entries.empty() ? recovered.base : position_of(recovered.entries.back());
}

bool read_entries(PreparedStatements& statements,
                  Index end,
                  raft::RecoveredLog& log,
                  std::uint64_t& bytes_left) {
  Statement& row = statements.read_entries.bind(last_position(log).index.value + 1, end.value);
  while (row.step()) {
    Entry entry{{row.integer(0)}, {row.integer(1)}, {row.integer(2)}, row.blob(3)};
    check_entry(entry, row.integer(4), last_position(log));
    if (entry.payload.size() > bytes_left) {
      return false;
    }
    bytes_left -= entry.payload.size();
    log.entries.push_back(std::move(entry));
  }
  return true;
}

}  // namespace graftd::store::log
