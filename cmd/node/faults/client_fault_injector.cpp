#include "cmd/node/faults/client_fault_injector.hpp"

#include "cmd/node/faults/hit_text.hpp"
#include "core/base/overloaded.hpp"
#include "core/time/duration.hpp"
#include "net/auth/key_access.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::node {
namespace {

using faults::ActiveClientFault;
using faults::ClientFaultKind;

constexpr std::size_t held_keep_alives_max = 10'000;
// A TTL can be centuries, which would overflow the timer.
constexpr Duration timer_delay_max = std::chrono::hours(1);

// etcd's API turns this into "request timed out".
replica::ClientResponse injected_timeout() {
  return {.body = kv::UnknownOutcome{"an injected fault hides the outcome"}};
}

std::string describe_cancellation(const std::string& watch, Revision compacted) {
  return fmt::format(
      "{} is canceled, because the history was compacted to revision {}", watch, compacted.value);
}

bool hits_write(ActiveClientFault& fault, Revision written_at) {
  const Revision began_at = std::min(fault.began_at.value_or(written_at), written_at);
  return fault.schedule.take_chance(written_at.value - began_at.value);
}

bool has_changed_keys(const kv::TxnResult& txn) {
  return std::ranges::any_of(txn.results, [](const kv::OperationResult& result) {
    if (const auto* deletion = std::get_if<kv::DeleteResult>(&result)) {
      return deletion->deleted > 0;
    }
    const auto* nested = std::get_if<kv::NestedTxnResult>(&result);
    return nested != nullptr ? has_changed_keys(nested->result.front())
                             : std::holds_alternative<std::monostate>(result);
  });
}

}  // namespace

ClientFaultInjector::ClientFaultInjector(boost::asio::io_context& loop,
                                         const NodeId& node,
                                         etcd::FaultGate& gate,
                                         Callbacks callbacks)
    : gate_(gate),
      callbacks_(std::move(callbacks)),
      faults_(node),
      timer_(loop, [this] { advance(); }) {}

// ---- Holding ----

void ClientFaultInjector::hold(ClientFaultKind kind,
                               std::uint64_t writes,
                               std::function<void()> release) {
  const Instant now = net::instant_now();
  holds_.push_back(
      {kind, {revision().value + writes}, now + faults::hold_time_max, std::move(release)});
  timer_.set(now);
}

// The replica is in the middle of its effects, so the work is left to the timer.
void ClientFaultInjector::on_applied() {
  if (!holds_.empty() || !keep_alives_.empty()) {
    timer_.set(net::instant_now());
  }
}

void ClientFaultInjector::advance() {
  const Instant now = net::instant_now();
  faults_.expire(now);
  for (event::Body& change : faults_.take_events()) {
    callbacks_.emit(std::move(change));
  }
  for (const ClientFaultKind kind : {ClientFaultKind::lose, ClientFaultKind::late}) {
    if (ActiveClientFault* fault = faults_.find(kind); fault != nullptr && !fault->began_at) {
      fault->began_at = revision();
    }
  }
  gate_.disturbs_watches = faults_.find(ClientFaultKind::watch) != nullptr;
  gate_.disturbs_leases = faults_.find(ClientFaultKind::lease) != nullptr;
  Instant next = std::min(faults_.next_expiry(), advance_lease_hold(now));
  std::vector<std::function<void()>> releases;
  std::erase_if(holds_, [&](Hold& held) {
    if (now < held.until && revision() < held.until_revision &&
        faults_.find(held.kind) != nullptr) {
      next = std::min(next, held.until);
      return false;
    }
    releases.push_back(std::move(held.release));
    return true;
  });
  if (next != Instant::max()) {
    timer_.set(next);
  }
  for (const auto& release : releases) {
    release();
  }
}

// ---- Writes ----

void ClientFaultInjector::start_request(kv::Request&& request,
                                        Instant deadline,
                                        auth::RequestOrigin&& origin,
                                        service::ResponseSink&& done) {
  const std::vector<kv::KeyRange> written =
      faults_.all().empty() || origin.purpose != auth::RequestPurpose::ordinary
          ? std::vector<kv::KeyRange>()
          : auth::key_access_of(request).write_ranges;
  if (!written.empty()) {
    ActiveClientFault* late = faults_.find(ClientFaultKind::late);
    if (late != nullptr && hits_write(*late, revision().next())) {
      hold_write(*late, describe_write(written), std::move(request), std::move(origin));
      return done(injected_timeout());
    }
    if (faults_.find(ClientFaultKind::lose) != nullptr) {
      done = losing_sink(describe_write(written), std::move(done));
    }
  }
  callbacks_.start_request(std::move(request), deadline, std::move(origin), std::move(done));
}

