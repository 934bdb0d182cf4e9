#include "cmd/client/bench/cleanup.hpp"

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/client/bench/requests.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

namespace graftd::bench {
namespace {

using Clock = std::chrono::steady_clock;

// Concurrent deletes let the server batch many of them into one disk write.
constexpr std::size_t threads_max = 64;
constexpr Duration delete_retry_delay = std::chrono::milliseconds(50);

// Deletes keys from a shared list on several threads, each with its own blocking connection.
class KeyDeleter {
 public:
  KeyDeleter(std::vector<std::uint64_t> keys,
             const Options& options,
             const Env& env,
             Duration timeout)
      : keys_(std::move(keys)), options_(options), env_(env), deadline_(Clock::now() + timeout) {}

  std::size_t run() {
    std::vector<std::thread> threads(std::min(threads_max, keys_.size()));
    for (std::size_t i = 0; i < threads.size(); ++i) {
      threads[i] = std::thread([this, i] { run_worker(i); });
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    return keys_.size();
  }

 private:
  struct Task {
    std::uint64_t key = 0;
    std::uint64_t operation_id = 0;  // From OperationReporter; 0 if not reported.
  };

  void run_worker(std::size_t target) {
    http::Client connection = make_client(target);
    while (const std::optional<Task> task = next_task()) {
      const auto response = connection.call(make_delete_request(options_, task->key), env_.timeout);
      const bool from_node =
          response && (options_.api == Api::etcd || http::is_from_node(*response));
      const bool deleted = from_node && response->status == 200;
      // In etcd's API, 503 is also the status of a write that timed out and may still take effect.
      const bool is_native = from_node && options_.api == Api::graftd;
      const bool had_no_effect = response ? cli::is_definite_failure(response->status, is_native)
                                          : !response.error().maybe_handled;
      finish_task(*task, deleted, had_no_effect);
      if (!deleted) {
        connection = make_client(++target);
        std::this_thread::sleep_for(delete_retry_delay);
      }
    }
  }

  http::Client make_client(std::size_t target) const {
    const Target& server = env_.targets[target % env_.targets.size()];
    return cli::make_node_client(server.endpoint, env_.timeout);
  }

  std::optional<Task> next_task() {
    const std::scoped_lock lock(mutex_);
    if (keys_.empty() || Clock::now() >= deadline_) {
      return std::nullopt;
    }
    Task task{.key = keys_.back()};
    keys_.pop_back();
    if (env_.reporter != nullptr) {
      task.operation_id =
          env_.reporter->emit_invoke("del", key_name(options_, task.key), std::nullopt);
    }
    return task;
  }

  void finish_task(const Task& task, bool deleted, bool had_no_effect) {
    const std::scoped_lock lock(mutex_);
    if (!deleted) {
      keys_.push_back(task.key);
    }
    if (env_.reporter != nullptr) {
      const char* failure = had_no_effect ? "refused" : "unknown";
      env_.reporter->emit_return(task.operation_id, deleted ? "ok" : failure);
    }
  }

  std::mutex mutex_;                 // Guards keys_ and the calls to env_.reporter.
  std::vector<std::uint64_t> keys_;  // The keys that remain to be deleted.
  const Options& options_;
  const Env& env_;
  Clock::time_point deadline_;
};

}  // namespace

std::size_t delete_keys(std::vector<std::uint64_t> keys,
                        const Options& options,
                        const Env& env,
                        Duration timeout) {
  return KeyDeleter(std::move(keys), options, env, timeout).run();
}

}  // namespace graftd::bench
