#include "viz/raft/lessons/sentence.hpp"

#include "core/text/list_text.hpp"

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
  return form.before_name + list_text(names) + form.after_name;
}

}  // namespace graftd::lessons
