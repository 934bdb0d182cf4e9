// A library for LD_PRELOAD that fails the reads of each file whose sticky bit is set.

#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fails(int fd) {
  struct stat info;
  if (fstat(fd, &info) != 0 || (info.st_mode & S_ISVTX) == 0) {
    return 0;
  }
  errno = EIO;
  return 1;
}

ssize_t read(int fd, void* out, size_t size) {
  return fails(fd) ? -1 : syscall(SYS_read, fd, out, size);
}

ssize_t pread(int fd, void* out, size_t size, off_t offset) {
  return fails(fd) ? -1 : syscall(SYS_pread64, fd, out, size, offset);
}
