#include "viz/logformat/envelope.hpp"

#include "viz/ingest/document.hpp"
#include "viz/json_value.hpp"
#include "viz/logformat/format_detection.hpp"
#include "viz/scanner.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::viz::foreign {

namespace {

// Blanks at the end may belong to a piece of a line.
std::string_view trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

// Without ESC [ ... m, which stands anywhere in a line.
std::string without_colours(std::string_view text) {
  std::string out;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\x1b') {
      out += text[at];
      continue;
    }
    while (at + 1 < text.size() && (text[at] < 'a' || text[at] > 'z') &&
           (text[at] < 'A' || text[at] > 'Z')) {
      ++at;
    }
  }
  return out;
}

// "-- Boot 5f... --" is the journal's own, "| " the next line of a value, and etcd 3.4 begins with
// a warning about a flag.
bool says_nothing(std::string_view text) {
  return text.empty() || text.starts_with("-- ") || text.starts_with("| ") ||
         text.starts_with("[WARNING] Deprecated ");
}

std::string_view take_word(std::string_view& text) {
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

// "etcd[1234]:" or "etcd:", as syslog names the program.
bool is_program(std::string_view word) {
  if (!word.ends_with(':')) {
    return false;
  }
  word.remove_suffix(1);
  if (word.ends_with(']')) {
    const std::size_t open = word.find('[');
    return open != nowhere && is_name(word.substr(0, open));
  }
  return is_name(word);
}

// Behind the time of a journal or a syslog file: HOST PROGRAM[PID]: TEXT
bool take_host(std::string_view text, std::string_view& host, std::string_view& behind) {
  const std::string_view first = take_word(text);
  const std::string_view second = take_word(text);
  if (!is_name(first) || !is_program(second)) {
    return false;
  }
  host = first;
  behind = text;
  return true;
}

// "[pod/etcd-0/etcd]", "etcd-0 etcd", "etcd1  |", "logs/node0.log:17:": who is meant.
std::string_view speaker_in(std::string_view prefix) {
  constexpr std::string_view between = " []|:\t>";
  while (!prefix.empty()) {
    const std::size_t begin = prefix.find_first_not_of(between);
    if (begin == nowhere) {
      break;
    }
    prefix.remove_prefix(begin);
    std::string_view word = prefix.substr(0, prefix.find_first_of(between));
    prefix.remove_prefix(word.size());
    constexpr std::string_view pod = "pod/";
    if (word.starts_with(pod)) {
      word.remove_prefix(pod.size());
      return word.substr(0, word.find('/'));
    }
    word = word.substr(word.rfind('/') + 1);
    word = word.ends_with(".log") ? word.substr(0, word.size() - 4) : word;
    if (word.find_first_not_of("0123456789") != nowhere) {
      return word;
    }
  }
  return {};
}

// journalctl writes what is no plain text as [123,34,...].
std::string text_of_bytes(std::string_view list) {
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

std::string_view LineReader::keep(std::string text) { return kept_.emplace_back(std::move(text)); }

// What docker's engine and journalctl make of a line. False: it is the program's own.
bool LineReader::take_json_layer(Layers& layers, Line& line) {
  Fields& fields = line.fields;
  if (fields.has("log") && (fields.has("time") || fields.has("stream"))) {
    std::string_view time = fields["time"];
    layers.time = take_time(time);
    layers.stream = keep(std::string(fields["stream"]));
    const std::string_view text = keep(std::string(fields["log"]));
    layers.goes_on = !text.ends_with('\n');
    layers.in_pieces = true;
    layers.text = text;
    return true;
  }
  if (!fields.has("MESSAGE") || !fields.has("__REALTIME_TIMESTAMP")) {
    return false;
  }
  layers.time = read_epoch(fields["__REALTIME_TIMESTAMP"]);
  layers.speaker = keep(std::string(fields["_HOSTNAME"]));
  const std::string_view text = fields["MESSAGE"];
  layers.text = keep(text.starts_with('[') && text.find_first_not_of("[]0123456789, ") == nowhere
                         ? text_of_bytes(text)
                         : std::string(text));
  return true;
}

// What Filebeat, Logstash, Vector or Fluent Bit made of a line.
bool LineReader::take_document(Layers& layers) {
  boost::json::monotonic_resource storage;
  const auto value = parse_json(layers.text, &storage);
  const auto document =
      value && value->is_object() ? read_log_document(value->get_object(), "") : std::nullopt;
  if (!document || document->message.empty() || document->message == layers.text) {
    return false;
  }
  layers.text = keep(document->message);
  layers.speaker = document->node == "unknown" ? layers.speaker : keep(document->node);
  if (document->time_ns) {
    layers.time = Moment{.us = *document->time_ns / 1000, .zoned = true};
  }
  return true;
}

// False when no time stands in front, or the time is the line's own.
bool LineReader::take_time_layer(Layers& layers, Line& line) {
  std::string_view text = layers.text;
  const std::optional<Moment> yearless = take_yearless_time(text, now_us_);
  const std::optional<Moment> time = yearless ? yearless : take_time(text);
  if (!time) {
    return false;
  }
  if (read_text_form(text, line)) {
    line.time = time;
    return false;
  }
  if (!text.starts_with(' ')) {
    return false;
  }
  text.remove_prefix(1);
  layers.time = time;
  layers.text = text;
  std::string_view behind = text;
  const std::string_view stream = take_word(behind);
  if (stream == "stdout" || stream == "stderr") {
    layers.stream = stream;
    layers.goes_on = behind.starts_with("P ");
    layers.in_pieces = behind.starts_with("P ") || behind.starts_with("F ");
    layers.text = behind.substr(layers.in_pieces ? 2 : 0);
  } else if (take_host(text, layers.speaker, behind)) {
    layers.text = behind;
  }
  return true;
}

// Of kubectl logs --prefix, stern, docker compose, grep: a few words before a form that is known.
bool LineReader::take_prefix(Layers& layers) const {
  const std::size_t at = find_form(layers.text);
  const std::string_view prefix = layers.text.substr(0, std::min(at, layers.text.size()));
  if (at == nowhere || prefix.find_first_of("\"={}") != nowhere) {
    return false;
  }
  if (const std::string_view speaker = speaker_in(prefix); !speaker.empty()) {
    layers.speaker = speaker;
  }
  layers.text = layers.text.substr(at);
  return true;
}

// False while the end of a line is still to come.
bool LineReader::join(Layers& layers) {
  if (!layers.in_pieces) {
    return true;
  }
  layers.in_pieces = false;
  std::string key = std::string(layers.speaker) + '\n' + std::string(layers.stream);
  const auto begun = pieces_.find(key);
  if (layers.goes_on) {
    if (begun == pieces_.end() && pieces_.size() >= pieces_max) {
      return true;
    }
    std::string& piece = pieces_[std::move(key)];
    if (piece.size() + layers.text.size() > piece_bytes_max) {
      return true;
    }
    piece += layers.text;
    return false;
  }
  if (begun != pieces_.end()) {
    layers.text = keep(std::move(begun->second) + std::string(layers.text));
    pieces_.erase(begun);
  }
  return true;
}

LineReader::Outcome LineReader::read(std::string_view text, Line& line, std::string_view& rest) {
  constexpr int layers_max = 6;
  kept_.clear();
  rest = {};
  line.time.reset();
  line.speaker = line.level = line.module = line.caller = line.message = {};
  line.form = Form::bare;
  Layers layers;
  layers.text = text.find('\x1b') == nowhere ? text : keep(without_colours(text));
  for (int layer = 0; layer < layers_max; ++layer) {
    layers.text = trimmed(layers.text);
    line.text = layers.text;
    line.fields.clear();
    if (says_nothing(layers.text)) {
      return Outcome::nothing;
    }
    if (layers.text.front() == '{') {
      std::string_view behind = layers.text;
      const bool whole = take_object(behind, line.fields);
      if (whole && take_json_layer(layers, line)) {
        if (!join(layers)) {
          return Outcome::nothing;
        }
        continue;
      }
      line.text = layers.text.substr(0, layers.text.size() - behind.size());
      rest = behind;
      if (whole && line.fields.has("arrived_us")) {
        return Outcome::nothing;  // vizor's own, in the files that it keeps
      }
      if (!whole || !read_json_form(line)) {
        if (whole && take_document(layers)) {
          continue;
        }
        return Outcome::unknown;
      }
    } else if (take_time_layer(layers, line)) {
      if (!join(layers)) {
        return Outcome::nothing;
      }
      continue;
    } else if (line.form == Form::bare && !read_raft_form(layers.text, line)) {
      if (take_prefix(layers)) {
        continue;
      }
      if (!layers.time) {
        return Outcome::unknown;
      }
      read_bare_form(layers.text, line);
    }
    line.time = reconcile(line.time, layers.time);
    line.speaker = line.speaker.empty() ? layers.speaker : line.speaker;
    return line.time ? Outcome::line : Outcome::unknown;
  }
  return Outcome::unknown;
}

}  // namespace graftd::viz::foreign
