#include "net/etcd/lock_election.hpp"

#include "core/json_writer.hpp"
#include "net/etcd/ranges.hpp"
#include "net/etcd/submit_txn.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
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

// Serves Lock and Campaign. Canceling the call destroys the Place, which deletes the waiting key.
template <class Request, class Response>
class AcquireHandler final : public UnaryHandler<Request, Response> {
  void on_request(const Request& request) override {
    place_ = std::make_shared<Place>(
        this->store().shared_from_this(),
        request.name(),
        value_of(request),
        LeaseId{static_cast<std::uint64_t>(request.lease())},
        this->if_alive(
            [this](const std::variant<Answer, GrpcStatus>& result) { on_wait_over(result); }));
    place_->begin();
  }

  void on_wait_over(const std::variant<Answer, GrpcStatus>& result) {
    if (const auto* error = std::get_if<GrpcStatus>(&result)) {
      return this->respond(*error);
    }
    const auto& answer = std::get<Answer>(result);
    Response response;
    this->store().write_header(
        *response.mutable_header(), answer, std::get<Listed>(answer.outcome).current);
    write_place(response, *place_);
    this->respond(std::move(response));
  }

  std::shared_ptr<Place> place_;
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

// Alternates between reading the candidates and watching them for a change. After it has sent a
// leader, it continues only when the client has received that response.
class ObserveHandler final : public StreamHandler<pb::LeaderRequest, pb::LeaderResponse> {
  void on_request(const pb::LeaderRequest& request) override {
    if (!candidates_) {  // The method has one request; any others are ignored.
      candidates_ = below(request.name());
      read_candidates();
    }
  }

  void on_writable() override {
    if (candidates_ && !is_request_pending_) {
      await_change();
    }
  }

  // Submits `request` and calls `on_success` if the outcome is an `Expected`. After a compaction
  // the current candidates are read; any other outcome ends the stream.
  template <class Expected, class Callback>
  void submit(Request request, Duration timeout, Callback on_success) {
    is_request_pending_ = true;
    const auto on_answer = [this, on_success](const Answer& answer) {
      is_request_pending_ = false;
      if (const auto* expected = std::get_if<Expected>(&answer.outcome)) {
        return on_success(answer, *expected);
      }
      is_compacted(answer.outcome) ? read_candidates() : finish(status_of(answer.outcome));
    };
    store().ask(std::move(request), timeout, if_alive(on_answer));
  }

  // Reads the candidates as of revision `at`, so that no leader and no proclaimed value is skipped.
  // This member has that revision, since its watch reported it. With 0 the current ones are read.
  void read_candidates(Revision at = {}) {
    const ReadLevel level = at == Revision{} ? ReadLevel::linearizable : ReadLevel::local;
    submit<Listed>(
        ListRequest{.keys = *candidates_, .at = at, .level = level},
        EtcdStore::patience,
        [this](const Answer& answer, const Listed& listed) { on_candidates(answer, listed); });
  }

  void on_candidates(const Answer& answer, const Listed& listed) {
    seen_ = listed.revision;
    const Cell* leader = oldest_of(listed.listing.cells);
    if (leader == nullptr || leader->versioned.revision == sent_) {
      return await_change();
    }
    sent_ = leader->versioned.revision;
    pb::LeaderResponse response;
    store().write_header(*response.mutable_header(), answer, listed.revision);
    write_key_value(*response.mutable_kv(), *leader);
    send(response);
  }

  void await_change() {
    submit<Watched>(WatchRequest{.keys = *candidates_, .from = seen_.next(), .continues = true},
                    between_looks,
                    [this](const Answer&, const Watched& watched) {
                      const KeyEvents& batch = watched.told;
                      seen_ = batch.next.prev();
                      batch.events.empty() ? await_change()
                                           : read_candidates(batch.events.front().at);
                    });
  }

  std::optional<KeyRange> candidates_;  // The keys of the election; empty before the request.
  Revision seen_;                       // Changes up to this revision have been examined.
  Revision sent_;                       // The mod revision of the leader key that was sent last.
  bool is_request_pending_ = false;
};

}  // namespace

std::shared_ptr<EtcdHandler> make_lock_handler() {
  return std::make_shared<AcquireHandler<pb::LockRequest, pb::LockResponse>>();
}

void answer_unlock(EtcdStore& store,
                   const pb::UnlockRequest& asked,
                   const EtcdReply<pb::UnlockResponse>& reply) {
  decide(store, EraseKeys{.keys = only(asked.key())}, reply);
}

std::shared_ptr<EtcdHandler> make_campaign_handler() {
  return std::make_shared<AcquireHandler<pb::CampaignRequest, pb::CampaignResponse>>();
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

std::shared_ptr<EtcdHandler> make_observe_handler() { return std::make_shared<ObserveHandler>(); }

}  // namespace graftd
