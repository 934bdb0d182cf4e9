#include <ctime>
#include <sys/syscall.h>
#include <unistd.h>

// Lets graftd start under libfaketime, with which people test clock faults.
//
// jemalloc reads CLOCK_MONOTONIC_COARSE while it initializes. A preloaded clock_gettime() that
// allocates memory then reenters jemalloc, and the process hangs. The linker's --wrap option
// (CMakeLists.txt) sends the program's calls here, and that clock is read directly from the kernel.

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names.
extern "C" int __real_clock_gettime(clockid_t clock, timespec* time);

extern "C" int __wrap_clock_gettime(clockid_t clock, timespec* time) {
  return clock == CLOCK_MONOTONIC_COARSE
             ? static_cast<int>(::syscall(SYS_clock_gettime, clock, time))
             : __real_clock_gettime(clock, time);
}

// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
