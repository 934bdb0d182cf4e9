#pragma once

#include "cmd/node/options.hpp"
#include "cmd/node/request_times.hpp"
#include "core/replica/effects.hpp"
#include "net/api/responses.hpp"
#include "net/api/routes.hpp"
#include "net/auth/auth_context.hpp"
#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"
#include "net/http/threads.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <string>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace graftd {

// The requests that the replica has, and the way back of each answer. Ids are dense from 1.
class OpenRequests {
 public:
  using Done = std::function<void(const Answer&)>;

  // That open() will give: the replica takes a request first, which is when its time begins.
  RequestId next() const { return {last_ + 1}; }

  void open(RequestKind kind, Instant taken, Done done);
  void close(const Answer& answer);

  const RequestTimes& times() const { return times_; }

 private:
  struct Open {
    Done done;
    RequestKind kind;
    Instant taken;
  };

  std::pmr::unsynchronized_pool_resource nodes_;
  std::pmr::map<RequestId, Open> open_{&nodes_};
  std::uint64_t last_ = 0;
  RequestTimes times_;
};

// Submits a request that the node makes on its own behalf, such as a leadership transfer.
using SubmitRequest = std::function<void(Request, Instant deadline, OpenRequests::Done)>;

// What the HTTP side needs of the node.
struct NodeHttpOutlets {
  std::function<Instant()> now;
  // When the loop turned last; from any thread.
  std::function<Instant()> turned;
  // Asks the replica; the answer is rendered when it comes.
  std::function<void(Request&&, Instant deadline, AskedBy&&, OpenRequests::Done&&)> ask;
  // Obeys a request to /chaos. Empty: the node was started without -chaos.
  std::function<void(HttpRequest, HttpRespond)> order;
  // Answers with the metrics of the node.
  std::function<void(HttpRespond)> measure;
  // From any thread.
  std::function<void(const Audit&)> audit{};
  // Whether the node is in contact with a leader; from any thread.
  std::function<LeaderContact()> leader_contact = [] { return LeaderContact::present; };
};

ApiLimits api_limits_of(const NodeOptions& options);
HttpServerOptions http_options_of(const NodeOptions& options);

// Routes what comes in by HTTP: the API to the replica, /chaos to the link faults. Has to outlive
// the requests it was given. One thread has it, and the outlets answer on that thread.
class NodeHttp {
 public:
  // `own` leads to its thread.
  NodeHttp(const NodeOptions& options, NodeHttpOutlets outlets, Warden& warden, Mailbox& own);
  NodeHttp(const NodeHttp&) = delete;
  NodeHttp& operator=(const NodeHttp&) = delete;

  void handle(HttpRequest&& request, HttpRespond&& respond);

  // For those who speak as etcd's clients do.
  const std::shared_ptr<EtcdStore>& etcd() const { return etcd_; }

  Gate& gate() { return gate_; }

 private:
  // Null: a request for keys, while there is nothing to judge.
  using Admitted = std::shared_ptr<Visit>;

  void on_chaos(HttpRequest&& request, HttpRespond&& respond);
  void on_api(const Admitted& visit, HttpRequest&& request, HttpRespond&& respond);
  void answer_watch(const Admitted& visit,
                    const ApiTopic& topic,
                    const Request& request,
                    const Answer& answer,
                    const HttpRespond& respond);

  NodeHttpOutlets outlets_;
  ApiLimits limits_;
  ApiFacts facts_;
  Instant started_;
  Gate gate_;
  std::shared_ptr<EtcdStore> etcd_;
};

// The node's HTTP port. What is asked is read, and what is answered is written, on the threads that
// -http-threads says, or on the loop; the replica is asked and answers on the loop, whoever asks.
class NodeFront {
 public:
  // The outlets are called on the loop and answer there. Throws std::runtime_error when it cannot
  // listen.
  NodeFront(boost::asio::io_context& loop, const NodeOptions& options, NodeHttpOutlets outlets);
  ~NodeFront();
  NodeFront(const NodeFront&) = delete;
  NodeFront& operator=(const NodeFront&) = delete;

  // From now on requests come.
  void start() { threads_.start(); }

  Warden& warden() { return warden_; }

  // Ends the streams whose clients require a leader. Called on the loop.
  void end_leader_bound_streams();

  HttpFigures figures() const { return threads_.figures(); }

  // Lets requests under way finish for at most `grace`; then `done`, on the loop.
  void stop(Duration grace, std::function<void()> done) { threads_.stop(grace, std::move(done)); }

 private:
  struct Desk;

  HttpHandler open_desk(boost::asio::io_context& loop,
                        boost::asio::io_context& own,
                        const NodeOptions& options);
  std::function<std::shared_ptr<HttpTenant>(HttpTakeover)> take_grpc(boost::asio::io_context& own);
  NodeHttpOutlets across(Mailbox& replies);

  NodeHttpOutlets outlets_;
  Warden warden_;
  Mailbox questions_;
  std::vector<std::unique_ptr<Desk>> desks_;  // one for each thread that has connections
  HttpThreads threads_;
};

}  // namespace graftd
