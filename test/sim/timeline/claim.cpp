#include "test/sim/timeline/claim.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

namespace graftd::sim {

namespace {

// A title that begins with `prefix`, a node name and `suffix`, and the claim that it makes.
struct TitlePattern {
  std::string_view prefix;
  std::string_view suffix;
  LeaderFaults causes;
  bool is_guess = false;
};

// Returns the ways in which an incident title about a leader can begin.
const std::vector<TitlePattern>& title_patterns() {
  static const std::vector<TitlePattern> patterns = {
      {"", " was shut down.", {LeaderFault::shutdown}},
      {"", " transferred leadership to ", {LeaderFault::transfer_requested}},
      {"The disk of ", " is full.", {LeaderFault::full_disk}},
      {"The disk of ", " became slow.", {LeaderFault::slow_disk}},
      {"", " waited for its disk.", {LeaderFault::slow_disk, LeaderFault::full_disk}, true},
      {"", " was removed on request.", {LeaderFault::removed}},
      {"", " stopped.", {LeaderFault::killed}},
      {"", " stopped responding.", {LeaderFault::killed}, true},
      {"", " was paused", {LeaderFault::paused}},
      {"", " was partitioned.", {LeaderFault::partitioned}},
      {"", " lost contact with the other nodes.", {LeaderFault::partitioned}, true},
      {"", " lost quorum.", {LeaderFault::quorum_down, LeaderFault::quorum_stalled}},
      {"", " lost leadership.", {}},
  };
  return patterns;
}

// Returns the causes that a title such as "Two of three nodes were down." claims, or an empty set
// for any other title.
LeaderFaults parse_quorum_loss(std::string_view text) {
  const std::size_t nodes = text.find(" nodes w");
  const std::string_view rest = nodes == std::string_view::npos ? "" : text.substr(nodes);
  const std::string_view state = rest.substr(0, rest.find('.'));
  if (state.ends_with(" down")) {
    return {LeaderFault::quorum_down};  // Stalled nodes do not count as down.
  }
  if (state.ends_with(" paused")) {
    return {LeaderFault::paused, LeaderFault::quorum_stalled};
  }
  if (state.ends_with(" partitioned")) {
    return {LeaderFault::partitioned};
  }
  return state.ends_with(" unavailable") ? LeaderFaults{LeaderFault::quorum_down,
                                                        LeaderFault::quorum_stalled,
                                                        LeaderFault::partitioned}
                                         : LeaderFaults{};
}

// Returns the name if `text` begins with `prefix`, a one-word name and `suffix`; otherwise nullopt.
std::optional<std::string> match_name(std::string_view text,
                                      std::string_view prefix,
                                      std::string_view suffix) {
  if (!text.starts_with(prefix)) {
    return std::nullopt;
  }
  text.remove_prefix(prefix.size());
  const std::size_t end = std::min(text.find(' '), text.size());
  const std::string_view name = text.substr(0, end);
  return !name.empty() && text.substr(end).starts_with(suffix) ? std::optional(std::string(name))
                                                               : std::nullopt;
}

// Returns the word before `phrase`, or an empty string if `text` does not contain `phrase`.
std::string name_before(std::string_view text, std::string_view phrase) {
  const std::size_t end = text.find(phrase);
  if (end == std::string_view::npos) {
    return {};
  }
  const std::size_t space = text.substr(0, end).rfind(' ');
  const std::size_t begin = space == std::string_view::npos ? 0 : space + 1;
  return std::string(text.substr(begin, end - begin));
}

// Returns the word after `phrase`, or an empty string if `text` does not contain `phrase`.
std::string name_after(std::string_view text, std::string_view phrase) {
  const std::size_t begin = text.find(phrase);
  if (begin == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = text.substr(begin + phrase.size());
  return std::string(rest.substr(0, rest.find_first_of(" ,.")));
}

void parse_successor(std::string_view text, Claim& claim) {
  for (const std::string_view phrase : {" took over after ", " was elected again after "}) {
    claim.successor = claim.successor.empty() ? name_before(text, phrase) : claim.successor;
  }
  claim.successor =
      claim.successor.empty() ? name_after(text, " transferred leadership to ") : claim.successor;
  claim.leader_changed = !claim.successor.empty();
}

}  // namespace

std::optional<Claim> parse_claim(const std::string& title) {
  Claim claim;
  claim.causes = parse_quorum_loss(title);
  if (!claim.causes.empty()) {
    claim.leader_changed = title.find("Writes were unavailable for ") != std::string::npos;
    return claim;
  }
  claim.higher_term_node = match_name(title, "", " appeared with a higher term.").value_or("");
  parse_successor(title, claim);
  if (!claim.higher_term_node.empty()) {
    return claim;
  }
  for (const TitlePattern& pattern : title_patterns()) {
    if (const auto name = match_name(title, pattern.prefix, pattern.suffix)) {
      claim.subject = *name;
      claim.causes = pattern.causes;
      claim.is_guess = pattern.is_guess;
      if (pattern.causes.contains(LeaderFault::transfer_requested) &&
          !title.ends_with(" on request.")) {
        claim.is_guess = true;
        claim.causes = {
            LeaderFault::transfer_requested, LeaderFault::full_disk, LeaderFault::shutdown};
      }
      return claim;
    }
  }
  return std::nullopt;
}

}  // namespace graftd::sim
