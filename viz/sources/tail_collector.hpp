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

// A file that a node writes its log to; "-" is the standard input.
struct TailTarget {
  std::string path;
  std::string node;  // of lines that name none
  bool operator==(const TailTarget&) const = default;
};

// Follows files and hands on their lines: what is in them already, in the order of its time, and
// what comes.
class TailCollector : public Source {
 public:
  // More are not followed: each is asked for about ten times a second.
  static constexpr std::size_t files_max = 64;

  // Of a file that is longer than `past_bytes_max` so much of its end is read. Throws
  // std::runtime_error that says which file cannot be read, and why.
  TailCollector(boost::asio::io_context& loop,
                const std::vector<TailTarget>& targets,
                std::uint64_t backlog_bytes_max,
                Env env);
  ~TailCollector() override;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

// What a line tells of its own time: of hclog, or of the event stream.
std::optional<std::int64_t> parse_line_time_ns(std::string_view line);

// A line as POST /log would bring it, so that there is one reader for all, and its time.
struct TailDocument {
  std::int64_t time_ns = 0;
  std::string text;
};

// Makes documents of the lines of one file. Lines without a time, as the banner of a program or the
// trace of its end, stand at the time of the line that was read just before them or, at the
// beginning, just after: else the past of a file would be mixed with the present.
class TailDocumentBuilder {
 public:
  TailDocumentBuilder(std::string node, std::string source)
      : node_(std::move(node)), source_(std::move(source)) {}

  // Lines that were read at once. `begun`: how often the file began anew.
  std::vector<TailDocument> build(const std::vector<TailLine>& lines,
                                  std::uint64_t generation,
                                  std::int64_t now_us);

  // All that was there has been read: what comes now comes now.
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
