#include "cmd/cli/input_file.hpp"

#include "cmd/cli/usage_error.hpp"

#include <fmt/core.h>

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::cli {

InputFile::InputFile(const std::string& path) {
  const int fd = path == "-" ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);

  struct stat info{};

  bool is_ok = fd >= 0 && ::fstat(fd, &info) == 0;
  if (is_ok && S_ISREG(info.st_mode) && info.st_size > 0) {
    const auto size = static_cast<std::size_t>(info.st_size);
    const void* begin = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, fd, 0);
    is_ok = begin != MAP_FAILED;
    mapping_ = {static_cast<const char*>(begin), is_ok ? size : 0};
  } else if (is_ok) {
    std::array<char, 1 << 16> buffer{};
    for (ssize_t count = -1; is_ok && count != 0;) {
      count = ::read(fd, buffer.data(), buffer.size());
      is_ok = count >= 0 || errno == EINTR;
      copy_.append(buffer.data(), count > 0 ? static_cast<std::size_t>(count) : 0);
    }
  }
  const std::string error = std::generic_category().message(errno);
  ::close(fd);
  if (!is_ok) {
    throw UsageError(fmt::format("cannot read {}: {}", path, error));
  }
}

InputFile::~InputFile() {
  if (!mapping_.empty()) {
    ::munmap(const_cast<char*>(mapping_.data()), mapping_.size());
  }
}

}  // namespace graftd::cli
