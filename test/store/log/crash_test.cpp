#include "store/log/log.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

// Tests the log store with real process kills and file size limits.

using namespace graftd::store::log;

namespace graftd::test {

namespace {

// Returns a batch that depends only on `model` and `number`, so that the parent can reproduce what
// the child has written.
raft::LogWrite nth_batch(const LogModel& model, std::uint64_t number) {
  Random random(number);
  return random_write(model, random, 1500);
}

raft::RecoveredLog recover_log(const std::string& path, std::uint64_t* incarnation = nullptr) {
  store::DataDirectory directory(path);
  LogStore log = LogStore::open(directory, node0);
  if (incarnation != nullptr) {
    *incarnation = log.identity().incarnation.value;
  }
  return log.release_recovered();
}

void make_empty_log(const std::string& path) {
  store::DataDirectory directory(path);
  LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
}

// Writes batches forever and reports the number of each durable one to `report_fd`.
void write_batches(const std::string& path, std::uint64_t number, int report_fd) {
  store::DataDirectory directory(path);
  LogStore log = LogStore::open(directory, node0);
  for (LogModel model = to_model(log.release_recovered());; ++number) {
    const raft::LogWrite write = nth_batch(model, number);
    log.write(write);
    model.apply(write);
    if (::write(report_fd, &number, sizeof number) != sizeof number) {
      _exit(3);
    }
    log.run_maintenance(20);
  }
}

// Kills the child after `reports_max` reports. Returns the total number of reports, which can be
// higher.
std::uint64_t count_reports_until_kill(pid_t child, int report_fd, std::uint64_t reports_max) {
  std::uint64_t seen = 0;
  std::uint64_t number = 0;
  while (read(report_fd, &number, sizeof number) == sizeof number) {
    if (++seen == reports_max) {
      kill(child, SIGKILL);
    }
  }
  close(report_fd);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  REQUIRE(WIFSIGNALED(status));
  return seen;
}

}  // namespace

TEST_CASE("after a kill the log contains every durable batch and no partial one") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  make_empty_log(path);
  Random random(99);
  LogModel model;
  std::uint64_t number = 1;
  for (int round = 0; round < 10; ++round) {
    int report_pipe[2];
    REQUIRE(pipe(report_pipe) == 0);
    const pid_t child = fork();
    REQUIRE(child >= 0);
    if (child == 0) {
      close(report_pipe[0]);
      write_batches(path, number, report_pipe[1]);
    }
    close(report_pipe[1]);
    const std::uint64_t durable =
        count_reports_until_kill(child, report_pipe[0], 1 + random.below(40));
    for (std::uint64_t i = 0; i < durable; ++i) {
      model.apply(nth_batch(model, number++));
    }
    const LogModel found = to_model(recover_log(path));
    if (found != model) {  // The child was killed between a write and its report.
      model.apply(nth_batch(model, number++));
    }
    REQUIRE(found == model);
  }
  CHECK(number > 50);
}

TEST_CASE("every start increments the incarnation, also after a crash") {
  const ScratchDirectory scratch;
  make_empty_log(scratch / "data");
  for (std::uint64_t crashed_incarnation = 2; crashed_incarnation < 8; crashed_incarnation += 2) {
    run_in_child([&] {
      store::DataDirectory directory(scratch / "data");
      LogStore log = LogStore::open(directory, node0);
      raise(SIGKILL);
    });
    std::uint64_t incarnation = 0;
    recover_log(scratch / "data", &incarnation);
    CHECK(incarnation == crashed_incarnation + 1);
  }
}

TEST_CASE("a crash during the first start leaves a usable directory") {
  const ScratchDirectory scratch;
  for (bool before_first_write : {true, false}) {
    const std::string path = scratch / (before_first_write ? "a" : "b");
    run_in_child([&] {
      store::DataDirectory directory(path);
      LogStore log = LogStore::create(directory, new_identity("node0"), raft::RecoveredLog());
      if (!before_first_write) {
        log.write({.entries = entries_after({}, {1}, 3)});
      }
      raise(SIGKILL);
    });
    CHECK(recover_log(path).entries.size() == (before_first_write ? 0 : 3));
  }
}

TEST_CASE("D7: a failed write aborts the process and preserves the durable batches") {
  const ScratchDirectory scratch;
  const std::string path = scratch / "data";
  make_empty_log(path);
  int report_pipe[2];
  REQUIRE(pipe(report_pipe) == 0);
  const ChildResult child = run_in_child([&] {
    std::signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{200'000, 200'000};
    setrlimit(RLIMIT_FSIZE, &limit);
    close(report_pipe[0]);
    write_batches(path, 1, report_pipe[1]);
  });
  close(report_pipe[1]);
  CHECK(child.signal == SIGABRT);
  CHECK(child.stderr_text.starts_with("graftd: cannot write to " + path + "/raft"));
  CHECK(child.stderr_text.find(
            "File too large. The node is exiting: a failed write is never retried") !=
        std::string::npos);
  LogModel model;
  std::uint64_t durable = 0;
  for (std::uint64_t number = 0; read(report_pipe[0], &number, sizeof number) == sizeof number;) {
    model.apply(nth_batch(model, number));
    ++durable;
  }
  close(report_pipe[0]);
  CHECK(durable > 2);
  CHECK(to_model(recover_log(path)) == model);
}

TEST_CASE("D8: a start that cannot write fails with an explanation, and a later start succeeds") {
  const ScratchDirectory scratch;
  make_empty_log(scratch / "data");
  const ChildResult child = run_in_child([&] {
    std::signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{100, 100};
    setrlimit(RLIMIT_FSIZE, &limit);
    store::DataDirectory directory(scratch / "data");
    LogStore::open(directory, node0);
  });
  CHECK(child.exit_code == 1);
  CHECK(child.stderr_text.starts_with("cannot write " + (scratch / "data/raft.db") + ": "));
  CHECK(child.stderr_text.find("correct the cause, and start again") != std::string::npos);
  CHECK(recover_log(scratch / "data").entries.empty());
}

}  // namespace graftd::test
