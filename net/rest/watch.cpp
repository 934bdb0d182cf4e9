#include "net/rest/watch.hpp"

#include "core/replica/base/errors.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/users.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace graftd::rest {

namespace {

constexpr Duration progress_interval_min = std::chrono::milliseconds(100);
constexpr std::size_t watch_chunk_bytes_max = 1 << 20;

std::string render_event(const kv::WatchEvent& event) {
  std::string out;
  if (event.current) {
    append_key_value(out, {event.key.str(), *event.current}, /*keys_only=*/false);
    out.pop_back();
  } else {
    out += '{';
    append_bytes_field(out, "key", event.key);
    out += ",\"deleted\":true";
  }
  if (event.previous) {
    out += ",\"prev_kv\":";
    append_key_value(out, {event.key.str(), *event.previous}, /*keys_only=*/false);
  }
  out += '}';
  return out;
}

constexpr service::EventEncoder event_encoder{service::EventEncoding::native, render_event};

// Returns the text before the first change in the message for `revision`.
std::string render_opening(const ResponseFormat& format, Revision revision) {
  return fmt::format("{}{{\"revision\":{},\"changes\":[",
                     format.ndjson ? "" : fmt::format("id: {}\ndata: ", revision.value),
                     revision.value);
}

// Returns the text after the last change in a message.
const net::SharedOutput& message_ending(const ResponseFormat& format) {
  static const net::SharedOutput ndjson = std::make_shared<const std::string>("]}\n");
  static const net::SharedOutput sse = std::make_shared<const std::string>("]}\n\n");
  return format.ndjson ? ndjson : sse;
}

}  // namespace

ParseResult parse_watch(const RouteRequest& input) {
  const std::string* key = find_parameter(input, "key");
  const std::string* prefix = find_parameter(input, "prefix");
  if (key != nullptr && (prefix != nullptr || key->empty())) {
    return reject("watch either one key (?key=NAME) or a prefix (?prefix=TEXT)");
  }
  kv::WatchRequest watch;
  if (key != nullptr) {
    watch.range = kv::single_key_range(*key);
  } else {
    watch.range = kv::prefix_range(prefix == nullptr ? "" : *prefix);
  }
  watch.prev_kv = is_enabled(input.query, "prev_kv");
  if (const std::string* start = find_parameter(input, "start_revision")) {
    watch.start_revision = {parse_number<std::uint64_t>(*start).value_or(0)};
    if (watch.start_revision == Revision{}) {
      return reject("start_revision must be a revision number, 1 or more");
    }
  }
  // A browser that reconnects repeats the original URL and reports the last ID that it received.
  if (const std::string* last_event_id = input.http_request.header("last-event-id")) {
    const auto revision = parse_number<std::uint64_t>(*last_event_id);
    if (!revision) {
      return reject("Last-Event-ID must be the last revision that the client received");
    }
    watch.start_revision = std::max(watch.start_revision, Revision{*revision}.next());
  }
  if (const std::string* interval_text = find_parameter(input, "progress_interval")) {
    const std::optional<Duration> interval = parse_duration_param(*interval_text);
    if (!interval || *interval < progress_interval_min || *interval > input.limits.timeout_max) {
      return reject("progress_interval must be a duration from 100ms to 1m, such as 10s");
    }
    input.format.progress_interval = *interval;
  }
  input.format.ndjson = accepts_ndjson(input.http_request);
  return watch;
}

http::Response render_watch_start(const RouteContext& route, Revision current) {
  http::Response response;
  response.route = route.id;
  response.headers.emplace_back("Content-Type",
                                route.format.ndjson ? "application/x-ndjson" : "text/event-stream");
  response.headers.emplace_back("X-Graftd-Revision", std::to_string(current.value));
  return response;
}

std::string render_watch_error(const ResponseFormat& format, const http::Response& error) {
  std::string json = error.body;
  std::erase(json, '\n');
  return format.ndjson ? json + "\n" : "event: error\ndata: " + json + "\n\n";
}

