#include "store/sqlite.hpp"

#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <filesystem>

// Tests the SQLite wrapper.

using namespace graftd::store;

namespace graftd::test {

namespace {

std::string create_empty_file(const std::string& path) {
  write_file_bytes(path, "");
  return path;
}

}  // namespace

TEST_CASE("D12, D13: the durability and safety settings are in effect") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  CHECK(database.query_text("PRAGMA journal_mode") == "wal");
  CHECK(database.query_text("PRAGMA locking_mode") == "exclusive");
  CHECK(database.query_integer("PRAGMA synchronous") == 2);
  CHECK(database.query_integer("PRAGMA mmap_size") == 0);
  CHECK(database.query_integer("PRAGMA trusted_schema") == 0);
  CHECK(database.query_integer("PRAGMA cell_size_check") == 1);
  database.execute("CREATE TABLE t(x)");
  CHECK_THROWS_AS(database.execute("PRAGMA journal_mode=OFF; PRAGMA writable_schema=ON; "
                                   "UPDATE sqlite_schema SET sql = ''"),
                  SqliteError);
}

TEST_CASE("D13: a setting that does not take effect is an error") {
  const ScratchDirectory scratch;
  CHECK_THROWS_WITH_AS(Database(":memory:", store::Journal::wal),
                       "PRAGMA mmap_size is unavailable and cannot be set to 0",
                       SqliteError);
  try {
    const Database database(":memory:", store::Journal::wal);
  } catch (const SqliteError& error) {
    CHECK_FALSE(error.is_corruption());
  }
}

TEST_CASE("a missing file is not created, and a symbolic link is not followed") {
  const ScratchDirectory scratch;
  CHECK_THROWS_AS(Database(scratch / "missing", store::Journal::wal), SqliteError);
  CHECK_FALSE(std::filesystem::exists(scratch / "missing"));
  create_empty_file(scratch / "db");
  std::filesystem::create_symlink(scratch / "db", scratch / "link");
  CHECK_THROWS_AS(Database(scratch / "link", store::Journal::wal), SqliteError);
}

TEST_CASE("values are bound according to their types and read back unchanged") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  database.execute("CREATE TABLE t(a, b, c, d, e)");
  const std::string bytes("\0\xff\0", 3);
  const std::optional<std::string> null_value;
  Statement(database, "INSERT INTO t VALUES (?, ?, ?, ?, ?)")
      .bind(~std::uint64_t{0}, std::string_view("text"), Blob{bytes}, null_value, Blob{})
      .run();
  Statement read(database, "SELECT a, b, c, d, e, typeof(b), typeof(c), typeof(e) FROM t");
  REQUIRE(read.step());
  CHECK(read.integer(0) == ~std::uint64_t{0});
  CHECK(read.text(1) == "text");
  CHECK(read.blob(2) == bytes);
  CHECK(read.is_null(3));
  CHECK(read.blob(4).empty());
  CHECK(read.text(5) == "text");
  CHECK(read.text(6) == "blob");
  CHECK(read.text(7) == "blob");
  CHECK_FALSE(read.step());
}

TEST_CASE("a transaction that is not committed is rolled back") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  database.execute("CREATE TABLE t(x)");
  {
    const Transaction transaction(database);
    database.execute("INSERT INTO t VALUES (1)");
  }
  CHECK(database.query_integer("SELECT count(*) FROM t") == 0);
  Transaction transaction(database);
  database.execute("INSERT INTO t VALUES (1)");
  transaction.commit();
  CHECK(database.query_integer("SELECT count(*) FROM t") == 1);
}

TEST_CASE("the WAL grows until an explicit checkpoint") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  database.execute("CREATE TABLE t(x)");
  for (int i = 0; i < 1100; ++i) {
    database.execute("INSERT INTO t VALUES (1)");
  }
  const int before = database.wal_pages();
  CHECK(before > 1100);
  database.checkpoint();
  database.execute("INSERT INTO t VALUES (1)");
  CHECK(database.wal_pages() < 5);
  database.checkpoint_and_truncate_wal();
  CHECK(std::filesystem::file_size(scratch / "db-wal") == 0);
}

TEST_CASE("deleting rows does not rewrite the freed pages") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  database.execute("CREATE TABLE t(x)");
  {
    Transaction transaction(database);
    for (int i = 0; i < 100; ++i) {
      database.execute("INSERT INTO t VALUES (randomblob(16384))");
    }
    transaction.commit();
  }
  CHECK(database.wal_pages() > 400);
  database.checkpoint();
  database.execute("DELETE FROM t");
  CHECK(database.wal_pages() > 0);
  CHECK(database.wal_pages() < 50);
}

TEST_CASE("an error contains SQLite's message and result code") {
  const ScratchDirectory scratch;
  Database database(create_empty_file(scratch / "db"), store::Journal::wal);
  CHECK_THROWS_WITH_AS(database.execute("SELECT * FROM void"),
                       "SQL logic error (SQLite 1: no such table: void)",
                       SqliteError);
}

}  // namespace graftd::test
