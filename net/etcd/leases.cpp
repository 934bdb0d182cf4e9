#include "net/etcd/leases.hpp"

#include "net/etcd/submit_txn.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

// etcd's smallest one, with its default timers; and its largest.
constexpr std::int64_t seconds_min = 2;
constexpr std::int64_t seconds_max = 9'000'000'000;

std::int64_t seconds_of(Duration time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

LeaseId lease_of(std::int64_t id) { return {static_cast<std::uint64_t>(id)}; }

std::int64_t id_of(LeaseId lease) { return static_cast<std::int64_t>(lease.value); }

// Renews one lease at a time, and only while the client is reading the responses.
class KeepAliveHandler final
    : public StreamHandler<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse> {
  // Requests beyond this limit are dropped. A client repeats them before its leases expire.
  static constexpr std::size_t pending_max = 10'000;

  void on_request(const pb::LeaseKeepAliveRequest& request) override {
    if (pending_.size() < pending_max) {
      pending_.push_back(request.id());
      renew_next();
    }
  }

  void on_requests_done() override { renew_next(); }

  void on_writable() override { renew_next(); }

  void renew_next() {
    if (!is_writable() || is_renewing_) {
      return;
    }
    if (pending_.empty()) {
      if (is_half_closed()) {
        finish({});
      }
      return;
    }
    is_renewing_ = true;
    const std::int64_t id = pending_.front();
    pending_.pop_front();
    store().ask(RenewRequest{lease_of(id)},
                if_alive([this, id](const Answer& answer) { on_renewed(id, answer); }));
  }

  // As in etcd, a TTL of 0 informs the client that the lease no longer exists.
  void on_renewed(std::int64_t id, const Answer& answer) {
    is_renewing_ = false;
    const auto* renewed = std::get_if<Renewed>(&answer.outcome);
    if (renewed == nullptr && !std::holds_alternative<Missing>(answer.outcome)) {
      return finish(status_of(answer.outcome));
    }
    pb::LeaseKeepAliveResponse response;
    store().write_header(*response.mutable_header(), answer);
    response.set_id(id);
    response.set_ttl(renewed != nullptr ? seconds_of(renewed->time) : 0);
    send(response);
  }

  std::deque<std::int64_t> pending_;  // The IDs of the leases that have yet to be renewed.
  bool is_renewing_ = false;
};

}  // namespace

void answer_grant(EtcdStore& store,
                  const pb::LeaseGrantRequest& asked,
                  const EtcdReply<pb::LeaseGrantResponse>& reply) {
  if (asked.ttl() > seconds_max) {
    return reply(etcd_error(GrpcCode::out_of_range, "too large lease TTL"));
  }
  const std::chrono::seconds time(std::max(asked.ttl(), seconds_min));
  TransactionRequest request;
  request.transaction.then.emplace_back(GrantLease{lease_of(asked.id()), time});
  store.ask(std::move(request), [self = store.shared_from_this(), reply](const Answer& answer) {
    const auto* decided = std::get_if<Decided>(&answer.outcome);
    const auto* refused = std::get_if<Refused>(&answer.outcome);
    if (refused != nullptr && refused->code == ErrorCode::conflict) {
      return reply(etcd_error(GrpcCode::failed_precondition, "lease already exists"));
    }
    if (decided == nullptr) {
      return reply(status_of(answer.outcome));
    }
    const auto& granted = std::get<LeaseGranted>(decided->decision.results.front());
    pb::LeaseGrantResponse told;
    self->write_header(*told.mutable_header(), answer, decided->revision);
    told.set_id(id_of(granted.id));
    told.set_ttl(seconds_of(granted.time));
    reply(std::move(told));
  });
}

void answer_revoke(EtcdStore& store,
                   const pb::LeaseRevokeRequest& asked,
                   const EtcdReply<pb::LeaseRevokeResponse>& reply) {
  decide(store, EndLease{lease_of(asked.id())}, reply);
}

void answer_time_to_live(EtcdStore& store,
                         const pb::LeaseTimeToLiveRequest& asked,
                         const EtcdReply<pb::LeaseTimeToLiveResponse>& reply) {
  const auto tell = [self = store.shared_from_this(), id = asked.id(), keys = asked.keys(), reply](
                        const Answer& answer, const LeasesReport* report) {
    pb::LeaseTimeToLiveResponse told;
    self->write_header(*told.mutable_header(), answer);
    told.set_id(id);
    told.set_ttl(-1);
    if (report != nullptr) {
      const LeaseReport& lease = report->leases.front();
      told.set_ttl(std::max<std::int64_t>(seconds_of(lease.left), 0));
      told.set_grantedttl(seconds_of(lease.time));
      for (auto key = lease.keys.begin(); keys && key != lease.keys.end(); ++key) {
        told.add_keys(*key);
      }
    }
    reply(std::move(told));
  };
  // 0 would ask for all leases; there is none of that name.
  const LeaseId lease = asked.id() == 0 ? lease_granted_here : lease_of(asked.id());
  store.ask(LeasesRequest{.lease = lease}, [tell, reply](const Answer& answer) {
    const auto* report = std::get_if<LeasesReport>(&answer.outcome);
    if (report == nullptr && !std::holds_alternative<Missing>(answer.outcome)) {
      return reply(status_of(answer.outcome));
    }
    tell(answer, report);
  });
}

void answer_leases(EtcdStore& store,
                   const pb::LeaseLeasesRequest& /*asked*/,
                   const EtcdReply<pb::LeaseLeasesResponse>& reply) {
  store.ask(LeasesRequest{}, [self = store.shared_from_this(), reply](const Answer& answer) {
    const auto* report = std::get_if<LeasesReport>(&answer.outcome);
    if (report == nullptr) {
      return reply(status_of(answer.outcome));
    }
    pb::LeaseLeasesResponse told;
    self->write_header(*told.mutable_header(), answer);
    for (const LeaseReport& lease : report->leases) {
      told.add_leases()->set_id(id_of(lease.id));
    }
    reply(std::move(told));
  });
}

std::shared_ptr<EtcdHandler> make_keep_alive_handler() {
  return std::make_shared<KeepAliveHandler>();
}

}  // namespace graftd
