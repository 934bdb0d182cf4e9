#include "net/etcdclient/client.hpp"

#include <fmt/format.h>

#include <thread>
#include <utility>

namespace graftd::etcdclient {
namespace {

using Clock = std::chrono::steady_clock;

// Returns true if another member, or a later attempt, would give the same error.
bool is_rejection(const grpc::CallError& error) {
  using enum grpc::StatusCode;
  const std::string_view message = error.what();
  return error.code != unavailable && error.code != deadline_exceeded && error.code != canceled &&
         error.code != unknown && error.code != internal && error.code != ok &&
         !message.ends_with("too many requests") && !message.ends_with("not supported for learner");
}

}  // namespace

Connection::Connection(Options options, const HostPort& endpoint)
    : options_(std::move(options)),
      transport_(endpoint, options_.certificates, Clock::now() + options_.timeout) {
  log_in();
}

void Connection::log_in() {
  if (options_.user.empty()) {
    return;
  }
  pb::AuthUserRequest request;
  request.set_name(options_.user);
  request.set_password(options_.password);
  options_.token.clear();
  try {
    options_.token = finish<pb::AuthenticateResponse>(start("Auth/Authenticate", request)).token();
  } catch (const grpc::CallError& error) {
    if (!std::string_view(error.what()).ends_with("authentication is not enabled")) {
      throw;
    }
  }
}

// The errors are those after which etcd's own client logs in again.
bool Connection::renew_token_after(const grpc::CallError& error) {
  const std::string_view message = error.what();
  if (options_.user.empty() || (error.code != grpc::StatusCode::unauthenticated &&
                                !message.ends_with("user name is empty") &&
                                !message.ends_with("revision of auth store is old") &&
                                !message.ends_with("revision in header is old"))) {
    return false;
  }
  log_in();
  return true;
}

grpc::Client::StreamId Connection::start(const std::string& method,
                                         const Message& request,
                                         bool is_last) {
  const grpc::Client::StreamId id = transport_.open(
      "/etcdserverpb." + method, {{"token", options_.token}, {"hasleader", "true"}});
  transport_.send(id, request.SerializeAsString(), is_last);
  return id;
}

void Connection::receive_response(grpc::Client::StreamId id, Message& response) {
  std::optional<std::string> bytes;
  try {
    bytes = transport_.receive(id, Clock::now() + options_.timeout);
  } catch (const grpc::CallError&) {
    transport_.close(id);
    throw;
  }
  transport_.close(id);
  if (!bytes) {
    throw std::runtime_error("no response within the timeout");
  }
  if (!response.ParseFromString(*bytes)) {
    throw std::runtime_error("the response is not a valid " + std::string(response.GetTypeName()));
  }
}

void Client::with_failover(const std::function<void()>& attempt) {
  constexpr Duration pause_between_rounds = std::chrono::milliseconds(100);
  const std::vector<HostPort>& endpoints = options_.endpoints;
  const auto deadline = Clock::now() + options_.timeout;
  for (;; std::this_thread::sleep_for(pause_between_rounds)) {
    std::string errors;
    for (std::size_t tried = 0; tried < endpoints.size(); ++tried) {
      try {
        if (!connection_) {
          connection_.emplace(options_, endpoints[endpoint_]);
        }
        return attempt();
      } catch (const std::runtime_error& error) {
        if (const auto* call = dynamic_cast<const grpc::CallError*>(&error);
            call != nullptr && is_rejection(*call)) {
          throw;
        }
        errors += fmt::format("{}{}: {}",
                              endpoints.size() > 1 ? "\n  " : "",
                              to_string(endpoints[endpoint_]),
                              error.what());
      }
      connection_.reset();
      endpoint_ = (endpoint_ + 1) % endpoints.size();
    }
    if (Clock::now() >= deadline) {
      throw Unavailable("no response: " + errors);
    }
  }
}

}  // namespace graftd::etcdclient
