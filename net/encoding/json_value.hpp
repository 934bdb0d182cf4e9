#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// This file has helpers for reading untrusted JSON, which never throw on unexpected types, and for
// building JSON. Returned pointers and string views point into the JSON object that was passed in.

namespace graftd::net {

// The maximum nesting depth of arrays and objects that parse_json() accepts.
inline constexpr std::size_t json_depth_max = 32;

// Parses `text` as one JSON value, replacing invalid UTF-8 with U+FFFD. Returns nullopt if the text
// is not exactly one JSON value or is nested deeper than json_depth_max. The result is allocated
// from `storage` and must not outlive that memory resource.
std::optional<boost::json::value> parse_json(std::string_view text,
                                             const boost::json::storage_ptr& storage);

// Returns the field `name` of `object`, or null if there is no such field.
const boost::json::value* find_field(const boost::json::object& object, std::string_view name);
// Returns the field at a dotted `path`, or null if there is none. "a.b" matches both {"a.b": 1} and
// {"a": {"b": 1}}; the key that contains the dot takes precedence.
const boost::json::value* find_path(const boost::json::object& object, std::string_view path);
// Returns the field `name` of `object`, or null if the field is missing or is not an object.
const boost::json::object* find_object(const boost::json::object& object, std::string_view name);
// Returns the field `name` of `object`, or null if the field is missing or is not an array.
const boost::json::array* find_array(const boost::json::object& object, std::string_view name);

// Returns the field `name` of `object`, or an empty view if the field is missing or is not a
// string.
std::string_view get_string(const boost::json::object& object, std::string_view name);
// Returns `value` as a non-negative integer, or nullopt if `value` is null or is not such a number.
// Accepts a floating-point number that has no fraction and is at most 2^53.
std::optional<std::uint64_t> get_uint(const boost::json::value* value);
// Returns the field `name` of `object`, or nullopt if the field is missing or is not a non-negative
// integer.
std::optional<std::uint64_t> get_uint(const boost::json::object& object, std::string_view name);
// Returns true if `object` has a field `name` with the JSON value true. Returns false if the field
// is missing or has another type.
bool get_bool(const boost::json::object& object, std::string_view name);

// Converts a scalar JSON value to text: the contents of a string, without quotes, or the JSON text
// of a number or boolean. Returns an empty string for a null pointer, a JSON null, an array or an
// object.
std::string scalar_to_string(const boost::json::value* value);

// Returns `text` as a JSON string, with invalid UTF-8 replaced by U+FFFD. Use it for all text from
// logs and requests: Boost.JSON serializes invalid UTF-8 unchanged, and a browser closes a
// WebSocket that delivers it.
boost::json::value string_value(std::string_view text);
// Returns `text` as a JSON string with invalid UTF-8 replaced by U+FFFD, or a JSON null if `text`
// is empty.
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

}  // namespace graftd::net
