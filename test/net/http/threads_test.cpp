#include "net/http/threads.hpp"

#include "net/http/session.hpp"
#include "net/loop/mailbox.hpp"
#include "test/net/http/fixture.hpp"
#include "test/net/loop_thread.hpp"

#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <future>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

// Tests the multi-threaded ServerPool, and its helpers net::Mailbox, net::Outbox and
// OperationMemory.

using namespace graftd::http;
using namespace graftd;
using namespace graftd::test;

namespace {

namespace asio = boost::asio;

const std::string simple_get = "GET /x HTTP/1.1\r\nHost: a\r\n\r\n";
constexpr std::chrono::seconds wait_timeout{20};

// A ServerPool with `threads` threads on a free loopback port, and the running event loop that owns
// it.
class PoolFixture {
 public:
  PoolFixture(std::size_t threads, const ServerOptions& options, ServerPool::HandlerFactory factory)
      : pool_(std::in_place, loop_.loop(), options, threads, factory) {
    pool_->listen("127.0.0.1", 0);
    port_ = pool_->port();
    pool_->start();
    loop_.start();
  }

  ~PoolFixture() {
    loop_.run_on_loop([this] { pool_.reset(); });
  }

  PoolFixture(const PoolFixture&) = delete;
  PoolFixture& operator=(const PoolFixture&) = delete;

  std::uint16_t port() const { return port_; }

  LoopThread& loop() { return loop_; }

  ServerPool& pool() { return *pool_; }

 private:
  LoopThread loop_;
  std::optional<ServerPool> pool_;
  std::uint16_t port_ = 0;
};

ServerPool::HandlerFactory echo_factory() {
  return [](asio::io_context&) -> Handler {
    return [](const Request& request, const Responder& respond) { respond(echo(request)); };
  };
}

// Holds requests until the test calls respond_to_all(), which responds to each one on the thread
// that received it. Thread-safe.
class ParkedRequests {
 public:
  ServerPool::HandlerFactory factory() {
    return [this](asio::io_context& context) -> Handler {
      return [this, &context](const Request&, Responder respond) {
        const std::lock_guard lock(mutex_);
        parked_.push_back({context, std::move(respond)});
        changed_.notify_one();
      };
    };
  }

  void wait_for(std::size_t count) {
    std::unique_lock lock(mutex_);
    REQUIRE(changed_.wait_for(lock, wait_timeout, [&] { return parked_.size() >= count; }));
  }

  void respond_to_all() {
    const std::lock_guard lock(mutex_);
    for (Entry& entry : parked_) {
      asio::post(entry.context, [respond = std::move(entry.respond)] { respond(Response{}); });
    }
    parked_.clear();
  }

 private:
  struct Entry {
    asio::io_context& context;
    Responder respond;
  };

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Entry> parked_;
};

}  // namespace

TEST_CASE("a busy thread leaves new connections to the other threads") {
  std::promise<std::thread::id> first;
  std::promise<std::thread::id> second;
  const std::shared_future<std::thread::id> second_thread = second.get_future().share();
  std::atomic<int> requests = 0;
  const auto factory = [&](asio::io_context&) -> Handler {
    return [&](const Request& request, const Responder& respond) {
      if (++requests == 1) {
        first.set_value(std::this_thread::get_id());
        second_thread.wait_for(wait_timeout);
      } else {
        second.set_value(std::this_thread::get_id());
      }
      respond(echo(request));
    };
  };
  PoolFixture fixture(2, {}, factory);
  const std::shared_future<std::thread::id> first_thread = first.get_future().share();

  RawClient first_client(fixture.port());
  first_client.send(simple_get);
  REQUIRE(first_thread.wait_for(wait_timeout) == std::future_status::ready);
  RawClient second_client(fixture.port());
  second_client.send(simple_get);

  CHECK(status_of(second_client.read_response()) == 200);
  CHECK(status_of(first_client.read_response()) == 200);
  REQUIRE(second_thread.wait_for(wait_timeout) == std::future_status::ready);
  CHECK(first_thread.get() != second_thread.get());
}

TEST_CASE("the limits apply to all threads together") {
  net::ClientBudgetOptions budget;
  budget.limits.connections = 3;
  budget.limits.requests = 2;
  budget.idle_eviction_after = std::chrono::minutes(1);
  ServerOptions options;
  options.budget = std::make_shared<net::ClientBudget>(budget);
  ParkedRequests parked;
  PoolFixture fixture(3, options, parked.factory());

  RawClient first(fixture.port());
  RawClient second(fixture.port());
  first.send(simple_get);
  second.send(simple_get);
  parked.wait_for(2);
  RawClient third(fixture.port());
  third.send(simple_get);
  CHECK(status_of(third.read_response()) == 429);
  RawClient fourth(fixture.port());
  fourth.send(simple_get);
  const std::string rejected = fourth.read_response();
  CHECK(status_of(rejected) == 429);
  CHECK(contains(rejected, "too many connections"));

  parked.respond_to_all();
  CHECK(status_of(first.read_response()) == 200);
  CHECK(status_of(second.read_response()) == 200);
}

TEST_CASE("stop waits for in-flight requests and runs its callback on the owner's loop") {
  ParkedRequests parked;
  PoolFixture fixture(3, {}, parked.factory());
  std::thread::id loop_id;
  std::promise<std::thread::id> stopped;
  std::future<std::thread::id> stop_thread = stopped.get_future();
  std::vector<RawClient> clients;
  for (int i = 0; i < 6; ++i) {
    clients.emplace_back(fixture.port()).send(simple_get);
  }
  parked.wait_for(clients.size());

  fixture.loop().run_on_loop([&] {
    loop_id = std::this_thread::get_id();
    fixture.pool().stop(wait_timeout, [&] { stopped.set_value(std::this_thread::get_id()); });
  });
  CHECK(stop_thread.wait_for(std::chrono::milliseconds(50)) == std::future_status::timeout);
  parked.respond_to_all();

  for (RawClient& client : clients) {
    CHECK(status_of(client.read_response()) == 200);
    CHECK(client.at_eof());
  }
  REQUIRE(stop_thread.wait_for(wait_timeout) == std::future_status::ready);
  CHECK(stop_thread.get() == loop_id);
}

