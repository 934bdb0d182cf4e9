#include "cmd/cli/cluster/cluster_client.hpp"

#include "cmd/cli/cluster/client_events.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "core/text/json_writer.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <thread>

namespace graftd::cli {
namespace {

constexpr Duration retry_delay = std::chrono::milliseconds(50);
constexpr Duration connect_timeout_max = std::chrono::seconds(1);
constexpr Duration attempt_timeout_min = std::chrono::milliseconds(100);
// The server gets a timeout this much shorter than the client's, because the server's error
// response is more informative than a client-side timeout.
constexpr std::int64_t response_margin_percent = 10;
constexpr Duration server_timeout_max = std::chrono::minutes(1);

http::Request make_request(const std::string& method,
                           const std::string& path,
                           const std::string& query,
                           const std::string& body) {
  http::Request request;
  request.method = method;
  request.path = path;
  request.query = query;
  request.target = query.empty() ? path : fmt::format("{}?{}", path, query);
  request.body = body;
  return request;
}

// Appends the server-side timeout to `query`.
std::string with_timeout(const std::string& query, Duration attempt_timeout) {
  const Duration server_timeout =
      std::min(attempt_timeout * (100 - response_margin_percent) / 100, server_timeout_max);
  const std::int64_t ms = server_timeout.count() / 1000;
  return fmt::format("{}{}timeout={}ms", query, query.empty() ? "" : "&", ms);
}

struct ErrorBody {
  std::string code;
  std::string message;
};

std::optional<ErrorBody> parse_error(const http::Response& response) {
  boost::system::error_code ec;
  const boost::json::value body = boost::json::parse(response.body, ec);
  if (ec || !body.is_object()) {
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

// The result of one attempt: a node's final response (completed), a failure that certainly had no
// effect (retryable), or a failure after which the request may have been applied (unknown).
enum class AttemptOutcome : std::uint8_t { completed, retryable, unknown };

AttemptOutcome classify(const http::Response& response) {
  constexpr unsigned too_many_requests = 429;
  constexpr unsigned unavailable = 503;
  const bool from_node = http::is_from_node(response);
  if (from_node && (response.status == too_many_requests || response.status == unavailable)) {
    return AttemptOutcome::retryable;
  }
  const bool success = response.status < 300;
  if (from_node && (success || is_definite_failure(response.status, /*from_node=*/true))) {
    return AttemptOutcome::completed;
  }
  return is_definite_failure(response.status, from_node) ? AttemptOutcome::retryable
                                                         : AttemptOutcome::unknown;
}

AttemptOutcome classify(const HttpResult& result) {
  if (result.has_value()) {
    return classify(*result);
  }
  return result.error().maybe_handled ? AttemptOutcome::unknown : AttemptOutcome::retryable;
}

// The last error message of each endpoint. Each message names its endpoint.
class EndpointErrors {
 public:
  explicit EndpointErrors(const std::vector<HostPort>& endpoints) : was_tried_(endpoints.size()) {
    for (const HostPort& endpoint : endpoints) {
      messages_.push_back(to_string(endpoint) + ": not tried before the timeout");
    }
  }

  // Records an error. An attempt that was cut short by the overall deadline is less informative
  // than an earlier error, so it does not replace one.
  void record(std::size_t endpoint, std::string message, bool hit_deadline) {
    if (!hit_deadline || !was_tried_[endpoint]) {
      messages_[endpoint] = std::move(message);
    }
    was_tried_[endpoint] = true;
  }

  std::string text() const {
    return fmt::format("{}{}", messages_.size() > 1 ? "\n  " : "", fmt::join(messages_, "\n  "));
  }

 private:
  std::vector<std::string> messages_;
  std::vector<bool> was_tried_;
};

}  // namespace

std::string error_message(const http::Response& response) {
  const std::optional<ErrorBody> error = parse_error(response);
  if (error && !error->message.empty()) {
    return escape_controls(error->message);
  }
  return fmt::format("HTTP status {} {}", response.status, http::reason_phrase(response.status));
}

std::string describe_failure(const HostPort& endpoint, const HttpResult& result) {
  const std::string name = to_string(endpoint);
  if (result.has_value()) {
    return fmt::format(
        "{}: {}",
        name,
        http::is_from_node(*result)
            ? error_message(*result)
            : fmt::format("not a graftd node, or a proxy that cannot reach one: HTTP {} {}",
                          result->status,
                          http::reason_phrase(result->status)));
  }
  const std::string& message = result.error().message;
  return message.contains(name) ? message : fmt::format("{}: {}", name, message);
}

ClientEnv default_client_env() {
  return {.call =
              [](const HostPort& endpoint, const http::Request& request, Duration timeout) {
                http::Client connection =
                    make_node_client(endpoint, std::min(timeout, connect_timeout_max));
                return connection.call(request, timeout);
              },
          .now =
              [] {
                return Instant(std::chrono::duration_cast<Duration>(
                    std::chrono::steady_clock::now().time_since_epoch()));
              },
          .sleep = [](Duration duration) { std::this_thread::sleep_for(duration); }};
}

ClusterClient::ClusterClient(std::vector<HostPort> endpoints, Duration timeout, ClientEnv env)
    : endpoints_(std::move(endpoints)), timeout_(timeout), env_(std::move(env)) {}

CallResult ClusterClient::open_session() {
  return call_until(
      env_.now() + timeout_, make_request("POST", "/v1/sessions", "", ""), RequestKind::read, 0);
}

CallResult ClusterClient::call(const std::string& method,
                               const std::string& path,
                               const std::string& query,
                               const std::string& body,
                               RequestKind kind,
                               const http::Headers& headers) {
  const Instant deadline = env_.now() + timeout_;
  http::Request request = make_request(method, path, query, body);
  request.headers = headers;
  if (kind != RequestKind::idempotent_write) {
    return call_until(deadline, request, kind, 0);
  }
  std::size_t first_endpoint = 0;
  if (session_id_.empty()) {
    CallResult opened = open_session();
    if (!opened) {
      return opened;
    }
    first_endpoint = last_endpoint_;  // A hung endpoint must not delay the call twice.
    // A user without write permission gets no session, but may send a transaction that only reads.
    if (opened->status != 201) {
      return call_until(deadline, request, RequestKind::write, first_endpoint);
    }
    session_id_ = std::move(opened->body);
  }
  request.headers.emplace_back("idempotency-key", fmt::format("{}:{}", session_id_, ++sequence_));
  return call_until(deadline, request, kind, first_endpoint);
}

CallResult ClusterClient::call_until(Instant deadline,
                                     const http::Request& original,
                                     RequestKind kind,
                                     std::size_t first_endpoint) {
  // The error of an attempt that may have been applied.
  std::optional<std::string> unknown_outcome;
  EndpointErrors errors(endpoints_);
  for (;;) {
    bool all_errors_permanent = !unknown_outcome;
    std::int64_t endpoints_left = static_cast<std::int64_t>(endpoints_.size());
    for (std::size_t i = 0; i < endpoints_.size(); ++i) {
      last_endpoint_ = (first_endpoint + i) % endpoints_.size();
      const HostPort& endpoint = endpoints_[last_endpoint_];
      const Duration attempt_timeout =
          std::max((deadline - env_.now()) / endpoints_left--, attempt_timeout_min);
      http::Request request = make_request(original.method,
                                           original.path,
                                           with_timeout(original.query, attempt_timeout),
                                           original.body);
      request.headers = original.headers;
      HttpResult result = call_endpoint(endpoint, request, attempt_timeout);
      const AttemptOutcome outcome = classify(result);
      const std::string message = describe_failure(endpoint, result);
      errors.record(last_endpoint_, message, !result && env_.now() >= deadline);
      all_errors_permanent = all_errors_permanent && !result && result.error().is_permanent;
      if (outcome == AttemptOutcome::completed) {
        // A rejection applies only to this attempt, so an earlier attempt may still have been
        // applied. The exception is 412 (condition failed), which is the outcome of the
        // deduplicated write itself.
        if (unknown_outcome && result->status >= 400 && result->status != 412) {
          return std::unexpected(CallError{CallError::Kind::outcome_unknown, message});
        }
        return *std::move(result);
      }
      if (outcome == AttemptOutcome::unknown && kind != RequestKind::read) {
        unknown_outcome = message;
      }
      if (unknown_outcome && (kind == RequestKind::write || env_.now() >= deadline)) {
        return std::unexpected(CallError{CallError::Kind::outcome_unknown, *unknown_outcome});
      }
      if (env_.now() >= deadline || (all_errors_permanent && endpoints_left == 0)) {
        return std::unexpected(CallError{CallError::Kind::unavailable, errors.text()});
      }
    }
    env_.sleep(retry_delay);
  }
}

HttpResult ClusterClient::get_from(const HostPort& endpoint, const std::string& path) {
  return call_endpoint(endpoint, make_request("GET", path, "", ""), timeout_);
}

std::vector<HttpResult> ClusterClient::get_from_each(const std::vector<HostPort>& endpoints,
                                                     const std::string& path,
                                                     Duration timeout) {
  const http::Request request = make_request("GET", path, "", "");
  std::vector<std::future<HttpResult>> futures;
  futures.reserve(endpoints.size());
  for (const HostPort& endpoint : endpoints) {
    futures.push_back(std::async(std::launch::async, [this, &endpoint, &request, timeout] {
      return env_.call(endpoint, request, timeout);
    }));
  }
  std::vector<HttpResult> results;
  for (std::future<HttpResult>& future : futures) {
    results.push_back(future.get());
    has_node_responded_ =
        has_node_responded_ || (results.back().has_value() && http::is_from_node(*results.back()));
  }
  return results;
}

HttpResult ClusterClient::call_endpoint(const HostPort& endpoint,
                                        const http::Request& request,
                                        Duration timeout) {
  HttpResult result = env_.call(endpoint, request, timeout);
  has_node_responded_ = has_node_responded_ || (result.has_value() && http::is_from_node(*result));
  return result;
}

}  // namespace graftd::cli
