#include "viz/sources/time_merge.hpp"

#include <doctest/doctest.h>

#include <string>

using graftd::viz::DockerMerge;

namespace {

constexpr std::int64_t merged_at_us = 1'000'000'000;

std::int64_t before(std::int64_t us) { return (merged_at_us - us) * 1000; }

std::string all(DockerMerge& merge, std::int64_t at_us = merged_at_us) {
  std::string out;
  while (auto document = merge.take(at_us)) {
    out += *document;
  }
  return out;
}

}  // namespace

TEST_CASE("the past of several logs comes in the order of time") {
  DockerMerge merge;
  for (const char* log : {"a", "b"}) {
    merge.open(log, merged_at_us);
  }
  merge.put("a", before(50), "1", merged_at_us);
  merge.put("a", before(30), "3", merged_at_us);
  merge.put("a", before(10), "5", merged_at_us);
  CHECK(all(merge).empty());  // an older one of b may still come
  merge.put("b", before(40), "2", merged_at_us);
  merge.put("b", before(20), "4", merged_at_us);
  CHECK(all(merge) == "1234");
  merge.close("b");
  CHECK(all(merge) == "5");
  CHECK(merge.empty());
}

TEST_CASE("a log that is in the present, or quiet, holds up nobody") {
  DockerMerge merge;
  merge.open("a", merged_at_us);
  merge.open("b", merged_at_us);
  merge.put("b", before(-1), "new", merged_at_us);
  merge.put("b", before(-2), "newer", merged_at_us);
  CHECK(all(merge).empty());
  CHECK(all(merge, merged_at_us + DockerMerge::quiet_us) == "newnewer");
  merge.put("a", before(100), "old", merged_at_us + DockerMerge::quiet_us);
  CHECK(all(merge, merged_at_us + DockerMerge::quiet_us) == "old");
}

TEST_CASE("the lines of one log keep their order, whatever their times") {
  DockerMerge merge;
  merge.open("a", merged_at_us);
  merge.put("a", before(10), "1", merged_at_us);
  merge.put("a", before(11), "2", merged_at_us);
  merge.close("a");
  CHECK(all(merge) == "12");
}

TEST_CASE("a log that runs ahead is told to wait") {
  DockerMerge merge;
  merge.open("a", merged_at_us);
  merge.open("b", merged_at_us);
  CHECK_FALSE(merge.is_full("a"));
  merge.put("a", before(10), std::string(DockerMerge::bytes_max + 1, 'x'), merged_at_us);
  CHECK(merge.is_full("a"));
  CHECK_FALSE(merge.is_full("b"));
  merge.close("b");
  CHECK(all(merge).size() == DockerMerge::bytes_max + 1);
  CHECK_FALSE(merge.is_full("a"));
}
