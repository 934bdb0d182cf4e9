#include "store/log/recovery.hpp"

#include "store/data_directory.hpp"
#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <filesystem>

// Tests that opening the log store detects corrupt, missing, stale and unrelated files.

using namespace graftd::store::log;

namespace graftd::test {

namespace {

const raft::HardState stored_hard_state{{3}, NodeId{"node1"}};
using Files = std::map<std::string, std::string>;

// Creates a log of 200 entries and shuts it down cleanly, so that all data is in raft.db.
void make_log(const std::string& path) {
  store::DataDirectory directory(path);
  LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  log.write({.entries = entries_after({}, {3}, 200), .hard_state = stored_hard_state});
}

// Opens the log and returns the error message, or "" on success.
std::string open_error_at(const std::string& path, raft::RecoveredLog* recovered = nullptr) {
  return store_error_of([&] {
    store::DataDirectory directory(path);
    LogStore log = LogStore::open(directory, node0);
    if (recovered != nullptr) {
      *recovered = log.release_recovered();
    }
  });
}

void execute_sql(const std::string& path, const std::string& sql) {
  store::Database database(path + "/raft.db", store::Journal::wal);
  database.execute(sql);
  database.checkpoint_and_truncate_wal();
}

// Checks that opening the log fails with `reason` for `file` and leaves all files unchanged.
void check_rejected(const std::string& path, const std::string& file, const std::string& reason) {
  const Files before = read_files(path);
  const std::string message = open_error_at(path);
  CHECK(message == path + "/" + file + " " + reason + store::damage_advice);
  CHECK(read_files(path) == before);
}

}  // namespace

TEST_CASE("D3: a corrupt row is named in the error, and the file is left unchanged") {
  struct CorruptionCase {
    const char* sql;
    const char* message;
  };

  const CorruptionCase cases[] = {
      {"UPDATE entry SET payload = x'00' WHERE idx = 7", "entry 7 does not match its checksum"},
      {"UPDATE entry SET term = 2 WHERE idx = 7", "entry 7 does not match its checksum"},
      {"UPDATE entry SET log_hash = log_hash + 1 WHERE idx = 7",
       "entry 7 does not match its checksum"},
      {"UPDATE entry SET checksum = 0 WHERE idx = 200", "entry 200 does not match its checksum"},
      {"DELETE FROM entry WHERE idx = 7", "entry 7 is missing (the next stored entry is 8)"},
      {"DELETE FROM entry WHERE idx = 1", "entry 1 is missing (the next stored entry is 2)"},
      {"UPDATE entry SET idx = 9007 WHERE idx = 200",
       "entry 200 is missing (the next stored entry is 9007)"},
      {"DELETE FROM entry WHERE idx > 150",
       "the log ends with entry 150, but was written up to entry 200"},
      {"DELETE FROM entry", "the log ends with entry 0, but was written up to entry 200"},
      {"UPDATE state SET term = 2",
       "the hard state row (term and vote) does not match its checksum"},
      {"UPDATE state SET vote = 'node2'",
       "the hard state row (term and vote) does not match its checksum"},
      {"UPDATE state SET vote = NULL",
       "the hard state row (term and vote) does not match its checksum"},
      {"DELETE FROM state", "the hard state row (term and vote) is missing"},
      {"INSERT INTO state SELECT * FROM state", "the hard state row (term and vote) is duplicated"},
      {"UPDATE identity SET incarnation = 99", "the identity row does not match its checksum"},
      {"UPDATE base SET idx = 1", "the log base row does not match its checksum"},
      {"DROP TABLE base", "its schema is not that of a graftd log database"},
      {"CREATE TRIGGER t AFTER INSERT ON entry BEGIN SELECT 1; END",
       "its schema is not that of a graftd log database"},
      {"PRAGMA application_id = 1", "it is not a graftd log database"},
      {"PRAGMA user_version = 0", "its schema is not that of a graftd log database"},
  };
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const Files intact = read_files(scratch / "data");
  for (const CorruptionCase& test_case : cases) {
    CAPTURE(test_case.sql);
    replace_files(scratch / "data", intact);
    execute_sql(scratch / "data", test_case.sql);
    check_rejected(scratch / "data", "raft.db", std::string("is damaged: ") + test_case.message);
  }
}

TEST_CASE("entries with valid checksums must also form a hash chain") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const auto replace_entry = [&](Entry entry) {
    store::Database database(scratch / "data/raft.db", store::Journal::wal);
    store::Statement(database, "DELETE FROM entry WHERE idx = ?").bind(entry.index.value).run();
    PreparedStatements statements{database};
    append_entries(statements, {&entry, 1});
    database.checkpoint_and_truncate_wal();
  };
  replace_entry({{7}, {3}, {1234}, "from another log"});
  check_rejected(scratch / "data",
                 "raft.db",
                 "is damaged: entry 7 does not follow from entry 6: the hash chain is broken");
}

