#pragma once

#include "core/replica/membership/membership_controller.hpp"
#include "core/replica/quota/auto_compactor.hpp"
#include "core/replica/quota/quota_monitor.hpp"
#include "core/replica/reads/read_service.hpp"
#include "core/replica/reads/read_views.hpp"
#include "core/replica/requests/responder.hpp"
#include "core/replica/service_monitor.hpp"
#include "core/replica/watches/watch_hub.hpp"
#include "core/replica/writes/forwarder.hpp"
#include "core/replica/writes/proposer.hpp"

#include <expected>
#include <functional>
#include <map>

namespace graftd::replica {

// Decides where each pending request goes: to a component of this member, to the leader, or back
// into the queue. A request is executed or forwarded by one attempt at a time, and is queued again
// only if that attempt had no effect or is safe to repeat.
class RequestRouter {
 public:
  // The member's state that decides where a request goes.
  struct Facts {
    const NodeId& node;
    const raft::State& raft;
    const AppliedState& state;
    const LeaderTracker& leader;
    const RecoveryTracker& recovery;
    const ServiceMonitor& service;
    std::function<kv::StatusResponse(Instant now)> status;
  };

  // The components that take part in serving a request.
  struct Handlers {
    Forwarder& forwarder;
    Proposer& proposer;
    ReadService& reads;
    ReadViews& read_views;
    WatchHub& watches;
    MembershipController& membership;
    AutoCompactor& compactor;
    QuotaMonitor& quota;
    DamageHandler& damage;
  };

  RequestRouter(Facts facts, Handlers handlers, PendingRequests& pending, Responder& responder)
      : facts_(std::move(facts)), handlers_(handlers), pending_(pending), responder_(responder) {}

  // Serves, executes or forwards a queued request. A request for the leader stays queued while no
  // leader is known, and while this member is transferring its leadership.
  void dispatch(StepContext& ctx, PendingId pending_id);
  void dispatch_queued(StepContext& ctx);
  // Dispatches the requests that were held for this member's recovery, if they may proceed now.
  void dispatch_held(StepContext& ctx);

  // Continues the write that has waited for this load, if there is one.
  void on_values_loaded(StepContext& ctx, const ValuesLoaded& loaded);
  void on_leader_view_changed(StepContext& ctx, const LeaderView& previous);
  // Routes the delayed writes again that no longer fit on the voters' disks.
  void recheck_delayed_writes(StepContext& ctx);

  // Responds to the requests whose deadline has passed.
  void expire_requests(StepContext& ctx);
  // Responds to all requests, because this member has left service.
  void refuse_pending_requests(StepContext& ctx);

 private:
  bool must_refuse(Service service, const kv::Request& request) const;
  bool needs_released_history(const kv::Request& request) const;
  bool must_hold(const kv::Request& request) const;
  // Returns true if the write waits for a load.
  bool load_inputs(StepContext& ctx, PendingId pending_id, const kv::Txn& txn);
  // Fails if the disks of a quorum lack the space for `request`.
  std::expected<void, kv::Error> require_disk_space(const kv::Request& request, Instant now);
  void execute_as_leader(StepContext& ctx, PendingId pending_id);
  void start_watch(StepContext& ctx, PendingId pending_id, const kv::WatchRequest& request);

  const Facts facts_;
  const Handlers handlers_;
  PendingRequests& pending_;
  Responder& responder_;
  bool has_held_requests_ = false;  // A request is queued because of must_hold().
  std::map<kv::SharedValueLoad, PendingId> input_loads_;
};

}  // namespace graftd::replica
