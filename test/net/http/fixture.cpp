#include "test/net/http/fixture.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <netinet/in.h>
#include <stdexcept>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>

namespace graftd::test {

namespace {

constexpr int wait_seconds_max = 5;

void echo_handler(http::Request request, http::Responder respond) { respond(echo(request)); }

std::size_t content_length(std::string_view headers) {
  constexpr std::string_view name = "Content-Length: ";
  const std::size_t pos = headers.find(name);
  return pos == std::string_view::npos ? 0
                                       : std::stoul(std::string(headers.substr(pos + name.size())));
}

}  // namespace

http::Response echo(const http::Request& request) {
  http::Response response;
  response.body = request.method + " " + request.path + "?" + request.query + " " + request.body;
  return response;
}

http::ServerOptions options_with_limit(net::Resource resource, std::size_t amount) {
  net::ClientBudgetOptions budget;
  budget.limits[resource] = amount;
  http::ServerOptions options;
  options.budget = std::make_shared<net::ClientBudget>(std::move(budget));
  return options;
}

ServerThread::ServerThread(http::ServerOptions options, http::Handler handler) {
  server_.emplace(thread_.loop(),
                  std::move(options),
                  handler ? std::move(handler) : http::Handler(echo_handler));
  server_->listen("127.0.0.1", 0);
  port_ = server_->port();
  thread_.start();
}

ServerThread::~ServerThread() {
  run_on_loop([this] { server_.reset(); });
}

bool ServerThread::eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(wait_seconds_max);
  while (std::chrono::steady_clock::now() < deadline) {
    bool satisfied = false;
    run_on_loop([&] { satisfied = condition(); });
    if (satisfied) {
      return true;
    }
    std::this_thread::yield();
  }
  return false;
}

RawClient::RawClient(std::uint16_t port, int receive_buffer_bytes)
    : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  const timeval timeout{.tv_sec = wait_seconds_max, .tv_usec = 0};
  ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
  ::setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
  if (receive_buffer_bytes > 0) {
    ::setsockopt(
        socket_, SOL_SOCKET, SO_RCVBUF, &receive_buffer_bytes, sizeof(receive_buffer_bytes));
  }
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    throw std::runtime_error("cannot connect to the server under test");
  }
}

RawClient::RawClient(RawClient&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)), pending_(std::move(other.pending_)) {}

RawClient::~RawClient() { close(); }

void RawClient::close() {
  if (socket_ >= 0) {
    ::close(std::exchange(socket_, -1));
  }
}

bool RawClient::send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t size = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size <= 0) {
      return false;
    }
    bytes.remove_prefix(static_cast<std::size_t>(size));
  }
  return true;
}

void RawClient::finish_sending() { ::shutdown(socket_, SHUT_WR); }

bool RawClient::fill() {
  std::array<char, 16384> bytes{};
  const ssize_t size = ::recv(socket_, bytes.data(), bytes.size(), 0);
  if (size > 0) {
    pending_.append(bytes.data(), static_cast<std::size_t>(size));
  }
  return size > 0;
}

std::string RawClient::receive(std::size_t size) {
  while (pending_.size() < size && fill()) {
  }
  std::string out = std::move(pending_);
  pending_ = out.size() > size ? out.substr(size) : std::string();
  out.resize(std::min(out.size(), size));
  return out;
}

std::string RawClient::receive_some() {
  if (pending_.empty()) {
    fill();
  }
  return std::exchange(pending_, {});
}

std::string RawClient::read_response(bool headers_only) {
  constexpr std::string_view blank_line = "\r\n\r\n";
  while (pending_.find(blank_line) == std::string::npos && fill()) {
  }
  const std::size_t end = pending_.find(blank_line);
  if (end == std::string::npos) {
    return std::exchange(pending_, {});
  }
  const std::size_t header_bytes = end + blank_line.size();
  return receive(header_bytes +
                 (headers_only ? 0 : content_length(pending_.substr(0, header_bytes))));
}

bool RawClient::at_eof() {
  if (!pending_.empty()) {
    return false;
  }
  char byte = 0;
  return ::recv(socket_, &byte, 1, 0) == 0;
}

unsigned status_of(std::string_view response) {
  constexpr std::string_view version = "HTTP/1.1 ";
  return response.starts_with(version)
             ? static_cast<unsigned>(std::stoul(std::string(response.substr(version.size(), 3))))
             : 0;
}

std::string body_of(std::string_view response) {
  const std::size_t end = response.find("\r\n\r\n");
  return end == std::string_view::npos ? "" : std::string(response.substr(end + 4));
}

bool contains(std::string_view text, std::string_view substring) {
  return text.find(substring) != std::string_view::npos;
}

}  // namespace graftd::test
