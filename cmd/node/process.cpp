#include "cmd/node/process.hpp"

#include "cmd/node/auth.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/http.hpp"
#include "cmd/node/running_node.hpp"
#include "store/heap_reservation.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <atomic>
#include <optional>
#include <thread>
#include <utility>

namespace graftd {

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

Refused starting_error() {
  return {ErrorCode::unavailable,
          "this node is starting: it is loading its data or waiting for its cluster; see its log "
          "for details"};
}

HttpResponse starting_response() {
  return json_error(
      503, "unavailable", starting_error().message, {.leader = {}, .retryable = true});
}

}  // namespace

// Owns what exists before the store is open, mainly the event loop and the client port, and
// forwards the port's requests to the RunningNode once there is one.
class NodeProcess::Impl {
 public:
  explicit Impl(const NodeOptions& options)
      : options_(options), front_(loop_, options_, http_outlets()) {}

  RunEnd run(const std::function<OpenedStore()>& open) {
    node_.emplace(
        options_, reject_requests_during(open), loop_, front_, requests_, liveness_, heap_);
    loop_.run();
    return node_->result();
  }

 private:
  OpenedStore reject_requests_during(const std::function<OpenedStore()>& open);
  NodeHttpOutlets http_outlets();
  void audit(const Audit& record);

  const NodeOptions options_;
  NodeLiveness liveness_;
  std::atomic<bool> opening_ = true;  // For the HTTP threads, which must not read node_.
  asio::io_context loop_{1};
  OpenRequests requests_;
  NodeFront front_;
  GrowingHeap heap_;  // Records where the heap ends before the store is loaded.
  std::optional<RunningNode> node_;
};

// A request that waited instead would be executed long after its client had given up.
OpenedStore NodeProcess::Impl::reject_requests_during(const std::function<OpenedStore()>& open) {
  front_.start();
  OpenedStore opened = [&] {
    const TemporaryLoopThread thread(loop_);
    return open();
  }();
  liveness_.last_tick = instant_now();
  opening_ = false;
  return opened;
}

NodeHttpOutlets NodeProcess::Impl::http_outlets() {
  NodeHttpOutlets outlets{
      .now = instant_now,
      .turned = [this] { return opening_ ? instant_now() : liveness_.last_tick.load(); },
      .ask =
          [this](Request&& request, Instant deadline, AskedBy&& origin, OpenRequests::Done&& done) {
            if (!node_) {
              return done({{}, starting_error(), {}, {}, {}});
            }
            node_->submit(std::move(request), deadline, std::move(origin), std::move(done));
          },
      .order = {},
      .measure =
          [this](const HttpRespond& respond) {
            respond(node_ ? node_->metrics() : starting_response());
          },
      .audit = [this](const Audit& record) { audit(record); },
      .leader_contact = [this] { return liveness_.leader_contact.load(); }};
  if (options_.chaos) {
    outlets.order = [this](const HttpRequest& request, const HttpRespond& respond) {
      respond(node_ ? node_->chaos(request) : starting_response());
    };
  }
  return outlets;
}

// Called on any thread.
void NodeProcess::Impl::audit(const Audit& record) {
  asio::post(loop_, [this, line = log_audit_record(record)] {
    if (node_) {
      node_->emit(line);
    }
  });
}

NodeProcess::NodeProcess(const NodeOptions& options) : impl_(std::make_unique<Impl>(options)) {}

NodeProcess::~NodeProcess() = default;

RunEnd NodeProcess::run(const std::function<OpenedStore()>& open) { return impl_->run(open); }

}  // namespace graftd
