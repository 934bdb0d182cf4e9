#include "net/clients/client_budget.hpp"
#include "net/clients/request_cost.hpp"
#include "net/grpc/call_gate.hpp"
#include "net/http2/limits.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <list>
#include <map>
#include <random>
#include <string>
#include <vector>

// Runs a ClientBudget and the gates of gRPC calls, without sockets and on a simulated clock,
// against random mixes of uploads, downloads, watches and logins. The store is absent, because
// nothing that it does reaches the budget. Three properties are checked:
//
//   1. The sum stays within the limit.
//   2. Every call of a client that keeps up ends.
//   3. Such a client is evicted only before it has logged in, or if its user is the largest of
//      several.

namespace graftd::grpc {
namespace {

using net::MemoryUse;
using net::Resource;

constexpr std::size_t mib = 1 << 20;
constexpr std::size_t memory_limit = 160 * mib;  // The default under a limit of 512 MiB.
constexpr std::size_t connection_bytes = 70 << 10;
constexpr auto tick = net::ClientAccount::retry_interval;
constexpr auto stall_ticks_max = net::ClientAccount::contended_stall_timeout / tick;
constexpr auto uncontended_stall_ticks_max = std::chrono::minutes(1) / tick;

// One unary call, with the steps that CallStream and RequestScheduler take for it.
struct SimulatedCall {
  enum class Step : std::uint8_t { reserve, upload, start, await_memory, run, download, done };

  SimulatedCall(net::ClientAccount& account, std::size_t upload, std::size_t download)
      : gate(account), request_bytes(upload), response_bytes(download) {}

  CallGate gate;
  const std::size_t request_bytes;
  const std::size_t response_bytes;
  Step step = Step::reserve;
  int transfer_ticks = 0;  // Since the current transfer began.
  net::Charge buffer;
  net::Turn turn;
  net::Charge response;
};

struct SimulatedClient {
  std::string user;
  bool keeps_up = true;
  int transfer_ticks = 1;  // How long it takes to send or to read a message.
  int login_ticks = 0;     // Until its password has been checked.
  int watches = 0;         // Those that it has yet to create, like the calls below.
  int calls = 0;
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
  std::shared_ptr<net::ClientAccount> account{};
  std::vector<net::Charge> lasting{};
  std::list<SimulatedCall> open_calls{};
};

class Simulation {
 public:
  explicit Simulation(std::uint32_t seed) : random_(seed), user_count_(1 + seed % 3) {
    net::ClientBudgetOptions options;
    options.limits.memory = memory_limit - options.anonymous_limits.memory;
    options.requires_credentials = [] { return true; };
    options.now = [this] { return now_; };
    budget_ = std::make_shared<net::ClientBudget>(options);
  }

  void run() {
    constexpr int busy_ticks = 300;
    constexpr int ticks_max = 30'000;
    for (int ticks = 0; ticks < busy_ticks || has_work(); ++ticks) {
      REQUIRE_MESSAGE(ticks < ticks_max, "a call waits forever");
      now_ += tick;
      if (ticks < busy_ticks && pick(0, 30) == 0) {
        add_fleet();
      }
      if (ticks < busy_ticks && pick(0, 100) == 0) {
        disk_stalls_until_ = now_ + pick(0, 150) * tick;
      }
      advance_clients();
    }
  }

  int served() const { return served_; }

  std::size_t peak_bytes() const { return peak_bytes_; }

 private:
  int pick(int min, int max) { return std::uniform_int_distribution(min, max)(random_); }

  // Small, medium and large sizes are equally likely.
  std::size_t pick_size(double max) {
    return static_cast<std::size_t>(
        std::exp(std::uniform_real_distribution(std::log(500.0), std::log(max))(random_)));
  }

