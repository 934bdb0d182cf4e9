#include "test/store/failing_disk.hpp"
#include "test/store/script.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <map>
#include <unistd.h>

using namespace graftd::store;

namespace graftd::test {

namespace {

// A disk that stays full is given space after so many attempts.
constexpr int attempts_max = 3;

// So few that the log is copied into its file several times in a life.
constexpr int test_wal_pages = 10;
// So few that they are merged several times.
constexpr std::size_t test_runs_max = 2;

// What a child has got done.
struct ProgressReporter {
  int report_fd = -1;
  bool io_errors = false;

  // Nobody is told of a write after the disk has failed.
  void report(std::uint32_t steps) const {
    if ((io_errors && disk_has_failed()) ||
        ::write(report_fd, &steps, sizeof steps) != static_cast<ssize_t>(sizeof steps)) {
      _exit(ack_after_failure_exit_code);
    }
  }
};

template <class Attempt>
void retry_until_space(const Attempt& attempt) {
  for (int i = 0; !attempt(); ++i) {
    if (i == attempts_max) {
      free_disk_space();
    }
  }
}

void execute_step(state::Stores& stores, const Step& step) {
  if (const auto* write = std::get_if<raft::LogWrite>(&step)) {
    retry_until_space([&] { return stores.log.try_write(*write); });
    stores.log.maybe_checkpoint(test_wal_pages);
  } else if (const auto* state = std::get_if<kv::SnapshotWrite>(&step)) {
    retry_until_space([&] { return stores.state.try_write(*state).has_value(); });
    stores.state.run_maintenance(test_runs_max);  // a step of several
  }
}

void run_script(const std::string& path,
                const std::vector<Step>& script,
                const ProgressReporter& progress) {
  DataDirectory directory(path);
  std::optional<state::Stores> stores(open_or_create_stores(directory));
  std::uint32_t steps_done = 0;
  progress.report(steps_done);
  for (const Step& step : script) {
    if (std::holds_alternative<Restart>(step)) {
      stores.reset();
      if (disk_has_failed()) {
        return;  // an orderly stop that failed is no error, but an end
      }
      stores.emplace(open_or_create_stores(directory));
    } else {
      execute_step(*stores, step);
    }
    progress.report(++steps_done);
  }
  while (stores->state.run_maintenance()) {
  }
}

struct RunCounts {
  std::uint64_t cases = 0;
  std::uint64_t power_cuts = 0;      // the power
  std::uint64_t aborted = 0;         // because a write failed
  std::uint64_t start_failures = 0;  // to start, because nothing could be written
  std::uint64_t finished = 0;
};

class FaultEnumerator {
 public:
  // The first start and a step, or the life of a directory that is there.
  explicit FaultEnumerator(bool first_start) {
    if (first_start) {
      script_.resize(1);
    } else {
      {
        DataDirectory directory(scratch_ / "made");
        open_or_create_stores(directory);
      }
      initial_files_ = read_files(scratch_ / "made");
    }
    for (std::size_t steps = 0; steps <= script_.size(); ++steps) {
      expected_.push_back(disk_after(script_, steps).recover());
    }
  }

