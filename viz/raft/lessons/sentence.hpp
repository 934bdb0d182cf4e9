#pragma once

#include <fmt/format.h>

#include <span>
#include <string>
#include <string_view>

namespace graftd::lessons {

// A sentence with one name in it. Sentences that differ only in that name can be said as one, such
// as "S2 and S3 vote for S1."
class Sentence {
 public:
  // In `pattern`, "@" stands for `name`, "[it|they]" chooses between singular and plural, and "{0}"
  // is the first of `arguments`, as in fmt. The pattern must contain exactly one "@".
  template <class... Arguments>
  Sentence(std::string name, std::string_view pattern, const Arguments&... arguments)
      : name_(std::move(name)),
        singular_(make_form(pattern, Number::singular, fmt::make_format_args(arguments...))),
        plural_(make_form(pattern, Number::plural, fmt::make_format_args(arguments...))) {}

  const std::string& name() const { return name_; }

  // Returns true if the two sentences differ at most in their names.
  bool is_like(const Sentence& other) const { return singular_ == other.singular_; }

  // Returns the sentence with `names` in the place of its own name. Requires: there is a name.
  std::string text(std::span<const std::string> names) const;

 private:
  enum class Number : bool { singular, plural };

  struct Form {
    std::string before_name;
    std::string after_name;
    bool operator==(const Form&) const = default;
  };

  static Form make_form(std::string_view pattern, Number number, fmt::format_args arguments);

  std::string name_;
  Form singular_;
  Form plural_;
};

}  // namespace graftd::lessons
