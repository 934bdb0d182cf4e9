#include "cmd/node/process.hpp"

#include "cmd/node/auth.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/http.hpp"
#include "cmd/node/running_node.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <list>
#include <optional>
#include <thread>
#include <utility>
#include <variant>

namespace graftd::node {

namespace {

namespace asio = boost::asio;

// Runs an event loop on another thread for the lifetime of this object.
class TemporaryLoopThread {
 public:
  explicit TemporaryLoopThread(asio::io_context& loop)
      : loop_(loop), work_(asio::make_work_guard(loop)), thread_([&loop] { loop.run(); }) {}

  ~TemporaryLoopThread() {
    loop_.stop();
    thread_.join();
    work_.reset();  // This stops an idle loop, so it must precede restart().
    loop_.restart();
  }

  TemporaryLoopThread(const TemporaryLoopThread&) = delete;
  TemporaryLoopThread& operator=(const TemporaryLoopThread&) = delete;

 private:
  asio::io_context& loop_;
  asio::executor_work_guard<asio::io_context::executor_type> work_;
  std::thread thread_;
};

kv::Error starting_error() {
  return {kv::ErrorCode::unavailable,
          "this node is starting: it is loading its data or waiting for its cluster; see its log "
          "for details"};
}

http::Response starting_response() {
  return http::json_error(
      503, "unavailable", starting_error().message, {.leader = {}, .retryable = true});
}

// A request that has arrived before the store is open.
struct EarlyRequest {
  kv::Request request;
  Instant deadline;
  auth::RequestOrigin origin;
  InFlightRequests::ResponseCallback done;
  asio::steady_timer timer;
};

}  // namespace

// Owns what exists before the store is open, mainly the event loop and the client port, and
// forwards the port's requests to the RunningNode once there is one.
class Process::Impl {
 public:
  explicit Impl(const Options& options)
      : options_(options), client_server_(loop_, options_, http_callbacks()) {}

  RunResult run(const std::function<OpenedStore()>& open) {
    node_.emplace(
        options_, answer_requests_during(open), loop_, client_server_, requests_, liveness_);
    for (EarlyRequest& early : early_requests_) {
      early.timer.cancel();
    }
    loop_.run();
    RunResult result = node_->result();
    if (result.rejoin_endpoints.empty()) {
      node_->abandon_store();
    }
    return result;
  }

 private:
  OpenedStore answer_requests_during(const std::function<OpenedStore()>& open);
  void wait_for_node(EarlyRequest request);
  HttpCallbacks http_callbacks();
  void audit(const auth::AuditRecord& record);

  const Options options_;
  Liveness liveness_;
  std::atomic<bool> opening_ = true;  // For the HTTP threads, which must not read node_.
  asio::io_context loop_{1};
  InFlightRequests requests_;
  std::list<EarlyRequest> early_requests_;  // Limited by the client budget.
  ClientServer client_server_;
  std::optional<RunningNode> node_;
};

// Calls `open` while a temporary thread runs the loop and answers client requests. A request that
// waited in its socket instead would be executed long after its client had given up.
OpenedStore Process::Impl::answer_requests_during(const std::function<OpenedStore()>& open) {
  client_server_.start();
  OpenedStore opened = [&] {
    const TemporaryLoopThread thread(loop_);
    return open();
  }();
  liveness_.last_tick = instant_now();
  opening_ = false;
  return opened;
}

// Submits `request` if the node starts in time, and rejects it otherwise.
void Process::Impl::wait_for_node(EarlyRequest request) {
  const auto early = early_requests_.insert(early_requests_.end(), std::move(request));
  early->timer.expires_after(
      std::min<Duration>(early->deadline - instant_now(), auth::Authorizer::startup_timeout));
  early->timer.async_wait([this, early](boost::system::error_code /*canceled*/) {
    if (node_ && instant_now() < early->deadline) {
      node_->submit(std::move(early->request),
                    early->deadline,
                    std::move(early->origin),
                    std::move(early->done));
    } else {
      early->done({{}, starting_error(), {}, {}, {}});
    }
    early_requests_.erase(early);
  });
}

HttpCallbacks Process::Impl::http_callbacks() {
  HttpCallbacks callbacks{
      .now = instant_now,
      .last_tick = [this] { return opening_ ? instant_now() : liveness_.last_tick.load(); },
      .submit =
          [this](kv::Request&& request,
                 Instant deadline,
                 auth::RequestOrigin&& origin,
                 InFlightRequests::ResponseCallback&& done) {
            if (node_) {
              return node_->submit(
                  std::move(request), deadline, std::move(origin), std::move(done));
            }
            // Scripts for etcd write as soon as the port is open, and do not retry.
            const bool is_probe =
                std::holds_alternative<kv::StatusRequest>(request) && origin.account == nullptr;
            if (!options_.initial_cluster || is_probe) {
              return done({{}, starting_error(), {}, {}, {}});
            }
            wait_for_node({std::move(request),
                           deadline,
                           std::move(origin),
                           std::move(done),
                           asio::steady_timer(loop_)});
          },
      .chaos = {},
      .metrics =
          [this](const http::Responder& respond) {
            respond(node_ ? node_->metrics() : starting_response());
          },
      .audit = [this](const auth::AuditRecord& record) { audit(record); },
      .leader_contact = [this] { return liveness_.leader_contact.load(); }};
  callbacks.estimate_response_bytes = [this](const kv::Request& request) {
    return node_ ? node_->estimate_response_bytes(request) : 0;
  };
  callbacks.member = liveness_.member;
  callbacks.health = [this] { return liveness_.report.get(); };
  if (options_.chaos) {
    callbacks.chaos = [this](const http::Request& request, const http::Responder& respond) {
      respond(node_ ? node_->chaos(request) : starting_response());
    };
  }
  return callbacks;
}

// Called on any thread.
void Process::Impl::audit(const auth::AuditRecord& record) {
  asio::post(loop_, [this, line = log_audit_record(record)] {
    if (node_) {
      node_->emit(line);
    }
  });
}

Process::Process(const Options& options) : impl_(std::make_unique<Impl>(options)) {}

Process::~Process() = default;

RunResult Process::run(const std::function<OpenedStore()>& open) { return impl_->run(open); }

}  // namespace graftd::node
