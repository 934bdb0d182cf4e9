#include "cmd/client/bench/run.hpp"

#include "cmd/client/bench/requests.hpp"
#include "net/http/latency_metrics.hpp"

#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <expected>
#include <memory>

namespace graftd::bench {
namespace {

using Clock = std::chrono::steady_clock;
using boost::system::error_code;

// The result of one request. The error is the label under which the failure is counted.
using Outcome = std::expected<void, std::string>;

constexpr Duration error_backoff = std::chrono::milliseconds(5);

// A connection and the state of its request in flight.
struct Worker {
  std::unique_ptr<Connection> connection;
  std::unique_ptr<boost::asio::steady_timer> backoff_timer;
  std::string session;             // Empty if sessions are disabled.
  std::uint64_t sequence = 0;      // The sequence number of the session's last write.
  std::uint64_t operation_id = 0;  // From OperationReporter; 0 if not reported.
  std::uint64_t key = 0;           // The key's number.
  Clock::time_point scheduled_at;  // Latency is measured from this time.
  bool is_read = false;
};

class LoadGenerator {
 public:
  LoadGenerator(const Options& options, const Env& env)
      : options_(options),
        env_(env),
        requests_(options, env.local),
        loop_clock_(loop_),
        rate_timer_(loop_),
        progress_timer_(loop_),
        deadline_timer_(loop_),
        signals_(loop_, SIGINT, SIGTERM) {}

  Result run() {
    begin_ = Clock::now();
    measured_from_ = options_.count > 0 ? begin_ : begin_ + options_.warm_up;
    end_ = options_.count > 0 ? Clock::time_point::max() : measured_from_ + options_.duration;
    last_success_ = measured_from_;
    signals_.async_wait([this](const error_code& ec, int) {
      if (!ec) {
        end_ = std::min(end_, Clock::now());
        rate_timer_.cancel();
      }
    });
    schedule_progress(begin_ + std::chrono::seconds(1));
    schedule_deadline_check();
    make_workers();
    loop_.run();
    finish();
    return std::move(result_);
  }

 private:
  void make_workers() {
    workers_.resize(options_.connections);
    for (std::size_t i = 0; i < workers_.size(); ++i) {
      Worker& worker = workers_[i];
      worker.connection = std::make_unique<Connection>(
          loop_, env_.targets, i, env_.timeout, [this, &worker](TransportResult transport) {
            on_complete(worker, transport);
          });
      worker.backoff_timer = std::make_unique<boost::asio::steady_timer>(loop_);
      if (options_.sessions) {
        worker.session = env_.sessions.at(i);
      }
    }
    for (Worker& worker : workers_) {
      schedule_next(worker);
    }
  }

  bool all_sent(Clock::time_point now) const {
    return now >= end_ || (options_.count > 0 && sent_ >= options_.count);
  }

