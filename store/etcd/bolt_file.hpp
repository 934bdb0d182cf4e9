#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string_view>

namespace graftd::store::etcd {

// A file that is not as its writer left it.
class CorruptFileError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// A file of bbolt, in which etcd keeps its store: a B+ tree of pages, whose leaves hold pairs and
// further trees, the buckets (go.etcd.io/bbolt: db.go, page.go, bucket.go). Read only; what it
// reads of may come from anybody.
class BoltFile {
 public:
  using KeyValueCallback = std::function<void(std::string_view key, std::string_view value)>;

  static bool has_magic(std::string_view bytes);

  // Throws DamagedFile. The bytes must stay.
  explicit BoltFile(std::string_view bytes);

  // All pairs of a bucket, in the order of their keys; none if there is no such bucket.
  void for_each(std::string_view bucket, const KeyValueCallback& visit) const;

 private:
  struct Element {
    bool is_bucket = false;
    std::string_view key;
    std::string_view value;
  };

  using ElementCallback = std::function<void(const Element&)>;

  std::size_t page_offset(std::uint64_t page_id) const;
  // Leaves below the page at this place, from left to right. `left`: pages that may still be read,
  // so that a page that leads to itself has an end.
  void walk(std::size_t offset, std::size_t& pages_left, const ElementCallback& on_element) const;

  std::string_view bytes_;
  std::size_t page_bytes_ = 0;
  std::uint64_t root_ = 0;
};

}  // namespace graftd::store::etcd
