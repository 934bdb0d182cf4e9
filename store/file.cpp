#include "store/file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <sys/uio.h>
#include <system_error>
#include <unistd.h>

namespace graftd::store {

namespace {

class PosixFile final : public File {
 public:
  PosixFile(FileDescriptor descriptor, std::string path)
      : descriptor_(std::move(descriptor)), path_(std::move(path)) {}

  std::string path() const override { return path_; }

  void read(std::uint64_t offset, std::span<char> out) const override {
    for (std::size_t done = 0; done < out.size();) {
      const ssize_t count = pread(
          descriptor_.get(), &out[done], out.size() - done, static_cast<off_t>(offset + done));
      if (count == 0 || (count < 0 && errno != EINTR)) {
        throw std::runtime_error(count == 0 ? "the file is truncated"
                                            : std::generic_category().message(errno));
      }
      done += count > 0 ? static_cast<std::size_t>(count) : 0;
    }
  }

  // tmpfs and overlayfs reject RWF_NOWAIT, and Linux 5.9 and 5.10 can return 0 before the end of
  // the file (preadv2(2)). Anything but a complete read therefore only means that the caller must
  // wait.
  bool try_read(std::uint64_t offset, std::span<char> out) const override {
    if (!supports_nowait_) {
      return false;
    }
    const iovec buffer{out.data(), out.size()};
    const ssize_t count =
        preadv2(descriptor_.get(), &buffer, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    if (count < 0 && errno == EOPNOTSUPP) {
      supports_nowait_ = false;
    }
    return count == std::ssize(out);
  }

  // Linux cuts each call down to the device's read-ahead or largest request.
  void prefetch(std::uint64_t offset, std::uint64_t size) const override {
    constexpr std::uint64_t step = 256 << 10;
    for (std::uint64_t done = 0; done < size; done += step) {
      posix_fadvise(descriptor_.get(),
                    static_cast<off_t>(offset + done),
                    static_cast<off_t>(std::min(step, size - done)),
                    POSIX_FADV_WILLNEED);
    }
  }

  void read_uncached(std::uint64_t offset, std::span<char> out) override {
    constexpr std::size_t alignment = 4096;
    const std::size_t skipped = offset % alignment;
    const std::size_t size = (skipped + out.size()) / alignment * alignment + alignment;
    const std::unique_ptr<char, decltype(&std::free)> buffer(
        static_cast<char*>(std::aligned_alloc(alignment, size)), std::free);
    fcntl(descriptor_.get(), F_SETFL, O_DIRECT);
    const ssize_t count =
        pread(descriptor_.get(), buffer.get(), size, static_cast<off_t>(offset - skipped));
    if (count < 0 && errno == EIO) {
      throw std::runtime_error(std::generic_category().message(errno));
    }
    fcntl(descriptor_.get(), F_SETFL, 0);
    if (count < static_cast<ssize_t>(skipped + out.size())) {
      return read(offset, out);
    }
    std::copy_n(buffer.get() + skipped, out.size(), out.begin());
  }

  void release_cache() override { posix_fadvise(descriptor_.get(), 0, 0, POSIX_FADV_DONTNEED); }

  void write(std::uint64_t offset, std::string_view bytes) override {
    for (std::size_t done = 0; done < bytes.size();) {
      const ssize_t count = pwrite(
          descriptor_.get(), &bytes[done], bytes.size() - done, static_cast<off_t>(offset + done));
      if (count < 0 && (errno == ENOSPC || errno == EDQUOT)) {
        throw NoSpaceError(describe_error("write"));
      }
      done += must_retry(count, "write") ? 0 : static_cast<std::size_t>(count);
    }
  }

  void truncate(std::uint64_t size) override {
    while (must_retry(ftruncate(descriptor_.get(), static_cast<off_t>(size)), "truncate")) {
    }
  }

  void sync() override {
    while (must_retry(fdatasync(descriptor_.get()), "fsync")) {
    }
  }

 private:
  std::string describe_error(const char* action) const {
    return fmt::format("cannot {} {}: {}", action, path_, std::generic_category().message(errno));
  }

  // Returns true if the system call that returned `result` was interrupted. Throws if it failed.
  bool must_retry(ssize_t result, const char* action) const {
    if (result < 0 && errno != EINTR) {
      throw StoreError(describe_error(action));
    }
    return result < 0;
  }

  const FileDescriptor descriptor_;
  const std::string path_;
  mutable std::atomic<bool> supports_nowait_ = true;
};

}  // namespace

// Values are read in the order of their keys, so read-ahead would mostly fetch unwanted bytes.
std::shared_ptr<File> make_file(FileDescriptor descriptor, std::string path) {
  posix_fadvise(descriptor.get(), 0, 0, POSIX_FADV_RANDOM);
  return std::make_shared<PosixFile>(std::move(descriptor), std::move(path));
}

bool reread_from_device(const DataDirectory& directory, const std::string& name) {
  if (!directory.contains(name)) {
    return true;
  }
  directory.open_for_reading(name)->release_cache();
  try {
    directory.read(name, SIZE_MAX);
    return true;
  } catch (const UnreadableFileError&) {
    return false;
  }
}

}  // namespace graftd::store
