#include "cmd/migrate/lease_keeper.hpp"

#include "cmd/cli/cluster_client.hpp"

#include <boost/json.hpp>

#include <chrono>
#include <sstream>
#include <utility>
#include <variant>

namespace graftd::migrate {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Duration poll_interval = std::chrono::milliseconds(200);
constexpr Duration keep_alive_timeout = std::chrono::seconds(2);
// Below the gateway's limit on the requests in one body. Further leases wait for the next poll.
constexpr std::size_t renewals_per_request_max = 5000;

}  // namespace

LeaseKeeper::LeaseKeeper(std::vector<HostPort> endpoints)
    : endpoints_(std::move(endpoints)), thread_([this] { run(); }) {}

LeaseKeeper::~LeaseKeeper() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stop_requested_.notify_all();
  thread_.join();
}

void LeaseKeeper::add(const std::string& lease, Duration ttl) {
  const std::lock_guard lock(mutex_);
  leases_[lease] = {ttl, Clock::now() + ttl / 3};
}

bool LeaseKeeper::contains(const std::string& lease) const {
  const std::lock_guard lock(mutex_);
  return leases_.contains(lease);
}

void LeaseKeeper::run() {
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      if (stop_requested_.wait_for(lock, poll_interval, [this] { return is_stopping_; })) {
        return;
      }
    }
    if (const std::string requests = collect_due_renewals(); !requests.empty()) {
      renew(requests);
    }
  }
}

std::string LeaseKeeper::collect_due_renewals() {
  const std::lock_guard lock(mutex_);
  std::string requests;
  std::size_t count = 0;
  for (auto& [lease, state] : leases_) {
    if (state.next_renewal <= Clock::now() && ++count <= renewals_per_request_max) {
      state.next_renewal = Clock::now() + state.ttl / 3;
      requests += boost::json::serialize(boost::json::object{{"ID", lease}});
    }
  }
  return requests;
}

// The response has one line per lease. The line of an expired lease has no "TTL" field.
void LeaseKeeper::renew(const std::string& requests) {
  cli::ClusterClient cluster(endpoints_, keep_alive_timeout, cli::default_client_env());
  const cli::CallResult result =
      cluster.call("POST", "/v3/lease/keepalive", "", requests, cli::RequestKind::read);
  const auto* response = std::get_if<http::Response>(&result);
  if (response == nullptr) {
    return;
  }
  std::istringstream lines(response->body);
  for (std::string line; std::getline(lines, line);) {
    boost::system::error_code ec;
    const boost::json::value parsed = boost::json::parse(line, ec);
    const boost::json::value* renewal =
        !ec && parsed.is_object() ? parsed.get_object().if_contains("result") : nullptr;
    if (renewal != nullptr && renewal->is_object() && !renewal->get_object().contains("TTL") &&
        renewal->get_object().contains("ID")) {
      const std::lock_guard lock(mutex_);
      leases_.erase(std::string(renewal->at("ID").as_string()));
    }
  }
}

}  // namespace graftd::migrate
