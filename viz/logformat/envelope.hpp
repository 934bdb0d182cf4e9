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

namespace graftd::viz::foreign {

enum class Form : std::uint8_t {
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
  Form form = Form::bare;
  std::string_view text;  // all of it
  std::string_view message;
  std::string_view level;  // in the program's own letters
  std::string_view module;
  std::string_view caller;  // file:line
  Fields fields;
  std::optional<Moment> time;  // nothing: not told
  std::string_view speaker;    // pod, host, service or file that stands in front of it
};

// Takes off what docker, Kubernetes, journald, syslog, grep and people put around log lines, from
// the outside in, and says which form is left. One file may hold several kinds.
class LineReader {
 public:
  // Pieces of lines that wait for the rest: of so many streams, and so many bytes of each.
  static constexpr std::size_t pieces_max = 64;
  static constexpr std::size_t piece_bytes_max = 1 << 20;

  enum class Outcome : std::uint8_t {
    line,
    nothing,  // blank, or of a journal itself, or a piece whose end is still to come
    unknown,
  };

  // `now_us`: for times that name no year.
  explicit LineReader(std::int64_t now_us) : now_us_(now_us) {}

  // `rest`: what follows on the same line, when an end of line is missing.
  Outcome read(std::string_view text, Line& line, std::string_view& rest);

 private:
  // What is known of a line from its wrappings.
  struct Layers {
    std::string_view text;
    std::optional<Moment> time;
    std::string_view speaker;
    std::string_view stream;
    bool goes_on = false;
    bool in_pieces = false;  // its wrapping cuts long lines
  };

  bool take_json_layer(Layers& layers, Line& line);
  bool take_document(Layers& layers);
  bool take_time_layer(Layers& layers, Line& line);
  bool take_prefix(Layers& layers) const;
  bool join(Layers& layers);
  std::string_view keep(std::string text);

  std::int64_t now_us_;
  std::deque<std::string> kept_;  // for this line
  std::map<std::string, std::string, std::less<>> pieces_;
};

}  // namespace graftd::viz::foreign
