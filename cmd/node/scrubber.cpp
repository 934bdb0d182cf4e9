#include "cmd/node/scrubber.hpp"

#include "net/clock.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>

namespace graftd::node {
namespace {

constexpr std::chrono::milliseconds scrub_step_interval{100};
constexpr std::uint64_t scrub_step_bytes_min = 256 << 10;
// The files can be three times as large as the store, and a pass must end within a day.
constexpr std::uint64_t scrub_steps_max = std::chrono::hours(6) / scrub_step_interval;

}  // namespace

Scrubber::Scrubber(boost::asio::io_context& loop,
                   Duration period,
                   std::vector<Step> steps,
                   std::function<void(WallInstant)> on_finished)
    : timer_(loop), period_(period), on_finished_(std::move(on_finished)) {
  for (Step& step : steps) {
    parts_.push_back({std::move(step)});
  }
  schedule();
}

void Scrubber::hurry() {
  for (Part& part : parts_) {
    part.next_pass = {};
  }
}

void Scrubber::schedule() {
  timer_.expires_after(scrub_step_interval);
  timer_.async_wait([this](boost::system::error_code error) {
    if (!error) {
      std::ranges::for_each(parts_, std::bind_front(&Scrubber::run_step, this));
      schedule();
    }
  });
}

void Scrubber::run_step(Part& part) {
  if (const Timestamps now = net::timestamps_now();
      part.started_at == WallInstant{} && now.mono >= part.next_pass) {
    part.started_at = now.wall;
    part.next_pass = now.mono + period_;
  }
  if (part.started_at == WallInstant{} || std::exchange(part.is_busy, true)) {
    return;
  }
  const auto done = [this, &part, executor = timer_.get_executor()](bool is_complete) {
    boost::asio::post(executor, [this, &part, is_complete] {
      part.is_busy = false;
      if (is_complete) {
        on_pass_complete(part);
      }
    });
  };
  part.step(std::max(scrub_step_bytes_min, store_bytes_ / scrub_steps_max), done);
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
