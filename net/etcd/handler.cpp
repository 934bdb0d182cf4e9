#include "net/etcd/authenticated_call.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace graftd {
namespace {

// Of messages that wait until a token was tried; beyond, the call ends. Each counts as so much more
// than it has.
constexpr std::size_t unheard_bytes_max = 2 << 20;
constexpr std::size_t bytes_a_message = 128;

class AdmittedCall : public EtcdCall, public std::enable_shared_from_this<AdmittedCall> {
 public:
  AdmittedCall(const EtcdMethod& method, std::shared_ptr<EtcdStore> store)
      : method_(method), store_(std::move(store)) {}

  void end_without_leader() {
    ended_ = etcd_error(GrpcCode::unavailable, "no leader");
    go_on();
  }

  void bind_to_leader() {
    on_leader_lost_ = std::make_shared<std::function<void()>>([weak = weak_from_this()] {
      if (const auto self = weak.lock()) {
        self->end_without_leader();
      }
    });
    store_->bind_to_leader(on_leader_lost_);
  }

  void admit() {
    store_->visit()->admit([weak = weak_from_this()](const Admission& refusal) {
      if (const auto self = weak.lock()) {
        refusal ? self->end(*refusal) : self->begin();
      }
    });
  }

  // Admits the call if a linearizable read through `anonymous` succeeds within an election timeout.
  void admit_after_election(EtcdStore& anonymous) {
    const auto on_read = [weak = weak_from_this()](const Answer& answer) {
      const bool has_leader = std::holds_alternative<Found>(answer.outcome) ||
                              std::holds_alternative<Missing>(answer.outcome);
      if (const auto self = weak.lock()) {
        has_leader ? self->admit() : self->end_without_leader();
      }
    };
    anonymous.ask(GetRequest{"leader-probe"}, store_->options().election_timeout, on_read);
  }

  void hear(const ProtoMessage& message) override {
    if (ended_) {
      return;
    }
    if (call_) {
      return call_->hear(message);
    }
    unheard_bytes_ += message.ByteSizeLong() + bytes_a_message;
    if (unheard_bytes_ > unheard_bytes_max) {
      return end({ErrorCode::busy, ""});
    }
    unheard_.emplace_back(message.New())->CopyFrom(message);
  }

  void hear_end() override {
    has_heard_end_ = true;
    if (call_) {
      call_->hear_end();
    }
  }

  void next(EtcdTake take) override {
    take_ = std::move(take);
    go_on();
  }

 private:
  void begin() {
    if (ended_) {
      return;
    }
    if (method_.streams || method_.waits) {
      store_->visit()->on_lost([weak = weak_from_this()](const Refused& refusal) {
        if (const auto self = weak.lock()) {
          self->end(refusal);
        }
      });
    }
    call_ = method_.open(store_);
    for (const auto& message : std::exchange(unheard_, {})) {
      call_->hear(*message);
    }
    if (has_heard_end_) {
      call_->hear_end();
    }
    go_on();
  }

  // Clients of etcd log in again when they are told the one, and give up at the other.
  void end(const Refused& refusal) {
    const bool is_nobody =
        refusal.code == ErrorCode::unauthenticated && !store_->visit()->has_token();
    ended_ = is_nobody ? etcd_error(GrpcCode::invalid_argument, "user name is empty")
                       : status_of(refusal);
    go_on();
  }

  void go_on() {
    const auto held = shared_from_this();
    if (ended_) {
      give(*ended_);
    } else if (call_ && take_) {
      call_->next([weak = weak_from_this()](EtcdNext next) {
        if (const auto self = weak.lock()) {
          self->give(std::move(next));
        }
      });
    }
  }

  void give(EtcdNext next) {
    if (take_) {
      std::exchange(take_, nullptr)(std::move(next));
    }
  }

  const EtcdMethod& method_;
  const std::shared_ptr<EtcdStore> store_;
  std::shared_ptr<EtcdCall> call_;  // once it is admitted
  std::vector<std::unique_ptr<ProtoMessage>> unheard_;
  std::size_t unheard_bytes_ = 0;
  bool has_heard_end_ = false;
  EtcdTake take_;
  std::optional<GrpcStatus> ended_;
  std::shared_ptr<std::function<void()>> on_leader_lost_;
};

}  // namespace

std::shared_ptr<EtcdCall> open_call(const EtcdMethod& method,
                                    const std::shared_ptr<EtcdStore>& store,
                                    Visitor visitor,
                                    bool requires_leader) {
  const LeaderContact contact =
      requires_leader ? store->options().leader_contact() : LeaderContact::present;
  // When the leader crashes, its clients reopen their streams on other members in the middle of the
  // election. Rejecting those streams would make every Kubernetes informer list its objects again.
  const bool awaits_election = contact == LeaderContact::absent && method.streams;
  const bool is_rejected = contact != LeaderContact::present && !awaits_election;
  const bool is_bound = requires_leader && (method.streams || method.waits);
  if (method.need == Need::keys && store->gate().stands_open() && !is_rejected && !is_bound) {
    return method.open(store);
  }
  const auto call = std::make_shared<AdmittedCall>(
      method,
      store->for_visit(std::make_shared<Visit>(
          store->gate(), std::move(visitor), method.need, std::string(method.name))));
  if (is_rejected) {
    call->end_without_leader();
    return call;
  }
  if (is_bound) {
    call->bind_to_leader();
  }
  awaits_election ? call->admit_after_election(*store) : call->admit();
  return call;
}

}  // namespace graftd
