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

// One event read from a Journal.
struct JournalEntry {
  // The event's JSON object. Valid only until the next at() or append() call on the journal.
  std::string_view json;
  std::int64_t arrived_us = 0;  // When vizor received the event, in microseconds since the epoch.
};

// The capacity of a Journal. When either limit is exceeded, the oldest events are evicted and
// Journal::first() advances.
struct JournalLimits {
  std::size_t events_max = 1'000'000;
  std::size_t bytes_max = std::size_t{512} << 20;  // Compared with Journal::bytes().
};

// The in-memory, append-only sequence of vizor's events as JSON text, numbered consecutively from
// 0. Each reader keeps its own position, so there are no per-reader queues. Events are stored in
// blocks; all but the newest few thousand events are compressed with zlib and decompressed on
// demand, because most of a long run is never read again. The oldest events are evicted when a
// limit is exceeded. Not thread-safe, even for const methods, which share a decompression cache.
class Journal {
 public:
  // The number of events between two keyframes (snapshots of the cluster state from which a client
  // can start reading).
  static constexpr std::uint64_t keyframe_interval = 1024;
  // The maximum number of distinct event type names. Events of further types are indexed as
  // "other".
  static constexpr std::size_t types_max = 256;
  // The maximum number of events in a block, the unit of compression.
  static constexpr std::size_t block_events_max = 256;
  // The number of newest blocks that stay uncompressed. They normally cover the recent events that
  // are sent to a web UI client when it connects.
  static constexpr std::size_t uncompressed_blocks = 24;

  // Creates an empty journal that evicts its oldest events when they exceed `limits`.
  explicit Journal(JournalLimits limits = {});

  // Returns the number of the oldest event that has not been evicted, or next() if the journal is
  // empty.
  std::uint64_t first() const { return first_; }

  // Returns the number that the next appended event will get.
  std::uint64_t next() const { return next_; }

  // Returns the approximate memory used by the events, after compression, and the keyframes.
  std::size_t bytes() const { return bytes_; }

  // Appends an event under the number next(), and evicts the oldest events if a limit is exceeded.
  // `json` is the serialized event; `type` and `arrived_us` are indexed so that they can be queried
  // without decompression.
  void append(std::string_view json, std::string_view type, std::int64_t arrived_us);
  // Returns the event with the given number, decompressing its block if necessary. The returned
  // text is valid until the next at() or append() call. Requires: first() <= number < next().
  JournalEntry at(std::uint64_t number) const;
  // Returns the arrival time of the event with the given number, without decompressing anything.
  // Requires: first() <= number < next().
  std::int64_t arrived_us(std::uint64_t number) const;
  // Returns the number of the newest event that has this type and a number less than `before`, or
  // nullopt if there is none. Does not decompress anything.
  std::optional<std::uint64_t> find_last_of_type(std::string_view type, std::uint64_t before) const;

  // Returns true if a keyframe (a snapshot of the cluster state) is due, which is once every
  // keyframe_interval events. The caller must then call add_keyframe() before it appends the next
  // event.
  bool needs_keyframe() const { return next() % keyframe_interval == 0; }

  // Calls `callback(number, arrived_us, type_id)` for every event in the journal, oldest first,
  // without decompressing anything. `type_id` is an index into type_names().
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

  // Returns the event type names seen so far, indexed by the type ID that for_each_event() reports.
  // Index 0 is the catch-all name "other".
  const std::vector<std::string>& type_names() const { return type_names_; }

  // Stores `state`, the JSON of the cluster state after all events appended so far, as the keyframe
  // for event number next().
  void add_keyframe(std::string state);

  // A snapshot of the cluster state. A client can start from it and apply the events from `number`
  // on, instead of reading the journal from the beginning.
  struct Keyframe {
    std::uint64_t number = 0;  // The first event that `state` does not include.
    std::string state;         // JSON, as produced by health_json().
  };

