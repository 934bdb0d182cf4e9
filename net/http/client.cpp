#include "net/http/client.hpp"

#include "core/ascii.hpp"
#include "net/dns_resolver.hpp"
#include "net/http/syntax.hpp"
#include "net/tls/session.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <memory>
#include <netinet/tcp.h>
#include <optional>
#include <poll.h>
#include <span>
#include <stdexcept>
#include <string_view>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd {

namespace {

using Clock = std::chrono::steady_clock;

// Waits until the socket is ready; false at the deadline.
bool wait_for(int socket, short events, Clock::time_point deadline) {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
    pollfd entry{.fd = socket, .events = events, .revents = 0};
    const int wait_ms = static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, 1 << 30));
    const int ready = ::poll(&entry, 1, wait_ms);
    if (ready > 0) {
      return true;
    }
    if (ready == 0) {
      return false;
    }
    if (errno != EINTR) {
      return true;  // the call that follows says what is wrong
    }
  }
}

// Returns an errno, 0 when the socket is connected.
int connect_socket(int socket, const addrinfo& address, Clock::time_point deadline) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) {
    return 0;
  }
  if (errno != EINPROGRESS) {
    return errno;
  }
  if (!wait_for(socket, POLLOUT, deadline)) {
    return ETIMEDOUT;
  }
  int error = 0;
  socklen_t size = sizeof(error);
  ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

