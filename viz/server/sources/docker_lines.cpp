#include "viz/server/sources/docker_lines.hpp"

#include "core/cluster/entry.hpp"
#include "core/time/timestamp.hpp"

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
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) {
    text.pop_back();
  }
}

// Removes the timestamps that precede the second and later chunks of a long line.
void strip_chunk_timestamps(DockerLine& line) {
  const std::string timestamp_prefix = line.timestamp + " ";
  std::size_t from = chunk_bytes_min;
  while (from < line.text.size()) {
    const std::size_t found = line.text.find(timestamp_prefix, from);
    if (found == std::string::npos) {
      return;
    }
    line.text.erase(found, timestamp_prefix.size());
    from = found + chunk_bytes_min;
  }
}

std::uint64_t hash_line(const DockerLine& line) {
  Digest hash = digest_of(line.timestamp);
  hash = digest_of(line.stream, hash);
  return digest_of(line.text, hash).value;
}

}  // namespace

std::string DockerLogParser::feed(std::string_view bytes, std::vector<DockerLine>& out) {
  buffer_ += bytes;
  return tty_ ? parse_raw(out) : parse_frames(out);
}

std::string DockerLogParser::parse_frames(std::vector<DockerLine>& out) {
  std::string_view input = buffer_;
  std::string error;
  while (error.empty() && input.size() >= header_bytes) {
    const auto type = static_cast<FrameType>(input[0]);
    const std::size_t length = payload_length(input);
    if (type > FrameType::system_error || input.substr(1, 3) != std::string_view("\0\0\0", 3)) {
      return "invalid frame in the container's log";
    }
    if (length > frame_bytes_max) {
      return fmt::format("a frame of {} bytes exceeds the limit of {}", length, frame_bytes_max);
    }
    if (input.size() < header_bytes + length) {
      break;
    }
    const std::string_view payload = input.substr(header_bytes, length);
    input.remove_prefix(header_bytes + length);
    if (type == FrameType::system_error) {
      error = "the engine reported: " + std::string(payload);
      strip_line_end(error);
    } else if (!payload.empty()) {
      error = parse_chunk(type == FrameType::standard_error ? "stderr" : "stdout", payload, out);
    }
  }
  buffer_.erase(0, buffer_.size() - input.size());
  return error;
}

std::string DockerLogParser::parse_chunk(const std::string& stream,
                                         std::string_view chunk,
                                         std::vector<DockerLine>& out) {
  std::optional<DockerLine> parsed = parse_timestamped_line(chunk);
  if (!parsed) {
    return "a line of the container's log has no timestamp";
  }
  parsed->stream = stream;
  auto partial = partial_lines_.find(stream);
  // All chunks of a line have the same timestamp. A different one means that the previous line was
  // the last output of a process that exited without a newline.
  if (partial != partial_lines_.end() && partial->second.line.timestamp != parsed->timestamp) {
    out.push_back(std::move(partial->second.line));
    partial_lines_.erase(partial);
    partial = partial_lines_.end();
  }
  if (partial == partial_lines_.end()) {
    partial =
        partial_lines_.emplace(stream, PartialLine{.line = std::move(*parsed), .truncated = false})
            .first;
  } else if (!partial->second.truncated) {
    partial->second.line.text += parsed->text;
  }
  DockerLine& line = partial->second.line;
  if (line.text.size() > line_bytes_max) {
    line.text.resize(line_bytes_max);
    partial->second.truncated = true;
  }
  if (chunk.ends_with('\n')) {
    strip_line_end(line.text);
    out.push_back(std::move(line));
    partial_lines_.erase(partial);
  }
  return {};
}

std::string DockerLogParser::parse_raw(std::vector<DockerLine>& out) {
  std::string_view input = buffer_;
  std::string error;
  while (error.empty()) {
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
        error = "a line of the container's log has no timestamp";
        break;
      }
      line->stream = "stdout";
      strip_chunk_timestamps(*line);
      strip_line_end(line->text);
      out.push_back(std::move(*line));
    }
    input.remove_prefix(size);
  }
  buffer_.erase(0, buffer_.size() - input.size());
  return error;
}

void DockerLogParser::finish(std::vector<DockerLine>& out) {
  for (auto& [stream, partial] : partial_lines_) {
    strip_line_end(partial.line.text);
    out.push_back(std::move(partial.line));
  }
  partial_lines_.clear();
  std::optional<DockerLine> last =
      tty_ && !skipping_ ? parse_timestamped_line(buffer_) : std::optional<DockerLine>();
  buffer_.clear();
  if (last) {
    last->stream = "stdout";
    strip_chunk_timestamps(*last);
    strip_line_end(last->text);
    out.push_back(std::move(*last));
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
  std::string fraction = std::to_string(from_ns % ns_per_s);
  fraction.insert(0, 9 - fraction.size(), '0');
  return fmt::format("{}.{}", from_ns / ns_per_s, fraction);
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
