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

class KeepAlive : public EtcdCall, public std::enable_shared_from_this<KeepAlive> {
 public:
  explicit KeepAlive(std::shared_ptr<EtcdStore> store) : store_(std::move(store)) {}

  void hear(const ProtoMessage& message) override {
    if (asked_.size() < asked_max) {
      asked_.push_back(static_cast<const pb::LeaseKeepAliveRequest&>(message).id());
      go_on();
    }
  }

  void hear_end() override {
    is_last_ = true;
    go_on();
  }

  void next(EtcdTake take) override {
    take_ = std::move(take);
    go_on();
  }

 private:
  // A client that waits for no answer needs none: it asks again before its leases end.
  static constexpr std::size_t asked_max = 10'000;

  void go_on() {
    if (!take_ || is_asking_) {
      return;
    }
    if (asked_.empty()) {
      if (is_last_) {
        std::exchange(take_, nullptr)(GrpcStatus{});
      }
      return;
    }
    is_asking_ = true;
    const std::int64_t id = asked_.front();
    asked_.pop_front();
    store_->ask(RenewRequest{lease_of(id)}, [weak = weak_from_this(), id](const Answer& answer) {
      if (const auto self = weak.lock()) {
        self->tell(id, answer);
      }
    });
  }

  // Of a lease that has ended no time is told: that is how clients learn of it.
  void tell(std::int64_t id, const Answer& answer) {
    is_asking_ = false;
    const auto* renewed = std::get_if<Renewed>(&answer.outcome);
    if (renewed == nullptr && !std::holds_alternative<Missing>(answer.outcome)) {
      return std::exchange(take_, nullptr)(status_of(answer.outcome));
    }
    auto told = std::make_unique<pb::LeaseKeepAliveResponse>();
    store_->write_header(*told->mutable_header(), answer);
    told->set_id(id);
    told->set_ttl(renewed != nullptr ? seconds_of(renewed->time) : 0);
    std::exchange(take_, nullptr)(std::move(told));
  }

  std::shared_ptr<EtcdStore> store_;
  std::deque<std::int64_t> asked_;
  EtcdTake take_;
  bool is_asking_ = false;
  bool is_last_ = false;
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

std::shared_ptr<EtcdCall> keep_leases_alive(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<KeepAlive>(std::move(store));
}

}  // namespace graftd
