#include "net/http/message.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"

#include <boost/beast/core/string.hpp>
#include <boost/beast/http/status.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>

namespace graftd::http {

const std::string* Request::header(std::string_view name) const {
  const auto it = std::find_if(
      headers.begin(), headers.end(), [name](const auto& pair) { return pair.first == name; });
  return it == headers.end() ? nullptr : &it->second;
}

std::optional<std::string> Request::query_value(std::string_view name) const {
  std::optional<Headers> pairs = split_query(query);
  if (!pairs) {
    return std::nullopt;
  }
  for (auto& [key, value] : *pairs) {
    if (key == name) {
      return std::move(value);
    }
  }
  return std::nullopt;
}

const std::string* Response::header(std::string_view name) const {
  const auto it = std::find_if(headers.begin(), headers.end(), [name](const auto& pair) {
    return boost::beast::iequals(pair.first, name);
  });
  return it == headers.end() ? nullptr : &it->second;
}

std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t pos = 0; pos < text.size(); ++pos) {
    if (text[pos] != '%') {
      out.push_back(text[pos] == '+' && plus_is_space ? ' ' : text[pos]);
      continue;
    }
    const std::string_view digits = text.substr(pos + 1, 2);
    const auto byte = parse_number<std::uint8_t>(digits, 16);
    if (!byte || digits.size() != 2) {
      return std::nullopt;
    }
    out.push_back(static_cast<char>(*byte));
    pos += 2;
  }
  return out;
}

std::string percent_encode(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool is_letter = to_lower(c) >= 'a' && to_lower(c) <= 'z';
    if (is_letter || is_digit(c) || std::string_view("-._~").contains(c)) {
      out.push_back(c);
    } else {
      out += fmt::format("%{:02X}", static_cast<std::uint8_t>(c));
    }
  }
  return out;
}

// Boost.URL cannot parse request targets or queries here: it rejects the characters [ ] { } | ^ and
// ", which clients such as curl send unescaped. Percent coding alone does not justify the library.
std::optional<Headers> split_query(std::string_view query) {
  Headers pairs;
  for (const auto parameter : std::views::split(query, '&')) {
    const std::string_view pair(parameter);
    if (pair.empty()) {
      continue;
    }
    const std::size_t equals = std::min(pair.find('='), pair.size());
    std::optional<std::string> name =
        percent_decode(pair.substr(0, equals), /*plus_is_space=*/true);
    std::optional<std::string> value =
        percent_decode(pair.substr(std::min(equals + 1, pair.size())), /*plus_is_space=*/true);
    if (!name || !value) {
      return std::nullopt;
    }
    pairs.emplace_back(std::move(*name), std::move(*value));
  }
  return pairs;
}

std::string_view reason_phrase(unsigned status) {
  return boost::beast::http::obsolete_reason(boost::beast::http::int_to_status(status));
}

Response options_response(std::string allowed) {
  return {.status = 204, .headers = {{"Allow", std::move(allowed)}}, .body = {}};
}

Response bad_request(std::string_view message) { return json_error(400, "bad_request", message); }

Response busy_error(std::string_view message) {
  Response response = json_error(429, "busy", message, {.leader = {}, .retryable = true});
  response.headers.emplace_back("Retry-After", "1");
  return response;
}

Response json_response(unsigned status, std::string body) {
  Response response;
  response.status = status;
  response.headers.reserve(4);  // The node's API adds headers with the replica's state.
  response.headers.emplace_back("Content-Type", "application/json");
  response.body = std::move(body);
  response.body += '\n';  // Keeps the shell prompt on its own line after curl.
  return response;
}

Response json_error(unsigned status,
                    std::string_view code,
                    std::string_view message,
                    const JsonErrorExtras& extras) {
  std::string body = "{\"error\":{\"code\":";
  append_json_string(body, code);
  body += ",\"message\":";
  append_json_string(body, message);
  if (extras.leader) {
    body += ",\"leader\":";
    append_json_string(body, *extras.leader);
  }
  body += extras.retryable ? ",\"retryable\":true}}" : ",\"retryable\":false}}";
  Response response = json_response(status, std::move(body));
  response.error = {std::string(code), std::string(message)};
  return response;
}

}  // namespace graftd::http
