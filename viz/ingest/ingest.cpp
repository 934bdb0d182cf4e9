#include "viz/ingest/ingest.hpp"

#include "core/json_writer.hpp"
#include "viz/gzip.hpp"
#include "viz/ingest/log_event.hpp"
#include "viz/ingest/native.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

namespace graftd::viz {
namespace {

namespace json = boost::json;

constexpr std::size_t sample_bytes_max = 200;

bool is_blank(std::string_view body) {
  return body.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

}  // namespace

std::unique_ptr<OpenBody> Ingest::open(std::string body,
                                       std::string_view encoding,
                                       std::string_view node) {
  const bool is_packed =
      !body.empty() && (encoding.find("gzip") != std::string_view::npos || looks_like_gzip(body));
  auto opened =
      is_packed ? open_packed(body, node) : std::make_unique<OpenBody>(std::move(body), node);
  opened->intake.empty =
      is_blank(opened->text) && opened->intake.malformed == 0 && opened->intake.too_large.empty();
  return opened;
}

std::unique_ptr<OpenBody> Ingest::open_packed(std::string_view body, std::string_view node) {
  const std::size_t bytes_max = std::min(body_bytes_max, unpacked_bytes_max(body.size()));
  std::variant<std::string, BadGzip> read = read_gzip(body, bytes_max);
  if (std::string* text = std::get_if<std::string>(&read)) {
    return std::make_unique<OpenBody>(std::move(*text), node);
  }
  auto nothing = std::make_unique<OpenBody>("", node);
  if (std::get<BadGzip>(read) == BadGzip::too_large) {
    nothing->intake.too_large =
        "the " + std::to_string(body.size()) + " bytes of gzip expand to more than " +
        std::to_string(bytes_max) +
        " bytes, which is the limit; nothing was ingested, so send smaller batches";
  } else {
    nothing->intake.malformed = 1;
  }
  remember_malformed("a gzip body that is corrupt or too large");
  return nothing;
}

bool Ingest::read_on(OpenBody& body, std::size_t lines, std::int64_t now_us) {
  const std::size_t enough = body.lines + std::min(lines, body_lines_max);
  while (const std::optional<std::string_view> element = body.rest.next()) {
    if (body.lines >= body_lines_max) {
      body.intake.too_large =
          "vizor reads at most " + std::to_string(body_lines_max) +
          " documents and lines per request; the rest was dropped, so send smaller batches";
      return false;
    }
    take_next(*element, body, now_us);
    if (body.lines >= enough) {
      return true;
    }
  }
  return false;
}

Intake Ingest::take(std::string_view body,
                    std::string_view encoding,
                    std::string_view node,
                    std::int64_t now_us) {
  const std::unique_ptr<OpenBody> opened = open(std::string(body), encoding, node);
  while (read_on(*opened, body_lines_max, now_us)) {
  }
  return std::move(opened->intake);
}

void Ingest::take_next(std::string_view element, OpenBody& body, std::int64_t now_us) {
  Intake& in = body.intake;
  lines_ = 1;
  switch (take_element(element, body.node, now_us, in.events)) {
    case Outcome::accepted:
      ++in.accepted;
      if (accepted_) {
        accepted_(element, body.node, now_us);
      }
      break;
    case Outcome::duplicate:
      ++in.duplicate;
      break;
    case Outcome::malformed:
      ++in.malformed;
      remember_malformed(element);
      break;
    case Outcome::refused:
      ++in.refused;
      break;
  }
  body.lines += lines_;
}

Ingest::Outcome Ingest::take_element(std::string_view element,
                                     std::string_view node,
                                     std::int64_t now_us,
                                     std::vector<StoredEvent>& out) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(element, &storage);
  if (!value || !value->is_object()) {
    return Outcome::malformed;
  }
  const json::object& object = value->get_object();
  if (is_native(object)) {
    return take_native(object, element, now_us, out);
  }
  std::optional<LogDocument> document = read_log_document(object, node);
  return document ? take_document(std::move(*document), now_us, out) : Outcome::malformed;
}

Ingest::Outcome Ingest::take_native(const json::object& object,
                                    std::string_view text,
                                    std::int64_t now_us,
                                    std::vector<StoredEvent>& out) {
  std::optional<StoredEvent> event = read_native(object, text);
  if (!event) {
    return Outcome::malformed;
  }
  if (!seen_events_.insert(event->node, event->incarnation, event->seq)) {
    return Outcome::duplicate;
  }
  return admit(std::move(*event), now_us, out);
}

Ingest::Outcome Ingest::take_document(LogDocument document,
                                      std::int64_t now_us,
                                      std::vector<StoredEvent>& out) {
  const std::optional<std::uint64_t> hash = hash_of(document);
  if (hash && !seen_documents_.insert(document.container, *hash)) {
    return Outcome::duplicate;
  }
  std::vector<LogDocument> whole;
  partial_.take(std::move(document), now_us, whole);
  Outcome outcome = Outcome::accepted;
  for (const LogDocument& each : whole) {
    const std::optional<std::uint64_t> key = key_on_all_ways(each);
    const bool came = key && !seen_ways_.insert(*key, way_of(each));
    outcome = came ? Outcome::duplicate : take_lines(each, now_us, out);
  }
  return outcome;
}

// Of several lines, one that is new counts for all.
Ingest::Outcome Ingest::take_lines(const LogDocument& document,
                                   std::int64_t now_us,
                                   std::vector<StoredEvent>& out) {
  const std::vector<std::string_view> lines = repaired_lines(document.message);
  lines_ += lines.size();
  bool accepted = lines.empty();
  Outcome outcome = Outcome::accepted;
  for (const std::string_view line : lines) {
    outcome = take_line(document, line, now_us, out);
    accepted = accepted || outcome == Outcome::accepted;
  }
  return accepted ? Outcome::accepted : outcome;
}

Ingest::Outcome Ingest::take_line(const LogDocument& document,
                                  std::string_view line,
                                  std::int64_t now_us,
                                  std::vector<StoredEvent>& out) {
  if (!line.starts_with('{')) {
    return admit(event_of_text(document, line), now_us, out);
  }
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(line, &storage);
  if (!value || !value->is_object()) {
    return admit(event_of_text(document, line), now_us, out);
  }
  const json::object& object = value->get_object();
  if (is_native(object)) {
    return take_native(object, line, now_us, out);
  }
  return admit(event_of_object(document, object, line, hclog_), now_us, out);
}

Ingest::Outcome Ingest::admit(StoredEvent event,
                              std::int64_t now_us,
                              std::vector<StoredEvent>& out) {
  if (event.of_member && !note_member(event.node, now_us)) {
    return Outcome::refused;
  }
  event.arrived_us = now_us;
  if (event.time_ns == 0) {
    event.time_ns = now_us * 1000;
    event.at_us = now_us;
  }
  out.push_back(std::move(event));
  return Outcome::accepted;
}

// Anybody may invent names: they do not keep the real ones out for long.
bool Ingest::note_member(const std::string& name, std::int64_t now_us) {
  if (const auto known = members_.find(name); known != members_.end()) {
    known->second = now_us;
    return true;
  }
  if (members_.size() >= members_max) {
    const auto silent =
        std::ranges::min_element(members_, {}, [](const auto& member) { return member.second; });
    if (now_us - silent->second < gives_way_after_us) {
      return false;
    }
    members_.erase(silent);
  }
  members_.emplace(name, now_us);
  return true;
}

std::vector<StoredEvent> Ingest::flush(std::int64_t now_us) {
  std::vector<LogDocument> whole;
  partial_.flush(now_us, whole);
  std::vector<StoredEvent> events;
  for (const LogDocument& document : whole) {
    take_lines(document, now_us, events);
  }
  return events;
}

void Ingest::remember_malformed(std::string_view text) {
  last_malformed_ = valid_utf8(prefix_of(text, sample_bytes_max));
}

}  // namespace graftd::viz
