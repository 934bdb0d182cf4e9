#pragma once

#include "viz/logformat/fields.hpp"
#include "viz/logformat/log_time.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::viz::logformat {

enum class Format : std::uint8_t {
  native,      // an event of graftd
  etcd_json,   // zap: level, ts, msg
  etcd_text,   // capnslog: "2026-12-18 21:18:06.912345 W | rafthttp: ..."
  raft_text,   // "raft2026/12/18 21:18:09 INFO: ..."
  graftd,      // "2026-12-20T11:38:52.123Z node0 info: ...", or time, level, node and msg
  hclog_json,  // @level, @message, @timestamp
  hclog_text,  // "2024-01-02T03:04:05.678Z [INFO]  agent.server.raft: ..."
  bare,        // only the message is left
};

// A log line without what others have put around it. Points into what it was read from and into the
// reader, up to its next line.
struct Line {
  Format format = Format::bare;
  std::string_view text;  // all of it
  std::string_view message;
  std::string_view level;  // in the program's own letters
  std::string_view module;
  std::string_view caller;  // file:line
  Fields fields;
  std::optional<LogTime> time;  // nothing: not told
  std::string_view source;      // pod, host, service or file that stands in front of it
};

// Takes off what docker, Kubernetes, journald, syslog, grep and people put around log lines, from
// the outside in, and says which form is left. One file may hold several kinds.
class LineParser {
 public:
  // Pieces of lines that wait for the rest: of so many streams, and so many bytes of each.
  static constexpr std::size_t partial_lines_max = 64;
  static constexpr std::size_t partial_line_bytes_max = 1 << 20;

  enum class Outcome : std::uint8_t {
    line,
    skipped,  // blank, or of a journal itself, or a piece whose end is still to come
    unrecognized,
  };

  // `now_us`: for times that name no year.
  explicit LineParser(std::int64_t now_us) : now_us_(now_us) {}

  // `rest`: what follows on the same line, when an end of line is missing.
  Outcome parse(std::string_view text, Line& line, std::string_view& rest);

 private:
  // What is known of a line from its wrappings.
  struct Envelope {
    std::string_view text;
    std::optional<LogTime> time;
    std::string_view source;
    std::string_view stream;
    bool is_partial = false;
    bool splits_lines = false;  // its wrapping cuts long lines
  };

  bool unwrap_json(Envelope& envelope, Line& line);
  bool unwrap_collector_document(Envelope& envelope);
  bool unwrap_timestamp(Envelope& envelope, Line& line);
  bool unwrap_prefix(Envelope& envelope) const;
  bool reassemble(Envelope& envelope);
  std::string_view store(std::string text);

  std::int64_t now_us_;
  std::deque<std::string> storage_;  // for this line
  std::map<std::string, std::string, std::less<>> partial_lines_;
};

}  // namespace graftd::viz::logformat
