#include "cmd/node/monitoring/largest_prefix.hpp"

#include "cmd/cli/logging/log.hpp"
#include "net/health/thresholds.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::node {

namespace {

constexpr Duration prefix_search_interval = std::chrono::seconds(30);
constexpr std::uint64_t prefix_slice_work = 10'000;
constexpr Duration prefix_slice_pause = std::chrono::milliseconds(1);
// Each slice delays the next search, so that searches take little of the time in a large store.
constexpr Duration prefix_slice_rest = std::chrono::milliseconds(30);
constexpr std::ptrdiff_t prefix_depth_max = 4;

}  // namespace

void LargestPrefix::on_tick(Instant now, bool is_filling_fast) {
  constexpr auto warning_percent = static_cast<std::uint64_t>(health::nearly_full_percent);
  const kv::QuotaStatus& quota = replica_.store().quota().status();
  Fullness fullness = Fullness::has_room;
  if (quota.alarms.has(kv::AlarmType::no_space)) {
    fullness = Fullness::alarm;
  } else if (std::max(quota.used_percent(), quota.memory_percent()) >= warning_percent) {
    const bool counts =
        quota.is_strict || quota.live_bytes * 100 >= warning_percent * quota.limit_bytes ||
        quota.memory_live_bytes() * 100 >= warning_percent * quota.memory_limit_bytes;
    fullness = counts ? Fullness::would_reject : Fullness::would_compact;
  } else if (!is_filling_fast) {
    read_.reset();
    result_.reset();
  }
  const bool has_risen = fullness > fullness_;
  fullness_ = fullness;
  const bool is_due = now >= next_search_ && !read_;
  if (fullness >= Fullness::would_reject ? has_risen || is_due
                                         : (has_risen || is_filling_fast) && is_due) {
    next_search_ = now + prefix_search_interval;
    counts_history_ = quota.is_strict || fullness == Fullness::would_compact;
    counts_memory_ = quota.is_memory_scarcer();
    logs_result_ = has_risen;
    total_bytes_ = 0;
    largest_ = {};
    start_read("");
    run_slice();
  }
}

void LargestPrefix::start_read(const std::string& prefix) {
  read_.emplace(kv::prefix_range(prefix),
                replica_.store().revisions().current,
                kv::UsageRead::Options{.counts_history = counts_history_,
                                       .counts_memory = counts_memory_,
                                       .groups_names = prefix.empty()});
}

void LargestPrefix::run_slice() {
  if (replica_.store().size() == 0 && replica_.store().history().size() == 0) {
    read_.reset();  // The member is loading a snapshot.
  }
  kv::WorkBudget work(prefix_slice_work);
  kv::ResultBudget unused;
  next_search_ = next_search_ + prefix_slice_rest;
  while (read_ && read_->advance(replica_.store(), work, unused)) {
    const kv::Usage usage = std::move(read_->result());
    read_.reset();
    const bool is_first = total_bytes_ == 0;
    if (is_first) {
      total_bytes_ = usage.total.ranked_bytes();
    }
    if (!usage.largest.empty() && usage.largest.front().prefix != largest_.prefix &&
        (is_first || 4 * usage.largest.front().ranked_bytes() >= total_bytes_)) {
      largest_ = usage.largest.front();
      result_ = {largest_.prefix,
                 std::min<std::uint64_t>(largest_.ranked_bytes() * 100 / total_bytes_, 100)};
      if (largest_.prefix.ends_with('/') &&
          std::ranges::count(largest_.prefix, '/') < prefix_depth_max) {
        start_read(largest_.prefix);
      }
    }
  }
  if (read_) {
    timer_.expires_after(prefix_slice_pause);
    timer_.async_wait([this](boost::system::error_code error) {
      if (!error && read_) {
        run_slice();
      }
    });
  } else if (result_ && logs_result_) {
    logging::log_warning("largest prefix of the nearly full store",
                         {{"prefix", largest_.prefix},
                          {"percent", result_->percent},
                          {"of", largest_.memory_bytes > 0 ? "memory" : "storage"},
                          {"keys", largest_.keys},
                          {"live_bytes", largest_.live_bytes},
                          {"history_bytes", largest_.history_bytes}});
  }
}

}  // namespace graftd::node
