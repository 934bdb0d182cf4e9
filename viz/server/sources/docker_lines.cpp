#include "viz/server/sources/docker_lines.hpp"

#include "core/cluster/entry.hpp"
#include "core/time/timestamp.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::viz::sources {
namespace {

constexpr std::int64_t ns_per_s = 1'000'000'000;
constexpr std::size_t header_bytes = 8;
// The length of a prefix such as "2026-11-23T06:49:32.685165000Z ".
constexpr std::size_t timestamp_bytes = 31;
// A chunk has 16,384 bytes, or slightly more or fewer if the split fell inside a UTF-8 character.
constexpr std::size_t chunk_bytes_min = 16'300;
// The start of every event line; see core/event/json_line.cpp.
constexpr std::string_view event_prefix = R"({"v":1,)";

enum class FrameType : unsigned char {
  standard_input = 0,
  standard_output = 1,
  standard_error = 2,
  system_error = 3
};

std::size_t payload_length(std::string_view header) {
  std::size_t length = 0;
  for (std::size_t i = 4; i < header_bytes; ++i) {
    length = length << 8 | static_cast<unsigned char>(header[i]);
  }
  return length;
}

// Splits `chunk` into its leading timestamp and its text. Returns nullopt if there is no timestamp.
std::optional<DockerLine> parse_timestamped_line(std::string_view chunk) {
  const std::size_t end = chunk.substr(0, timestamp_bytes + 8).find(' ');
  if (end == std::string_view::npos) {
    return std::nullopt;
  }
  DockerLine line;
  line.timestamp = chunk.substr(0, end);
  const std::optional<std::int64_t> time_ns = parse_timestamp(line.timestamp);
  if (!time_ns) {
    return std::nullopt;
  }
  line.time_ns = *time_ns;
  line.text = chunk.substr(end + 1);
  return line;
}

void strip_line_end(std::string& text) {
  boost::trim_right_if(text, [](char c) { return c == '\n' || c == '\r'; });
}

bool is_json_object(std::string_view text) { return text.starts_with('{'); }

// Returns true if `chunk` is the next part of the unfinished `line`.
bool continues(const DockerLine& line, const DockerLine& chunk) {
  if (chunk.text.starts_with(event_prefix)) {
    return false;
  }
  return chunk.timestamp == line.timestamp || is_json_object(line.text);
}

// Returns the position of the next chunk's timestamp in `text`, which follows the timestamp of
// `chunk` in a log without frames, or npos. `is_json` says whether the line is a JSON object.
std::size_t find_next_chunk(std::string_view text, const DockerLine& chunk, bool is_json) {
  if (!is_json) {
    return text.find(chunk.timestamp + " ", chunk_bytes_min);
  }
  // A time that the line itself mentions is usually earlier than the read of the line.
  const std::size_t size = chunk.timestamp.size();
  for (std::size_t end = text.find(' ', size); end != std::string_view::npos;
       end = text.find(' ', end + 1)) {
    const std::optional<std::int64_t> time_ns = parse_timestamp(text.substr(end - size, size));
    if (time_ns && *time_ns >= chunk.time_ns) {
      return end - size;
    }
  }
  return std::string_view::npos;
}

std::uint64_t hash_line(const DockerLine& line) {
  Digest hash = digest_of(line.timestamp);
  hash = digest_of(line.stream, hash);
  const std::string_view text = line.text;
  return digest_of(text.substr(std::min(line.last_chunk_at, text.size())), hash).value;
}

}  // namespace

std::expected<void, std::string> DockerLogParser::feed(std::string_view bytes,
                                                       std::vector<DockerLine>& out) {
  buffer_ += bytes;
  return tty_ ? parse_raw(out) : parse_frames(out);
}

std::expected<void, std::string> DockerLogParser::parse_frames(std::vector<DockerLine>& out) {
  std::string_view input = buffer_;
  while (input.size() >= header_bytes) {
    const auto type = static_cast<FrameType>(input[0]);
    const std::size_t length = payload_length(input);
    if (type > FrameType::system_error || input.substr(1, 3) != std::string_view("\0\0\0", 3)) {
      return std::unexpected("invalid frame in the container's log");
    }
    if (length > frame_bytes_max) {
      return std::unexpected(
          fmt::format("a frame of {} bytes exceeds the limit of {}", length, frame_bytes_max));
    }
    if (input.size() < header_bytes + length) {
      break;
    }
    const std::string_view payload = input.substr(header_bytes, length);
    input.remove_prefix(header_bytes + length);
    if (type == FrameType::system_error) {
      std::string message = "the engine reported: " + std::string(payload);
      strip_line_end(message);
      return std::unexpected(message);
    }
    if (payload.empty()) {
      continue;
    }
    const std::string stream = type == FrameType::standard_error ? "stderr" : "stdout";
    if (auto parsed = parse_chunk(stream, payload, out); !parsed) {
      return parsed;
    }
  }
  buffer_.erase(0, buffer_.size() - input.size());
  return {};
}

