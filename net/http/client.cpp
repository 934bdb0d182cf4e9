#include "net/http/client.hpp"

#include "core/ascii.hpp"
#include "net/http/blocking_transport.hpp"
#include "net/http/syntax.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <utility>

namespace graftd {

namespace {

namespace http = boost::beast::http;
using Clock = std::chrono::steady_clock;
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
