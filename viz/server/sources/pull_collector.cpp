#include "viz/server/sources/pull_collector.hpp"

#include "core/text/number.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::viz::sources {
namespace {

constexpr Duration pull_interval = std::chrono::milliseconds(250);
// The responses that arrive within this time are delivered together.
constexpr Duration pull_tick_interval = std::chrono::milliseconds(50);
constexpr Duration pull_timeout = std::chrono::seconds(3);
constexpr Duration probe_interval = std::chrono::milliseconds(500);
constexpr Duration discovery_interval = std::chrono::seconds(3);
// A member that pushes retries within this time. Its complete events must not be overtaken.
constexpr Duration push_wait = std::chrono::milliseconds(2500);
// Each denied request enters the member's audit log.
constexpr Duration denied_pull_pause = std::chrono::seconds(5);
constexpr std::size_t undelivered_bytes_max = 4 << 20;

bool is_denial(const ClusterAccess::Result& result) {
  return result ? result->status / 100 == 4 : result.error().is_permanent;
}

}  // namespace

PullCollector::PullCollector(boost::asio::io_context& loop,
                             ClusterAccess& cluster,
                             Env env,
                             ProbeCallback on_probe)
    : loop_(loop),
      cluster_(cluster),
      env_(std::move(env)),
      on_probe_(std::move(on_probe)),
      timer_(loop) {
  tick();
}

std::optional<std::string> PullCollector::find_failure() const {
  std::optional<std::string> failure;
  for (const auto& [address, endpoint] : endpoints_) {
    if (endpoint.last.outcome) {
      return std::nullopt;
    }
    // A member's own error says more than a failure to reach another member.
    if (!failure || endpoint.last.has_response) {
      failure = endpoint.last.outcome.error();
    }
  }
  return failure;
}

void PullCollector::tick() {
  const std::vector<HostPort> addresses = cluster_.addresses();
  std::erase_if(endpoints_, [&](const auto& entry) {
    return !entry.second.is_busy && !entry.second.is_probing &&
           std::ranges::none_of(addresses, [&](const HostPort& address) {
             return to_string(address) == entry.first;
           });
  });
  if (Clock::now() >= next_discovery_) {
    start_discovery();
  }
  bool has_all_backlogs = Clock::now() >= first_delivery_;
  for (const HostPort& address : addresses) {
    Endpoint& endpoint = endpoints_[to_string(address)];
    has_all_backlogs = has_all_backlogs && endpoint.has_tried;
    if (!endpoint.is_busy && Clock::now() >= endpoint.next_pull &&
        (!endpoint.has_tried || lines_.size() < undelivered_bytes_max)) {
      start_pull(address, endpoint);
    }
    if (!endpoint.is_probing && Clock::now() >= endpoint.next_probe) {
      start_probe(address, endpoint);
    }
  }
  if (!lines_.empty() && !is_delivering_ && (has_delivered_ || has_all_backlogs)) {
    is_delivering_ = env_.deliver(lines_, [this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) {
        is_delivering_ = false;
      }
    });
    has_delivered_ = has_delivered_ || is_delivering_;
    lines_.resize(is_delivering_ ? 0 : lines_.size());
  }
  timer_.expires_after(pull_tick_interval);
  timer_.async_wait([this, alive = std::weak_ptr(alive_)](boost::system::error_code error) {
    if (!error && !alive.expired()) {
      tick();
    }
  });
}

void PullCollector::start_discovery() {
  next_discovery_ = Clock::time_point::max();
  std::ignore = discovery_.submit([this, alive = std::weak_ptr(alive_)] {
    boost::asio::post(loop_, [this, alive, found = cluster_.discover()] {
      if (!alive.expired()) {
        next_discovery_ = Clock::now() + discovery_interval;
        first_delivery_ =
            std::min(first_delivery_, Clock::now() + (found.pushes ? push_wait : Duration{}));
        // By the first delivery, each member behind a configured address has a position.
        for (const auto& [member, error] : found.left_out) {
          if (has_delivered_ && positions_.try_emplace(member).second) {
            env_.logger(
                LogNotice::warning("cannot pull events", {{"member", member}, {"error", error}}));
          }
        }
      }
    });
  });
}

