#include "cmd/migrate/lease_keeper.hpp"

#include "cmd/cli/cluster_client.hpp"

#include <boost/json.hpp>

#include <chrono>
#include <sstream>
#include <utility>
#include <variant>

namespace graftd {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Duration look_every = std::chrono::milliseconds(200);
constexpr Duration patience = std::chrono::seconds(2);

}  // namespace

LeaseKeeper::LeaseKeeper(std::vector<HostPort> endpoints)
    : endpoints_(std::move(endpoints)), thread_([this] { work(); }) {}

LeaseKeeper::~LeaseKeeper() {
  {
    const std::lock_guard lock(guard_);
    is_over_ = true;
  }
  ends_.notify_all();
  thread_.join();
}

void LeaseKeeper::keep(const std::string& lease, Duration time) {
  const std::lock_guard lock(guard_);
  leases_[lease] = {time, Clock::now() + time / 3};
}

bool LeaseKeeper::has(const std::string& lease) const {
  const std::lock_guard lock(guard_);
  return leases_.contains(lease);
}

void LeaseKeeper::work() {
  for (;;) {
    {
      std::unique_lock lock(guard_);
      if (ends_.wait_for(lock, look_every, [this] { return is_over_; })) {
        return;
      }
    }
    if (const std::string all = due(); !all.empty()) {
      renew(all);
    }
  }
}

std::string LeaseKeeper::due() {
  const std::lock_guard lock(guard_);
  std::string all;
  for (auto& [lease, kept] : leases_) {
    if (kept.next <= Clock::now()) {
      kept.next = Clock::now() + kept.time / 3;
      all += boost::json::serialize(boost::json::object{{"ID", lease}});
    }
  }
  return all;
}

// An answer a line; of a lease that has ended it has no time.
void LeaseKeeper::renew(const std::string& all) {
  Caller caller(endpoints_, patience, real_client_world());
  const CallAnswer answer = caller.ask("POST", "/v3/lease/keepalive", "", all, Effect::read);
  const auto* told = std::get_if<HttpResponse>(&answer);
  if (told == nullptr) {
    return;
  }
  std::istringstream lines(told->body);
  for (std::string line; std::getline(lines, line);) {
    boost::system::error_code failure;
    const boost::json::value parsed = boost::json::parse(line, failure);
    const boost::json::value* one =
        !failure && parsed.is_object() ? parsed.get_object().if_contains("result") : nullptr;
    if (one != nullptr && one->is_object() && !one->get_object().contains("TTL") &&
        one->get_object().contains("ID")) {
      const std::lock_guard lock(guard_);
      leases_.erase(std::string(one->at("ID").as_string()));
    }
  }
}

}  // namespace graftd
