#include "net/clients/client_budget.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <thread>
#include <vector>

namespace graftd::net {
namespace {

constexpr std::size_t mib = 1 << 20;

// A budget with small limits on a server that requires credentials.
struct SmallBudget {
  struct Client {
    std::shared_ptr<ClientAccount> account;
    std::vector<Charge> charges{};
    int evictions = 0;
    Turn turn{};

    void hold(MemoryUse use, std::size_t bytes) { charges.push_back(account->charge(use, bytes)); }

    bool reserve(MemoryUse use, std::size_t bytes) {
      charges.push_back(account->try_reserve(use, bytes, turn));
      if (charges.back()) {
        turn.reset();
      }
      return static_cast<bool>(charges.back());
    }

    bool take(Resource resource, std::size_t amount = 1) {
      charges.push_back(account->try_charge(resource, amount));
      return static_cast<bool>(charges.back());
    }

    std::size_t take_all(Resource resource) {
      std::size_t count = 0;
      while (take(resource)) {
        ++count;
      }
      return count;
    }
  };

  explicit SmallBudget(std::size_t connections = 16, std::size_t watches = 160) {
    ClientBudgetOptions options;
    options.limits = {64 * mib, connections, 160, watches, 160, 16 * mib};
    options.anonymous_limits = {4 * mib, 4, 16, 0, 8, mib};
    options.requires_credentials = [this] { return requires_credentials; };
    options.logger = [this](const std::string& message) { log.push_back(message); };
    options.idle_eviction_after = {};
    options.flag = "-client-memory";
    options.now = [this] { return now; };
    budget = std::make_shared<ClientBudget>(options);
  }

  // An empty `user` leaves the client anonymous.
  Client& connect(const std::string& user, const std::string& address = "10.0.0.1") {
    Client& client = clients.emplace_back();
    client.account =
        budget->open_account(address + ":1000", [&client](Resource) { ++client.evictions; });
    if (!user.empty()) {
      client.account->identify(user, user == "root" ? Trust::admin : Trust::user);
    }
    return client;
  }

