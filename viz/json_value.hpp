#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Helpers for reading untrusted JSON, which never throw on unexpected types, and for building JSON.

namespace graftd::viz {

inline constexpr std::size_t json_depth_max = 32;

// Invalid UTF-8 becomes U+FFFD first. Nothing when it is not one JSON value, or nested too deeply.
// The value must not outlive `storage`.
std::optional<boost::json::value> parse_json(std::string_view text,
                                             boost::json::storage_ptr storage);

// Null when `name` is missing.
const boost::json::value* find_field(const boost::json::object& object, std::string_view name);
// The first of "a.b" as an object in an object and as a key with a dot in it.
const boost::json::value* find_path(const boost::json::object& object, std::string_view path);
const boost::json::object* find_object(const boost::json::object& object, std::string_view name);
const boost::json::array* find_array(const boost::json::object& object, std::string_view name);

// Empty when it is no string.
std::string_view get_string(const boost::json::object& object, std::string_view name);
// Nothing when it is no whole number from 0.
std::optional<std::uint64_t> get_uint(const boost::json::value* value);
std::optional<std::uint64_t> get_uint(const boost::json::object& object, std::string_view name);
bool get_bool(const boost::json::object& object, std::string_view name);

// Strings as they are, numbers and booleans as text, anything else empty.
std::string scalar_to_string(const boost::json::value* value);

// Boost.JSON serializes invalid UTF-8 unchanged, and a browser closes a WebSocket that delivers it.
// Pass all text from logs and requests through these functions, which replace invalid bytes with
// U+FFFD.
boost::json::value string_value(std::string_view text);
// Returns null if `text` is empty.
boost::json::value string_or_null(std::string_view text);

// Returns an array of `convert(item)` for each of `items`.
template <class Items, class Convert>
boost::json::array to_json_array(const Items& items, Convert convert) {
  boost::json::array array;
  array.reserve(items.size());
  for (const auto& item : items) {
    array.emplace_back(convert(item));
  }
  return array;
}

}  // namespace graftd::viz
