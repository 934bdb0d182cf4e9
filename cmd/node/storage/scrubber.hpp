#pragma once

#include "core/types.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <vector>

namespace graftd::node {

// Paces the passes that reread a member's memory and files. Each part has its own passes, so that
// large files do not delay those over the memory. Use it only on the loop's thread.
class Scrubber {
 public:
  // Reports the end of a step, and whether it has completed a pass. Any thread may call it.
  using Done = std::function<void(bool is_complete)>;
  // Starts to verify about the next `bytes` of one part.
  using Step = std::function<void(std::uint64_t bytes, Done done)>;

  // A pass starts at most once per `period`. `on_finished` runs whenever every part has completed
  // another pass, with the time at which the earliest of them started.
  Scrubber(boost::asio::io_context& loop,
           Duration period,
           std::vector<Step> steps,
           std::function<void(WallInstant started_at)> on_finished);

  // Adapts the rate to the size of the store.
  void set_store_bytes(std::uint64_t bytes) { store_bytes_ = bytes; }

  // Starts the next passes without waiting for the period.
  void hurry();

 private:
  struct Part {
    Step step;
    bool is_busy = false;
    Instant next_pass{};
    WallInstant started_at{};      // 0 between two passes.
    WallInstant verified_since{};  // 0 until a pass has ended since the last `on_finished`.
  };

  void schedule();
  void run_step(Part& part);
  void on_pass_complete(Part& part);

  boost::asio::steady_timer timer_;
  const Duration period_;
  std::vector<Part> parts_;
  std::function<void(WallInstant)> on_finished_;
  std::uint64_t store_bytes_ = 0;
};

}  // namespace graftd::node
