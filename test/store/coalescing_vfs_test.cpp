#include "store/coalescing_vfs.hpp"

#include "store/sqlite.hpp"
#include "test/store/failing_disk.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the SQLite VFS that combines adjacent writes.

using namespace graftd::store;

namespace graftd::test {

TEST_CASE("the coalescing VFS writes the pages of a commit in one call") {
  const ScratchDirectory scratch;
  write_file_bytes(scratch / "db", "");
  const ChildResult child = run_in_child([&] {
    install_failing_disk(DiskFault::failed_write, 1'000'000'000, 0);
    Database database(scratch / "db", store::Journal::wal, coalescing_vfs());
    database.execute("CREATE TABLE t(x)");
    const std::uint64_t before = disk_call_count();
    database.execute("INSERT INTO t VALUES (zeroblob(20000))");
    REQUIRE(disk_call_count() == before + 1);
  });
  CHECK(child.stderr_text == "");
  CHECK(child.exit_code == 0);
  CHECK(Database(scratch / "db", store::Journal::wal).query_integer("SELECT length(x) FROM t") ==
        20000);
}

TEST_CASE("the coalescing VFS writes each page of a checkpoint separately") {
  const ScratchDirectory scratch;
  write_file_bytes(scratch / "db", "");
  const ChildResult child = run_in_child([&] {
    install_failing_disk(DiskFault::failed_write, 1'000'000'000, 0);
    Database database(scratch / "db", store::Journal::wal, coalescing_vfs());
    database.execute("CREATE TABLE t(x); INSERT INTO t VALUES (zeroblob(20 * 4096))");
    const std::uint64_t before = disk_call_count();
    database.checkpoint();
    REQUIRE(disk_call_count() >= before + 20);
  });
  CHECK(child.stderr_text == "");
  CHECK(child.exit_code == 0);
}

TEST_CASE(
    "a transaction that overflows the page cache reads its own writes from the coalescing VFS") {
  const ScratchDirectory scratch;
  write_file_bytes(scratch / "db", "");
  {
    Database database(scratch / "db", store::Journal::wal, coalescing_vfs());
    database.execute("PRAGMA cache_size=2; CREATE TABLE t(n, x)");
    Transaction transaction(database);
    for (int row = 0; row < 50; ++row) {
      database.execute("INSERT INTO t VALUES (0, randomblob(3000)); UPDATE t SET n = n + 1");
    }
    transaction.commit();
  }
  Database plain(scratch / "db", Journal::wal);
  CHECK(plain.query_integer("SELECT sum(n) FROM t") == 50 * 51 / 2);
  CHECK(plain.verify_pages());
}

}  // namespace graftd::test
