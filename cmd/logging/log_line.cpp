#include "cmd/logging/log_line.hpp"

#include "core/json_writer.hpp"
#include "core/time_format.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <sys/stat.h>

namespace graftd {

namespace {

constexpr std::array<const char*, 5> level_names = {"trace", "debug", "info", "warning", "error"};
// Of syslog(3), as sd-daemon(3) has them.
constexpr std::array<const char*, 5> priorities = {"<7>", "<7>", "<6>", "<4>", "<3>"};

// "2026-12-20T11:38:52.123Z"
std::string time_text(std::chrono::system_clock::time_point at) {
  return format_rfc3339_ms(at.time_since_epoch() / std::chrono::milliseconds(1));
}

std::string json_text(const LogEntry& entry) {
  std::string line = "{\"time\":\"" + time_text(entry.at) + "\",\"level\":\"" +
                     level_names.at(static_cast<std::size_t>(entry.level)) + "\",\"node\":";
  append_json_string(line, entry.node);
  line += ',';
  line += entry.body;
  return line + "}";
}

// A leading bracket is quoted because some logfmt readers take it for the start of a list.
bool needs_logfmt_quotes(const std::string& value) {
  return value.starts_with('[') || std::any_of(value.begin(), value.end(), [](char c) {
           return c <= ' ' || c > '~' || c == '"' || c == '=' || c == '\\';
         });
}

}  // namespace

std::string format_message(const LogMessage& message, LogFormat format) {
  const bool is_json = format == LogFormat::json;
  std::string body = is_json ? std::string("\"msg\":") : message.text;
  if (is_json) {
    append_json_string(body, message.text);
  }
  for (const LogField& field : message.fields) {
    if (field.value.empty()) {
      continue;
    }
    body += is_json ? ",\"" + field.key + "\":" : " " + field.key + "=";
    if (is_json ? !field.is_number : needs_logfmt_quotes(field.value)) {
      append_json_string(body, field.value);
    } else {
      body += field.value;
    }
  }
  return body;
}

std::string log_line(const LogShape& shape, const LogEntry& entry) {
  const auto level = static_cast<std::size_t>(entry.level);
  std::string line = shape.journal ? priorities.at(level) : "";
  if (shape.format == LogFormat::json) {
    line += json_text(entry);
  } else {
    line += shape.journal ? "" : time_text(entry.at) + " ";
    line += std::string(entry.node) + " " + level_names.at(level) + ": ";
    line += entry.body;
  }
  return line + "\n";
}

bool leads_to_journal(int descriptor, const std::optional<std::string>& journal_stream) {
  struct stat facts {};

  return journal_stream && !journal_stream->empty() && fstat(descriptor, &facts) == 0 &&
         *journal_stream == std::to_string(facts.st_dev) + ":" + std::to_string(facts.st_ino);
}

}  // namespace graftd