  // The script without a fault; its calls.
  std::uint64_t count_calls(DiskFault fault) {
    int count_pipe[2];
    REQUIRE(pipe(count_pipe) == 0);
    const std::string path = scratch_ / "count";
    prepare_directory(path);
    const ChildResult child = run_in_child([&] {
      install_failing_disk(fault, 1'000'000'000, 0);
      run_script(path, script_, {.report_fd = open_dev_null()});
      const std::uint64_t count = disk_call_count();
      REQUIRE(::write(count_pipe[1], &count, sizeof count) == sizeof count);
    });
    REQUIRE(child.stderr_text == "");
    REQUIRE(child.exit_code == 0);
    std::uint64_t count = 0;
    REQUIRE(read(count_pipe[0], &count, sizeof count) == sizeof count);
    close(count_pipe[0]);
    close(count_pipe[1]);
    DataDirectory directory(path);
    CHECK(sim::describe_difference(open_or_create_stores(directory).release_recovered(),
                                   expected(script_.size())) == "");
    return count;
  }

  void fail_each_call(DiskFault fault, std::uint64_t seed, bool io_errors) {
    const std::uint64_t calls = count_calls(fault);
    std::filesystem::remove_all(scratch_ / "count");
    for (std::uint64_t call = 1; call <= calls; ++call) {
      CAPTURE(call);
      fail_one_call(fault, call, seed, io_errors);
    }
  }

  RunCounts counts;

 private:
  static int open_dev_null() { return ::open("/dev/null", 1); }

  const replica::RecoveredState& expected(std::size_t steps) const { return expected_.at(steps); }

  void fail_one_call(DiskFault fault, std::uint64_t call, std::uint64_t seed, bool io_errors) {
    const std::string path = scratch_ / ("data" + std::to_string(counts.cases++));
    prepare_directory(path);
    int report_pipe[2];
    REQUIRE(pipe(report_pipe) == 0);
    const ChildResult child = run_in_child([&] {
      install_failing_disk(fault, call, seed * 1'000'000 + call);
      run_script(path, script_, {.report_fd = report_pipe[1], .io_errors = io_errors});
    });
    close(report_pipe[1]);
    CAPTURE(child.stderr_text);
    std::uint32_t steps_done = 0;
    for (std::uint32_t steps = 0; read(report_pipe[0], &steps, sizeof steps) == sizeof steps;) {
      steps_done = steps;
    }
    close(report_pipe[0]);
    record_outcome(child);
    check_recovered(path, steps_done);
    std::filesystem::remove_all(path);
  }

  void record_outcome(const ChildResult& child) {
    if (child.signal != 0) {
      REQUIRE(child.signal == SIGABRT);
      REQUIRE(child.stderr_text.starts_with("graftd: cannot write to "));
      ++counts.aborted;
    } else if (child.exit_code == 1) {
      REQUIRE(child.stderr_text.starts_with("cannot write "));
      ++counts.start_failures;
    } else if (child.exit_code == power_cut_exit_code) {
      ++counts.power_cuts;
    } else {
      REQUIRE(child.exit_code == 0);
      ++counts.finished;
    }
  }

  // All that was reported, and perhaps the step that was under way.
  void check_recovered(const std::string& path, std::uint32_t steps_done) const {
    DataDirectory directory(path);
    replica::RecoveredState found;
    CHECK(store_error_of([&] { found = open_or_create_stores(directory).release_recovered(); }) ==
          "");
    const std::string diff = sim::describe_difference(found, expected(steps_done));
    if (diff != "" && steps_done < script_.size()) {
      CAPTURE(steps_done);
      CAPTURE(diff);
      REQUIRE(sim::describe_difference(found, expected(steps_done + 1)) == "");
    } else {
      REQUIRE(diff == "");
    }
  }

  void prepare_directory(const std::string& path) const {
    if (!initial_files_.empty()) {
      replace_files(path, initial_files_);
    }
  }

  ScratchDirectory scratch_;
  std::map<std::string, std::string> initial_files_;
  std::vector<Step> script_ = standard_script();
  std::vector<replica::RecoveredState> expected_;
};

void check_each_call(DiskFault fault, const std::string& name, bool io_errors, bool first_start) {
  FaultEnumerator enumerator(first_start);
  enumerator.fail_each_call(fault, 1, io_errors);
  const RunCounts& counts = enumerator.counts;
  const std::string label = name + (first_start ? ", first start: " : ", a life: ");
  MESSAGE(label << counts.cases << " calls, each in a run of its own; " << counts.power_cuts
                << " cut off, " << counts.aborted << " stopped, " << counts.start_failures
                << " refused to start, " << counts.finished << " went on to the end");
  CHECK(counts.cases > 50);
}

void check_both_scripts(DiskFault fault, const std::string& name, bool io_errors) {
  check_each_call(fault, name, io_errors, true);
  check_each_call(fault, name, io_errors, false);
}

}  // namespace

TEST_CASE("D1, D5, S9: the power is cut at each call, and all that was not synced is lost" *
          doctest::test_suite("slow")) {
  check_both_scripts(DiskFault::power_cut_lose_all, "nothing unsynced kept", false);
}

TEST_CASE("D1, D4, D5, S9: the power is cut at each call, and any sectors are lost" *
          doctest::test_suite("slow")) {
  check_both_scripts(DiskFault::power_cut, "some sectors kept", false);
}

TEST_CASE("S9, S11, M14: the process is killed at each call of a first start") {
  check_each_call(DiskFault::killed, "killed", false, true);
}

TEST_CASE("D2, D7: each call fails once, and nothing is acknowledged after that" *
          doctest::test_suite("slow")) {
  check_both_scripts(DiskFault::failed_call, "one call fails", true);
}

TEST_CASE("D2, D7: from each call on all fail" * doctest::test_suite("slow")) {
  check_both_scripts(DiskFault::failed_calls, "all calls fail from there on", true);
}

TEST_CASE("D7, D8: the disk is full for each write, once or for a while, and all goes on" *
          doctest::test_suite("slow")) {
  check_both_scripts(DiskFault::failed_write, "full once", false);
  check_both_scripts(DiskFault::no_space, "full for a while", false);
}

}  // namespace graftd::test
