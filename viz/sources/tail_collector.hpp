#pragma once

#include "viz/sources/source.hpp"
#include "viz/sources/tail_file.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace graftd::viz::sources {

// A log file for TailCollector to follow, and the node that writes it.
struct TailTarget {
  std::string path;  // "-" means standard input.
  std::string node;  // The node name for lines that do not contain one.
  bool operator==(const TailTarget&) const = default;
};

// Follows log files like `tail -F` and delivers their lines to vizor. The existing contents of the
// files are delivered first, merged by timestamp, and then new lines as they are written.
class TailCollector : public Source {
 public:
  // The maximum number of files to follow, which the caller must enforce. The limit exists because
  // each file is polled at least ten times per second.
  static constexpr std::size_t files_max = 64;

  // Opens the files in `targets` and starts polling them on `loop`. Only the last
  // `backlog_bytes_max` bytes of each file's existing contents are read. A file that does not exist
  // yet is waited for. Throws std::runtime_error, with the path and the reason, if a file cannot be
  // opened for another reason.
  TailCollector(boost::asio::io_context& loop,
                const std::vector<TailTarget>& targets,
                std::uint64_t backlog_bytes_max,
                Env env);
  ~TailCollector() override;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

// Returns the timestamp of a JSON log line in nanoseconds since the Unix epoch, taken from its
// "@timestamp" field (hclog) or its "wall" field (graftd events). Returns nullopt if the line has
// no valid timestamp.
std::optional<std::int64_t> parse_line_time_ns(std::string_view line);

// A line of a followed file, wrapped in a JSON document of the kind that POST /log accepts, so that
// all sources share one parser.
struct TailDocument {
  std::int64_t time_ns = 0;  // The timestamp by which lines of different files are merged.
  std::string text;          // The JSON document, ending in a newline.
};

// Converts the lines of one followed file to timestamped JSON documents. A line without a
// timestamp, such as a startup banner or a stack trace, gets that of the preceding line or, at the
// start of the input, that of the next line that has one. Using the current time instead would mix
// old lines with new ones.
class TailDocumentBuilder {
 public:
  // `node` is the node name for lines that do not contain one, and `source` is the path of the
  // file. Both are copied into every document.
  TailDocumentBuilder(std::string node, std::string source)
      : node_(std::move(node)), source_(std::move(source)) {}

  // Returns one document for each of `lines`, which were read together. `generation` counts the
  // file's rotations and truncations (TailFile::generation()); it keeps a line that recurs at the
  // same offset from being dropped as a duplicate. A line without a timestamp gets that of a
  // neighboring line, or else `now_us`.
  std::vector<TailDocument> build(const std::vector<TailLine>& lines,
                                  std::uint64_t generation,
                                  std::int64_t now_us);

  // Call this when the file has been read to its current end. It discards the last line's
  // timestamp, so that a line without a timestamp that is written much later does not inherit it.
  void on_caught_up() { previous_time_ns_.reset(); }

 private:
  std::string make_document(const TailLine& line,
                            std::uint64_t generation,
                            bool has_time,
                            std::int64_t time_ns) const;

  std::string node_;
  std::string source_;
  std::optional<std::int64_t> previous_time_ns_;
};

}  // namespace graftd::viz::sources
