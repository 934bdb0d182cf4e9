#include "cmd/node/process.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/logging/recurring_warnings.hpp"
#include "cmd/cli/parsing/environment.hpp"
#include "cmd/node/log/sd_notify.hpp"
#include "cmd/node/monitoring/metrics.hpp"
#include "cmd/node/options/sizing.hpp"
#include "cmd/node/running_node.hpp"
#include "cmd/node/serving/auth.hpp"
#include "cmd/node/serving/client_ports.hpp"
#include "cmd/node/serving/client_server.hpp"
#include "cmd/node/serving/in_flight_requests.hpp"
#include "core/replica/base/errors.hpp"
#include "core/text/byte_size.hpp"
#include "core/time/duration.hpp"
#include "net/loop/clock.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <list>
#include <optional>
#include <pthread.h>
#include <string>
#include <utility>

namespace graftd::node {

namespace {

namespace asio = boost::asio;

// A start logs its progress after this time, and then at intervals that double up to the maximum.
constexpr Duration progress_interval_min = std::chrono::seconds(3);
constexpr Duration progress_interval_max = std::chrono::minutes(1);

// A starting member has no health report. The text of a warning is constant, and reveals no name.
kv::Error explain_start(Service service) {
  kv::Error error = replica::unavailable_error(service.state());
  for (const auto& warning : logging::recurring_warnings().list(net::instant_now())) {
    error.message += fmt::format("; it keeps reporting \"{}\"", warning.latest.text);
  }
  return error;
}

http::Response starting_response(Service service) {
  return http::json_error(
      503, "unavailable", explain_start(service).message, {.leader = {}, .retryable = true});
}

// What a starting node is doing, for its log.
struct StartStage {
  std::string name;
  std::string progress{};
};

StartStage opening_stage(const store::DataDirectory& directory) {
  const char* file = directory.load_progress().file;
  if (file == nullptr) {
    return {"looking for the cluster"};
  }
  const std::uint64_t loaded = directory.load_progress().loaded_bytes;
  const std::string size = format_bytes(directory.file_size(file));
  return {fmt::format("loading {}", file),
          loaded == 0 ? size + " to read" : fmt::format("{} of {}", format_bytes(loaded), size)};
}

const char* recovery_stage_name(const kv::StatusResponse& status) {
  if (!status.leader) {
    return "waiting for a leader";
  }
  if (status.service.is_withdrawn()) {
    return "waiting for a repair, which can need the other voters to run";
  }
  if (status.service.has(ServiceState::awaiting_voters)) {
    return "waiting for the other voters to join";
  }
  return "catching up with the leader";
}

StartStage recovery_stage(const kv::StatusResponse& status) {
  const char* name = recovery_stage_name(status);
  return {name,
          fmt::format("applied entry {} of {}",
                      status.applied_index.value,
                      std::max(status.last_index, status.recent_leader_commit).value)};
}

// Leaves the memory to the operating system, so that freeing it does not delay the exit.
void abandon(kv::StateMachine store) {
  // The list is never destroyed, and stays reachable so that LeakSanitizer does not report it.
  static auto* const abandoned = new std::list<kv::StateMachine>();
  abandoned->push_back(std::move(store));
}

}  // namespace

// The state that outlives a run.
struct Process::Lasting {
  explicit Lasting(const Options& node_options) : options(node_options), ports(node_options) {}

  const Options options;
  ClientPorts ports;
  nodelog::SystemdNotifier systemd{cli::process_environment};
  Condition condition = Condition::intact;
  std::optional<kv::StateMachine> old_store;  // The next run frees it while it answers probes.
};

// Owns what exists before the store is open, mainly the event loop and the client server, and
// forwards the port's requests to the RunningNode once there is one.
class Process::Run {
 public:
  explicit Run(Lasting& lasting)
      : lasting_(lasting), client_server_(loop_, options_, lasting.ports, http_callbacks()) {}

  std::optional<int> run(StoredFormation& formation, asio::signal_set& stop_signals);

 private:
  void start_node(OpenedStore opened, StoredFormation& formation);
  void log_progress_after(Duration delay, const store::DataDirectory& directory);
  void feed_watchdog_while_opening();
  HttpCallbacks http_callbacks();
  http::Response metrics() const;
  void emit(event::Body body);

