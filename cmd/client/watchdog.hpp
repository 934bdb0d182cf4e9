#pragma once

#include "cmd/cli/system/subprocess.hpp"
#include "core/base/types.hpp"

#include <cstdint>

// The watchdog is the process between the client and the program of `lock`, `elect` or `watch`. It
// ends the program and all its descendants when the client says so, or when a deadline passes.
//
// The client may be paused or killed, so the watchdog needs only the clock, runs in a session of
// its own, and blocks all signals. It starts the program before it leaves the client's session,
// which lets the program share the client's terminal and process group. It is a subreaper, so a
// process that calls setsid() or whose parent exits remains its descendant.
//
// The two processes talk over a SOCK_SEQPACKET socket. The client sends WatchdogOrders, and the
// watchdog sends one ProgramExit. The watchdog then exits once no descendant is left that it may
// signal, or once the client dismisses it. It does not leave by itself when the program exits,
// because a SIGTERM to the whole process group may end the program before the client can react.

namespace graftd::client {

// Returns the current time on CLOCK_BOOTTIME, a monotonic clock that keeps running while the
// machine is suspended.
Instant boottime_now();

// When the program and its descendants receive each signal, as readings of boottime_now().
struct SignalDeadlines {
  Instant sigterm_at = Instant::max();
  Instant sigkill_at = Instant::max();
};

// A message from the client. SupervisedProcess describes the effect of each kind.
struct WatchdogOrder {
  enum class Kind : std::uint8_t { postpone, forward_signal, shut_down, terminate, dismiss };

  Kind kind = Kind::dismiss;
  int signal = 0;               // For forward_signal.
  SignalDeadlines deadlines{};  // For postpone.
};

// How the program ended.
struct ProgramExit {
  int code = 0;  // 128 plus the number of a fatal signal, or 127 if the program could not start.
  bool was_terminated = false;  // The SIGTERM deadline or the order to terminate came first.
};

// Runs `program` and watches it. Call it in a new child of the client, with all signals blocked.
[[noreturn]] void run_watchdog(int socket,
                               cli::SpawnOptions program,
                               SignalDeadlines deadlines) noexcept;

}  // namespace graftd::client
