#pragma once

#include "cmd/chaos/host.hpp"

#include <chrono>
#include <cstddef>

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

}  // namespace graftd::chaos
