#include "viz/logformat/envelope.hpp"

#include "viz/ingest/document.hpp"
#include "viz/json_value.hpp"
#include "viz/logformat/format_detection.hpp"
#include "viz/scanner.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::viz::logformat {

namespace {

// Removes leading whitespace and trailing line breaks. Trailing spaces stay, because they may be
// part of a fragment of a split line.
std::string_view trim_line(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

// Removes the Markdown around a line that was copied from an issue or a chat.
std::string_view strip_markdown(std::string_view text) {
  text = trim_line(text);
  text.remove_prefix(text.starts_with("- ") ? 2 : 0);
  const std::string_view marks = text.substr(0, text.find_first_not_of("`*> "));
  text.remove_prefix(marks.size());
  return marks.empty() ? text : text.substr(0, text.find_last_not_of("`*") + 1);
}

// Removes ANSI escape sequences (ESC [ ... m), which can occur anywhere in a line.
std::string strip_ansi_colors(std::string_view text) {
  std::string out;
  for (std::size_t pos = 0; pos < text.size(); ++pos) {
    if (text[pos] != '\x1b') {
      out += text[pos];
      continue;
    }
    while (pos + 1 < text.size() && (text[pos] < 'a' || text[pos] > 'z') &&
           (text[pos] < 'A' || text[pos] > 'Z')) {
      ++pos;
    }
  }
  return out;
}

// Returns true for text that is not a log line: an empty line, a journald marker such as "-- Boot
// 5f... --", the continuation of a multi-line value ("| "), or the warning about a deprecated flag
// that etcd 3.4 prints at startup.
bool is_ignorable(std::string_view text) {
  return text.empty() || text.starts_with("-- ") || text.starts_with("| ") ||
         text.starts_with("[WARNING] Deprecated ");
}

std::string_view consume_word(std::string_view& text) {
  const std::size_t end = std::min(text.find(' '), text.size());
  const std::string_view word = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return word;
}

bool is_name(std::string_view word) {
  return !word.empty() && std::all_of(word.begin(), word.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_' || c == '/' || c == '@';
  });
}

// Returns true for a syslog program tag, such as "etcd[1234]:" or "etcd:".
bool is_syslog_tag(std::string_view word) {
  if (!word.ends_with(':')) {
    return false;
  }
  word.remove_suffix(1);
  if (word.ends_with(']')) {
    const std::size_t open = word.find('[');
    return open != npos && is_name(word.substr(0, open));
  }
  return is_name(word);
}

// Parses "HOST PROGRAM[PID]: TEXT", which follows the timestamp in journalctl's output and in
// syslog files. If there is a PID, the host may be missing or redacted, and `host` then stays as it
// is. Returns false, and leaves `host` and `remainder` unchanged, if the text does not match.
bool parse_syslog_header(std::string_view text,
                         std::string_view& host,
                         std::string_view& remainder) {
  text = trim_line(text);
  const std::string_view first = consume_word(text);
  const std::string_view tag = first.ends_with("]:") ? first : consume_word(text);
  // Go's "fatal error: " has the same shape.
  const bool has_host = is_name(first) && first != "fatal";
  if (!is_syslog_tag(tag) || (!has_host && !tag.ends_with("]:"))) {
    return false;
  }
  host = has_host ? first : host;
  remainder = text;
  return true;
}

// Returns the pod, service or file name in a prefix such as "[pod/etcd-0/etcd]", "etcd-0 etcd",
// "etcd1  |" or "logs/node0.log:17:", or an empty string if there is none.
std::string_view parse_source_name(std::string_view prefix) {
  constexpr std::string_view separators = " []|:\t>";
  while (!prefix.empty()) {
    const std::size_t begin = prefix.find_first_not_of(separators);
    if (begin == npos) {
      break;
    }
    prefix.remove_prefix(begin);
    std::string_view word = prefix.substr(0, prefix.find_first_of(separators));
    prefix.remove_prefix(word.size());
    constexpr std::string_view pod = "pod/";
    if (word.starts_with(pod)) {
      word.remove_prefix(pod.size());
      return word.substr(0, word.find('/'));
    }
    word = word.substr(word.rfind('/') + 1);
    word = word.ends_with(".log") ? word.substr(0, word.size() - 4) : word;
    if (is_name(word) && word.find_first_not_of("0123456789") != npos) {
      return word;
    }
  }
  return {};
}

// Removes the prefix of `docker compose` ("etcd1  | ") or kubectl ("[pod/etcd-0/etcd] ") from a
// line that has no timestamp to mark the prefix's end. Returns the source's name, or an empty view.
std::string_view consume_source_prefix(std::string_view& text) {
  std::string_view rest = text;
  const std::string_view word = consume_word(rest);
  rest = trim_line(rest);
  // A single letter before the bar is the level of a capnslog line.
  const bool is_compose = word.size() > 1 && is_name(word) && rest.starts_with('|');
  if (!is_compose && !word.starts_with("[pod/")) {
    return {};
  }
  text = trim_line(rest.substr(is_compose ? 1 : 0));
  return parse_source_name(word);
}

// Decodes a byte array such as [123,34,...], which journalctl writes for messages that are not
// plain text.
std::string decode_byte_array(std::string_view list) {
  std::string out;
  int value = -1;
  for (const char c : list) {
    if (c >= '0' && c <= '9') {
      value = std::min(std::max(value, 0) * 10 + (c - '0'), 255);
    } else if (value >= 0) {
      out += static_cast<char>(value);
      value = -1;
    }
  }
  return out;
}

}  // namespace

