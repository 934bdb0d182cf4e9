#pragma once

#include "core/types.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace graftd::sim {

// What will happen, in the order of simulated time; at the same time, in the order of asking. Time
// is counted from the start of the run.
class Scheduler {
 public:
  Duration now() const { return now_; }

  void at(Duration time, std::function<void()> action) {
    std::size_t slot = actions_.size();
    if (free_slots_.empty()) {
      actions_.push_back(std::move(action));
    } else {
      slot = free_slots_.back();
      free_slots_.pop_back();
      actions_[slot] = std::move(action);
    }
    heap_.push_back({std::max(time, now_), ++last_sequence_, slot});
    std::push_heap(heap_.begin(), heap_.end(), Later{});
  }

  void after(Duration delay, std::function<void()> action) { at(now_ + delay, std::move(action)); }

  // Runs everything up to `end`.
  void run_until(Duration end) {
    while (!heap_.empty() && heap_.front().time <= end) {
      std::pop_heap(heap_.begin(), heap_.end(), Later{});
      const Item item = heap_.back();
      heap_.pop_back();
      now_ = item.time;
      const std::function<void()> action = std::move(actions_[item.slot]);
      free_slots_.push_back(item.slot);
      action();
    }
    now_ = end;
  }

 private:
  struct Item {
    Duration time;
    std::uint64_t sequence;
    std::size_t slot;
  };

  // A type, so that the heap's loops contain it.
  struct Later {
    bool operator()(const Item& a, const Item& b) const {
      return a.time != b.time ? a.time > b.time : a.sequence > b.sequence;
    }
  };

  // The actions stay where they are while the heap sorts itself.
  std::vector<Item> heap_;
  std::vector<std::function<void()>> actions_;
  std::vector<std::size_t> free_slots_;
  std::uint64_t last_sequence_ = 0;
  Duration now_{};
};

// A server's two clocks as functions of simulated time: both run at its own rate, and the wall
// clock may be set.
class Clock {
 public:
  Clock(std::int64_t rate_ppm, Duration mono_start, Duration wall_offset)
      : rate_ppm_(rate_ppm), mono_at_rate_change_(mono_start), wall_offset_(wall_offset) {}

  Timestamps read(Duration time) const {
    const Duration mono = to_monotonic(time);
    return {Instant(mono), WallInstant(mono + wall_offset_)};
  }

  // When the monotonic clock will show this, or just after.
  Duration to_sim_time(Instant instant) const {
    const std::int64_t ahead = (instant.time_since_epoch() - mono_at_rate_change_).count();
    return ahead <= 0 ? rate_changed_at_
                      : rate_changed_at_ + Duration((ahead * million + rate_ppm_ - 1) / rate_ppm_);
  }

  void set_rate(Duration time, std::int64_t rate_ppm) {
    mono_at_rate_change_ = to_monotonic(time);
    rate_changed_at_ = time;
    rate_ppm_ = rate_ppm;
  }

  void jump_wall(Duration offset) { wall_offset_ += offset; }

 private:
  static constexpr std::int64_t million = 1'000'000;

  Duration to_monotonic(Duration time) const {
    return mono_at_rate_change_ + Duration((time - rate_changed_at_).count() * rate_ppm_ / million);
  }

  std::int64_t rate_ppm_;
  Duration rate_changed_at_{};
  Duration mono_at_rate_change_;
  Duration wall_offset_;
};

}  // namespace graftd::sim
