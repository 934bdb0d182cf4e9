#include "cmd/cli/system/cgroup.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

namespace graftd::cli {
namespace {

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

std::optional<std::uint64_t> read_cgroup_swap_limit() {
  std::optional<std::uint64_t> smallest;
  for (const std::filesystem::path& directory : list_cgroup_directories("", "memory")) {
    if (std::uint64_t bytes = 0; std::ifstream(directory / "memory.swap.max") >> bytes) {
      keep_smaller(smallest, bytes);
    }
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

}  // namespace graftd::cli
