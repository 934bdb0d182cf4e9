#include "cmd/cli/terminal/output.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/json_text.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <ranges>

namespace graftd::cli {

std::string format_table(std::vector<Row> rows) {
  std::vector<std::size_t> widths;
  for (Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = escape_controls(row[i]);
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (const Row& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      const bool is_last = i + 1 == row.size();
      text += row[i] + (is_last ? "" : std::string(widths[i] - row[i].size() + 2, ' '));
    }
    boost::trim_right_if(text, is_char_of(" "));
    text += "\n";
  }
  return text;
}

std::string format_table(const Streams& streams,
                         const std::vector<Row>& rows,
                         const std::vector<std::optional<Color>>& colors) {
  const std::string lines = format_table(rows);
  std::string text;
  for (const auto& [color, piece] : std::views::zip(colors, std::views::split(lines, '\n'))) {
    const std::string line(piece.begin(), piece.end());
    text += (color ? colorize(streams, *color, line) : line) + "\n";
  }
  return text;
}

std::string field_text(const boost::json::value& object, std::string_view name) {
  const boost::json::value* value =
      object.is_object() ? object.as_object().if_contains(name) : nullptr;
  if (value == nullptr || value->is_null()) {
    return "-";
  }
  if (value->is_string()) {
    return value->as_string().empty() ? "-" : escape_controls(value->as_string());
  }
  if (value->is_bool()) {
    return value->as_bool() ? "yes" : "no";
  }
  return boost::json::serialize(*value);
}

std::string format_key_value_json(const std::string& key,
                                  const std::string& value,
                                  std::optional<std::uint64_t> revision) {
  boost::json::object line{{"key", key}};
  if (to_valid_utf8(value) == value) {
    line["value"] = value;
  } else {
    line["value_base64"] = net::encode_base64(value);
  }
  if (revision) {
    line["revision"] = *revision;
  }
  return net::to_json_text(line) + "\n";
}

}  // namespace graftd::cli
