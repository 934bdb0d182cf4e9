#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd {

enum class LogLevel : std::uint8_t { trace, debug, info, warn, error };

enum class LogFormat : std::uint8_t { text, json };

struct LogShape {
  LogFormat format = LogFormat::text;
  // The journal of systemd reads it: a line begins with its priority, and has its time already.
  bool journal = false;
};

// A key and its value. Keys are snake_case; time, level, node and msg are reserved.
struct LogField {
  LogField(std::string name, std::string text) : key(std::move(name)), value(std::move(text)) {}

  LogField(std::string name, std::uint64_t number)
      : key(std::move(name)), value(std::to_string(number)), is_number(true) {}

  std::string key;
  std::string value;
  bool is_number = false;  // not quoted in JSON
};

using LogFields = std::vector<LogField>;

// A constant text, which must not contain '=', and the values that vary. Every message is listed
// in docs/reference/log-messages.md.
struct LogMessage {
  std::string text;
  LogFields fields{};
};

// Returns `text key=value key="two words"`, or for JSON the members `"msg":"text","key":"value"`
// without braces. Fields with an empty value are omitted. Control characters in values are escaped,
// so a value cannot forge a line.
std::string format_message(const LogMessage& message, LogFormat format = LogFormat::text);

struct LogEntry {
  LogLevel level = LogLevel::info;
  std::chrono::system_clock::time_point at;
  std::string_view node;
  std::string_view body;  // from format_message(), in the format of the line
};

// Returns the complete line, including its line break. The time is in UTC.
std::string log_line(const LogShape& shape, const LogEntry& entry);

// Whether this descriptor leads to the journal: JOURNAL_STREAM (systemd.exec(5)) names its file.
bool leads_to_journal(int descriptor, const std::optional<std::string>& journal_stream);

}  // namespace graftd