TEST_CASE("a newer format is rejected without being reported as corruption") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  execute_sql(scratch / "data", "PRAGMA user_version=99");
  const Files before = read_files(scratch / "data");
  CHECK(open_error_at(scratch / "data") ==
        (scratch / "data/raft.db") +
            " has format 99, but this version of graftd reads only format 2; use the graftd "
            "version that wrote it");
  CHECK(read_files(scratch / "data") == before);
}

TEST_CASE("D3: a bit flip anywhere in raft.db is detected or harmless") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const Files intact = read_files(scratch / "data");
  const std::size_t size = intact.at("raft.db").size();
  REQUIRE(size > 5 * 4096);
  Random random(7);
  std::size_t rejected = 0;
  for (std::size_t offset = 0; offset < size; offset += offset < 100 ? 1 : 1 + random.below(160)) {
    Files files = intact;
    files["raft.db"][offset] = static_cast<char>(files["raft.db"][offset] ^ (1 << random.below(8)));
    replace_files(scratch / "data", files);
    raft::RecoveredLog recovered;
    if (open_error_at(scratch / "data", &recovered).empty()) {
      REQUIRE_MESSAGE(recovered.entries == entries_after({}, {3}, 200), "byte ", offset);
      REQUIRE_MESSAGE(recovered.hard_state == stored_hard_state, "byte ", offset);
    } else {
      ++rejected;
      REQUIRE_MESSAGE(read_files(scratch / "data") == files, "byte ", offset);
    }
  }
  CHECK(rejected > 100);
}

TEST_CASE("D3: missing, zeroed, misplaced or overwritten pages of raft.db are detected") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const Files intact = read_files(scratch / "data");
  const std::string& intact_bytes = intact.at("raft.db");
  const std::size_t pages = intact_bytes.size() / 4096;
  std::vector<std::string> corrupted_copies;
  for (std::size_t page = 0; page < pages; ++page) {
    corrupted_copies.push_back(intact_bytes.substr(0, page * 4096));
    corrupted_copies.push_back(intact_bytes.substr(0, page * 4096 + 777));
    corrupted_copies.push_back(intact_bytes);
    corrupted_copies.back().replace(page * 4096, 4096, 4096, '\0');
    corrupted_copies.push_back(intact_bytes);
    corrupted_copies.back().replace(page * 4096, 512, 512, '\xa5');
    corrupted_copies.push_back(intact_bytes);
    corrupted_copies.back().replace(
        page * 4096, 4096, intact_bytes, (page + 1) % pages * 4096, 4096);
  }
  corrupted_copies.push_back(std::string(intact_bytes.size(), '\0'));
  corrupted_copies.push_back("not a database at all, but longer than a hundred bytes: " +
                             std::string(intact_bytes.size(), 'x'));
  for (const std::string& bytes : corrupted_copies) {
    Files files = intact;
    files["raft.db"] = bytes;
    replace_files(scratch / "data", files);
    const std::string message = open_error_at(scratch / "data");
    CHECK(message.starts_with((scratch / "data/raft.db") + " is damaged: "));
    CHECK(read_files(scratch / "data") == files);
  }
}

TEST_CASE("a missing file is detected") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const Files intact = read_files(scratch / "data");
  std::filesystem::remove(scratch / "data/raft.db");
  check_rejected(scratch / "data", "raft.db", "is missing");
  std::filesystem::remove(scratch / "data/identity");
  check_rejected(scratch / "data", "raft.db", "is missing");
  {
    const store::DataDirectory directory(scratch / "data");
    CHECK(LogStore::exists(directory));
  }
  replace_files(scratch / "data", intact);
  std::filesystem::remove(scratch / "data/identity");
  check_rejected(scratch / "data", "identity", "is missing although raft.db exists");
}

