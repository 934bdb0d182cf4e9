#include "cmd/client/put_value_argument.hpp"

#include "cmd/suggest_flag.hpp"

#include <algorithm>

namespace graftd {
namespace {

// Empty for what is no flag.
std::string name_if_flag(const std::string& word) { return is_flag(word) ? flag_name(word) : ""; }

bool takes_next_word(const std::vector<FlagText>& flags, const std::string& word) {
  const auto flag = std::ranges::find(flags, name_if_flag(word), &FlagText::name);
  return flag != flags.end() && !flag->value.empty() && !flag->value_optional &&
         word.find('=') == std::string::npos;
}

}  // namespace

std::vector<std::string> with_value_marked(std::vector<std::string> arguments,
                                           const std::vector<FlagText>& flags) {
  const std::string last = arguments.empty() ? "" : arguments.back();
  const auto named = std::ranges::find(flags, name_if_flag(last), &FlagText::name);
  if (!last.starts_with('-') || last == "-" ||
      (named != flags.end() && last.find('=') != std::string::npos)) {
    return arguments;
  }
  std::vector<std::string> words;
  for (std::size_t i = 0; i + 1 < arguments.size(); ++i) {
    if (arguments[i] == "--") {
      return arguments;
    }
    if (takes_next_word(flags, arguments[i])) {
      ++i;
      if (i + 1 == arguments.size()) {
        return arguments;  // the last word is that flag's
      }
    } else if (name_if_flag(arguments[i]).empty()) {
      words.push_back(arguments[i]);
    }
  }
  const bool value_is_due = words.size() >= 2 && words.size() % 2 == 0;
  if (value_is_due && (words[0] == "put" || words[0] == "set")) {
    arguments.insert(arguments.end() - 1, "--");
  }
  return arguments;
}

}  // namespace graftd
