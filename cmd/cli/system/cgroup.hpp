#pragma once

#include <cstdint>
#include <optional>
#include <string>

// Reads the limits that control groups put on this process.

namespace graftd::cli {

// Returns the smallest memory limit of this process's cgroup and its ancestors, in cgroup v1 or v2,
// or nullopt if none can be read. Tests pass a directory as `root`, which is prepended to all
// paths.
std::optional<std::uint64_t> read_cgroup_memory_limit(const std::string& root = "");

// Like read_cgroup_memory_limit(), for the swap that cgroup v2 allows in addition.
std::optional<std::uint64_t> read_cgroup_swap_limit();

// Like read_cgroup_memory_limit(), for the CPU limit in cores, rounded up.
std::optional<std::uint64_t> read_cgroup_cpu_limit(const std::string& root = "");

}  // namespace graftd::cli
