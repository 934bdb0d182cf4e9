#include "net/clients/cpu_shares.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>

namespace graftd::net {

void CpuShares::charge(User& user, Clock::time_point start) {
  user.used = std::min(user.used + (Clock::now() - start), used_max);
  if (user.used >= quantum) {
    schedule_round();
  }
}

void CpuShares::schedule_round() {
  if (!is_round_scheduled_) {
    is_round_scheduled_ = true;
    boost::asio::post(get_io_context(), [this] { run_round(); });
  }
}

void CpuShares::run_round() {
  is_round_scheduled_ = false;
  for (auto& [user_id, user] : users_) {
    user.used -= std::min(user.used, quantum);
    while (user.used < quantum && !user.waiting.empty()) {
      const Clock::time_point start = Clock::now();
      user.waiting.pop()();
      charge(user, start);
    }
    if (user.used >= quantum) {
      schedule_round();
    }
  }
  std::erase_if(users_, [](const auto& user) { return user.second.used == Clock::duration{}; });
}

}  // namespace graftd::net
