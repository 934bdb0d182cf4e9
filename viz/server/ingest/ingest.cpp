#include "viz/server/ingest/ingest.hpp"

#include "core/text/json_writer.hpp"
#include "viz/gzip.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ingest/log_event.hpp"
#include "viz/server/ingest/native.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <expected>
#include <optional>
#include <utility>

namespace graftd::viz::ingest {
namespace {

namespace json = boost::json;

constexpr std::size_t sample_bytes_max = 200;

bool is_blank(std::string_view body) {
  return body.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

}  // namespace

std::unique_ptr<BodyCursor> Ingester::open(std::string body,
                                           std::string_view encoding,
                                           std::string_view node) {
  const bool is_gzip = !body.empty() && (encoding.contains("gzip") || looks_like_gzip(body));
  auto cursor =
      is_gzip ? open_gzip(body, node) : std::make_unique<BodyCursor>(std::move(body), node);
  cursor->result.empty = is_blank(cursor->text) && cursor->result.malformed == 0 &&
                         cursor->result.within_limits.has_value();
  return cursor;
}

std::unique_ptr<BodyCursor> Ingester::open_gzip(std::string_view body, std::string_view node) {
  const std::size_t bytes_max = std::min(body_bytes_max, decompressed_bytes_max(body.size()));
  std::expected<std::string, GzipError> decompressed = decompress_gzip(body, bytes_max);
  if (decompressed) {
    return std::make_unique<BodyCursor>(*std::move(decompressed), node);
  }
  auto empty_body = std::make_unique<BodyCursor>("", node);
  if (decompressed.error() == GzipError::too_large) {
    empty_body->result.within_limits = std::unexpected(fmt::format(
        "the {} bytes of gzip expand to more than {} bytes, which is the limit; nothing was "
        "ingested, so send smaller batches",
        body.size(),
        bytes_max));
  } else {
    empty_body->result.malformed = 1;
  }
  record_malformed("a gzip body that is corrupt or too large");
  return empty_body;
}

bool Ingester::ingest_batch(BodyCursor& body, std::size_t lines, std::int64_t now_us) {
  const std::size_t line_limit = body.lines + std::min(lines, body_lines_max);
  while (const std::optional<std::string_view> element = body.splitter.next()) {
    if (body.lines >= body_lines_max) {
      body.result.within_limits = std::unexpected(fmt::format(
          "vizor reads at most {} documents and lines per request; the rest was dropped, so send "
          "smaller batches",
          body_lines_max));
      return false;
    }
    ingest_and_count(*element, body, now_us);
    if (body.lines >= line_limit) {
      return true;
    }
  }
  return false;
}

IngestResult Ingester::ingest_body(std::string_view body,
                                   std::string_view encoding,
                                   std::string_view node,
                                   std::int64_t now_us) {
  const std::unique_ptr<BodyCursor> cursor = open(std::string(body), encoding, node);
  while (ingest_batch(*cursor, body_lines_max, now_us)) {
  }
  return std::move(cursor->result);
}

void Ingester::ingest_and_count(std::string_view element, BodyCursor& body, std::int64_t now_us) {
  IngestResult& result = body.result;
  element_lines_ = 1;
  switch (ingest_element(element, body.node, now_us, result.events)) {
    case Outcome::accepted:
      ++result.accepted;
      if (on_accepted_) {
        on_accepted_(element, body.node, now_us);
      }
      break;
    case Outcome::duplicate:
      ++result.duplicate;
      break;
    case Outcome::malformed:
      ++result.malformed;
      record_malformed(element);
      break;
    case Outcome::rejected:
      ++result.rejected;
      break;
  }
  body.lines += element_lines_;
}

Ingester::Outcome Ingester::ingest_element(std::string_view element,
                                           std::string_view node,
                                           std::int64_t now_us,
                                           std::vector<StoredEvent>& out) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(element, &storage);
  if (!value || !value->is_object()) {
    return Outcome::malformed;
  }
  const json::object& object = value->get_object();
  if (is_native_event(object)) {
    return ingest_native(object, element, now_us, out);
  }
  std::optional<LogDocument> document = parse_log_document(object, node);
  return document ? ingest_document(std::move(*document), now_us, out) : Outcome::malformed;
}

Ingester::Outcome Ingester::ingest_native(const json::object& object,
                                          std::string_view text,
                                          std::int64_t now_us,
                                          std::vector<StoredEvent>& out) {
  std::optional<StoredEvent> event = parse_native_event(object, text);
  if (!event) {
    return Outcome::malformed;
  }
  if (!seen_events_.insert(event->node, event->incarnation, event->seq, event->is_excerpt)) {
    return Outcome::duplicate;
  }
  return accept_event(std::move(*event), now_us, out);
}

Ingester::Outcome Ingester::ingest_document(LogDocument document,
                                            std::int64_t now_us,
                                            std::vector<StoredEvent>& out) {
  const std::optional<std::uint64_t> hash = document_hash(document);
  if (hash && !seen_documents_.insert(document.container, *hash)) {
    return Outcome::duplicate;
  }
  std::vector<LogDocument> complete;
  reassembler_.add(std::move(document), now_us, complete);
  Outcome outcome = Outcome::accepted;
  for (const LogDocument& joined : complete) {
    const std::optional<std::uint64_t> key = cross_path_key(joined);
    const bool is_duplicate = key && !cross_path_.insert(*key, ingest_path_of(joined));
    outcome = is_duplicate ? Outcome::duplicate : ingest_lines(joined, now_us, out);
  }
  return outcome;
}

// A document may contain several lines. It counts as accepted if at least one of them is.
Ingester::Outcome Ingester::ingest_lines(const LogDocument& document,
                                         std::int64_t now_us,
                                         std::vector<StoredEvent>& out) {
  const std::vector<std::string_view> lines = split_joined_lines(document.message);
  element_lines_ += lines.size();
  bool accepted = lines.empty();
  Outcome outcome = Outcome::accepted;
  for (const std::string_view line : lines) {
    outcome = ingest_line(document, line, now_us, out);
    accepted = accepted || outcome == Outcome::accepted;
  }
  return accepted ? Outcome::accepted : outcome;
}

Ingester::Outcome Ingester::ingest_line(const LogDocument& document,
                                        std::string_view line,
                                        std::int64_t now_us,
                                        std::vector<StoredEvent>& out) {
  if (!line.starts_with('{')) {
    return accept_event(event_from_text_line(document, line), now_us, out);
  }
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(line, &storage);
  if (!value || !value->is_object()) {
    return accept_event(event_from_text_line(document, line), now_us, out);
  }
  const json::object& object = value->get_object();
  if (is_native_event(object)) {
    return ingest_native(object, line, now_us, out);
  }
  return accept_event(event_from_json_line(document, object, line), now_us, out);
}

Ingester::Outcome Ingester::accept_event(StoredEvent event,
                                         std::int64_t now_us,
                                         std::vector<StoredEvent>& out) {
  if (event.from_member && !track_member(event.node, now_us)) {
    return Outcome::rejected;
  }
  event.arrived_us = now_us;
  if (event.time_ns == 0) {
    event.time_ns = now_us * 1000;
    event.wall_us = now_us;
  }
  out.push_back(std::move(event));
  return Outcome::accepted;
}

// Any sender can invent node names. Evicting silent members keeps such names from locking out the
// real ones for long.
bool Ingester::track_member(const std::string& name, std::int64_t now_us) {
  if (const auto found = member_last_seen_us_.find(name); found != member_last_seen_us_.end()) {
    found->second = now_us;
    return true;
  }
  if (member_last_seen_us_.size() >= members_max) {
    const auto oldest = std::ranges::min_element(
        member_last_seen_us_, {}, [](const auto& member) { return member.second; });
    if (now_us - oldest->second < evict_after_us) {
      return false;
    }
    member_last_seen_us_.erase(oldest);
  }
  member_last_seen_us_.emplace(name, now_us);
  return true;
}

std::vector<StoredEvent> Ingester::flush(std::int64_t now_us) {
  std::vector<LogDocument> complete;
  reassembler_.flush(now_us, complete);
  std::vector<StoredEvent> events;
  for (const LogDocument& document : complete) {
    ingest_lines(document, now_us, events);
  }
  return events;
}

void Ingester::record_malformed(std::string_view text) {
  last_malformed_ = to_valid_utf8(truncate_utf8(text, sample_bytes_max));
}

}  // namespace graftd::viz::ingest
