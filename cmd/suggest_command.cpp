#include "cmd/suggest_command.hpp"

#include "cmd/spelling.hpp"
#include "core/ascii.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

enum class Ground : std::uint8_t { habit, name, spelling };

struct Found {
  std::size_t typed = 0;
  Words meant;
  Ground ground = Ground::habit;
};

Words split(std::string_view phrase) {
  Words words;
  while (!phrase.empty()) {
    const std::size_t end = std::min(phrase.find(' '), phrase.size());
    words.emplace_back(phrase.substr(0, end));
    phrase.remove_prefix(std::min(end + 1, phrase.size()));
  }
  return words;
}

// Whether `words` begin with the phrase, in capitals or not.
bool begin_with(const Words& words, const Words& phrase) {
  return words.size() >= phrase.size() &&
         std::equal(
             phrase.begin(), phrase.end(), words.begin(), [](const auto& one, const auto& w) {
               return one == lower(w);
             });
}

// The longest phrase with which `words` begin; nullptr when there is none.
template <class Phrase>
const Phrase* longest(const std::vector<Phrase>& phrases, const Words& words) {
  const Phrase* best = nullptr;
  for (const Phrase& phrase : phrases) {
    if (begin_with(words, split(phrase.typed)) &&
        (best == nullptr || phrase.typed.size() > best->typed.size())) {
      best = &phrase;
    }
  }
  return best;
}

std::optional<Found> by_habit(const Manual& manual, const Words& words) {
  const Habit* habit = longest(manual.habits, words);
  return habit == nullptr ? std::nullopt
                          : std::optional(Found{.typed = split(habit->typed).size(),
                                                .meant = split(habit->meant),
                                                .ground = Ground::habit});
}

std::optional<Found> by_name(const Manual& manual, const Words& words) {
  const Manual* command = find_command(manual, lower(words.front()));
  return command == nullptr
             ? std::nullopt
             : std::optional(Found{.typed = 1, .meant = {command->name}, .ground = Ground::name});
}

std::optional<Found> by_spelling(const Manual& manual, const Words& words) {
  Words names;
  for (const Manual& command : manual.commands) {
    names.push_back(command.name);
    names.insert(names.end(), command.aliases.begin(), command.aliases.end());
  }
  const std::string name = nearest(lower(words.front()), names);
  return name.empty() ? std::nullopt
                      : std::optional(Found{.typed = 1,
                                            .meant = {find_command(manual, name)->name},
                                            .ground = Ground::spelling});
}

using Look = std::optional<Found> (*)(const Manual& manual, const Words& words);

// Among the commands of the commands, and so on.
std::optional<Found> look_below(Look look, const Manual& manual, const Words& words) {
  for (const Manual& command : manual.commands) {
    std::optional<Found> found = look(command, words);
    found = found ? found : look_below(look, command, words);
    if (found) {
      found->meant.insert(found->meant.begin(), command.name);
      return found;
    }
  }
  return std::nullopt;
}

// Who leaves out the program means its command: "graftd put a b". Who leaves out more may mean
// another: "client remove user" is no wish to remove a member.
bool is_sure(const Manual& manual, const Found& found, bool at_top) {
  const Manual* end = &manual;
  for (const std::string& word : found.meant) {
    const Manual* next = find_command(*end, word);
    end = next == nullptr ? end : next;
  }
  const std::size_t left_out = found.meant.size() - 1;
  return !end->changes || found.ground == Ground::habit ||
         (found.ground == Ground::name && left_out <= (at_top ? 1 : 0));
}

}  // namespace

std::optional<Guess> guess_command(const std::vector<const Manual*>& path,
                                   const Words& words,
                                   bool only_habits) {
  const Manual& manual = *path.back();
  for (const Look look : {by_habit, by_name, by_spelling}) {
    if (only_habits && look != by_habit) {
      break;
    }
    std::optional<Found> found = look(manual, words);
    found = found ? found : look_below(look, manual, words);
    if (found) {
      const bool sure = is_sure(manual, *found, path.size() == 1);
      return Guess{.typed = found->typed, .meant = std::move(found->meant), .sure = sure};
    }
  }
  return std::nullopt;
}

std::string_view lack_at(const Manual& manual, const Words& words) {
  if (const Lack* lack = longest(manual.lacks, words)) {
    return lack->sentence;
  }
  for (const Manual& command : manual.commands) {
    if (const std::string_view sentence = lack_at(command, words); !sentence.empty()) {
      return sentence;
    }
  }
  return {};
}

std::string_view lack_of_flag(const std::vector<const Manual*>& path, const std::string& flag) {
  for (const Manual* manual : path) {
    const auto lack = std::ranges::find(manual->lacks, "-" + flag, &Lack::typed);
    if (lack != manual->lacks.end()) {
      return lack->sentence;
    }
  }
  return {};
}

}  // namespace graftd
