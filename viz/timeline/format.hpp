#pragma once

#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

// Durations, numbers and names as people say them, and sentences that are put together of parts.

namespace graftd::viz::timeline {

// The time between two moments. Clocks that tell whole seconds leave it open by up to two.
struct DurationRange {
  std::int64_t min_us = 0;
  std::int64_t max_us = 0;
};

DurationRange elapsed(const TimeRange& from, const TimeRange& to);

// "36 ms", "0.68 s", "9.1 s", "75 s", "10 minutes"; "5 to 6 s" when it is not known better.
std::string format_duration(DurationRange range);
std::string format_duration(std::int64_t us);

// "two", "112".
std::string format_count(std::uint64_t count);
// "two votes", "one vote".
std::string format_count(std::uint64_t count, std::string_view singular, std::string_view plural);
// "Two votes".
std::string capitalize(std::string text);
// "node0, node1 and node2"; of many: "node0, node1, node2 and nine others".
std::string format_list(const std::vector<std::string>& names);

TextSpan plain(std::string text);  // leads nowhere
// A part that leads to its proof. Empty proofs are left out.
TextSpan with_evidence(std::string text, const std::vector<std::string>& evidence);
TextSpan strong(std::string text);
TextSpan term_span(std::uint64_t term);

// phrase("{} took over after {}.", {...}): each {} is the next part.
Text format_text(std::string_view pattern, std::initializer_list<TextSpan> spans = {});
// Another sentence, behind a blank.
void add_sentence(Text& text, const Text& sentence);

}  // namespace graftd::viz::timeline
