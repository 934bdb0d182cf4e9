#include "store/etcd/fence.hpp"

#include "test/harness/support.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <optional>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

// Tests the fence that keeps etcd from starting on graftd's directory.

namespace graftd::store::etcd {

namespace {

// The directory `member` of a stopped etcd.
struct EtcdMember {
  EtcdMember() {
    std::filesystem::create_directory(directory.path_of("snap"));
    test::write_file_bytes(database, "etcd's data");
  }

  // Checks that etcd either starts on its data, or does not start and the data is kept aside.
  void check_data_is_kept() const {
    const bool is_fenced = is_fence(database);
    CHECK(has_unfenced_database(directory.path()) == !is_fenced);
    CHECK(test::read_file_bytes(is_fenced ? fenced : database) == "etcd's data");
  }

  test::ScratchDirectory scratch;
  DataDirectory directory{scratch / "member"};
  const std::string database = directory.path_of(database_file);
  const std::string fenced = directory.path_of(fenced_database_file);
};

// Runs fence() in a child, and kills it after `stops` entries to and exits from system calls.
// Returns true if the child has finished before that, and nullopt if it cannot be traced.
std::optional<bool> fence_until(DataDirectory& directory, int stops) {
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    if (ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) == 0 && raise(SIGSTOP) == 0) {
      _exit(test::store_error_of([&] { fence(directory); }).empty() ? 0 : 1);
    }
    _exit(77);
  }
  int status = 0;
  while (waitpid(child, &status, 0) == child && WIFSTOPPED(status)) {
    if (stops-- == 0 || ptrace(PTRACE_SYSCALL, child, nullptr, nullptr) != 0) {
      kill(child, SIGKILL);
    }
  }
  return WIFEXITED(status) && WEXITSTATUS(status) == 77 ? std::nullopt
                                                        : std::optional(WIFEXITED(status));
}

}  // namespace

TEST_CASE("the fence keeps etcd's database, can be repeated, and is undone by one rename") {
  EtcdMember member;
  test::write_file_bytes(member.fenced, "left by an earlier attempt");
  for (int round = 0; round < 2; ++round) {
    CHECK(has_unfenced_database(member.directory.path()));
    fence(member.directory);
    fence(member.directory);
    CHECK_FALSE(has_unfenced_database(member.directory.path()));
    member.check_data_is_kept();
    std::filesystem::rename(member.fenced, member.database);
    member.check_data_is_kept();
  }
}

TEST_CASE("a directory that etcd has never used is fenced too") {
  const test::ScratchDirectory scratch;
  DataDirectory directory(scratch / "member");
  CHECK_FALSE(has_unfenced_database(directory.path()));
  fence(directory);
  CHECK(has_fence(directory.path()));
  CHECK(std::filesystem::is_regular_file(directory.path_of(database_file)));
  CHECK_FALSE(std::filesystem::is_empty(directory.path_of("wal")));
  CHECK_FALSE(directory.contains(fenced_database_file));
}

TEST_CASE("a fence that cannot be read is not taken for a database of etcd") {
  const test::ScratchDirectory scratch;
  DataDirectory directory(scratch / "member");
  fence(directory);
  std::filesystem::remove(directory.path_of(database_file));
  // Reading the start of this file fails with EIO.
  std::filesystem::create_symlink("/proc/self/mem", directory.path_of(database_file));
  CHECK_THROWS_WITH_AS(
      has_unfenced_database(directory.path()), doctest::Contains("Input/output error"), StoreError);
}

TEST_CASE("a fence that fails leaves etcd's database in place") {
  for (const char* obstacle : {"snap/db.etcd/file", "snap/db.new/file"}) {
    EtcdMember member;
    std::filesystem::create_directories(member.directory.path_of(obstacle));
    CHECK(test::store_error_of([&] {
            fence(member.directory);
          }).starts_with("cannot replace " + member.database));
    CHECK(test::read_file_bytes(member.database) == "etcd's data");
  }
}

TEST_CASE("a kill at any system call of the fence keeps etcd's data, and a retry completes it") {
  int stops = 0;
  for (bool has_finished = false; !has_finished; ++stops) {
    CAPTURE(stops);
    EtcdMember member;
    const std::optional<bool> result = fence_until(member.directory, stops);
    if (!result) {
      return test::skip("ptrace is not permitted");
    }
    has_finished = *result;
    member.check_data_is_kept();
    fence(member.directory);
    CHECK_FALSE(has_unfenced_database(member.directory.path()));
    member.check_data_is_kept();
  }
  CHECK(stops > 20);
}

}  // namespace graftd::store::etcd