  void add_fleet() {
    const std::string user = "user" + std::to_string(random_() % user_count_);
    const int hosts = pick(0, 1) == 0 ? 1 : 200;
    const int kind = pick(0, 3);
    const bool keeps_up = pick(0, 7) > 0;
    const int count = pick(1, keeps_up ? 700 : 30);
    const bool is_slow = count < 200 && pick(0, 1) == 0;
    const int calls = count < 50 && keeps_up && !is_slow ? pick(1, 60) : pick(1, 2);
    const std::size_t request_bytes = kind % 2 == 1 ? pick_size(1.4e6) : 100;
    const std::size_t response_bytes = kind >= 2 ? pick_size(2.0e6) : 100;
    const int login_ticks_max = pick(0, 1) * 100;
    for (int number = 0; number < count; ++number) {
      SimulatedClient& client = clients_.emplace_back();
      client.user = user;
      client.keeps_up = keeps_up;
      client.transfer_ticks = pick(1, is_slow ? 100 : 3);
      client.login_ticks = pick(0, login_ticks_max);
      client.watches = kind == 0 ? pick(1, 5) : 0;
      client.calls = calls;
      client.request_bytes = request_bytes;
      client.response_bytes = response_bytes;
      client.account = budget_->open_account("10.0.0." + std::to_string(number % hosts) + ":1",
                                             [this, &client](Resource) { on_evicted(client); });
      client.lasting.push_back(client.account->charge(MemoryUse::lasting, connection_bytes));
      if (client.login_ticks == 0) {
        log_in(client);
      }
      check_sum();
    }
  }

  // A login that finds no room ends its connection, which has then never been admitted.
  void log_in(SimulatedClient& client) {
    logging_in_ = &client;
    client.account->identify(client.user, net::Trust::user);
    logging_in_ = nullptr;
  }

  void on_evicted(const SimulatedClient& victim) {
    if (!victim.keeps_up || victim.account->trust() == net::Trust::anonymous ||
        &victim == logging_in_) {
      return;
    }
    REQUIRE_MESSAGE(user_count_ > 1, "a client that keeps up was evicted without another user");
    const std::string& active = logging_in_ != nullptr ? logging_in_->user : active_user_;
    REQUIRE_MESSAGE(victim.user != active, "a client was evicted for its own user");
  }

  void check_sum() {
    const net::ClientBudgetStats stats = budget_->stats();
    std::size_t leaving = 0;
    if (stats.used.memory + stats.anonymous_used.memory > memory_limit) {
      leaving = drop_evicted();
    }
    const std::size_t sum = stats.used.memory + stats.anonymous_used.memory - leaving;
    REQUIRE(sum <= memory_limit);
    peak_bytes_ = std::max(peak_bytes_, sum);
  }

  // Closes the evicted connections, as their threads would, and returns the released bytes.
  std::size_t drop_evicted() {
    const std::size_t before = budget_->stats().used.memory;
    for (SimulatedClient& client : clients_) {
      if (client.account->is_evicted()) {
        client.open_calls.clear();
        client.lasting.clear();
      }
    }
    return before - budget_->stats().used.memory;
  }

  bool has_work() const {
    return std::ranges::any_of(clients_, [](const SimulatedClient& client) {
      return client.keeps_up && (client.calls > 0 || !client.open_calls.empty());
    });
  }

  // The clients' timers fire in no particular order.
  void advance_clients() {
    clients_.remove_if([](const SimulatedClient& client) { return client.account->is_evicted(); });
    std::vector<SimulatedClient*> order;
    for (SimulatedClient& client : clients_) {
      if (client.calls > 0 || !client.open_calls.empty()) {
        order.push_back(&client);
      }
    }
    std::ranges::shuffle(order, random_);
    for (SimulatedClient* client : order) {
      active_user_ = client->user;
      advance(*client);
      check_sum();
    }
  }

  void advance(SimulatedClient& client) {
    if (client.login_ticks > 0 && --client.login_ticks == 0) {
      log_in(client);
    }
    if (client.login_ticks > 0 || client.account->is_evicted()) {
      return;
    }
    for (; client.watches > 0; --client.watches) {
      if (net::Charge watch = client.account->try_charge(Resource::watches)) {
        client.lasting.push_back(std::move(watch));
        client.lasting.push_back(client.account->charge(MemoryUse::lasting, 1024));
      }
    }
    for (; client.calls > 0; --client.calls) {
      open_call(client);
    }
    // Only the first call of a connection in each queue asks the budget.
    std::map<SimulatedCall::Step, bool> is_blocked;
    for (SimulatedCall& call : client.open_calls) {
      if (!is_blocked[call.step]) {
        is_blocked[call.step] = !advance(client, call);
      }
    }
    client.open_calls.remove_if(
        [](const SimulatedCall& call) { return call.step == SimulatedCall::Step::done; });
  }

