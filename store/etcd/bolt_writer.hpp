#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::store::etcd {

// Writes a bbolt file from front to back, and keeps only one open node for each level of the tree.
//
// The first pages of the file name its root page, which comes last. So the caller writes the same
// content twice, and discards the output of the first writer. Not thread-safe.
class BoltWriter {
 public:
  static constexpr std::size_t page_bytes = 4096;

  // What the first pages say about the rest of the file.
  struct Layout {
    std::uint64_t root = 0;
    std::uint64_t page_count = 0;
    bool operator==(const Layout&) const = default;
  };

  // Starts a file. `layout` is the result of finish() for the same content; without it, the output
  // is invalid.
  explicit BoltWriter(const Layout& layout);

  // Adds a pair to the current bucket. Requires: the keys of a bucket ascend strictly and have 1 to
  // 32,768 bytes.
  void add(std::string key, std::string value);
  // Ends the current bucket, which may be empty, and names it. Buckets may come in any order.
  void end_bucket(const std::string& name);
  // Ends the file.
  Layout finish();

  // Returns the bytes that were produced since the previous call.
  std::string take_output();

 private:
  // A pair in a leaf, or the first key and the page of a child in a branch.
  struct Element {
    std::string key;
    std::string value{};
    std::uint64_t child = 0;
    std::uint32_t flags = 0;
  };

  struct Node {
    std::vector<Element> elements;
    std::size_t bytes = 0;
  };

  void add(std::size_t level, Element element);
  // Writes the open node of `level`, and returns its element for the parent.
  Element write_node(std::size_t level);
  // Returns the root page.
  std::uint64_t end_tree();
  // Returns the ID of the page.
  std::uint64_t write_page(std::uint16_t type, std::size_t count, std::string_view body);

  std::vector<Node> levels_{1};                   // The leaf is first.
  std::map<std::string, std::uint64_t> buckets_;  // Their root pages.
  std::uint64_t page_count_ = 0;
  std::string output_;
};

}  // namespace graftd::store::etcd