boost::system::result<int, HttpFailure> open_connection(const HostPort& endpoint,
                                                        Duration timeout) {
  const std::string where = "cannot connect to " + to_string(endpoint) + ": ";
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto addresses = look_up(endpoint.host, endpoint.port, timeout);
  if (!addresses) {
    return HttpFailure{false, where + addresses.error().message};
  }
  int error = ENOENT;
  for (const addrinfo* address = addresses->get(); address != nullptr; address = address->ai_next) {
    const int socket = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket < 0 ? errno : connect_socket(socket, *address, deadline);
    if (socket >= 0 && error == 0) {
      const int on = 1;
      ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      return {boost::system::in_place_value, socket};
    }
    if (socket >= 0) {
      ::close(socket);
    }
  }
  return HttpFailure{false,
                     where + (error == ETIMEDOUT ? "no response before the timeout"
                                                 : std::generic_category().message(error))};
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
           wait_for(socket_, POLLOUT, deadline)) {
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
    if (sent.error && !wait_for(socket_, POLLOUT, deadline)) {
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
  while (got.error == boost::asio::error::would_block && wait_for(socket_, POLLIN, deadline)) {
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

namespace http = boost::beast::http;
using Parser = http::response_parser<http::string_body>;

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

HttpResponse to_response(Parser& parser) {
  HttpResponse response;
  auto& message = parser.get();
  response.status = message.result_int();
  for (const auto& field : message) {
    response.headers.emplace_back(lower(std::string(field.name_string())),
                                  std::string(field.value()));
  }
  response.body = std::move(message.body());
  return response;
}

// Reads one answer off the socket, through interim ones (1xx).
class AnswerReader {
 public:
  AnswerReader(HttpWire& wire, bool head_only, const HttpClientLimits& limits)
      : wire_(wire), head_only_(head_only), limits_(limits) {
    begin();
  }

  std::optional<HttpFailure> read(Clock::time_point deadline) {
    for (;;) {
      if (std::optional<HttpFailure> failure = parse()) {
        return failure;
      }
      if (parser_->is_done()) {
        if (parser_->get().result_int() / 100 != 1) {
          return std::nullopt;
        }
        begin();
        continue;
      }
      if (std::optional<HttpFailure> failure =
              receive(deadline, "no response before the timeout")) {
        return failure;
      }
    }
  }

  std::optional<HttpFailure> follow(Duration silence_max, const HttpConnection::Take& take) {
    parser_->body_limit(boost::none);
    const std::string silent =
        "no data received for " + std::to_string(silence_max / std::chrono::seconds(1)) + " s";
    for (;;) {
      if (std::optional<HttpFailure> failure = parse()) {
        return failure;
      }
      const bool is_success = parser_->is_header_done() && parser_->get().result_int() == 200;
      const std::string part =
          is_success ? std::exchange(parser_->get().body(), {}) : std::string();
      const bool is_enough = !part.empty() && !take(part);
      if (is_enough || parser_->is_done()) {
        return std::nullopt;
      }
      if (std::optional<HttpFailure> failure = receive(Clock::now() + silence_max, silent)) {
        return failure;
      }
    }
  }

  Parser& parser() { return *parser_; }

  bool may_keep_connection() const { return parser_->keep_alive() && pending_.empty() && !ended_; }

 private:
  void begin() {
    parser_ = std::make_unique<Parser>();
    parser_->header_limit(static_cast<std::uint32_t>(limits_.header_bytes_max));
    parser_->body_limit(limits_.body_bytes_max);
    parser_->eager(true);
    parser_->skip(head_only_);
  }

  std::optional<HttpFailure> receive(Clock::time_point deadline, std::string_view too_late) {
    std::array<char, 16384> bytes{};
    const Transfer got = wire_.receive(bytes, deadline);
    if (!got.error) {
      pending_.append(bytes.data(), got.size);
      return std::nullopt;
    }
    if (got.error == boost::asio::error::would_block) {
      return maybe_handled(std::string(too_late));
    }
    if (got.error != boost::asio::error::eof) {
      return wire_.refusal().value_or(maybe_handled(
          "the connection was lost before the response arrived: " + got.error.message()));
    }
    ended_ = true;
    boost::system::error_code ec;
    if (parser_->got_some()) {
      parser_->put_eof(ec);
    }
    if (ec || !parser_->is_done()) {
      return maybe_handled("the server closed the connection before the response arrived");
    }
    return std::nullopt;
  }

  std::optional<HttpFailure> parse() {
    while (!pending_.empty() && !parser_->is_done()) {
      boost::system::error_code ec;
      const std::size_t used = parser_->put(boost::asio::buffer(pending_), ec);
      pending_.erase(0, used);
      if (ec == http::error::need_more) {
        return std::nullopt;
      }
      if (ec == http::error::body_limit || ec == http::error::header_limit) {
        return maybe_handled("the response exceeds this client's size limit");
      }
      if (ec) {
        return maybe_handled("the response is not valid HTTP: " + ec.message());
      }
    }
    return std::nullopt;
  }

  HttpWire& wire_;
  bool head_only_;
  const HttpClientLimits& limits_;
  std::unique_ptr<Parser> parser_;
  std::string pending_;
  bool ended_ = false;
};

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
  AnswerReader answer(*wire_, false, limits_);
  failure = wire_->send_all(request_text(request, endpoint_, credentials_.token),
                            Clock::now() + silence_max);
  if (!failure) {
    failure = answer.follow(silence_max, take);
  }
  close();
  if (failure) {
    failure->message = to_string(endpoint_) + ": " + failure->message;
    return *std::move(failure);
  }
  return to_response(answer.parser());
}

boost::system::result<HttpResponse, HttpFailure> HttpConnection::call(const HttpRequest& request,
                                                                      Duration timeout) {
  if (std::optional<HttpFailure> unfit = prepare(request)) {
    return *std::move(unfit);
  }
  const Clock::time_point deadline = Clock::now() + timeout;
  const std::string text = request_text(request, endpoint_, credentials_.token);
  AnswerReader answer(*wire_, request.method == "HEAD", limits_);
  std::optional<HttpFailure> failure = wire_->send_all(text, deadline);
  // A server that refuses a request early may have answered before it had all of it.
  std::optional<HttpFailure> silence = answer.read(failure ? Clock::now() : deadline);
  if (silence) {
    close();
    HttpFailure& told = failure && !silence->lasts ? *failure : *silence;
    told.message = to_string(endpoint_) + ": " + told.message;
    return std::move(told);
  }
  if (failure || !answer.may_keep_connection()) {
    close();
  }
  return to_response(answer.parser());
}

}  // namespace graftd
