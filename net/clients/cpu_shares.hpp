#pragma once

#include "net/clients/client_budget.hpp"
#include "net/clients/round_robin.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace graftd::net {

// Shares the time of one event loop among users, by deficit round robin (Shreedhar and Varghese,
// SIGCOMM 1995). All connections of a user together get one quantum, and their further work waits
// until the loop has served everything else. Opening more connections thus gains a user nothing.
// The addresses of a user take turns, and clients without credentials count as one user. The loop
// is never idle while work waits.
//
// Obtain it with boost::asio::use_service(), and use it only on the loop's thread.
class CpuShares : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit CpuShares(boost::asio::io_context& loop) : service(loop) {}

  // Runs `task` and returns true if the user of `account` has time left.
  template <class Task>
  bool try_run(const ClientAccount& account, const Task& task) {
    User& user = users_[account.user_id()];
    if (user.used >= quantum) {
      return false;
    }
    const Clock::time_point start = Clock::now();
    task();
    charge(user, start);
    return true;
  }

  // Runs `task` now or in a later round. It must keep alive what it refers to.
  template <class Task>
  void run(const ClientAccount& account, Task task) {
    if (!try_run(account, task)) {
      users_[account.user_id()].waiting[account.address()].push(std::move(task));
    }
  }

 private:
  using Clock = std::chrono::steady_clock;

  static constexpr Clock::duration quantum = std::chrono::milliseconds(2);
  // Limits the debt, since a task also takes long if the whole process is paused.
  static constexpr Clock::duration used_max = 25 * quantum;

  struct User {
    Clock::duration used{};
    RoundRobin<std::string, Fifo<std::function<void()>>> waiting;
  };

  void shutdown() override { users_.clear(); }

  void charge(User& user, Clock::time_point start);
  void schedule_round();
  void run_round();

  std::map<std::uint64_t, User> users_;  // By ClientAccount::user_id().
  bool is_round_scheduled_ = false;
};

}  // namespace graftd::net
