#pragma once

#include "cmd/chaos/host.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// Runs external programs, and inspects other processes through /proc.

namespace graftd::chaos {

// The time and output limits of run_subprocess().
struct RunLimits {
  // The program is killed after this time.
  std::chrono::milliseconds timeout = std::chrono::seconds(10);
  std::size_t output_bytes_max = 1 << 20;  // Per stream; the excess is discarded.
};

// Runs `command` without a shell, waits for it and returns its exit status and output. The program
// gets LC_ALL=C and its own process group, so that Ctrl-C reaches only the caller. It is looked up
// in PATH and then in /usr/sbin, /usr/bin, /sbin and /bin, because network tools are often not in a
// user's PATH. Failures are reported in the result, not thrown.
CommandResult run_subprocess(const Command& command, const RunLimits& limits = {});

// Returns the PIDs of the local processes that listen on TCP `port` on any IPv4 or IPv6 address,
// according to /proc. Omits processes whose file descriptors the caller may not inspect.
std::vector<std::int64_t> listening_pids(std::uint16_t port);

// Returns the path of the executable of process `pid`, or an empty string if it cannot be read.
std::string executable_path(std::int64_t pid);
// Returns the argv of process `pid`, or an empty vector if it cannot be read.
std::vector<std::string> read_command_line(std::int64_t pid);
// Returns the initial environment of process `pid` as "NAME=value" strings. The result is empty if
// the process does not exist or belongs to another user.
std::vector<std::string> read_environment(std::int64_t pid);

}  // namespace graftd::chaos
