#include "test/sim/timeline/verifier.hpp"

#include "test/sim/timeline/claim.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::sim {

namespace {

namespace story = viz::story;

// An incident that tells of a leader, with what its headline says.
struct Telling {
  const story::Incident* incident;
  Claim claim;
};

std::string words_of(const Troubles& found) {
  std::string words;
  for (const Trouble trouble : found) {
    words += (words.empty() ? "" : ", ") + std::string(name_of(trouble));
  }
  return words.empty() ? "nothing" : words;
}

std::string describe(const Reigned& reign) {
  return "term " + std::to_string(reign.term) + " of " + reign.leader + " after " + reign.before +
         " (" + words_of(reign.troubles) + ")";
}

std::string say(const std::string& what, const Reigned& reign, const Telling* told = nullptr) {
  return what + ": " + describe(reign) +
         (told == nullptr ? "" : ", told as: " + story::to_text(*told->incident));
}

std::vector<std::string> judge_reigns(const story::Story& it, const std::vector<Reigned>& record) {
  std::vector<std::pair<std::uint64_t, std::string>> told;
  for (const story::Reign& reign : it.reign) {
    if (!reign.leader.empty()) {
      told.emplace_back(reign.term, reign.leader);
    }
  }
  std::vector<std::pair<std::uint64_t, std::string>> led;
  for (const Reigned& reign : record) {
    led.emplace_back(reign.term, reign.leader);
  }
  std::vector<std::string> wrong;
  for (const auto& [term, leader] : told) {
    if (std::find(led.begin(), led.end(), std::pair(term, leader)) == led.end()) {
      wrong.push_back(leader + " is told to have led term " + std::to_string(term));
    }
  }
  for (const auto& [term, leader] : led) {
    if (std::count(told.begin(), told.end(), std::pair(term, leader)) != 1) {
      wrong.push_back(leader + " led term " + std::to_string(term) + ", which is not told once");
    }
  }
  return wrong;
}

bool share(const Troubles& a, const Troubles& b) {
  return std::any_of(a.begin(), a.end(), [&](Trouble trouble) { return b.contains(trouble); });
}

// A fact has to be true, and so has a guess, unless nobody could know better.
std::string judge_cause(const Reigned& reign, const Telling& told) {
  const Claim& claim = told.claim;
  const bool is_guess = told.incident->likely || claim.is_guess;
  if (claim.causes.empty()) {
    return reign.troubles.empty() || reign.is_hidden ? ""
                                                     : say("the cause is not named", reign, &told);
  }
  if (!share(claim.causes, reign.troubles) && !(is_guess && share(claim.causes, reign.plausible))) {
    return say("another cause", reign, &told);
  }
  if (is_guess && reign.is_told) {
    return say("a guess at what was told", reign, &told);
  }
  if (claim.is_guess && !told.incident->likely) {
    return say("a guess that is called a fact", reign, &told);
  }
  return {};
}

std::string judge_change(const Reigned& reign, const Telling& told) {
  const Claim& claim = told.claim;
  if (told.incident->leader != reign.leader ||
      (!claim.successor.empty() && claim.successor != reign.leader)) {
    return say("another successor", reign, &told);
  }
  if (!claim.whom.empty() && claim.whom != reign.before) {
    return say("it happened to another", reign, &told);
  }
  return judge_cause(reign, told);
}

void count(const Reigned& reign, const Telling& told, StoryCounts& counts) {
  if (reign.troubles.size() != 1) {
    ++(reign.troubles.empty() ? counts.none : counts.several);
    return;
  }
  StoryCounts::Cause& cause = counts.causes[static_cast<std::size_t>(*reign.troubles.begin())];
  ++cause.changes;
  ++(told.claim.causes.empty() ? cause.unknown
     : told.incident->likely   ? cause.likely
                               : cause.proved);
}

}  // namespace

std::vector<std::string> judge(const story::Story& story,
                               const std::vector<Reigned>& record,
                               StoryCounts& counts) {
  std::vector<std::string> wrong = judge_reigns(story, record);
  std::multimap<std::uint64_t, Telling> changes;
  for (const story::Incident& incident : story.incidents) {
    if (const auto claim = read_claim(story::to_text(incident.head)); claim && claim->changes) {
      changes.emplace(incident.term, Telling{&incident, *claim});
    }
  }
  for (const Reigned& reign : record) {
    if (reign.before.empty()) {
      continue;
    }
    const auto [first, last] = changes.equal_range(reign.term);
    if (std::distance(first, last) != 1) {
      wrong.push_back(say("told " + std::to_string(std::distance(first, last)) + " times", reign));
    } else {
      count(reign, first->second, counts);
      wrong.push_back(judge_change(reign, first->second));
    }
    changes.erase(first, last);
  }
  for (const auto& [term, told] : changes) {
    wrong.push_back("no change of leader: " + story::to_text(*told.incident));
  }
  std::erase(wrong, "");
  return wrong;
}

}  // namespace graftd::sim
