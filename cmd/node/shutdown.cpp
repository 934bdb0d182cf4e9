#include "cmd/node/shutdown.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/clock.hpp"

#include <chrono>
#include <utility>

namespace graftd {

namespace {

// The limit for each of: requests in progress, a log write in progress, and the last events.
constexpr Duration drain_time = std::chrono::seconds(1);

}  // namespace

NodeShutdown::NodeShutdown(Components node, SubmitRequest submit, Duration election_timeout)
    : node_(node),
      submit_(std::move(submit)),
      transfer_timeout_(2 * election_timeout),
      write_timer_(node.loop) {}

void NodeShutdown::stop_gracefully() {
  submit_(StatusRequest{}, Instant::max(), [this](const Answer& answer) {
    if (std::get<StatusReport>(answer.outcome).role != RoleName::leader) {
      return stop(0);
    }
    submit_(
        TransferRequest{}, instant_now() + transfer_timeout_, [this](const Answer&) { stop(0); });
  });
}

void NodeShutdown::stop(int exit_code) {
  if (in_progress()) {
    return;
  }
  state_ = State::exiting;
  exit_code_ = exit_code;
  node_.service.tell_stopping();
  drain();
}

void NodeShutdown::stop_for_restart() {
  if (in_progress()) {
    return;
  }
  state_ = State::restarting;
  drain();
}

void NodeShutdown::drain() {
  node_.front.stop(drain_time, [this] {
    node_.replica_loop.take(
        Report{event::NodeStop{.reason = exit_code_ == 0 ? "asked" : "failed"}});
    // The events of a batch are emitted only after its log write, which may hang.
    write_timer_.expires_after(node_.replica_loop.writing() ? drain_time : Duration(0));
    write_timer_.async_wait([this](boost::system::error_code) { finish(); });
  });
}

void NodeShutdown::finish() {
  node_.replica_loop.flush();
  node_.peers.close();
  node_.events.flush_and_stop(std::chrono::steady_clock::now() + drain_time);
  node_.operator_log.finish();
  if (state_ == State::exiting) {
    log_info("stopped", {{"exit_code", static_cast<std::uint64_t>(exit_code_)}});
  }
  node_.loop.stop();
}

}  // namespace graftd
