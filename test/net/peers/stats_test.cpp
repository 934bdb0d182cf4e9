#include "test/net/peers/fixture.hpp"

#include <doctest/doctest.h>

namespace graftd::peer_test {

TEST_CASE("what one server has sent another, that one has received") {
  boost::asio::io_context loop;
  Server a(loop, identity(0));
  Server b(loop, identity(1));
  connect({&a, &b});
  a.send(name(1), 1, append_of(100'000));
  REQUIRE(run_until(loop, [&] { return b.received.size() == 1; }));
  const auto traffic = [](const Server& own, const Server& other) {
    return own.network.figures().traffic.at(other.own.node);
  };
  CHECK(run_until(loop, [&] {
    return traffic(a, b).sent_bytes == traffic(b, a).received_bytes &&
           traffic(b, a).sent_bytes == traffic(a, b).received_bytes;
  }));
  CHECK(traffic(a, b).sent_bytes > 100'000);
  CHECK(traffic(a, b).received_bytes < 10'000);
  CHECK(a.network.figures().traffic.size() == 1);
}

}  // namespace graftd::peer_test
