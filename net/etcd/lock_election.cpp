#include "net/etcd/lock_election.hpp"

#include "core/json_writer.hpp"
#include "net/etcd/ranges.hpp"
#include "net/etcd/submit_txn.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

constexpr Duration between_looks = std::chrono::seconds(10);
constexpr Duration own_lease = std::chrono::seconds(60);  // of who brings none

KeyRange below(const std::string& name) { return beginning_with(name + "/"); }

std::string key_of(const std::string& name, LeaseId lease) {
  std::string hex;
  append_hex(hex, lease.value);
  hex.erase(0, std::min(hex.find_first_not_of('0'), hex.size() - 1));
  return name + "/" + hex;
}

Comparison was_created(const std::string& key, std::uint64_t revision) {
  return {.keys = only(key),
          .field = KeyField::created,
          .relation = Relation::equal,
          .value = {},
          .number = revision};
}

bool is_compacted(const Outcome& outcome) {
  const auto* refused = std::get_if<Refused>(&outcome);
  return refused != nullptr && refused->code == ErrorCode::compacted;
}

// Null: there is none.
const Cell* oldest_of(const std::vector<Cell>& cells) {
  const auto found = std::ranges::min_element(
      cells, {}, [](const Cell& cell) { return cell.versioned.counts.created; });
  return found == cells.end() ? nullptr : &*found;
}

// A key that waits until no older one is left below its name. Nobody waits for it any more: then it
// goes.
class Place : public std::enable_shared_from_this<Place> {
 public:
  using Done = std::function<void(std::variant<Answer, GrpcStatus>)>;

  Place(std::shared_ptr<EtcdStore> store,
        std::string queue,
        std::string value,
        LeaseId wanted,
        Done done)
      : name(std::move(queue)),
        lease(wanted),
        store_(std::move(store)),
        value_(std::move(value)),
        done_(std::move(done)) {}

  ~Place() {
    if (created != Revision{} && done_) {
      KeyTransaction leave;
      leave.comparisons.push_back(was_created(key, created.value));
      leave.then.emplace_back(EraseKeys{.keys = only(key)});
      store_->ask(TransactionRequest{std::move(leave)}, [](const Answer& /*gone*/) {});
    }
  }

  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

  void begin() {
    if (lease != LeaseId{}) {
      return enter();
    }
    TransactionRequest grant;
    grant.transaction.then.emplace_back(GrantLease{{}, own_lease});
    ask<Decided>(
        std::move(grant), EtcdStore::patience, [](Place& self, const Answer&, const Decided& it) {
          self.lease = std::get<LeaseGranted>(it.decision.results.front()).id;
          self.enter();
        });
  }

  const std::string name;
  std::string key;
  LeaseId lease;
  Revision created;

 private:
  // Goes on with the wanted outcome. After a compaction the queue is read again; any other outcome
  // ends the wait.
  template <class Wanted, class GoOn>
  void ask(Request request, Duration patience, GoOn go_on) {
    store_->ask(
        std::move(request), patience, [weak = weak_from_this(), go_on](const Answer& answer) {
          const auto self = weak.lock();
          if (self == nullptr) {
            return;
          }
          if (const auto* wanted = std::get_if<Wanted>(&answer.outcome)) {
            return go_on(*self, answer, *wanted);
          }
          is_compacted(answer.outcome) ? self->look() : self->end(status_of(answer.outcome));
        });
  }

  void end(std::variant<Answer, GrpcStatus> how) {
    if (const Done done = std::exchange(done_, nullptr)) {
      done(std::move(how));
    }
  }

  void enter() {
    key = key_of(name, lease);
    KeyTransaction transaction;
    transaction.comparisons.push_back(was_created(key, 0));
    transaction.then.emplace_back(KeyValue{key, value_, lease});
    transaction.otherwise.emplace_back(ReadKeys{.keys = only(key)});
    ask<Decided>(TransactionRequest{std::move(transaction)},
                 EtcdStore::patience,
                 [](Place& self, const Answer&, const Decided& it) {
                   self.created = it.decision.held ? it.revision
                                                   : std::get<Listing>(it.decision.results.front())
                                                         .cells.front()
                                                         .versioned.counts.created;
                   self.look();
                 });
  }

  void look() {
    ask<Listed>(ListRequest{.keys = below(name)},
                EtcdStore::patience,
                [](Place& self, const Answer& answer, const Listed& listed) {
                  self.judge(answer, listed);
                });
  }

