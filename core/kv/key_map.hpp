#pragma once

#include "core/bytes.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::kv {

// A key's MVCC metadata besides its modification revision.
struct KeyMetadata {
  Revision create_revision;   // of the write that made the key
  std::uint64_t version = 0;  // writes since then, that one included
  LeaseId lease{};            // with which it goes
  bool operator==(const KeyMetadata&) const = default;
};

struct VersionedValue {
  std::string value;
  Revision mod_revision;  // of the last write
  KeyMetadata metadata{};
  bool operator==(const VersionedValue&) const = default;
};

void write_key_metadata(ByteWriter& out, const KeyMetadata& metadata);
KeyMetadata read_key_metadata(ByteReader& in);

// A key and all that is known of it, outside a map.
struct KeyValue {
  std::string key;
  VersionedValue versioned;
  bool operator==(const KeyValue&) const = default;
};

// The keys in order, each with its version, in leaves. A map of a million single keys follows
// twenty pointers into cold memory to find one. Here a directory, a hundredth as large and mostly
// warm, names the one leaf that may hold the key; there 16 bits of a digest of each key, which lie
// side by side, name the cell (the fingerprints of Oukid et al., FPTree, SIGMOD 2016). A new key
// moves what is behind it in its leaf, and a leaf that is split what is behind it in the directory:
// with a million keys that takes 50 us, once in a hundred new keys.
class KeyMap {
 public:
  struct Item {
    std::string key;
    VersionedValue versioned;
  };

  // What a leaf holds at most; a full one is split.
  static constexpr std::size_t leaf_capacity = 128;

  // A place among the keys, good until the next change.
  class Cursor {
   public:
    // Null behind the last key.
    const Item* item() const;

    void advance();

   private:
    friend class KeyMap;

    Cursor(const KeyMap& map, std::size_t leaf, std::size_t index)
        : map_(map), leaf_(leaf), index_(index) {}

    const KeyMap& map_;
    std::size_t leaf_;
    std::size_t index_;
  };

  // Null if it is not there. What is found is good until the next change.
  const VersionedValue* find(std::string_view key) const;

  // The version of a key, which is a new one if it was not there; and whether it is new.
  std::pair<VersionedValue&, bool> find_or_insert(std::string_view key);

  bool erase(std::string_view key) { return extract(key).has_value(); }

  // Erases it, and returns what it was.
  std::optional<VersionedValue> extract(std::string_view key);

  // The key that is erased at the least cost. There must be one.
  void erase_last();

  std::uint64_t size() const { return size_; }

  std::size_t leaf_count() const { return leaves_.size(); }

  Cursor first() const { return {*this, 0, 0}; }

  // The first one that is greater.
  Cursor upper_bound(std::string_view key) const;

  // The first one that is not less.
  Cursor lower_bound(std::string_view key) const;

  Cursor end() const { return {*this, leaves_.size(), 0}; }

  // Keys from one place to another, in a time that goes with their leaves.
  std::uint64_t count(const Cursor& from, const Cursor& to) const;

 private:
  // Cells in the order of their keys, and the fingerprints of these. Never empty.
  struct Leaf {
    std::vector<std::uint16_t> fingerprints;
    std::vector<Item> items;

    // The number of cells if it is not there.
    std::size_t find(std::string_view key, std::uint16_t fingerprint) const;
    VersionedValue& insert(std::string_view key, std::uint16_t fingerprint);
    void erase(std::size_t index);
    Leaf split_off(std::size_t index);
    void append(Leaf next);
  };

  // Where `cells` goes on at `at`; its end is the beginning of the next leaf.
  Cursor cursor_at(std::size_t leaf, std::vector<Item>::const_iterator pos) const;
  // The number of leaves if there is none.
  std::size_t find_leaf(std::string_view key) const;
  void add_leaf(std::size_t index, std::string separator, Leaf leaf);
  std::size_t split(std::size_t full, std::string_view key);
  void erase(std::size_t leaf, std::size_t index);
  void remove_leaf(std::size_t leaf);
  void merge_with_next(std::size_t leaf);

  // The directory: the lowest key that each leaf may hold, which is the empty one for the first.
  std::vector<std::string> separators_;
  // Eight bytes of each, behind those that all of them but the first share: they lie side by side,
  // and are mostly enough to tell leaves apart.
  std::vector<std::uint64_t> abbreviations_;
  std::string common_prefix_;
  std::vector<Leaf> leaves_;
  std::uint64_t size_ = 0;
};

}  // namespace graftd::kv
