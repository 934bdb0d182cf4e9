#include "viz/sources/docker_lines.hpp"

#include "core/entry.hpp"
#include "viz/timestamp.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::viz {
namespace {

constexpr std::int64_t ns_per_s = 1'000'000'000;
constexpr std::size_t header_bytes = 8;
// "2026-11-23T06:49:32.685165000Z "
constexpr std::size_t stamp_bytes = 31;
// Pieces have 16,384 bytes, a little less or more where the cut went through a character.
constexpr std::size_t piece_bytes_min = 16'300;

enum class FrameType : unsigned char { input = 0, output = 1, error = 2, failure = 3 };

std::size_t length_of(std::string_view header) {
  std::size_t length = 0;
  for (std::size_t i = 4; i < header_bytes; ++i) {
    length = length << 8 | static_cast<unsigned char>(header[i]);
  }
  return length;
}

// Splits the time off; nothing when there is none in front.
std::optional<DockerLine> begin_line(std::string_view piece) {
  const std::size_t end = piece.substr(0, stamp_bytes + 8).find(' ');
  if (end == std::string_view::npos) {
    return std::nullopt;
  }
  DockerLine line;
  line.timestamp = piece.substr(0, end);
  const std::optional<std::int64_t> time_ns = parse_timestamp(line.timestamp);
  if (!time_ns) {
    return std::nullopt;
  }
  line.time_ns = *time_ns;
  line.text = piece.substr(end + 1);
  return line;
}

void strip_line_end(std::string& text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) {
    text.pop_back();
  }
}

// Takes the times out that stand before the second and later pieces.
void join_pieces(DockerLine& line) {
  const std::string stamp = line.timestamp + " ";
  std::size_t from = piece_bytes_min;
  while (from < line.text.size()) {
    const std::size_t found = line.text.find(stamp, from);
    if (found == std::string::npos) {
      return;
    }
    line.text.erase(found, stamp.size());
    from = found + piece_bytes_min;
  }
}

std::uint64_t hash_of(const DockerLine& line) {
  Digest hash = digest_of(line.timestamp);
  hash = digest_of(line.stream, hash);
  return digest_of(line.text, hash).value;
}

}  // namespace

std::string DockerLines::take(std::string_view bytes, std::vector<DockerLine>& out) {
  pending_ += bytes;
  return terminal_ ? take_bare(out) : take_frames(out);
}

std::string DockerLines::take_frames(std::vector<DockerLine>& out) {
  std::string_view rest = pending_;
  std::string wrong;
  while (wrong.empty() && rest.size() >= header_bytes) {
    const auto type = static_cast<FrameType>(rest[0]);
    const std::size_t length = length_of(rest);
    if (type > FrameType::failure || rest.substr(1, 3) != std::string_view("\0\0\0", 3)) {
      return "invalid frame in the container's log";
    }
    if (length > frame_bytes_max) {
      return "a frame of " + std::to_string(length) + " bytes exceeds the limit of " +
             std::to_string(frame_bytes_max);
    }
    if (rest.size() < header_bytes + length) {
      break;
    }
    const std::string_view payload = rest.substr(header_bytes, length);
    rest.remove_prefix(header_bytes + length);
    if (type == FrameType::failure) {
      wrong = "the engine reported: " + std::string(payload);
      strip_line_end(wrong);
    } else if (!payload.empty()) {
      wrong = take_piece(type == FrameType::error ? "stderr" : "stdout", payload, out);
    }
  }
  pending_.erase(0, pending_.size() - rest.size());
  return wrong;
}

