#include "cmd/node/options/sizing.hpp"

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

Options options_for_memory(std::uint64_t usable_bytes) {
  Options options;
  options.memory_limit = {"the limit", usable_bytes, usable_bytes};
  scale_defaults_to_memory(options);
  set_quota(options, default_quota_bytes(options));
  return options;
}

}  // namespace

TEST_CASE_FIXTURE(FakeRoot, "the cgroup v2 limit is the smallest among the ancestors") {
  CHECK(!read_cgroup_memory_limit(root));
  write("/proc/self/mountinfo", "30 1 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  write("/proc/self/cgroup", "0::/pods/one");
  write("/sys/fs/cgroup/pods/one/memory.max", "max");
  CHECK(!read_cgroup_memory_limit(root));
  write("/sys/fs/cgroup/pods/memory.max", "5000");
  write("/sys/fs/cgroup/other/memory.max", "1000");
  CHECK(read_cgroup_memory_limit(root) == 5000);
}

TEST_CASE_FIXTURE(FakeRoot, "the cgroup v1 limit includes ancestors that are not mounted") {
  write("/proc/self/mountinfo",
        "31 1 0:27 /docker/a /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory");
  write("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/a");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9000");
  CHECK(read_cgroup_memory_limit(root) == 9000);
  write("/sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 7000");
  CHECK(read_cgroup_memory_limit(root) == 7000);
}

TEST_CASE("the store, the log and the clients fit at every size of the store") {
  for (const std::uint64_t mebibytes : {200U, 330U, 1000U, 4000U, 64'000U}) {
    const Options options = options_for_memory(mebibytes << 20);
    for (std::uint64_t percent = 0; percent <= 125; percent += 25) {
      const std::uint64_t store = options.quota_bytes * percent / 100;
      const std::uint64_t clients =
          guaranteed_client_memory(options) + spare_client_memory(options, store);
      CHECK(store * 14 / 10 + clients * 8 / 7 + options.replica.follower_log_bytes_max() <=
            mebibytes << 20);
    }
  }
}

TEST_CASE("clients get what the store leaves free, up to -client-memory") {
  Options options = options_for_memory(480 << 20);
  CHECK(guaranteed_client_memory(options) == 60 << 20);
  CHECK(spare_client_memory(options, 0) > 260 << 20);
  CHECK(spare_client_memory(options, options.quota_bytes) == 0);
  CHECK(name_client_memory_bound(options) == "the limit");
  const std::uint64_t quota = options.quota_bytes;
  options.client_memory_bytes = 100 << 20;
  set_quota(options, kv::quota_bytes_max);
  CHECK(options.quota_bytes == quota);
  CHECK(spare_client_memory(options, 0) == 40 << 20);
}

TEST_CASE("without a memory limit, clients leave the machine to its other tenants") {
  Options options = options_for_memory(std::uint64_t{17} << 30);
  options.memory_limit.is_shared = true;
  scale_defaults_to_memory(options);
  CHECK(guaranteed_client_memory(options) + spare_client_memory(options, 0) == 1792 << 20);
}

TEST_CASE("a large machine keeps the usual defaults") {
  const Options options = options_for_memory(std::uint64_t{17} << 30);
  CHECK(options.quota_bytes == std::uint64_t{4} << 30);
  CHECK(guaranteed_client_memory(options) == Options().client_memory_bytes);
  CHECK(options.replica.unsaved_bytes_max == Options().replica.unsaved_bytes_max);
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
