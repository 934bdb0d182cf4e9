#pragma once

#include "core/kv/request.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace graftd {

// What the reader of a route gets to see.
struct Asked {
  HttpRequest& request;  // the body may be moved out
  const HttpHeaders& query;
  std::string rest;  // what the pattern's '*' stands for, percent-decoded
  const ApiLimits& limits;
  ApiForm& form;  // of the answer
};

// Nothing for the replica, something, or a refusal.
using Reading = std::variant<std::monostate, Request, HttpResponse>;

inline const std::string* find_parameter(const Asked& asked, std::string_view name) {
  const auto at = std::find_if(asked.query.begin(), asked.query.end(), [name](const auto& pair) {
    return pair.first == name;
  });
  return at == asked.query.end() ? nullptr : &at->second;
}

// A number in decimal digits, and nothing else, into `number`; false: that is not what it is, or it
// is below `least`.
bool read_number(std::string_view text, std::uint64_t& number, std::uint64_t least = 1);

// As read_time (core/duration.hpp); nothing for what is no time.
std::optional<Duration> parse_duration(std::string_view text);

// A line of JSON for each thing, instead of one document.
bool wants_lines(const HttpRequest& request);

// Sets the level of a read, or refuses.
template <class Read>
Reading at_level(const Asked& asked, Read read) {
  const std::string* level = find_parameter(asked, "level");
  const bool is_local = level != nullptr && *level == "local";
  if (level != nullptr && !is_local && *level != "linearizable") {
    return bad_request("level must be \"linearizable\" (the default) or \"local\"");
  }
  read.level = is_local ? ReadLevel::local : ReadLevel::linearizable;
  return read;
}

}  // namespace graftd
