#include "store/files/private_file.hpp"

#include "store/file_descriptor.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <stdexcept>
#include <sys/stat.h>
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
    const int error = errno;
    ::close(fd);
    ::unlink(temp_path_.c_str());
    throw std::system_error(error, std::generic_category(), "cannot write " + path_);
  }
}

PrivateFileWriter::~PrivateFileWriter() {
  std::fclose(file_);
  if (!is_committed_) {
    ::unlink(temp_path_.c_str());
  }
}

void PrivateFileWriter::set_owner(uid_t user, gid_t group) {
  check(::fchown(::fileno(file_), user, group) == 0);
}

void PrivateFileWriter::set_mode(mode_t mode) { check(::fchmod(::fileno(file_), mode) == 0); }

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

// The file is complete even if the directory cannot be fsynced, because it is write-only or its
// file system does not support that.
void PrivateFileWriter::commit(const std::string& path) {
  if (!path.empty()) {
    path_ = path;
  }
  rename();
  sync_directory();
}

void PrivateFileWriter::commit_durably() {
  rename();
  check(sync_directory());
}

void PrivateFileWriter::rename() {
  sync();
  check(std::rename(temp_path_.c_str(), path_.c_str()) == 0);
  is_committed_ = true;
}

void PrivateFileWriter::sync() {
  check(std::fflush(file_) == 0 && ::fsync(::fileno(file_)) == 0);
  unsynced_bytes_ = 0;
}

bool PrivateFileWriter::sync_directory() const {
  const std::filesystem::path path = std::filesystem::absolute(path_).parent_path();
  const FileDescriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory && ::fsync(directory.get()) == 0;
}

void PrivateFileWriter::check(bool ok) const {
  if (!ok) {
    throw std::system_error(errno, std::generic_category(), "cannot write " + path_);
  }
}

}  // namespace graftd::store
