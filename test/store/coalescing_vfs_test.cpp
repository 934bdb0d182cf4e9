#include "store/coalescing_vfs.hpp"

#include "store/sqlite.hpp"
#include "test/store/failing_disk.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <string>

namespace graftd::test {

TEST_CASE("the pages of a commit to gathered files are one write, and are there after it") {
  const Scratch scratch;
  put_bytes(scratch / "db", "");
  const ChildEnd end = in_child([&] {
    install_failing_disk(DiskFault::failed_write, 1'000'000'000, 0);
    Database database(scratch / "db", Database::Kind::existing, gathered_files());
    database.execute("CREATE TABLE t(x)");
    const std::uint64_t before = disk_calls();
    database.execute("INSERT INTO t VALUES (zeroblob(20000))");
    REQUIRE(disk_calls() == before + 1);
  });
  CHECK(end.errors == "");
  CHECK(end.exit_code == 0);
  CHECK(Database(scratch / "db").number_of("SELECT length(x) FROM t") == 20000);
}

TEST_CASE("a transaction that is too large for memory reads from gathered files what it wrote") {
  const Scratch scratch;
  put_bytes(scratch / "db", "");
  {
    Database database(scratch / "db", Database::Kind::existing, gathered_files());
    database.execute("PRAGMA cache_size=2; CREATE TABLE t(n, x)");
    Transaction transaction(database);
    for (int row = 0; row < 50; ++row) {
      database.execute("INSERT INTO t VALUES (0, randomblob(3000)); UPDATE t SET n = n + 1");
    }
    transaction.commit();
  }
  Database plain(scratch / "db");
  CHECK(plain.number_of("SELECT sum(n) FROM t") == 50 * 51 / 2);
  CHECK_FALSE(plain.flaw_in_pages());
}

}  // namespace graftd::test
