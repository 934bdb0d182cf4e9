#include "net/api/watch.hpp"

#include "core/json_writer.hpp"
#include "net/api/key_value_json.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

constexpr Duration mark_min = std::chrono::milliseconds(100);

void append_event(std::string& out, const KeyEvent& event) {
  if (event.now) {
    append_cell(out, {event.key, *event.now}, false);
    out.pop_back();
  } else {
    out += '{';
    append_bytes(out, "key", event.key);
    out += ",\"deleted\":true";
  }
  if (event.before) {
    out += ",\"prev_kv\":";
    append_cell(out, {event.key, *event.before}, false);
  }
  out += '}';
}

// One message of the stream. Empty data is no event to a browser, but it remembers the id.
void append_message(std::string& out, const ApiForm& form, Revision revision, std::string data) {
  if (form.lines) {
    out += data.empty() ? "{\"revision\":" + std::to_string(revision.value) + "}" : data;
    out += '\n';
    return;
  }
  out += "id: " + std::to_string(revision.value) + "\n";
  out += data.empty() ? "\n" : "data: " + data + "\n\n";
}

// A watch from a future revision has not got further than the store.
Revision progress_of(const KeyEvents& batch, Revision current) {
  return std::min(batch.next.prev(), current);
}

}  // namespace

Reading read_watch(const Asked& asked) {
  const std::string* key = find_parameter(asked, "key");
  const std::string* prefix = find_parameter(asked, "prefix");
  if (key != nullptr && (prefix != nullptr || key->empty())) {
    return bad_request("watch either one key (?key=NAME) or a prefix (?prefix=TEXT)");
  }
  WatchRequest watch{.keys = key != nullptr ? only(*key)
                                            : beginning_with(prefix == nullptr ? "" : *prefix)};
  watch.at_once = true;
  watch.require_leader = true;
  watch.with_before = find_parameter(asked, "prev_kv") != nullptr;
  if (const std::string* since = find_parameter(asked, "start_revision");
      since != nullptr && !read_number(*since, watch.from.value)) {
    return bad_request("start_revision must be a revision number, 1 or more");
  }
  // A browser that comes back asks for the same again, and says what it has seen.
  if (const std::string* seen = asked.request.header("last-event-id")) {
    Revision revision;
    if (!read_number(*seen, revision.value, 0)) {
      return bad_request("Last-Event-ID must be the last revision that the client received");
    }
    watch.from = std::max(watch.from, revision.next());
  }
  if (const std::string* mark = find_parameter(asked, "progress_interval")) {
    const std::optional<Duration> between = parse_duration(*mark);
    if (!between || *between < mark_min || *between > asked.limits.timeout_max) {
      return bad_request("progress_interval must be a duration from 100ms to 1m, such as 10s");
    }
    asked.form.mark = *between;
  }
  asked.form.lines = wants_lines(asked.request);
  return watch;
}

HttpResponse begin_watched(const ApiTopic& topic, const KeyEvents& told, Revision current) {
  HttpResponse response;
  response.route = topic.number;
  response.headers.emplace_back("Content-Type",
                                topic.form.lines ? "application/x-ndjson" : "text/event-stream");
  response.headers.emplace_back("X-Graftd-Revision",
                                std::to_string(progress_of(told, current).value));
  response.body = render_events(topic.form, told, current);
  return response;
}

std::string render_events(const ApiForm& form, const KeyEvents& told, Revision current) {
  std::string out;
  auto event = told.events.begin();
  while (event != told.events.end()) {
    const Revision at = event->at;
    std::string data = "{\"revision\":" + std::to_string(at.value) + ",\"changes\":[";
    for (bool first = true; event != told.events.end() && event->at == at; ++event) {
      data += std::exchange(first, false) ? "" : ",";
      append_event(data, *event);
    }
    append_message(out, form, at, data + "]}");
  }
  if (told.events.empty()) {
    append_message(out, form, progress_of(told, current), "");
  }
  return out;
}

std::string render_end(const ApiForm& form, const HttpResponse& error) {
  std::string json = error.body;
  std::erase(json, '\n');
  return form.lines ? json + "\n" : "event: error\ndata: " + json + "\n\n";
}

}  // namespace graftd
