#include "cmd/cli/logging/log_line.hpp"

#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"

#include <climits>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <sys/stat.h>

namespace graftd::logging {

namespace {

constexpr std::array<const char*, 5> level_names = {"trace", "debug", "info", "warning", "error"};
// The syslog(3) priority of each Level, as the line prefix defined in sd-daemon(3).
constexpr std::array<const char*, 5> syslog_priorities = {"<7>", "<7>", "<6>", "<4>", "<3>"};
// NonBlockingSink truncates a line at PIPE_BUF bytes, which would make JSON invalid. The rest is
// reserved for the time, the level and the name of the node.
constexpr std::size_t json_body_bytes_max = PIPE_BUF - 256;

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

std::string format_whole_message(const Message& message, Format format) {
  const bool is_json = format == Format::json;
  std::string body = is_json ? std::string("\"msg\":") : escape_controls(message.text);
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

// Halves the longest string of `message` at a UTF-8 character boundary and appends "...". Returns
// false if all strings are short already.
bool shorten_longest_string(Message& message) {
  constexpr std::size_t string_bytes_min = 32;
  std::string* longest = &message.text;
  for (Field& field : message.fields) {
    if (field.value.size() > longest->size()) {
      longest = &field.value;
    }
  }
  if (longest->size() <= string_bytes_min) {
    return false;
  }
  std::size_t size = longest->size() / 2;
  while (size > 0 && (static_cast<unsigned char>((*longest)[size]) & 0xc0U) == 0x80U) {
    --size;
  }
  longest->resize(size);
  longest->append("...");
  return true;
}

}  // namespace

std::string format_message(const Message& message, Format format) {
  std::string body = format_whole_message(message, format);
  if (format == Format::json && body.size() > json_body_bytes_max) {
    Message shortened = message;
    while (body.size() > json_body_bytes_max && shorten_longest_string(shortened)) {
      body = format_whole_message(shortened, format);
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
    line += fmt::format("{} {}: ", escape_controls(record.node), level_names.at(level));
    line += record.body;
  }
  return line + "\n";
}

bool is_journal_stream(int descriptor, const std::optional<std::string>& journal_stream) {
  struct stat info{};

  return journal_stream && !journal_stream->empty() && fstat(descriptor, &info) == 0 &&
         *journal_stream == fmt::format("{}:{}", info.st_dev, info.st_ino);
}

}  // namespace graftd::logging
