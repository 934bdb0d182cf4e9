#include "cmd/client/bench/connection.hpp"

#include "cmd/cli/cluster/credentials.hpp"

#include <boost/asio/write.hpp>
#include <boost/beast/http/read.hpp>
#include <fmt/format.h>

#include <array>
#include <stdexcept>
#include <utility>

namespace graftd::bench {
namespace {

namespace beast_http = boost::beast::http;
using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr std::uint64_t response_bytes_max = 8 << 20;

}  // namespace

std::string_view label_of(TransportError error) {
  constexpr std::array<std::string_view, 3> labels = {"refused", "timed out", "broken"};
  return labels.at(std::to_underlying(error));
}

std::vector<Target> resolve_targets(const std::vector<HostPort>& endpoints) {
  constexpr Duration lookup_timeout = std::chrono::seconds(30);
  std::vector<Target> targets;
  for (const HostPort& endpoint : endpoints) {
    auto found = net::resolve_host(endpoint.host, endpoint.port, lookup_timeout);
    if (!found) {
      throw std::runtime_error(
          fmt::format("bench: {}: {}", to_string(endpoint), found.error().message));
    }
    targets.push_back(
        {.addresses = *std::move(found), .host_header = to_string(endpoint), .endpoint = endpoint});
  }
  return targets;
}

Connection::Connection(boost::asio::io_context& loop,
                       const std::vector<Target>& targets,
                       std::size_t first_target,
                       Duration timeout,
                       CompletionHandler on_complete)
    : targets_(targets),
      target_index_(first_target % targets.size()),
      timeout_(timeout),
      on_complete_(std::move(on_complete)),
      certificates_(cli::process_credentials().certificates),
      connector_(loop),
      socket_(http::Socket::TcpSocket(loop)) {}

void Connection::send() {
  deadline_ = std::chrono::steady_clock::now() + timeout_;
  if (connected_) {
    write();
  } else {
    connect();
  }
}

void Connection::check_deadline(std::chrono::steady_clock::time_point now) {
  if (now >= deadline_) {
    timed_out_ = true;
    error_code ignored;
    socket_.close(ignored);
    if (connector_.is_connecting()) {
      fail(connector_.give_up(), TransportError::refused);
    }
  }
}

void Connection::connect() {
  connector_.connect(
      targets_[target_index_].addresses.get(), deadline_, [this](net::Connector::Result result) {
        if (!result) {
          return fail(result.error(), TransportError::refused);
        }
        const tcp protocol = result->local_endpoint().protocol();
        socket_.next_layer().assign(protocol, result->release());
        connected_ = true;
        error_code ignored;
        socket_.set_option(tcp::no_delay(true), ignored);
        if (certificates_) {
          handshake();
        } else {
          write();
        }
      });
}

void Connection::handshake() {
  socket_.async_handshake(certificates_,
                          tls::Role::client,
                          targets_[target_index_].endpoint.host,
                          [this](const tls::HandshakeResult& result) {
                            if (result.status == tls::HandshakeResult::Status::established) {
                              write();
                            } else {
                              fail({}, TransportError::refused);
                            }
                          });
}

void Connection::write() {
  boost::asio::async_write(
      socket_, boost::asio::buffer(request_), [this](const error_code& ec, std::size_t) {
        if (ec) {
          return fail(ec, TransportError::broken);
        }
        read();
      });
}

void Connection::read() {
  parser_.emplace();
  parser_->body_limit(response_bytes_max);
  beast_http::async_read(socket_, buffer_, *parser_, [this](const error_code& ec, std::size_t) {
    if (ec) {
      return fail(ec, TransportError::broken);
    }
    on_response();
  });
}

void Connection::on_response() {
  deadline_ = std::chrono::steady_clock::time_point::max();
  if (timed_out_ || !parser_->get().keep_alive()) {
    timed_out_ = false;
    error_code ignored;
    socket_.close(ignored);
    connected_ = false;
  }
  on_complete_({});
}

void Connection::fail(const error_code& ec, TransportError error) {
  error_code ignored;
  socket_.close(ignored);
  buffer_.clear();
  connected_ = false;
  deadline_ = std::chrono::steady_clock::time_point::max();
  target_index_ = (target_index_ + 1) % targets_.size();
  const bool timed_out = std::exchange(timed_out_, false);
  if (ec == boost::asio::error::operation_aborted && !timed_out) {
    return;  // The benchmark is shutting down.
  }
  on_complete_(std::unexpected(timed_out ? TransportError::timed_out : error));
}

}  // namespace graftd::bench
