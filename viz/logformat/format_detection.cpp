#include "viz/logformat/format_detection.hpp"

#include "core/ascii.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>

namespace graftd::viz::foreign {

namespace {

constexpr std::string_view raft = "raft";
// No clock is right beyond it, and twice as much is still a time.
constexpr std::uint64_t time_mask = (std::uint64_t{1} << 62) - 1;

void skip_blanks(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
}

// "etcdserver/membership: added member ...": the package goes to `module`.
void split_package(std::string_view text, Line& line) {
  constexpr std::size_t package_bytes_max = 40;
  const std::size_t colon = text.substr(0, package_bytes_max).find(": ");
  const bool is_package =
      colon != nowhere && colon > 0 &&
      std::all_of(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(colon), [](char c) {
        return (c >= 'a' && c <= 'z') || is_digit(c) || c == '/' || c == '_';
      });
  line.module = is_package ? text.substr(0, colon) : std::string_view();
  line.message = is_package ? text.substr(colon + 2) : text;
}

// "raft/raft.go:214: nomad.raft: "
void take_module(std::string_view& text, Line& line) {
  for (int part = 0; part < 2; ++part) {
    const std::size_t colon = text.find(": ");
    const std::string_view word = text.substr(0, std::min(colon, text.size()));
    if (colon == nowhere || word.empty() || word.find(' ') != nowhere) {
      return;
    }
    const bool is_place = word.find(".go:") != nowhere;
    (is_place ? line.caller : line.module) = word;
    text.remove_prefix(colon + 2);
    if (!is_place) {
      return;
    }
  }
}

// Messages have colons, too: fields begin where nothing but fields follows.
void split_fields(std::string_view text, Line& line) {
  for (std::size_t at = text.find(": "); at != nowhere; at = text.find(": ", at + 1)) {
    if (read_pairs(text.substr(at + 2), line.fields)) {
      line.message = text.substr(0, at);
      return;
    }
  }
  line.message = text.ends_with(':') ? text.substr(0, text.size() - 1) : text;
}

// "node0 warning: lost connection to peer peer=node1 error=..."
bool read_graftd_text(std::string_view text, Line& line) {
  constexpr std::array<std::string_view, 5> levels = {
      "trace: ", "debug: ", "info: ", "warning: ", "error: "};
  const std::size_t blank = text.find(' ');
  if (blank == nowhere || blank == 0) {
    return false;
  }
  const std::string_view behind = text.substr(blank + 1);
  const auto level = std::find_if(
      levels.begin(), levels.end(), [&](std::string_view it) { return behind.starts_with(it); });
  if (level == levels.end()) {
    return false;
  }
  line.form = Form::graftd;
  line.speaker = text.substr(0, blank);
  line.level = level->substr(0, level->size() - 2);
  const std::string_view body = behind.substr(level->size());
  // A message contains no '=', so the word before the first one is the key of the first field.
  const std::size_t equals = body.find('=');
  const std::size_t gap = equals == nowhere ? nowhere : body.rfind(' ', equals);
  const bool has_fields = gap != nowhere && read_pairs(body.substr(gap + 1), line.fields);
  line.message = has_fields ? body.substr(0, gap) : body;
  return true;
}

bool is_date(std::string_view text, std::size_t at) {
  constexpr std::array<std::size_t, 8> digits = {0, 1, 2, 3, 5, 6, 8, 9};
  constexpr std::size_t size = 11;
  return at + size <= text.size() && (text[at + 4] == '-' || text[at + 4] == '/') &&
         text[at + 7] == text[at + 4] && (text[at + 10] == ' ' || text[at + 10] == 'T') &&
         std::all_of(
             digits.begin(), digits.end(), [&](std::size_t i) { return is_digit(text[at + i]); });
}

}  // namespace

bool read_json_form(Line& line) {
  Fields& fields = line.fields;
  if (fields.has("@message")) {
    line.form = Form::hclog_json;
    line.message = fields["@message"];
    line.level = fields["@level"];
    line.module = fields["@module"];
    line.caller = fields["@caller"];
    std::string_view time = fields["@timestamp"];
    const std::string_view whole = time;
    const auto told = take_time(time);
    line.time = told ? told : read_epoch(whole);
  } else if (fields.has("msg") && fields.has("node") && fields.has("time")) {
    line.form = Form::graftd;
    line.message = fields["msg"];
    line.level = fields["level"];
    line.speaker = fields["node"];
    std::string_view time = fields["time"];
    line.time = take_time(time);
  } else if (fields.has("msg") && (fields.has("level") || fields.has("ts"))) {
    line.form = Form::etcd_json;
    line.message = fields["msg"];
    line.level = fields["level"];
    line.module = fields["logger"];
    line.caller = fields["caller"];
    std::string_view time = fields["ts"];
    const std::string_view whole = time;
    const auto told = take_time(time);
    line.time = told ? told : read_epoch(whole);
  } else if (fields.has("seq") && fields.has("type") && fields.has("node")) {
    line.form = Form::native;
    line.speaker = fields["node"];
    Words clock(fields.has("hlc") ? fields["hlc"] : fields["wall"]);  // [µs, count], or µs
    clock.take("[");
    const auto us = clock.number();
    line.time = Moment{.us = static_cast<std::int64_t>(us.value_or(0) & time_mask), .zoned = true};
  } else {
    return false;
  }
  if (line.time) {
    line.time->unit_us = 1;  // zeros at its end are left out: it is no less exact
  }
  return true;
}

bool read_text_form(std::string_view text, Line& line) {
  constexpr std::string_view letters = "CEWNIDT";
  skip_blanks(text);
  if (text.size() > 4 && letters.find(text[0]) != nowhere && text.substr(1, 3) == " | ") {
    line.form = Form::etcd_text;
    line.level = text.substr(0, 1);
    split_package(text.substr(4), line);
    return true;
  }
  if (read_graftd_text(text, line)) {
    return true;
  }
  constexpr std::array<std::string_view, 8> levels = {
      "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "ERR", "WARNING", "FATAL"};
  const std::size_t end = text.find(']');
  if (!text.starts_with('[') || end == nowhere ||
      std::find(levels.begin(), levels.end(), text.substr(1, end - 1)) == levels.end()) {
    return false;
  }
  line.level = text.substr(1, end - 1);
  text.remove_prefix(end + 1);
  read_hclog_form(text, line);
  return true;
}

void read_hclog_form(std::string_view text, Line& line) {
  line.form = Form::hclog_text;
  line.module = line.caller = {};
  skip_blanks(text);
  take_module(text, line);
  split_fields(text, line);
}

bool read_raft_form(std::string_view text, Line& line) {
  if (!text.starts_with(raft)) {
    return false;
  }
  text.remove_prefix(raft.size());
  text.remove_prefix(text.starts_with(' ') ? 1 : 0);  // since etcd 3.4.30
  line.time = take_time(text);
  const std::size_t colon = text.find(": ");
  if (!line.time || colon == nowhere || colon == 0) {
    line.time.reset();
    return false;
  }
  line.form = Form::raft_text;
  line.module = raft;
  line.level = text.substr(1, colon - 1);
  line.message = text.substr(colon + 2);
  return true;
}

void read_bare_form(std::string_view text, Line& line) {
  if (!read_text_form(text, line)) {
    line.form = Form::bare;
    split_package(text, line);
  }
}

std::size_t find_form(std::string_view text) {
  constexpr std::size_t prefix_bytes_max = 200;
  const std::size_t end = std::min(text.size(), prefix_bytes_max);
  for (std::size_t at = 1; at < end; ++at) {
    if (text[at] == '{' && text.substr(at, 2) == "{\"") {
      return at;
    }
    if (is_digit(text[at]) && !is_digit(text[at - 1]) && is_date(text, at)) {
      const std::string_view before = text.substr(0, text[at - 1] == ' ' ? at - 1 : at);
      return before.ends_with(raft) ? before.size() - raft.size() : at;
    }
  }
  return nowhere;
}

}  // namespace graftd::viz::foreign
