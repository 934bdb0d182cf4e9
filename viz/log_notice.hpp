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

  struct Field {
    Field(std::string name, std::string text) : key(std::move(name)), value(std::move(text)) {}

    Field(std::string name, std::uint64_t count)
        : key(std::move(name)), value(std::to_string(count)), is_number(true) {}

    std::string key;
    std::string value;
    bool is_number = false;
  };

  static LogNotice info(std::string message, std::vector<Field> values = {}) {
    return {Level::info, std::move(message), std::move(values)};
  }

  static LogNotice warning(std::string message, std::vector<Field> values = {}) {
    return {Level::warn, std::move(message), std::move(values)};
  }

  static LogNotice error(std::string message, std::vector<Field> values = {}) {
    return {Level::error, std::move(message), std::move(values)};
  }

  Level level = Level::info;
  std::string text;
  std::vector<Field> fields;
};

using NoticeLogger = std::function<void(const LogNotice&)>;

}  // namespace graftd::viz
