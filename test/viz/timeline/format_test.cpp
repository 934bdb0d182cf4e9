#include "viz/timeline/format.hpp"

#include <doctest/doctest.h>

// Tests the formatting of durations, lists, counts and text with evidence links.

namespace graftd::viz::timeline {

TEST_CASE("Imprecise times yield a range of durations") {
  const auto text = [](TimeRange from, TimeRange to) { return describe_range(elapsed(from, to)); };
  CHECK(text({7'915'000, 7'915'000}, {13'000'000, 14'000'000}) == "5.1 s to 6.1 s");
  CHECK(text({44'700'000, 44'700'000}, {46'000'000, 47'000'000}) == "1.3 s to 2.3 s");
  CHECK(text({46'000'000, 47'000'000}, {46'000'000, 47'000'000}) == "up to 1.0 s");
  CHECK(text({1'000'000, 1'000'000}, {1'036'000, 1'036'000}) == "36 ms");
}

TEST_CASE("Messages are assembled from spans that link to evidence and terms") {
  const Text text = format_text(
      "{} leads {}.", {with_evidence("node1", {"node1/1/7", "", "node1/1/7"}), term_span(4)});
  REQUIRE(text.size() == 4);
  CHECK(to_text(text) == "node1 leads term 4.");
  CHECK(text.at(0).evidence == std::vector<std::string>{"node1/1/7"});
  CHECK(text.at(2).term == 4);
  CHECK(format_list({"a", "b", "c"}) == "a, b and c");
  CHECK(format_list({"a", "b", "c", "d", "e"}) == "a, b, c, d and e");
  CHECK(format_list({"a", "b", "c", "d", "e", "f"}) == "a, b, c and three others");
  CHECK(format_list(std::vector<std::string>(20, "a")) == "a, a, a and 17 others");
  CHECK(capitalize(format_count(2, "entry", "entries")) == "Two entries");
  CHECK(format_count(112, "entry", "entries") == "112 entries");
}

}  // namespace graftd::viz::timeline