  Clock::time_point scheduled_time(std::uint64_t request) const {
    return begin_ + std::chrono::nanoseconds(request * 1'000'000'000 / options_.rate);
  }

  // Sends the worker's next request if one is due. Otherwise parks the worker until one is, or
  // retires it if the run is over.
  void schedule_next(Worker& worker) {
    const Clock::time_point now = Clock::now();
    if (all_sent(now)) {
      ++finished_workers_;
      if (finished_workers_ == workers_.size()) {
        cancel_timers();
      }
      return;
    }
    if (options_.rate == 0) {
      return send(worker, now);
    }
    if (const Clock::time_point scheduled_at = scheduled_time(sent_); scheduled_at <= now) {
      return send(worker, scheduled_at);
    }
    idle_workers_.push_back(&worker);
    if (idle_workers_.size() == 1) {
      wait_for_next_slot();
    }
  }

  void wait_for_next_slot() {
    rate_timer_.expires_at(std::min(scheduled_time(sent_), end_));
    rate_timer_.async_wait([this](const error_code&) {
      while (!idle_workers_.empty() &&
             (all_sent(Clock::now()) || scheduled_time(sent_) <= Clock::now())) {
        Worker& worker = *idle_workers_.back();
        idle_workers_.pop_back();
        schedule_next(worker);
      }
      if (!idle_workers_.empty()) {
        wait_for_next_slot();
      }
    });
  }

  void send(Worker& worker, Clock::time_point scheduled_at) {
    ++sent_;
    worker.scheduled_at = scheduled_at;
    worker.is_read = requests_.encode_next(worker.connection->request(),
                                           worker.connection->host(),
                                           worker.session,
                                           worker.sequence + 1);
    worker.key = requests_.key_number();
    worker.sequence += worker.is_read ? 0 : 1;
    report_invoke(worker);
    worker.connection->send();
  }

  void on_complete(Worker& worker, TransportResult transport) {
    const Outcome outcome = outcome_of(worker, transport);
    const bool had_no_effect = !outcome && failed_without_effect(worker, transport);
    if (!worker.is_read && !had_no_effect) {
      written_keys_.resize(std::max(written_keys_.size(), worker.key + 1));
      written_keys_[worker.key] = true;
    }
    report_return(worker, outcome, had_no_effect);
    record_result(worker, outcome);
    if (outcome) {
      return schedule_next(worker);
    }
    worker.backoff_timer->expires_after(error_backoff);
    worker.backoff_timer->async_wait([this, &worker](const error_code&) { schedule_next(worker); });
  }

  Outcome outcome_of(const Worker& worker, TransportResult transport) const {
    if (!transport) {
      return std::unexpected(std::string(label_of(transport.error())));
    }
    const Connection& connection = *worker.connection;
    if (options_.api == Api::graftd && !connection.is_from_node()) {
      return std::unexpected(
          fmt::format("{} from a server that is not graftd", connection.status()));
    }
    return validate_response(options_.api, connection.status(), connection.body(), worker.is_read);
  }

  // Returns true if the failed request definitely did not change the store. In etcd's API, 503
  // is no proof of that, because it is also the status of a write that timed out.
  bool failed_without_effect(const Worker& worker, TransportResult transport) const {
    if (!transport) {
      return transport.error() == TransportError::refused;
    }
    const Connection& connection = *worker.connection;
    return cli::is_definite_failure(connection.status(),
                                    options_.api == Api::graftd && connection.is_from_node());
  }

  void report_invoke(Worker& worker) {
    worker.operation_id = 0;
    if (env_.reporter == nullptr || (worker.is_read && env_.local)) {
      return;
    }
    worker.operation_id =
        worker.is_read ? env_.reporter->emit_invoke("get", requests_.key(), std::nullopt)
                       : env_.reporter->emit_invoke("put", requests_.key(), requests_.value());
  }

  void report_return(const Worker& worker, const Outcome& outcome, bool had_no_effect) {
    if (worker.operation_id == 0) {
      return;
    }
    if (outcome) {
      constexpr unsigned not_found = 404;
      const bool missing = worker.connection->status() == not_found;
      std::optional<std::string_view> value;
      if (worker.is_read && !missing) {
        value = worker.connection->body();
      }
      env_.reporter->emit_return(worker.operation_id, missing ? "missing" : "ok", value);
      return;
    }
    env_.reporter->emit_return(worker.operation_id, had_no_effect ? "refused" : "unknown");
  }

  void record_result(const Worker& worker, const Outcome& outcome) {
    // Use the start of this event loop iteration, so that the time spent on other responses in the
    // same iteration does not count as latency.
    const Clock::time_point now = std::max(loop_clock_.iteration_start(), worker.scheduled_at);
    result_.any_succeeded |= outcome.has_value();
    if (worker.scheduled_at < measured_from_) {
      return;
    }
    if (!outcome) {
      ++result_.errors[outcome.error()];
      return;
    }
    const auto latency = std::chrono::duration_cast<Duration>(now - worker.scheduled_at);
    (worker.is_read ? result_.reads : result_.writes).add(latency);
    update_longest_gap(now);
    last_success_ = now;
  }

  void update_longest_gap(Clock::time_point now) {
    result_.longest_gap =
        std::max(result_.longest_gap, std::chrono::duration_cast<Duration>(now - last_success_));
  }

  void schedule_progress(Clock::time_point at) {
    progress_timer_.expires_at(at);
    progress_timer_.async_wait([this, at](const error_code& ec) {
      // The timer may have expired just before it was canceled, in which case `ec` is not set.
      if (ec || finished_workers_ == workers_.size()) {
        return;
      }
      const Clock::time_point now = Clock::now();
      result_.elapsed =
          std::chrono::duration_cast<Duration>(std::max(now, measured_from_) - measured_from_);
      if (env_.on_progress) {
        env_.on_progress(result_, now < measured_from_);
      }
      schedule_progress(at + std::chrono::seconds(1));
    });
  }

  void schedule_deadline_check() {
    constexpr Duration check_interval_max = std::chrono::milliseconds(50);
    deadline_timer_.expires_after(std::min(env_.timeout / 10, check_interval_max));
    deadline_timer_.async_wait([this](const error_code& ec) {
      if (ec || finished_workers_ == workers_.size()) {
        return;
      }
      const Clock::time_point now = Clock::now();
      for (const Worker& worker : workers_) {
        worker.connection->check_deadline(now);
      }
      schedule_deadline_check();
    });
  }

  void cancel_timers() {
    progress_timer_.cancel();
    deadline_timer_.cancel();
    signals_.cancel();
  }

  void finish() {
    for (std::uint64_t key = 0; key < written_keys_.size(); ++key) {
      if (written_keys_[key]) {
        result_.written_keys.push_back(key);
      }
    }
    const Clock::time_point now = Clock::now();
    const Clock::time_point end = options_.count > 0 ? now : std::max(end_, last_success_);
    update_longest_gap(end);
    result_.elapsed = std::chrono::duration_cast<Duration>(end - measured_from_);
    if (options_.rate > 0 && options_.count == 0) {
      const auto elapsed = std::chrono::duration_cast<std::chrono::nanoseconds>(end_ - begin_);
      const auto scheduled_count =
          static_cast<std::uint64_t>(elapsed.count()) * options_.rate / 1'000'000'000;
      result_.not_sent = scheduled_count > sent_ ? scheduled_count - sent_ : 0;
    }
  }

  const Options& options_;
  const Env& env_;
  RequestGenerator requests_;
  boost::asio::io_context loop_{1};
  http::LoopClock loop_clock_;
  boost::asio::steady_timer rate_timer_;
  boost::asio::steady_timer progress_timer_;
  boost::asio::steady_timer deadline_timer_;
  boost::asio::signal_set signals_;
  std::vector<Worker> workers_;
  std::vector<Worker*> idle_workers_;  // With a rate: waiting for the next scheduled request.
  std::size_t finished_workers_ = 0;   // Workers that have no more requests to send.
  std::uint64_t sent_ = 0;
  Clock::time_point begin_;
  Clock::time_point measured_from_;
  Clock::time_point end_;
  Clock::time_point last_success_;
  std::vector<bool> written_keys_;  // Indexed by key number.
  Result result_;
};

}  // namespace

Result run_benchmark(const Options& options, const Env& env) {
  return LoadGenerator(options, env).run();
}

}  // namespace graftd::bench
