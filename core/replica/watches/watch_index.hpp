#pragma once

#include "core/kv/transaction.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <set>
#include <string_view>

namespace graftd::replica {

// Finds the watches whose range contains a key. Every operation takes logarithmic time for each
// watch that it touches, whichever ranges the clients choose.
//
// This is an interval tree (Cormen et al., Introduction to Algorithms, §14.3): an AVL tree that is
// ordered by the start of the ranges, in which each node knows the highest end below it.
class WatchIndex {
 public:
  // Registers the watch `id` for the keys in `range`, which is not copied and must stay valid until
  // the watch is removed. Requires: the watch is not in the index yet.
  void add(std::uint64_t id, const kv::KeyRange& range);

  // Removes the watch `id`. Requires: it was added with the same `range`.
  void remove(std::uint64_t id, const kv::KeyRange& range);

  // Adds the watches whose range contains `key` to `matches`, until that has `size_max` elements.
  void find(std::string_view key,
            std::set<std::uint64_t>& matches,
            std::size_t size_max = std::numeric_limits<std::size_t>::max()) const;

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;

  struct Node {
    std::uint64_t id = 0;
    const kv::KeyRange* range = nullptr;
    const kv::KeyRange* highest = nullptr;  // The range in this subtree that ends last.
    int height = 1;
    Tree left{};
    Tree right{};
  };

  static int height_of(const Tree& tree) { return tree != nullptr ? tree->height : 0; }

  static Tree& child_for(Node& node, std::uint64_t id, const kv::KeyRange& range);
  static void update(Node& node);
  // Makes the child `rising` the root of `tree`, with the former root as its child `other`.
  static void rotate(Tree& tree, Tree Node::* rising, Tree Node::* other);
  static void rebalance(Tree& tree);
  static void insert(Tree& tree, std::uint64_t id, const kv::KeyRange& range);
  static void erase(Tree& tree, std::uint64_t id, const kv::KeyRange& range);
  static Tree extract_first(Tree& tree);
  static void collect(const Tree& tree,
                      std::string_view key,
                      std::set<std::uint64_t>& matches,
                      std::size_t size_max);

  Tree root_;
};

}  // namespace graftd::replica
