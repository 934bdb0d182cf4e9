#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::eventlog {

// One settled event as every reader gets it. The text stands until the journal is asked for another
// event or gets one.
struct JournalEntry {
  std::string_view json;
  std::int64_t arrived_us = 0;
};

struct JournalLimits {
  // Beyond either, the oldest events are dropped: first() tells.
  std::size_t events_max = 1'000'000;
  std::size_t bytes_max = std::size_t{512} << 20;
};

// The one history of settled events, append-only, numbered from 0. Readers keep a number and look;
// nobody queues anything for them. What is older than the newest few thousand is kept packed, a
// block of events at a time, and unpacked when it is read: runs are long and most of them is never
// looked at again.
class Journal {
 public:
  static constexpr std::uint64_t keyframe_interval = 1024;
  // Further types are counted as "other".
  static constexpr std::size_t types_max = 256;
  static constexpr std::size_t block_events_max = 256;
  // So many of the newest blocks are not packed: more than what a page that joins is sent.
  static constexpr std::size_t uncompressed_blocks = 24;

  explicit Journal(JournalLimits limits = {});

  // The oldest event that is still there; equal to next() when there is none.
  std::uint64_t first() const { return first_; }

  // The number that the next event will get.
  std::uint64_t next() const { return next_; }

  std::size_t bytes() const { return bytes_; }

  void append(std::string_view json, std::string_view type, std::int64_t arrived_us);
  // first() <= number < next()
  JournalEntry at(std::uint64_t number) const;
  // The same of `at(number)`, without unpacking anything.
  std::int64_t arrived_us(std::uint64_t number) const;
  // The newest event of this type before number `before`, without unpacking anything; nothing:
  // there is none.
  std::optional<std::uint64_t> find_last_of_type(std::string_view type, std::uint64_t before) const;

  // The state of the cluster just before the event that gets the number next(). Call it whenever
  // wants_keyframe() says so, before the event is appended.
  bool needs_keyframe() const { return next() % keyframe_interval == 0; }

  // Calls `visit(number, arrived_us, type)` for all events; a type is a place in type_names().
  template <class Callback>
  void for_each_event(Callback callback) const {
    for (const Block& block : blocks_) {
      std::uint64_t number = block.first;
      for (const IndexEntry& entry : block.entries) {
        if (number >= first_) {
          callback(number, entry.arrived_us, entry.type_id);
        }
        ++number;
      }
    }
  }

  const std::vector<std::string>& type_names() const { return type_names_; }

  void add_keyframe(std::string state);

  struct Keyframe {
    std::uint64_t number = 0;
    std::string state;
  };

  // The last one at or before `number` of which all following events are still there; if there is
  // none, the first one behind; null when there is none at all.
  const Keyframe* find_keyframe(std::uint64_t number) const;

  // How many events of each type there are in [from, to).
  std::map<std::string, std::uint64_t> count_by_type(std::uint64_t from, std::uint64_t to) const;

 private:
  struct IndexEntry {
    std::int64_t arrived_us = 0;
    std::uint32_t end_offset = 0;  // of its JSON in the block's text
    std::uint16_t type_id = 0;     // a number of type_names_
  };

  struct Block {
    std::uint64_t first = 0;
    std::vector<IndexEntry> entries;
    std::string text;                    // the JSON of all of them, one behind the other
    std::size_t uncompressed_bytes = 0;  // how long the text is when unpacked; 0: it is not packed
  };

  std::uint16_t intern_type(std::string_view type);
  static std::size_t approximate_bytes(const Block& block);
  bool is_full(const Block& block) const;
  void start_block();
  void drop_oldest_block();
  void drop_stale_keyframes();
  void enforce_limits();
  const Block& find_block(std::uint64_t number) const;
  const std::string& block_text(const Block& block) const;

  JournalLimits limits_;
  std::size_t block_bytes_max_;
  std::uint64_t first_ = 0;
  std::uint64_t next_ = 0;
  std::size_t bytes_ = 0;
  std::deque<Block> blocks_;
  // The text of the packed block that was read last.
  mutable std::string cached_text_;
  mutable std::optional<std::uint64_t> cached_block_first_;
  std::deque<Keyframe> keyframes_;
  std::vector<std::string> type_names_;
  std::map<std::string, std::uint16_t, std::less<>> type_ids_;
};

// Where a text stands in the record.
struct SearchResult {
  std::vector<std::uint64_t> numbers;
  // Where to go on: the record's end, or its beginning, when everything was looked at.
  std::uint64_t next = 0;
};

// Events from number `from` on whose JSON holds `text`; letters of ASCII match in either case.
// Looks at `bytes_max` bytes or a little more and then says where to go on, so that a search in a
// long record holds up nobody else. `text` is not empty.
SearchResult search(const Journal& journal,
                    std::string_view text,
                    std::uint64_t from,
                    std::size_t matches_max,
                    std::size_t bytes_max);

// The same towards older events: those before number `before`, the nearest first. With a `type`
// only those are looked at: what is rare is found at once, however long ago it was.
SearchResult search_backward(const Journal& journal,
                             std::string_view text,
                             std::uint64_t before,
                             std::size_t matches_max,
                             std::size_t bytes_max,
                             std::string_view type = {});

// How many events of each type arrived in each `width_us` since `begin_us`.
struct Histogram {
  std::int64_t begin_us = 0;  // a multiple of the width
  std::int64_t width_us = 0;
  std::vector<std::map<std::string, std::uint64_t>> bins;
  // The number of a bin's first event, or of the one behind it when it has none.
  std::vector<std::uint64_t> first_numbers;
};

// The last `bins_max` bins up to the newest event.
Histogram build_histogram(const Journal& journal, std::int64_t width_us, std::size_t bins_max);
// The whole record in at most `bins_max` bins.
Histogram build_full_histogram(const Journal& journal, std::size_t bins_max);

}  // namespace graftd::viz::eventlog
