#pragma once

#include "net/auth/auth_context.hpp"
#include "test/core/replica/server.hpp"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <stdexcept>
#include <utility>
#include <vector>

namespace graftd::test {

// A single-node cluster with an Authorizer in front of its replica, without a network. Posted tasks
// run only inside run_pending() and run_until(). The replica's clock never advances.
class AuthNode {
 public:
  explicit AuthNode(auth::TlsMode tls_mode = auth::TlsMode::disabled,
                    const auth::AccessRules& rules = {},
                    bool has_recovered = true)
      : auth_service({.tls_mode = tls_mode, .rules = rules, .bcrypt_cost = bcrypt_cost_min},
                     [this](const auth::AuditRecord& record) { audit_records.push_back(record); }),
        authorizer(
            auth_service,
            {.now = [this] { return start().mono + elapsed; },
             .wall_now = [this] { return start().wall + elapsed; },
             .send_to_replica =
                 [this](kv::Request request,
                        Instant deadline,
                        const auth::RequestOrigin& origin,
                        auth::ResponseCallback done) {
                   post([=, this] { submit_to_replica(request, deadline, origin.guard, done); });
                 },
             .post = [this](std::function<void()> task) { post(std::move(task)); }}),
        server_(replica::bootstrap({"n0"}, replica::voter_at("h:1"))) {
    server_.elect();
    if (has_recovered) {
      auth_service.update_state(auth::AuthSource::cluster, {});
    }
    auth_service.set_change_callback(
        [this] { post([this] { authorizer.streams().reauthorize(); }); });
  }

  ~AuthNode() { auth_service.hash_queue().stop(); }

  // Passes `request` to the replica without authorization, as another member would.
  void submit_directly(const kv::Request& request, const auth::ResponseCallback& done) {
    post([=, this] { submit_to_replica(request, Instant::max(), std::nullopt, done); });
  }

  // Returns an authenticated client without credentials. Requires: the node is open.
  std::shared_ptr<auth::AuthContext> anonymous_client() {
    auto client = std::make_shared<auth::AuthContext>(
        authorizer, auth::Credentials{}, auth::RequiredPermission::keys, "a test");
    client->authenticate([](const auth::AuthOutcome&) {});
    return client;
  }

  // Runs queued tasks, including those that they post, until none remain. Returns true if any ran.
  bool run_pending() {
    std::unique_lock lock(mutex_);
    const bool had_tasks = !tasks_.empty();
    while (!tasks_.empty()) {
      std::function<void()> task = std::move(tasks_.front());
      tasks_.pop_front();
      lock.unlock();
      std::exchange(task, nullptr)();
      lock.lock();
    }
    return had_tasks;
  }

  // Runs tasks until `is_done` returns true. Blocks while the queue is empty, in order to wait for
  // results from the hash worker. Throws if no task arrives for a minute.
  void run_until(const std::function<bool()>& is_done) {
    for (run_pending(); !is_done(); run_pending()) {
      std::unique_lock lock(mutex_);
      if (!task_posted_.wait_for(
              lock, std::chrono::minutes(1), [this] { return !tasks_.empty(); })) {
        throw std::runtime_error("timed out waiting for a task");
      }
    }
  }

  Duration elapsed{};  // Added to the authorizer's clocks; increase to advance time.
  std::vector<auth::AuditRecord> audit_records;  // The audit log, oldest record first.
  std::vector<kv::Request> requests;             // The requests that reached the replica, in order.
  auth::AuthService auth_service;
  auth::Authorizer authorizer;

 private:
  static Timestamps start() { return replica::after_start(std::chrono::seconds(3)); }

  void post(std::function<void()> task) {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    task_posted_.notify_one();
  }

  void submit_to_replica(const kv::Request& request,
                         Instant deadline,
                         const std::optional<kv::AuthGuard>& guard,
                         const auth::ResponseCallback& done) {
    requests.push_back(request);
    pending_.emplace(++last_request_id_, done);
    deliver(server_.step(start(),
                         replica::ClientRequest{{last_request_id_}, request, deadline, "", guard}));
    // Long reads and transactions continue with each tick.
    constexpr int ticks_max = 1000;
    for (int tick = 0; tick < ticks_max && server_.replica().deadline() <= start().mono; ++tick) {
      deliver(server_.step(start(), replica::Tick{}));
    }
  }

  void deliver(const replica::Effects& effects) {
    for (const replica::ClientResponse& response : effects.responses) {
      if (auto entry = pending_.extract(response.id.value)) {
        entry.mapped()(response);
      }
    }
  }

  replica::TestServer server_;
  std::mutex mutex_;
  std::condition_variable task_posted_;
  std::deque<std::function<void()>> tasks_;
  std::map<std::uint64_t, auth::ResponseCallback> pending_;
  std::uint64_t last_request_id_ = 0;
};

}  // namespace graftd::test
