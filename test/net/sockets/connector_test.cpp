#include "net/sockets/connector.hpp"

#include "net/sockets/blocking_socket.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <expected>
#include <thread>

// Tests that every address of a name gets its turn. connect_tcp() runs a Connector.

namespace graftd::net {
namespace {

using namespace std::chrono_literals;
using boost::asio::ip::tcp;
using Clock = std::chrono::steady_clock;

// The addresses of one name, on loopback.
class Name {
 public:
  std::uint16_t add_server() { return add(listen(16)); }

  void add_closed_port() {
    tcp::acceptor& bound = acceptors_.emplace_back(loop_, tcp::v4());
    bound.bind(any_port_);
    add(bound);
  }

  // The kernel drops the connection requests for a listener whose queue is full, as a firewall
  // does.
  tcp::acceptor& add_firewall() {
    tcp::acceptor& acceptor = listen(0);
    queued_.emplace_back(loop_).connect(acceptor.local_endpoint());
    add(acceptor);
    return acceptor;
  }

  // Returns the port that has accepted the connection.
  std::expected<std::uint16_t, boost::system::error_code> connect(Clock::duration timeout) {
    const auto socket = connect_tcp(&list_.front(), Clock::now() + timeout);
    if (!socket) {
      return std::unexpected(socket.error());
    }
    return tcp::socket(loop_, tcp::v4(), *socket).remote_endpoint().port();
  }

 private:
  tcp::acceptor& listen(int backlog) {
    tcp::acceptor& acceptor = acceptors_.emplace_back(loop_, tcp::v4());
    acceptor.bind(any_port_);
    acceptor.listen(backlog);
    return acceptor;
  }

  std::uint16_t add(const tcp::acceptor& acceptor) {
    tcp::endpoint& endpoint = endpoints_.emplace_back(acceptor.local_endpoint());
    addrinfo address{};
    address.ai_addr = endpoint.data();
    address.ai_addrlen = static_cast<socklen_t>(endpoint.size());
    list_.push_back(address);
    if (list_.size() > 1) {
      list_[list_.size() - 2].ai_next = &list_.back();
    }
    return endpoint.port();
  }

  const tcp::endpoint any_port_{boost::asio::ip::address_v4::loopback(), 0};
  boost::asio::io_context loop_;
  std::deque<tcp::acceptor> acceptors_;
  std::deque<tcp::socket> queued_;
  std::deque<tcp::endpoint> endpoints_;
  std::deque<addrinfo> list_;
};

TEST_CASE_FIXTURE(Name, "the last of many addresses gets its turn within the timeout") {
  for (int i = 0; i < 20; ++i) {
    add_firewall();
    add_closed_port();
  }
  const std::uint16_t port = add_server();
  CHECK(connect(4s).value() == port);
}

TEST_CASE_FIXTURE(Name, "the first address is preferred") {
  const std::uint16_t port = add_server();
  add_server();
  CHECK(connect(30s).value() == port);
}

TEST_CASE_FIXTURE(Name, "a slow address keeps its chance after the later ones have failed") {
  tcp::acceptor& slow = add_firewall();
  add_closed_port();
  // The connection request that the kernel repeats after a second finds room.
  const std::jthread server([&] {
    std::this_thread::sleep_for(500ms);
    slow.accept();
  });
  CHECK(connect(30s).value() == slow.local_endpoint().port());
}

TEST_CASE_FIXTURE(Name, "a refusal at any address explains the failure") {
  add_firewall();
  CHECK(connect(100ms).error() == boost::system::errc::timed_out);
  add_closed_port();
  CHECK(connect(500ms).error() == boost::system::errc::connection_refused);
  add_firewall();
  CHECK(connect(500ms).error() == boost::system::errc::connection_refused);
}

}  // namespace
}  // namespace graftd::net
