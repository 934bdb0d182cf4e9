#include "net/encoding/json_value.hpp"

#include "core/text/json_writer.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <cmath>

namespace graftd::net {
namespace {

namespace json = boost::json;

// Boost.JSON reports invalid UTF-8 as a general syntax error.
bool may_be_utf8_error(const boost::system::error_code& error) {
  return error == json::error::syntax;
}

}  // namespace

std::optional<json::value> parse_json(std::string_view text, const json::storage_ptr& storage) {
  json::parse_options options;
  options.max_depth = json_depth_max;
  boost::system::error_code error;
  json::value value = json::parse({text.data(), text.size()}, error, storage, options);
  if (!error) {
    return value;
  }
  const std::string repaired = may_be_utf8_error(error) ? to_valid_utf8(text) : std::string();
  if (repaired.empty() || repaired == text) {
    return std::nullopt;
  }
  value = json::parse(repaired, error, storage, options);
  return error ? std::nullopt : std::optional(std::move(value));
}

const json::value* find_field(const json::object& object, std::string_view name) {
  return object.if_contains({name.data(), name.size()});
}

const json::value* find_path(const json::object& object, std::string_view path) {
  if (const json::value* flat = find_field(object, path)) {
    return flat;
  }
  const std::size_t dot = path.find('.');
  if (dot == std::string_view::npos) {
    return nullptr;
  }
  const json::object* inner = find_object(object, path.substr(0, dot));
  return inner == nullptr ? nullptr : find_path(*inner, path.substr(dot + 1));
}

const json::object* find_object(const json::object& object, std::string_view name) {
  const json::value* value = find_field(object, name);
  return value == nullptr ? nullptr : value->if_object();
}

const json::array* find_array(const json::object& object, std::string_view name) {
  const json::value* value = find_field(object, name);
  return value == nullptr ? nullptr : value->if_array();
}

std::string_view get_string(const json::object& object, std::string_view name) {
  const json::value* value = find_field(object, name);
  const json::string* text = value == nullptr ? nullptr : value->if_string();
  return text == nullptr ? std::string_view() : std::string_view(text->data(), text->size());
}

std::optional<std::uint64_t> get_uint(const json::value* value) {
  if (value == nullptr) {
    return std::nullopt;
  }
  if (const std::uint64_t* number = value->if_uint64()) {
    return *number;
  }
  if (const std::int64_t* number = value->if_int64(); number != nullptr && *number >= 0) {
    return static_cast<std::uint64_t>(*number);
  }
  constexpr double exact_max = 9007199254740992.0;  // 2^53
  if (const double* number = value->if_double();
      number != nullptr && *number >= 0 && *number <= exact_max && std::trunc(*number) == *number) {
    return static_cast<std::uint64_t>(*number);
  }
  return std::nullopt;
}

std::optional<std::uint64_t> get_uint(const json::object& object, std::string_view name) {
  return get_uint(find_field(object, name));
}

bool get_bool(const json::object& object, std::string_view name) {
  const json::value* value = find_field(object, name);
  return value != nullptr && value->is_bool() && value->get_bool();
}

std::string scalar_to_string(const json::value* value) {
  if (value == nullptr) {
    return {};
  }
  if (const json::string* text = value->if_string()) {
    return {text->data(), text->size()};
  }
  if (value->is_bool()) {
    return value->get_bool() ? "true" : "false";
  }
  if (const std::optional<std::uint64_t> number = get_uint(value)) {
    return std::to_string(*number);
  }
  return value->is_number() ? json::serialize(*value) : std::string();
}

json::value string_value(std::string_view text) { return json::string(to_valid_utf8(text)); }

json::value string_or_null(std::string_view text) {
  return text.empty() ? json::value() : string_value(text);
}

}  // namespace graftd::net
