#include "cmd/migrate/etcd_source.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <stdexcept>
#include <string_view>
#include <thread>
#include <utility>

namespace graftd::migrate {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(1);
constexpr Duration retry_delay = std::chrono::milliseconds(100);
// A watch is restarted after this much silence. etcd sends progress notifications only every ten
// minutes, so a dead connection looks like an idle one.
constexpr Duration watch_idle_timeout = std::chrono::seconds(3);
// etcd counts all remaining keys for every page, so small pages make a large copy quadratic.
constexpr std::size_t page_keys_max = 2000;
constexpr std::size_t page_bytes_target = std::size_t{8} << 20;
constexpr std::size_t response_bytes_max = std::size_t{256} << 20;
constexpr int code_out_of_range = 11;  // gRPC OUT_OF_RANGE: a compacted or future revision.

const json::object& object_field(const json::object& object, std::string_view name) {
  static const json::object empty;
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_object() ? found->get_object() : empty;
}

const json::array& array_field(const json::object& object, std::string_view name) {
  static const json::array empty;
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_array() ? found->get_array() : empty;
}

std::string string_field(const json::object& object, std::string_view name) {
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

bool bool_field(const json::object& object, std::string_view name) {
  const json::value* found = object.if_contains(name);
  return found != nullptr && found->is_bool() && found->get_bool();
}

// Accepts a number or a decimal string. Returns 0 for a missing field, because the gateway omits
// zero values.
std::int64_t int_field(const json::object& object, std::string_view name) {
  const json::value* found = object.if_contains(name);
  if (found != nullptr && found->is_int64()) {
    return found->get_int64();
  }
  const std::string text = string_field(object, name);
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

KeyValue parse_key_value(const json::object& object) {
  const std::string lease = string_field(object, "lease");
  return {string_field(object, "key"), string_field(object, "value"), lease == "0" ? "" : lease};
}

json::object parse_object(std::string_view text) {
  boost::system::error_code ec;
  json::value parsed = json::parse(text, ec);
  return !ec && parsed.is_object() ? std::move(parsed.get_object()) : json::object();
}

WatchBatch parse_watch_batch(const json::object& result) {
  WatchBatch batch{int_field(object_field(result, "header"), "revision"), {}};
  for (const json::value& item : array_field(result, "events")) {
    if (const json::object* event = item.if_object()) {
      const json::object& kv = object_field(*event, "kv");
      batch.events.push_back({int_field(kv, "mod_revision"),
                              string_field(*event, "type") == "DELETE",
                              parse_key_value(kv)});
    }
  }
  return batch;
}

}  // namespace

EtcdSource::EtcdSource(const std::vector<HostPort>& endpoints, Duration timeout)
    : timeout_(timeout) {
  for (const HostPort& endpoint : endpoints) {
    connections_.emplace_back(
        endpoint, connect_timeout, http::ClientLimits{.body_bytes_max = response_bytes_max});
  }
}

RangePage EtcdSource::read_range(const std::string& start_key, std::int64_t revision) {
  json::object response;
  try {
    response = call("/v3/kv/range",
                    {{"key", start_key.empty() ? zero_byte_base64 : start_key},
                     {"range_end", zero_byte_base64},
                     {"revision", revision},
                     {"limit", page_keys_}});
  } catch (const std::runtime_error&) {
    // The page may have been too large, because its values are larger than the previous ones.
    if (std::exchange(page_keys_, page_keys_min) == page_keys_min) {
      throw;
    }
    return read_range(start_key, revision);
  }
  std::size_t bytes = 1;
  RangePage page{
      {}, bool_field(response, "more"), int_field(object_field(response, "header"), "revision")};
  for (const json::value& item : array_field(response, "kvs")) {
    if (const json::object* kv = item.if_object()) {
      page.kvs.push_back(parse_key_value(*kv));
      bytes += page.kvs.back().key.size() + page.kvs.back().value.size();
    }
  }
  page_keys_ =
      std::clamp(page.kvs.size() * page_bytes_target / bytes, page_keys_min, page_keys_max);
  return page;
}

std::optional<std::int64_t> EtcdSource::granted_ttl_seconds(const std::string& lease) {
  const std::int64_t seconds =
      int_field(call("/v3/lease/timetolive", {{"ID", lease}}), "grantedTTL");
  return seconds > 0 ? std::optional(seconds) : std::nullopt;
}

void EtcdSource::watch(std::int64_t start_revision,
                       const std::function<bool(const WatchBatch&)>& on_batch) {
  http::Request request;
  request.method = "POST";
  request.target = "/v3/watch";
  request.body = json::serialize(json::object{{"create_request",
                                               {{"key", zero_byte_base64},
                                                {"range_end", zero_byte_base64},
                                                {"start_revision", start_revision}}}});
  std::string partial_line;  // Received bytes that do not form a complete line yet.
  bool is_compacted = false;
  const auto result =
      connections_[current_].stream(request, watch_idle_timeout, [&](std::string_view chunk) {
        const std::size_t searched = partial_line.size();
        partial_line += chunk;
        std::size_t begin = 0;
        for (std::size_t end = 0;
             (end = partial_line.find('\n', std::max(begin, searched))) != std::string::npos;
             begin = end + 1) {
          const json::object line =
              parse_object(std::string_view(partial_line).substr(begin, end - begin));
          const json::object& response = object_field(line, "result");
          is_compacted = int_field(response, "compact_revision") > 0;
          if (response.empty() || bool_field(response, "canceled") ||
              !on_batch(parse_watch_batch(response))) {
            return false;
          }
        }
        partial_line.erase(0, begin);
        return true;
      });
  if (is_compacted) {
    throw Compacted();
  }
  if (!result.has_value() || result->status != 200) {
    current_ = (current_ + 1) % connections_.size();
  }
}

json::object EtcdSource::call(const std::string& path, const json::object& body) {
  http::Request request;
  request.method = "POST";
  request.target = path;
  request.body = json::serialize(body);
  const Clock::time_point deadline = Clock::now() + timeout_;
  for (;;) {
    std::string errors;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      http::Client& connection = connections_[current_];
      const auto result = connection.call(request, timeout_);
      json::object response = result.has_value() ? parse_object(result->body) : json::object();
      if (result.has_value() && result->status == 200 && response.contains("header")) {
        return response;
      }
      if (int_field(response, "code") == code_out_of_range) {
        throw Compacted();
      }
      const std::string error = string_field(response, "error");
      errors += fmt::format(
          "\n  {}: {}",
          to_string(connection.endpoint()),
          !result.has_value() ? result.error().message
          : !error.empty()
              ? error
              : fmt::format("expected the JSON gateway of etcd 3.4 or newer, but got HTTP {}",
                            result->status));
      current_ = (current_ + 1) % connections_.size();
    }
    if (Clock::now() >= deadline) {
      throw std::runtime_error("cannot read from etcd (-from):" + errors);
    }
    std::this_thread::sleep_for(retry_delay);
  }
}

}  // namespace graftd::migrate
