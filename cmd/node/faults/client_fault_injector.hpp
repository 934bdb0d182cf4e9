#pragma once

#include "core/kv/state_machine.hpp"
#include "net/etcd/fault_gate.hpp"
#include "net/faults/client_faults.hpp"
#include "net/loop/lazy_timer.hpp"
#include "net/service/request_scheduler.hpp"

#include <functional>
#include <list>
#include <string>
#include <vector>

namespace graftd::node {

// Applies the decisions of faults::ClientFaults to the requests and streams of etcd's API, and
// reports each effect as an event::FaultHit. It sees a write after its authorization, so a client
// still gets every denial. "Other writes" are counted in revisions, wherever they were sent.
//
// Only a node with -chaos has one. Use it only on the replica's thread.
class ClientFaultInjector {
 public:
  struct Callbacks {
    service::StartFunction start_request;  // Passes a request to the replica.
    std::function<const kv::StateMachine&()> store;
    std::function<void(event::Body)> emit;
  };

  // `loop` and `gate` must outlive this object.
  ClientFaultInjector(boost::asio::io_context& loop,
                      const NodeId& node,
                      etcd::FaultGate& gate,
                      Callbacks callbacks);

  // Returns the injected faults. Call advance() after changing them.
  faults::ClientFaults& faults() { return faults_; }

  // Like Callbacks::start_request, for a request of etcd's API.
  void start_request(kv::Request&& request,
                     Instant deadline,
                     auth::RequestOrigin&& origin,
                     service::ResponseSink&& done);

  // Answers FaultGate::ask.
  void on_step(const etcd::StreamStep& step, etcd::VerdictCallback done);

  // Call it when the replica has applied entries.
  void on_applied();

  // Ends the faults that have expired, and releases whatever need not be held any longer.
  void advance();

 private:
  // A write or a new watch. It is released at a revision, at a time, or when its fault ends.
  struct Hold {
    faults::ClientFaultKind kind;
    Revision until_revision;
    Instant until;
    std::function<void()> release;
  };

  Revision revision() const { return callbacks_.store().revisions().current; }

  void hold(faults::ClientFaultKind kind, std::uint64_t writes, std::function<void()> release);
  void hold_write(faults::ActiveClientFault& fault,
                  std::string write,
                  kv::Request&& request,
                  auth::RequestOrigin&& origin);
  // Returns a sink that passes the response to `done`, unless the fault `lose` fires.
  service::ResponseSink losing_sink(std::string write, service::ResponseSink done);
  void hold_watch(const etcd::NewWatch& watch, etcd::VerdictCallback done);
  void start_watch(const etcd::NewWatch& watch, Revision held_at, etcd::VerdictCallback done);
  etcd::Verdict judge_event(const etcd::StreamEvent& event);
  void hold_keep_alive(LeaseId id, etcd::VerdictCallback done);
  // Returns when it must be called again at the latest.
  Instant advance_lease_hold(Instant now);
  void release_keep_alives(std::string_view reason);

  etcd::FaultGate& gate_;
  Callbacks callbacks_;
  faults::ClientFaults faults_;
  net::LazyTimer timer_;
  std::list<Hold> holds_;
  event::FaultHit lease_hit_;  // The report of the hold to which `keep_alives_` belong.
  std::vector<etcd::VerdictCallback> keep_alives_;
};

}  // namespace graftd::node
