#pragma once

#include <cstdint>
#include <span>
#include <string>

namespace graftd {

// An open file that is read at given offsets, in bytes. It stays readable after it has been
// deleted. The store and the simulator implement it. All methods are thread-safe.
class RandomAccessFile {
 public:
  RandomAccessFile() = default;
  RandomAccessFile(const RandomAccessFile&) = delete;
  RandomAccessFile& operator=(const RandomAccessFile&) = delete;
  virtual ~RandomAccessFile() = default;

  // Returns the file's path, for messages.
  virtual std::string path() const = 0;
  // Fills `out`, and waits for the disk if necessary. Throws std::runtime_error with only the cause
  // if the read fails or the file ends too early.
  virtual void read(std::uint64_t offset, std::span<char> out) const = 0;
  // Fills `out` if that is possible without waiting for the disk, and otherwise returns false.
  virtual bool try_read(std::uint64_t offset, std::span<char> out) const = 0;

  // Announces a read, so that the disk can serve several at once. May wait for the disk.
  virtual void prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) const {}
};

}  // namespace graftd
