#include "cmd/node/options/memory_limit.hpp"

#include "cmd/cli/system/cgroup.hpp"
#include "store/heap.hpp"

#include <algorithm>
#include <sched.h>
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

std::optional<std::uint64_t> read_resource_limit(int resource) {
  rlimit limit{};
  if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) {
    return std::nullopt;
  }
  return limit.rlim_cur;
}

}  // namespace

std::size_t usable_cores() {
  cpu_set_t allowed;
  const std::size_t cores = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                                ? static_cast<std::size_t>(CPU_COUNT(&allowed))
                                : std::thread::hardware_concurrency();
  return std::min<std::size_t>(cores, cli::read_cgroup_cpu_limit().value_or(cores));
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
  add("the cgroup's memory limit", cli::read_cgroup_memory_limit(), 0);
  add("RLIMIT_DATA", read_resource_limit(RLIMIT_DATA), unused);
  add("RLIMIT_AS", read_resource_limit(RLIMIT_AS), unused + mapped_code_bytes);
  return *std::ranges::min_element(limits, {}, &MemoryLimit::usable_bytes);
}

}  // namespace graftd::node
