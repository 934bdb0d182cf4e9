#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

// Parses the log stream of a Docker container and resumes it without duplicates. No I/O.

namespace graftd::viz::sources {

// One line of a container's output, with the metadata that the Docker daemon stored for it.
struct DockerLine {
  std::string stream;             // "stdout" or "stderr".
  std::string timestamp;          // The daemon's RFC 3339 timestamp of the last chunk, verbatim.
  std::int64_t time_ns = 0;       // `timestamp` in nanoseconds since the Unix epoch.
  std::string text;               // Without the line terminator.
  std::size_t last_chunk_at = 0;  // Where the last chunk begins in `text`; may be past its end.
  bool operator==(const DockerLine&) const = default;
};

// An incremental parser that splits the response body of Docker's `GET
// /containers/ID/logs?timestamps=1` into lines. For a container without a TTY the body consists of
// frames that multiplex stdout and stderr; with a TTY it is raw text. The daemon may store a line
// as several chunks, each with a timestamp in front, and the parser reassembles them:
//
// * Docker cuts a line every 16 KiB, and gives all of its chunks the same timestamp.
// * Podman's driver k8s-file cuts wherever a read of the output ends, and gives each chunk the time
//   of its read. Such chunks look like the unfinished line of a process that was killed and the
//   first line of its successor. They are therefore joined only if the line is a JSON object, which
//   is useless in parts, and the later chunk does not begin an event.
class DockerLogParser {
 public:
  // The largest payload of one frame of the log stream. feed() reports a larger frame as an error.
  static constexpr std::size_t frame_bytes_max = 1 << 20;
  // The maximum length of a log line. A longer line is truncated, and the rest of it is discarded.
  static constexpr std::size_t line_bytes_max = 1 << 20;

  // `tty` says whether the container has a terminal, in which case its log is raw text instead of
  // frames.
  explicit DockerLogParser(bool tty) : tty_(tty) {}

  // Parses the next bytes of the response body and appends the completed lines to `out`. After an
  // error, the parser must not be fed again.
  std::expected<void, std::string> feed(std::string_view bytes, std::vector<DockerLine>& out);
  // Appends any buffered lines that lack a final newline to `out`. Call it when the container has
  // exited.
  void finish(std::vector<DockerLine>& out);

 private:
  std::expected<void, std::string> parse_frames(std::vector<DockerLine>& out);
  std::expected<void, std::string> parse_chunk(const std::string& stream,
                                               std::string_view chunk,
                                               std::vector<DockerLine>& out);
  void add_chunk(DockerLine chunk, std::vector<DockerLine>& out);
  void add_raw_line(DockerLine line, std::vector<DockerLine>& out);
  std::expected<void, std::string> parse_raw(std::vector<DockerLine>& out);

  bool tty_;
  std::string buffer_;
  bool skipping_ = false;  // TTY only: discarding the rest of an overlong line.
  std::map<std::string, DockerLine> partial_lines_;  // Unfinished lines, by stream.
};

// Remembers how far a container's log has been read, so that the log can be reopened without losing
// or repeating lines. Docker's `since` parameter is inclusive, and the timestamps of stdout and
// stderr are not strictly ordered. The cursor therefore resumes slightly before the newest line and
// keeps hashes of the recent lines to filter out the repeated ones. A reopened log can begin in the
// middle of a line, so a line is identified by its last chunk.
class DockerLogCursor {
 public:
  // The assumed limit on how far a line's timestamp can precede that of an earlier line. A reopened
  // log starts this long before the newest line.
  static constexpr std::int64_t jitter_ns = 100'000'000;
  // The maximum number of line hashes that are kept. If more lines fall within jitter_ns, since()
  // moves forward so that the evicted lines are not requested again.
  static constexpr std::size_t lines_max = 65536;

  // Returns the value of the `since` query parameter for reopening the log: "SECONDS.NNNNNNNNN", or
  // "0" (the whole log) if no line has been recorded.
  std::string since() const;
  // Call this whenever the container's log is reopened at since(). Docker then resends some lines
  // that were already read, and this call makes record_if_new() reject those repeats.
  void start_stream();
  // Records `line` as read and returns true, or returns false if the line is a repeat of one that
  // was read before the last start_stream().
  bool record_if_new(const DockerLine& line);

 private:
  struct SeenLine {
    std::int64_t time_ns = 0;
    std::uint64_t hash = 0;
  };

  std::int64_t since_ns() const;
  void remember(const SeenLine& seen);

  std::deque<SeenLine> seen_;
  std::int64_t newest_ns_ = 0;
  std::int64_t floor_ns_ = 0;  // since() is never earlier than this.
  // For each line hash, the number of times that the current stream may repeat the line.
  std::unordered_map<std::uint64_t, std::size_t> expected_duplicates_;
  std::int64_t duplicates_until_ns_ = 0;
};

}  // namespace graftd::viz::sources
