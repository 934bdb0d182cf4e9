#include "cmd/cli/parsing/flag.hpp"

#include <CLI/CLI.hpp>

namespace graftd::cli {

Flag& Flag::placeholder(const std::string& text) {
  option_.type_name(text);
  return *this;
}

// CLI11's own optional values would consume the next operand, so CommandLine supplies the default.
Flag& Flag::make_value_optional() {
  option_.default_str(implied_value);
  return *this;
}

Flag& Flag::set_group(const std::string& title) {
  group_ = title;
  return *this;
}

Flag& Flag::hide() {
  option_.group("");
  return *this;
}

Flag& Flag::without_env_var() {
  env_var_.clear();
  return *this;
}

const std::string& Flag::name() const { return option_.get_lnames().front(); }

const std::string& Flag::help() const { return option_.get_description(); }

std::string Flag::value_name() const {
  if (!takes_value()) {
    return "";
  }
  // TEXT, INT and UINT are CLI11's defaults.
  const std::string type = option_.get_type_name();
  if (type.starts_with("UINT") || type.starts_with("INT")) {
    return "N";
  }
  return type == "TEXT" ? "..." : type;
}

bool Flag::takes_value() const { return option_.get_items_expected_max() > 0; }

bool Flag::has_optional_value() const {
  return takes_value() && !option_.get_default_str().empty();
}

bool Flag::is_repeatable() const {
  return option_.get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll;
}

bool Flag::is_hidden() const { return option_.get_group().empty(); }

const std::vector<std::string>& Flag::values() const { return option_.results(); }

}  // namespace graftd::cli
