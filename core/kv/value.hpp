#pragma once

#include "core/random_access_file.hpp"
#include "core/shared_bytes.hpp"

#include <atomic>
#include <memory>
#include <span>
#include <stdexcept>
#include <utility>
#include <vector>

// The values of keys, of which the large ones live on disk.
//
// A Value always knows its size and its hash, which is all that the digest, the quota, deletes and
// compactions need. For a large value, the store holds no more than a reference to a cell, which
// says where the bytes are: in memory until a snapshot has saved them, and in a file afterward. All
// copies of the Value share the cell, so when store/state saves or moves the bytes, the key map,
// the history and all pending reads follow without being searched.
//
// A reader loads its own copy of the Value, which verifies the hash and keeps the bytes for as long
// as that copy exists. The kernel's page cache is the only cache. An event loop never waits for the
// disk: it hands a ValueLoad to another thread (core/replica/replica_loop.hpp).

namespace graftd::kv {

// Values of at least this size are large. The quota depends on it, so it must be the same on all
// members.
constexpr std::size_t large_value_bytes_min = 512;

// The size at which a reader of many values ends a batch that it loads at once.
constexpr std::size_t load_batch_bytes = 256 << 10;

// The value of one version of a key. Different threads may use different copies.
class Value {
 public:
  using File = std::shared_ptr<const RandomAccessFile>;

  Value() = default;

  // These two create a loaded value.
  Value(SharedBytes bytes) : bytes_(std::move(bytes)) {}

  template <StringLike T>
  Value(const T& bytes) : bytes_(bytes) {}

  // Refers to the `size` bytes at `offset` of `file`, which should have the hash_content() `hash`.
  // If `file` is null, loading fails.
  Value(File file, std::uint64_t offset, std::uint32_t size, Digest hash);

  Value(const Value& other) noexcept : bytes_(other.bytes_), cell_(other.cell_) {
    if (cell_ != nullptr) {
      cell_->references.fetch_add(1, std::memory_order_relaxed);
    }
  }

  Value(Value&& other) noexcept
      : bytes_(std::move(other.bytes_)), cell_(std::exchange(other.cell_, nullptr)) {}

  Value& operator=(Value other) noexcept {
    bytes_ = std::move(other.bytes_);
    std::swap(cell_, other.cell_);
    return *this;
  }

  ~Value() {
    if (cell_ != nullptr) {
      release_cell();
    }
  }

  std::size_t size() const { return cell_ != nullptr ? cell_->size : bytes_.size(); }

  bool empty() const { return size() == 0; }

  bool is_large() const { return size() >= large_value_bytes_min; }

  // Returns the hash_content() of the bytes in constant time.
  Digest content_hash() const { return cell_ != nullptr ? cell_->hash : bytes_.content_hash(); }

  // Compares the sizes and hashes. Clients can construct collisions, so this must not decide the
  // outcome of a request.
  bool operator==(const Value& other) const {
    return size() == other.size() && content_hash() == other.content_hash();
  }

  // ---- Reading ----

  bool is_loaded() const { return cell_ == nullptr || !bytes_.empty(); }

  // These two return the bytes. Requires: is_loaded().
  const SharedBytes& bytes() const;

  std::string_view view() const { return bytes().view(); }

  // Loads this copy if the bytes are still in memory. Does no I/O. Returns is_loaded().
  bool load_if_resident();
  // Loads this copy if intact bytes can be read without waiting. Returns is_loaded().
  bool load_if_cached();
  // Loads this copy, and waits for the disk if necessary. Throws DamagedValueError.
  void load();
  // Like load(), but lets the disk read all `values` at once.
  static void load_all(std::span<Value> values);

  // ---- Storing ----

  // Gives a large value a cell of its own, and unloads it. Call it for each new version of a key.
  void make_evictable();
  // Declares that the bytes are now at `offset` of `file`, and releases their previous place.
  // Affects all copies. Does nothing to a value that has no cell.
  void evict_to(File file, std::uint64_t offset) const;

  // Returns true if another copy of this value keeps `file` open.
  bool is_shared_in(const File& file) const {
    return cell_ != nullptr && cell_->references > 1 && place().file == file;
  }

  // Returns true if both are copies of the same evictable value.
  bool shares_cell_with(const Value& other) const {
    return cell_ != nullptr && cell_ == other.cell_;
  }

  // See SharedBytes::relocate().
  void relocate() { bytes_.relocate(); }

 private:
  struct Place {
    SharedBytes resident{};  // Empty once the bytes are in the file.
    File file{};
    std::uint64_t offset = 0;
  };

  struct Cell {
    std::atomic<std::uint32_t> references{1};
    std::uint32_t size = 0;
    Digest hash;
    Place place;
    std::atomic_flag is_locked{};  // Guards `place`. A std::mutex would nearly double the cell.

    void lock();
    void unlock();
  };

  Place place() const;
  void release_cell() noexcept;

  SharedBytes bytes_;
  Cell* cell_ = nullptr;
};

// Thrown when a value cannot be read or does not match its hash. what() names the file, the offset
// and the cause.
struct DamagedValueError : std::runtime_error {
  DamagedValueError(Value damaged, const std::string& message)
      : std::runtime_error(message), value(std::move(damaged)) {}

  Value value;
};

// Values that another thread loads for an event loop, which must not touch them meanwhile.
struct ValueLoad {
  std::vector<Value> values;
  bool is_urgent = false;  // Log entries wait for it, so it must not queue behind other loads.
};

using SharedValueLoad = std::shared_ptr<ValueLoad>;

}  // namespace graftd::kv
