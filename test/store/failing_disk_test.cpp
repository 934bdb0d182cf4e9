#include "test/store/failing_disk.hpp"

#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <unistd.h>

// Tests the log store under power cuts and I/O errors at random points.

using namespace graftd::store;

namespace graftd::test {

namespace {

// A log that is written in rounds, each with its own fault, and a model of what it must contain.
struct LogWorkload {
  std::string path;
  LogModel model;
  std::uint64_t next_batch = 1;  // The number to pass to make_batch next.
  raft::LogWrite (*make_batch)(const LogModel&, std::uint64_t number);
  std::uint64_t batches_per_round = 12;
  int wal_pages = 0;  // The threshold for run_maintenance() between writes; 0 disables the call.
};

// Returns a batch with only a term and a vote, which adds one page to the WAL.
raft::LogWrite vote_batch(const LogModel& model, std::uint64_t) {
  return {.hard_state = raft::HardState{model.hard_state.term.next(), NodeId{"node1"}}};
}

raft::LogWrite random_batch(const LogModel& model, std::uint64_t number) {
  Random random(number * 7919);
  return random_write(model, random, 600);
}

log::LogStore open_or_create_log(DataDirectory& directory) {
  return log::LogStore::exists(directory)
             ? log::LogStore::open(directory, node0)
             : log::LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
}

// Writes one round of batches and reports the number of each durable one to `report_fd`. Exits with
// ack_after_failure_exit_code if a write returns after the disk has failed.
void write_round(const LogWorkload& workload, int report_fd) {
  DataDirectory directory(workload.path);
  log::LogStore log = open_or_create_log(directory);
  LogModel model = to_model(log.release_recovered());
  std::uint64_t number = workload.next_batch;
  for (std::uint64_t i = 0; i < workload.batches_per_round; ++i, ++number) {
    const raft::LogWrite write = workload.make_batch(model, number);
    log.write(write);
    model.apply(write);
    if (disk_has_failed() || ::write(report_fd, &number, sizeof number) != sizeof number) {
      _exit(ack_after_failure_exit_code);
    }
    if (workload.wal_pages > 0) {
      log.run_maintenance(workload.wal_pages);
    }
  }
}

// Checks that the log contains all reported batches and at most one more, and updates the model.
// Recovers from a copy, so that the next round starts from the files as the fault left them.
void check_durable_batches(LogWorkload& workload, int report_fd) {
  for (std::uint64_t reported = 0;
       read(report_fd, &reported, sizeof reported) == sizeof reported;) {
    REQUIRE(reported == workload.next_batch);
    workload.model.apply(workload.make_batch(workload.model, workload.next_batch++));
  }
  const std::string copy = workload.path + ".copy";
  std::filesystem::remove_all(copy);
  std::filesystem::copy(workload.path, copy);
  DataDirectory directory(copy);
  const LogModel found = to_model(open_or_create_log(directory).release_recovered());
  if (found != workload.model) {
    workload.model.apply(workload.make_batch(workload.model, workload.next_batch++));
  }
  REQUIRE(found == workload.model);
}

ChildResult run_with_fault(LogWorkload& workload,
                           DiskFault fault,
                           std::uint64_t fail_at,
                           std::uint64_t seed) {
  int report_pipe[2];
  REQUIRE(pipe(report_pipe) == 0);
  const ChildResult child = run_in_child([&] {
    install_failing_disk(fault, fail_at, seed);
    write_round(workload, report_pipe[1]);
  });
  close(report_pipe[1]);
  CAPTURE(child.stderr_text);
  CHECK(child.exit_code != ack_after_failure_exit_code);
  check_durable_batches(workload, report_pipe[0]);
  close(report_pipe[0]);
  return child;
}

}  // namespace

TEST_CASE("D1, D5, D11, S18: power cuts lose nothing that was reported durable") {
  Random random(1);
  int power_cuts = 0;
  for (int i = 0; i < 40; ++i) {
    const ScratchDirectory scratch;
    LogWorkload workload{.path = scratch / "data",
                         .model = {},
                         .make_batch = random_batch,
                         .wal_pages = i % 2 == 0 ? 0 : 12};
    for (int round = 0; round < 4; ++round) {
      CAPTURE(i);
      CAPTURE(round);
      const ChildResult child =
          run_with_fault(workload, DiskFault::power_cut, 1 + random.below(60), random.next());
      power_cuts += child.exit_code == power_cut_exit_code ? 1 : 0;
      REQUIRE((child.exit_code == 0 || child.exit_code == power_cut_exit_code));
    }
  }
  CHECK(power_cuts > 70);
}

TEST_CASE("compacted segments are freed, and no entry is lost, whichever write fails") {
  std::vector<Entry> entries;
  for (Position last; entries.size() < 3; last = position_of(entries.back())) {
    entries.push_back(entry_after(last, {1}, std::string(entries.size() < 2 ? 300'000 : 1, 'x')));
  }
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  {
    DataDirectory directory(path);
    auto store = log::LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
    store.write({.entries = {entries[0]}, .hard_state = raft::HardState{{1}, node0}});
    store.run_maintenance(1);
    store.write({.entries = {entries[1], entries[2]}});
  }
  const auto files = read_files(path);
  constexpr int no_fault = 50;
  constexpr int not_freed = 51;
  for (const DiskFault fault : {DiskFault::no_space, DiskFault::power_cut}) {
    ChildResult child;
    for (std::uint64_t fail_at = 1; child.exit_code != no_fault; ++fail_at) {
      replace_files(path, files);
      child = run_in_child([&] {
        install_failing_disk(fault, fail_at, fail_at);
        DataDirectory directory(path);
        auto store = log::LogStore::open(directory, node0);
        if (store.try_write({.compact_to = position_of(entries[0])})) {
          store.run_maintenance(1);
          store.release_space(entries[1].index);
          if (directory.file_size("raft.db") > 300'000) {
            _exit(not_freed);
          }
          store.release_space(entries[2].index);
        }
        _exit(disk_has_failed() ? 0 : no_fault);
      });
      INFO(fail_at, ": ", child.stderr_text);
      REQUIRE(child.signal == 0);
      REQUIRE(child.exit_code != not_freed);
      DataDirectory directory(path);
      const raft::RecoveredLog found = log::LogStore::open(directory, node0).release_recovered();
      CHECK(found.base.index.value + found.entries.size() == entries.size());
    }
  }
}

TEST_CASE("D2, D7: a node stops at its first failed fsync or write") {
  Random random(2);
  int aborted = 0;
  int start_failures = 0;
  for (int i = 0; i < 60; ++i) {
    const ScratchDirectory scratch;
    LogWorkload workload{.path = scratch / "data", .model = {}, .make_batch = random_batch};
    run_with_fault(workload, DiskFault::power_cut, 100'000, 0);
    const DiskFault fault = i % 2 == 0 ? DiskFault::failed_sync : DiskFault::failed_write;
    CAPTURE(i);
    constexpr std::uint64_t operations = 18;  // Of each kind: a commit is one write and one fsync.
    const ChildResult child =
        run_with_fault(workload, fault, 1 + random.below(operations), random.next());
    CAPTURE(child.stderr_text);
    REQUIRE((child.signal == SIGABRT || child.exit_code <= 1));
    aborted += child.signal == SIGABRT ? 1 : 0;
    start_failures += child.exit_code == 1 ? 1 : 0;
  }
  CHECK(aborted > 20);
  CHECK(start_failures > 0);
}

TEST_CASE("D2: an fsync failure during a WAL checkpoint also stops the node") {
  const ScratchDirectory scratch;
  // Each commit adds one page to the WAL, and fsync number n + 7 completes the commit of page n.
  // The last page is followed by two fsyncs for the checkpoint and one for the restarted WAL.
  constexpr int pages = 20;
  constexpr std::uint64_t full_at = pages + 7;
  for (std::uint64_t fail_at = full_at; fail_at <= full_at + 3; ++fail_at) {
    std::filesystem::remove_all(scratch / "data");
    LogWorkload workload{.path = scratch / "data",
                         .model = {},
                         .make_batch = vote_batch,
                         .batches_per_round = full_at + 3,
                         .wal_pages = pages};
    const ChildResult child = run_with_fault(workload, DiskFault::failed_sync, fail_at, 0);
    CAPTURE(fail_at);
    CHECK(child.signal == SIGABRT);
    CHECK(workload.next_batch == 18);
  }
}

}  // namespace graftd::test
