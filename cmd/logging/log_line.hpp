#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::logging {

enum class Level : std::uint8_t { trace, debug, info, warn, error };

enum class Format : std::uint8_t { text, json };

struct Layout {
  Format format = Format::text;
  // The journal of systemd reads it: a line begins with its priority, and has its time already.
  bool journal = false;
};

// A key and its value. Keys are snake_case; time, level, node and msg are reserved.
struct Field {
  Field(std::string name, std::string text) : key(std::move(name)), value(std::move(text)) {}

  Field(std::string name, std::uint64_t number)
      : key(std::move(name)), value(std::to_string(number)), is_number(true) {}

  std::string key;
  std::string value;
  bool is_number = false;  // not quoted in JSON
};

using Fields = std::vector<Field>;

// A constant text, which must not contain '=', and the values that vary. Every message is listed
// in docs/reference/log-messages.md.
struct Message {
  std::string text;
  Fields fields{};
};

// Returns `text key=value key="two words"`, or for JSON the members `"msg":"text","key":"value"`
// without braces. Fields with an empty value are omitted. Control characters in values are escaped,
// so a value cannot forge a line.
std::string format_message(const Message& message, Format format = Format::text);

struct Record {
  Level level = Level::info;
  std::chrono::system_clock::time_point time;
  std::string_view node;
  std::string_view body;  // from format_message(), in the format of the line
};

// Returns the complete line, including its line break. The time is in UTC.
std::string format_line(const Layout& layout, const Record& record);

// Whether this descriptor leads to the journal: JOURNAL_STREAM (systemd.exec(5)) names its file.
bool is_journal_stream(int descriptor, const std::optional<std::string>& journal_stream);

}  // namespace graftd::logging
