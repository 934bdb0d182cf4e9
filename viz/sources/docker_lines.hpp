#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace graftd::viz::sources {

// One line that a container wrote, as the engine stored it.
struct DockerLine {
  std::string stream;     // stdout or stderr
  std::string timestamp;  // as the engine wrote it
  std::int64_t time_ns = 0;
  std::string text;
  bool operator==(const DockerLine&) const = default;
};

// Takes the bytes of a container's log apart, as `/containers/ID/logs?timestamps=1` sends them.
// Without a terminal they are frames, one for each stored piece; with one they are bare. The engine
// stores a line of more than 16 KiB in pieces and writes the time before each of them; they are put
// together again here.
class DockerLogParser {
 public:
  static constexpr std::size_t frame_bytes_max = 1 << 20;
  // A longer line is cut; the rest of it is dropped.
  static constexpr std::size_t line_bytes_max = 1 << 20;

  explicit DockerLogParser(bool tty) : tty_(tty) {}

  // Adds the lines that are whole to `out`. Empty: go on. Else a sentence that says why these bytes
  // are no log; nothing more can be read from them.
  std::string feed(std::string_view bytes, std::vector<DockerLine>& out);
  // The container has ended: its last line may have no newline.
  void finish(std::vector<DockerLine>& out);

 private:
  struct PartialLine {
    DockerLine line;
    bool truncated = false;
  };

  std::string parse_frames(std::vector<DockerLine>& out);
  std::string parse_chunk(const std::string& stream,
                          std::string_view chunk,
                          std::vector<DockerLine>& out);
  std::string parse_raw(std::vector<DockerLine>& out);

  bool tty_;
  std::string buffer_;
  bool skipping_ = false;  // with a terminal: the rest of a line that is too long
  std::map<std::string, PartialLine> partial_lines_;  // by stream: lines whose end is still to come
};

// Where a container's log was read up to. The engine can be asked for "everything since", which
// includes that moment, and the times of stdout and stderr are not in order to the last
// microsecond; so the end of what was read is remembered line by line, and what comes again is
// told from what is new.
class DockerLogCursor {
 public:
  // How far times may go back from one line to the next.
  static constexpr std::int64_t jitter_ns = 100'000'000;
  // Lines remembered; if more fall into that time, the oldest are not asked for again.
  static constexpr std::size_t lines_max = 65536;

  // For `since=`: "0" for everything, else "SECONDS.NNNNNNNNN".
  std::string since() const;
  // A stream that begins at since() is opened.
  void start_stream();
  // False when the line came before.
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
  std::int64_t floor_ns_ = 0;  // nothing before is asked for
  // What the open stream may repeat, and how often.
  std::unordered_map<std::uint64_t, std::size_t> expected_duplicates_;
  std::int64_t duplicates_until_ns_ = 0;
};

}  // namespace graftd::viz::sources
