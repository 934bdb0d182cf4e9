#include "net/rest/inspection.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "core/time/time_format.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/json_text.hpp"
#include "net/encoding/json_value.hpp"
#include "net/rest/key_value_json.hpp"
#include "net/rest/keys.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::rest {

namespace {

namespace json = boost::json;

constexpr std::uint64_t inspection_limit_default = 100;
constexpr std::uint64_t inspection_limit_max = 10'000;

// A key or a prefix that is too long for a URL is sent as the body, and its parameter is empty.
const std::string* find_name(const RouteRequest& input, std::string_view parameter) {
  const std::string* name = find_parameter(input, parameter);
  return name != nullptr && name->empty() ? &input.http_request.body : name;
}

ParseResult parse_inspection(const RouteRequest& input, kv::RangeRequest request) {
  request.limit = inspection_limit_default;
  if (auto applied = apply_read_options(input, request); !applied) {
    return std::unexpected(std::move(applied.error()));
  }
  if (const std::string* skip = find_parameter(input, "skip")) {
    const auto skipped = parse_number<std::uint64_t>(*skip);
    if (!skipped) {
      return reject("skip must be a number, 0 or more");
    }
    request.skipped = *skipped;
  }
  request.limit = std::min(request.limit, inspection_limit_max);
  return with_consistency(input, std::move(request));
}

// Like a range, a history holds many keys and values, so it is written without a JSON tree.
void append_change(std::string& out, const RouteContext& route, const kv::WatchEvent& event) {
  const kv::KeyMetadata metadata = event.current ? event.current->metadata : kv::KeyMetadata{};
  const std::size_t value_bytes = event.current ? event.current->value.size() : 0;
  out += '{';
  append_change_fields(out,
                       {.key = event.key,
                        .revision = event.revision,
                        .metadata = metadata,
                        .deleted = !event.current,
                        .stamp = event.stamp},
                       value_bytes,
                       route.sees_everything);
  if (event.current && !route.format.keys_only) {
    out += ',';
    append_bytes_field(out, "value", event.current->value.view());
  }
  out += '}';
}

// Encodes `bytes` as append_bytes_field() does.
void add_bytes(json::object& object, const std::string& name, std::string_view bytes) {
  if (is_text(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_base64"] = net::encode_base64(bytes);
  }
}

json::object prefix_usage_json(const kv::PrefixUsage& usage) {
  json::object object;
  add_bytes(object, "prefix", usage.prefix);
  object["keys"] = usage.keys;
  object["live_bytes"] = usage.live_bytes;
  object["history_bytes"] = usage.history_bytes;
  if (usage.memory_bytes > 0) {
    object["memory_bytes"] = usage.memory_bytes;
  }
  if (usage.is_group) {
    object["group"] = true;
  }
  return object;
}

void add_client(json::object& object, const net::ClientName& client) {
  object["user"] = client.user;
  object["address"] = client.address;
  object["user_agent"] = client.user_agent;
}

json::array loads_json(const net::LoadTable& table) {
  json::array loads;
  for (const net::LoadTable::Entry& entry : table.heaviest()) {
    json::object load{{"requests", entry.load.requests},
                      {"bytes", entry.load.bytes},
                      {"time_us", entry.load.time.count()},
                      {"watches", entry.load.watches},
                      {"watch_lag", entry.load.watch_lag},
                      {"watch_stall_us", entry.load.watch_stall.count()},
                      {"leases", entry.load.leases}};
    if (entry.client) {
      add_client(load, *entry.client);
    }
    if (const auto prefix = entry.client ? entry.main_prefix() : entry.name) {
      add_bytes(load, "prefix", *prefix);
    }
    loads.push_back(std::move(load));
  }
  return loads;
}

json::object slow_request_json(const net::Activity::SlowRequest& slow) {
  const net::RequestRecord& record = slow.record;
  json::object object;
  add_bytes(object, "key", record.key);
  add_bytes(object, "range_end", record.range_end);
  object["time"] = format_rfc3339_us(slow.ended_at);
  object["method"] = record.method;
  add_client(object, *record.client);
  object["request_bytes"] = record.request_bytes;
  object["response_bytes"] = record.response_bytes;
  object["took_us"] = record.stages.total().count();
  for (std::size_t stage = 0; stage < stage_names.size(); ++stage) {
    object[fmt::format("{}_us", stage_names[stage])] = record.stages.times[stage].count();
  }
  return object;
}

json::object client_error_json(const net::ErrorTable::Entry& entry) {
  json::object object{{"code", entry.error.code},
                      {"count", entry.count()},
                      {"message", entry.error.message},
                      {"request", entry.request}};
  add_client(object, *entry.client);
  return object;
}

}  // namespace

ParseResult parse_history(const RouteRequest& input) {
  const std::string* key = find_name(input, "key");
  const std::string* prefix = find_name(input, "prefix");
  if ((key == nullptr) == (prefix == nullptr) || (key != nullptr && key->empty())) {
    return reject("give either key=KEY or prefix=TEXT; an empty prefix= selects all keys");
  }
  const kv::RangeMode mode =
      is_enabled(input.query, "deletes") ? kv::RangeMode::deletions : kv::RangeMode::changes;
  kv::RangeRequest request{
      .range = key != nullptr ? kv::single_key_range(*key) : kv::prefix_range(*prefix),
      .mode = mode};
  return parse_inspection(input, std::move(request));
}

ParseResult parse_usage(const RouteRequest& input) {
  const std::string* prefix = find_name(input, "prefix");
  const kv::RangeMode mode = find_parameter(input, "skip") == nullptr
                                 ? kv::RangeMode::usage
                                 : kv::RangeMode::usage_by_name;
  return parse_inspection(
      input, {.range = kv::prefix_range(prefix == nullptr ? "" : *prefix), .mode = mode});
}

void append_change_fields(std::string& out,
                          const kv::VersionHeader& change,
                          std::uint64_t value_bytes,
                          bool with_author) {
  append_bytes_field(out, "key", change.key);
  append_field(out, "revision", change.revision.value);
  append_field(out, "type", change.deleted ? "delete" : "put");
  if (change.stamp.is_known()) {
    append_field(out, "time", format_rfc3339_us(change.stamp.time));
  }
  if (const SharedAuthor& author = change.stamp.author; author && author->is_lease_expiry) {
    out += ",\"lease_expired\":true";
  } else if (author && with_author) {
    append_field(out, "user", author->user);
    append_field(out, "address", author->address);
  }
  if (!change.deleted) {
    append_field(out, "version", change.metadata.version);
    append_field(out, "size", value_bytes);
    if (change.metadata.lease != LeaseId{}) {
      append_field(out, "lease", change.metadata.lease.value);
    }
  }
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
  json::object body = prefix_usage_json(usage.total);
  body["segment_count"] = usage.segments;
  json::array& segments = body["segments"].emplace_array();
  for (const kv::PrefixUsage& segment : usage.largest) {
    segments.push_back(prefix_usage_json(segment));
  }
  return net::to_json_text(std::move(body));
}

std::string top_json(const net::Activity::Summary& summary) {
  return net::to_json_text(
      {{"clients", loads_json(summary.tables.clients)},
       {"prefixes", loads_json(summary.tables.prefixes)},
       {"errors", net::to_json_array(summary.errors, client_error_json)},
       {"slow_requests", net::to_json_array(summary.slow_requests, slow_request_json)}});
}

}  // namespace graftd::rest
