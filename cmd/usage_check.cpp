#include "cmd/usage_check.hpp"

#include "core/ascii.hpp"
#include "core/host_port.hpp"

#include <algorithm>
#include <limits>
#include <variant>

namespace graftd {
namespace {

constexpr std::size_t any_number = std::numeric_limits<std::size_t>::max();

// What `Manual::operands` asks for.
struct Needs {
  std::vector<std::string> operands;  // that have to be there: "DATA-DIR"
  std::vector<std::string> flags;     // the same
  std::size_t operands_max = 0;
  std::size_t step = 1;  // of those beyond what has to be there, as KEY VALUE come in pairs
  bool command = false;  // one of its commands has to follow
};

std::vector<std::string> split(const std::string& text, char at) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find(at, begin), text.size());
    parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

std::string without_brackets(std::string token) {
  std::erase_if(token, [](char c) { return c == '[' || c == ']'; });
  return token;
}

bool is_place_of_command(const Manual& manual, const std::string& token) {
  return token == "COMMAND" || find_command(manual, token.substr(0, token.find('|'))) != nullptr;
}

// "KEY VALUE [KEY VALUE ...]", "KEY [-- PROGRAM ...]", "-id ID [flags] DATA-DIR", "[COMMAND ...]"
Needs needs_of(const Manual& manual) {
  Needs needs;
  std::size_t depth = 0;
  std::size_t in_group = 0;
  bool is_value = false;
  for (const std::string& token : split(manual.operands, ' ')) {
    const std::string word = without_brackets(token);
    depth += static_cast<std::size_t>(std::ranges::count(token, '['));
    in_group = token.starts_with('[') ? 0 : in_group;
    if (word == "--") {
      continue;  // what follows is the program's, and no flag is ours
    }
    if (is_place_of_command(manual, word)) {
      needs.command = depth == 0;
      return needs;  // what follows is the command's
    }
    if (word.ends_with("...")) {
      needs.operands_max = any_number;
      needs.step = std::max<std::size_t>(in_group, 1);
    }
    if (word.starts_with('-')) {
      needs.flags.push_back(word.substr(1));
    } else if (word != "flags" && word != "..." && !is_value) {
      ++in_group;
      needs.operands_max += needs.operands_max == any_number ? 0 : 1;
      if (depth == 0) {
        needs.operands.push_back(word);
      }
    }
    is_value = word.starts_with('-');
    depth -= static_cast<std::size_t>(std::ranges::count(token, ']'));
  }
  return needs;
}

bool is_address(const std::string& text) {
  constexpr std::uint16_t some_port = 1;
  const bool port_only =
      text.find_first_not_of("0123456789", text.starts_with(':') ? 1 : 0) == std::string::npos;
  return port_only || std::holds_alternative<HostPort>(read_endpoint(text, some_port));
}

bool suits(const FlagText& flag, const std::string& value) {
  constexpr const char* digits = "0123456789";
  if (flag.value.find('|') != std::string::npos) {
    const std::vector<std::string> choices = split(flag.value, '|');
    return std::ranges::find(choices, value) != choices.end();
  }
  if (flag.value == "TIME") {
    return value.find_first_of(digits) == 0 && value.find_last_of(digits) + 1 < value.size();
  }
  if (flag.value == "N") {
    return value.find_first_not_of(digits) == std::string::npos;
  }
  if (flag.value.starts_with("HOST:PORT")) {
    return std::ranges::all_of(split(value, ','), is_address);
  }
  return true;
}

bool is_known(const std::vector<FlagText>& known, const TypedFlag& typed) {
  const auto flag = std::ranges::find(known, typed.name, &FlagText::name);
  if (flag == known.end()) {
    return false;
  }
  const bool needs_value = !flag->value.empty() && !flag->value_optional;
  return needs_value ? !typed.value.empty() && suits(*flag, typed.value)
                     : typed.value.empty() || suits(*flag, typed.value);
}

}  // namespace

bool is_whole(const std::vector<const Manual*>& path,
              const std::vector<TypedFlag>& flags,
              std::size_t operands) {
  const auto has = [&](const std::string& name) {
    return std::ranges::find(flags, name, &TypedFlag::name) != flags.end();
  };
  if (has("help") || has("h") || has("version")) {
    return true;
  }
  const std::vector<FlagText> known = flags_of(path);
  if (!std::ranges::all_of(flags, [&](const TypedFlag& one) { return is_known(known, one); })) {
    return false;
  }
  const Needs needs = needs_of(*path.back());
  const bool in_file = has("config");
  std::size_t least = 0;
  for (const std::string& operand : needs.operands) {
    least += in_file || has(lower(operand)) ? 0U : 1U;  // -data-dir is DATA-DIR
  }
  return !needs.command && operands >= least && operands <= needs.operands_max &&
         (operands - least) % needs.step == 0 && (in_file || std::ranges::all_of(needs.flags, has));
}

}  // namespace graftd