  // Waits for the one right before it alone, so that each end wakes one.
  void judge(const Answer& answer, const Listed& listed) {
    const Cell* before = nullptr;
    bool is_there = false;
    for (const Cell& cell : listed.listing.cells) {
      const Revision made = cell.versioned.counts.created;
      is_there = is_there || (cell.key == key && made == created);
      if (made < created && (before == nullptr || made > before->versioned.counts.created)) {
        before = &cell;
      }
    }
    if (!is_there) {
      return end(GrpcStatus{GrpcCode::unknown, "mutex: session is expired"});
    }
    before == nullptr ? end(answer) : await_end(before->key, listed.revision.next());
  }

  void await_end(const std::string& other, Revision from) {
    ask<Watched>(WatchRequest{.keys = only(other), .from = from, .continues = true},
                 between_looks,
                 [other](Place& self, const Answer&, const Watched& it) {
                   const bool is_gone = std::ranges::any_of(
                       it.told.events, [](const KeyEvent& event) { return !event.now; });
                   is_gone ? self.look() : self.await_end(other, it.told.next);
                 });
  }

  std::shared_ptr<EtcdStore> store_;
  std::string value_;
  Done done_;
};

const std::string& value_of(const pb::CampaignRequest& asked) { return asked.value(); }

std::string value_of(const pb::LockRequest& /*asked*/) { return ""; }

void write_place(pb::LockResponse& told, const Place& place) { told.set_key(place.key); }

void write_place(pb::CampaignResponse& told, const Place& place) {
  pb::LeaderKey& leader = *told.mutable_leader();
  leader.set_name(place.name);
  leader.set_key(place.key);
  leader.set_rev(static_cast<std::int64_t>(place.created.value));
  leader.set_lease(static_cast<std::int64_t>(place.lease.value));
}

template <class Asked, class Told>
class Waiting : public EtcdCall, public std::enable_shared_from_this<Waiting<Asked, Told>> {
 public:
  explicit Waiting(std::shared_ptr<EtcdStore> store) : store_(std::move(store)) {}

  void hear(const ProtoMessage& message) override {
    const auto& asked = static_cast<const Asked&>(message);
    place_ = std::make_shared<Place>(
        store_,
        asked.name(),
        value_of(asked),
        LeaseId{static_cast<std::uint64_t>(asked.lease())},
        [weak = this->weak_from_this()](const std::variant<Answer, GrpcStatus>& how) {
          if (const auto self = weak.lock()) {
            self->tell(how);
          }
        });
    place_->begin();
  }

  void next(EtcdTake take) override { out_.next(std::move(take)); }

 private:
  void tell(const std::variant<Answer, GrpcStatus>& how) {
    if (const auto* status = std::get_if<GrpcStatus>(&how)) {
      return out_.put(*status);
    }
    const auto& answer = std::get<Answer>(how);
    Told told;
    store_->write_header(*told.mutable_header(), answer, std::get<Listed>(answer.outcome).current);
    write_place(told, *place_);
    put_answer<Told>(out_, std::move(told));
  }

  std::shared_ptr<EtcdStore> store_;
  std::shared_ptr<Place> place_;
  EtcdOutlet out_;
};

// What only the leader may do.
template <class Told>
void act_as_leader(EtcdStore& store,
                   const pb::LeaderKey& leader,
                   Operation operation,
                   const EtcdReply<Told>& reply) {
  KeyTransaction transaction;
  transaction.comparisons.push_back(
      was_created(leader.key(), static_cast<std::uint64_t>(leader.rev())));
  transaction.then.push_back(std::move(operation));
  decide(store, std::move(transaction), reply, [reply](Told told, const Decided& decided) {
    if (!decided.decision.held) {
      return reply(GrpcStatus{GrpcCode::unknown, "election: not leader"});
    }
    reply(std::move(told));
  });
}

class Observer : public EtcdCall, public std::enable_shared_from_this<Observer> {
 public:
  explicit Observer(std::shared_ptr<EtcdStore> store) : store_(std::move(store)) {}

  void hear(const ProtoMessage& message) override {
    name_ = static_cast<const pb::LeaderRequest&>(message).name();
    look();
  }

  void next(EtcdTake take) override {
    const auto self = shared_from_this();
    out_.next(std::move(take));
    if (!is_asking_ && seen_ != Revision{} && out_.is_wanted()) {
      await_change();
    }
  }

