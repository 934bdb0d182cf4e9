#include <ctime>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

// Lets graftd start under libfaketime, with which people test clock faults.
//
// While jemalloc initializes, it reads CLOCK_MONOTONIC_COARSE and creates a condition variable.
// libfaketime replaces both functions and allocates memory in them, which reenters jemalloc, and
// the process hangs. The linker's --wrap option (CMakeLists.txt) sends the program's calls here,
// where those two cases bypass a preloaded library.

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names.
extern "C" int __real_clock_gettime(clockid_t clock, timespec* time);
extern "C" int __real_pthread_cond_init(pthread_cond_t* condition,
                                        const pthread_condattr_t* attributes);

extern "C" int __wrap_clock_gettime(clockid_t clock, timespec* time) {
  return clock == CLOCK_MONOTONIC_COARSE
             ? static_cast<int>(::syscall(SYS_clock_gettime, clock, time))
             : __real_clock_gettime(clock, time);
}

extern "C" int __wrap_pthread_cond_init(pthread_cond_t* condition,
                                        const pthread_condattr_t* attributes) {
  if (attributes != nullptr) {
    return __real_pthread_cond_init(condition, attributes);
  }
  *condition = PTHREAD_COND_INITIALIZER;
  return 0;
}

// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
