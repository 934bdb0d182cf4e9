#include "test/net/peers/fixture.hpp"

#include <doctest/doctest.h>

// Tests the traffic counters of the peer network.

using namespace graftd::peers;

namespace graftd::peer_test {

TEST_CASE("the bytes counted as sent by one server equal those counted as received by the other") {
  boost::asio::io_context loop;
  TestPeer a(loop, peer_identity(0));
  TestPeer b(loop, peer_identity(1));
  connect_all({&a, &b});
  a.send(node_id(1), 1, make_append(100'000));
  REQUIRE(run_until(loop, [&] { return b.received.size() == 1; }));
  const auto traffic = [](const TestPeer& self, const TestPeer& other) {
    return self.network.stats().traffic.at(other.self.node);
  };
  CHECK(run_until(loop, [&] {
    return traffic(a, b).sent_bytes == traffic(b, a).received_bytes &&
           traffic(b, a).sent_bytes == traffic(a, b).received_bytes;
  }));
  CHECK(traffic(a, b).sent_bytes > 100'000);
  CHECK(traffic(a, b).received_bytes < 10'000);
  CHECK(a.network.stats().traffic.size() == 1);
}

}  // namespace graftd::peer_test