std::string DockerLines::take_piece(const std::string& stream,
                                    std::string_view piece,
                                    std::vector<DockerLine>& out) {
  std::optional<DockerLine> begun = begin_line(piece);
  if (!begun) {
    return "a line of the container's log has no timestamp";
  }
  begun->stream = stream;
  auto held = held_.find(stream);
  // Pieces of one line have one time; another one means that the line before was the last of a
  // program that ended without a newline.
  if (held != held_.end() && held->second.line.timestamp != begun->timestamp) {
    out.push_back(std::move(held->second.line));
    held_.erase(held);
    held = held_.end();
  }
  if (held == held_.end()) {
    held = held_.emplace(stream, Held{.line = std::move(*begun), .full = false}).first;
  } else if (!held->second.full) {
    held->second.line.text += begun->text;
  }
  DockerLine& line = held->second.line;
  if (line.text.size() > line_bytes_max) {
    line.text.resize(line_bytes_max);
    held->second.full = true;
  }
  if (piece.ends_with('\n')) {
    strip_line_end(line.text);
    out.push_back(std::move(line));
    held_.erase(held);
  }
  return {};
}

std::string DockerLines::take_bare(std::vector<DockerLine>& out) {
  std::string_view rest = pending_;
  std::string wrong;
  while (wrong.empty()) {
    const std::size_t end = rest.find('\n');
    const bool too_long = rest.size() > line_bytes_max && end > line_bytes_max;
    if (end == std::string_view::npos && !too_long) {
      break;
    }
    const std::size_t size = too_long ? line_bytes_max : end + 1;
    const bool belongs_to_cut = std::exchange(skipping_, too_long);
    if (!belongs_to_cut) {
      std::optional<DockerLine> line = begin_line(rest.substr(0, size));
      if (!line) {
        wrong = "a line of the container's log has no timestamp";
        break;
      }
      line->stream = "stdout";
      join_pieces(*line);
      strip_line_end(line->text);
      out.push_back(std::move(*line));
    }
    rest.remove_prefix(size);
  }
  pending_.erase(0, pending_.size() - rest.size());
  return wrong;
}

void DockerLines::finish(std::vector<DockerLine>& out) {
  for (auto& [stream, held] : held_) {
    strip_line_end(held.line.text);
    out.push_back(std::move(held.line));
  }
  held_.clear();
  std::optional<DockerLine> last =
      terminal_ && !skipping_ ? begin_line(pending_) : std::optional<DockerLine>();
  pending_.clear();
  if (last) {
    last->stream = "stdout";
    join_pieces(*last);
    strip_line_end(last->text);
    out.push_back(std::move(*last));
  }
}

std::int64_t DockerResume::since_ns() const {
  return taken_.empty() ? 0 : std::max({newest_ns_ - jitter_ns, floor_ns_, std::int64_t{0}});
}

std::string DockerResume::since() const {
  const std::int64_t from_ns = since_ns();
  if (from_ns == 0) {
    return "0";
  }
  std::string fraction = std::to_string(from_ns % ns_per_s);
  fraction.insert(0, 9 - fraction.size(), '0');
  return std::to_string(from_ns / ns_per_s) + "." + fraction;
}

void DockerResume::begin() {
  repeated_.clear();
  for (const Taken& taken : taken_) {
    ++repeated_[taken.hash];
  }
  repeated_until_ns_ = newest_ns_ + jitter_ns;
}

bool DockerResume::take(const DockerLine& line) {
  const std::uint64_t hash = hash_of(line);
  if (!repeated_.empty()) {
    const auto known = repeated_.find(hash);
    if (known != repeated_.end()) {
      if (--known->second == 0) {
        repeated_.erase(known);
      }
      return false;
    }
    if (line.time_ns > repeated_until_ns_) {
      repeated_.clear();
    }
  }
  remember({.time_ns = line.time_ns, .hash = hash});
  return true;
}

void DockerResume::remember(const Taken& taken) {
  newest_ns_ = std::max(newest_ns_, taken.time_ns);
  taken_.push_back(taken);
  while (taken_.size() > lines_max) {
    floor_ns_ = std::max(floor_ns_, taken_.front().time_ns + 1);
    taken_.pop_front();
  }
  while (taken_.front().time_ns < newest_ns_ - jitter_ns) {
    taken_.pop_front();
  }
}

}  // namespace graftd::viz
