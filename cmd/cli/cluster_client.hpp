#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"
#include "net/http/client.hpp"

#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace graftd::cli {

// Whether a request changes something: then it is never sent again once it may have been applied,
// unless it is carried out once however often it comes.
enum class RequestKind : std::uint8_t { read, write, idempotent_write };

// Nobody answered, or only to say that it was surely not applied.
struct Unavailable {
  std::string message;  // what each endpoint said
};

// A write that may have been applied, or may still be.
struct OutcomeUnknown {
  std::string message;
};

using CallResult = std::variant<http::Response, Unavailable, OutcomeUnknown>;
using HttpResult = boost::system::result<http::Response, http::ClientError>;

// What the caller needs of the world; tests bring their own.
struct ClientEnv {
  std::function<HttpResult(const HostPort&, const http::Request&, Duration timeout)> call;
  std::function<Instant()> now;
  std::function<void(Duration)> sleep;
};

ClientEnv default_client_env();

// A name for a client that no other one has.
std::string random_session_id();

// Asks one endpoint after the other, again and again, until a node gives an answer or the time is
// up: whoever starts a node and writes right away need not wait for it. Each gets a fair share of
// what is left. Once a write in a session may have been applied, they are asked for its outcome.
// What is not of a node is no answer (net/http/served_by_header.hpp).
class ClusterClient {
 public:
  // `session` is the name under which writes of the kind write_once are carried out once.
  ClusterClient(std::vector<HostPort> endpoints,
                Duration timeout,
                ClientEnv env,
                std::string session_id = "");

  // `query` as "level=local", or empty; `timeout=` is added to it.
  CallResult call(const std::string& method,
                  const std::string& path,
                  const std::string& query,
                  const std::string& body,
                  RequestKind kind,
                  const http::Headers& headers = {});

  // One endpoint, once.
  HttpResult get_from(const HostPort& endpoint, const std::string& path);

  // Each of them once, all at the same time: who hangs holds up nobody. In their order.
  std::vector<HttpResult> get_from_each(const std::vector<HostPort>& endpoints,
                                        const std::string& path,
                                        Duration timeout);

  const std::vector<HostPort>& endpoints() const { return endpoints_; }

  // Whether any node has answered, whatever it said.
  bool has_node_responded() const { return has_node_responded_; }

 private:
  HttpResult call_endpoint(const HostPort& endpoint,
                           const http::Request& request,
                           Duration timeout);
  std::string next_idempotency_key();

  std::vector<HostPort> endpoints_;
  Duration timeout_;
  ClientEnv env_;
  std::string session_id_;
  std::uint64_t sequence_ = 0;  // of the last write in the session
  bool has_node_responded_ = false;
};

// One sentence that begins with the endpoint: what a node refused, who else answered there, or why
// nobody did.
std::string describe_failure(const HostPort& endpoint, const HttpResult& result);

// The message of a JSON error, or the status when the body is no such error.
std::string error_message(const http::Response& response);

}  // namespace graftd::cli
