#include "viz/server/ingest/document.hpp"

#include "core/cluster/entry.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/timestamp.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ingest/json_splitter.hpp"
#include "viz/server/ingest/native.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <ranges>

namespace graftd::viz::ingest {

namespace {

namespace json = boost::json;

constexpr std::size_t container_id_digits = 64;
constexpr std::size_t short_id_digits = 12;
constexpr std::int64_t ns_per_ms = 1'000'000;

// Returns the first nonempty scalar at one of `paths` as text, or "" if there is none.
std::string first_scalar(const json::object& object,
                         std::initializer_list<std::string_view> paths) {
  for (const std::string_view path : paths) {
    std::string text = scalar_to_string(find_path(object, path));
    if (!text.empty()) {
      return text;
    }
  }
  return {};
}

bool is_container_id(std::string_view text) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  return text.size() == container_id_digits && std::all_of(text.begin(), text.end(), is_hex);
}

// Returns the container ID in a path such as ".../containers/<64 hex digits>/...-json.log", or ""
// if there is none.
std::string container_id_from_path(std::string_view path) {
  for (const auto segment : std::views::split(path, '/')) {
    if (is_container_id(std::string_view(segment))) {
      return {segment.begin(), segment.end()};
    }
  }
  return {};
}

std::string find_container_id(const json::object& object, const std::string& source) {
  std::string id = first_scalar(object, {"container.id", "docker.container_id", "container_id"});
  return id.empty() ? container_id_from_path(source) : id;
}

std::string find_node_name(const json::object& object,
                           const std::string& container,
                           std::string_view preset) {
  std::string node(preset);
  if (node.empty()) {
    node = first_scalar(object,
                        {"node",
                         "docker_container",
                         "container.name",
                         "container_name",
                         "kubernetes.pod.name",
                         "host.name"});
  }
  if (node.empty()) {
    node = container.substr(0, short_id_digits);
  }
  if (node.starts_with('/')) {
    node.erase(0, 1);
  }
  return node.empty() ? "unknown" : std::string(truncate_utf8(node, node_name_bytes_max));
}

// Returns the text of the log line, or "". Only strings qualify, because "log" and "event" are
// objects in newer document formats.
std::string find_log_line(const json::object& object) {
  for (const std::string_view path : {"message", "log", "event.original", "line"}) {
    const json::value* value = find_path(object, path);
    if (value != nullptr && value->is_string()) {
      return {value->get_string().data(), value->get_string().size()};
    }
  }
  return {};
}

// Some collectors parse the hclog line themselves and put its fields at the top level of the
// document or in a nested object. Returns those fields serialized as a line, or "" if there are
// none.
std::string find_decoded_line(const json::object& object) {
  if (object.contains("@message") || object.contains("@level")) {
    return json::serialize(object);
  }
  for (const std::string_view name : {"raft", "json", "hclog"}) {
    const json::object* inner = find_object(object, name);
    if (inner != nullptr && inner->contains("@message")) {
      return json::serialize(*inner);
    }
  }
  return {};
}

// Docker splits at byte 16,384. The size varies slightly, because both halves of a split UTF-8
// character are replaced.
bool is_chunk_sized(std::string_view text) { return text.size() >= 16370 && text.size() <= 16400; }

bool parses_as_object(std::string_view line) {
  json::monotonic_resource storage;
  const auto value = parse_json(line, &storage);
  return value && value->is_object();
}

// A cheap test that saves parsing most incomplete lines.
bool may_be_object(std::string_view line) { return line.starts_with('{') && line.ends_with('}'); }

bool is_object(std::string_view line) { return may_be_object(line) && parses_as_object(line); }

bool is_first_chunk(std::string_view line) {
  return is_chunk_sized(line) && line.starts_with('{') && !is_object(line);
}

}  // namespace

