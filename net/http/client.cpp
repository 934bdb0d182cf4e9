#include "net/http/client.hpp"

#include "net/http/response_parser.hpp"
#include "net/http/syntax.hpp"
#include "net/sockets/blocking_socket.hpp"
#include "net/sockets/dns_resolver.hpp"
#include "net/tls/session.hpp"

#include <boost/asio/error.hpp>
#include <boost/beast/http/error.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <memory>
#include <optional>
#include <poll.h>
#include <span>
#include <stdexcept>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace graftd::http {

namespace {

using Clock = std::chrono::steady_clock;

// Resolves `endpoint` and connects to it within `timeout`. Returns the socket's descriptor.
std::expected<int, ClientError> open_connection(const HostPort& endpoint, Duration timeout) {
  const std::string prefix = fmt::format("cannot connect to {}: ", to_string(endpoint));
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto addresses = net::resolve_host(endpoint.host, endpoint.port, timeout);
  if (!addresses) {
    return std::unexpected(ClientError{false, prefix + addresses.error().message});
  }
  const auto socket = net::connect_tcp(addresses->get(), deadline);
  if (!socket) {
    const bool timed_out = socket.error() == boost::system::errc::timed_out;
    return std::unexpected(ClientError{
        .message =
            prefix + (timed_out ? "no response before the timeout" : socket.error().message()),
        .is_refused = socket.error() == boost::system::errc::connection_refused});
  }
  return *socket;
}

// Converts the return value of send() or recv(). EINTR is reported as would_block.
tls::IoResult to_io_result(ssize_t size) {
  if (size < 0) {
    return {.error = {errno == EINTR ? EAGAIN : errno, boost::system::system_category()}};
  }
  return {.error = {}, .size = static_cast<std::size_t>(size)};
}

}  // namespace

// The connection of a Client: a TCP socket, with or without TLS, with blocking operations.
class BlockingTransport {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  BlockingTransport() = default;
  ~BlockingTransport();
  BlockingTransport(const BlockingTransport&) = delete;
  BlockingTransport& operator=(const BlockingTransport&) = delete;

  // Connects and, if `credentials` has certificates, performs the TLS handshake. Returns nullopt on
  // success.
  std::optional<ClientError> open(const HostPort& endpoint,
                                  Duration timeout,
                                  const Credentials& credentials);

  // Returns true if the idle connection is readable and therefore must not be reused: the server
  // has either closed it or sent unsolicited data.
  bool is_stale() const;

  bool uses_tls() const { return tls_ != nullptr; }

  // Writes all of `text` to the socket. Returns nullopt on success.
  std::optional<ClientError> send_all(std::string_view text, Deadline deadline);
  // Waits for at least one byte. Reports eof if the server has closed the connection, and
  // would_block at the deadline.
  tls::IoResult receive(std::span<char> buffer, Deadline deadline);

  // Returns an error if the server rejected the client certificate, and thus read no request. In
  // TLS 1.3 this becomes known only when receive() fails.
  std::optional<ClientError> certificate_rejection() const;

 private:
  tls::HandshakeResult tls_handshake(Deadline deadline);
  tls::IoResult receive_plain(std::span<char> buffer, Deadline deadline) const;

  int socket_ = -1;
  std::unique_ptr<tls::Session> tls_;
};