 private:
  template <class Wanted, class GoOn>
  void ask(Request request, Duration patience, GoOn go_on) {
    is_asking_ = true;
    store_->ask(
        std::move(request), patience, [weak = weak_from_this(), go_on](const Answer& answer) {
          const auto self = weak.lock();
          if (self == nullptr) {
            return;
          }
          self->is_asking_ = false;
          if (const auto* wanted = std::get_if<Wanted>(&answer.outcome)) {
            return go_on(*self, answer, *wanted);
          }
          is_compacted(answer.outcome) ? self->look() : self->out_.put(status_of(answer.outcome));
        });
  }

  // Reads the candidates as of revision `at`, so that no leader and no proclaimed value is skipped.
  // This member has that revision, since its watch reported it. With 0 the current ones are read.
  void look(Revision at = {}) {
    const ReadLevel level = at == Revision{} ? ReadLevel::linearizable : ReadLevel::local;
    ask<Listed>(ListRequest{.keys = below(name_), .at = at, .level = level},
                EtcdStore::patience,
                [](Observer& self, const Answer& answer, const Listed& listed) {
                  self.seen_ = listed.revision;
                  const Cell* leader = oldest_of(listed.listing.cells);
                  if (leader == nullptr || leader->versioned.revision == self.told_) {
                    return self.await_change();
                  }
                  self.told_ = leader->versioned.revision;
                  auto told = std::make_unique<pb::LeaderResponse>();
                  self.store_->write_header(*told->mutable_header(), answer, listed.revision);
                  write_key_value(*told->mutable_kv(), *leader);
                  self.out_.put(std::move(told));
                });
  }

  void await_change() {
    ask<Watched>(WatchRequest{.keys = below(name_), .from = seen_.next(), .continues = true},
                 between_looks,
                 [](Observer& self, const Answer&, const Watched& it) {
                   self.seen_ = it.told.next.prev();
                   it.told.events.empty() ? self.await_change()
                                          : self.look(it.told.events.front().at);
                 });
  }

  std::shared_ptr<EtcdStore> store_;
  std::string name_;
  Revision seen_;
  Revision told_;
  bool is_asking_ = false;
  EtcdOutlet out_;
};

}  // namespace

std::shared_ptr<EtcdCall> await_lock(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<Waiting<pb::LockRequest, pb::LockResponse>>(std::move(store));
}

void answer_unlock(EtcdStore& store,
                   const pb::UnlockRequest& asked,
                   const EtcdReply<pb::UnlockResponse>& reply) {
  decide(store, EraseKeys{.keys = only(asked.key())}, reply);
}

std::shared_ptr<EtcdCall> await_leadership(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<Waiting<pb::CampaignRequest, pb::CampaignResponse>>(std::move(store));
}

void answer_proclaim(EtcdStore& store,
                     const pb::ProclaimRequest& asked,
                     const EtcdReply<pb::ProclaimResponse>& reply) {
  act_as_leader(store,
                asked.leader(),
                ChangeKey{.key = asked.leader().key(), .value = asked.value(), .lease = {}},
                reply);
}

void answer_leader(EtcdStore& store,
                   const pb::LeaderRequest& asked,
                   const EtcdReply<pb::LeaderResponse>& reply) {
  store.ask(ListRequest{.keys = below(asked.name())},
            [self = store.shared_from_this(), reply](const Answer& answer) {
              const auto* listed = std::get_if<Listed>(&answer.outcome);
              if (listed == nullptr) {
                return reply(status_of(answer.outcome));
              }
              const Cell* leader = oldest_of(listed->listing.cells);
              if (leader == nullptr) {
                return reply(GrpcStatus{GrpcCode::unknown, "election: no leader"});
              }
              pb::LeaderResponse told;
              self->write_header(*told.mutable_header(), answer, listed->revision);
              write_key_value(*told.mutable_kv(), *leader);
              reply(std::move(told));
            });
}

void answer_resign(EtcdStore& store,
                   const pb::ResignRequest& asked,
                   const EtcdReply<pb::ResignResponse>& reply) {
  act_as_leader(store, asked.leader(), EraseKeys{.keys = only(asked.leader().key())}, reply);
}

std::shared_ptr<EtcdCall> observe_leaders(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<Observer>(std::move(store));
}

}  // namespace graftd
