#include "cmd/logging/log_line.hpp"

#include "core/json_writer.hpp"
#include "core/time_format.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <sys/stat.h>

namespace graftd::logging {

namespace {

constexpr std::array<const char*, 5> level_names = {"trace", "debug", "info", "warning", "error"};
// The syslog(3) priority of each Level, as the line prefix defined in sd-daemon(3).
constexpr std::array<const char*, 5> syslog_priorities = {"<7>", "<7>", "<6>", "<4>", "<3>"};

// Returns the time in the form "2026-12-20T11:38:52.123Z".
std::string format_time(std::chrono::system_clock::time_point time) {
  return format_rfc3339_ms(time.time_since_epoch() / std::chrono::milliseconds(1));
}

std::string format_json_line(const Record& record) {
  std::string line = "{\"time\":\"" + format_time(record.time) + "\",\"level\":\"" +
                     level_names.at(static_cast<std::size_t>(record.level)) + "\",\"node\":";
  append_json_string(line, record.node);
  line += ',';
  line += record.body;
  return line + "}";
}

// A leading bracket is quoted because some logfmt readers take it for the start of a list.
bool needs_logfmt_quotes(const std::string& value) {
  return value.starts_with('[') || std::any_of(value.begin(), value.end(), [](char c) {
           return c <= ' ' || c > '~' || c == '"' || c == '=' || c == '\\';
         });
}

}  // namespace

std::string format_message(const Message& message, Format format) {
  const bool is_json = format == Format::json;
  std::string body = is_json ? std::string("\"msg\":") : message.text;
  if (is_json) {
    append_json_string(body, message.text);
  }
  for (const Field& field : message.fields) {
    if (field.value.empty()) {
      continue;
    }
    body += is_json ? fmt::format(",\"{}\":", field.key) : fmt::format(" {}=", field.key);
    if (is_json ? !field.is_number : needs_logfmt_quotes(field.value)) {
      append_json_string(body, field.value);
    } else {
      body += field.value;
    }
  }
  return body;
}

std::string format_line(const Layout& layout, const Record& record) {
  const auto level = static_cast<std::size_t>(record.level);
  std::string line = layout.journal ? syslog_priorities.at(level) : "";
  if (layout.format == Format::json) {
    line += format_json_line(record);
  } else {
    line += layout.journal ? "" : format_time(record.time) + " ";
    line += fmt::format("{} {}: ", record.node, level_names.at(level));
    line += record.body;
  }
  return line + "\n";
}

bool is_journal_stream(int descriptor, const std::optional<std::string>& journal_stream) {
  struct stat info {};

  return journal_stream && !journal_stream->empty() && fstat(descriptor, &info) == 0 &&
         *journal_stream == fmt::format("{}:{}", info.st_dev, info.st_ino);
}

}  // namespace graftd::logging
