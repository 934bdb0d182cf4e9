#pragma once

#include "cmd/chaos/fault.hpp"

#include <cstdint>
#include <string>
#include <vector>

// Inspects the processes of this machine through /proc. Whatever the caller may not read, or a
// process has taken with it when it exited, is left empty.

namespace graftd::chaos {

// How a graftd process was started, from which its settings can be determined.
struct ProcessInfo {
  std::vector<std::string> command_line;  // Including argv[0].
  std::vector<std::string> environment;   // "NAME=VALUE" strings.
  std::string working_directory;          // The base of a relative -config path.
};

// Returns an empty object unless the process is graftd: its executable has a name that begins with
// "graftd", or is the file that this process runs.
ProcessInfo read_process_info(std::int64_t pid);

// Returns true if the process is graftd and runs `node` or `etcd`, also through a link.
bool is_node(const ProcessInfo& process);

// Returns the value of the node's flag `name`, such as "vizor", from its command line, else from
// its environment, else from its -config file, which is read now. Returns "" if none sets it.
std::string setting_of(const std::string& name, const ProcessInfo& process);

// Returns the name that the node was given with -id or etcd's --name, or "" if none is visible.
std::string configured_name(const ProcessInfo& process);

// Returns true if the node `pid` was started with -chaos, GRAFTD_CHAOS or that setting in its
// -config file. The file counts only if it has not changed since `start_time`, which is in clock
// ticks since boot. The node is not asked, because another program could answer in its place.
bool was_started_with_chaos(std::int64_t pid, std::uint64_t start_time);

// Returns the processes that accept TCP connections to `port` at one of `addresses`, which must be
// addresses of this machine.
std::vector<std::int64_t> listening_pids(const std::vector<Address>& addresses, std::uint16_t port);

}  // namespace graftd::chaos
