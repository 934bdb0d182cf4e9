#pragma once

#include "viz/server/ingest/document.hpp"
#include "viz/server/ingest/duplicates.hpp"
#include "viz/server/ingest/event.hpp"
#include "viz/server/ingest/json_splitter.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Ingestion: converts the request bodies that vizor receives into StoredEvents (event.hpp), the
// form that the event log, the safety checker and the web UI work with.
//
// A body is a JSON array or a sequence of JSON objects, optionally compressed with gzip.
// JsonSplitter (json_splitter.hpp) splits it into elements, each of which is one of two things:
//
// * A native event, in graftd's own format (docs/reference/events.md). native.hpp parses it, and
//   event_description.hpp and fault_description.hpp describe it in English.
// * A document from a log collector, which wraps a line of some program's output (document.hpp).
//   Lines that Docker has split are rejoined first. The line may itself be a native event.
//   Otherwise log_event.hpp makes it an event of the type "log", which is shown but not
//   interpreted.
//
// Collectors retry, and the same line may arrive by several routes, so duplicates are dropped
// (duplicates.hpp): native events by their ID, and documents by a hash.
//
// All input is untrusted. A malformed element is counted and skipped without affecting the rest of
// the body. Every size and table has a limit, and a large body can be processed in batches so that
// it does not block the thread.
//
// The module does no I/O and reads no clock: `now_us` parameters are the current time in
// microseconds since the Unix epoch. Events leave in the order of arrival; viz/server/eventlog
// orders and stores them.

namespace graftd::viz::ingest {

// Maximum size of a request body for ingestion, which also limits its size after decompression.
inline constexpr std::size_t body_bytes_max = 64 << 20;
// Maximum size of one JSON element or line in a request body. A longer one counts as malformed.
inline constexpr std::size_t line_bytes_max = 1 << 20;
// Maximum number of documents plus log lines that are read from one request body; the rest is
// dropped. It bounds the work that a small body can cause.
inline constexpr std::size_t body_lines_max = 1 << 19;

// The outcome of ingesting one request body. Each element of the body (a native event or a log
// collector's document) is counted in exactly one of the four counters.
struct IngestResult {
  std::uint64_t accepted = 0;
  std::uint64_t duplicate = 0;
  std::uint64_t malformed = 0;
  std::uint64_t rejected = 0;  // Dropped because of the limit on nodes (Ingester::members_max).
  bool empty = false;          // The body was empty or contained only whitespace.
  // Fails with a message for the sender if a size limit cut off all or part of the body.
  std::expected<void, std::string> within_limits;
  std::vector<StoredEvent> events;  // The events created from the accepted elements.
};

// A request body and the progress of ingesting it. Ingester::open() creates one, and
// Ingester::ingest_batch() advances it. It cannot be copied or moved, because `splitter` points
// into `text`.
struct BodyCursor {
  // Creates a cursor at the start of `bytes`, a decompressed request body. A nonempty `node_name`
  // overrides the node name in the documents of log collectors.
  BodyCursor(std::string bytes, std::string_view node_name)
      : text(std::move(bytes)), node(node_name), splitter(text, line_bytes_max) {}

  BodyCursor(const BodyCursor&) = delete;
  BodyCursor& operator=(const BodyCursor&) = delete;

  const std::string text;  // The decompressed body.
  const std::string node;  // If not empty, overrides the node name in log documents.
  JsonSplitter splitter;
  std::size_t lines = 0;  // The number of documents plus log lines read so far.
  // The counters cover all batches so far. The caller may remove `result.events` between batches.
  IngestResult result;
};

// Converts the bodies of `POST /log` and `POST /ingest`, which hold graftd events or log
// collectors' documents, into StoredEvents and drops duplicates. Invalid input is counted in the
// result and never causes a failure. Not thread-safe.
class Ingester {
 public:
  // Maximum number of cluster members whose events are accepted. At the limit, a new member
  // replaces the one that has been silent longest, provided that it has been silent for
  // evict_after_us. Otherwise the new member's events are rejected.
  static constexpr std::size_t members_max = 16;
  // How long a member must be silent before a new one may take its slot when members_max is
  // reached.
  static constexpr std::int64_t evict_after_us = 10'000'000;
  // At least this many recent log lines are remembered, so that a line is dropped if it arrives
  // again by another route, such as both Filebeat and the Docker API.
  static constexpr std::size_t cross_path_keys_max = 1 << 18;

  // Receives the verbatim JSON text of an accepted element, the `node` that was passed with its
  // body, and the arrival time. The views are valid only during the call.
  using AcceptedCallback =
      std::function<void(std::string_view element, std::string_view node, std::int64_t now_us)>;

  // Sets a callback that runs synchronously for each accepted element of a body, for example to
  // persist it. Replaces any earlier callback.
  void on_accepted(AcceptedCallback callback) { on_accepted_ = std::move(callback); }

  // Prepares `body` for ingest_batch() and returns a cursor, which is never null. Decompresses the
  // body if `encoding` (the Content-Encoding header) or its first bytes indicate gzip; if that
  // fails, the cursor has no elements and its result reports the error. A nonempty `node` overrides
  // the node name in log documents, but not in graftd's own events.
  std::unique_ptr<BodyCursor> open(std::string body,
                                   std::string_view encoding,
                                   std::string_view node);
  // Ingests the next part of a request body and adds the outcome to `body.result`. `lines` is the
  // approximate batch size; each JSON document and each log line in it counts as one. `now_us` is
  // the arrival time. Returns true if the caller should call again, and false when the body is
  // finished.
  bool ingest_batch(BodyCursor& body, std::size_t lines, std::int64_t now_us);
  // Ingests a whole request body in one call and returns its events and counts. `encoding` is the
  // Content-Encoding header, and `now_us` the arrival time. A nonempty `node` overrides the node
  // name in log documents.
  IngestResult ingest_body(std::string_view body,
                           std::string_view encoding,
                           std::string_view node,
                           std::int64_t now_us);

  // Returns events for the long log lines that Docker split and whose remaining chunks have not
  // arrived within LineReassembler::timeout_us. Call it periodically.
  std::vector<StoredEvent> flush(std::int64_t now_us);

  // Returns the first 200 bytes of the most recent malformed element as valid UTF-8, or a
  // description of a bad gzip body, for diagnostics. Empty if there has been neither.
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
  // Records that the member `name` is active. Returns false if it is new and no slot is available.
  bool track_member(const std::string& name, std::int64_t now_us);
  void record_malformed(std::string_view text);

  AcceptedCallback on_accepted_;
  SeenEvents seen_events_;
  SeenDocuments seen_documents_;
  CrossPathDeduplicator cross_path_{cross_path_keys_max};
  LineReassembler reassembler_;
  std::size_t element_lines_ = 0;  // The documents plus log lines in the current element.
  // The arrival time of each member's latest event.
  std::map<std::string, std::int64_t, std::less<>> member_last_seen_us_;
  std::string last_malformed_;
};

}  // namespace graftd::viz::ingest
