#pragma once

#include <cstddef>
#include <span>
#include <sys/types.h>
#include <vector>

// Finds and signals the descendants of this process through /proc, whatever their process group or
// session. A process whose parent has exited remains a descendant only if this process is a
// subreaper (PR_SET_CHILD_SUBREAPER in prctl(2)).

namespace graftd::client {

// Returns false and sets errno if the functions below would miss every process, because /proc is
// not mounted, or the kernel or a seccomp filter lacks pidfd_send_signal().
bool can_signal_descendants();

// Returns the descendants, including zombies, with each parent before its children. Leaves out the
// processes in `spared` and their descendants. May miss a process that starts during the call, but
// then returns one of its ancestors. The IDs are those of the PID namespace that /proc shows.
std::vector<pid_t> find_descendants(std::span<const pid_t> spared = {});

// Sends `signal` to each process that find_descendants() returns, and returns the number of those
// that this process was permitted to signal.
std::size_t signal_descendants(int signal, std::span<const pid_t> spared = {});

}  // namespace graftd::client
