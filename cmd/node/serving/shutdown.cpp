#include "cmd/node/serving/shutdown.hpp"

#include "cmd/cli/logging/log.hpp"
#include "net/loop/clock.hpp"

#include <chrono>
#include <utility>

namespace graftd::node {

namespace {

// The limit for the calls in progress. With the other waits, it stays within the 10 s of `docker
// stop`.
constexpr Duration grace_period = std::chrono::seconds(5);
// The limit for each of: calls after a failure, a log write in progress, and the last events.
constexpr Duration drain_timeout = std::chrono::seconds(1);

// The limit for the calls before a restart. New probes wait meanwhile, and may time out after 1 s.
constexpr Duration restart_grace = std::chrono::milliseconds(400);

}  // namespace

Shutdown::Shutdown(Components components, SubmitFunction submit, Duration election_timeout)
    : components_(components),
      submit_(std::move(submit)),
      transfer_timeout_(2 * election_timeout),
      write_timer_(components.loop) {}

void Shutdown::stop_gracefully() {
  if (in_progress()) {
    return stop(0);
  }
  submit_(kv::StatusRequest{}, Instant::max(), [this](const replica::ClientResponse& response) {
    if (std::get<kv::StatusResponse>(response.body).role != RaftRole::leader) {
      return stop(0);
    }
    submit_(kv::TransferRequest{},
            net::instant_now() + transfer_timeout_,
            [this](const replica::ClientResponse&) { stop(0); });
  });
}

void Shutdown::stop(int exit_code) {
  if (state_ == State::exiting) {
    return;
  }
  const bool is_draining = in_progress();
  state_ = State::exiting;
  exit_code_ = exit_code;
  components_.systemd.notify_stopping();
  components_.client_server.release_ports();
  if (is_draining) {
    return;
  }
  if (exit_code == 0) {
    components_.peers.call(&peers::Network::announce_shutdown);
  }
  drain(exit_code == 0 ? "asked" : "failed");
}

void Shutdown::stop_for_restart(const char* reason) {
  if (in_progress()) {
    return;
  }
  state_ = State::restarting;
  drain(reason);
}

void Shutdown::drain(const char* reason) {
  components_.replica_loop.step(replica::Stopping{});
  Duration grace = restart_grace;
  if (state_ == State::exiting) {
    grace = exit_code_ == 0 ? grace_period : drain_timeout;
  }
  components_.client_server.stop(grace, [this, reason] {
    components_.replica_loop.step(replica::ExternalEvent{event::NodeStop{.reason = reason}});
    // The events of a batch are emitted only after its log write, which may hang.
    write_timer_.expires_after(components_.replica_loop.is_writing() ? drain_timeout : Duration(0));
    write_timer_.async_wait([this](boost::system::error_code) { finish(); });
  });
}

void Shutdown::finish() {
  components_.replica_loop.flush();
  components_.peers.close();
  components_.events.flush_and_stop(std::chrono::steady_clock::now() + drain_timeout);
  components_.operator_log.flush();
  if (state_ == State::exiting) {
    logging::log_info("stopped", {{"exit_code", static_cast<std::uint64_t>(exit_code_)}});
  }
  components_.loop.stop();
}

}  // namespace graftd::node
