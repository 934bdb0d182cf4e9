#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The parts of a log line, and their formatting as text or JSON.

namespace graftd::logging {

// The severity of a log message, in ascending order.
enum class Level : std::uint8_t { trace, debug, info, warn, error };

// The format of log lines (-log-format): plain text with key=value fields, or one JSON object per
// line.
enum class Format : std::uint8_t { text, json };

// How format_line() renders a log line.
struct Layout {
  Format format = Format::text;
  // True if the output goes to the systemd journal. A line then begins with its syslog priority,
  // and a text line omits the time, which the journal adds.
  bool journal = false;
};

// A key-value pair of a log message. Keys are snake_case; time, level, node and msg are reserved.
struct Field {
  Field(std::string name, std::string text) : key(std::move(name)), value(std::move(text)) {}

  // Creates a numeric field, whose value is not quoted in JSON.
  Field(std::string name, std::uint64_t number)
      : key(std::move(name)), value(std::to_string(number)), is_number(true) {}

  std::string key;
  std::string value;
  bool is_number = false;  // If true, the value is not quoted in JSON.
};

// The key-value pairs of a log message, in output order.
using Fields = std::vector<Field>;

// A log message: a constant text, which must not contain '=', and fields for the values that vary.
// Every message is listed in docs/reference/log-messages.md.
struct Message {
  std::string text;
  Fields fields{};
  // True if the warning needs no finding of its own when it recurs: another finding measures the
  // same problem, or it describes what the operator chose.
  bool is_explained = false;
};

// Returns a message with Message::is_explained set.
inline Message explained(std::string text, Fields fields = {}) {
  return {.text = std::move(text), .fields = std::move(fields), .is_explained = true};
}

// Returns `text key=value key="two words"`, or for JSON the members `"msg":"text","key":"value"`
// without braces. Fields with an empty value are omitted. Control characters in values are escaped,
// so a value cannot forge a line. For JSON, long values are shortened and end with "...", so that
// the line fits into PIPE_BUF bytes.
std::string format_message(const Message& message, Format format = Format::text);

// The contents of one log line, as the input of format_line(). It does not own its strings.
struct Record {
  Level level = Level::info;
  std::chrono::system_clock::time_point time;
  std::string_view node;  // The name of the node, or "vizor".
  std::string_view body;  // The result of format_message(), in the same format as the line.
};

// Returns the complete log line for `record`, including its newline. The time is in UTC.
std::string format_line(const Layout& layout, const Record& record);

// Returns true if `descriptor` is connected to the systemd journal. `journal_stream` is the value
// of the JOURNAL_STREAM environment variable, if set: the device and inode of the journal's stream
// (systemd.exec(5)).
bool is_journal_stream(int descriptor, const std::optional<std::string>& journal_stream);

}  // namespace graftd::logging