// Keeps `text` alive until the next parse(), and returns a view of it.
std::string_view LineParser::store(std::string text) {
  return storage_.emplace_back(std::move(text));
}

// Removes the JSON envelope of Docker's json-file driver or of `journalctl -o json`, whose fields
// are in `line`. Returns false if the object is not such an envelope.
bool LineParser::unwrap_json(Envelope& envelope, Line& line) {
  Fields& fields = line.fields;
  if (fields.has("log") && (fields.has("time") || fields.has("stream"))) {
    std::string_view time = fields["time"];
    envelope.time = consume_time(time);
    envelope.stream = store(std::string(fields["stream"]));
    const std::string_view text = store(std::string(fields["log"]));
    envelope.is_partial = !text.ends_with('\n');
    envelope.splits_lines = true;
    envelope.text = text;
    return true;
  }
  if (!fields.has("MESSAGE") || !fields.has("__REALTIME_TIMESTAMP")) {
    return false;
  }
  envelope.time = parse_epoch_time(fields["__REALTIME_TIMESTAMP"]);
  envelope.source = store(std::string(fields["_HOSTNAME"]));
  const std::string_view text = fields["MESSAGE"];
  envelope.text = store(text.starts_with('[') && text.find_first_not_of("[]0123456789, ") == npos
                            ? decode_byte_array(text)
                            : std::string(text));
  return true;
}

// Removes the JSON envelope of Filebeat, Logstash, Vector or Fluent Bit. Returns false if the text
// is not such a document.
bool LineParser::unwrap_collector_document(Envelope& envelope) {
  boost::json::monotonic_resource storage;
  const auto value = parse_json(envelope.text, &storage);
  const auto document = value && value->is_object()
                            ? ingest::parse_log_document(value->get_object(), "")
                            : std::nullopt;
  if (!document || document->message.empty() || document->message == envelope.text) {
    return false;
  }
  envelope.text = store(document->message);
  envelope.source = document->node == "unknown" ? envelope.source : store(document->node);
  if (document->time_ns) {
    envelope.time = LogTime{.us = *document->time_ns / 1000, .has_zone = true};
  }
  return true;
}

// Removes an envelope that begins with a timestamp: syslog, journalctl, the CRI log format, or a
// plain timestamp prefix. Returns false if there is no such envelope. If the timestamp belongs to
// the program's own text format, also parses the text into `line`.
bool LineParser::unwrap_timestamp(Envelope& envelope, Line& line) {
  std::string_view text = envelope.text;
  const std::optional<LogTime> yearless = consume_yearless_time(text, year_reference_us_);
  const std::optional<LogTime> time = yearless ? yearless : consume_time(text);
  if (!time) {
    return false;
  }
  if (parse_text_format(text, line)) {
    line.time = time;
    return false;
  }
  if (!text.starts_with(' ') && !text.starts_with('\t')) {
    return false;
  }
  text.remove_prefix(1);
  envelope.time = time;
  envelope.text = text;
  std::string_view remainder = text;
  const std::string_view stream = consume_word(remainder);
  if (stream == "stdout" || stream == "stderr") {
    envelope.stream = stream;
    envelope.is_partial = remainder.starts_with("P ");
    envelope.splits_lines = remainder.starts_with("P ") || remainder.starts_with("F ");
    envelope.text = remainder.substr(envelope.splits_lines ? 2 : 0);
  } else if (parse_syslog_header(text, envelope.source, remainder)) {
    envelope.text = remainder;
  }
  return true;
}