TEST_CASE("D14: a corrupt identity file, a wrong or old raft.db and a stray journal are detected") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const Files intact = read_files(scratch / "data");
  Files files = intact;
  files["identity"][60] = 'X';
  replace_files(scratch / "data", files);
  check_rejected(scratch / "data", "identity", "is damaged: it does not match its checksum");

  make_log(scratch / "other");
  files = intact;
  files["raft.db"] = read_file_bytes(scratch / "other/raft.db");
  replace_files(scratch / "data", files);
  check_rejected(scratch / "data", "raft.db", "comes from another data directory");

  replace_files(scratch / "data", intact);
  CHECK(open_error_at(scratch / "data").empty());
  CHECK(open_error_at(scratch / "data").empty());
  write_file_bytes(scratch / "data/raft.db", intact.at("raft.db"));
  check_rejected(scratch / "data",
                 "raft.db",
                 "is an old copy: its incarnation is 1, but the directory's is 3");

  replace_files(scratch / "data", intact);
  write_file_bytes(scratch / "data/raft.db-journal", "hot");
  check_rejected(scratch / "data",
                 "raft.db-journal",
                 "was not created by graftd: another program wrote to raft.db");
}

TEST_CASE("D14: an old raft.db of the same incarnation is detected after a clean shutdown") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  replace_files(scratch / "later", read_files(scratch / "data"));
  CHECK(open_error_at(scratch / "data").empty());
  {
    store::DataDirectory directory(scratch / "later");
    LogStore log = LogStore::open(directory, node0);
    log.write({.hard_state = raft::HardState{{4}, std::nullopt}});
  }
  write_file_bytes(scratch / "later/raft.db", read_file_bytes(scratch / "data/raft.db"));
  check_rejected(scratch / "later",
                 "raft.db",
                 "is an old copy: its term, vote or log differ from those recorded at shutdown");
}

TEST_CASE("D12: a raft.db that another program has open is not reported as corrupt") {
  const ScratchDirectory scratch;
  make_log(scratch / "data");
  const ChildResult child = run_in_child([&] {
    store::Database other(scratch / "data/raft.db", store::Journal::wal);
    CHECK(other.query_integer("SELECT count(*) FROM entry") == 200);
    const ChildResult second = run_in_child([&] {
      store::DataDirectory directory(scratch / "data");
      LogStore::open(directory, node0);
    });
    throw std::runtime_error(second.stderr_text);
  });
  CHECK(child.stderr_text.starts_with((scratch / "data/raft.db") +
                                      " is open in another program; close that"));
  CHECK(open_error_at(scratch / "data").empty());
}

TEST_CASE("a start that fails between writing raft.db and the identity file is harmless") {
  const ScratchDirectory scratch;
  const auto fail_identity_write = [&](bool is_first_start) {
    std::filesystem::create_directory(scratch / "data/identity.new");
    CHECK(store_error_of([&] {
            store::DataDirectory directory(scratch / "data");
            if (is_first_start) {
              LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
            } else {
              LogStore::open(directory, node0);
            }
          }).starts_with("cannot use " + (scratch / "data/identity.new")));
    std::filesystem::remove(scratch / "data/identity.new");
  };
  std::filesystem::create_directory(scratch / "data");
  fail_identity_write(true);
  CHECK(open_error_at(scratch / "data").empty());
  fail_identity_write(false);
  store::DataDirectory directory(scratch / "data");
  CHECK(LogStore::open(directory, node0).identity().incarnation == Incarnation{3});
}

TEST_CASE("an interrupted creation is started over") {
  const ScratchDirectory scratch;
  {
    store::DataDirectory directory(scratch / "data");
    write_file_bytes(scratch / "data/raft.db.new", "half");
    write_file_bytes(scratch / "data/raft.db.new-wal", "half");
    CHECK_FALSE(LogStore::exists(directory));
    LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
  }
  CHECK(open_error_at(scratch / "data").empty());
  CHECK(read_files(scratch / "data").size() == 5);
}

}  // namespace graftd::test
