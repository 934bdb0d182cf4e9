#include "cmd/node/storage/disk_threads.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <future>
#include <string>
#include <utility>

// Tests the thread that writes the Raft log, and the monitor of free disk space.

namespace graftd::node {

namespace {

raft::LogWrite sample_write() {
  raft::LogWrite write;
  write.hard_state = raft::HardState{{7}, std::nullopt};
  return write;
}

}  // namespace

TEST_CASE("D8: a write to a full disk is retried until it succeeds") {
  std::atomic<int> attempts = 0;
  std::string space_checks;
  std::promise<void> done;
  {
    LogWriterThread disk(
        {.try_write = [&](const raft::LogWrite&) { return ++attempts == 3; },
         .check_space =
             [&](bool write_failed) { space_checks += write_failed ? "full " : "ok "; }});
    disk.submit(sample_write(), [&](Duration) { done.set_value(); });
    done.get_future().wait();
  }
  CHECK(attempts == 3);
  CHECK(space_checks.find("full full ok ") != std::string::npos);
}

TEST_CASE("D8: shutdown does not wait for free disk space") {
  std::promise<void> attempted;
  bool done = false;
  {
    bool first = true;
    LogWriterThread disk({.try_write = [&](const raft::LogWrite&) {
      if (std::exchange(first, false)) {
        attempted.set_value();
      }
      return false;
    }});
    disk.submit(sample_write(), [&](Duration) { done = true; });
    attempted.get_future().wait();
  }
  CHECK_FALSE(done);
}

TEST_CASE("maintenance runs after the completion callback and before the next write") {
  std::string order;
  std::promise<void> done;
  {
    LogWriterThread disk({.try_write =
                              [&](const raft::LogWrite&) {
                                order += "write ";
                                return true;
                              },
                          .run_maintenance = [&] { order += "tidy "; }});
    disk.submit(sample_write(), [&](Duration) {
      order += "report ";
      done.set_value();
    });
    done.get_future().wait();
    std::promise<void> second_done;
    disk.submit(sample_write(), [&](Duration) { second_done.set_value(); });
    second_done.get_future().wait();
  }
  CHECK(order == "write report tidy write tidy ");
}

TEST_CASE("disk space is low below the reserve and recovers with a margin") {
  constexpr std::uint64_t huge_reserve = std::uint64_t{1} << 60;
  DiskSpaceMonitor small("/", 0);
  CHECK_FALSE(small.check(false).has_value());
  CHECK(small.check(true)->space == DiskSpace::none);
  CHECK_FALSE(small.check(true).has_value());
  CHECK(small.check(false)->space == DiskSpace::enough);

  DiskSpaceMonitor large("/", huge_reserve);
  const std::optional<replica::DiskSpaceChange> low = large.check(false);
  REQUIRE(low.has_value());
  CHECK(low->space == DiskSpace::low);
  CHECK(low->free_bytes > 0);
  CHECK(low->free_bytes < huge_reserve);
  CHECK(large.check(true)->space == DiskSpace::none);
  CHECK(large.check(false)->space == DiskSpace::low);

  // The free space is just above the reserve. It counts as low only after the
  // disk has run short.
  DiskSpaceMonitor between("/", low->free_bytes - low->free_bytes / 200);
  CHECK_FALSE(between.check(false).has_value());
  CHECK(between.check(true)->space == DiskSpace::none);
  CHECK(between.check(false)->space == DiskSpace::low);

  DiskSpaceMonitor unknown("/no such place", huge_reserve);
  CHECK_FALSE(unknown.check(false).has_value());
}

}  // namespace graftd::node
