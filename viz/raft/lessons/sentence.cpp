#include "viz/raft/lessons/sentence.hpp"

namespace graftd::lessons {

Sentence::Form Sentence::make_form(std::string_view pattern,
                                   Number number,
                                   fmt::format_args arguments) {
  std::string text;
  bool is_chosen = true;
  for (const char c : pattern) {
    if (c == '[') {
      is_chosen = number == Number::singular;
    } else if (c == '|') {
      is_chosen = number == Number::plural;
    } else if (c == ']') {
      is_chosen = true;
    } else if (is_chosen) {
      text += c;
    }
  }
  const std::size_t name = text.find('@');
  return {fmt::vformat(text.substr(0, name), arguments),
          fmt::vformat(text.substr(name + 1), arguments)};
}

std::string Sentence::text(std::span<const std::string> names) const {
  const Form& form = names.size() == 1 ? singular_ : plural_;
  return form.before_name + list_names(names) + form.after_name;
}

std::string list_names(std::span<const std::string> names) {
  std::string text;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) {
      text += i + 1 == names.size() ? " and " : ", ";
    }
    text += names[i];
  }
  return text;
}

}  // namespace graftd::lessons
