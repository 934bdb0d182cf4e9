#include "cmd/cli/system_info.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

TEST_CASE("the addresses for others are of this machine and not loopback") {
  for (const std::string& address : reachable_addresses()) {
    CHECK(is_local_address(address));
    CHECK_FALSE(address.starts_with("127."));
  }
  CHECK_FALSE(ipv4_address_towards({"127.0.0.1", 11000}));
  CHECK_FALSE(ipv4_address_towards({"no such name", 11000}));
  if (const auto address = ipv4_address_towards({"192.0.2.1", 11000})) {
    CHECK(is_local_address(*address));
  }
}

TEST_CASE("an address leads here when it is one of this machine, whatever its name") {
  CHECK(leads_here({"127.0.0.1", 1}));
  CHECK(leads_here({"localhost", 1}));
  CHECK_FALSE(leads_here({"192.0.2.1", 1}));
  CHECK_FALSE(leads_here({"no such name", 1}));
}

TEST_CASE("a process may open as many files as it says") {
  const std::size_t files = raise_open_files();
  CHECK(files >= 256);
  CHECK(raise_open_files() == files);
}

TEST_CASE("loopback is local; names and foreign addresses are not") {
  CHECK(is_local_address("127.0.0.1"));
  CHECK(is_local_address("127.1.2.3"));
  CHECK_FALSE(is_local_address("127.0.0.1.example"));
  CHECK_FALSE(is_local_address("192.0.2.1"));
  CHECK_FALSE(is_local_address("localhost"));
  CHECK_FALSE(is_local_address(""));
}

TEST_CASE("loopback addresses are this machine's alone") {
  for (const char* host : {"127.0.0.1", "127.8.9.10", "::1", "localhost"}) {
    CHECK(is_this_machine(host));
  }
  for (const char* host : {"0.0.0.0", "::", "192.168.0.1", "127.evil.example", "127", "node1"}) {
    CHECK(!is_this_machine(host));
  }
}

}  // namespace
}  // namespace graftd