void ClientFaultInjector::hold_write(ActiveClientFault& fault,
                                     std::string write,
                                     kv::Request&& request,
                                     auth::RequestOrigin&& origin) {
  callbacks_.emit(event::FaultHit{
      fault.id,
      "held",
      fmt::format("a {} is held, and the client got \"request timed out\"", write)});
  origin.client_deadline = {};  // The write must go on although its client has left.
  auto report = [this, id = fault.id, write = std::move(write)](replica::ClientResponse&& result) {
    callbacks_.emit(event::FaultHit{
        id, "released", fmt::format("the held {} {}", write, describe_outcome(result.body))});
  };
  hold(ClientFaultKind::late,
       fault.schedule.draw_late_writes(),
       [this, request = std::move(request), origin = std::move(origin), report]() mutable {
         callbacks_.start_request(std::move(request),
                                  net::instant_now() + default_request_timeout,
                                  std::move(origin),
                                  report);
       });
}

// Only a write that changed a key is a chance. A program that polls with a failing transaction
// would otherwise use up the faults.
service::ResponseSink ClientFaultInjector::losing_sink(std::string write,
                                                       service::ResponseSink done) {
  return
      [this, write = std::move(write), done = std::move(done)](replica::ClientResponse&& result) {
        std::optional<Revision> written_at;
        if (const auto* applied = std::get_if<kv::AppliedResponse>(&result.body)) {
          written_at = applied->revision;
        } else if (const auto* ran = std::get_if<kv::TxnResponse>(&result.body);
                   ran != nullptr && has_changed_keys(ran->result)) {
          written_at = ran->revision;
        }
        ActiveClientFault* fault = faults_.find(ClientFaultKind::lose);
        if (!written_at || fault == nullptr || !hits_write(*fault, *written_at)) {
          return done(std::move(result));
        }
        callbacks_.emit(event::FaultHit{
            fault->id,
            "lost",
            fmt::format("a {} was applied at revision {}, but the client got \"request timed out\"",
                        write,
                        written_at->value)});
        done(injected_timeout());
      };
}

// ---- Streams ----

void ClientFaultInjector::on_step(const etcd::StreamStep& step, etcd::VerdictCallback done) {
  std::visit(
      Overloaded{
          [&](const etcd::NewWatch& watch) { hold_watch(watch, std::move(done)); },
          [&](const etcd::StreamEvent& event) { done(judge_event(event)); },
          [&](const etcd::KeepAlive& renewal) { hold_keep_alive(renewal.lease, std::move(done)); },
      },
      step);
}

void ClientFaultInjector::hold_watch(const etcd::NewWatch& watch, etcd::VerdictCallback done) {
  hold(ClientFaultKind::watch,
       faults::writes_before_watch,
       [this, watch, held_at = revision(), done = std::move(done)]() mutable {
         start_watch(watch, held_at, std::move(done));
       });
}

// A compaction can fail the program's reads of old revisions, so it is made only if it cancels the
// watch.
void ClientFaultInjector::start_watch(const etcd::NewWatch& watch,
                                      Revision held_at,
                                      etcd::VerdictCallback done) {
  ActiveClientFault* fault = faults_.find(ClientFaultKind::watch);
  if (fault == nullptr) {
    return done(etcd::Verdict::proceed);
  }
  const Revisions now = callbacks_.store().revisions();
  const Revision start = watch.start_revision;
  const std::string subject =
      fmt::format("a watch of {} {}",
                  quote_range(watch.range),
                  start == Revision{} ? "without a start revision"
                                      : fmt::format("from revision {}", start.value));
  const bool can_cancel = start != Revision{} && start >= now.compacted && start < now.current;
  if (can_cancel && fault->schedule.draw_compaction()) {
    const event::FaultHit hit{fault->id, "compacted", describe_cancellation(subject, now.current)};
    return callbacks_.start_request(
        kv::CompactRequest{now.current},
        net::instant_now() + default_request_timeout,
        {},
        [this, hit, start, done = std::move(done)](replica::ClientResponse&& result) {
          if (result.revisions.compacted > start) {
            callbacks_.emit(hit);
          }
          done(etcd::Verdict::proceed);
        });
  }
  if (start != Revision{} && start < now.compacted) {
    callbacks_.emit(
        event::FaultHit{fault->id, "compacted", describe_cancellation(subject, now.compacted)});
  } else if (now.current == held_at) {
    callbacks_.emit(
        event::FaultHit{fault->id,
                        "waited",
                        fmt::format("{} began {} late, but nothing was written meanwhile",
                                    subject,
                                    describe_duration(faults::hold_time_max))});
  } else {
    callbacks_.emit(
        event::FaultHit{fault->id,
                        "delayed",
                        fmt::format("{} was sent at revision {}, but began only at revision {}",
                                    subject,
                                    held_at.value,
                                    now.current.value)});
  }
  done(etcd::Verdict::proceed);
}

