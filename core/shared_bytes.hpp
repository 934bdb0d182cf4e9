#pragma once

#include "core/digest.hpp"

#include <atomic>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

// A type whose contents can be read as a std::string_view.
template <class T>
concept StringLike = std::convertible_to<const T&, std::string_view>;

// An immutable, reference-counted byte string. Copying one copies a pointer, so a value that is in
// the key map, the history, a snapshot and many responses exists once in memory.
//
// The count, the size, the hash and the bytes are one allocation of exactly that size: a
// SharedBytes never keeps a larger buffer alive. The empty string allocates nothing. Different
// threads may use and destroy different copies.
class SharedBytes {
 public:
  SharedBytes() = default;

  // Copies and hashes `bytes`, which must be smaller than 4 GiB.
  template <StringLike T>
  SharedBytes(const T& bytes) : block_(allocate(bytes)) {}

  SharedBytes(const SharedBytes& other) noexcept : block_(other.block_) {
    if (block_ != nullptr) {
      block_->references.fetch_add(1, std::memory_order_relaxed);
    }
  }

  SharedBytes(SharedBytes&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}

  SharedBytes& operator=(SharedBytes other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }

  ~SharedBytes() {
    if (block_ != nullptr) {
      release(block_);
    }
  }

  // Returns the bytes, which stay valid while any copy of this object exists. Never null.
  const char* data() const {
    return block_ != nullptr ? reinterpret_cast<const char*>(block_ + 1) : "";
  }

  std::size_t size() const { return block_ != nullptr ? block_->size : 0; }

  bool empty() const { return block_ == nullptr; }

  std::string_view view() const { return {data(), size()}; }

  operator std::string_view() const { return view(); }

  // Returns the hash_content() of the bytes in constant time.
  Digest content_hash() const { return block_ != nullptr ? block_->hash : hash_content({}); }

  // Returns a copy of the bytes.
  std::string str() const { return std::string(view()); }

  bool operator==(const SharedBytes& other) const { return view() == other.view(); }

  std::strong_ordering operator<=>(const SharedBytes& other) const {
    return view() <=> other.view();
  }

  // Compares with a string without copying it.
  template <StringLike T>
  bool operator==(const T& other) const {
    return view() == std::string_view(other);
  }

 private:
  // The start of an allocation. The bytes follow it.
  struct Block {
    std::atomic<std::uint32_t> references;
    std::uint32_t size;
    Digest hash;
  };

  // Returns null if `bytes` is empty.
  static Block* allocate(std::string_view bytes);
  static void release(Block* block) noexcept;

  Block* block_ = nullptr;
};

}  // namespace graftd
