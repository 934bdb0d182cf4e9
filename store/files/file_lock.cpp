#include "store/files/file_lock.hpp"

#include <cerrno>
#include <fcntl.h>
#include <sys/file.h>
#include <system_error>

namespace graftd::store {

FileDescriptor lock_file(const std::string& path, int flags) {
  FileDescriptor file(::open(path.c_str(), flags | O_CLOEXEC, 0600));
  if (!file) {
    throw std::system_error(errno, std::generic_category(), "cannot open " + path);
  }
  while (::flock(file.get(), LOCK_EX) != 0) {
    if (errno != EINTR) {
      throw std::system_error(errno, std::generic_category(), "cannot lock " + path);
    }
  }
  return file;
}

}  // namespace graftd::store
