#include "net/sockets/connector.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cstring>
#include <deque>
#include <utility>
#include <vector>

namespace graftd::net {

using boost::asio::error::connection_refused;
using boost::asio::ip::tcp;

struct Connector::Race {
  Race(boost::asio::io_context& loop, Callback on_done)
      : callback(std::move(on_done)), timer(loop) {}

  Callback callback;
  boost::asio::steady_timer timer;  // Starts the next attempt.
  std::vector<tcp::endpoint> endpoints;
  std::chrono::steady_clock::duration attempt_delay{};
  std::deque<tcp::socket> attempts;  // One for each of the first endpoints.
  std::size_t failures = 0;
  boost::system::error_code error = boost::asio::error::timed_out;
};

void Connector::connect(const addrinfo* addresses,
                        std::chrono::steady_clock::time_point deadline,
                        Callback callback) {
  constexpr std::chrono::steady_clock::duration attempt_delay_max = std::chrono::milliseconds(100);
  race_ = std::make_shared<Race>(loop_, std::move(callback));
  for (const addrinfo* address = addresses; address != nullptr; address = address->ai_next) {
    tcp::endpoint& endpoint = race_->endpoints.emplace_back();
    endpoint.resize(address->ai_addrlen);
    std::memcpy(endpoint.data(), address->ai_addr, address->ai_addrlen);
  }
  // Half of the time remains for what the caller does with the connection before the deadline.
  const auto time_for_turns = (deadline - std::chrono::steady_clock::now()) / 2;
  race_->attempt_delay = std::min(attempt_delay_max, time_for_turns / std::ssize(race_->endpoints));
  start_attempt();
}

void Connector::start_attempt() {
  const std::weak_ptr<Race> race = race_;
  const std::size_t attempt = race_->attempts.size();
  race_->attempts.emplace_back(loop_).async_connect(
      race_->endpoints[attempt], [this, race, attempt](const boost::system::error_code& error) {
        if (!race.expired()) {
          on_attempt_ended(attempt, error);
        }
      });
  if (race_->attempts.size() == race_->endpoints.size()) {
    return;
  }
  race_->timer.expires_after(race_->attempt_delay);
  race_->timer.async_wait([this, race, attempt](const boost::system::error_code&) {
    // A failure may have started the next attempt already.
    if (!race.expired() && race_->attempts.size() == attempt + 1) {
      start_attempt();
    }
  });
}

void Connector::on_attempt_ended(std::size_t attempt, const boost::system::error_code& error) {
  if (!error) {
    tcp::socket socket = std::move(race_->attempts[attempt]);
    const Callback callback = std::move(race_->callback);
    cancel();
    return callback(std::move(socket));
  }
  ++race_->failures;
  const bool is_last = attempt + 1 == race_->endpoints.size();
  if (error == connection_refused || (is_last && race_->error != connection_refused)) {
    race_->error = error;
  }
  if (race_->attempts.size() < race_->endpoints.size()) {
    start_attempt();
  } else if (race_->failures == race_->endpoints.size()) {
    const Callback callback = std::move(race_->callback);
    callback(std::unexpected(give_up()));
  }
}

boost::system::error_code Connector::give_up() {
  const boost::system::error_code error = race_->error;
  cancel();
  return error;
}

void Connector::cancel() { race_.reset(); }

}  // namespace graftd::net
