#pragma once

#include "core/kv/inspection.hpp"
#include "core/replica/replica.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace graftd::node {

// Finds the prefix that fills the store, for the quota's warning and alarm. From the largest first
// path segment, it descends for as long as a segment holds a quarter of the data, because
// "/registry/" would tell a Kubernetes operator nothing. The search runs in short slices, and only
// while the store is nearly full or filling fast. Use it only on the loop's thread.
class LargestPrefix {
 public:
  struct Result {
    std::string prefix;
    std::uint64_t percent = 0;  // Its share of what counts toward the closer quota.
  };

  // `loop` and `replica` must outlive this object.
  LargestPrefix(boost::asio::io_context& loop, const replica::Replica& replica)
      : replica_(replica), timer_(loop) {}

  // Starts a search if one is due, and logs its result if the store has become fuller. Call it at
  // least once a second. A small store has its result when this call returns.
  void on_tick(Instant now, bool is_filling_fast);

  // Returns the result of the latest search, or nullopt while the store has room.
  const std::optional<Result>& result() const { return result_; }

 private:
  enum class Fullness : std::uint8_t { has_room, would_compact, would_reject, alarm };

  void start_read(const std::string& prefix);
  void run_slice();

  const replica::Replica& replica_;
  boost::asio::steady_timer timer_;
  Fullness fullness_ = Fullness::has_room;
  Instant next_search_;
  bool counts_history_ = false;
  bool counts_memory_ = false;
  bool logs_result_ = false;
  std::optional<kv::UsageRead> read_;
  std::uint64_t total_bytes_ = 0;  // 0 during the first read of a search.
  kv::PrefixUsage largest_;        // So far in this search.
  std::optional<Result> result_;
};

}  // namespace graftd::node