std::expected<void, std::string> DockerLogParser::parse_chunk(const std::string& stream,
                                                              std::string_view chunk,
                                                              std::vector<DockerLine>& out) {
  std::optional<DockerLine> parsed = parse_timestamped_line(chunk);
  if (!parsed) {
    return std::unexpected("a line of the container's log has no timestamp");
  }
  parsed->stream = stream;
  add_chunk(*std::move(parsed), out);
  return {};
}

void DockerLogParser::add_chunk(DockerLine chunk, std::vector<DockerLine>& out) {
  const bool ends_line = chunk.text.ends_with('\n');
  auto partial = partial_lines_.find(chunk.stream);
  if (partial != partial_lines_.end() && !continues(partial->second, chunk)) {
    out.push_back(std::move(partial->second));
    partial_lines_.erase(partial);
    partial = partial_lines_.end();
  }
  if (partial == partial_lines_.end()) {
    partial = partial_lines_.try_emplace(chunk.stream).first;
  }
  DockerLine& line = partial->second;
  chunk.last_chunk_at = line.text.size();
  chunk.text = std::move(line.text) + chunk.text;
  line = std::move(chunk);
  line.text.resize(std::min(line.text.size(), line_bytes_max));
  if (ends_line) {
    strip_line_end(line.text);
    out.push_back(std::move(line));
    partial_lines_.erase(partial);
  }
}

// Without frames, the timestamps of the second and later chunks are in the middle of the text.
void DockerLogParser::add_raw_line(DockerLine line, std::vector<DockerLine>& out) {
  const std::string text = std::exchange(line.text, {}) + "\n";
  const bool is_json = is_json_object(text);
  line.stream = "stdout";
  std::string_view rest = text;
  for (;;) {
    const std::size_t next = find_next_chunk(rest, line, is_json);
    line.text = rest.substr(0, next);
    add_chunk(line, out);
    if (next == std::string_view::npos) {
      return;
    }
    line.timestamp = rest.substr(next, line.timestamp.size());
    line.time_ns = parse_timestamp(line.timestamp).value_or(line.time_ns);
    rest.remove_prefix(next + line.timestamp.size() + 1);
  }
}

std::expected<void, std::string> DockerLogParser::parse_raw(std::vector<DockerLine>& out) {
  std::string_view input = buffer_;
  for (;;) {
    const std::size_t end = input.find('\n');
    const bool too_long = input.size() > line_bytes_max && end > line_bytes_max;
    if (end == std::string_view::npos && !too_long) {
      break;
    }
    const std::size_t size = too_long ? line_bytes_max : end + 1;
    const bool is_truncated_remainder = std::exchange(skipping_, too_long);
    if (!is_truncated_remainder) {
      std::optional<DockerLine> line = parse_timestamped_line(input.substr(0, size));
      if (!line) {
        return std::unexpected("a line of the container's log has no timestamp");
      }
      add_raw_line(*std::move(line), out);
    }
    input.remove_prefix(size);
  }
  buffer_.erase(0, buffer_.size() - input.size());
  return {};
}

void DockerLogParser::finish(std::vector<DockerLine>& out) {
  for (auto& [stream, line] : partial_lines_) {
    strip_line_end(line.text);
    out.push_back(std::move(line));
  }
  partial_lines_.clear();
  std::optional<DockerLine> last =
      tty_ && !skipping_ ? parse_timestamped_line(buffer_) : std::optional<DockerLine>();
  buffer_.clear();
  if (last) {
    add_raw_line(*std::move(last), out);
  }
}

std::int64_t DockerLogCursor::since_ns() const {
  return seen_.empty() ? 0 : std::max({newest_ns_ - jitter_ns, floor_ns_, std::int64_t{0}});
}

std::string DockerLogCursor::since() const {
  const std::int64_t from_ns = since_ns();
  if (from_ns == 0) {
    return "0";
  }
  return fmt::format("{}.{:09}", from_ns / ns_per_s, from_ns % ns_per_s);
}

void DockerLogCursor::start_stream() {
  expected_duplicates_.clear();
  for (const SeenLine& seen : seen_) {
    ++expected_duplicates_[seen.hash];
  }
  duplicates_until_ns_ = newest_ns_ + jitter_ns;
}

bool DockerLogCursor::record_if_new(const DockerLine& line) {
  const std::uint64_t hash = hash_line(line);
  if (!expected_duplicates_.empty()) {
    const auto duplicate = expected_duplicates_.find(hash);
    if (duplicate != expected_duplicates_.end()) {
      --duplicate->second;
      if (duplicate->second == 0) {
        expected_duplicates_.erase(duplicate);
      }
      return false;
    }
    if (line.time_ns > duplicates_until_ns_) {
      expected_duplicates_.clear();
    }
  }
  remember({.time_ns = line.time_ns, .hash = hash});
  return true;
}

void DockerLogCursor::remember(const SeenLine& seen) {
  newest_ns_ = std::max(newest_ns_, seen.time_ns);
  seen_.push_back(seen);
  while (seen_.size() > lines_max) {
    floor_ns_ = std::max(floor_ns_, seen_.front().time_ns + 1);
    seen_.pop_front();
  }
  while (seen_.front().time_ns < newest_ns_ - jitter_ns) {
    seen_.pop_front();
  }
}

}  // namespace graftd::viz::sources
