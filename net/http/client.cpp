#include "net/http/client.hpp"

#include "net/http/request_serializer.hpp"
#include "net/http/response_parser.hpp"
#include "net/sockets/blocking_socket.hpp"
#include "net/sockets/dns_resolver.hpp"
#include "net/tls/blocking_stream.hpp"

#include <boost/asio/error.hpp>
#include <boost/beast/http/error.hpp>
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <utility>

namespace graftd::http {
namespace {

using boost::system::error_code;
using Clock = std::chrono::steady_clock;

constexpr std::string_view no_response_message = "no response before the timeout";

// ---- connecting ----

std::string cannot_connect(const HostPort& endpoint, std::string_view reason) {
  return fmt::format("cannot connect to {}: {}", to_string(endpoint), reason);
}

// Resolves `endpoint` and connects to it within `timeout`.
std::expected<std::unique_ptr<tls::BlockingStream>, ClientError> open_plain_connection(
    const HostPort& endpoint, Duration timeout) {
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto addresses = net::resolve_host(endpoint.host, endpoint.port, timeout);
  if (!addresses) {
    return std::unexpected(
        ClientError{.message = cannot_connect(endpoint, addresses.error().message)});
  }
  const auto socket = net::connect_tcp(addresses->get(), deadline);
  if (socket) {
    return std::make_unique<tls::BlockingStream>(*socket);
  }
  if (socket.error() == boost::system::errc::timed_out) {
    return std::unexpected(ClientError{.message = cannot_connect(endpoint, no_response_message)});
  }
  return std::unexpected(
      ClientError{.message = cannot_connect(endpoint, socket.error().message()),
                  .is_refused = socket.error() == boost::system::errc::connection_refused});
}

// Connects to `endpoint`, with TLS if `credentials` has certificates.
std::expected<std::unique_ptr<tls::BlockingStream>, ClientError> open_connection(
    const HostPort& endpoint, Duration timeout, const Credentials& credentials) {
  using Status = tls::HandshakeResult::Status;
  auto connection = open_plain_connection(endpoint, timeout);
  if (!connection || !credentials.certificates) {
    return connection;
  }
  const tls::HandshakeResult handshake =
      (*connection)->handshake(credentials.certificates, endpoint.host, Clock::now() + timeout);
  if (handshake.status == Status::established) {
    return connection;
  }
  if (handshake.status == Status::plaintext && credentials.allows_plaintext) {
    connection->reset();
    return open_plain_connection(endpoint, timeout);
  }
  return std::unexpected(ClientError{.message = cannot_connect(endpoint, handshake.reason),
                                     .is_permanent = handshake.status != Status::disconnected,
                                     .certificate_problem = handshake.certificate_problem});
}

// ---- sending and receiving ----

std::unexpected<ClientError> maybe_handled(std::string_view message) {
  return std::unexpected(ClientError{.maybe_handled = true, .message = std::string(message)});
}

std::unexpected<ClientError> at_endpoint(const HostPort& endpoint, ClientError error) {
  error.message = fmt::format("{}: {}", to_string(endpoint), error.message);
  return std::unexpected(std::move(error));
}

std::expected<void, ClientError> send_request(tls::BlockingStream& connection,
                                              std::string_view bytes,
                                              Clock::time_point deadline) {
  for (std::size_t sent = 0; sent < bytes.size();) {
    const auto written = connection.write_some(bytes.substr(sent), deadline);
    if (!written) {
      const bool is_timeout = written.error() == boost::asio::error::would_block;
      return std::unexpected(ClientError{
          // A failed TLS write does not say how much it has sent.
          .maybe_handled = sent > 0 || connection.tls() != nullptr,
          .message = is_timeout ? "timeout while sending the request"
                                : "sending the request failed: " + written.error().message()});
    }
    sent += *written;
  }
  return {};
}

std::unexpected<ClientError> invalid_response(const error_code& error) {
  if (error == boost::beast::http::error::body_limit ||
      error == boost::beast::http::error::header_limit) {
    return maybe_handled("the response exceeds this client's size limit");
  }
  return maybe_handled("the response is not valid HTTP: " + error.message());
}

// In TLS 1.3, a client learns only from a failed read that the server has rejected its certificate.
// The server has then read no request.
std::unexpected<ClientError> connection_lost(const tls::BlockingStream& connection,
                                             const error_code& error) {
  const tls::Session* session = connection.tls();
  if (session != nullptr && !session->late_rejection().empty()) {
    return std::unexpected(ClientError{.message = session->late_rejection(),
                                       .is_permanent = true,
                                       .certificate_problem = session->late_problem()});
  }
  return maybe_handled("the connection was lost before the response arrived: " + error.message());
}

std::unexpected<ClientError> closed_early(const ResponseParser& parser) {
  std::string message = "the server closed the connection before the response arrived";
  if (!parser.is_header_done()) {
    message += " (it may have stopped, or this may be a Raft port instead of a client port)";
  }
  return maybe_handled(message);
}

// Waits for the next bytes of the response, and passes them to `parser`.
std::expected<void, ClientError> receive_part(tls::BlockingStream& connection,
                                              ResponseParser& parser,
                                              Clock::time_point deadline,
                                              std::string_view timeout_message) {
  std::array<char, 16 << 10> buffer{};
  const auto received = connection.read_some(buffer, deadline);
  if (received) {
    if (const auto parsed = parser.parse({buffer.data(), *received}); !parsed) {
      return invalid_response(parsed.error());
    }
    return {};
  }
  if (received.error() == boost::asio::error::would_block) {
    return maybe_handled(timeout_message);
  }
  if (received.error() != boost::asio::error::eof) {
    return connection_lost(connection, received.error());
  }
  if (!parser.feed_eof()) {
    return closed_early(parser);
  }
  return {};
}

// Reads until `parser` holds a complete final response, and skips interim (1xx) ones.
std::expected<void, ClientError> receive_response(tls::BlockingStream& connection,
                                                  ResponseParser& parser,
                                                  Clock::time_point deadline) {
  for (;;) {
    while (!parser.is_done()) {
      if (auto received = receive_part(connection, parser, deadline, no_response_message);
          !received) {
        return received;
      }
    }
    if (parser.response().status / 100 != 1) {
      return {};
    }
    if (const auto parsed = parser.parse_next_response(); !parsed) {
      return invalid_response(parsed.error());
    }
  }
}

// Reads a response until it is complete or `on_body` returns false. Passes the body of a 200
// response to `on_body` as it arrives, and leaves any other body in `parser`.
std::expected<void, ClientError> receive_stream(tls::BlockingStream& connection,
                                                ResponseParser& parser,
                                                Duration idle_timeout,
                                                const Client::BodyCallback& on_body) {
  const std::string timeout_message =
      fmt::format("no data received for {} s", idle_timeout / std::chrono::seconds(1));
  while (!parser.is_done()) {
    if (auto received =
            receive_part(connection, parser, Clock::now() + idle_timeout, timeout_message);
        !received) {
      return received;
    }
    Response& response = parser.response();
    if (response.status == 200 && !response.body.empty()) {
      const std::string part = std::exchange(response.body, {});
      if (!on_body(part)) {
        break;
      }
    }
  }
  return {};
}

}  // namespace

bool carries_credentials(const Request& request) {
  return request.header("authorization") != nullptr ||
         (request.method == "POST" && request.target.starts_with("/v1/login"));
}

Client::Client(const HostPort& endpoint,
               Duration connect_timeout,
               ClientLimits limits,
               Credentials credentials)
    : endpoint_(endpoint),
      connect_timeout_(connect_timeout),
      limits_(limits),
      credentials_(std::move(credentials)) {}

Client::~Client() = default;
Client::Client(Client&& other) noexcept = default;
Client& Client::operator=(Client&& other) noexcept = default;

void Client::close() { connection_.reset(); }

std::expected<std::string, ClientError> Client::begin_request(const Request& request) {
  auto bytes = serialize_request(request, to_string(endpoint_), credentials_.token);
  if (!bytes) {
    return std::unexpected(ClientError{.message = bytes.error()});
  }
  // Input on an idle connection means that the server has closed it, or has sent unsolicited data.
  if (!connection_ || connection_->has_input()) {
    close();
    auto opened = open_connection(endpoint_, connect_timeout_, credentials_);
    if (!opened) {
      return std::unexpected(opened.error());
    }
    connection_ = *std::move(opened);
  }
  const bool has_secret = !credentials_.token.empty() || carries_credentials(request);
  if (has_secret && !credentials_.is_endpoint_named && connection_->tls() == nullptr) {
    return std::unexpected(ClientError{
        .message = to_string(endpoint_) +
                   " was left out, because without TLS credentials go only to addresses that you "
                   "name; if you trust it, add it to -endpoints (in vizor, -nodes)",
        .is_permanent = true,
        .is_withheld = true});
  }
  return *std::move(bytes);
}

std::expected<Response, ClientError> Client::call(const Request& request, Duration timeout) {
  const auto bytes = begin_request(request);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max,
                         .max_body_bytes = limits_.body_bytes_max,
                         .skip_body = request.method == "HEAD"});
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto sent = send_request(*connection_, *bytes, deadline);
  // Read even if sending failed: a server may reject a request before it has received all of it.
  const auto received = receive_response(*connection_, parser, sent ? deadline : Clock::now());
  if (!sent || !received || !parser.can_reuse_connection()) {
    close();
  }
  if (!received) {
    // The first failure is the cause, unless the read has found that the certificate was rejected.
    const bool is_read_at_fault = sent || received.error().is_permanent;
    return at_endpoint(endpoint_, is_read_at_fault ? received.error() : sent.error());
  }
  return std::move(parser.response());
}

std::expected<Response, ClientError> Client::stream(const Request& request,
                                                    Duration idle_timeout,
                                                    const BodyCallback& on_body) {
  const auto bytes = begin_request(request);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  const std::unique_ptr<tls::BlockingStream> connection = std::move(connection_);
  if (const auto sent = send_request(*connection, *bytes, Clock::now() + idle_timeout); !sent) {
    return at_endpoint(endpoint_, sent.error());
  }
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max});
  if (const auto received = receive_stream(*connection, parser, idle_timeout, on_body); !received) {
    return at_endpoint(endpoint_, received.error());
  }
  return std::move(parser.response());
}

}  // namespace graftd::http
