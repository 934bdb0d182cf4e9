#include "cmd/cli/cluster_client.hpp"

#include "cmd/cli/client_events.hpp"
#include "cmd/cli/credentials.hpp"
#include "cmd/cli/system_info.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <thread>

namespace graftd {
namespace {

constexpr Duration pause_between_rounds = std::chrono::milliseconds(50);
constexpr Duration connect_timeout_max = std::chrono::seconds(1);
constexpr Duration share_min = std::chrono::milliseconds(100);
// The server is told to give up a little earlier than the client does: its answer says more.
constexpr std::int64_t answer_reserve_percent = 10;
constexpr Duration server_timeout_max = std::chrono::minutes(1);

HttpRequest make_request(const std::string& method,
                         const std::string& path,
                         const std::string& query,
                         const std::string& body) {
  HttpRequest request;
  request.method = method;
  request.path = path;
  request.query = query;
  request.target = query.empty() ? path : path + "?" + query;
  request.body = body;
  return request;
}

std::string with_timeout(const std::string& query, Duration share) {
  const Duration asked = std::min(share * (100 - answer_reserve_percent) / 100, server_timeout_max);
  const std::int64_t ms = asked.count() / 1000;
  return query + (query.empty() ? "" : "&") + "timeout=" + std::to_string(ms) + "ms";
}

struct ErrorBody {
  std::string code;
  std::string message;
};

std::optional<ErrorBody> parse_error(const HttpResponse& response) {
  boost::system::error_code failure;
  const boost::json::value body = boost::json::parse(response.body, failure);
  if (failure || !body.is_object()) {
    return std::nullopt;
  }
  const boost::json::value* error = body.as_object().if_contains("error");
  if (error == nullptr || !error->is_object()) {
    return std::nullopt;
  }
  ErrorBody parsed;
  for (const auto& [name, field] :
       {std::pair("code", &parsed.code), std::pair("message", &parsed.message)}) {
    const boost::json::value* value = error->as_object().if_contains(name);
    if (value != nullptr && value->is_string()) {
      *field = std::string(value->as_string());
    }
  }
  return parsed;
}

enum class Verdict : std::uint8_t { answered, not_now, unknown };

Verdict judge(const HttpResponse& response) {
  constexpr unsigned busy = 429;
  constexpr unsigned unavailable = 503;
  const bool of_node = is_of_node(response);
  if (of_node && (response.status == busy || response.status == unavailable)) {
    return Verdict::not_now;
  }
  const bool success = response.status < 300;
  if (of_node && (success || surely_without_effect(response.status, true))) {
    return Verdict::answered;
  }
  return surely_without_effect(response.status, of_node) ? Verdict::not_now : Verdict::unknown;
}

Verdict judge(const HttpResult& result) {
  if (result.has_value()) {
    return judge(*result);
  }
  return result.error().maybe_handled ? Verdict::unknown : Verdict::not_now;
}

// What each endpoint said last, with its name.
class Sayings {
 public:
  explicit Sayings(const std::vector<HostPort>& endpoints) : was_asked_(endpoints.size()) {
    for (const HostPort& endpoint : endpoints) {
      said_.push_back(to_string(endpoint) + ": not tried before the timeout");
    }
  }

  // An attempt that the caller's own deadline has cut short tells less than any before it.
  void note(std::size_t endpoint, std::string saying, bool is_cut_short) {
    if (!is_cut_short || !was_asked_[endpoint]) {
      said_[endpoint] = std::move(saying);
    }
    was_asked_[endpoint] = true;
  }

  std::string text() const {
    std::string text;
    for (const std::string& saying : said_) {
      text += (text.empty() ? "" : "\n  ") + saying;
    }
    return said_.size() > 1 ? "\n  " + text : text;
  }