  bool requires_credentials = true;
  std::chrono::steady_clock::time_point now{};
  std::vector<std::string> log;
  std::shared_ptr<ClientBudget> budget;
  std::deque<Client> clients;
};

TEST_CASE_FIXTURE(SmallBudget, "a charge counts until it is released, also after the close") {
  Client& client = connect("");
  Charge charge = client.account->charge(Resource::memory, 1000);
  CHECK(budget->stats().anonymous_used.memory == 1000);
  client.account->identify("alice", Trust::user);
  charge.resize(3000);
  CHECK(budget->stats().anonymous_used.memory == 0);
  CHECK(budget->stats().used.memory == 3000);
  client.account->close();
  CHECK(budget->stats().used.connections == 0);
  CHECK(budget->stats().used.memory == 3000);
  charge = {};
  CHECK(budget->stats().used.memory == 0);
}

TEST_CASE("a crowd keeps its watches against newcomers, and leaves room for requests") {
  SmallBudget crowd(10'000);
  std::vector<const SmallBudget::Client*> watchers;
  for (int i = 0; i < 1500; ++i) {
    crowd.now += std::chrono::milliseconds(10);
    SmallBudget::Client& client = crowd.connect("agent", "host" + std::to_string(i));
    client.hold(MemoryUse::lasting, mib / 8);
    if (client.account->try_charge(Resource::watches)) {
      watchers.push_back(&client);
    } else {
      client.account->set_idle(true);
    }
  }
  CHECK(std::ranges::count(watchers, 0, &SmallBudget::Client::evictions) == std::ssize(watchers));
  CHECK(watchers.size() / 8 == crowd.budget->watch_memory_max() / mib);
  SmallBudget::Client& writer = crowd.connect("agent");
  CHECK(writer.take(Resource::requests));
  CHECK(writer.take(Resource::memory, 2 * mib));
  CHECK(writer.reserve(MemoryUse::request, 9 * mib));
  CHECK(writer.reserve(MemoryUse::response, 4 * mib));
  CHECK(std::ranges::count(watchers, 0, &SmallBudget::Client::evictions) == std::ssize(watchers));
  CHECK(crowd.connect("root").take(Resource::watches));
}

TEST_CASE_FIXTURE(SmallBudget, "a burst of requests and responses refuses no watch") {
  connect("alice").hold(MemoryUse::response, 50 * mib);
  CHECK(connect("alice").take(Resource::watches));
}

TEST_CASE_FIXTURE(SmallBudget, "another user gets a watch beside a crowd, and then displaces it") {
  Client& crowd = connect("agent");
  crowd.hold(MemoryUse::lasting, 50 * mib);
  Client& other = connect("alice");
  CHECK_FALSE(crowd.take(Resource::watches));
  CHECK(other.take(Resource::watches));
  CHECK(crowd.evictions == 0);
  other.hold(MemoryUse::lasting, 3 * mib);
  CHECK(other.take(Resource::watches));
  CHECK(crowd.evictions == 1);
}

TEST_CASE_FIXTURE(SmallBudget, "the oldest request runs although waiting input fills the memory") {
  for (int i = 0; i < 15; ++i) {
    REQUIRE(connect("alice").take(Resource::memory, 7 * mib / 2));
  }
  REQUIRE(clients[0].reserve(MemoryUse::request, 9 * mib));
  CHECK_FALSE(clients[1].reserve(MemoryUse::request, 9 * mib));
  CHECK_FALSE(clients[2].reserve(MemoryUse::request, mib));
  CHECK(clients[0].reserve(MemoryUse::response, 2 * mib));
  clients[0].charges.resize(1);
  CHECK_FALSE(clients[2].reserve(MemoryUse::request, mib));
  CHECK(clients[1].reserve(MemoryUse::request, 9 * mib));
  CHECK(budget->stats().evictions.memory == 0);
}

TEST_CASE_FIXTURE(SmallBudget, "short responses pass a waiting large one, and do not starve it") {
  constexpr std::size_t short_bytes = 128 << 10;
  Client& client = connect("alice");
  client.hold(MemoryUse::lasting, 43 * mib);
  Charge slow = client.account->charge(MemoryUse::response, 5 * mib);
  Turn large;
  REQUIRE(!client.account->try_reserve(MemoryUse::response, 8 * mib, large));
  CHECK(!client.reserve(MemoryUse::response, short_bytes + 1));
  const auto fill_with_short_responses = [&] {
    std::size_t count = 0;
    while (client.reserve(MemoryUse::response, short_bytes)) {
      ++count;
    }
    return count;
  };
  CHECK(fill_with_short_responses() == 35);  // They end at 82% of 64 MiB.
  slow.reset();
  CHECK(fill_with_short_responses() == 40);
  CHECK(client.account->try_reserve(MemoryUse::response, 8 * mib, large));
}

TEST_CASE_FIXTURE(SmallBudget, "unsent short responses delay a large one only beyond their line") {
  Client& client = connect("alice");
  client.hold(MemoryUse::response, 52 * mib);  // The line is at 52.5 MiB.
  Turn first;
  REQUIRE(!client.account->try_reserve(MemoryUse::response, mib, first));
  const Charge short_ones = client.account->count_short_responses(52 * mib);
  const Charge large = client.account->try_reserve(MemoryUse::response, mib, first);
  CHECK(large);
  first.reset();
  CHECK(!client.reserve(MemoryUse::response, mib));
}

TEST_CASE_FIXTURE(SmallBudget, "a request that has left or no longer asks delays nobody") {
  for (int i = 0; i < 15; ++i) {
    REQUIRE(connect("alice").take(Resource::memory, 7 * mib / 2));
  }
  REQUIRE(clients[0].reserve(MemoryUse::request, 3 * mib));
  REQUIRE_FALSE(clients[1].reserve(MemoryUse::request, 3 * mib));
  clients[0].charges.resize(1);
  REQUIRE_FALSE(clients[2].reserve(MemoryUse::request, 3 * mib));
  SUBCASE("left") { clients[1].turn.reset(); }
  SUBCASE("no longer asks") { now += 2 * WaitingLine::absence_max; }
  CHECK(clients[2].reserve(MemoryUse::request, 3 * mib));
}

TEST_CASE_FIXTURE(SmallBudget,
                  "the slow uploads of one user do not delay a user with more memory") {
  Client& apiserver = connect("apiserver");
  apiserver.hold(MemoryUse::lasting, 30 * mib);
  Client& slow = connect("slow");
  slow.hold(MemoryUse::upload, 21 * mib);
  CHECK(apiserver.reserve(MemoryUse::upload, 3 * mib));
}

TEST_CASE_FIXTURE(SmallBudget,
                  "one connection's slow uploads do not stop its user's other writes") {
  Client& slow = connect("alice");
  while (slow.reserve(MemoryUse::upload, 4 * mib)) {
  }
  Client& watcher = connect("alice");
  watcher.hold(MemoryUse::response, mib);
  CHECK(connect("alice").reserve(MemoryUse::upload, 3 * mib));
  CHECK(slow.account->holds_up_others());
  CHECK_FALSE(watcher.account->holds_up_others());
}

TEST_CASE_FIXTURE(SmallBudget, "leaked streams leave room for new connections") {
  Client& leaking = connect("alice");
  while (leaking.account->can_keep_stream()) {
    leaking.hold(MemoryUse::lasting, 64 << 10);
  }
  Client& other = connect("alice");
  CHECK(other.evictions == 0);
  CHECK(other.account->can_keep_stream());
}

TEST_CASE_FIXTURE(SmallBudget, "a guaranteed request causes no refusal of small calls or logins") {
  for (int i = 0; i < 15; ++i) {
    REQUIRE(connect("alice").take(Resource::memory, 7 * mib / 2));
  }
  REQUIRE(clients[0].reserve(MemoryUse::request, 9 * mib));
  Client& newcomer = connect("alice");
  CHECK(newcomer.evictions == 0);
  CHECK(newcomer.account->can_allocate(1024));
}

TEST_CASE_FIXTURE(SmallBudget, "only another user's wait evicts the largest consumer") {
  Client& hog = connect("hog");
  Client& sibling = connect("hog", "10.0.0.2");
  Client& other = connect("other");
  hog.hold(MemoryUse::response, 56 * mib);
  CHECK_FALSE(sibling.reserve(MemoryUse::response, 4 * mib));
  now += std::chrono::seconds(10);
  CHECK_FALSE(sibling.reserve(MemoryUse::response, 4 * mib));
  CHECK_FALSE(other.reserve(MemoryUse::response, 4 * mib));
  CHECK(hog.account->holds_up_others());
  CHECK_FALSE(other.account->holds_up_others());
  CHECK(hog.evictions == 0);
  now += std::chrono::seconds(2);
  CHECK(other.reserve(MemoryUse::response, 4 * mib));
  CHECK(hog.evictions == 1);
}

TEST_CASE_FIXTURE(SmallBudget,
                  "large responses wait until an evicted connection frees its memory") {
  Client& hog = connect("hog");
  Client& reader = connect("reader");
  hog.hold(MemoryUse::lasting, 70 * mib);
  REQUIRE(hog.evictions == 1);
  CHECK(reader.reserve(MemoryUse::response, 4 * mib));  // The oldest one is guaranteed.
  CHECK_FALSE(reader.reserve(MemoryUse::response, 4 * mib));
  hog.charges.clear();
  CHECK(reader.reserve(MemoryUse::response, 4 * mib));
}

TEST_CASE_FIXTURE(SmallBudget, "anonymous connections use free memory, and give way first") {
  Client& user = connect("alice");
  for (int i = 0; i < 3; ++i) {
    now += std::chrono::seconds(1);
    connect("").hold(MemoryUse::lasting, i < 2 ? 30 * mib : 3 * mib);
  }
  CHECK(budget->stats().evictions.memory == 0);
  CHECK(user.take(Resource::watches));
  CHECK(user.reserve(MemoryUse::response, 50 * mib));
  CHECK(budget->stats().anonymous_used.memory == 3 * mib);
  user.hold(MemoryUse::response, 14 * mib);
  CHECK(clients.back().evictions == 0);
  CHECK(user.evictions == 0);
}

TEST_CASE_FIXTURE(SmallBudget, "without contention one client may use the whole limit") {
  Client& only = connect("apiserver");
  CHECK(only.take_all(Resource::watches) == 160);
  CHECK(only.evictions == 0);
  CHECK(only.account->describe_refusal(Resource::watches).ends_with("raise -client-memory"));
  REQUIRE(log.size() == 1);
  CHECK(log[0].find("user apiserver at 10.0.0.1") != std::string::npos);
}

TEST_CASE_FIXTURE(SmallBudget, "another user is served from the reserve before anyone is evicted") {
  Client& hog = connect("hog");
  hog.take_all(Resource::watches);
  Client& other = connect("other");
  CHECK(other.take(Resource::watches, 40));
  CHECK(hog.evictions == 0);
  CHECK(other.take(Resource::watches));
  CHECK(hog.evictions == 1);
  CHECK_FALSE(hog.take(Resource::watches));
}

TEST_CASE_FIXTURE(SmallBudget,
                  "more connections and addresses do not use up other users' reserve") {
  for (int i = 0; i < 12; ++i) {
    connect("hog", "10.0.0." + std::to_string(i / 2)).take_all(Resource::requests);
  }
  CHECK(budget->stats().used.requests <= 180);
  CHECK(connect("other").take(Resource::requests, 20));
  CHECK(budget->stats().evictions.requests == 0);
  CHECK(connect("root").take(Resource::requests));
}

TEST_CASE_FIXTURE(SmallBudget,
                  "memory is taken from the largest user, not the largest connection") {
  Client& single = connect("single");
  single.charges.push_back(single.account->charge(Resource::memory, 20 * mib));
  std::vector<Client*> many;
  for (std::size_t size = 5; size <= 10; ++size) {
    many.push_back(&connect("many"));
    many.back()->charges.push_back(many.back()->account->charge(Resource::memory, size * mib));
  }
  CHECK(single.evictions == 0);
  CHECK(many.back()->evictions == 1);
  CHECK(budget->stats().evictions.memory == 1);
}

TEST_CASE_FIXTURE(SmallBudget, "at the memory limit another user is served") {
  Client& hog = connect("hog");
  hog.charges.push_back(hog.account->charge(Resource::memory, 64 * mib));
  CHECK_FALSE(hog.take(Resource::memory, 1));
  CHECK(connect("other").take(Resource::memory, mib));
  CHECK(hog.evictions == 1);
}

TEST_CASE_FIXTURE(SmallBudget, "others do not pay for a consumer that has already disconnected") {
  Client& other = connect("other");
  Client& gone = connect("gone");
  gone.charges.push_back(gone.account->charge(Resource::memory, 63 * mib));
  gone.account->close();
  other.charges.push_back(other.account->charge(Resource::memory, 2 * mib));
  CHECK(other.evictions == 0);
}

TEST_CASE_FIXTURE(SmallBudget, "another user is served while closed connections fill the memory") {
  Client& established = connect("other");
  Client& gone = connect("gone");
  gone.charges.push_back(gone.account->charge(Resource::memory, 63 * mib));
  gone.account->close();
  SUBCASE("on a new connection") { CHECK_FALSE(connect("other").account->is_evicted()); }
  SUBCASE("with a small request") { CHECK(established.take(Resource::memory, 1024)); }
  CHECK(established.evictions == 0);
  CHECK(budget->stats().evictions.memory == 0);
  CHECK(budget->stats().used.memory >= 63 * mib);
}

TEST_CASE_FIXTURE(SmallBudget, "small calls are served after the largest consumer is refused") {
  Client& hog = connect("alice");
  hog.charges.push_back(hog.account->charge(Resource::memory, 55 * mib));
  Client& other = connect("alice");
  CHECK_FALSE(hog.account->can_allocate(1024));
  CHECK(other.account->can_allocate(1024));
  CHECK_FALSE(other.account->can_allocate(64 << 10));
  CHECK(hog.evictions == 0);
}

TEST_CASE_FIXTURE(SmallBudget, "shared output counts once, and its holders are evicted for it") {
  Client& reader = connect("reader");
  REQUIRE(reader.take(Resource::memory, mib));
  const SharedOutput first = budget->share(std::string(40 * mib, 'x'));
  std::vector<Client*> slow = {&connect("slow"), &connect("slow")};
  for (Client* client : slow) {
    client->charges.push_back(client->account->charge_shared(first->size()));
  }
  CHECK(budget->stats().used.memory < 42 * mib);
  SharedOutput second = budget->share(std::string(30 * mib, 'x'));
  CHECK(slow[0]->evictions + slow[1]->evictions >= 1);
  CHECK(reader.evictions == 0);
  second.reset();
  CHECK(budget->stats().used.memory < 42 * mib);
}

TEST_CASE_FIXTURE(SmallBudget, "anonymous connections replace only each other, oldest first") {
  Client& user = connect("alice");
  user.account->set_idle(true);
  Client& elsewhere = connect("", "10.0.0.2");
  Client& oldest = connect("");
  for (int i = 0; i < 50; ++i) {
    now += std::chrono::milliseconds(1);
    REQUIRE(connect("").account != nullptr);
  }
  CHECK(oldest.evictions == 1);
  CHECK(clients.back().evictions == 0);
  CHECK(elsewhere.evictions == 0);
  CHECK(user.evictions == 0);
  CHECK(budget->stats().anonymous_used.connections == 4);
}

TEST_CASE_FIXTURE(SmallBudget, "one user cannot take all connections") {
  for (int i = 0; i < 16; ++i) {
    REQUIRE(connect("hog").evictions == 0);
  }
  CHECK(connect("hog").evictions == 1);
  clients[3].account->set_idle(true);
  CHECK(connect("hog").evictions == 0);
  CHECK(clients[3].evictions == 1);
  CHECK(connect("other").evictions == 0);
  CHECK(connect("hog", "10.0.0.2").evictions == 1);
  CHECK(clients[0].evictions == 0);
}

TEST_CASE_FIXTURE(SmallBudget, "an administrator gets in when all users hold equally little") {
  for (int i = 0; i < 16; ++i) {
    connect("user" + std::to_string(i));
  }
  CHECK(connect("late").evictions == 1);
  CHECK(connect("root").evictions == 0);
  CHECK(budget->stats().evictions.connections == 2);
}

TEST_CASE_FIXTURE(SmallBudget, "neither a probe nor an administrator's fleet displaces a watcher") {
  for (int i = 0; i < 16; ++i) {
    connect("root");
  }
  CHECK(connect("root").evictions == 1);
  const auto probe = budget->open_anonymous_account("10.0.0.2:1", [](Resource) {});
  probe->identify("", Trust::user);
  CHECK_FALSE(probe->is_evicted());
  CHECK(budget->stats().evictions.connections == 1);
}

TEST_CASE_FIXTURE(SmallBudget, "an address is an IPv4 address or an IPv6 /64") {
  CHECK(connect("", "[2001:db8:0:1:aaaa:b:c:d]").account->address() == "2001:db8:0:1::/64");
  CHECK(connect("", "10.1.2.3").account->address() == "10.1.2.3");
}

TEST_CASE("the sums return to zero after threads have charged, moved and evicted accounts") {
  ClientBudgetOptions options;
  options.limits.memory = 7 * mib;
  options.anonymous_limits.memory = mib;
  options.requires_credentials = [] { return true; };
  const auto budget = std::make_shared<ClientBudget>(options);
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&budget, thread] {
      std::deque<Charge> charges;
      for (int i = 0; i < 2000; ++i) {
        const auto account = budget->open_account("10.0.0.1:1", [](Resource) {});
        if (account == nullptr) {
          continue;
        }
        charges.push_back(account->charge(Resource::memory, 300'000));
        account->identify("user" + std::to_string(thread), Trust::user);
        charges.push_back(account->try_charge(Resource::memory, 300'000));
        while (charges.size() > 40) {
          charges.pop_front();
        }
      }
    });
  }
  threads.clear();
  const ClientBudgetStats stats = budget->stats();
  CHECK(stats.evictions.memory > 0);
  CHECK(stats.used.memory + stats.anonymous_used.memory == 0);
  CHECK(stats.used.connections + stats.anonymous_used.connections == 0);
}

}  // namespace
}  // namespace graftd::net
