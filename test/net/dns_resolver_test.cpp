#include "net/dns_resolver.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <doctest/doctest.h>

#include <chrono>
#include <cstring>
#include <future>
#include <netinet/in.h>

namespace graftd {
namespace {

using namespace std::chrono_literals;

int port_of(const Addresses& found) {
  sockaddr_in address{};
  REQUIRE(found->ai_family == AF_INET);
  std::memcpy(&address, found->ai_addr, sizeof(address));
  return ntohs(address.sin_port);
}

// As a name server that does not answer until it is let go.
struct Stuck {
  std::promise<void> gate;
  std::shared_future<void> open = gate.get_future().share();

  Resolver resolver() const {
    return [open = open](const char*, const char* port, const addrinfo* hints, addrinfo** first) {
      open.wait();
      return ::getaddrinfo("127.0.0.1", port, hints, first);
    };
  }

  static Resolver resolver_of_all() {
    return [](const char*, const char* port, const addrinfo* hints, addrinfo** first) {
      return ::getaddrinfo("127.0.0.1", port, hints, first);
    };
  }
};

TEST_CASE("an address needs no name server") {
  const Stuck stuck;
  const auto found = look_up("127.0.0.1", 11000, 0s, stuck.resolver());
  REQUIRE(found.has_value());
  CHECK(port_of(*found) == 11000);
  CHECK(look_up("::1", 11000, 0s, stuck.resolver()).has_value());
}

TEST_CASE("a name is looked up") {
  const auto found = look_up("localhost", 12000, 10s);
  REQUIRE(found.has_value());
  CHECK(*found != nullptr);
}

TEST_CASE("a name server that does not answer holds nobody longer than asked for") {
  Stuck stuck;
  const auto begin = std::chrono::steady_clock::now();
  const auto found = look_up("node0", 11000, 50ms, stuck.resolver());
  const auto took = std::chrono::steady_clock::now() - begin;
  REQUIRE(found.has_error());
  CHECK(found.error().message == "DNS lookup timeout");
  CHECK(took >= 50ms);
  CHECK(took < 5s);
  stuck.gate.set_value();
}

TEST_CASE("an unknown name is told with the reason") {
  const Resolver unknown = [](const char*, const char*, const addrinfo*, addrinfo**) {
    return EAI_NONAME;
  };
  const auto found = look_up("node0", 11000, 10s, unknown);
  REQUIRE(found.has_error());
  CHECK(found.error().message.starts_with("cannot resolve the host name ("));
}

TEST_CASE("look-ups that hang are limited, and are made again when they have ended") {
  Stuck stuck;
  int refused = 0;
  for (int i = 0; i < 40; ++i) {
    const auto found = look_up("node0", 11000, 0s, stuck.resolver());
    REQUIRE(found.has_error());
    refused += found.error().message == "too many DNS lookups are in progress" ? 1 : 0;
  }
  CHECK(refused == 8);
  stuck.gate.set_value();
  const auto deadline = std::chrono::steady_clock::now() + 10s;
  while (look_up("node0", 11000, 10s, stuck.resolver()).has_error()) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
  }
}

TEST_CASE("a loop goes on while a name hangs, and other names are found meanwhile") {
  Stuck stuck;
  boost::asio::io_context loop;
  const auto work = boost::asio::make_work_guard(loop);
  NameLookup hanging(loop, stuck.resolver());
  NameLookup other(loop, Stuck::resolver_of_all());
  int answers = 0;
  const auto count = [&](const NameLookup::Found& found) { answers += found ? 1 : 100; };
  hanging.begin("gone", 12000, count);
  other.begin("there", 12000, count);
  loop.run_one_for(10s);
  CHECK(answers == 1);
  hanging.begin("gone", 12000, count);  // the same thread answers
  stuck.gate.set_value();
  loop.run_one_for(10s);
  CHECK(answers == 2);
}

TEST_CASE("who has gone is not told any more") {
  Stuck stuck;
  boost::asio::io_context loop;
  const auto work = boost::asio::make_work_guard(loop);
  {
    NameLookup lookup(loop, stuck.resolver());
    lookup.begin("gone", 12000, [](const NameLookup::Found&) { FAIL("nobody is there"); });
  }
  stuck.gate.set_value();
  CHECK(loop.run_for(100ms) == 0);
}

}  // namespace
}  // namespace graftd
