#include "net/clients/cpu_shares.hpp"

#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <thread>

namespace graftd::net {

TEST_CASE("a user with many connections delays neither another user nor the event loop") {
  boost::asio::io_context loop;
  CpuShares& cpu = boost::asio::use_service<CpuShares>(loop);
  const auto budget = std::make_shared<ClientBudget>();
  std::string order;
  for (const char* user : {"a", "a", "a", "a", "b"}) {
    const auto account = budget->open_account("10.0.0.1:1", [](Resource) {});
    account->identify(user, Trust::user);
    cpu.run(*account, [&order, user] {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
      order += user;
    });
  }
  boost::asio::post(loop, [&] { order += "-"; });
  loop.run();
  CHECK(order == "ab-aaa");
}

}  // namespace graftd::net
