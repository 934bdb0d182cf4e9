#include "core/kv/expired_session_filter.hpp"

#include "core/entry.hpp"

#include <bit>
#include <utility>

namespace graftd::kv {

namespace {

constexpr std::uint64_t page_bits = 1 << 13;
constexpr std::uint64_t pages_max = 1 << 10;  // Per generation.

std::uint64_t page_number_of(Digest name) { return name.value >> 54; }

// Derives four bit positions from two independent parts of the hash (Kirsch and Mitzenmacher 2006).
std::array<std::uint64_t, 4> bit_positions(Digest name) {
  const std::uint64_t first = name.value & 0xffffffU;
  const std::uint64_t step = (name.value >> 24 & 0xffffffU) | 1;
  return {first % page_bits,
          (first + step) % page_bits,
          (first + 2 * step) % page_bits,
          (first + 3 * step) % page_bits};
}

std::uint64_t digest_of_bit(ExpiredSessionFilter::PageKey page, std::uint64_t bit) {
  const std::uint64_t position = (page.generation * pages_max + page.number) * page_bits + bit;
  return digest_of("bit", {position}).value;
}

}  // namespace

bool ExpiredSessionFilter::Page::contains(std::uint64_t bit) const {
  const std::uint64_t word = bit / 64;
  return has_word(word) && (words[rank_of(word)] >> (bit % 64) & 1) != 0;
}

std::size_t ExpiredSessionFilter::Page::rank_of(std::uint64_t word) const {
  int rank = std::popcount(used[word / 64] & ((std::uint64_t{1} << (word % 64)) - 1));
  for (std::size_t i = 0; i < word / 64; ++i) {
    rank += std::popcount(used[i]);
  }
  return static_cast<std::size_t>(rank);
}

bool ExpiredSessionFilter::Page::set(std::uint64_t bit) {
  const std::uint64_t word = bit / 64;
  const std::uint64_t mask = std::uint64_t{1} << (bit % 64);
  const std::size_t rank = rank_of(word);
  if (!has_word(word)) {
    words.insert(words.begin() + static_cast<std::ptrdiff_t>(rank), mask);
    used[word / 64] |= std::uint64_t{1} << (word % 64);
    return true;
  }
  return (std::exchange(words[rank], words[rank] | mask) & mask) == 0;
}

std::uint64_t ExpiredSessionFilter::Page::digest(PageKey key) const {
  std::uint64_t sum = 0;
  auto word = words.begin();
  for (std::size_t i = 0; i < used.size(); ++i) {
    for (std::uint64_t remaining = used[i]; remaining != 0; remaining &= remaining - 1, ++word) {
      const std::uint64_t word_index =
          i * 64 + static_cast<std::uint64_t>(std::countr_zero(remaining));
      for (std::uint64_t bits = *word; bits != 0; bits &= bits - 1) {
        sum += digest_of_bit(key,
                             word_index * 64 + static_cast<std::uint64_t>(std::countr_zero(bits)));
      }
    }
  }
  return sum;
}

void ExpiredSessionFilter::add(Digest name, std::int64_t time_us, std::int64_t ttl_us) {
  if (counters_.name_count == 0) {
    counters_.started_us = time_us;
  } else if (counters_.name_count >= generation_capacity &&
             time_us - counters_.started_us > ttl_us) {
    begin_generation(time_us);
  }
  const PageKey key{counters_.generation, page_number_of(name)};
  Page& page = pages_[key];
  for (const std::uint64_t bit : bit_positions(name)) {
    if (page.set(bit)) {
      digest_ += digest_of_bit(key, bit);
      changed_.insert(key);
    }
  }
  ++counters_.name_count;
}

// Drops the older generation, if there is one, and makes the current generation the older one.
void ExpiredSessionFilter::begin_generation(std::int64_t time_us) {
  while (!pages_.empty() && pages_.begin()->first.generation < counters_.generation) {
    const auto& [key, page] = *pages_.begin();
    digest_ -= page.digest(key);
    changed_.insert(key);
    pages_.erase(pages_.begin());
  }
  counters_ = {.generation = counters_.generation + 1, .name_count = 0, .started_us = time_us};
}

bool ExpiredSessionFilter::may_contain(Digest name) const {
  return may_contain(counters_.generation, name) ||
         (counters_.generation > 0 && may_contain(counters_.generation - 1, name));
}

bool ExpiredSessionFilter::may_contain(std::uint64_t generation, Digest name) const {
  const auto page = pages_.find({generation, page_number_of(name)});
  if (page == pages_.end()) {
    return false;
  }
  for (const std::uint64_t bit : bit_positions(name)) {
    if (!page->second.contains(bit)) {
      return false;
    }
  }
  return true;
}

std::vector<ExpiredSessionFilter::PageKey> ExpiredSessionFilter::pages() const {
  std::vector<PageKey> keys;
  keys.reserve(pages_.size());
  for (const auto& [key, page] : pages_) {
    keys.push_back(key);
  }
  return keys;
}

std::optional<std::string> ExpiredSessionFilter::encode_page(PageKey key) const {
  const auto found = pages_.find(key);
  if (found == pages_.end()) {
    return std::nullopt;
  }
  std::string bytes;
  ByteWriter out(bytes);
  for (const std::uint64_t used : found->second.used) {
    out.fixed64(used);
  }
  for (const std::uint64_t word : found->second.words) {
    out.fixed64(word);
  }
  return bytes;
}

std::set<ExpiredSessionFilter::PageKey> ExpiredSessionFilter::drain_changes() {
  return std::exchange(changed_, {});
}

std::optional<ExpiredSessionFilter::Page> ExpiredSessionFilter::decode_page(
    PageKey key, std::string_view bytes) {
  ByteReader in(bytes);
  Page page;
  int words = 0;
  for (std::uint64_t& used : page.used) {
    used = in.fixed64();
    words += std::popcount(used);
  }
  page.words.reserve(static_cast<std::size_t>(words));
  for (; words > 0; --words) {
    const std::uint64_t word = in.fixed64();
    if (word == 0) {
      return std::nullopt;  // Stored words are never 0; a truncated input also reads as 0.
    }
    page.words.push_back(word);
  }
  if (!in.finished() || page.words.empty() || key.number >= pages_max) {
    return std::nullopt;
  }
  return page;
}

bool ExpiredSessionFilter::load(PageKey key, std::string_view bytes) {
  std::optional<Page> page = decode_page(key, bytes);
  if (!page) {
    return false;
  }
  const std::uint64_t digest = page->digest(key);
  const std::size_t old_size = pages_.size();
  pages_.emplace_hint(pages_.end(), key, std::move(*page));  // Pages are sent in order.
  const bool inserted = pages_.size() > old_size;
  digest_ += inserted ? digest : 0;
  return inserted;
}

std::optional<Digest> ExpiredSessionFilter::digest_of_page(PageKey key, std::string_view bytes) {
  const std::optional<Page> page = decode_page(key, bytes);
  return page ? std::optional(Digest{page->digest(key)}) : std::nullopt;
}

}  // namespace graftd::kv
