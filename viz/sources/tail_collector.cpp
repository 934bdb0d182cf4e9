#include "viz/sources/tail_collector.hpp"

#include "core/timestamp.hpp"
#include "core/types.hpp"
#include "viz/sources/tail_file.hpp"
#include "viz/sources/time_merge.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <utility>

namespace graftd::viz::sources {
namespace {

// A pipe has a small buffer and blocks its writer when full, so poll often while data is arriving.
constexpr Duration busy_poll_interval = std::chrono::milliseconds(4);
constexpr Duration idle_poll_interval = std::chrono::milliseconds(100);
// The number of reads from one file before moving on to the next file.
constexpr std::size_t chunks_per_poll = 4;
constexpr std::size_t tail_batch_bytes_max = 256 << 10;

constexpr std::int64_t ns_per_us = 1000;
// The largest timestamp that can be converted to nanoseconds without overflow.
constexpr std::int64_t wall_us_max = INT64_MAX / ns_per_us;

struct FollowedFile {
  FollowedFile(const TailTarget& target, std::uint64_t backlog_bytes_max, TailFile::Logger logger)
      : file(target.path, backlog_bytes_max, std::move(logger)),
        builder(target.node, target.path) {}

  TailFile file;
  TailDocumentBuilder builder;
};

// Returns the rest of `line` from the start of the value that follows the quoted key `name`, or an
// empty view if the key does not occur. This is a text search, not a JSON parser.
std::string_view find_json_value(std::string_view line, std::string_view name) {
  const std::size_t pos = line.find(name);
  if (pos == std::string_view::npos) {
    return {};
  }
  line.remove_prefix(pos + name.size());
  line.remove_prefix(std::min(line.find_first_not_of(" :"), line.size()));
  return line;
}

}  // namespace

struct TailCollector::Impl : std::enable_shared_from_this<Impl> {
  Impl(boost::asio::io_context& loop,
       const std::vector<TailTarget>& targets,
       std::uint64_t backlog_bytes_max,
       Env source_env)
      : env(std::move(source_env)), timer(loop) {
    for (const TailTarget& target : targets) {
      files.push_back(std::make_unique<FollowedFile>(target, backlog_bytes_max, env.logger));
      merger.open(target.path, env.now_us());
    }
  }

  void poll() {
    bool busy = false;
    for (const auto& followed : files) {
      busy = read_file(*followed) || busy;
    }
    deliver_next();
    schedule_poll(busy || !merger.empty() ? busy_poll_interval : idle_poll_interval);
  }

  void schedule_poll(Duration delay) {
    timer.expires_after(delay);
    timer.async_wait([self = shared_from_this()](const boost::system::error_code& ec) {
      if (!ec && !self->stopped) {
        self->poll();
      }
    });
  }

  // Reads a few chunks into the merger. Returns true if data was read or more may be waiting.
  bool read_file(FollowedFile& followed) {
    const std::string& name = followed.file.path();
    for (std::size_t chunk = 0; chunk < chunks_per_poll; ++chunk) {
      if (merger.is_full(name)) {
        return true;
      }
      std::vector<TailLine> lines;
      const std::int64_t now_us = env.now_us();
      const std::uint64_t generation = followed.file.generation();
      const bool has_more = followed.file.read(now_us, lines);
      for (TailDocument& document : followed.builder.build(lines, generation, now_us)) {
        merger.push(name, document.time_ns, std::move(document.text), now_us);
      }
      if (!has_more) {
        // The backlog has been read, so the merger need not wait for this file any longer.
        followed.builder.on_caught_up();
        merger.close(name);
        return chunk > 0;
      }
    }
    return true;
  }

  // Delivers the documents that the merger releases, one batch at a time. The next batch follows
  // when the previous one has been ingested.
  void deliver_next() {
    if (delivering || stopped) {
      return;
    }
    while (batch.size() < tail_batch_bytes_max) {
      const std::optional<std::string> document = merger.pop(env.now_us());
      if (!document) {
        break;
      }
      batch += *document;
    }
    if (batch.empty()) {
      return;
    }
    delivering = env.deliver(batch, [weak = weak_from_this()] {
      if (const auto self = weak.lock(); self && !self->stopped) {
        self->delivering = false;
        self->deliver_next();
      }
    });
    if (delivering) {
      batch.clear();
    }
  }

  Env env;
  boost::asio::steady_timer timer;
  std::vector<std::unique_ptr<FollowedFile>> files;
  TimeMerger merger;
  std::string batch;  // The next documents to deliver; kept if the ingest queue is full.
  bool delivering = false;
  bool stopped = false;
};

TailCollector::TailCollector(boost::asio::io_context& loop,
                             const std::vector<TailTarget>& targets,
                             std::uint64_t backlog_bytes_max,
                             Env env)
    : impl_(std::make_shared<Impl>(loop, targets, backlog_bytes_max, std::move(env))) {
  impl_->schedule_poll(Duration(0));
}

TailCollector::~TailCollector() {
  impl_->stopped = true;
  impl_->timer.cancel();
}

std::optional<std::int64_t> parse_line_time_ns(std::string_view line) {
  std::string_view timestamp = find_json_value(line, "\"@timestamp\"");
  if (timestamp.starts_with('"')) {
    timestamp.remove_prefix(1);
    return parse_timestamp(timestamp.substr(0, timestamp.find('"')));
  }
  const std::string_view wall = find_json_value(line, "\"wall\"");
  std::int64_t wall_us = 0;
  const auto parsed = std::from_chars(wall.data(), wall.data() + wall.size(), wall_us);
  if (parsed.ec != std::errc() || wall_us <= 0 || wall_us > wall_us_max) {
    return std::nullopt;
  }
  return wall_us * ns_per_us;
}

std::vector<TailDocument> TailDocumentBuilder::build(const std::vector<TailLine>& lines,
                                                     std::uint64_t generation,
                                                     std::int64_t now_us) {
  std::vector<std::optional<std::int64_t>> times;
  times.reserve(lines.size());
  for (const TailLine& line : lines) {
    times.push_back(parse_line_time_ns(line.text));
  }
  if (!previous_time_ns_) {
    const auto first_time =
        std::find_if(times.begin(), times.end(), [](const auto& time) { return time.has_value(); });
    previous_time_ns_ = first_time == times.end() ? std::nullopt : *first_time;
  }
  std::vector<TailDocument> documents;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    previous_time_ns_ = times[i] ? times[i] : previous_time_ns_;
    const std::int64_t time_ns = previous_time_ns_.value_or(now_us * ns_per_us);
    documents.push_back(
        {.time_ns = time_ns,
         .text = make_document(lines[i], generation, times[i].has_value(), time_ns)});
  }
  return documents;
}

std::string TailDocumentBuilder::make_document(const TailLine& line,
                                               std::uint64_t generation,
                                               bool has_time,
                                               std::int64_t time_ns) const {
  // After a rotation or truncation, a line without a timestamp can recur at the same offset. Adding
  // the generation to the source keeps it from being dropped as a duplicate.
  const bool needs_generation = generation > 0 && !has_time;
  std::string out;
  append_string_field(out, "message", line.text);
  append_string_field(out, "node", node_);
  append_string_field(
      out, "source", needs_generation ? fmt::format("{}#{}", source_, generation) : source_);
  if (!has_time) {
    append_string_field(out, "stands_at", std::to_string(time_ns));
  }
  return out + ",\"offset\":" + std::to_string(line.offset) + "}\n";
}

}  // namespace graftd::viz::sources
