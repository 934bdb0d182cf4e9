#include "cmd/node/storage/scrubber.hpp"

#include "net/loop/clock.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>

namespace graftd::node {
namespace {

constexpr std::uint64_t scrub_step_bytes = 256 << 10;
constexpr Duration resting_step_interval = std::chrono::seconds(1);

// A small store is verified quickly. A larger one takes hours, so its steps must be rare.
// Its files can be three times as large, and a pass must still end within a day.
Duration scrub_step_interval(std::uint64_t store_bytes) {
  using namespace std::chrono_literals;
  const auto steps = static_cast<std::int64_t>(store_bytes / scrub_step_bytes + 1);
  return std::min(std::clamp<Duration>(steps * 250us, 100ms, 1s), Duration(6h) / steps);
}

}  // namespace

Duration scrub_period(std::uint64_t store_bytes) {
  constexpr std::uint64_t bytes_per_hour = 128 << 20;
  return std::chrono::hours(std::clamp<std::uint64_t>(store_bytes / bytes_per_hour, 1, 24));
}

Scrubber::Scrubber(boost::asio::io_context& loop,
                   Duration period_max,
                   std::vector<Step> steps,
                   std::function<void(WallInstant)> on_finished)
    : timer_(loop), period_max_(period_max), on_finished_(std::move(on_finished)) {
  for (Step& step : steps) {
    parts_.push_back({std::move(step)});
  }
  schedule();
}

void Scrubber::hurry(Duration period) {
  for (Part& part : parts_) {
    part.period_max = std::min(part.period_max, period);
  }
}

void Scrubber::schedule() {
  timer_.expires_after(scrub_step_interval(store_bytes_));
  timer_.async_wait([this](boost::system::error_code error) {
    if (!error) {
      std::ranges::for_each(parts_, std::bind_front(&Scrubber::run_step, this));
      schedule();
    }
  });
}

void Scrubber::run_step(Part& part) {
  const Timestamps now = net::timestamps_now();
  const Duration period = std::min(part.period_max, scrub_period(store_bytes_));
  if (part.started_at == WallInstant{} && now.mono >= part.latest_start + period) {
    part.started_at = now.wall;
    part.latest_start = now.mono;
    part.period_max = period_max_;
  }
  const bool is_resting = part.started_at == WallInstant{};
  if (part.is_busy || (is_resting && now.mono < part.latest_step + resting_step_interval)) {
    return;
  }
  part.is_busy = true;
  part.latest_step = now.mono;
  const auto done = [this, &part, is_resting, executor = timer_.get_executor()](bool is_complete) {
    boost::asio::post(executor, [this, &part, is_resting, is_complete] {
      part.is_busy = false;
      if (is_complete && !is_resting) {
        on_pass_complete(part);
      }
    });
  };
  part.step(is_resting ? 0 : scrub_step_bytes, done);
}

void Scrubber::on_pass_complete(Part& part) {
  part.verified_since = std::exchange(part.started_at, {});
  const WallInstant since =
      std::ranges::min_element(parts_, {}, &Part::verified_since)->verified_since;
  if (since != WallInstant{}) {
    for (Part& each : parts_) {
      each.verified_since = {};
    }
    on_finished_(since);
  }
}

}  // namespace graftd::node