etcd::Verdict ClientFaultInjector::judge_event(const etcd::StreamEvent& event) {
  ActiveClientFault* fault = faults_.find(ClientFaultKind::watch);
  if (fault == nullptr || !fault->schedule.take_chance()) {
    return etcd::Verdict::proceed;
  }
  callbacks_.emit(event::FaultHit{
      fault->id,
      "broken",
      fmt::format("a watch broke before it reported the change of {} at revision {}",
                  quote_range(kv::single_key_range(event.key)),
                  event.revision.value)});
  return etcd::Verdict::break_stream;
}

// ---- Leases ----

void ClientFaultInjector::hold_keep_alive(LeaseId id, etcd::VerdictCallback done) {
  const Instant now = net::instant_now();
  advance_lease_hold(now);
  ActiveClientFault* fault = faults_.find(ClientFaultKind::lease);
  const kv::Lease* lease = callbacks_.store().leases().find(id);
  if (fault == nullptr || lease == nullptr ||
      !fault->schedule.holds_keep_alive({id, lease->ttl, lease->grant_index}, now)) {
    return done(etcd::Verdict::proceed);
  }
  if (keep_alives_.empty() || lease_hit_.lease != id) {
    release_keep_alives("an older lease is held instead");
    lease_hit_ = {fault->id,
                  "held",
                  fmt::format("the keep-alives of lease {:016x}, whose TTL is {}, are held",
                              id.value,
                              describe_duration(lease->ttl)),
                  id,
                  lease->ttl};
    callbacks_.emit(lease_hit_);
    timer_.set(now);
  }
  keep_alives_.push_back(std::move(done));
}

Instant ClientFaultInjector::advance_lease_hold(Instant now) {
  ActiveClientFault* fault = faults_.find(ClientFaultKind::lease);
  if (fault == nullptr || !fault->schedule.lease_hold()) {
    release_keep_alives("the fault has ended");
    return Instant::max();
  }
  const faults::LeaseHold held = *fault->schedule.lease_hold();
  const kv::Lease* lease = callbacks_.store().leases().find(held.lease.id);
  const bool is_alive = lease != nullptr && lease->grant_index == held.lease.grant_index;
  const bool is_full = keep_alives_.size() >= held_keep_alives_max;
  if (is_alive && !is_full && now < held.gives_up_at) {
    return std::min<Instant>(held.gives_up_at, now + timer_delay_max);
  }
  fault->schedule.end_lease_hold();
  if (!is_alive) {
    release_keep_alives("");
  } else {
    release_keep_alives(is_full ? "too many of them wait"
                                : "the lease is renewed through another node");
  }
  return Instant::max();
}

// `reason` is empty if the lease is gone, which its `txn.apply` event reports.
void ClientFaultInjector::release_keep_alives(std::string_view reason) {
  if (!keep_alives_.empty() && !reason.empty()) {
    event::FaultHit hit = lease_hit_;
    hit.effect = "released";
    hit.text = fmt::format(
        "the keep-alives of lease {:016x} pass again, because {}", hit.lease.value, reason);
    callbacks_.emit(std::move(hit));
  }
  for (const etcd::VerdictCallback& done : std::exchange(keep_alives_, {})) {
    done(etcd::Verdict::proceed);
  }
}

}  // namespace graftd::node