BlockingTransport::~BlockingTransport() {
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

std::optional<ClientError> BlockingTransport::open(const HostPort& endpoint,
                                                   Duration timeout,
                                                   const Credentials& credentials) {
  const std::expected<int, ClientError> opened = open_connection(endpoint, timeout);
  if (!opened) {
    return opened.error();
  }
  socket_ = *opened;
  if (!credentials.certificates) {
    return std::nullopt;
  }
  tls_ = std::make_unique<tls::Session>(credentials.certificates, tls::Role::client, endpoint.host);
  const tls::HandshakeResult handshake = tls_handshake(Clock::now() + timeout);
  if (handshake.status == tls::HandshakeResult::Status::established) {
    return std::nullopt;
  }
  ::close(std::exchange(socket_, -1));
  tls_.reset();
  if (handshake.status == tls::HandshakeResult::Status::plaintext && credentials.allows_plaintext) {
    return open(endpoint, timeout, {});
  }
  return ClientError{
      .message = fmt::format("cannot connect to {}: {}", to_string(endpoint), handshake.reason),
      .is_permanent = handshake.status != tls::HandshakeResult::Status::disconnected,
      .certificate_problem = handshake.certificate_problem};
}

tls::HandshakeResult BlockingTransport::tls_handshake(Deadline deadline) {
  for (;;) {
    const std::optional<tls::HandshakeResult> result = tls_->handshake();
    while (tls_->flush(socket_) == boost::asio::error::would_block &&
           net::wait_for_socket(socket_, POLLOUT, deadline)) {
    }
    if (result) {
      return *result;
    }
    const tls::IoResult received = receive_plain(tls_->input_buffer(), deadline);
    if (received.error) {
      return received.error == boost::asio::error::would_block
                 ? tls::HandshakeResult{.reason = "no response before the timeout"}
                 : tls_->disconnect_result();
    }
    tls_->commit_input(received.size);
  }
}

bool BlockingTransport::is_stale() const {
  pollfd entry{.fd = socket_, .events = POLLIN, .revents = 0};
  return (tls_ && tls_->has_input()) || ::poll(&entry, 1, 0) != 0;
}

std::optional<ClientError> BlockingTransport::send_all(std::string_view text, Deadline deadline) {
  bool sent_some = tls_ != nullptr;  // A TLS write does not report partial progress.
  while (!text.empty()) {
    const tls::IoResult sent =
        tls_ ? tls_->write(socket_, {&text, 1})
             : to_io_result(::send(socket_, text.data(), text.size(), MSG_NOSIGNAL));
    sent_some = sent_some || sent.size > 0;
    text.remove_prefix(sent.size);
    if (sent.error && sent.error != boost::asio::error::would_block) {
      return ClientError{sent_some, "sending the request failed: " + sent.error.message()};
    }
    if (sent.error && !net::wait_for_socket(socket_, POLLOUT, deadline)) {
      return ClientError{sent_some, "timeout while sending the request"};
    }
  }
  return std::nullopt;
}

tls::IoResult BlockingTransport::receive(std::span<char> buffer, Deadline deadline) {
  if (!tls_) {
    return receive_plain(buffer, deadline);
  }
  for (;;) {
    if (const tls::IoResult read = tls_->read(buffer);
        read.error != boost::asio::error::would_block) {
      return read;
    }
    const tls::IoResult received = receive_plain(tls_->input_buffer(), deadline);
    if (received.error) {
      return received;
    }
    tls_->commit_input(received.size);
  }
}

tls::IoResult BlockingTransport::receive_plain(std::span<char> buffer, Deadline deadline) const {
  tls::IoResult received{boost::asio::error::would_block};
  while (received.error == boost::asio::error::would_block &&
         net::wait_for_socket(socket_, POLLIN, deadline)) {
    received = to_io_result(::recv(socket_, buffer.data(), buffer.size(), 0));
  }
  return received.error || received.size > 0 ? received : tls::IoResult{boost::asio::error::eof};
}

std::optional<ClientError> BlockingTransport::certificate_rejection() const {
  if (!tls_ || tls_->late_rejection().empty()) {
    return std::nullopt;
  }
  return ClientError{.message = tls_->late_rejection(),
                     .is_permanent = true,
                     .certificate_problem = tls_->late_problem()};
}

namespace {

ClientError not_sent(std::string message) { return {false, std::move(message)}; }

ClientError maybe_handled(std::string message) { return {true, std::move(message)}; }

std::string serialize_request(const Request& request,
                              const HostPort& endpoint,
                              const std::string& token) {
  std::string text = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}\r\n", request.method, request.target, to_string(endpoint));
  for (const auto& [name, value] : request.headers) {
    text += fmt::format("{}: {}\r\n", name, value);
  }
  if (!token.empty() && request.header("authorization") == nullptr) {
    text += fmt::format("Authorization: Bearer {}\r\n", token);
  }
  if (request.header("user-agent") == nullptr) {
    text += "User-Agent: graftd\r\n";
  }
  const bool expects_body =
      request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (expects_body || !request.body.empty()) {
    text += fmt::format("Content-Length: {}\r\n", request.body.size());
  }
  return fmt::format("{}\r\n{}", text, request.body);
}

// Returns true if the method, target or headers contain a byte that could inject a header or a
// second request.
bool has_line_break(const Request& request) {
  const auto contains_break = [](std::string_view text) {
    return text.find_first_of(std::string_view("\r\n\0", 3)) != std::string_view::npos;
  };
  return contains_break(request.method) || !is_printable_ascii(request.target) ||
         std::any_of(request.headers.begin(), request.headers.end(), [&](const auto& pair) {
           return contains_break(pair.first) || contains_break(pair.second);
         });
}

// Converts the result of ResponseParser::feed(). Returns nullopt if there was no error.
std::optional<ClientError> to_client_error(const boost::system::error_code& error) {
  if (!error) {
    return std::nullopt;
  }
  if (error == boost::beast::http::error::body_limit ||
      error == boost::beast::http::error::header_limit) {
    return maybe_handled("the response exceeds this client's size limit");
  }
  return maybe_handled("the response is not valid HTTP: " + error.message());
}

// Waits for the next bytes of the response and parses them. Returns nullopt on success.
std::optional<ClientError> receive_and_parse(BlockingTransport& transport,
                                             ResponseParser& parser,
                                             Clock::time_point deadline,
                                             std::string_view timeout_message) {
  std::array<char, 16384> buffer{};
  const tls::IoResult received = transport.receive(buffer, deadline);
  if (!received.error) {
    return to_client_error(parser.feed({buffer.data(), received.size}));
  }
  if (received.error == boost::asio::error::would_block) {
    return maybe_handled(std::string(timeout_message));
  }
  if (received.error != boost::asio::error::eof) {
    return transport.certificate_rejection().value_or(maybe_handled(
        "the connection was lost before the response arrived: " + received.error.message()));
  }
  if (!parser.feed_eof()) {
    std::string message = "the server closed the connection before the response arrived";
    if (!parser.is_header_done()) {
      message += " (it may have stopped, or this may be a Raft port instead of a client port)";
    }
    return maybe_handled(std::move(message));
  }
  return std::nullopt;
}

// Reads until `parser` holds a complete final response, skipping interim (1xx) ones.
std::optional<ClientError> read_response(BlockingTransport& transport,
                                         ResponseParser& parser,
                                         Clock::time_point deadline) {
  std::optional<ClientError> failure;
  while (!failure) {
    if (!parser.is_done()) {
      failure = receive_and_parse(transport, parser, deadline, "no response before the timeout");
    } else if (parser.response().status / 100 == 1) {
      failure = to_client_error(parser.start_next_response());
    } else {
      break;
    }
  }
  return failure;
}

// Reads a response until it is complete or `on_body` returns false. Passes the body of a 200
// response to `on_body` as it arrives, and leaves any other body in `parser`.
std::optional<ClientError> stream_response(BlockingTransport& transport,
                                           ResponseParser& parser,
                                           Duration idle_timeout,
                                           const Client::BodyCallback& on_body) {
  const std::string timeout_message =
      fmt::format("no data received for {} s", idle_timeout / std::chrono::seconds(1));
  while (!parser.is_done()) {
    if (auto failure =
            receive_and_parse(transport, parser, Clock::now() + idle_timeout, timeout_message)) {
      return failure;
    }
    Response& response = parser.response();
    if (response.status == 200 && !response.body.empty()) {
      const std::string piece = std::exchange(response.body, {});
      if (!on_body(piece)) {
        break;
      }
    }
  }
  return std::nullopt;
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

void Client::close() { transport_.reset(); }

std::optional<ClientError> Client::prepare(const Request& request) {
  if (has_line_break(request)) {
    return not_sent("the request contains an illegal line break or space");
  }
  if (!transport_ || transport_->is_stale()) {
    transport_ = std::make_unique<BlockingTransport>();
    if (auto failure = transport_->open(endpoint_, connect_timeout_, credentials_)) {
      close();
      return failure;
    }
  }
  if (!credentials_.is_endpoint_named && !transport_->uses_tls() &&
      (!credentials_.token.empty() || carries_credentials(request))) {
    return ClientError{
        .message = to_string(endpoint_) +
                   " was left out, because without TLS credentials go only to addresses that you "
                   "name; if you trust it, add it to -endpoints (in vizor, -nodes)",
        .is_permanent = true,
        .is_withheld = true};
  }
  return std::nullopt;
}

std::expected<Response, ClientError> Client::stream(const Request& request,
                                                    Duration idle_timeout,
                                                    const BodyCallback& on_body) {
  std::optional<ClientError> failure = prepare(request);
  if (failure) {
    return std::unexpected(*std::move(failure));
  }
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max});
  failure = transport_->send_all(serialize_request(request, endpoint_, credentials_.token),
                                 Clock::now() + idle_timeout);
  if (!failure) {
    failure = stream_response(*transport_, parser, idle_timeout, on_body);
  }
  close();
  if (failure) {
    failure->message = fmt::format("{}: {}", to_string(endpoint_), failure->message);
    return std::unexpected(*std::move(failure));
  }
  return std::move(parser.response());
}

std::expected<Response, ClientError> Client::call(const Request& request, Duration timeout) {
  if (std::optional<ClientError> error = prepare(request)) {
    return std::unexpected(*std::move(error));
  }
  const Clock::time_point deadline = Clock::now() + timeout;
  const std::string text = serialize_request(request, endpoint_, credentials_.token);
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max,
                         .max_body_bytes = limits_.body_bytes_max,
                         .skip_body = request.method == "HEAD"});
  std::optional<ClientError> failure = transport_->send_all(text, deadline);
  // Read even if sending failed: a server may reject a request before it has received all of it.
  std::optional<ClientError> read_failure =
      read_response(*transport_, parser, failure ? Clock::now() : deadline);
  if (read_failure) {
    close();
    ClientError& reported = failure && !read_failure->is_permanent ? *failure : *read_failure;
    reported.message = fmt::format("{}: {}", to_string(endpoint_), reported.message);
    return std::unexpected(std::move(reported));
  }
  if (failure || !parser.can_reuse_connection()) {
    close();
  }
  return std::move(parser.response());
}

}  // namespace graftd::http
