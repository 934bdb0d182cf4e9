#include "cmd/bench/cleanup.hpp"

#include "cmd/bench/requests.hpp"
#include "cmd/cli/credentials.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace graftd {
namespace {

using Clock = std::chrono::steady_clock;

// So many deletes share a write to the disk.
constexpr std::size_t threads_max = 64;
constexpr Duration pause_after_refusal = std::chrono::milliseconds(50);

class Removal {
 public:
  Removal(std::vector<std::uint64_t> keys,
          const BenchOptions& options,
          const BenchWorld& world,
          Duration longest)
      : keys_(std::move(keys)), options_(options), world_(world), end_(Clock::now() + longest) {}

  std::size_t run() {
    std::vector<std::thread> threads(std::min(threads_max, keys_.size()));
    for (std::size_t i = 0; i < threads.size(); ++i) {
      threads[i] = std::thread([this, i] { work(i); });
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    return keys_.size();
  }

 private:
  struct Task {
    std::uint64_t key = 0;
    std::uint64_t operation = 0;  // as vizor knows it
  };

  void work(std::size_t target) {
    HttpConnection connection = connection_to(target);
    while (const std::optional<Task> task = take()) {
      const auto answer = connection.call(bench_removal(options_.api, task->key), world_.timeout);
      const bool of_node = answer && (options_.api == BenchApi::etcd || is_of_node(*answer));
      const bool removed = of_node && answer->status == 200;
      const bool never =
          answer ? surely_without_effect(answer->status, of_node) : !answer.error().maybe_handled;
      finish(*task, removed, never);
      if (!removed) {
        connection = connection_to(++target);
        std::this_thread::sleep_for(pause_after_refusal);
      }
    }
  }

  HttpConnection connection_to(std::size_t target) const {
    const BenchTarget& it = world_.targets[target % world_.targets.size()];
    return connection_to_node({it.name, it.address.port()}, world_.timeout);
  }

  std::optional<Task> take() {
    const std::scoped_lock lock(mutex_);
    if (keys_.empty() || Clock::now() >= end_) {
      return std::nullopt;
    }
    Task task{.key = keys_.back()};
    keys_.pop_back();
    if (world_.events != nullptr) {
      task.operation = world_.events->called("del", bench_key(task.key), std::nullopt);
    }
    return task;
  }

  void finish(const Task& task, bool removed, bool never) {
    const std::scoped_lock lock(mutex_);
    if (!removed) {
      keys_.push_back(task.key);
    }
    if (world_.events != nullptr) {
      world_.events->returned(task.operation, removed ? "ok" : never ? "refused" : "unknown");
    }
  }

  std::mutex mutex_;
  std::vector<std::uint64_t> keys_;  // still to be deleted
  const BenchOptions& options_;
  const BenchWorld& world_;
  Clock::time_point end_;
};

}  // namespace

std::size_t remove_bench_keys(std::vector<std::uint64_t> keys,
                              const BenchOptions& options,
                              const BenchWorld& world,
                              Duration longest) {
  return Removal(std::move(keys), options, world, longest).run();
}

}  // namespace graftd
