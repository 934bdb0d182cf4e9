#include "net/api/watch.hpp"

#include "core/json_writer.hpp"
#include "net/api/key_value_json.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace graftd::api {

namespace {

constexpr Duration progress_interval_min = std::chrono::milliseconds(100);

void append_event(std::string& out, const kv::WatchEvent& event) {
  if (event.current) {
    append_key_value(out, {event.key, *event.current}, false);
    out.pop_back();
  } else {
    out += '{';
    append_bytes_field(out, "key", event.key);
    out += ",\"deleted\":true";
  }
  if (event.previous) {
    out += ",\"prev_kv\":";
    append_key_value(out, {event.key, *event.previous}, false);
  }
  out += '}';
}

// Appends one message of the stream; empty `data` makes it a progress notification. A browser
// dispatches no event for such a message, but remembers its ID.
void append_message(std::string& out,
                    const ResponseFormat& format,
                    Revision revision,
                    std::string data) {
  if (format.ndjson) {
    out += data.empty() ? "{\"revision\":" + std::to_string(revision.value) + "}" : data;
    out += '\n';
    return;
  }
  out += fmt::format("id: {}\n", revision.value);
  out += data.empty() ? "\n" : fmt::format("data: {}\n\n", data);
}

// Returns the revision up to which all changes have been sent. It is capped at `current`, because a
// watch may start at a future revision.
Revision progress_revision(const kv::WatchBatch& batch, Revision current) {
  return std::min(batch.next_revision.prev(), current);
}

}  // namespace

ParseResult parse_watch(const RouteRequest& input) {
  const std::string* key = find_parameter(input, "key");
  const std::string* prefix = find_parameter(input, "prefix");
  if (key != nullptr && (prefix != nullptr || key->empty())) {
    return http::bad_request("watch either one key (?key=NAME) or a prefix (?prefix=TEXT)");
  }
  kv::WatchRequest watch{.range = key != nullptr
                                      ? kv::single_key_range(*key)
                                      : kv::prefix_range(prefix == nullptr ? "" : *prefix)};
  watch.respond_immediately = true;
  watch.require_leader = true;
  watch.prev_kv = find_parameter(input, "prev_kv") != nullptr;
  if (const std::string* start = find_parameter(input, "start_revision");
      start != nullptr && !parse_number(*start, watch.start_revision.value)) {
    return http::bad_request("start_revision must be a revision number, 1 or more");
  }
  // A browser that reconnects repeats the original URL and reports the last ID that it received.
  if (const std::string* last_event_id = input.http_request.header("last-event-id")) {
    Revision revision;
    if (!parse_number(*last_event_id, revision.value, 0)) {
      return http::bad_request("Last-Event-ID must be the last revision that the client received");
    }
    watch.start_revision = std::max(watch.start_revision, revision.next());
  }
  if (const std::string* interval_text = find_parameter(input, "progress_interval")) {
    const std::optional<Duration> interval = parse_duration_param(*interval_text);
    if (!interval || *interval < progress_interval_min || *interval > input.limits.timeout_max) {
      return http::bad_request(
          "progress_interval must be a duration from 100ms to 1m, such as 10s");
    }
    input.format.progress_interval = *interval;
  }
  input.format.ndjson = accepts_ndjson(input.http_request);
  return watch;
}

http::Response render_watch_start(const RouteContext& route,
                                  const kv::WatchBatch& batch,
                                  Revision current) {
  http::Response response;
  response.route = route.id;
  response.headers.emplace_back("Content-Type",
                                route.format.ndjson ? "application/x-ndjson" : "text/event-stream");
  response.headers.emplace_back("X-Graftd-Revision",
                                std::to_string(progress_revision(batch, current).value));
  response.body = render_watch_events(route.format, batch, current);
  return response;
}

std::string render_watch_events(const ResponseFormat& format,
                                const kv::WatchBatch& batch,
                                Revision current) {
  std::string out;
  auto event = batch.events.begin();
  while (event != batch.events.end()) {
    const Revision revision = event->revision;
    std::string data = "{\"revision\":" + std::to_string(revision.value) + ",\"changes\":[";
    for (bool first = true; event != batch.events.end() && event->revision == revision; ++event) {
      data += std::exchange(first, false) ? "" : ",";
      append_event(data, *event);
    }
    append_message(out, format, revision, data + "]}");
  }
  if (batch.events.empty()) {
    append_message(out, format, progress_revision(batch, current), "");
  }
  return out;
}

std::string render_watch_error(const ResponseFormat& format, const http::Response& error) {
  std::string json = error.body;
  std::erase(json, '\n');
  return format.ndjson ? json + "\n" : "event: error\ndata: " + json + "\n\n";
}

}  // namespace graftd::api
