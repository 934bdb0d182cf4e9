#include "store/etcd/bolt_writer.hpp"

#include "store/etcd/bolt_format.hpp"
#include "store/etcd/row_name.hpp"
#include "test/store/etcd/buckets.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <set>
#include <string>

// Tests the bbolt writer against the reader, and against what bbolt needs but the reader ignores.

namespace graftd::store::etcd {

namespace {

// Checks the branches of a file, and that each of its pages is used exactly once.
class TreeChecker {
 public:
  // Returns the height of the highest bucket, in which a single leaf counts as 1.
  static int check(const std::string& file) {
    TreeChecker checker(file);
    checker.visit(checker.load<std::uint64_t>(bolt::header_bytes + 16), 0);
    CHECK(checker.page_count_ * BoltWriter::page_bytes == file.size());
    CHECK(BoltFile(file).size() == file.size());
    return checker.height_;
  }

 private:
  explicit TreeChecker(const std::string& file) : file_(file) {}

  template <class Integer = std::uint32_t>
  Integer load(std::size_t offset) const {
    Integer value = 0;
    std::memcpy(&value, &file_.at(offset), sizeof value);
    return value;
  }

  // Returns the first key below the page.
  std::string visit(std::uint64_t id, int depth) {
    const std::size_t page = id * BoltWriter::page_bytes;
    const std::size_t count = load<std::uint16_t>(page + 10);
    const bool is_branch = load<std::uint16_t>(page + 8) == bolt::branch_flag;
    REQUIRE(load<std::uint64_t>(page) == id);
    CHECK((!is_branch || count >= 2));
    CHECK((depth <= 1 || count >= 1));
    page_count_ += 1 + load(page + 12);
    height_ = std::max(height_, depth);
    std::string first_key;
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t element = page + bolt::header_bytes + i * bolt::element_bytes;
      const std::size_t fields = element + (is_branch ? 0 : 4);
      const std::size_t key_offset = element + load(fields);
      const std::string key = file_.substr(key_offset, load(fields + 4));
      if (is_branch) {
        CHECK((visit(load<std::uint64_t>(element + 8), depth + 1) == key));
      } else if (load(element) == bolt::bucket_flag) {
        visit(load<std::uint64_t>(key_offset + key.size()), 1);
      }
      first_key = i == 0 ? key : first_key;
    }
    return first_key;
  }

  const std::string& file_;
  std::uint64_t page_count_ = 3;  // The meta pages and the freelist are in no tree.
  int height_ = 0;
};

// Returns the height of the tree.
int check_round_trip(const Buckets& buckets) {
  const std::string file = write_buckets(buckets);
  CHECK((read_buckets(file) == buckets));
  return TreeChecker::check(file);
}

}  // namespace

// Long keys fill the branches too, so a few dozen cross the boundaries of several levels.
TEST_CASE("every branch has two children, whatever the number of keys") {
  for (const std::size_t key_bytes : {5000U, 32768U}) {
    Buckets buckets = {{"empty", {}}, {"key", {}}, {"last", {{"a", ""}}}};
    std::set<int> heights;
    for (std::uint64_t count = 0; count < 70; ++count) {
      CAPTURE(key_bytes);
      CAPTURE(count);
      heights.insert(check_round_trip(buckets));
      buckets["key"][to_big_endian(count).append(key_bytes - 8, 'k')] = std::to_string(count);
    }
    CHECK(heights.size() >= 3);
  }
}

TEST_CASE("values around the size of a page or a node, and far larger ones, are read back") {
  constexpr std::size_t page = BoltWriter::page_bytes;
  for (const std::size_t boundary : {page, 2 * page, 8 * page}) {
    for (std::size_t size = boundary - 70; size <= boundary; ++size) {
      CAPTURE(size);
      check_round_trip({{"key", {{"a", std::string(size, 'v')}, {"b", ""}, {"c", ""}, {"d", ""}}}});
    }
  }
  const std::string large(3 << 20, 'v');
  CHECK(check_round_trip({{"key", {{"a", "1"}, {"b", large}, {"c", large}, {"d", "2"}}}}) == 2);
}

TEST_CASE("more small pairs than a page header can count are read back") {
  Buckets buckets;
  for (std::uint64_t i = 0; i < 70'000; ++i) {
    buckets["key"][to_big_endian(i)] = "";
  }
  CHECK(check_round_trip(buckets) == 2);
}

TEST_CASE("the writer holds back only its open nodes") {
  BoltWriter writer({});
  std::size_t written = 0;
  for (std::uint64_t i = 0; i < 2000; ++i) {
    writer.add(to_big_endian(i), std::string(1000, 'v'));
    written += writer.take_output().size();
    REQUIRE(written + (64 << 10) > i * 1000);
  }
}

}  // namespace graftd::store::etcd
