#include "store/private_file.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::store {

PrivateFileWriter::PrivateFileWriter(std::string path) : path_(std::move(path)) {
  std::error_code ignored;
  if (path_ == "-" || std::filesystem::is_other(path_, ignored)) {
    throw std::runtime_error(fmt::format(
        "cannot write {}: a pipe or device cannot be replaced atomically; name a regular file",
        path_));
  }
  temp_path_ = fmt::format("{}.{}{}", path_, std::string(6, 'X'), temporary_suffix);
  const int fd =
      ::mkostemps(temp_path_.data(), static_cast<int>(temporary_suffix.size()), O_CLOEXEC);
  check(fd >= 0);
  file_ = ::fdopen(fd, "w");
  if (file_ == nullptr) {
    ::close(fd);
    ::unlink(temp_path_.c_str());
    check(false);
  }
}

PrivateFileWriter::~PrivateFileWriter() {
  std::fclose(file_);
  if (!is_committed_) {
    ::unlink(temp_path_.c_str());
  }
}

void PrivateFileWriter::write(std::string_view bytes) {
  constexpr std::size_t sync_interval_bytes = std::size_t{1} << 20;
  check(std::fwrite(bytes.data(), 1, bytes.size(), file_) == bytes.size());
  unsynced_bytes_ += bytes.size();
  if (unsynced_bytes_ >= sync_interval_bytes) {
    sync();
  }
}

const std::string& PrivateFileWriter::flush() {
  check(std::fflush(file_) == 0);
  return temp_path_;
}

void PrivateFileWriter::commit(const std::string& path) {
  if (!path.empty()) {
    path_ = path;
  }
  sync();
  check(std::rename(temp_path_.c_str(), path_.c_str()) == 0);
  is_committed_ = true;
  sync_directory();
}

void PrivateFileWriter::sync() {
  check(std::fflush(file_) == 0 && ::fsync(::fileno(file_)) == 0);
  unsynced_bytes_ = 0;
}

// Makes the rename durable. Errors are ignored, because the file is complete, and a directory may
// be write-only or on a file system that cannot fsync directories.
void PrivateFileWriter::sync_directory() const {
  const std::filesystem::path directory = std::filesystem::absolute(path_).parent_path();
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd >= 0) {
    ::fsync(fd);
    ::close(fd);
  }
}

void PrivateFileWriter::check(bool ok) const {
  if (!ok) {
    throw std::runtime_error(
        fmt::format("cannot write {}: {}", path_, std::generic_category().message(errno)));
  }
}

}  // namespace graftd::store
