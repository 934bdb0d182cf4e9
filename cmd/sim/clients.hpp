#pragma once

#include "cmd/sim/check/checker.hpp"
#include "cmd/sim/check/history.hpp"
#include "cmd/sim/coverage.hpp"
#include "cmd/sim/node.hpp"
#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// What a client is told. No outcome: the connection broke, because the server died.
using ResponseCallback = std::function<void(const std::optional<kv::Response>& response)>;

// Hands requests to servers and answers to those who asked, and sees to it that each request gets
// exactly one answer in time.
class RequestTracker {
 public:
  RequestTracker(Scheduler& scheduler, Coverage& coverage)
      : scheduler_(scheduler), coverage_(coverage) {}

  // The server must be running. `told` is called once.
  void submit(Node& node, kv::Request request, Duration timeout, ResponseCallback on_response);
  void on_response(const Node& node, const replica::ClientResponse& response);
  void on_node_crash(const Node& node);

 private:
  // A server may answer this much after the deadline: it gathers inputs before it flushes.
  static constexpr Duration deadline_slack = std::chrono::milliseconds(20);

  struct PendingRequest {
    Node* node = nullptr;
    Instant deadline;
    ResponseCallback on_response;
  };

  void check_deadline(std::uint64_t id);

  Scheduler& scheduler_;
  Coverage& coverage_;
  std::map<std::uint64_t, PendingRequest> pending_;
  std::uint64_t last_request_id_ = 0;
};

// Clients that each do one thing after another, through whatever server they find running.
class Clients {
 public:
  Clients(const Nodes& nodes,
          const ClientPlan& plan,
          RequestTracker& requests,
          Scheduler& scheduler,
          Rng& rng,
          Coverage& coverage);

  void start();

  // After their current operation they do nothing more.
  void stop() { stopped_ = true; }

  // A write of its own, recorded like all others; `done` is told whether it was applied.
  void put_now(Node& node, Duration timeout, std::function<void(bool)> done);

  const ClientHistory& history() const { return history_; }

  // What they do from now on is told, too.
  void set_emitter(EventEmitter& emitter) { emitter_ = &emitter; }

 private:
  // A client's write on its way, with the attempts that it has cost.
  struct PendingOperation {
    std::size_t client = 0;
    std::size_t operation = 0;
    kv::Request request;
    std::uint64_t attempts_left = 0;
    bool may_be_applied = false;  // an attempt had no clear outcome
    bool acknowledged = false;    // it is only repeated
  };

  struct Session {
    std::string name;
    std::uint64_t sequence = 0;
  };

  // Of a lease, with a key that goes with it.
  struct LeaseHolder {
    std::string key;
    LeaseId lease{};  // 0: it has none
    Duration ttl = std::chrono::seconds(1);
    Duration earliest_expiry{};  // by then it has ended at the earliest, in true time
  };

  void schedule_lease_request(LeaseHolder holder);  // this and the next two: holders.cpp
  void submit_lease_request(Node& node, LeaseHolder holder);
  void on_lease_response(LeaseHolder& holder, Duration sent_at, const kv::Response& response);
  std::size_t record_invoke(kv::Request request);
  void record_return(std::size_t operation, const std::optional<kv::Response>& response);
  void schedule_next(std::size_t client);
  void start_operation(std::size_t client);
  void submit(Node& node, PendingOperation pending);
  void retry(PendingOperation pending);
  void on_response(PendingOperation pending, const std::optional<kv::Response>& response);
  void finish(const PendingOperation& pending, const std::optional<kv::Response>& response);
  void maybe_add_session(std::size_t client, kv::Request& request);
  Session& session_of(std::size_t client);
  kv::Request random_request(std::size_t client);
  kv::Request random_mvcc_request(std::size_t client);
  kv::RangeRequest random_range_request();
  kv::Txn random_txn(const std::string& value);
  kv::KeyRange random_watch_range();  // this and the next two: watchers.cpp
  void schedule_watch(kv::WatchRequest watch_request);
  void on_watch_response(kv::WatchRequest watch_request,
                         const std::optional<kv::Response>& response);
  void record_revisions(const kv::Response& response);
  std::string random_key();
  std::string new_value(std::size_t client);
  void record_response(const std::optional<kv::Response>& response);

  const Nodes& nodes_;
  ClientPlan plan_;
  RequestTracker& requests_;
  Scheduler& scheduler_;
  Rng& rng_;
  Coverage& coverage_;
  ClientHistory history_;
  EventEmitter* emitter_ = nullptr;
  std::uint64_t values_generated_ = 0;
  std::map<std::string, Revision> mod_revisions_;  // of the keys that transactions write
  Revision last_revision_;
  std::vector<Session> sessions_;
  std::uint64_t sessions_created_ = 0;
  bool stopped_ = false;
};

}  // namespace graftd::sim
