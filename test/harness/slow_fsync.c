// A library for LD_PRELOAD that simulates a slow disk. Each fsync is delayed by the number of
// milliseconds in the file $SLOW_FSYNC_FILE, which may change during the delay. If a word follows
// the number, the delay applies only to threads whose name contains that word.
//
// If $STALLED_READS_FILE is set, nothing is cached, and reads of value files wait while that file
// exists. The log stays readable, because its writer also scrubs it.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static long delay_ms(void) {
  long ms = 0;
  char word[64] = "";
  FILE* file = fopen(getenv("SLOW_FSYNC_FILE"), "re");
  if (file != NULL) {
    ms = fscanf(file, "%ld %63s", &ms, word) >= 1 ? ms : 0;
    fclose(file);
  }
  char thread[16] = "";
  prctl(PR_GET_NAME, thread);
  return strstr(thread, word) != NULL ? ms : 0;
}

static int delayed(long call, int fd) {
  for (long waited_ms = 0; waited_ms < delay_ms(); waited_ms += 50) {
    usleep(50000);
  }
  return (int)syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }

int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }

static int is_value_file(int fd) {
  char link[32];
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  char path[4096] = "";
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/values-") != NULL;
}

ssize_t pread(int fd, void* out, size_t size, off_t offset) {
  const char* path = getenv("STALLED_READS_FILE");
  while (path != NULL && access(path, F_OK) == 0 && is_value_file(fd)) {
    usleep(10000);
  }
  return syscall(SYS_pread64, fd, out, size, offset);
}

// Linux 5.9 and 5.10 can return 0 instead of EAGAIN.
ssize_t preadv2(int fd, const struct iovec* buffers, int count, off_t offset, int flags) {
  return getenv("STALLED_READS_FILE") ? 0 : syscall(SYS_preadv2, fd, buffers, count, offset, 0, flags);
}