  Lasting& lasting_;
  const Options& options_ = lasting_.options;
  const Service initial_service_ =
      assess_service({.condition = lasting_.condition, .is_store_open = false});
  Liveness liveness_;
  std::atomic<bool> opening_ = true;  // For the HTTP threads, which must not read node_.
  asio::io_context loop_{1};
  const Instant started_at_ = net::instant_now();
  asio::steady_timer progress_timer_{loop_};
  asio::steady_timer watchdog_timer_{loop_};
  InFlightRequests requests_;
  ClientServer client_server_;
  std::optional<RunningNode> node_;
};

// The loop runs on this thread from the start, while another thread opens the store. A request that
// waited in its socket instead would be executed long after its client had given up.
std::optional<int> Process::Run::run(StoredFormation& formation, asio::signal_set& stop_signals) {
  client_server_.publish(initial_service_);
  client_server_.start();
  log_progress_after(progress_interval_min, formation.directory());
  feed_watchdog_while_opening();
  std::packaged_task<OpenedStore()> open(
      [&] { return open_store(options_, formation, lasting_.systemd); });
  std::future<OpenedStore> opened = open.get_future();
  const std::jthread opener([&] {
    pthread_setname_np(pthread_self(), "graftd-open");
    lasting_.old_store.reset();
    open();
    asio::post(loop_, [&] {
      start_node(opened.get(), formation);
      stop_signals.add(SIGINT);
      stop_signals.add(SIGTERM);
    });
  });
  loop_.run();
  if (node_->exit_code()) {
    abandon(node_->release_store());
  } else {
    const bool reloads = node_->status().service.has(ServiceState::reloading);
    lasting_.condition = reloads ? Condition::reloading : Condition::intact;
    lasting_.old_store = node_->release_store();
  }
  return node_->exit_code();
}

void Process::Run::start_node(OpenedStore opened, StoredFormation& formation) {
  node_.emplace(options_,
                std::move(opened),
                formation,
                loop_,
                client_server_,
                requests_,
                liveness_,
                lasting_.systemd);
  opening_ = false;
}

void Process::Run::log_progress_after(Duration delay, const store::DataDirectory& directory) {
  progress_timer_.expires_after(delay);
  progress_timer_.async_wait([this, delay, &directory](boost::system::error_code /*error*/) {
    if (node_ && !node_->status().is_recovering()) {
      return;
    }
    const StartStage stage = node_ ? recovery_stage(node_->status()) : opening_stage(directory);
    const auto elapsed = std::chrono::floor<std::chrono::seconds>(net::instant_now() - started_at_);
    logging::log_info("still starting",
                      {{"stage", stage.name},
                       {"progress", stage.progress},
                       {"elapsed", format_duration(elapsed)}});
    log_progress_after(std::min(2 * delay, progress_interval_max), directory);
  });
}

// The watchdog may be running already: a node reports readiness while it waits for its peers, and
// opens its store again after it has served. Once there is a RunningNode, its tick takes over.
void Process::Run::feed_watchdog_while_opening() {
  if (node_) {
    return;
  }
  lasting_.systemd.feed_watchdog();
  watchdog_timer_.expires_after(std::chrono::seconds(1));
  watchdog_timer_.async_wait(
      [this](boost::system::error_code /*error*/) { feed_watchdog_while_opening(); });
}

HttpCallbacks Process::Run::http_callbacks() {
  HttpCallbacks callbacks{
      .now = net::instant_now,
      .last_tick = [this] { return opening_ ? net::instant_now() : liveness_.last_tick.load(); },
      .start_request =
          [this](kv::Request&& request,
                 Instant deadline,
                 auth::RequestOrigin&& origin,
                 service::ResponseSink&& done) {
            if (node_) {
              return node_->start_request(
                  std::move(request), deadline, std::move(origin), std::move(done));
            }
            done({{}, explain_start(initial_service_), {}, {}, {}});
          },
      .chaos = {},
      .metrics = [this](const http::Responder& respond) { respond(metrics()); },
      .audit = [this](const auth::AuditRecord& record) { emit(log_audit_record(record)); }};
  callbacks.estimate_response_bytes = [this](const kv::Request& request) {
    return node_ ? node_->estimate_response_bytes(request) : 0;
  };
  callbacks.longest_key_bytes = [this] { return node_ ? node_->longest_key_bytes() : 0; };
  callbacks.member = liveness_.member;
  callbacks.recent_events = &liveness_.recent_events;
  callbacks.health = [this](bool with_names) { return liveness_.report.get(with_names); };
  if (options_.chaos) {
    callbacks.chaos = [this](const http::Request& request, const http::Responder& respond) {
      respond(node_ ? node_->chaos(request) : starting_response(initial_service_));
    };
    // Only a RunningNode makes the handlers ask.
    liveness_.fault_gate.ask = [this](etcd::StreamStep step, etcd::VerdictCallback done) {
      asio::post(loop_, [this, step = std::move(step), done = std::move(done)]() mutable {
        node_->on_stream_step(step, std::move(done));
      });
    };
    callbacks.fault_gate = &liveness_.fault_gate;
  }
  if (options_.replica.trace == event::TraceLevel::full) {
    callbacks.trace = [this](event::Body body) { emit(std::move(body)); };
  }
  return callbacks;
}

// As on etcd, a member that has not started has no metrics, so that it counts as down.
http::Response Process::Run::metrics() const {
  if (node_) {
    return node_->metrics();
  }
  return initial_service_.is_withdrawn() ? render_service_metric(initial_service_)
                                         : starting_response(initial_service_);
}

// Called on any thread.
void Process::Run::emit(event::Body body) {
  asio::post(loop_, [this, body = std::move(body)]() mutable {
    if (node_) {
      node_->emit(std::move(body));
    }
  });
}

Process::Process(const Options& options) : lasting_(std::make_unique<Lasting>(options)) {}

Process::~Process() = default;

// The node cannot act on a signal once its loop has stopped, and joining its threads takes
// time. A second set therefore collects the signals, so that a restart never loses one.
std::optional<int> Process::run(StoredFormation& formation) {
  asio::io_context signal_loop;
  asio::signal_set stop_signals(signal_loop);
  std::optional<int> exit_code = Run(*lasting_).run(formation, stop_signals);
  stop_signals.async_wait(
      [&](boost::system::error_code, int) { exit_code = exit_code.value_or(0); });
  signal_loop.poll();
  return exit_code;
}

}  // namespace graftd::node