std::expected<void, kv::Error> WatchStream::try_start(
    const kv::WatchRequest& request,
    const std::shared_ptr<auth::AuthContext>& auth_context,
    const replica::ClientResponse& state,
    const std::string& op_id) {
  const auto step_if_alive = [weak = weak_from_this()] {
    const auto self = weak.lock();
    return self != nullptr && self->step();
  };
  watch_ = std::make_shared<service::WatchSet>(
      feed_, auth_context, account_, step_if_alive, auth::RequestOrigin{.op_id = op_id});
  auth_context->on_access_revoked([weak = weak_from_this()](const kv::Error& error) {
    if (const auto self = weak.lock()) {
      self->fail(error);
    }
  });
  return watch_->try_add(0,
                         {.range = request.range,
                          .start_revision = request.start_revision,
                          .prev_kv = request.prev_kv,
                          .allows_fragments = true,  // A message can span chunks.
                          .progress_interval = format_.progress_interval,
                          .reports_start = true},
                         state);
}

void WatchStream::next_chunk(http::ChunkWriter write_chunk) {
  write_chunk_ = std::move(write_chunk);
  watch_->run();
}

void WatchStream::fail(const kv::Error& error) {
  error_ = error;
  watch_->run();
}

bool WatchStream::step() {
  if (!write_chunk_) {
    return false;
  }
  if (!error_) {
    error_ = watch_->load_error();
  }
  if (error_) {
    const http::Response failure = render_failure(*error_);
    watch_->meter().on_error(failure.error.value());
    watch_->trace_failure(error_->reason());
    // An error cannot follow an incomplete message, so the client then sees only the end.
    const bool is_within_message =
        sent_ > 0 && sending_.events[sent_ - 1]->revision == sending_.events[sent_]->revision;
    write({.bytes = is_within_message ? "" : render_watch_error(format_, failure), .last = true});
    return false;
  }
  if (!sending_.events.empty()) {
    return send_events();
  }
  std::optional<service::WatchOutput> output = watch_->next(event_encoder);
  const bool has_events = output && !output->events.empty();
  if (output && output->error) {
    error_ = std::move(output->error);
  } else if (has_events) {
    sending_ = *std::move(output);
    send_events();
  } else if (feed_->options().leader_contact() == LeaderContact::lost) {
    error_ = replica::leader_lost_error();
  } else if (output) {
    send_progress(output->revision);
  } else {
    return false;
  }
  return true;
}

// Returns false if the next event waits for the disk.
bool WatchStream::send_events() {
  service::EncodedEvents& cache = feed_->encoded_events();
  const std::vector<service::SharedEvent>& events = sending_.events;
  const service::EventEncoding opening =
      format_.ndjson ? service::EventEncoding::ndjson_opening : service::EventEncoding::sse_opening;
  http::Chunk chunk;
  std::vector<net::SharedOutput>& parts = chunk.parts.shared;
  for (std::size_t bytes = 0; sent_ < events.size() && bytes < watch_chunk_bytes_max; ++sent_) {
    const kv::WatchEvent& event = *events[sent_];
    net::SharedOutput encoded = watch_->encode(sending_, sent_, event_encoder);
    if (encoded == nullptr) {
      break;
    }
    if (sent_ > 0 && events[sent_ - 1]->revision == event.revision) {
      parts.push_back(service::shared_comma());
    } else {
      parts.push_back(cache.get({.revision = event.revision, .encoding = opening},
                                account_->budget(),
                                [&] { return render_opening(format_, event.revision); }));
    }
    parts.push_back(std::move(encoded));
    bytes += parts.back()->size();
    if (sent_ + 1 == events.size() || events[sent_ + 1]->revision != event.revision) {
      parts.push_back(message_ending(format_));
    }
  }
  if (sent_ == events.size()) {
    sent_ = 0;
    sending_ = {};
    sending_charge_ = {};
  } else if (!sending_charge_) {
    sending_charge_ = watch_->charge_for(events);
  }
  if (parts.empty()) {
    return false;
  }
  write(std::move(chunk));
  return true;
}

// A browser dispatches no event for a message without data, but remembers its ID.
void WatchStream::send_progress(Revision revision) {
  write({.bytes = format_.ndjson ? fmt::format("{{\"revision\":{}}}\n", revision.value)
                                 : fmt::format("id: {}\n\n", revision.value)});
}

}  // namespace graftd::rest
