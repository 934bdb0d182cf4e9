#include "net/loop/worker.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cctype>
#include <chrono>
#include <csignal>
#include <future>
#include <memory>
#include <pthread.h>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

// Tests Worker: priorities, queue limits, shutdown, and the setup of its thread.

namespace graftd::net {

namespace {

// Occupies the worker with a running task until the returned promise is set or destroyed.
std::promise<void> occupy(Worker& worker) {
  std::promise<void> release;
  const auto started = std::make_shared<std::promise<void>>();
  std::future<void> has_started = started->get_future();
  REQUIRE(worker.submit([started, released = release.get_future().share()] {
    started->set_value();
    released.wait();
  }));
  has_started.wait();
  return release;
}

// Queues a task for each letter, with high priority for capitals, and returns the letters in the
// order in which their tasks ran.
std::string execution_order(Worker::Scheduling scheduling, std::string_view letters) {
  std::string order;
  std::promise<void> finished;
  Worker worker({.thread_name = "test", .scheduling = scheduling});
  std::promise<void> release = occupy(worker);
  for (const char letter : letters) {
    const auto task = [&, letter] {
      order += letter;
      if (order.size() == letters.size()) {
        finished.set_value();
      }
    };
    REQUIRE(worker.submit(
        task, std::isupper(letter) != 0 ? Worker::Priority::high : Worker::Priority::normal));
  }
  release.set_value();
  finished.get_future().wait();
  return order;
}

bool is_signal_blocked(int signal) {
  sigset_t mask;
  pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  return sigismember(&mask, signal) == 1;
}

}  // namespace

TEST_CASE("a worker with strict scheduling runs high-priority tasks first, each kind in order") {
  CHECK(execution_order(Worker::Scheduling::strict, "abAcBC") == "ABCabc");
}

TEST_CASE("a worker with alternating scheduling lets the priorities take turns") {
  CHECK(execution_order(Worker::Scheduling::alternating, "abcdAB") == "AaBbcd");
  CHECK(execution_order(Worker::Scheduling::alternating, "ABCDa") == "AaBCD");
}

TEST_CASE("max_queued limits each priority and does not count the running task") {
  Worker worker({.thread_name = "test", .max_queued = 2});
  const std::promise<void> release = occupy(worker);
  for (const Worker::Priority priority : {Worker::Priority::normal, Worker::Priority::high}) {
    CHECK(worker.submit([] {}, priority));
    CHECK(worker.submit([] {}, priority));
    CHECK_FALSE(worker.submit([] {}, priority));
  }
}

TEST_CASE("max_unfinished counts the running task until it has finished") {
  Worker worker({.thread_name = "test", .max_unfinished = 2});
  std::promise<void> release = occupy(worker);
  CHECK(worker.submit([] {}));
  CHECK_FALSE(worker.submit([] {}));
  CHECK_FALSE(worker.submit([] {}, Worker::Priority::high));
  release.set_value();
  while (!worker.submit([] {})) {
    std::this_thread::yield();
  }
}

TEST_CASE("stopping a worker interrupts and awaits the running task, and runs no other") {
  const auto captured = std::make_shared<int>();
  std::promise<void> started;
  bool interrupted = false;
  bool queued_task_ran = false;
  {
    Worker worker({.thread_name = "test"});
    CHECK(worker.submit([&] {
      started.set_value();
      interrupted = !worker.sleep_for(std::chrono::hours(1));
    }));
    started.get_future().wait();
    CHECK(worker.submit([&queued_task_ran, captured] { queued_task_ran = true; }));
    worker.stop();
    CHECK(interrupted);
    CHECK_FALSE(worker.submit([] {}));
    CHECK(captured.use_count() == 2);
  }
  CHECK_FALSE(queued_task_ran);
  CHECK(captured.use_count() == 1);
}

TEST_CASE("a task should yield when another task is queued or the worker stops") {
  Worker busy({.thread_name = "test"});
  const std::promise<void> release = occupy(busy);
  CHECK_FALSE(busy.should_yield());
  CHECK(busy.submit([] {}));
  CHECK(busy.should_yield());

  Worker unused({.thread_name = "test"});
  unused.stop();
  CHECK(unused.should_yield());
}

TEST_CASE("a worker's thread has its name and blocks signals, and the caller's mask is unchanged") {
  std::array<char, 16> name{};
  std::promise<bool> blocked;
  const bool blocked_before = is_signal_blocked(SIGTERM);
  Worker worker({.thread_name = "graftd-test"});
  REQUIRE(worker.submit([&] {
    pthread_getname_np(pthread_self(), name.data(), name.size());
    blocked.set_value(is_signal_blocked(SIGTERM) && is_signal_blocked(SIGPIPE));
  }));
  CHECK(blocked.get_future().get());
  CHECK(std::string(name.data()) == "graftd-test");
  CHECK(is_signal_blocked(SIGTERM) == blocked_before);
}

TEST_CASE("a worker runs every task that several threads submit at once") {
  constexpr int threads = 4;
  constexpr int tasks_per_thread = 200;
  int count = 0;
  std::promise<void> finished;
  Worker worker({.thread_name = "test", .max_queued = 64});
  const auto task = [&] {
    if (++count == threads * tasks_per_thread) {
      finished.set_value();
    }
  };
  std::vector<std::jthread> submitters;
  for (int i = 0; i < threads; ++i) {
    submitters.emplace_back([&] {
      for (int n = 0; n < tasks_per_thread; ++n) {
        while (!worker.submit(task)) {
          std::this_thread::yield();
        }
      }
    });
  }
  finished.get_future().wait();
  CHECK(count == threads * tasks_per_thread);
}

}  // namespace graftd::net
