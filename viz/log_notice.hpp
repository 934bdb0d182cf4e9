#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz {

// A line of vizor's own log: a constant message and the values that vary. Every message is listed
// in docs/reference/log-messages.md.
struct LogNotice {
  enum class Level : std::uint8_t { info, warn, error };

  // A key-value pair that is appended to the log line, such as `port=8080`.
  struct Field {
    // Creates the log field `name=text`.
    Field(std::string name, std::string text) : key(std::move(name)), value(std::move(text)) {}

    // Creates the numeric log field `name=count`, with `count` in decimal.
    Field(std::string name, std::uint64_t count)
        : key(std::move(name)), value(std::to_string(count)), is_number(true) {}

    std::string key;
    std::string value;
    bool is_number = false;  // True if `value` is a decimal number rather than text.
  };

  // Returns a notice of level info with a constant `message` and the fields `values`.
  static LogNotice info(std::string message, std::vector<Field> values = {}) {
    return {Level::info, std::move(message), std::move(values)};
  }

  // Returns a notice of level warn with a constant `message` and the fields `values`.
  static LogNotice warning(std::string message, std::vector<Field> values = {}) {
    return {Level::warn, std::move(message), std::move(values)};
  }

  // Returns a notice of level error with a constant `message` and the fields `values`.
  static LogNotice error(std::string message, std::vector<Field> values = {}) {
    return {Level::error, std::move(message), std::move(values)};
  }

  Level level = Level::info;
  std::string text;  // The constant message.
  std::vector<Field> fields;
};

// A callback that writes one line to vizor's own log.
using NoticeLogger = std::function<void(const LogNotice&)>;

}  // namespace graftd::viz
