#include "net/rest/inspection.hpp"

#include "core/json_writer.hpp"
#include "core/time_format.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/keys.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace graftd::rest {

namespace {

constexpr std::uint64_t inspection_limit_default = 100;
constexpr std::uint64_t inspection_limit_max = 10'000;

ParseResult parse_inspection(const RouteRequest& input, kv::RangeRequest request) {
  request.limit = inspection_limit_default;
  if (auto error = parse_read_options(input, request)) {
    return *std::move(error);
  }
  if (const std::string* skip = find_parameter(input, "skip");
      skip != nullptr && !parse_number(*skip, request.skipped, 0)) {
    return http::bad_request("skip must be a number, 0 or more");
  }
  request.limit = std::min(request.limit, inspection_limit_max);
  return with_consistency(input, std::move(request));
}

void append_microseconds(std::string& out, std::string_view name, Duration time) {
  append_field(out, fmt::format("{}_us", name), static_cast<std::uint64_t>(time.count()));
}

void append_change(std::string& out, const RouteContext& route, const kv::WatchEvent& event) {
  out += '{';
  append_bytes_field(out, "key", event.key);
  append_field(out, "revision", event.revision.value);
  append_field(out, "type", event.current ? "put" : "delete");
  if (event.stamp.is_known()) {
    append_field(out, "time", format_rfc3339_us(event.stamp.time));
  }
  if (const SharedAuthor& author = event.stamp.author; author && author->is_lease_expiry) {
    out += ",\"lease_expired\":true";
  } else if (author && route.sees_everything) {
    append_field(out, "user", author->user);
    append_field(out, "address", author->address);
  }
  if (event.current) {
    append_field(out, "version", event.current->metadata.version);
    append_field(out, "size", event.current->value.size());
    if (event.current->metadata.lease != LeaseId{}) {
      append_field(out, "lease", event.current->metadata.lease.value);
    }
    if (!route.format.keys_only) {
      append_bytes_field(out += ',', "value", event.current->value);
    }
  }
  out += '}';
}

// Leaves the object open.
void append_usage(std::string& out, const kv::PrefixUsage& usage) {
  append_bytes_field(out += '{', "prefix", usage.prefix);
  append_field(out, "keys", usage.keys);
  append_field(out, "live_bytes", usage.live_bytes);
  append_field(out, "history_bytes", usage.history_bytes);
}

void append_client(std::string& out, const net::ClientName& client) {
  append_field(out, "user", client.user);
  append_field(out, "address", client.address);
  append_field(out, "user_agent", client.user_agent);
}

void append_loads(std::string& out, const net::LoadTable& table) {
  append_list(out, table.heaviest(), [&](const net::LoadTable::Entry& entry) {
    out += fmt::format("{{\"requests\":{}", entry.load.requests);
    append_field(out, "bytes", entry.load.bytes);
    append_microseconds(out, "time", entry.load.time);
    append_field(out, "watches", entry.load.watches);
    append_field(out, "watch_lag", entry.load.watch_lag);
    append_microseconds(out, "watch_stall", entry.load.watch_stall);
    append_field(out, "leases", entry.load.leases);
    if (entry.client) {
      append_client(out, *entry.client);
    }
    if (const auto prefix = entry.client ? entry.main_prefix() : entry.name) {
      append_bytes_field(out += ',', "prefix", *prefix);
    }
    out += '}';
  });
}

void append_slow_request(std::string& out, const net::Activity::SlowRequest& slow) {
  const net::RequestRecord& record = slow.record;
  append_bytes_field(out += '{', "key", record.key);
  append_bytes_field(out += ',', "range_end", record.range_end);
  append_field(out, "time", format_rfc3339_us(slow.ended_at));
  append_field(out, "method", record.method);
  append_client(out, *record.client);
  append_field(out, "request_bytes", record.request_bytes);
  append_field(out, "response_bytes", record.response_bytes);
  append_microseconds(out, "took", record.stages.total());
  for (std::size_t stage = 0; stage < stage_names.size(); ++stage) {
    append_microseconds(out, stage_names[stage], record.stages.times[stage]);
  }
  out += '}';
}

}  // namespace

ParseResult parse_history(const RouteRequest& input) {
  const std::string* key = find_parameter(input, "key");
  const std::string* prefix = find_parameter(input, "prefix");
  if ((key == nullptr) == (prefix == nullptr) || (key != nullptr && key->empty())) {
    return http::bad_request(
        "give either key=KEY or prefix=TEXT; an empty prefix= selects all keys");
  }
  kv::RangeRequest request{
      .range = key != nullptr ? kv::single_key_range(*key) : kv::prefix_range(*prefix),
      .mode = find_parameter(input, "deletes") == nullptr ? kv::RangeMode::changes
                                                          : kv::RangeMode::deletions};
  return parse_inspection(input, std::move(request));
}

ParseResult parse_usage(const RouteRequest& input) {
  const std::string* prefix = find_parameter(input, "prefix");
  return parse_inspection(
      input,
      {.range = kv::prefix_range(prefix == nullptr ? "" : *prefix),
       .mode = find_parameter(input, "skip") == nullptr ? kv::RangeMode::usage
                                                        : kv::RangeMode::usage_by_name});
}

std::string history_json(const RouteContext& route, const kv::Changes& changes) {
  std::string out = "{\"changes\":[";
  append_list(
      out, changes.events, [&](const kv::WatchEvent& event) { append_change(out, route, event); });
  out += ']';
  if (changes.next_revision != Revision{}) {
    out += fmt::format(
        R"(,"next":{{"revision":{},"skip":{}}})", changes.next_revision.value, changes.skipped);
  }
  return out + "}";
}

std::string usage_json(const kv::Usage& usage) {
  std::string out;
  append_usage(out, usage.total);
  append_field(out, "segment_count", usage.segments);
  out += ",\"segments\":[";
  append_list(out, usage.largest, [&](const kv::PrefixUsage& segment) {
    append_usage(out, segment);
    out += '}';
  });
  return out + "]}";
}

std::string top_json(const net::Activity::Summary& summary) {
  std::string out = "{\"clients\":[";
  append_loads(out, summary.tables.clients);
  out += "],\"prefixes\":[";
  append_loads(out, summary.tables.prefixes);
  out += "],\"slow_requests\":[";
  append_list(
      out, summary.slow_requests, [&](const auto& slow) { append_slow_request(out, slow); });
  return out + "]}";
}

}  // namespace graftd::rest