TEST_CASE("a pool without threads serves requests on the owner's loop") {
  std::thread::id handler_id;
  const auto factory = [&](asio::io_context&) -> Handler {
    return [&](const Request& request, const Responder& respond) {
      handler_id = std::this_thread::get_id();
      respond(echo(request));
    };
  };
  PoolFixture fixture(0, {}, factory);
  std::thread::id loop_id;
  fixture.loop().run_on_loop([&] { loop_id = std::this_thread::get_id(); });

  RawClient client(fixture.port());
  client.send(simple_get);

  CHECK(body_of(client.read_response()) == "GET /x? ");
  CHECK(handler_id == loop_id);
}

TEST_CASE("concurrent clients each receive their own responses") {
  PoolFixture fixture(3, {}, echo_factory());
  std::vector<std::thread> clients;
  std::atomic<int> mismatches = 0;
  for (int client = 0; client < 8; ++client) {
    clients.emplace_back([&, client] {
      RawClient raw(fixture.port());
      for (int i = 0; i < 200; ++i) {
        const std::string name = "/" + std::to_string(client) + "-" + std::to_string(i);
        raw.send("GET " + name + " HTTP/1.1\r\nHost: a\r\n\r\n");
        mismatches += body_of(raw.read_response()) == "GET " + name + "? " ? 0 : 1;
      }
    });
  }
  for (std::thread& client : clients) {
    client.join();
  }
  CHECK(mismatches == 0);
}

TEST_CASE("a pool with several threads cannot listen on a port in use") {
  PoolFixture fixture(2, {}, echo_factory());
  LoopThread loop;
  ServerPool second_pool(loop.loop(), {}, 2, echo_factory());

  CHECK_THROWS_WITH_AS(second_pool.listen("127.0.0.1", fixture.port()),
                       doctest::Contains("address in use"),
                       std::runtime_error);
}

TEST_CASE("a mailbox runs tasks from several threads on its owner's thread, in order per sender") {
  constexpr std::size_t writers = 4;
  constexpr std::size_t tasks_per_writer = 5000;
  LoopThread owner;
  net::Mailbox mailbox(owner.loop());
  std::thread::id owner_id;
  std::vector<std::size_t> done(writers);
  std::size_t out_of_order = 0;
  std::size_t on_wrong_thread = 0;

  owner.start();
  owner.run_on_loop([&] { owner_id = std::this_thread::get_id(); });
  std::vector<std::thread> threads;
  for (std::size_t writer = 0; writer < writers; ++writer) {
    threads.emplace_back([&, writer] {
      for (std::size_t i = 0; i < tasks_per_writer; ++i) {
        mailbox.post([&, writer, i] {
          out_of_order += done[writer] == i ? 0U : 1U;
          on_wrong_thread += std::this_thread::get_id() == owner_id ? 0U : 1U;
          ++done[writer];
        });
      }
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }

  // This task is queued after the mailbox's last wake-up, so it waits for all posted tasks.
  owner.run_on_loop([] {});
  CHECK(done == std::vector<std::size_t>(writers, tasks_per_writer));
  CHECK(out_of_order == 0);
  CHECK(on_wrong_thread == 0);
}

TEST_CASE("a mailbox runs tasks that its own tasks post") {
  LoopThread owner;
  net::Mailbox mailbox(owner.loop());
  int steps = 0;

  owner.start();
  mailbox.post([&] { mailbox.post([&] { mailbox.post([&] { ++steps; }); }); });

  for (int iteration = 0; iteration < 4; ++iteration) {
    owner.run_on_loop([] {});
  }
  CHECK(steps == 1);
}

TEST_CASE("an outbox passes its tasks on together and in order") {
  asio::io_context sender;
  asio::io_context receiver;
  const auto work = asio::make_work_guard(receiver);
  net::Mailbox mailbox(receiver);
  net::Outbox outbox(sender, mailbox);
  std::string order;

  outbox.post([&] { order += 'a'; });
  outbox.post([&] { order += 'b'; });
  CHECK(receiver.poll() == 0);

  SUBCASE("when the sender has run its ready handlers") { sender.poll(); }
  SUBCASE("when it is flushed") { outbox.flush(); }
  SUBCASE("when it is full") {
    for (std::size_t tasks = 2; tasks < net::Outbox::tasks_max; ++tasks) {
      outbox.post([] {});
    }
  }
  CHECK(receiver.poll() == 1);
  CHECK(order == "ab");

  outbox.post([&] { order += 'c'; });
  sender.restart();
  sender.poll();
  CHECK(receiver.poll() == 1);
  CHECK(order == "abc");
}

TEST_CASE("OperationMemory serves one small allocation at a time and otherwise uses the heap") {
  OperationMemory memory;
  OperationMemory::Allocator<long> allocator(memory.allocator());
  long* const first = allocator.allocate(4);
  long* const second = allocator.allocate(4);
  CHECK(first != second);
  allocator.deallocate(second, 4);
  allocator.deallocate(first, 4);
  CHECK(allocator.allocate(4) == first);
  allocator.deallocate(first, 4);
  long* const large = allocator.allocate(4096);
  CHECK(large != first);
  large[4095] = 1;
  allocator.deallocate(large, 4096);
}
