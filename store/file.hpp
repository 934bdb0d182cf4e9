#pragma once

#include "store/data_directory.hpp"

#include <memory>
#include <span>
#include <string_view>

namespace graftd::store {

// An open file that is accessed at offsets, in bytes. It stays readable after it has been deleted.
// Any thread may read, and one may write. The methods that write throw StoreError. Only write()
// throws NoSpaceError, because a failed fsync must not be retried.
class File {
 public:
  File() = default;
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  virtual ~File() = default;

  // Returns the file's path, for messages.
  virtual std::string path() const = 0;
  // Fills `out`, and waits for the disk if necessary. Throws std::runtime_error with only the cause
  // if the read fails or the file ends too early.
  virtual void read(std::uint64_t offset, std::span<char> out) const = 0;
  // Fills `out` if that is possible without waiting for the disk, and otherwise returns false.
  virtual bool try_read(std::uint64_t offset, std::span<char> out) const = 0;

  // Announces a read, so that the disk can serve several at once. May wait for the disk.
  virtual void prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) const {}

  // Like read(), but bypasses the page cache if the file system allows that. Use it only on an
  // object that was opened for this purpose.
  virtual void read_uncached(std::uint64_t offset, std::span<char> out) { read(offset, out); }

  // Starts writing the changed pages to the disk, and drops the others from the page cache.
  virtual void release_cache() {}

  virtual void write(std::uint64_t offset, std::string_view bytes) = 0;
  virtual void truncate(std::uint64_t size) = 0;
  // Makes the contents and the size durable.
  virtual void sync() = 0;
};

// Returns the File for `descriptor`. `path` is used only in messages.
std::shared_ptr<File> make_file(FileDescriptor descriptor, std::string path);

// Replaces what the page cache has of the small file `name`, if it exists, with what the device
// has. Returns false if the device fails the read. Throws StoreError if the file cannot be opened.
bool reread_from_device(const DataDirectory& directory, const std::string& name);

}  // namespace graftd::store
