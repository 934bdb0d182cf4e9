#include "store/input_file.hpp"

#include "store/data_directory.hpp"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::store {

namespace {

// Returns a descriptor for a copy of the rest of `source`, or -1 with errno set.
int copy_to_temporary_file(int source) {
  const char* directory = ::secure_getenv("TMPDIR");
  int copy =
      ::open(directory != nullptr ? directory : "/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (copy < 0) {
    copy = ::memfd_create("input", MFD_CLOEXEC);
  }
  std::array<char, 1 << 16> buffer{};
  for (ssize_t count = -1; copy >= 0 && count != 0;) {
    errno = ENOSPC;  // A short write to a file sets no error.
    count = ::read(source, buffer.data(), buffer.size());
    if (count < 0 ? errno != EINTR
                  : ::write(copy, buffer.data(), static_cast<std::size_t>(count)) != count) {
      ::close(std::exchange(copy, -1));
    }
  }
  return copy;
}

}  // namespace

InputFile::InputFile(const std::string& path)
    : descriptor_(path == "-" ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC)) {
  struct stat info{};

  const auto examine = [&] { return descriptor_ >= 0 && ::fstat(descriptor_, &info) == 0; };
  if (examine() && !S_ISREG(info.st_mode)) {
    ::close(std::exchange(descriptor_, copy_to_temporary_file(descriptor_)));
  }
  bool is_ok = examine();
  if (is_ok && info.st_size > 0) {
    const auto size = static_cast<std::size_t>(info.st_size);
    const void* begin = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, descriptor_, 0);
    is_ok = begin != MAP_FAILED;
    mapping_ = {static_cast<const char*>(begin), is_ok ? size : 0};
  }
  if (!is_ok) {
    const std::string error = errno == ENOSPC
                                  ? "its temporary copy does not fit; set TMPDIR to a larger disk"
                                  : std::generic_category().message(errno);
    ::close(descriptor_);
    throw StoreError(fmt::format("cannot read {}: {}", path, error));
  }
}

int InputFile::duplicate_descriptor() const { return ::fcntl(descriptor_, F_DUPFD_CLOEXEC, 0); }

InputFile::~InputFile() {
  ::close(descriptor_);
  if (!mapping_.empty()) {
    ::munmap(const_cast<char*>(mapping_.data()), mapping_.size());
  }
}

}  // namespace graftd::store