void PullCollector::start_pull(const HostPort& address, Endpoint& endpoint) {
  endpoint.is_busy = endpoint.worker.submit([this,
                                             address,
                                             alive = std::weak_ptr(alive_),
                                             member = endpoint.last.member,
                                             after = positions_[endpoint.last.member]] {
    ClusterAccess::Result result =
        cluster_.call(address,
                      {.method = "GET", .target = fmt::format("/v1/events?after={}", after)},
                      {.is_vizor = true},
                      pull_timeout);
    Pull pull{.member = member, .after = after, .has_response = result.has_value()};
    if (const std::string* position = result ? result->header("x-graftd-position") : nullptr) {
      pull.member = *result->header(http::served_by_header);
      pull.position = parse_number<std::uint64_t>(*position).value_or(0);
      pull.lines = std::move(result->body);
    } else {
      pull.outcome = std::unexpected(error_text(result));
      pull.is_denied = is_denial(result);
    }
    boost::asio::post(loop_, [this, address, alive, pull = std::move(pull)]() mutable {
      if (!alive.expired()) {
        on_pull(to_string(address), std::move(pull));
      }
    });
  });
}

void PullCollector::on_pull(const std::string& address, Pull pull) {
  Endpoint& endpoint = endpoints_.at(address);
  const Clock::time_point now = Clock::now();
  // All members are asked at the same moments. One without news looks again at this interval.
  endpoint.next_pull = now - now.time_since_epoch() % pull_interval + pull_interval;
  if (!pull.lines.empty()) {
    endpoint.next_probe = now + probe_after;
  }
  if (!pull.outcome) {
    endpoint.next_pull += pull.is_denied ? denied_pull_pause : Duration{};
    if (endpoint.last.outcome || pull.is_denied != endpoint.last.is_denied) {
      env_.logger(LogNotice::warning("cannot pull events",
                                     {{"address", address}, {"error", pull.outcome.error()}}));
    }
  } else {
    if (!endpoint.has_tried || !endpoint.last.outcome) {
      env_.logger(
          LogNotice::info("pulling events", {{"address", address}, {"member", pull.member}}));
    }
    // Otherwise the events have arrived through another address, or will with the next request.
    if (std::uint64_t& position = positions_[pull.member]; position == pull.after) {
      position = pull.position;
      lines_ += std::exchange(pull.lines, {});
    }
  }
  endpoint.is_busy = false;
  endpoint.has_tried = true;
  endpoint.last = std::move(pull);
}

void PullCollector::start_probe(const HostPort& address, Endpoint& endpoint) {
  endpoint.is_probing = endpoint.prober.submit([this, address, alive = std::weak_ptr(alive_)] {
    ClusterAccess::Result result =
        cluster_.probe(address, health::public_health_target, {.is_vizor = true}, pull_timeout);
    boost::asio::post(loop_, [this, address, alive, result = std::move(result)] {
      if (!alive.expired()) {
        finish_probe(to_string(address), result);
      }
    });
  });
}

void PullCollector::finish_probe(const std::string& address, const ClusterAccess::Result& result) {
  Endpoint& endpoint = endpoints_.at(address);
  endpoint.is_probing = false;
  const Duration pause = is_denial(result) ? denied_pull_pause : probe_interval;
  endpoint.next_probe = std::max(endpoint.next_probe, Clock::now() + pause);
  if (!result) {
    return;
  }
  const std::string& name = *result->header(http::served_by_header);
  if (auto report = health::report_in_health(result->body, name, env_.now_us())) {
    report->address = address;
    on_probe_(*std::move(report));
  }
}

}  // namespace graftd::viz::sources
