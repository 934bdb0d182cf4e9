#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string_view>

namespace graftd::store::etcd {

// Thrown when an etcd snapshot or bbolt file is truncated or malformed. what() names the defect.
class CorruptFileError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A read-only parser for a bbolt database (bolt_format.hpp) held in memory. The input is untrusted,
// so all offsets are checked, and cycles, shared pages, overlapping elements and unordered keys are
// errors.
class BoltFile {
 public:
  // Receives one key-value pair of a bucket. Both views point into the bytes of the file.
  using KeyValueCallback = std::function<void(std::string_view key, std::string_view value)>;

  // Returns true if `bytes` has bbolt's magic number in its first meta page. Checks nothing else.
  static bool has_magic(std::string_view bytes);

  // Parses the meta pages of the file `bytes`, which must outlive this object. Throws
  // CorruptFileError if neither meta page is valid.
  explicit BoltFile(std::string_view bytes);

  // Calls `visit` for each key-value pair of the top-level bucket `bucket`, in key order. Does
  // nothing if the bucket does not exist. Throws CorruptFileError if a page is malformed.
  void for_each(std::string_view bucket, const KeyValueCallback& visit) const;

  // Calls `visit` with the name of each top-level bucket, in order. Throws like for_each().
  void for_each_bucket(const std::function<void(std::string_view)>& visit) const;

  // Returns the size of the database in bytes, without space that the file has in reserve.
  std::uint64_t size() const { return size_; }

 private:
  std::string_view bytes_;
  std::size_t page_bytes_ = 0;
  std::uint64_t root_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace graftd::store::etcd