 private:
  std::vector<std::string> said_;
  std::vector<bool> was_asked_;
};

}  // namespace

std::string error_message(const HttpResponse& response) {
  const std::optional<ErrorBody> error = parse_error(response);
  if (error && !error->message.empty()) {
    return error->message;
  }
  return "HTTP status " + std::to_string(response.status) + " " +
         std::string(reason_phrase(response.status));
}

std::string saying_of(const HostPort& endpoint, const HttpResult& result) {
  const std::string name = to_string(endpoint);
  if (result.has_value()) {
    return name + ": " +
           (is_of_node(*result) ? error_message(*result)
                                : "not a graftd node, or a proxy that cannot reach one: HTTP " +
                                      std::to_string(result->status) + " " +
                                      std::string(reason_phrase(result->status)));
  }
  const std::string& message = result.error().message;
  return message.find(name) == std::string::npos ? name + ": " + message : message;
}

ClientWorld real_client_world() {
  return {.call =
              [](const HostPort& endpoint, const HttpRequest& request, Duration timeout) {
                HttpConnection connection =
                    connection_to_node(endpoint, std::min(timeout, connect_timeout_max));
                return connection.call(request, timeout);
              },
          .now =
              [] {
                return Instant(std::chrono::duration_cast<Duration>(
                    std::chrono::steady_clock::now().time_since_epoch()));
              },
          .pause = [](Duration duration) { std::this_thread::sleep_for(duration); }};
}

std::string random_session() {
  return "client-" + std::to_string(random_number()) + "-" + std::to_string(random_number());
}

Caller::Caller(std::vector<HostPort> endpoints,
               Duration timeout,
               ClientWorld world,
               std::string session)
    : endpoints_(std::move(endpoints)),
      timeout_(timeout),
      world_(std::move(world)),
      session_(std::move(session)) {}

CallAnswer Caller::ask(const std::string& method,
                       const std::string& path,
                       const std::string& query,
                       const std::string& body,
                       Effect effect,
                       const HttpHeaders& headers) {
  const Instant deadline = world_.now() + timeout_;
  const std::string key = effect == Effect::write_once ? next_key() : std::string();
  std::optional<std::string> unknown;  // what was said when it may have been applied
  Sayings sayings(endpoints_);
  for (;;) {
    bool is_hopeless = !unknown;
    std::int64_t left = static_cast<std::int64_t>(endpoints_.size());
    for (std::size_t i = 0; i < endpoints_.size(); ++i) {
      const HostPort& endpoint = endpoints_[i];
      const Duration share = std::max((deadline - world_.now()) / left--, share_min);
      HttpRequest request = make_request(method, path, with_timeout(query, share), body);
      request.headers.insert(request.headers.end(), headers.begin(), headers.end());
      if (!key.empty()) {
        request.headers.emplace_back("idempotency-key", key);
      }
      HttpResult result = call(endpoint, request, share);
      const Verdict verdict = judge(result);
      const std::string saying = saying_of(endpoint, result);
      sayings.note(i, saying, result.has_error() && world_.now() >= deadline);
      is_hopeless = is_hopeless && result.has_error() && result.error().lasts;
      if (verdict == Verdict::answered) {
        // A refusal speaks of the last attempt only; that a condition did not hold, of the first.
        const bool refused = unknown && result->status >= 400 && result->status != 412;
        return refused ? CallAnswer(OutcomeUnknown{saying}) : CallAnswer(*std::move(result));
      }
      if (verdict == Verdict::unknown && effect != Effect::read) {
        unknown = saying;
      }
      if (unknown && (effect == Effect::write || world_.now() >= deadline)) {
        return OutcomeUnknown{*unknown};
      }
      if (world_.now() >= deadline || (is_hopeless && left == 0)) {
        return NoAnswer{sayings.text()};
      }
    }
    world_.pause(pause_between_rounds);
  }
}

std::string Caller::next_key() { return session_ + ":" + std::to_string(++sequence_); }

HttpResult Caller::ask_one(const HostPort& endpoint, const std::string& path) {
  return call(endpoint, make_request("GET", path, "", ""), timeout_);
}

std::vector<HttpResult> Caller::ask_each(const std::vector<HostPort>& endpoints,
                                         const std::string& path,
                                         Duration timeout) {
  const HttpRequest request = make_request("GET", path, "", "");
  std::vector<std::future<HttpResult>> answers;
  for (const HostPort& endpoint : endpoints) {
    answers.push_back(std::async(std::launch::async, [this, &endpoint, &request, timeout] {
      return world_.call(endpoint, request, timeout);
    }));
  }
  std::vector<HttpResult> results;
  for (std::future<HttpResult>& answer : answers) {
    results.push_back(answer.get());
    heard_ = heard_ || (results.back().has_value() && is_of_node(*results.back()));
  }
  return results;
}

HttpResult Caller::call(const HostPort& endpoint, const HttpRequest& request, Duration timeout) {
  HttpResult result = world_.call(endpoint, request, timeout);
  heard_ = heard_ || (result.has_value() && is_of_node(*result));
  return result;
}

}  // namespace graftd