// Removes the few words that `kubectl logs --prefix`, stern, `docker compose` or grep put before a
// known format. Returns false if there is no such prefix.
bool LineParser::unwrap_prefix(Envelope& envelope) const {
  if (const std::string_view source = consume_source_prefix(envelope.text); !source.empty()) {
    envelope.source = source;
    return true;
  }
  const std::size_t pos = find_format_start(envelope.text);
  const std::string_view prefix = envelope.text.substr(0, std::min(pos, envelope.text.size()));
  // The error about an expired certificate contains dates.
  if (pos == npos || prefix.find_first_of("\"={}") != npos || prefix.find("x509: ") != npos) {
    return false;
  }
  envelope.text = envelope.text.substr(pos);
  // Go's standard logger, which rqlite uses, puts a component in brackets before its timestamp. Old
  // versions of Consul have the same timestamp, but a level after it.
  const bool is_component = prefix.starts_with('[') && prefix.ends_with("] ") &&
                            envelope.text.find('/') == 4 &&
                            envelope.text.find(" [") > std::size("2026/01/02 03:04:05.000000");
  if (const std::string_view source = parse_source_name(prefix); !source.empty() && !is_component) {
    envelope.source = source;
  }
  return true;
}

// Joins the fragments of a line that a container runtime has split. Returns false if the text was
// buffered because the end of the line has not arrived yet.
bool LineParser::reassemble(Envelope& envelope) {
  if (!envelope.splits_lines) {
    return true;
  }
  envelope.splits_lines = false;
  std::string key = fmt::format("{}\n{}", envelope.source, envelope.stream);
  const auto pending = partial_lines_.find(key);
  if (envelope.is_partial) {
    if (pending == partial_lines_.end() && partial_lines_.size() >= partial_lines_max) {
      return true;
    }
    std::string& buffered = partial_lines_[std::move(key)];
    if (buffered.size() + envelope.text.size() > partial_line_bytes_max) {
      return true;
    }
    buffered += envelope.text;
    return false;
  }
  if (pending != partial_lines_.end()) {
    envelope.text = store(std::move(pending->second) + std::string(envelope.text));
    partial_lines_.erase(pending);
  }
  return true;
}

LineParser::Outcome LineParser::parse(std::string_view text, Line& line, std::string_view& rest) {
  constexpr int layers_max = 6;
  storage_.clear();
  rest = {};
  line.time.reset();
  line.source = line.level = line.module = line.caller = line.message = {};
  line.format = Format::bare;
  Envelope envelope;
  envelope.text = strip_markdown(text.find('\x1b') == npos ? text : store(strip_ansi_colors(text)));
  for (int layer = 0; layer < layers_max; ++layer) {
    envelope.text = trim_line(envelope.text);
    line.text = envelope.text;
    line.fields.clear();
    if (is_ignorable(envelope.text)) {
      return Outcome::skipped;
    }
    if (envelope.text.front() == '{') {
      std::string_view remainder = envelope.text;
      const bool complete = consume_json_object(remainder, line.fields);
      if (complete && unwrap_json(envelope, line)) {
        if (!reassemble(envelope)) {
          return Outcome::skipped;
        }
        continue;
      }
      line.text = envelope.text.substr(0, envelope.text.size() - remainder.size());
      rest = remainder;
      if (complete && line.fields.has("arrived_us")) {
        return Outcome::skipped;  // An arrival marker in vizor's own event log files.
      }
      if (!parse_json_format(line) || !complete) {
        if (complete && unwrap_collector_document(envelope)) {
          continue;
        }
        line.source = line.source.empty() ? envelope.source : line.source;
        return Outcome::unrecognized;
      }
    } else if (unwrap_timestamp(envelope, line)) {
      if (!reassemble(envelope)) {
        return Outcome::skipped;
      }
      continue;
    } else if (line.format == Format::bare && !parse_raft_format(envelope.text, line) &&
               !parse_kubernetes_format(envelope.text, line)) {
      if (unwrap_prefix(envelope)) {
        continue;
      }
      parse_bare_format(envelope.text, line);
    }
    if (line.time && envelope.time) {
      constexpr std::int64_t half_year_us = us_per_s * 86'400 * 182;
      year_reference_us_ = std::min(now_us_, line.time->us + half_year_us);
    }
    line.time = reconcile_times(line.time, envelope.time);
    line.source = line.source.empty() ? envelope.source : line.source;
    return line.time ? Outcome::line : Outcome::unrecognized;
  }
  return Outcome::unrecognized;
}

}  // namespace graftd::viz::logformat
