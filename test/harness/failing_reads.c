// A library for LD_PRELOAD that simulates read errors. While the file $FAILING_READS_FILE exists, a
// read of a regular file fails with EIO if its result would contain the bytes of that file. Any
// read of a file whose sticky bit is set fails too.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static ssize_t filtered(int fd, void* bytes, ssize_t count) {
  const char* path = getenv("FAILING_READS_FILE");
  struct stat status;
  if (count <= 0 || path == NULL || fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) {
    return count;
  }
  if ((status.st_mode & S_ISVTX) != 0) {
    errno = EIO;
    return -1;
  }
  const int control = open(path, O_RDONLY | O_CLOEXEC);
  if (control < 0) {
    return count;
  }
  char text[64];
  const ssize_t size = syscall(SYS_read, control, text, sizeof text);
  close(control);
  if (size <= 0 || memmem(bytes, count, text, size) == NULL) {
    return count;
  }
  memset(bytes, 0, count);
  errno = EIO;
  return -1;
}

ssize_t read(int fd, void* out, size_t size) {
  return filtered(fd, out, syscall(SYS_read, fd, out, size));
}

ssize_t pread(int fd, void* out, size_t size, off_t offset) {
  return filtered(fd, out, syscall(SYS_pread64, fd, out, size, offset));
}

ssize_t pread64(int fd, void* out, size_t size, off64_t offset) {
  return pread(fd, out, size, offset);
}

// Nothing is cached.
ssize_t preadv2(int fd, const struct iovec* buffers, int count, off_t offset, int flags) {
  errno = EAGAIN;
  return -1;
}
