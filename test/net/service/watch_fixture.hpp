#pragma once

#include "net/service/watch_set.hpp"
#include "test/net/auth/node.hpp"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace graftd::test {

// A single-node cluster with a WatchFeed, whose timers fire in advance_time().
class WatchNode : public AuthNode {
 public:
  replica::ClientResponse execute(const kv::Request& request) {
    replica::ClientResponse result{};
    submit_directly(request, [&](const replica::ClientResponse& response) { result = response; });
    run_pending();
    return result;
  }

  void put(const std::string& key, const std::string& value = "v") {
    execute(kv::PutRequest{{{key, value}}});
  }

  // Returns a response with the current revisions.
  replica::ClientResponse state() { return execute(kv::StatusRequest{}); }

  void advance_time(Duration duration) {
    elapsed += duration;
    for (const std::function<void()>& task : std::exchange(timers_, {})) {
      task();
    }
    run_pending();
  }

  std::shared_ptr<net::ClientAccount> connect(std::string_view remote = "127.0.0.1:1") const {
    return budget->open_account(remote, [](net::Resource /*scarce*/) {});
  }

  LeaderContact leader_contact = LeaderContact::present;
  std::shared_ptr<net::ClientBudget> budget = std::make_shared<net::ClientBudget>();
  const std::shared_ptr<service::WatchFeed> feed = std::make_shared<service::WatchFeed>(
      authorizer,
      service::WatchFeedOptions{
          .leader_contact = [this] { return leader_contact; },
          .call_at = [this](Instant /*time*/,
                            std::function<void()> task) { timers_.push_back(std::move(task)); }});

 private:
  std::vector<std::function<void()>> timers_;
};

}  // namespace graftd::test
