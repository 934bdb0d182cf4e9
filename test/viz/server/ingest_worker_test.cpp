#include "viz/server/ingest_worker.hpp"

#include "test/viz/fixture.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <functional>
#include <future>
#include <string>

// Tests the queue limits and the scheduling of IngestWorker.

using namespace graftd::viz::server;
using namespace graftd;
using namespace graftd::test;

namespace {

// Blocks the worker in the middle of a body. wait_once() serves as the worker's clock; its first
// call sets `entered` and waits for `released`.
struct Barrier {
  std::promise<void> entered;
  std::promise<void> released;
  std::atomic<bool> used = false;

  std::int64_t wait_once() {
    if (!used.exchange(true)) {
      entered.set_value();
      released.get_future().wait();
    }
    return start_us;
  }
};

void run_inline(const std::function<void()>& task) { task(); }

std::string long_body() {
  std::string body;
  for (std::uint64_t i = 0; i < 100; ++i) {
    body += log_document("n", "a", i) + "\n";
  }
  return body;
}

}  // namespace

TEST_CASE("a full queue rejects new bodies") {
  Barrier barrier;
  std::promise<std::uint64_t> first;
  std::promise<std::uint64_t> second;
  // Declared last so that its thread is joined before the objects that it uses are destroyed.
  IngestWorker worker(
      {.bodies_max = 2, .bytes_max = 1000},
      run_inline,
      [&] { return barrier.wait_once(); },
      [](const auto&) {});
  const auto record_accepted = [](std::promise<std::uint64_t>& promise) {
    return
        [&promise](const viz::ingest::IngestResult& result) { promise.set_value(result.accepted); };
  };
  REQUIRE(worker.submit({log_document("n", "a", 1), "", "", record_accepted(first)}));
  barrier.entered.get_future().wait();
  CHECK(worker.submit({log_document("n", "b", 2), "", "", record_accepted(second)}));
  CHECK(worker.queued_bodies() == 2);
  CHECK_FALSE(worker.submit({"{}", "", "", [](const auto&) {}}));
  barrier.released.set_value();
  CHECK(first.get_future().get() == 1);
  CHECK(second.get_future().get() == 1);
}

TEST_CASE("queued bytes are limited, but an empty queue accepts one oversized body") {
  Barrier barrier;
  std::promise<void> done;
  IngestWorker worker(
      {.bodies_max = 10, .bytes_max = 1000},
      run_inline,
      [&] { return barrier.wait_once(); },
      [](const auto&) {});
  CHECK(worker.submit({std::string(5000, ' '), "", "", [&](const auto&) { done.set_value(); }}));
  CHECK_FALSE(worker.submit({std::string(1, ' '), "", "", [](const auto&) {}}));
  barrier.released.set_value();
  done.get_future().wait();
}

TEST_CASE("a short body overtakes a long preemptible one") {
  Barrier barrier;
  std::promise<void> all_done;
  std::string order;
  IngestQueueLimits limits;
  limits.batch_lines = 10;
  IngestWorker worker(limits, run_inline, [&] { return barrier.wait_once(); }, [](const auto&) {});
  const auto submit = [&](const std::string& body, char name, bool preemptible) {
    return worker.submit({body,
                          "",
                          "",
                          [&, name](const auto&) {
                            order += name;
                            if (order.size() == 4) {
                              all_done.set_value();
                            }
                          },
                          preemptible});
  };
  REQUIRE(submit(log_document("n", "b", 1000), 'a', true));
  barrier.entered.get_future().wait();
  REQUIRE(submit(long_body(), 'L', true));
  REQUIRE(submit(log_document("n", "b", 1001), 'b', true));
  REQUIRE(submit(log_document("n", "b", 1002), 'c', true));
  barrier.released.set_value();
  all_done.get_future().wait();
  CHECK(order == "abcL");
}

TEST_CASE("a body that is not preemptible is not overtaken") {
  Barrier barrier;
  std::promise<void> all_done;
  std::string order;
  IngestQueueLimits limits;
  limits.batch_lines = 10;
  IngestWorker worker(limits, run_inline, [&] { return barrier.wait_once(); }, [](const auto&) {});
  REQUIRE(worker.submit({long_body(), "", "", [&](const auto&) { order += 'L'; }}));
  barrier.entered.get_future().wait();
  REQUIRE(worker.submit({log_document("n", "b", 1000), "", "", [&](const auto&) {
                           order += 'b';
                           all_done.set_value();
                         }}));
  barrier.released.set_value();
  all_done.get_future().wait();
  CHECK(order == "Lb");
}
