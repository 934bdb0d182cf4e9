#pragma once

#include "cmd/chaos/host.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace graftd::chaos {

struct RunLimits {
  std::chrono::milliseconds timeout = std::chrono::seconds(10);  // then killed
  std::size_t output_bytes_max = 1 << 20;                        // the rest is read and forgotten
};

// Starts the program with exactly these arguments, LC_ALL=C, in a process group of its own, so that
// Ctrl-C reaches only us. Searches PATH and, since tools of the network live there, /usr/sbin.
CommandResult run_subprocess(const Command& command, const RunLimits& limits = {});

// Processes of this machine that wait for connections on the TCP port, as /proc tells it; only
// those that we may look into.
std::vector<std::int64_t> listening_pids(std::uint16_t port);

std::string executable_path(std::int64_t pid);
std::vector<std::string> read_command_line(std::int64_t pid);
// "NAME=value" each; empty when it belongs to another user.
std::vector<std::string> read_environment(std::int64_t pid);

}  // namespace graftd::chaos
