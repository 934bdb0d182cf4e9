#include "net/http/client.hpp"

#include "net/blocking_socket.hpp"
#include "net/dns_resolver.hpp"
#include "net/http/response_parser.hpp"
#include "net/http/syntax.hpp"
#include "net/tls/session.hpp"

#include <boost/asio/error.hpp>
#include <boost/beast/http/error.hpp>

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

namespace graftd {

namespace {

using Clock = std::chrono::steady_clock;

boost::system::result<int, HttpFailure> open_connection(const HostPort& endpoint,
                                                        Duration timeout) {
  const std::string where = "cannot connect to " + to_string(endpoint) + ": ";
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto addresses = look_up(endpoint.host, endpoint.port, timeout);
  if (!addresses) {
    return HttpFailure{false, where + addresses.error().message};
  }
  const boost::system::result<int> socket = connect_tcp(addresses->get(), deadline);
  if (!socket) {
    const bool timed_out = socket.error() == boost::system::errc::timed_out;
    return HttpFailure{
        false, where + (timed_out ? "no response before the timeout" : socket.error().message())};
  }
  return {boost::system::in_place_value, *socket};
}

Transfer transfer_of(ssize_t size) {
  if (size < 0) {
    return {.error = {errno == EINTR ? EAGAIN : errno, boost::system::system_category()}};
  }
  return {.error = {}, .size = static_cast<std::size_t>(size)};
}

}  // namespace

// The bytes of an HttpConnection, in TLS or not. It blocks.
class HttpWire {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  HttpWire() = default;
  ~HttpWire();
  HttpWire(const HttpWire&) = delete;
  HttpWire& operator=(const HttpWire&) = delete;

  std::optional<HttpFailure> open(const HostPort& endpoint,
                                  Duration timeout,
                                  const HttpCredentials& credentials);

  // An idle connection has nothing to read: if it has, the other side has closed it, or talks when
  // it was not asked.
  bool is_stale() const;

  // Nothing when all of it is with the kernel.
  std::optional<HttpFailure> send_all(std::string_view text, Deadline deadline);
  // At least a byte, or an error: eof, or would_block at the deadline.
  Transfer receive(std::span<char> into, Deadline deadline);

  // After an error of that: the server has refused our certificate, and read no request.
  std::optional<HttpFailure> refusal() const;

 private:
  Handshake shake_hands(Deadline deadline);
  Transfer receive_plain(std::span<char> into, Deadline deadline) const;

