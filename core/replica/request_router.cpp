#include "core/replica/request_router.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "core/replica/base/errors.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <string>
#include <utility>

namespace graftd::replica {

namespace {

bool has_disk_space_for(const kv::Request& request, DiskSpace space) {
  const DiskUse use = traits_of(request).disk_use;
  return space == DiskSpace::enough || use == DiskUse::no_disk ||
         (use == DiskUse::reserve && space != DiskSpace::none);
}

// Returns the response after which a watch repeats its request.
kv::WatchResponse without_progress(const kv::WatchRequest& request) {
  return {{.events = {},
           .next_revision = request.start_revision,
           .is_part = request.resume_at != 0,
           .resume_at = request.resume_at}};
}

// How long a read runs beyond its deadline before it asks again whether its client waits.
constexpr Duration read_extension = std::chrono::milliseconds(100);

// Returns true if only reading on this member remains of `request`, and its client still waits.
bool is_awaited_read(const PendingRequest& request, Instant now) {
  const bool is_reading =
      std::holds_alternative<phase::Collecting>(request.phase) ||
      (std::holds_alternative<phase::Scanning>(request.phase) && is_read_only(request.request));
  return is_reading && request.is_awaited && request.is_awaited(now);
}

}  // namespace

void RequestRouter::dispatch(StepContext& ctx, PendingId pending_id) {
  ensure(std::holds_alternative<phase::Queued>(pending_.at(pending_id).phase),
         "a request is executed or forwarded by one attempt at a time");
  const kv::Request& request = pending_.at(pending_id).request;
  const Service service = facts_.service.assess(ctx.now.mono);
  if (must_refuse(service, request)) {
    return responder_.refuse(ctx, pending_id, service.state());
  }
  if (service.has(ServiceState::blocked) && traits_of(request).subject != Subject::cluster &&
      (service.has(ServiceState::recovering) || traits_of(request).route != Route::local)) {
    return responder_.respond(ctx, pending_id, facts_.service.damaged_value_error({}));
  }
  if (must_hold(request)) {
    has_held_requests_ = true;
    return;
  }
  if (const auto* watch = std::get_if<kv::WatchRequest>(&request)) {
    return start_watch(ctx, pending_id, *watch);
  }
  if (is_local_read(request)) {
    return handlers_.reads.serve(ctx, pending_id);
  }
  const LeaderView view = facts_.leader.current_view();
  if (view.is_leader) {
    if (!view.is_transferring) {
      execute_as_leader(ctx, pending_id);
    }
  } else if (pending_.at(pending_id).origin) {
    responder_.respond(
        ctx, pending_id, kv::Error{kv::ErrorCode::not_leader, "this server is not the leader"});
  } else if (view.leader && traits_of(request).route == Route::read_index) {
    handlers_.reads.start_linearizable(ctx, pending_id);
  } else if (view.leader) {
    handlers_.forwarder.forward(ctx, pending_id, *view.leader);
  }
}

void RequestRouter::dispatch_queued(StepContext& ctx) {
  for (const PendingId pending_id : pending_.in_phase<phase::Queued>()) {
    dispatch(ctx, pending_id);
  }
}

void RequestRouter::dispatch_held(StepContext& ctx) {
  if (has_held_requests_ && facts_.recovery.has_recovered() && facts_.state.is_loaded() &&
      !facts_.recovery.awaits_voters()) {
    has_held_requests_ = false;
    dispatch_queued(ctx);
  }
}

// The membership is part of Raft's state, but its changes are authorized by the users in the store.
bool RequestRouter::must_refuse(Service service, const kv::Request& request) const {
  if (!service.refuses_clients()) {
    return false;
  }
  const auto* join = std::get_if<kv::JoinRequest>(&request);
  return !std::holds_alternative<kv::MembersRequest>(request) &&
         (join == nullptr || !facts_.raft.configuration().contains(join->id));
}

bool RequestRouter::needs_released_history(const kv::Request& request) const {
  const auto* watch = std::get_if<kv::WatchRequest>(&request);
  return !facts_.state.is_loaded() && watch != nullptr && watch->start_revision != Revision{} &&
         watch->start_revision <= facts_.state.store().revisions().current;
}

// A read of the users does not wait for added voters, because removing such a voter needs it.
bool RequestRouter::must_hold(const kv::Request& request) const {
  const RequestTraits traits = traits_of(request);
  if (traits.route == Route::local) {
    return !facts_.recovery.has_recovered() || needs_released_history(request);
  }
  const bool reads_keys = traits.route == Route::read_index && traits.subject == Subject::keys;
  return (traits.access == Access::writes || reads_keys) && facts_.recovery.awaits_voters();
}

std::expected<void, kv::Error> RequestRouter::require_disk_space(const kv::Request& request,
                                                                 Instant now) {
  const DiskSpace space = facts_.raft.quorum_disk_space(now);
  if (has_disk_space_for(request, space)) {
    return {};
  }
  if (space != DiskSpace::none && !pending_.any_in_phase<phase::Delayed>() &&
      handlers_.compactor.admit_write_after_delete()) {
    return {};
  }
  const std::string reason =
      facts_.raft.disk.space() == DiskSpace::enough
          ? "a majority of the voters cannot store more data"
          : "the leader " + facts_.node.text +
                " cannot store more data, and no other server could take over";
  return std::unexpected(
      kv::Error{kv::ErrorCode::no_space,
                reason + "; free some space there, or delete keys and compact the history; if "
                         "there is space, the log there names a file that was deleted"});
}

void RequestRouter::execute_as_leader(StepContext& ctx, PendingId pending_id) {
  const PendingRequest& pending = pending_.at(pending_id);
  if (auto fits = require_disk_space(pending.request, ctx.now.mono); !fits) {
    return responder_.respond(ctx, pending_id, std::move(fits).error());
  }
  // Membership changes have no other check. Reads and writes are checked again when they take
  // effect.
  if (pending.guard && facts_.state.store().is_stale(*pending.guard)) {
    return responder_.respond(ctx, pending_id, stale_auth_error());
  }
  const auto read = [&] { handlers_.reads.start_linearizable(ctx, pending_id); };
  const auto write = [&] { handlers_.proposer.propose_write(ctx, pending_id); };
  std::visit(
      Overloaded{
          [&](const kv::GetRequest&) { read(); },
          [&](const kv::GetAuthRequest&) { read(); },
          [&](const kv::RangeRequest&) { read(); },
          [&](const kv::KeepAliveRequest&) { read(); },
          [&](const kv::LeasesRequest&) { read(); },
          [&](const kv::WatchRequest& watch) { start_watch(ctx, pending_id, watch); },
          [&](const kv::PutRequest&) { write(); },
          [&](const kv::SetAuthRequest&) { write(); },
          [&](const kv::DeleteRequest&) { write(); },
          [&](const kv::OpenSessionRequest&) { write(); },
          [&](const kv::TxnRequest& txn) {
            if (kv::is_read_only(txn.txn)) {
              read();
            } else if (!load_inputs(ctx, pending_id, txn.txn)) {
              write();
            }
          },
          [&](const kv::CompactRequest& compact) {
            handlers_.proposer.propose(ctx, pending_id, kv::CompactHistory{compact.revision});
          },
          [&](const kv::AlarmRequest& set) {
            handlers_.proposer.propose(ctx, pending_id, kv::SetAlarm{set.alarm, set.is_active});
          },
          [&](const kv::JoinRequest& join) {
            if (auto admitted = handlers_.quota.admit_join(join); !admitted) {
              return responder_.respond(ctx, pending_id, std::move(admitted).error());
            }
            handlers_.membership.start_change(pending_id);
          },
          [&](const kv::MemberChangeRequest&) { handlers_.membership.start_change(pending_id); },
          [&](const kv::TransferRequest& transfer) {
            handlers_.membership.start_transfer(ctx, pending_id, transfer);
          },
          [](const kv::PagesRequest&) {
            abort_on_invariant_violation("further pages are read locally");
          },
          [](const kv::ValuesRequest&) {
            abort_on_invariant_violation("values are loaded immediately");
          },
          [&](const kv::MembersRequest&) {
            responder_.respond(ctx, pending_id, handlers_.membership.member_list(ctx.now.mono));
          },
          [&](const kv::StatusRequest&) {
            responder_.respond(ctx, pending_id, facts_.status(ctx.now.mono));
          },
      },
      pending.request);
}

void RequestRouter::start_watch(StepContext& ctx,
                                PendingId pending_id,
                                const kv::WatchRequest& request) {
  const PendingRequest& pending = pending_.at(pending_id);
  if (pending.guard && facts_.state.store().is_stale(*pending.guard)) {
    return responder_.respond(ctx, pending_id, stale_auth_error());
  }
  if (auto response =
          handlers_.watches.watch(pending_id, request, ctx.now.mono, facts_.leader.is_lost())) {
    responder_.respond(ctx, pending_id, *std::move(response));
  } else {
    pending_.set_phase(pending_id, phase::Watching{});
  }
}

bool RequestRouter::load_inputs(StepContext& ctx, PendingId pending_id, const kv::Txn& txn) {
  if (pending_.at(pending_id).has_intact_inputs) {
    return false;
  }
  const kv::SharedValueLoad load = handlers_.damage.inputs_to_verify(txn);
  if (load == nullptr) {
    return false;
  }
  pending_.set_phase(pending_id, phase::Scanning{});
  ctx.out.loads.push_back(load);
  input_loads_.emplace(load, pending_id);
  return true;
}

void RequestRouter::on_values_loaded(StepContext& ctx, const ValuesLoaded& loaded) {
  if (const auto write = input_loads_.extract(loaded.load);
      write && pending_.contains(write.mapped())) {
    pending_.set_phase(write.mapped(), phase::Queued{});
    pending_.mark_inputs_intact(write.mapped());
    if (loaded.has_failed) {
      responder_.respond(
          ctx, write.mapped(), facts_.service.damaged_value_error(loaded.load->values));
    } else {
      dispatch(ctx, write.mapped());
    }
  }
}

// Requests that only a leader can finish are sent to the new one. That is safe for reads, for
// membership changes, which are idempotent, and for writes in a session. Other writes stay where
// they are, because the log decides their outcome.
void RequestRouter::on_leader_view_changed(StepContext& ctx, const LeaderView& previous) {
  const LeaderView& view = facts_.leader.view();
  const bool is_deposed = previous.is_leader && (!view.is_leader || previous.term != view.term);
  if (is_deposed || previous.leader != view.leader || previous.term != view.term) {
    for (const PendingId pending_id : pending_.reads()) {
      pending_.set_phase(pending_id, phase::Queued{});
    }
  }
  if (is_deposed) {
    handlers_.proposer.shares() = {};
    for (const PendingId pending_id : pending_.in_phase<phase::AwaitingRevision>()) {
      if (!is_local_read(pending_.at(pending_id).request)) {
        pending_.set_phase(pending_id, phase::Queued{});
      }
    }
    for (const PendingId pending_id : pending_.in_phase<phase::Reconfiguring>()) {
      pending_.retry(pending_id);
    }
    for (const PendingId pending_id : pending_.proposed_up_to(facts_.raft.log.last_index())) {
      if (is_read_only(pending_.at(pending_id).request)) {
        pending_.retry(pending_id);
      }
    }
  }
  for (const PendingId pending_id : pending_.in_phase<phase::Delayed>()) {
    pending_.set_phase(pending_id, phase::Queued{});
  }
  if (previous.leader != view.leader) {
    handlers_.forwarder.on_leader_changed();
  }
  dispatch_queued(ctx);
}

// Delayed writes may have been accepted while there was more space.
void RequestRouter::recheck_delayed_writes(StepContext& ctx) {
  if (!facts_.raft.is_leader() || !pending_.any_in_phase<phase::Delayed>()) {
    return;
  }
  if (const DiskSpace space = facts_.raft.quorum_disk_space(ctx.now.mono);
      space != DiskSpace::enough) {
    for (const PendingId pending_id : pending_.in_phase<phase::Delayed>()) {
      if (!has_disk_space_for(pending_.at(pending_id).request, space)) {
        pending_.set_phase(pending_id, phase::Queued{});
      }
    }
    dispatch_queued(ctx);
  }
}

void RequestRouter::expire_requests(StepContext& ctx) {
  const std::size_t scanning = pending_.count_in_phase<phase::Scanning>();
  for (const PendingId pending_id : pending_.expired(ctx.now.mono)) {
    if (is_awaited_read(pending_.at(pending_id), ctx.now.mono)) {
      pending_.set_deadline(pending_id, ctx.now.mono + read_extension);
      continue;
    }
    const RequestTraits traits = traits_of(pending_.at(pending_id).request);
    // A client waits for the users before its own request is submitted.
    const bool reads_users = traits.subject == Subject::users && traits.access == Access::reads;
    if (std::holds_alternative<phase::Watching>(pending_.at(pending_id).phase)) {
      responder_.respond(ctx, pending_id, handlers_.watches.expire(pending_id, ctx.now.mono));
    } else if (!facts_.recovery.has_recovered() && (traits.route == Route::local || reads_users)) {
      responder_.respond(ctx,
                         pending_id,
                         unavailable_error(facts_.service.assess(ctx.now.mono).admission_state()));
    } else if (const kv::Request& request = pending_.at(pending_id).request;
               needs_released_history(request)) {
      responder_.respond(ctx, pending_id, without_progress(std::get<kv::WatchRequest>(request)));
    } else if (!facts_.state.is_loaded() && traits.route == Route::local) {
      responder_.respond(ctx, pending_id, loading_snapshot_error());
    } else {
      responder_.respond_timed_out(ctx, pending_id, facts_.leader.view().has_leader());
    }
  }
  if (pending_.count_in_phase<phase::Scanning>() < scanning) {
    handlers_.read_views.drop_ended_loads();
    std::erase_if(input_loads_,
                  [this](const auto& load) { return !pending_.contains(load.second); });
  }
}

void RequestRouter::refuse_pending_requests(StepContext& ctx) {
  for (const PendingId pending_id : pending_.expired(Instant::max())) {
    if (std::holds_alternative<phase::Watching>(pending_.at(pending_id).phase)) {
      handlers_.watches.expire(pending_id, ctx.now.mono);
    }
    responder_.refuse(ctx, pending_id, facts_.service.current().state());
  }
}

}  // namespace graftd::replica
