#include "net/http/message.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "net/http/syntax.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace graftd::http {

namespace {

constexpr std::string_view hex_digits = "0123456789ABCDEF";

}  // namespace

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
    return equal_ignoring_case(pair.first, name);
  });
  return it == headers.end() ? nullptr : &it->second;
}

std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t pos = 0; pos < text.size(); ++pos) {
    if (text[pos] == '+' && plus_is_space) {
      out.push_back(' ');
      continue;
    }
    if (text[pos] != '%') {
      out.push_back(text[pos]);
      continue;
    }
    const int high = pos + 2 < text.size() ? hex_value(text[pos + 1]) : -1;
    const int low = pos + 2 < text.size() ? hex_value(text[pos + 2]) : -1;
    if (high < 0 || low < 0) {
      return std::nullopt;
    }
    out.push_back(static_cast<char>(high * 16 + low));
    pos += 2;
  }
  return out;
}

std::string percent_encode(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool is_unreserved = (c >= '0' && c <= '9') ||
                               (to_lower(c) >= 'a' && to_lower(c) <= 'z') ||
                               std::string_view("-._~").find(c) != std::string_view::npos;
    if (is_unreserved) {
      out.push_back(c);
      continue;
    }
    const auto byte = static_cast<std::uint8_t>(c);
    out.push_back('%');
    out.push_back(hex_digits[byte >> 4]);
    out.push_back(hex_digits[byte & 0xf]);
  }
  return out;
}

std::optional<Headers> split_query(std::string_view query) {
  Headers pairs;
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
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

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](char left, char right) {
    return to_lower(left) == to_lower(right);
  });
}

std::string_view reason_phrase(unsigned status) {
  struct Phrase {
    unsigned status;
    std::string_view text;
  };

  static constexpr std::array phrases = {
      Phrase{200, "OK"},
      Phrase{201, "Created"},
      Phrase{202, "Accepted"},
      Phrase{204, "No Content"},
      Phrase{206, "Partial Content"},
      Phrase{301, "Moved Permanently"},
      Phrase{302, "Found"},
      Phrase{303, "See Other"},
      Phrase{304, "Not Modified"},
      Phrase{307, "Temporary Redirect"},
      Phrase{308, "Permanent Redirect"},
      Phrase{400, "Bad Request"},
      Phrase{401, "Unauthorized"},
      Phrase{403, "Forbidden"},
      Phrase{404, "Not Found"},
      Phrase{405, "Method Not Allowed"},
      Phrase{406, "Not Acceptable"},
      Phrase{408, "Request Timeout"},
      Phrase{409, "Conflict"},
      Phrase{410, "Gone"},
      Phrase{411, "Length Required"},
      Phrase{412, "Precondition Failed"},
      Phrase{413, "Content Too Large"},
      Phrase{414, "URI Too Long"},
      Phrase{415, "Unsupported Media Type"},
      Phrase{417, "Expectation Failed"},
      Phrase{421, "Misdirected Request"},
      Phrase{426, "Upgrade Required"},
      Phrase{429, "Too Many Requests"},
      Phrase{431, "Request Header Fields Too Large"},
      Phrase{500, "Internal Server Error"},
      Phrase{501, "Not Implemented"},
      Phrase{502, "Bad Gateway"},
      Phrase{503, "Service Unavailable"},
      Phrase{504, "Gateway Timeout"},
      Phrase{505, "HTTP Version Not Supported"},
      Phrase{507, "Insufficient Storage"},
  };
  const auto* it = std::find_if(phrases.begin(), phrases.end(), [status](const Phrase& phrase) {
    return phrase.status == status;
  });
  return it == phrases.end() ? "Unknown" : it->text;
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
