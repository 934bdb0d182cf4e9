#pragma once

#include "viz/ingest/document.hpp"
#include "viz/ingest/duplicates.hpp"
#include "viz/ingest/event.hpp"
#include "viz/ingest/hclog.hpp"
#include "viz/ingest/json_splitter.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::ingest {

inline constexpr std::size_t body_bytes_max = 64 << 20;
inline constexpr std::size_t line_bytes_max = 1 << 20;
// Documents and lines that one body may hold, so that nobody is held up for long by a few bytes.
inline constexpr std::size_t body_lines_max = 1 << 19;

// What became of one body. `accepted`, `duplicate` and `malformed` count its documents and lines;
// `refused` those of nodes beyond the limit.
struct IngestResult {
  std::uint64_t accepted = 0;
  std::uint64_t duplicate = 0;
  std::uint64_t malformed = 0;
  std::uint64_t rejected = 0;
  bool empty = false;  // there was nothing in it at all
  // Why the rest of the body was not read, as a sentence; empty: all was.
  std::string too_large_error;
  std::vector<StoredEvent> events;
};

// A body that is being read. It stays where it is, since its parts point into it.
struct BodyCursor {
  BodyCursor(std::string bytes, std::string_view node_name)
      : text(std::move(bytes)), node(node_name), splitter(text, line_bytes_max) {}

  BodyCursor(const BodyCursor&) = delete;
  BodyCursor& operator=(const BodyCursor&) = delete;

  const std::string text;
  const std::string node;
  JsonSplitter splitter;
  std::size_t lines = 0;  // documents, and lines in them, so far
  IngestResult result;    // the counts are of all parts; the events those that nobody took yet
};

// Understands everything that arrives at `POST /log` and `POST /ingest`; nothing in a body can make
// it fail. One thread at a time.
class Ingester {
 public:
  // Members of a cluster that are told apart. The next one takes the place of the one that has been
  // silent for longest, if that is a while; else it is refused.
  static constexpr std::size_t members_max = 16;
  static constexpr std::int64_t evict_after_us = 10'000'000;
  // Lines that are recognised when they come on a second way.
  static constexpr std::size_t cross_path_keys_max = 1 << 18;

  // Called with each element that was accepted, as it came.
  using AcceptedCallback =
      std::function<void(std::string_view element, std::string_view node, std::int64_t now_us)>;

  void on_accepted(AcceptedCallback callback) { on_accepted_ = std::move(callback); }

  // `encoding` is the header Content-Encoding, `node` the name of documents that bring none.
  std::unique_ptr<BodyCursor> open(std::string body,
                                   std::string_view encoding,
                                   std::string_view node);
  // Reads on for about so many lines; false when that was the last part.
  bool ingest_batch(BodyCursor& body, std::size_t lines, std::int64_t now_us);
  // The whole of it at once.
  IngestResult ingest_body(std::string_view body,
                           std::string_view encoding,
                           std::string_view node,
                           std::int64_t now_us);

  // Lines whose second half did not come. Call it now and then.
  std::vector<StoredEvent> flush(std::int64_t now_us);

  // The beginning of the last text that was malformed, for people.
  const std::string& last_malformed() const { return last_malformed_; }

 private:
  enum class Outcome : std::uint8_t { accepted, duplicate, malformed, rejected };

  std::unique_ptr<BodyCursor> open_gzip(std::string_view body, std::string_view node);
  void ingest_and_count(std::string_view element, BodyCursor& body, std::int64_t now_us);
  Outcome ingest_element(std::string_view element,
                         std::string_view node,
                         std::int64_t now_us,
                         std::vector<StoredEvent>& out);
  Outcome ingest_native(const boost::json::object& object,
                        std::string_view text,
                        std::int64_t now_us,
                        std::vector<StoredEvent>& out);
  Outcome ingest_document(LogDocument document, std::int64_t now_us, std::vector<StoredEvent>& out);
  Outcome ingest_lines(const LogDocument& document,
                       std::int64_t now_us,
                       std::vector<StoredEvent>& out);
  Outcome ingest_line(const LogDocument& document,
                      std::string_view line,
                      std::int64_t now_us,
                      std::vector<StoredEvent>& out);
  Outcome accept_event(StoredEvent event, std::int64_t now_us, std::vector<StoredEvent>& out);
  bool track_member(const std::string& name, std::int64_t now_us);
  void record_malformed(std::string_view text);

  AcceptedCallback on_accepted_;
  SeenEvents seen_events_;
  SeenDocuments seen_documents_;
  CrossPathDeduplicator cross_path_{cross_path_keys_max};
  LineReassembler reassembler_;
  std::size_t element_lines_ = 0;  // of the element that is being read
  HclogParser hclog_;
  std::map<std::string, std::int64_t, std::less<>>
      member_last_seen_us_;  // when each was heard last
  std::string last_malformed_;
};

}  // namespace graftd::viz::ingest
