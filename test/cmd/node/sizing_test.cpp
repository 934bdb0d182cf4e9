#include "cmd/node/options/sizing.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/cgroup.hpp"
#include "core/kv/quota/quota.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <unistd.h>

// Tests the memory limits of the process, and the defaults that follow from them.

namespace graftd::node {

namespace {

// A temporary directory that stands for the root of the file system.
struct FakeRoot {
  ~FakeRoot() { std::filesystem::remove_all(root); }

  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text << "\n";
  }

  const std::string root =
      std::filesystem::temp_directory_path() / ("graftd-cgroup-" + std::to_string(getpid()));
};

Options options_for_memory(std::uint64_t usable_bytes, std::uint64_t client_memory = 0) {
  Options options;
  options.memory_limit = {"the limit", usable_bytes, usable_bytes};
  options.client_memory_bytes =
      client_memory != 0 ? client_memory : default_client_memory(options.memory_limit);
  check_client_memory(options);
  scale_defaults_to_memory(options);
  set_quota(options, default_quota_bytes(options));
  return options;
}

}  // namespace

TEST_CASE_FIXTURE(FakeRoot, "the cgroup v2 limit is the smallest among the ancestors") {
  CHECK(!cli::read_cgroup_memory_limit(root));
  write("/proc/self/mountinfo", "30 1 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  write("/proc/self/cgroup", "0::/pods/one");
  write("/sys/fs/cgroup/pods/one/memory.max", "max");
  CHECK(!cli::read_cgroup_memory_limit(root));
  write("/sys/fs/cgroup/pods/memory.max", "5000");
  write("/sys/fs/cgroup/other/memory.max", "1000");
  CHECK(cli::read_cgroup_memory_limit(root) == 5000);
}

TEST_CASE_FIXTURE(FakeRoot, "the cgroup v1 limit includes ancestors that are not mounted") {
  write("/proc/self/mountinfo",
        "31 1 0:27 /docker/a /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory");
  write("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/a");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9000");
  CHECK(cli::read_cgroup_memory_limit(root) == 9000);
  write("/sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 7000");
  CHECK(cli::read_cgroup_memory_limit(root) == 7000);
}

TEST_CASE_FIXTURE(FakeRoot, "the CPU limit of a cgroup is rounded up to cores") {
  write("/proc/self/mountinfo", "30 1 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  write("/proc/self/cgroup", "0::/pods/one");
  write("/sys/fs/cgroup/pods/one/cpu.max", "max 100000");
  CHECK(!cli::read_cgroup_cpu_limit(root));
  write("/sys/fs/cgroup/pods/cpu.max", "250000 100000");
  CHECK(cli::read_cgroup_cpu_limit(root) == 3);
  write("/proc/self/mountinfo", "31 1 0:27 / /v1 rw - cgroup cgroup rw,cpu,cpuacct");
  write("/proc/self/cgroup", "5:cpu,cpuacct:/a");
  write("/v1/cpu.cfs_quota_us", "-1");
  write("/v1/cpu.cfs_period_us", "100000");
  CHECK(!cli::read_cgroup_cpu_limit(root));
  write("/v1/a/cpu.cfs_quota_us", "10000");
  write("/v1/a/cpu.cfs_period_us", "100000");
  CHECK(cli::read_cgroup_cpu_limit(root) == 1);
}

TEST_CASE("a full store, the log and the clients fit, wherever the line is") {
  for (const std::uint64_t mebibytes : {200U, 330U, 1000U, 4000U, 64'000U}) {
    for (const std::uint64_t percent : {0U, 20U, 50U, 70U}) {
      const Options options = options_for_memory(mebibytes << 20, mebibytes * percent / 100 << 20);
      CHECK(options.quota_bytes * 175 / 100 + options.client_memory_bytes +
                options.replica.follower_log_bytes_max() <=
            mebibytes << 20);
    }
  }
}

TEST_CASE("clients get a third of the usable memory, and the store the rest") {
  const Options options = options_for_memory(480 << 20);
  CHECK(options.client_memory_bytes == 160 << 20);
  CHECK(options.quota_bytes == 119 << 20);
  CHECK(options_for_memory(480 << 20, 60 << 20).quota_bytes == 177 << 20);
  CHECK(options_for_memory(480 << 20, 432 << 20).quota_bytes < 20 << 20);
  CHECK_THROWS_WITH_AS(options_for_memory(480 << 20, 433 << 20),
                       doctest::Contains("at most 432MiB"),
                       cli::UsageError);
}

TEST_CASE("a large machine keeps the usual defaults") {
  const Options options = options_for_memory(std::uint64_t{17} << 30);
  CHECK(options.quota_bytes == std::uint64_t{4} << 30);
  CHECK(options.client_memory_bytes == 1792 << 20);
  CHECK(options.replica.unsaved_bytes_max == Options().replica.unsaved_bytes_max);
}

TEST_CASE("a member is too small only if it would lower the quota below what the store holds") {
  const Options options = options_for_memory(480 << 20);
  const auto shortage = [&](std::uint64_t used, std::uint64_t quota) {
    return find_share_shortage(options,
                               {.memory_limit_bytes = quota << 20, .memory_bytes = used << 20})
        .value_or("");
  };
  CHECK(shortage(120, 177).empty());
  CHECK(shortage(150, 119).empty());
  CHECK(shortage(150, 100).empty());
  const std::string advice = shortage(130, 177);
  const std::uint64_t clients = std::stoull(advice.substr(advice.find("-client-memory=") + 15));
  CHECK(options_for_memory(480 << 20, clients << 20).quota_bytes > 162 << 20);
  CHECK(options_for_memory(480 << 20, (clients + 1) << 20).quota_bytes <= 162 << 20);
  CHECK(shortage(200, 177).ends_with("or set -client-memory=60MiB"));
  CHECK(shortage(300, 400).ends_with(" MiB"));
}

TEST_CASE("a default quota that has shrunk with the memory is not imposed on a larger store") {
  Options options = options_for_memory(std::uint64_t{7} << 30);
  const kv::QuotaStatus store{.limit_bytes = std::uint64_t{4} << 30,
                              .live_bytes = std::uint64_t{3} << 30};
  CHECK(find_share_shortage(options, store).value_or("").find("-quota-bytes=4096MiB") !=
        std::string::npos);
  set_quota(options, 1 << 30);
  CHECK(!find_share_shortage(options, store));
}

TEST_CASE("the memory limit that the error names has room for the store, but not twice") {
  for (const std::uint64_t mebibytes : {100U, 700U, 9000U}) {
    const std::string error =
        describe_memory_shortage(options_for_memory(200 << 20), mebibytes << 20);
    Options advised =
        options_for_memory(std::stoull(error.substr(error.find("at least") + 8)) << 20);
    set_quota(advised, kv::quota_bytes_max);
    CHECK(advised.quota_bytes > mebibytes << 20);
    CHECK(advised.quota_bytes < 2 * mebibytes << 20);
  }
}

}  // namespace graftd::node
