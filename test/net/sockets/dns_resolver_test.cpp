#include "net/sockets/dns_resolver.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <cstring>
#include <future>
#include <netinet/in.h>

// Tests host name resolution: resolve_host() with its timeout, and AsyncResolver.

namespace graftd::net {
namespace {

using namespace std::chrono_literals;

int port_of(const AddressList& addresses) {
  sockaddr_in address{};
  REQUIRE(addresses->ai_family == AF_INET);
  std::memcpy(&address, addresses->ai_addr, sizeof(address));
  return ntohs(address.sin_port);
}

// Simulates a DNS server that hangs: lookups through resolver() block until `release` is set, and
// then return 127.0.0.1.
struct BlockedDns {
  std::promise<void> release;
  std::shared_future<void> released = release.get_future().share();

  ResolveFunction resolver() const {
    return [released = released](
               const char*, const char* port, const addrinfo* hints, addrinfo** addresses) {
      released.wait();
      return ::getaddrinfo("127.0.0.1", port, hints, addresses);
    };
  }

  static ResolveFunction immediate_resolver() {
    return [](const char*, const char* port, const addrinfo* hints, addrinfo** addresses) {
      return ::getaddrinfo("127.0.0.1", port, hints, addresses);
    };
  }
};

TEST_CASE("an IP address is resolved without DNS") {
  const BlockedDns dns;
  const auto result = resolve_host("127.0.0.1", 11000, 0s, dns.resolver());
  REQUIRE(result.has_value());
  CHECK(port_of(*result) == 11000);
  CHECK(resolve_host("::1", 11000, 0s, dns.resolver()).has_value());
}

TEST_CASE("a host name is resolved") {
  const auto result = resolve_host("localhost", 12000, 10s);
  REQUIRE(result.has_value());
  CHECK(*result != nullptr);
}

TEST_CASE("resolve_host times out when the DNS server hangs") {
  BlockedDns dns;
  const auto start = std::chrono::steady_clock::now();
  const auto result = resolve_host("node0", 11000, 50ms, dns.resolver());
  const auto elapsed = std::chrono::steady_clock::now() - start;
  REQUIRE_FALSE(result.has_value());
  CHECK(result.error().message == "DNS lookup timeout");
  CHECK(elapsed >= 50ms);
  CHECK(elapsed < 5s);
  dns.release.set_value();
}

TEST_CASE("an unknown host name yields an error with the reason") {
  const ResolveFunction unknown = [](const char*, const char*, const addrinfo*, addrinfo**) {
    return EAI_NONAME;
  };
  const auto result = resolve_host("node0", 11000, 10s, unknown);
  REQUIRE_FALSE(result.has_value());
  CHECK(result.error().message.starts_with("cannot resolve the host name ("));
}

TEST_CASE("the number of hanging lookups is limited, and lookups work again once they finish") {
  BlockedDns dns;
  const auto is_rejected = [&] {
    const auto result = resolve_host("node0", 11000, 0s, dns.resolver());
    REQUIRE_FALSE(result.has_value());
    return result.error().message == "too many DNS lookups are in progress";
  };
  // The thread of an earlier test's lookup may not have ended yet, and counts until it has.
  const auto deadline = std::chrono::steady_clock::now() + 20s;
  for (int hanging = 0; hanging < 32;) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
    hanging += is_rejected() ? 0 : 1;
  }
  CHECK(is_rejected());
  dns.release.set_value();
  while (!resolve_host("node0", 11000, 10s, dns.resolver())) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
  }
}

TEST_CASE("a hanging lookup blocks neither the event loop nor other resolvers") {
  BlockedDns dns;
  boost::asio::io_context loop;
  const auto work_guard = boost::asio::make_work_guard(loop);
  AsyncResolver hanging(loop, dns.resolver());
  AsyncResolver other(loop, BlockedDns::immediate_resolver());
  int results = 0;
  const auto count = [&](const AsyncResolver::Result& result) { results += result ? 1 : 100; };
  hanging.resolve("gone", 12000, count);
  other.resolve("there", 12000, count);
  loop.run_one_for(10s);
  CHECK(results == 1);
  hanging.resolve("gone", 12000, count);  // Shares the thread of the pending lookup.
  dns.release.set_value();
  loop.run_one_for(10s);
  CHECK(results == 2);
}

TEST_CASE("a destroyed AsyncResolver does not run its callback") {
  BlockedDns dns;
  boost::asio::io_context loop;
  const auto work_guard = boost::asio::make_work_guard(loop);
  {
    AsyncResolver resolver(loop, dns.resolver());
    resolver.resolve("gone", 12000, [](const AsyncResolver::Result&) {
      FAIL("the callback ran after the resolver was destroyed");
    });
  }
  dns.release.set_value();
  CHECK(loop.run_for(100ms) == 0);
}

}  // namespace
}  // namespace graftd::net