  // A refused call has ended too.
  static void open_call(SimulatedClient& client) {
    net::ClientAccount& account = *client.account;
    SimulatedCall& call =
        client.open_calls.emplace_back(account, client.request_bytes, client.response_bytes);
    const std::size_t window = std::min(call.request_bytes, http2::initial_window_bytes);
    if (!call.gate.try_open() || !account.can_allocate(window)) {
      return client.open_calls.pop_back();
    }
    call.buffer = account.charge(Resource::memory, handler_bytes + window);
  }

  // Takes at most one step. Returns false if the call waits for the budget.
  bool advance(SimulatedClient& client, SimulatedCall& call) {
    using Step = SimulatedCall::Step;
    switch (call.step) {
      case Step::reserve:
        if (call.request_bytes > http2::initial_window_bytes) {
          if (!call.gate.try_reserve_upload(call.request_bytes)) {
            return false;
          }
          call.buffer.resize(handler_bytes);
        }
        call.step = Step::upload;
        return true;
      case Step::upload:
        transfer(client, call, Step::start);
        return true;
      case Step::start:
        if (!call.gate.try_start(call.request_bytes)) {
          return false;
        }
        call.gate.release_upload();
        call.buffer.resize(handler_bytes);
        call.step = Step::await_memory;
        return true;
      case Step::await_memory:
        return reserve_response(client, call);
      case Step::run:
        if (now_ >= disk_stalls_until_) {
          *call.gate.charges() = {.stream = std::move(call.gate.charges()->stream),
                                  .request = {},
                                  .request_bytes = {},
                                  .request_memory = {}};
          call.step = Step::download;
        }
        return true;
      case Step::download:
        transfer(client, call, Step::done);
        served_ += call.step == Step::done && client.keeps_up ? 1 : 0;
        return true;
      case Step::done:
        break;
    }
    return true;
  }

  static bool reserve_response(SimulatedClient& client, SimulatedCall& call) {
    if (call.response_bytes > net::small_request_bytes_max) {
      call.response =
          client.account->try_reserve(MemoryUse::response, call.response_bytes, call.turn);
      if (!call.response) {
        return false;
      }
      call.turn.reset();
    }
    call.step = SimulatedCall::Step::run;
    return true;
  }

  // A client that does not keep up stalls in every large transfer, until its stream is reset.
  static void transfer(const SimulatedClient& client,
                       SimulatedCall& call,
                       SimulatedCall::Step next) {
    const bool is_large = call.gate.upload_bytes() > 0 || call.response;
    ++call.transfer_ticks;
    if (client.keeps_up || !is_large) {
      if (call.transfer_ticks >= client.transfer_ticks) {
        call.transfer_ticks = 0;
        call.step = next;
      }
    } else if (call.transfer_ticks > (client.account->holds_up_others()
                                          ? stall_ticks_max
                                          : uncontended_stall_ticks_max)) {
      call.step = SimulatedCall::Step::done;
    }
  }

  std::mt19937 random_;
  const std::uint32_t user_count_;
  std::chrono::steady_clock::time_point now_{};
  std::chrono::steady_clock::time_point disk_stalls_until_{};
  std::shared_ptr<net::ClientBudget> budget_;
  std::list<SimulatedClient> clients_;
  const SimulatedClient* logging_in_ = nullptr;
  std::string active_user_;  // The user for whom the budget is being asked.
  int served_ = 0;
  std::size_t peak_bytes_ = 0;
};

}  // namespace

TEST_CASE("random clients stay within the budget, never wait forever, and are not evicted" *
          doctest::test_suite("slow")) {
  constexpr std::uint32_t seeds = 60;
  std::uint32_t crowded = 0;
  for (std::uint32_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Simulation simulation(seed);
    simulation.run();
    CHECK(simulation.served() > 0);
    crowded += simulation.peak_bytes() > memory_limit / 10 * 8 ? 1U : 0U;
  }
  CHECK(crowded > seeds / 2);
}

}  // namespace graftd::grpc
