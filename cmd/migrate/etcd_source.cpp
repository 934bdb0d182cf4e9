#include "cmd/migrate/etcd_source.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <stdexcept>
#include <string_view>
#include <thread>

namespace graftd {
namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr Duration connect_timeout = std::chrono::seconds(1);
constexpr Duration pause_between_rounds = std::chrono::milliseconds(100);
// After it a watch is begun anew: etcd gives no sign of life for ten minutes.
constexpr Duration silence_max = std::chrono::seconds(3);
// So many values of 1.5 MiB, which is etcd's limit, fit into an answer.
constexpr int page_keys = 100;
constexpr std::size_t answer_bytes_max = std::size_t{256} << 20;
constexpr int code_out_of_range = 11;  // gRPC's: compacted, or of the future

const json::object& object_in(const json::object& from, std::string_view name) {
  static const json::object none;
  const json::value* found = from.if_contains(name);
  return found != nullptr && found->is_object() ? found->get_object() : none;
}

const json::array& array_in(const json::object& from, std::string_view name) {
  static const json::array none;
  const json::value* found = from.if_contains(name);
  return found != nullptr && found->is_array() ? found->get_array() : none;
}

std::string text_in(const json::object& from, std::string_view name) {
  const json::value* found = from.if_contains(name);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

bool flag_in(const json::object& from, std::string_view name) {
  const json::value* found = from.if_contains(name);
  return found != nullptr && found->is_bool() && found->get_bool();
}

// What is left out is 0.
std::int64_t number_in(const json::object& from, std::string_view name) {
  const json::value* found = from.if_contains(name);
  if (found != nullptr && found->is_int64()) {
    return found->get_int64();
  }
  const std::string text = text_in(from, name);
  std::int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

EtcdPair pair_of(const json::object& it) {
  const std::string lease = text_in(it, "lease");
  return {text_in(it, "key"), text_in(it, "value"), lease == "0" ? "" : lease};
}

json::object parse_object(std::string_view text) {
  boost::system::error_code failure;
  json::value parsed = json::parse(text, failure);
  return !failure && parsed.is_object() ? std::move(parsed.get_object()) : json::object();
}

EtcdNews news_of(const json::object& result) {
  EtcdNews news{number_in(object_in(result, "header"), "revision"), {}};
  for (const json::value& one : array_in(result, "events")) {
    if (const json::object* event = one.if_object()) {
      const json::object& pair = object_in(*event, "kv");
      news.changes.push_back(
          {number_in(pair, "mod_revision"), text_in(*event, "type") == "DELETE", pair_of(pair)});
    }
  }
  return news;
}

}  // namespace

EtcdSource::EtcdSource(const std::vector<HostPort>& endpoints, Duration timeout)
    : timeout_(timeout) {
  for (const HostPort& endpoint : endpoints) {
    connections_.emplace_back(
        endpoint, connect_timeout, HttpClientLimits{.body_bytes_max = answer_bytes_max});
  }
}

EtcdPage EtcdSource::read(const std::string& from, std::int64_t revision) {
  const json::object told = ask("/v3/kv/range",
                                {{"key", from.empty() ? etcd_zero : from},
                                 {"range_end", etcd_zero},
                                 {"revision", revision},
                                 {"limit", page_keys}});
  EtcdPage page{{}, flag_in(told, "more"), number_in(object_in(told, "header"), "revision")};
  for (const json::value& one : array_in(told, "kvs")) {
    if (const json::object* pair = one.if_object()) {
      page.pairs.push_back(pair_of(*pair));
    }
  }
  return page;
}

std::optional<std::int64_t> EtcdSource::lease_seconds(const std::string& lease) {
  const std::int64_t seconds =
      number_in(ask("/v3/lease/timetolive", {{"ID", lease}}), "grantedTTL");
  return seconds > 0 ? std::optional(seconds) : std::nullopt;
}

void EtcdSource::follow(std::int64_t from, const std::function<void(const EtcdNews&)>& take) {
  HttpRequest request;
  request.method = "POST";
  request.target = "/v3/watch";
  request.body = json::serialize(
      json::object{{"create_request",
                    {{"key", etcd_zero}, {"range_end", etcd_zero}, {"start_revision", from}}}});
  std::string rest;  // of a line that is not whole yet
  bool is_compacted = false;
  const auto result =
      connections_[current_].follow(request, silence_max, [&](std::string_view part) {
        rest += part;
        std::size_t begin = 0;
        for (std::size_t end = 0; (end = rest.find('\n', begin)) != std::string::npos;
             begin = end + 1) {
          const json::object line = parse_object(std::string_view(rest).substr(begin, end - begin));
          const json::object& told = object_in(line, "result");
          is_compacted = number_in(told, "compact_revision") > 0;
          if (told.empty() || flag_in(told, "canceled")) {
            return false;
          }
          take(news_of(told));
        }
        rest.erase(0, begin);
        return true;
      });
  if (is_compacted) {
    throw Compacted();
  }
  if (!result.has_value() || result->status != 200) {
    current_ = (current_ + 1) % connections_.size();
  }
}

json::object EtcdSource::ask(const std::string& path, const json::object& body) {
  HttpRequest request;
  request.method = "POST";
  request.target = path;
  request.body = json::serialize(body);
  const Clock::time_point deadline = Clock::now() + timeout_;
  for (;;) {
    std::string said;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      HttpConnection& connection = connections_[current_];
      const auto result = connection.call(request, timeout_);
      const json::object told = result.has_value() ? parse_object(result->body) : json::object();
      if (result.has_value() && result->status == 200 && told.contains("header")) {
        return told;
      }
      if (number_in(told, "code") == code_out_of_range) {
        throw Compacted();
      }
      const std::string why = text_in(told, "error");
      said += "\n  " + to_string(connection.endpoint()) + ": " +
              (!result.has_value() ? result.error().message
               : !why.empty()      ? why
                              : "expected the JSON gateway of etcd 3.4 or newer, but got HTTP " +
                                    std::to_string(result->status));
      current_ = (current_ + 1) % connections_.size();
    }
    if (Clock::now() >= deadline) {
      throw std::runtime_error("cannot read from etcd (-from):" + said);
    }
    std::this_thread::sleep_for(pause_between_rounds);
  }
}

}  // namespace graftd
