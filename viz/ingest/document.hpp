#pragma once

#include "viz/ingest/duplicates.hpp"

#include <boost/json/object.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace graftd::viz::ingest {

// A line of a program's output as a collector sends it: log-pilot or Filebeat through Logstash,
// Vector, Fluent Bit. They agree on little, so each field has several names.
struct LogDocument {
  std::string node;
  std::string container;  // who wrote it, for telling repetitions apart
  std::string source;     // the file it was read from
  std::string stream;     // stdout or stderr
  std::string timestamp;  // as it came
  std::optional<std::int64_t> time_ns;
  std::optional<std::uint64_t> offset;
  std::string message;
};

// Nothing when the object holds neither a line nor the keys of one. `node` stands for documents
// that name none; "unknown" when that is empty too.
std::optional<LogDocument> parse_log_document(const boost::json::object& object,
                                              std::string_view node);

// Whether a key belongs to the collector and not to the program that wrote the line.
bool is_collector_key(std::string_view key);

// A document that is sent again has the same hash. Nothing when it cannot be told from another line
// with the same words.
std::optional<std::uint64_t> document_hash(const LogDocument& document);

IngestPath ingest_path_of(const LogDocument& document);
// What a line of a container has in common on all ways (viz/ingest/duplicates.hpp); nothing when it
// is not known which container wrote it, or when.
std::optional<std::uint64_t> cross_path_key(const LogDocument& document);

// Docker cuts a line of more than 16 KiB into pieces, and old collectors do not join them: the
// pieces come as documents of one source, stream and time. This holds them until the line is whole.
class LineReassembler {
 public:
  // More lines at once, or a longer one: what is held is given out as it is.
  static constexpr std::size_t lines_max = 256;
  static constexpr std::size_t line_bytes_max = 1 << 20;
  // A piece that never comes is not waited for longer.
  static constexpr std::int64_t timeout_us = 1'000'000;

  // Adds the documents that are whole now to `out`.
  void add(LogDocument document, std::int64_t now_us, std::vector<LogDocument>& out);
  // Those that waited too long.
  void flush(std::int64_t now_us, std::vector<LogDocument>& out);

  std::size_t pending_count() const { return pending_.size(); }

 private:
  using Key = std::tuple<std::string, std::string, std::string>;

  struct PendingLine {
    LogDocument document;
    std::int64_t since_us = 0;
  };

  std::map<Key, PendingLine> pending_;
};

}  // namespace graftd::viz::ingest
