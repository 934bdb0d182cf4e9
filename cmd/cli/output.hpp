#pragma once

#include "cmd/cli/streams.hpp"

#include <boost/json/value.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::cli {

using Row = std::vector<std::string>;

// Columns as wide as their widest cell; the first row is the head.
std::string format_table(const std::vector<Row>& rows);

// The same, each row in its colour where there are colours.
std::string format_table(const Streams& streams,
                         const std::vector<Row>& rows,
                         const std::vector<std::optional<Color>>& colors);

// A field of an object as text: a string without quotes, "-" when it is missing or null.
std::string field_text(const boost::json::value& object, std::string_view name);

// RFC 4648, with padding.
std::string to_base64(const std::string& bytes);

// {"key":...,"value":...,"revision":...}; a value that is no UTF-8 goes into "value_base64".
std::string format_key_value_json(const std::string& key,
                                  const std::string& value,
                                  const std::string& revision);

}  // namespace graftd::cli
