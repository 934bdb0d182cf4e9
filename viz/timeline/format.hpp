#pragma once

#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

// Durations, numbers and names as people say them, and sentences that are put together of parts.

namespace graftd::viz::story {

// The time between two moments. Clocks that tell whole seconds leave it open by up to two.
struct Span {
  std::int64_t least_us = 0;
  std::int64_t most_us = 0;
};

Span between(const When& from, const When& to);

// "36 ms", "0.68 s", "9.1 s", "75 s", "10 minutes"; "5 to 6 s" when it is not known better.
std::string duration_text(Span span);
std::string duration_text(std::int64_t us);

// "two", "112".
std::string count_text(std::uint64_t count);
// "two votes", "one vote".
std::string count_text(std::uint64_t count, std::string_view one, std::string_view many);
// "Two votes".
std::string capital(std::string text);
// "node0, node1 and node2"; of many: "node0, node1, node2 and nine others".
std::string list_text(const std::vector<std::string>& names);

Part plain(std::string text);  // leads nowhere
// A part that leads to its proof. Empty proofs are left out.
Part proved(std::string text, const std::vector<std::string>& proof);
Part strong(std::string text);
Part named_term(std::uint64_t term);

// phrase("{} took over after {}.", {...}): each {} is the next part.
Text phrase(std::string_view form, std::initializer_list<Part> parts = {});
// Another sentence, behind a blank.
void add_sentence(Text& text, const Text& sentence);

}  // namespace graftd::viz::story
