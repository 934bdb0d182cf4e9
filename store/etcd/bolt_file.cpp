#include "store/etcd/bolt_file.hpp"

#include <algorithm>
#include <array>
#include <cstring>

namespace graftd {

namespace {

constexpr std::uint32_t magic = 0xED0CDAED;
constexpr std::size_t header_bytes = 16;   // of a page
constexpr std::size_t element_bytes = 16;  // of what a page lists
constexpr std::uint16_t branch_flag = 1;
constexpr std::uint16_t leaf_flag = 2;
constexpr std::uint32_t bucket_flag = 1;  // of an element

std::string_view part(std::string_view bytes, std::size_t place, std::size_t size) {
  if (place > bytes.size() || size > bytes.size() - place) {
    throw DamagedFile("the file is truncated or a page is corrupt");
  }
  return bytes.substr(place, size);
}

// As bbolt writes them: in the order of x86 and ARM.
template <class Number>
Number number_at(std::string_view bytes, std::size_t place) {
  Number number = 0;
  std::memcpy(&number, part(bytes, place, sizeof number).data(), sizeof number);
  return number;
}

// FNV-1a, 64 bits.
std::uint64_t checksum_of(std::string_view bytes) {
  std::uint64_t sum = 14695981039346656037U;
  for (const char c : bytes) {
    sum = (sum ^ static_cast<std::uint8_t>(c)) * 1099511628211U;
  }
  return sum;
}

// One of the two pages that say where the tree begins; the later one that is whole counts.
struct Meta {
  std::size_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t transaction = 0;
};

std::optional<Meta> meta_at(std::string_view bytes, std::size_t place) {
  constexpr std::size_t summed = 56;
  if (bytes.size() < place + header_bytes + summed + 8) {
    return std::nullopt;
  }
  const std::string_view meta = bytes.substr(place + header_bytes, summed + 8);
  if (number_at<std::uint32_t>(meta, 0) != magic ||
      number_at<std::uint64_t>(meta, summed) != checksum_of(meta.substr(0, summed))) {
    return std::nullopt;
  }
  return Meta{.page_bytes = number_at<std::uint32_t>(meta, 8),
              .root = number_at<std::uint64_t>(meta, 16),
              .transaction = number_at<std::uint64_t>(meta, 48)};
}

}  // namespace

bool BoltFile::is_one(std::string_view bytes) {
  return bytes.size() >= header_bytes + 4 && number_at<std::uint32_t>(bytes, header_bytes) == magic;
}

BoltFile::BoltFile(std::string_view bytes) : bytes_(bytes) {
  std::optional<Meta> newest = meta_at(bytes, 0);
  constexpr std::array<std::size_t, 5> sizes = {4096, 8192, 16384, 32768, 65536};
  for (const std::size_t size : sizes) {
    const std::optional<Meta> second = meta_at(bytes, size);
    if (second && second->page_bytes == size &&
        (!newest || second->transaction > newest->transaction)) {
      newest = second;
    }
  }
  if (!newest || std::ranges::find(sizes, newest->page_bytes) == sizes.end()) {
    throw DamagedFile("both meta pages are invalid");
  }
  page_bytes_ = newest->page_bytes;
  root_ = newest->root;
}

std::size_t BoltFile::page(std::uint64_t number) const {
  if (number >= bytes_.size() / page_bytes_) {
    throw DamagedFile("a referenced page is missing");
  }
  return static_cast<std::size_t>(number) * page_bytes_;
}

void BoltFile::walk(std::size_t place, std::size_t& left, const Take& take) const {
  if (left-- == 0) {
    throw DamagedFile("the page references form a cycle");
  }
  const auto flags = number_at<std::uint16_t>(bytes_, place + 8);
  const auto count = number_at<std::uint16_t>(bytes_, place + 10);
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t at = place + header_bytes + i * element_bytes;
    if (flags == branch_flag) {
      walk(page(number_at<std::uint64_t>(bytes_, at + 8)), left, take);
    } else if (flags == leaf_flag) {
      const std::size_t key = at + number_at<std::uint32_t>(bytes_, at + 4);
      const auto key_bytes = number_at<std::uint32_t>(bytes_, at + 8);
      take({.is_bucket = (number_at<std::uint32_t>(bytes_, at) & bucket_flag) != 0,
            .key = part(bytes_, key, key_bytes),
            .value = part(bytes_, key + key_bytes, number_at<std::uint32_t>(bytes_, at + 12))});
    } else {
      throw DamagedFile("a page is neither a branch nor a leaf page");
    }
  }
}

// A small bucket has its one page behind its number.
void BoltFile::each(std::string_view bucket, const Visit& visit) const {
  constexpr std::size_t bucket_bytes = 16;
  std::size_t left = bytes_.size() / page_bytes_ + 1;
  std::optional<std::size_t> begin;
  walk(page(root_), left, [&](const Element& it) {
    if (it.is_bucket && it.key == bucket) {
      const auto root = number_at<std::uint64_t>(it.value, 0);
      const auto inside = static_cast<std::size_t>(it.value.data() - bytes_.data()) + bucket_bytes;
      begin = root == 0 ? inside : page(root);
    }
  });
  if (begin) {
    left = bytes_.size() / page_bytes_ + 1;
    walk(*begin, left, [&](const Element& it) { visit(it.key, it.value); });
  }
}

}  // namespace graftd