bool is_collector_key(std::string_view key) {
  constexpr std::array<std::string_view, 22> keys = {
      "@version",       "offset",      "source", "stream",     "index",
      "topic",          "prospector",  "beat",   "tags",       "docker_app",
      "docker_service", "input",       "agent",  "ecs",        "docker_container",
      "container",      "host",        "log",    "kubernetes", "docker",
      "container_name", "container_id"};
  return std::find(keys.begin(), keys.end(), key) != keys.end() || key.starts_with("k8s_");
}

std::optional<LogDocument> parse_log_document(const json::object& object, std::string_view node) {
  LogDocument document;
  document.message = find_log_line(object);
  if (document.message.empty()) {
    document.message = find_decoded_line(object);
  }
  if (document.message.empty()) {
    return std::nullopt;
  }
  document.source = first_scalar(object, {"source", "log.file.path"});
  document.container = find_container_id(object, document.source);
  document.node = find_node_name(object, document.container, node);
  if (document.container.empty()) {
    document.container = document.node;
  }
  document.stream = first_scalar(object, {"stream"});
  document.timestamp = first_scalar(object, {"@timestamp", "timestamp", "time"});
  document.time_ns = parse_timestamp(document.timestamp);
  document.offset = get_uint(find_path(object, "offset"));
  if (!document.offset) {
    document.offset = get_uint(find_path(object, "log.offset"));
  }
  return document;
}

std::optional<std::uint64_t> document_hash(const LogDocument& document) {
  // Without an offset, only a precise timestamp distinguishes two lines with the same text.
  const bool has_sub_ms_time = document.time_ns && *document.time_ns % ns_per_ms != 0;
  const bool line_has_time = document.message.contains("\"@timestamp\"");
  if (!document.offset && !has_sub_ms_time && !line_has_time) {
    return std::nullopt;
  }
  Digest hash = digest_of(document.node);
  hash = digest_of(document.source, hash);
  hash = digest_of(document.stream, hash);
  hash = digest_of(document.timestamp, hash);
  hash = digest_of(std::to_string(document.offset.value_or(0)), hash);
  return digest_of(document.message, hash).value;
}

IngestPath ingest_path_of(const LogDocument& document) {
  if (document.offset) {
    return IngestPath::file;
  }
  return document.source == "engine" ? IngestPath::docker : IngestPath::other;
}

std::optional<std::uint64_t> cross_path_key(const LogDocument& document) {
  if (!is_container_id(document.container) || !document.time_ns) {
    return std::nullopt;
  }
  Digest hash = digest_of(document.container);
  hash = digest_of(document.stream, hash);
  hash = digest_of(std::to_string(*document.time_ns / ns_per_ms), hash);
  return digest_of(clean_line(document.message), hash).value;
}

void LineReassembler::add(LogDocument document,
                          std::int64_t now_us,
                          std::vector<LogDocument>& out) {
  const Key key(document.container + document.source, document.stream, document.timestamp);
  const auto pending = pending_.find(key);
  const std::string_view line = clean_line(document.message);
  if (pending == pending_.end()) {
    if (!is_first_chunk(line) || document.timestamp.empty()) {
      out.push_back(std::move(document));
      return;
    }
    if (pending_.size() >= lines_max) {
      flush(now_us + timeout_us, out);
    }
    document.message = std::string(line);
    pending_.emplace(key, PendingLine{std::move(document), now_us});
    return;
  }
  if (is_object(line)) {
    out.push_back(std::move(pending->second.document));
    out.push_back(std::move(document));
    pending_.erase(pending);
    return;
  }
  const bool has_more = is_chunk_sized(line);
  std::string& joined = pending->second.document.message;
  joined += line;
  if (is_object(joined) || !has_more || joined.size() > line_bytes_max) {
    out.push_back(std::move(pending->second.document));
    pending_.erase(pending);
  }
}

void LineReassembler::flush(std::int64_t now_us, std::vector<LogDocument>& out) {
  for (auto pending = pending_.begin(); pending != pending_.end();) {
    if (now_us - pending->second.since_us < timeout_us) {
      ++pending;
      continue;
    }
    out.push_back(std::move(pending->second.document));
    pending = pending_.erase(pending);
  }
}

}  // namespace graftd::viz::ingest
