#include "store/etcd/bolt_file.hpp"

#include <algorithm>
#include <array>
#include <cstring>

namespace graftd::store::etcd {

namespace {

constexpr std::uint32_t magic = 0xED0CDAED;
constexpr std::size_t header_bytes = 16;  // The size of a page header.
// The size of an element header in a branch or leaf page.
constexpr std::size_t element_bytes = 16;
constexpr std::uint16_t branch_flag = 1;
constexpr std::uint16_t leaf_flag = 2;
constexpr std::uint32_t bucket_flag = 1;  // A flag of a leaf element; the two above are page flags.
// Limits the recursion. Branch pages have at least two children, so no real tree is this deep.
constexpr std::size_t depth_max = 64;

std::string_view checked_slice(std::string_view bytes, std::size_t offset, std::size_t size) {
  if (offset > bytes.size() || size > bytes.size() - offset) {
    throw CorruptFileError("the file is truncated or a page is corrupt");
  }
  return bytes.substr(offset, size);
}

// Reads an integer in native byte order, as bbolt writes it (little-endian on x86 and ARM).
template <class Integer>
Integer load_integer(std::string_view bytes, std::size_t offset) {
  Integer value = 0;
  std::memcpy(&value, checked_slice(bytes, offset, sizeof value).data(), sizeof value);
  return value;
}

// FNV-1a, 64 bits.
std::uint64_t fnv1a64(std::string_view bytes) {
  std::uint64_t hash = 14695981039346656037U;
  for (const char c : bytes) {
    hash = (hash ^ static_cast<std::uint8_t>(c)) * 1099511628211U;
  }
  return hash;
}

// One of the two meta pages, which point to the root page. The valid one with the higher `txid` is
// current.
struct Meta {
  std::size_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t txid = 0;
};

std::optional<Meta> parse_meta(std::string_view bytes, std::size_t offset) {
  constexpr std::size_t checksummed_bytes = 56;
  if (bytes.size() < offset + header_bytes + checksummed_bytes + 8) {
    return std::nullopt;
  }
  const std::string_view meta = bytes.substr(offset + header_bytes, checksummed_bytes + 8);
  if (load_integer<std::uint32_t>(meta, 0) != magic ||
      load_integer<std::uint64_t>(meta, checksummed_bytes) !=
          fnv1a64(meta.substr(0, checksummed_bytes))) {
    return std::nullopt;
  }
  return Meta{.page_bytes = load_integer<std::uint32_t>(meta, 8),
              .root = load_integer<std::uint64_t>(meta, 16),
              .txid = load_integer<std::uint64_t>(meta, 48)};
}

}  // namespace

bool BoltFile::has_magic(std::string_view bytes) {
  return bytes.size() >= header_bytes + 4 &&
         load_integer<std::uint32_t>(bytes, header_bytes) == magic;
}

BoltFile::BoltFile(std::string_view bytes) : bytes_(bytes) {
  std::optional<Meta> newest = parse_meta(bytes, 0);
  constexpr std::array<std::size_t, 5> page_sizes = {4096, 8192, 16384, 32768, 65536};
  for (const std::size_t size : page_sizes) {
    const std::optional<Meta> second = parse_meta(bytes, size);
    if (second && second->page_bytes == size && (!newest || second->txid > newest->txid)) {
      newest = second;
    }
  }
  if (!newest || std::ranges::find(page_sizes, newest->page_bytes) == page_sizes.end()) {
    throw CorruptFileError("both meta pages are invalid");
  }
  page_bytes_ = newest->page_bytes;
  root_ = newest->root;
}

std::size_t BoltFile::page_offset(std::uint64_t page_id) const {
  if (page_id >= bytes_.size() / page_bytes_) {
    throw CorruptFileError("a referenced page is missing");
  }
  return static_cast<std::size_t>(page_id) * page_bytes_;
}

void BoltFile::walk(std::size_t offset,
                    std::size_t depth,
                    std::size_t& pages_left,
                    const ElementCallback& on_element) const {
  if (pages_left-- == 0) {
    throw CorruptFileError("the page references form a cycle");
  }
  if (depth > depth_max) {
    throw CorruptFileError("the pages are nested too deeply");
  }
  const auto flags = load_integer<std::uint16_t>(bytes_, offset + 8);
  const auto count = load_integer<std::uint16_t>(bytes_, offset + 10);
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t element_offset = offset + header_bytes + i * element_bytes;
    if (flags == branch_flag) {
      walk(page_offset(load_integer<std::uint64_t>(bytes_, element_offset + 8)),
           depth + 1,
           pages_left,
           on_element);
    } else if (flags == leaf_flag) {
      const std::size_t key_offset =
          element_offset + load_integer<std::uint32_t>(bytes_, element_offset + 4);
      const auto key_bytes = load_integer<std::uint32_t>(bytes_, element_offset + 8);
      on_element(
          {.is_bucket = (load_integer<std::uint32_t>(bytes_, element_offset) & bucket_flag) != 0,
           .key = checked_slice(bytes_, key_offset, key_bytes),
           .value = checked_slice(bytes_,
                                  key_offset + key_bytes,
                                  load_integer<std::uint32_t>(bytes_, element_offset + 12))});
    } else {
      throw CorruptFileError("a page is neither a branch nor a leaf page");
    }
  }
}

// A bucket's value begins with its root page ID. For a small bucket the ID is 0, and its only page
// is stored inline after the bucket header.
void BoltFile::for_each(std::string_view bucket, const KeyValueCallback& visit) const {
  constexpr std::size_t bucket_header_bytes = 16;
  std::size_t pages_left = bytes_.size() / page_bytes_ + 1;
  std::optional<std::size_t> root_offset;
  walk(page_offset(root_), 0, pages_left, [&](const Element& element) {
    if (element.is_bucket && element.key == bucket) {
      const auto root = load_integer<std::uint64_t>(element.value, 0);
      const auto inline_offset =
          static_cast<std::size_t>(element.value.data() - bytes_.data()) + bucket_header_bytes;
      root_offset = root == 0 ? inline_offset : page_offset(root);
    }
  });
  if (root_offset) {
    pages_left = bytes_.size() / page_bytes_ + 1;
    walk(*root_offset, 0, pages_left, [&](const Element& element) {
      visit(element.key, element.value);
    });
  }
}

}  // namespace graftd::store::etcd
