#include "test/sim/timeline/claim.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

namespace graftd::sim {

namespace {

struct Words {
  std::string_view before;  // the name
  std::string_view after;   // the name
  Troubles causes;
  bool is_guess = false;
};

// The beginnings of headlines, as the design of the story has them.
const std::vector<Words>& beginnings() {
  static const std::vector<Words> all = {
      {"", " was shut down.", {Trouble::told_to_end}},
      {"", " transferred leadership to ", {Trouble::asked_to_hand_over}},
      {"The disk of ", " is full.", {Trouble::full_disk}},
      {"The disk of ", " became slow.", {Trouble::slow_disk}},
      {"", " was removed on request.", {Trouble::removed}},
      {"", " stopped.", {Trouble::killed}},
      {"", " stopped responding.", {Trouble::killed}, true},
      {"", " was paused", {Trouble::stood_still}},
      {"", " was partitioned.", {Trouble::cut_off}},
      {"", " lost contact with the other nodes.", {Trouble::cut_off}, true},
      {"", " lost quorum.", {Trouble::too_few_left, Trouble::too_few_awake}},
      {"", " lost leadership.", {}},
  };
  return all;
}

// "Two of three nodes were down."
Troubles missing_in(std::string_view text) {
  const std::size_t nodes = text.find(" nodes w");
  const std::string_view rest = nodes == std::string_view::npos ? "" : text.substr(nodes);
  const std::string_view state = rest.substr(0, rest.find('.'));
  if (state.ends_with(" down")) {
    return {Trouble::too_few_left};  // and not only busy
  }
  if (state.ends_with(" paused")) {
    return {Trouble::stood_still, Trouble::too_few_awake};
  }
  if (state.ends_with(" partitioned")) {
    return {Trouble::cut_off};
  }
  return state.ends_with(" unavailable")
             ? Troubles{Trouble::too_few_left, Trouble::too_few_awake, Trouble::cut_off}
             : Troubles{};
}

// The one word between the two; nothing when the text does not begin so.
std::optional<std::string> name_in(std::string_view text,
                                   std::string_view before,
                                   std::string_view after) {
  if (!text.starts_with(before)) {
    return std::nullopt;
  }
  text.remove_prefix(before.size());
  const std::size_t end = std::min(text.find(' '), text.size());
  const std::string_view name = text.substr(0, end);
  return !name.empty() && text.substr(end).starts_with(after) ? std::optional(std::string(name))
                                                              : std::nullopt;
}

// The word that stands before these.
std::string name_before(std::string_view text, std::string_view words) {
  const std::size_t end = text.find(words);
  if (end == std::string_view::npos) {
    return {};
  }
  const std::size_t blank = text.substr(0, end).rfind(' ');
  const std::size_t begin = blank == std::string_view::npos ? 0 : blank + 1;
  return std::string(text.substr(begin, end - begin));
}

std::string name_after(std::string_view text, std::string_view words) {
  const std::size_t begin = text.find(words);
  if (begin == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = text.substr(begin + words.size());
  return std::string(rest.substr(0, rest.find_first_of(" ,.")));
}

void read_succession(std::string_view text, Claim& claim) {
  for (const std::string_view words : {" took over after ", " was elected again after "}) {
    claim.successor = claim.successor.empty() ? name_before(text, words) : claim.successor;
  }
  claim.successor =
      claim.successor.empty() ? name_after(text, " transferred leadership to ") : claim.successor;
  claim.successor = claim.successor.empty() ? name_after(text, " It transferred leadership to ")
                                            : claim.successor;
  claim.changes = !claim.successor.empty();
}

}  // namespace

std::optional<Claim> read_claim(const std::string& headline) {
  Claim claim;
  claim.causes = missing_in(headline);
  if (!claim.causes.empty()) {
    claim.changes = headline.find("Writes were unavailable for ") != std::string::npos;
    return claim;
  }
  claim.newcomer = name_in(headline, "", " appeared with a higher term.").value_or("");
  read_succession(headline, claim);
  if (!claim.newcomer.empty()) {
    return claim;
  }
  for (const Words& words : beginnings()) {
    if (const auto name = name_in(headline, words.before, words.after)) {
      claim.whom = *name;
      claim.causes = words.causes;
      claim.is_guess = words.is_guess;
      if (words.causes.contains(Trouble::asked_to_hand_over) &&
          !headline.ends_with(" on request.")) {
        claim.is_guess = true;
        claim.causes = {Trouble::asked_to_hand_over, Trouble::full_disk, Trouble::told_to_end};
      }
      return claim;
    }
  }
  return std::nullopt;
}

}  // namespace graftd::sim
