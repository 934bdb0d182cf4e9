#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// The constants of bbolt, etcd's storage engine: a B+ tree of pages whose leaves hold key-value
// pairs and nested trees, called buckets (go.etcd.io/bbolt: db.go, page.go, bucket.go). Integers
// are in the byte order of the machine, which is little-endian on x86 and ARM.

namespace graftd::store::etcd::bolt {

constexpr std::uint32_t magic = 0xED0CDAED;
constexpr std::uint32_t format_version = 2;
constexpr std::size_t header_bytes = 16;  // The size of a page header.
// The size of an element header in a branch or leaf page.
constexpr std::size_t element_bytes = 16;
constexpr std::size_t meta_bytes = 56;  // The size of a meta record without its checksum.

// The types of pages.
constexpr std::uint16_t branch_flag = 1;
constexpr std::uint16_t leaf_flag = 2;
constexpr std::uint16_t meta_flag = 4;
constexpr std::uint16_t freelist_flag = 16;

constexpr std::uint32_t bucket_flag = 1;  // Marks a leaf element whose value is a bucket.

// Returns the checksum of a meta record, which is FNV-1a with 64 bits.
inline std::uint64_t meta_checksum(std::string_view bytes) {
  std::uint64_t hash = 14695981039346656037U;
  for (const char c : bytes) {
    hash = (hash ^ static_cast<std::uint8_t>(c)) * 1099511628211U;
  }
  return hash;
}

}  // namespace graftd::store::etcd::bolt