  int socket_ = -1;
  std::unique_ptr<TlsSession> tls_;
};

HttpWire::~HttpWire() {
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

std::optional<HttpFailure> HttpWire::open(const HostPort& endpoint,
                                          Duration timeout,
                                          const HttpCredentials& credentials) {
  const boost::system::result<int, HttpFailure> opened = open_connection(endpoint, timeout);
  if (!opened) {
    return opened.error();
  }
  socket_ = *opened;
  if (!credentials.certificates) {
    return std::nullopt;
  }
  tls_ = std::make_unique<TlsSession>(credentials.certificates, TlsRole::client, endpoint.host);
  const Handshake handshake = shake_hands(Clock::now() + timeout);
  if (handshake.end == Handshake::End::secured) {
    return std::nullopt;
  }
  ::close(std::exchange(socket_, -1));
  tls_.reset();
  if (handshake.end == Handshake::End::plain && credentials.falls_back) {
    return open(endpoint, timeout, {});
  }
  return HttpFailure{.message = "cannot connect to " + to_string(endpoint) + ": " + handshake.why,
                     .lasts = handshake.end != Handshake::End::broken};
}

Handshake HttpWire::shake_hands(Deadline deadline) {
  for (;;) {
    const std::optional<Handshake> done = tls_->shake_hands();
    while (tls_->flush(socket_) == boost::asio::error::would_block &&
           wait_for_socket(socket_, POLLOUT, deadline)) {
    }
    if (done) {
      return *done;
    }
    const Transfer got = receive_plain(tls_->space(), deadline);
    if (got.error) {
      return got.error == boost::asio::error::would_block
                 ? Handshake{.why = "no response before the timeout"}
                 : tls_->cut_short();
    }
    tls_->filled(got.size);
  }
}

bool HttpWire::is_stale() const {
  pollfd entry{.fd = socket_, .events = POLLIN, .revents = 0};
  return (tls_ && tls_->has_input()) || ::poll(&entry, 1, 0) != 0;
}

std::optional<HttpFailure> HttpWire::send_all(std::string_view text, Deadline deadline) {
  bool sent_some = tls_ != nullptr;  // it does not tell of a part
  while (!text.empty()) {
    const Transfer sent =
        tls_ ? tls_->write(socket_, {&text, 1})
             : transfer_of(::send(socket_, text.data(), text.size(), MSG_NOSIGNAL));
    sent_some = sent_some || sent.size > 0;
    text.remove_prefix(sent.size);
    if (sent.error && sent.error != boost::asio::error::would_block) {
      return HttpFailure{sent_some, "sending the request failed: " + sent.error.message()};
    }
    if (sent.error && !wait_for_socket(socket_, POLLOUT, deadline)) {
      return HttpFailure{sent_some, "timeout while sending the request"};
    }
  }
  return std::nullopt;
}

Transfer HttpWire::receive(std::span<char> into, Deadline deadline) {
  if (!tls_) {
    return receive_plain(into, deadline);
  }
  for (;;) {
    if (const Transfer read = tls_->read(into); read.error != boost::asio::error::would_block) {
      return read;
    }
    const Transfer got = receive_plain(tls_->space(), deadline);
    if (got.error) {
      return got;
    }
    tls_->filled(got.size);
  }
}

Transfer HttpWire::receive_plain(std::span<char> into, Deadline deadline) const {
  Transfer got{boost::asio::error::would_block};
  while (got.error == boost::asio::error::would_block &&
         wait_for_socket(socket_, POLLIN, deadline)) {
    got = transfer_of(::recv(socket_, into.data(), into.size(), 0));
  }
  return got.error || got.size > 0 ? got : Transfer{boost::asio::error::eof};
}

std::optional<HttpFailure> HttpWire::refusal() const {
  if (!tls_ || tls_->late_refusal().empty()) {
    return std::nullopt;
  }
  return HttpFailure{.message = tls_->late_refusal(), .lasts = true};
}

namespace {

HttpFailure not_sent(std::string message) { return {false, std::move(message)}; }

HttpFailure maybe_handled(std::string message) { return {true, std::move(message)}; }

std::string request_text(const HttpRequest& request,
                         const HostPort& endpoint,
                         const std::string& token) {
  std::string text =
      request.method + " " + request.target + " HTTP/1.1\r\nHost: " + to_string(endpoint) + "\r\n";
  for (const auto& [name, value] : request.headers) {
    text += name + ": " + value + "\r\n";
  }
  if (!token.empty() && request.header("authorization") == nullptr) {
    text += "Authorization: Bearer " + token + "\r\n";
  }
  const bool carries_body =
      request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (carries_body || !request.body.empty()) {
    text += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
  }
  return text + "\r\n" + request.body;
}

bool has_line_break(const HttpRequest& request) {
  const auto breaks = [](std::string_view text) {
    return text.find_first_of(std::string_view("\r\n\0", 3)) != std::string_view::npos;
  };
  return breaks(request.method) || !is_printable_ascii(request.target) ||
         std::any_of(request.headers.begin(), request.headers.end(), [&](const auto& pair) {
           return breaks(pair.first) || breaks(pair.second);
         });
}

// Converts the result of ResponseParser::feed(). Returns nullopt if there was no error.
std::optional<HttpFailure> parse_failure(const boost::system::error_code& error) {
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
std::optional<HttpFailure> receive_and_parse(HttpWire& wire,
                                             ResponseParser& parser,
                                             Clock::time_point deadline,
                                             std::string_view timeout_message) {
  std::array<char, 16384> buffer{};
  const Transfer received = wire.receive(buffer, deadline);
  if (!received.error) {
    return parse_failure(parser.feed({buffer.data(), received.size}));
  }
  if (received.error == boost::asio::error::would_block) {
    return maybe_handled(std::string(timeout_message));
  }
  if (received.error != boost::asio::error::eof) {
    return wire.refusal().value_or(maybe_handled(
        "the connection was lost before the response arrived: " + received.error.message()));
  }
  if (!parser.feed_eof()) {
    return maybe_handled("the server closed the connection before the response arrived");
  }
  return std::nullopt;
}

// Reads until `parser` holds a complete final response, skipping interim (1xx) ones.
std::optional<HttpFailure> read_response(HttpWire& wire,
                                         ResponseParser& parser,
                                         Clock::time_point deadline) {
  std::optional<HttpFailure> failure;
  while (!failure) {
    if (!parser.is_done()) {
      failure = receive_and_parse(wire, parser, deadline, "no response before the timeout");
    } else if (parser.response().status / 100 == 1) {
      failure = parse_failure(parser.start_next_response());
    } else {
      break;
    }
  }
  return failure;
}

// Reads a response until it is complete or `on_body` returns false. Passes the body of a 200
// response to `on_body` as it arrives, and leaves any other body in `parser`.
std::optional<HttpFailure> stream_response(HttpWire& wire,
                                           ResponseParser& parser,
                                           Duration idle_timeout,
                                           const HttpConnection::Take& on_body) {
  const std::string timeout_message =
      "no data received for " + std::to_string(idle_timeout / std::chrono::seconds(1)) + " s";
  while (!parser.is_done()) {
    if (auto failure =
            receive_and_parse(wire, parser, Clock::now() + idle_timeout, timeout_message)) {
      return failure;
    }
    HttpResponse& response = parser.response();
    if (response.status == 200 && !response.body.empty() &&
        !on_body(std::exchange(response.body, {}))) {
      break;
    }
  }
  return std::nullopt;
}

}  // namespace

void throw_exception_from_error(const HttpFailure& failure,
                                const boost::source_location& /*where*/) {
  throw std::runtime_error(failure.message);
}

HttpConnection::HttpConnection(const HostPort& endpoint,
                               Duration connect_timeout,
                               HttpClientLimits limits,
                               HttpCredentials credentials)
    : endpoint_(endpoint),
      connect_timeout_(connect_timeout),
      limits_(limits),
      credentials_(std::move(credentials)) {}

HttpConnection::~HttpConnection() = default;
HttpConnection::HttpConnection(HttpConnection&& other) noexcept = default;
HttpConnection& HttpConnection::operator=(HttpConnection&& other) noexcept = default;

void HttpConnection::close() { wire_.reset(); }

std::optional<HttpFailure> HttpConnection::prepare(const HttpRequest& request) {
  if (has_line_break(request)) {
    return not_sent("the request contains an illegal line break or space");
  }
  if (wire_ && !wire_->is_stale()) {
    return std::nullopt;
  }
  wire_ = std::make_unique<HttpWire>();
  std::optional<HttpFailure> failure = wire_->open(endpoint_, connect_timeout_, credentials_);
  if (failure) {
    close();
  }
  return failure;
}

boost::system::result<HttpResponse, HttpFailure> HttpConnection::follow(const HttpRequest& request,
                                                                        Duration silence_max,
                                                                        const Take& take) {
  std::optional<HttpFailure> failure = prepare(request);
  if (failure) {
    return *std::move(failure);
  }
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max});
  failure = wire_->send_all(request_text(request, endpoint_, credentials_.token),
                            Clock::now() + silence_max);
  if (!failure) {
    failure = stream_response(*wire_, parser, silence_max, take);
  }
  close();
  if (failure) {
    failure->message = to_string(endpoint_) + ": " + failure->message;
    return *std::move(failure);
  }
  return std::move(parser.response());
}

boost::system::result<HttpResponse, HttpFailure> HttpConnection::call(const HttpRequest& request,
                                                                      Duration timeout) {
  if (std::optional<HttpFailure> unfit = prepare(request)) {
    return *std::move(unfit);
  }
  const Clock::time_point deadline = Clock::now() + timeout;
  const std::string text = request_text(request, endpoint_, credentials_.token);
  ResponseParser parser({.max_header_bytes = limits_.header_bytes_max,
                         .max_body_bytes = limits_.body_bytes_max,
                         .skip_body = request.method == "HEAD"});
  std::optional<HttpFailure> failure = wire_->send_all(text, deadline);
  // A server that refuses a request early may have answered before it had all of it.
  std::optional<HttpFailure> silence =
      read_response(*wire_, parser, failure ? Clock::now() : deadline);
  if (silence) {
    close();
    HttpFailure& told = failure && !silence->lasts ? *failure : *silence;
    told.message = to_string(endpoint_) + ": " + told.message;
    return std::move(told);
  }
  if (failure || !parser.can_reuse_connection()) {
    close();
  }
  return std::move(parser.response());
}

}  // namespace graftd