  // Returns the newest keyframe (snapshot of the cluster state) at or before event `number`, or the
  // oldest keyframe if all are later. Returns null if there are none. All events after the result
  // are still in the journal. The pointer is valid until the next append().
  const Keyframe* find_keyframe(std::uint64_t number) const;

  const std::deque<Keyframe>& keyframes() const { return keyframes_; }

  // Returns the number of events of each type among the event numbers [from, to). Evicted events
  // are not counted, and types without events are omitted.
  std::map<std::string, std::uint64_t> count_by_type(std::uint64_t from, std::uint64_t to) const;

 private:
  struct IndexEntry {
    std::int64_t arrived_us = 0;
    std::uint32_t end_offset = 0;  // Where the event's JSON ends in the uncompressed block text.
    std::uint16_t type_id = 0;     // Index into type_names_.
  };

  struct Block {
    std::uint64_t first = 0;  // The number of the block's first event.
    std::vector<IndexEntry> entries;
    std::string text;                    // The events' JSON, concatenated and possibly compressed.
    std::size_t uncompressed_bytes = 0;  // Original size of `text`; 0 if it is not compressed.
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
  // The decompressed text of the compressed block that was read most recently.
  mutable std::string cached_text_;
  mutable std::optional<std::uint64_t> cached_block_first_;
  std::deque<Keyframe> keyframes_;
  std::vector<std::string> type_names_;
  std::map<std::string, std::uint16_t, std::less<>> type_ids_;
};

// The matches of one search() or search_backward() call, and the position at which to continue.
struct SearchResult {
  std::vector<std::uint64_t> numbers;  // Journal numbers of the matching events, in search order.
  // The value to pass as `from` or `before` to continue the search. It equals Journal::next()
  // (forward) or Journal::first() (backward) when no events are left to search.
  std::uint64_t next = 0;
};

// Searches the journal, from event number `from` toward newer events, for events whose JSON
// contains `text`, ignoring ASCII case. Stops after `matches_max` matches or about `bytes_max`
// scanned bytes, so that a search of a long journal does not block the event loop; the result says
// where to continue. Requires: `text` is not empty.
SearchResult search(const Journal& journal,
                    std::string_view text,
                    std::uint64_t from,
                    std::size_t matches_max,
                    std::size_t bytes_max);

// Searches the events with numbers less than `before`, newest first, for those whose JSON contains
// `text`, ignoring ASCII case. Stops after `matches_max` matches or about `bytes_max` scanned
// bytes; the result says where to continue. A non-empty `type` restricts the search to events of
// that type, which finds a rare event quickly however old it is. Requires: `text` is not empty.
SearchResult search_backward(const Journal& journal,
                             std::string_view text,
                             std::uint64_t before,
                             std::size_t matches_max,
                             std::size_t bytes_max,
                             std::string_view type = {});

// The number of events of each type that arrived in consecutive time intervals (bins) of equal
// width.
struct Histogram {
  std::int64_t begin_us = 0;  // Start of the first bin; a multiple of width_us.
  std::int64_t width_us = 0;
  // For each bin, oldest first, the event count by type. Types without events are omitted.
  std::vector<std::map<std::string, std::uint64_t>> bins;
  // For each bin, the lowest journal number among the events in that bin and all later bins.
  std::vector<std::uint64_t> first_numbers;
};

// Counts the journal's events by type and arrival time in bins of `width_us`. Returns at most
// `bins_max` bins, ending with the bin of the newest event; older events are left out. An empty
// journal yields no bins. Requires: `width_us` and `bins_max` are positive.
Histogram build_histogram(const Journal& journal, std::int64_t width_us, std::size_t bins_max);
// Counts all events of the journal by type and arrival time, choosing the bin width so that at most
// `bins_max` bins cover them. An empty journal yields no bins.
Histogram build_full_histogram(const Journal& journal, std::size_t bins_max);

}  // namespace graftd::viz::eventlog
