#pragma once

#include "core/bytes.hpp"
#include "core/types.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::kv {

// A Bloom filter of the client names whose sessions have expired. It lets Sessions reject those
// names using bounded memory. A name that was added is always found until its generation is
// dropped. A name that was not added is a false positive with a probability of about 1 in 40 for
// each generation that is at capacity, and more beyond that.
//
// There are two generations. The older one is dropped only when the current one is full and has
// also been in use for longer than the session TTL.
//
// The filter is saved and sent in pages, and all bits of a name are in one page. Adding a name
// therefore changes a single page, at almost no cost in accuracy.
class ExpiredSessionFilter {
 public:
  // The number of names at which a generation is full. With 1 MiB of bits and four bits per name,
  // the false positive rate is then about 1 in 40.
  static constexpr std::uint64_t generation_capacity = std::uint64_t{1} << 20;

  // Identifies one page, the unit in which the filter is saved. The filter consists of two Bloom
  // filters, called generations, which are numbered consecutively as newer ones replace older ones.
  struct PageKey {
    std::uint64_t generation = 0;
    std::uint64_t number = 0;  // The page's number within its generation, from 0 to 1023.
    auto operator<=>(const PageKey&) const = default;
  };

  // The number, name count and start time of the current generation: the newer of the two Bloom
  // filters, to which names are added.
  struct Counters {
    std::uint64_t generation = 0;
    std::uint64_t name_count = 0;  // The number of names added to this generation.
    std::int64_t started_us = 0;   // When its first name was added, on the session clock.
    bool operator==(const Counters&) const = default;
  };

  // Adds the hash of a client name to the newer of the two Bloom filters (generations). If that one
  // is full and older than `ttl_us`, the session TTL, first drops the older one and starts a new
  // one. `time_us` is the current time on the SessionClock.
  void add(Digest name, std::int64_t time_us, std::int64_t ttl_us);
  // Returns true if `name`, the hash of a client name, may be in the Bloom filter. False positives
  // are possible. An added name is always found until add() drops it with the other old names.
  bool may_contain(Digest name) const;

  // Returns a hash of the bits in all pages. It is a sum over the set bits, so add() updates it
  // incrementally.
  Digest digest() const { return {digest_}; }

  // ---- Snapshots ----

  // Returns the number, name count and start time of the Bloom filter to which names are currently
  // added. A snapshot stores them along with the pages.
  const Counters& counters() const { return counters_; }

  // Returns the keys of all pages that have a bit set, in ascending order.
  std::vector<PageKey> pages() const;
  // Returns the bytes that a snapshot stores for one page (a fixed-size part) of the Bloom filter.
  // Returns nullopt if the page has no bit set or was dropped.
  std::optional<std::string> encode_page(PageKey key) const;
  // Returns the keys of the pages that add() has changed or dropped since the previous call, and
  // resets that set. There are at most a few thousand.
  std::set<PageKey> drain_changes();

  // Restores one page from a snapshot, without marking it as changed. Returns false if `bytes` is
  // not a valid page or the page is already loaded.
  bool load(PageKey key, std::string_view bytes);
  // Returns the amount that an encoded page contributes to digest(), or nullopt if `bytes` is not a
  // valid page.
  static std::optional<Digest> digest_of_page(PageKey key, std::string_view bytes);

  // Restores the values that counters() returned when a snapshot was saved: the number, name count
  // and start time of the Bloom filter to which names are added.
  void load(const Counters& counters) { counters_ = counters; }

  // Compares the pages and counters. Ignores which pages are marked as changed.
  bool operator==(const ExpiredSessionFilter& other) const {
    return pages_ == other.pages_ && counters_ == other.counters_;
  }

 private:
  static constexpr std::uint64_t page_words = 128;

  // A sparse bitmap that stores only its nonzero words, so that a filter with few names is small.
  struct Page {
    std::array<std::uint64_t, page_words / 64> used{};  // One bit per word, set if it is nonzero.
    std::vector<std::uint64_t> words;                   // The nonzero words, in order.
    bool operator==(const Page&) const = default;

    bool has_word(std::uint64_t word) const { return (used[word / 64] >> (word % 64) & 1) != 0; }

    bool contains(std::uint64_t bit) const;
    // Sets the bit. Returns true if it was not set before.
    bool set(std::uint64_t bit);

    // Returns the number of nonzero words before `word`, which is its index in `words`.
    std::size_t rank_of(std::uint64_t word) const;
    std::uint64_t digest(PageKey key) const;
  };

  static std::optional<Page> decode_page(PageKey key, std::string_view bytes);
  bool may_contain(std::uint64_t generation, Digest name) const;
  void begin_generation(std::int64_t time_us);

  std::map<PageKey, Page> pages_;  // Only pages with at least one bit set.
  Counters counters_;
  std::uint64_t digest_ = 0;
  std::set<PageKey> changed_;
};

}  // namespace graftd::kv
