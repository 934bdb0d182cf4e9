#include "cmd/node/options/memory_limit.hpp"

#include "store/heap.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sched.h>
#include <sstream>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace graftd::node {

namespace {

// The heap of an empty node, including the caches of its databases.
constexpr std::uint64_t base_memory_bytes = 32 << 20;
// The address space of the program and its libraries.
constexpr std::uint64_t mapped_code_bytes = 96 << 20;
// An upper bound on the threads of a node, without those for clients and for password hashes.
constexpr std::uint64_t fixed_thread_count = 15;

bool has_list_item(const std::string& comma_list, const std::string& item) {
  return ("," + comma_list + ",").find("," + item + ",") != std::string::npos;
}

void keep_smaller(std::optional<std::uint64_t>& smallest, std::uint64_t bytes) {
  smallest = std::min(smallest.value_or(bytes), bytes);
}

// Returns this process's cgroup in the v2 hierarchy or in the v1 hierarchy of `controller`. The
// lines have the form ID:CONTROLLERS:PATH; see cgroups(7).
std::optional<std::filesystem::path> find_own_cgroup(const std::string& root,
                                                     bool is_v2,
                                                     const std::string& controller) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (is_v2 ? controllers.empty() : has_list_item(controllers, controller)) {
      return path;
    }
  }
  return std::nullopt;
}

// A file of v2 contains "max" if there is no limit. The v1 statistic covers the ancestors that a
// container cannot see.
void read_cgroup_directory(const std::filesystem::path& directory,
                           std::optional<std::uint64_t>& smallest) {
  std::uint64_t bytes = 0;
  for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
    if (std::ifstream file(directory / name); file >> bytes) {
      keep_smaller(smallest, bytes);
    }
  }
  std::ifstream statistics(directory / "memory.stat");
  for (std::string name; statistics >> name >> bytes;) {
    if (name == "hierarchical_memory_limit") {
      keep_smaller(smallest, bytes);
    }
  }
}

std::optional<std::uint64_t> read_resource_limit(int resource) {
  rlimit limit{};
  if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) {
    return std::nullopt;
  }
  return limit.rlim_cur;
}

// Returns the directories of this process's cgroups for `controller`, and of their ancestors.
// proc(5) describes the lines of mountinfo: ID PARENT DEVICE ROOT MOUNT-POINT ... - TYPE SOURCE
// OPTIONS.
std::vector<std::filesystem::path> list_cgroup_directories(const std::string& root,
                                                           const std::string& controller) {
  std::vector<std::filesystem::path> directories;
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::string skipped;
    std::string mounted_cgroup;
    std::string mount_point;
    std::istringstream(line) >> skipped >> skipped >> skipped >> mounted_cgroup >> mount_point;
    std::string type;
    std::string options;
    std::istringstream(line.substr(std::min(line.find(" - "), line.size()))) >> skipped >> type >>
        skipped >> options;
    if (type != "cgroup2" && (type != "cgroup" || !has_list_item(options, controller))) {
      continue;
    }
    std::filesystem::path directory = root + mount_point;
    directories.push_back(directory);
    const std::filesystem::path own =
        find_own_cgroup(root, type == "cgroup2", controller).value_or("");
    for (const std::filesystem::path& name : own.lexically_relative(mounted_cgroup)) {
      if (name == "..") {
        break;  // The process is outside the mounted part of the hierarchy.
      }
      directory /= name;
      directories.push_back(directory);
    }
  }
  return directories;
}

}  // namespace

std::optional<std::uint64_t> read_cgroup_memory_limit(const std::string& root) {
  std::optional<std::uint64_t> smallest;
  for (const std::filesystem::path& directory : list_cgroup_directories(root, "memory")) {
    read_cgroup_directory(directory, smallest);
  }
  return smallest;
}

// Without a limit, the quota is "max" in v2 and -1 in v1.
std::optional<std::uint64_t> read_cgroup_cpu_limit(const std::string& root) {
  std::optional<std::uint64_t> smallest;
  for (const std::filesystem::path& directory : list_cgroup_directories(root, "cpu")) {
    std::int64_t quota = 0;
    std::int64_t period = 0;
    std::ifstream(directory / "cpu.max") >> quota >> period;
    std::ifstream(directory / "cpu.cfs_quota_us") >> quota;
    std::ifstream(directory / "cpu.cfs_period_us") >> period;
    if (quota > 0 && period > 0) {
      keep_smaller(smallest, static_cast<std::uint64_t>((quota + period - 1) / period));
    }
  }
  return smallest;
}

std::size_t usable_cores() {
  cpu_set_t allowed;
  const std::size_t cores = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                                ? static_cast<std::size_t>(CPU_COUNT(&allowed))
                                : std::thread::hardware_concurrency();
  return std::min<std::size_t>(cores, read_cgroup_cpu_limit().value_or(cores));
}

// A quarter of the machine's memory is left to the kernel, the page cache and other programs.
MemoryLimit find_memory_limit(std::size_t extra_threads) {
  std::vector<MemoryLimit> limits;
  const auto add =
      [&](const char* source, std::optional<std::uint64_t> bytes, std::uint64_t extra) {
        if (bytes) {
          limits.push_back({source, *bytes, *bytes - std::min(*bytes, base_memory_bytes + extra)});
        }
      };
  const std::uint64_t machine = static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                                static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  // Resource limits also count memory that is mapped but not used.
  const std::uint64_t unused =
      (fixed_thread_count + extra_threads) * store::thread_stack_bytes + store::region_bytes_max;
  add("the machine's memory", machine, machine / 4);
  add("the cgroup's memory limit", read_cgroup_memory_limit(), 0);
  add("RLIMIT_DATA", read_resource_limit(RLIMIT_DATA), unused);
  add("RLIMIT_AS", read_resource_limit(RLIMIT_AS), unused + mapped_code_bytes);
  return *std::ranges::min_element(limits, {}, &MemoryLimit::usable_bytes);
}

}  // namespace graftd::node
