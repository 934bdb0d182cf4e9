#include "net/etcd/lock_election.hpp"

#include "net/clients/request_cost.hpp"
#include "net/etcd/range_output.hpp"
#include "net/etcd/ranges.hpp"
#include "net/etcd/shared_response.hpp"
#include "net/etcd/submit_txn.hpp"
#include "net/service/watch_set.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

constexpr std::int64_t only_watch = 0;  // The ID of the watch of a waiter or an observer.
constexpr SharedField leader_field{pb::LeaderResponse::kKvFieldNumber, "kv", false};
constexpr Duration default_lease_ttl = std::chrono::seconds(60);  // For requests without a lease.

kv::KeyRange waiter_range(const std::string& name) { return kv::prefix_range(name + "/"); }

// How often a name occurs in the requests that are made for it. A range has it in both of its ends.
constexpr std::size_t names_per_read = 2;
constexpr std::size_t names_per_write = 6;  // Two ranges and two puts; see Waiter::create_key().

using SharedCharge = std::shared_ptr<const net::Charge>;

// Reserves memory for a call that makes requests of up to `bytes`, one at a time. The connection
// does not charge them, because the client has not sent them. Returns null if memory is scarce.
SharedCharge try_reserve_memory(net::ClientAccount& account, std::size_t bytes) {
  net::Charge charge = account.try_charge(net::Resource::memory, net::request_copies_max * bytes);
  if (!charge) {
    return nullptr;
  }
  return std::make_shared<net::Charge>(std::move(charge));
}

// Returns "NAME/LEASE_ID", with the ID in hexadecimal and without leading zeros, as in etcd.
std::string waiter_key(const std::string& name, LeaseId lease) {
  return fmt::format("{}/{:x}", name, lease.value);
}

kv::Comparison create_revision_equals(const std::string& key, std::uint64_t revision) {
  return {.range = kv::single_key_range(key),
          .target = kv::CompareTarget::create_revision,
          .relation = kv::Relation::equal,
          .value = {},
          .number = revision};
}

// Deletes a contender's key unless it has been written since `revision`. A later write means that
// another call with the same lease has taken the key over and may hold the lock by now. `memory` is
// held until the delete has ended, because cleanups cannot be refused.
void withdraw_key(ServiceContext& context,
                  const std::string& key,
                  Revision revision,
                  const SharedCharge& memory) {
  kv::Txn txn;
  txn.comparisons.push_back({.range = kv::single_key_range(key),
                             .target = kv::CompareTarget::mod_revision,
                             .relation = kv::Relation::equal,
                             .value = {},
                             .number = revision.value});
  txn.then_ops.emplace_back(kv::DeleteRangeOp{.range = kv::single_key_range(key)});
  context.submit(
      kv::TxnRequest{std::move(txn)},
      [memory](const replica::ClientResponse& /*response*/) {},
      context.request_timeout(),
      auth::RequestPurpose::cleanup);
}

bool is_compacted(const kv::Response& body) {
  const auto* error = std::get_if<kv::Error>(&body);
  return error != nullptr && error->code == kv::ErrorCode::compacted;
}

Revision created_at(const kv::KeyValue& kv) { return kv.versioned.metadata.create_revision; }

// What is known about the contenders for a lock or an election at one revision. There may be any
// number of them, so only two keys are kept.
struct Contenders {
  Revision own_revision{};  // The create revision of the reader's key, or 0 if it has none.
  std::string own_key{};
  bool has_own_key = false;
  std::optional<kv::KeyValue> oldest{};
  std::optional<kv::KeyValue> predecessor{};  // The last key that was created before the reader's.
  replica::ClientResponse result{};  // The first page without its keys, or the failed response.

  void add(const kv::KeyValue& kv) {
    has_own_key = has_own_key || (kv.key == own_key && created_at(kv) == own_revision);
    if (!oldest || created_at(kv) < created_at(*oldest)) {
      oldest = kv;
    }
    if (created_at(kv) < own_revision &&
        (!predecessor || created_at(kv) > created_at(*predecessor))) {
      predecessor = kv;
    }
  }

  // Returns null if the read has failed.
  const kv::RangeResponse* range() const { return std::get_if<kv::RangeResponse>(&result.body); }
};

using ContendersCallback = std::function<void(const Contenders&)>;

// Reads the page that `request` asks for and all later ones, and adds their keys to `contenders`.
void read_contenders(ServiceContext& context,
                     kv::RangeRequest request,
                     Contenders contenders,
                     ContendersCallback done) {
  const bool is_first = !request.continue_at;
  request.paging = kv::Paging::pinned;
  request.loads_values = false;
  // These are stored keys, which may be far longer than the name in the request.
  const auto key_bytes = [](const std::optional<kv::KeyValue>& kv) {
    return kv ? kv->key.size() : 0;
  };
  const auto memory = std::make_shared<net::Charge>(context.account()->charge(
      net::Resource::memory,
      is_first ? 0
               : net::request_copies_max * request.range.from.size() +
                     key_bytes(contenders.oldest) + key_bytes(contenders.predecessor)));
  auto on_page = [self = context.shared_from_this(),
                  is_first,
                  memory,
                  pages = PageCursor({.range = request.range}),
                  contenders = std::move(contenders),
                  done = std::move(done)](const replica::ClientResponse& result) mutable {
    const auto* page = std::get_if<kv::RangeResponse>(&result.body);
    if (is_first || page == nullptr) {
      contenders.result = result;
    }
    if (page == nullptr) {
      return done(contenders);
    }
    std::get<kv::RangeResponse>(contenders.result.body).result = {};
    for (const kv::KeyValue& kv : page->result.kvs) {
      contenders.add(kv);
    }
    pages.advance(page->result);
    if (pages.has_next()) {
      read_contenders(*self, pages.next_request(), std::move(contenders), std::move(done));
    } else {
      done(contenders);
    }
  };
  context.submit(std::move(request),
                 std::move(on_page),
                 context.request_timeout(),
                 is_first ? auth::RequestPurpose::ordinary : auth::RequestPurpose::urgent_page);
}

// Like read_contenders(), and loads the value of the oldest one.
void read_leader(ServiceContext& context,
                 kv::RangeRequest request,
                 const ContendersCallback& done) {
  const auto load = [self = context.shared_from_this(), done](Contenders found) {
    if (found.range() == nullptr || !found.oldest ||
        found.oldest->versioned.value.load_if_resident()) {
      return done(found);
    }
    const auto on_loaded = [found, done](const replica::ClientResponse& result) {
      Contenders complete = found;
      if (const auto* loaded = std::get_if<kv::ValuesResponse>(&result.body)) {
        complete.oldest->versioned.value = loaded->values.front();
      } else {
        complete.result = result;
      }
      done(complete);
    };
    self->authorizer().load_values({found.oldest->versioned.value}, self->account(), on_loaded);
  };
  read_contenders(context, std::move(request), {}, load);
}

// The last range response that a contender has read, or the reason why it has given up.
using WaitResult = std::expected<replica::ClientResponse, grpc::Status>;

// One contender for a lock or an election. It creates its key, waits until no older key remains
// under the same name, and then calls `done` with the last range response, or with an error.
// A Waiter that fails, or is destroyed while it waits, deletes its key. As in etcd, the key remains
// until its lease ends if the outcome of the put is unknown.
class Waiter : public std::enable_shared_from_this<Waiter> {
 public:
  using DoneCallback = std::function<void(WaitResult)>;

  Waiter(std::shared_ptr<ServiceContext> context,
         net::ClientAccount& account,
         std::string lock_name,
         SharedBytes value,
         LeaseId lease_id,
         DoneCallback done)
      : name(std::move(lock_name)),
        lease(lease_id),
        context_(std::move(context)),
        account_(account.shared_from_this()),
        value_(std::move(value)),
        done_(std::move(done)) {}

  ~Waiter() { withdraw(); }

  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  // `charges` is held until the key has been written, even if the Waiter is destroyed first.
  // `memory` is held until the Waiter and all of its writes have ended.
  void start(std::shared_ptr<const void> charges, SharedCharge memory) {
    memory_ = std::move(memory);
    charges_ = std::move(charges);
    if (lease != LeaseId{}) {
      return create_key();
    }
    kv::TxnRequest grant;
    grant.txn.then_ops.emplace_back(kv::GrantLeaseOp{{}, default_lease_ttl});
    context_->submit(
        std::move(grant),
        [weak = weak_from_this(), charges = charges_](const replica::ClientResponse& result) {
          if (const auto self = weak.lock()) {
            self->on_lease_granted(result.body);
          }
        });
  }

  const std::string name;
  std::string key;
  LeaseId lease;
  Revision create_revision;

 private:
  void on_lease_granted(const kv::Response& body) {
    const auto* granted = std::get_if<kv::TxnResponse>(&body);
    if (granted == nullptr) {
      return finish(std::unexpected(to_grpc_status(body)));
    }
    lease = std::get<kv::GrantLeaseResult>(granted->result.results.front()).id;
    create_key();
  }

  // After a compaction the waiters are read again; any other failure ends the wait.
  void on_failure(const kv::Response& body) {
    if (is_compacted(body)) {
      read_waiters();
    } else {
      finish(std::unexpected(to_grpc_status(body)));
    }
  }

  void withdraw() {
    if (must_withdraw_) {
      must_withdraw_ = false;
      withdraw_key(*context_, key, put_revision_, memory_);
    }
  }

  void finish(WaitResult outcome) {
    if (!outcome) {
      withdraw();
    }
    must_withdraw_ = false;
    watch_.reset();
    const DoneCallback done = std::exchange(done_, nullptr);
    if (done) {
      done(std::move(outcome));
    }
  }

  // Writes the key even if it exists, so that a pending withdraw_key() of an earlier call with the
  // same lease has no effect. An existing key keeps its create revision, and thus its position.
  void create_key() {
    key = waiter_key(name, lease);
    const SharedBytes value = std::exchange(value_, {});
    kv::Txn txn;
    txn.comparisons.push_back(create_revision_equals(key, 0));
    txn.then_ops.emplace_back(kv::PutOp{key, value, lease});
    txn.else_ops.emplace_back(kv::RangeOp{.range = kv::single_key_range(key)});
    txn.else_ops.emplace_back(kv::PutOp{key, value, lease});
    context_->submit(kv::TxnRequest{std::move(txn)},
                     [weak = weak_from_this(),
                      context = context_,
                      own_key = key,
                      memory = memory_,
                      charges = std::move(charges_)](const replica::ClientResponse& result) {
                       const auto* put = std::get_if<kv::TxnResponse>(&result.body);
                       if (const auto self = weak.lock()) {
                         if (put != nullptr) {
                           self->on_key_written(*put);
                         } else {
                           self->finish(std::unexpected(to_grpc_status(result.body)));
                         }
                       } else if (put != nullptr && put->result.succeeded) {
                         withdraw_key(*context, own_key, put->revision, memory);
                       }
                     });
  }

  void on_key_written(const kv::TxnResponse& put) {
    put_revision_ = put.revision;
    must_withdraw_ = put.result.succeeded;
    const auto* existing = std::get_if<kv::RangeResult>(&put.result.results.front());
    create_revision = existing == nullptr || existing->kvs.empty()
                          ? put.revision
                          : existing->kvs.front().versioned.metadata.create_revision;
    read_waiters();
  }

  void read_waiters() {
    read_contenders(*context_,
                    {.range = waiter_range(name)},
                    {.own_revision = create_revision, .own_key = key},
                    [weak = weak_from_this()](const Contenders& waiters) {
                      if (const auto self = weak.lock()) {
                        self->on_waiters(waiters);
                      }
                    });
  }

  // Finishes if this waiter's key is the oldest or is missing. Otherwise watches only the key
  // created just before it, so that each deletion wakes only one waiter.
  void on_waiters(const Contenders& waiters) {
    if (waiters.range() == nullptr) {
      return on_failure(waiters.result.body);
    }
    if (!waiters.has_own_key) {
      return finish(
          std::unexpected(grpc::Status{grpc::StatusCode::unknown, "mutex: session is expired"}));
    }
    must_withdraw_ = waiters.predecessor.has_value();
    if (waiters.predecessor) {
      await_delete(waiters.predecessor->key, waiters.range()->revision.next(), waiters.result);
    } else {
      finish(waiters.result);
    }
  }

  void await_delete(const std::string& predecessor_key,
                    Revision start_revision,
                    const replica::ClientResponse& state) {
    if (watch_ == nullptr) {
      watch_ = context_->make_watch_set(*account_, [weak = weak_from_this()] {
        const auto self = weak.lock();
        return self != nullptr && self->check_predecessor();
      });
    }
    service::WatchOptions options{.range = kv::single_key_range(predecessor_key),
                                  .start_revision = start_revision,
                                  .skips_puts = true};
    const auto replaced = watch_->try_replace(only_watch, std::move(options), state);
    if (!replaced) {
      return on_failure(replaced.error());
    }
    is_watching_ = true;
    watch_->run();
  }

  // The step function of watch_. Returns true if the wait for the predecessor has ended.
  bool check_predecessor() {
    const std::optional<service::WatchOutput> output = is_watching_ ? watch_->next() : std::nullopt;
    if (output) {
      is_watching_ = false;
      if (output->error) {
        on_failure(*output->error);
      } else {
        read_waiters();
      }
    }
    return output.has_value();
  }

  std::shared_ptr<ServiceContext> context_;
  std::shared_ptr<const void> charges_;
  SharedCharge memory_;
  std::shared_ptr<net::ClientAccount> account_;
  std::shared_ptr<service::WatchSet> watch_;  // Null until the waiter has a predecessor.
  bool is_watching_ = false;
  SharedBytes value_;  // Released once it has been submitted, since the wait can be long.
  DoneCallback done_;
  Revision put_revision_;  // The revision at which this Waiter wrote the key.
  // True if giving up must delete the key. False while a key from an earlier call may hold the
  // lock.
  bool must_withdraw_ = false;
};

const std::string& value_of(const pb::CampaignRequest& request) { return request.value(); }

std::string value_of(const pb::LockRequest& /*request*/) { return ""; }

void write_owner_key(pb::LockResponse& response, const Waiter& waiter) {
  response.set_key(waiter.key);
}

void write_owner_key(pb::CampaignResponse& response, const Waiter& waiter) {
  pb::LeaderKey& leader = *response.mutable_leader();
  leader.set_name(waiter.name);
  leader.set_key(waiter.key);
  leader.set_rev(static_cast<std::int64_t>(waiter.create_revision.value));
  leader.set_lease(static_cast<std::int64_t>(waiter.lease.value));
}

// Serves Lock and Campaign. Canceling the call destroys the Waiter, which deletes the waiting key.
template <class Request, class Response>
class AcquireHandler final : public UnaryHandler<Request, Response> {
  void on_request(const Request& request) override {
    this->pause_requests();  // The method has one request.
    // The transport does not count long-lived calls as requests, but this one begins with a write.
    const std::size_t name_bytes = names_per_write * request.name().size();
    std::shared_ptr<const void> charges =
        this->try_charge_request(name_bytes + value_of(request).size());
    SharedCharge memory = try_reserve_memory(this->account(), name_bytes);
    if (charges == nullptr || memory == nullptr) {
      return this->respond(std::unexpected(to_grpc_status(kv::Error{kv::ErrorCode::busy, ""})));
    }
    waiter_ = std::make_shared<Waiter>(
        this->context().shared_from_this(),
        this->account(),
        request.name(),
        value_of(request),
        LeaseId{static_cast<std::uint64_t>(request.lease())},
        this->if_alive([this](const WaitResult& outcome) { on_wait_over(outcome); }));
    waiter_->start(std::move(charges), std::move(memory));
  }

  void on_wait_over(const WaitResult& outcome) {
    if (!outcome) {
      return this->respond(std::unexpected(outcome.error()));
    }
    const replica::ClientResponse& result = *outcome;
    Response response;
    this->context().write_header(*response.mutable_header(),
                                 result,
                                 std::get<kv::RangeResponse>(result.body).current_revision);
    write_owner_key(response, *waiter_);
    this->respond(std::move(response));
  }

  std::shared_ptr<Waiter> waiter_;
};

// Executes `operation` only if the leader key of `request` still exists with its create revision.
template <class ProtoRequest, class ProtoResponse>
void submit_if_leader(ServiceContext& context,
                      const ProtoRequest& request,
                      kv::Operation operation,
                      const Responder<ProtoResponse>& respond) {
  if (!request.has_leader()) {
    return respond(std::unexpected(
        grpc::Status{grpc::StatusCode::unknown, R"("leader" field must be provided)"}));
  }
  const pb::LeaderKey& leader = request.leader();
  kv::Txn txn;
  txn.comparisons.push_back(
      create_revision_equals(leader.key(), static_cast<std::uint64_t>(leader.rev())));
  txn.then_ops.push_back(std::move(operation));
  submit_txn(context,
             std::move(txn),
             respond,
             [respond](ProtoResponse response, const kv::TxnResponse& txn_response) {
               if (!txn_response.result.succeeded) {
                 return respond(std::unexpected(
                     grpc::Status{grpc::StatusCode::unknown, "election: not leader"}));
               }
               respond(std::move(response));
             });
}

// Alternates between reading the candidates and watching them for a change. After it has sent a
// leader, it continues only when the client has received that response.
class ObserveHandler final : public StreamHandler<pb::LeaderRequest, pb::LeaderResponse> {
  void on_request(const pb::LeaderRequest& request) override {
    if (!candidates_) {  // The method has one request; any others are ignored.
      name_memory_ = try_reserve_memory(account(), names_per_read * request.name().size());
      if (name_memory_ == nullptr) {
        return finish(to_grpc_status(kv::Error{kv::ErrorCode::busy, ""}));
      }
      candidates_ = waiter_range(request.name());
      read_candidates();
    }
  }

  void on_requests_done() override {
    if (!candidates_) {
      finish({grpc::StatusCode::invalid_argument, "the request has no message"});
    }
  }

  void on_writable() override {
    if (watch_ != nullptr) {
      watch_->run();
    }
  }

  // After a compaction the current candidates are read; any other failure ends the stream.
  void on_failure(const kv::Response& body) {
    if (is_compacted(body)) {
      read_candidates();
    } else {
      finish(to_grpc_status(body));
    }
  }

  // Reads the candidates as of `revision`, so that no leader and no proclaimed value is skipped.
  // This member has that revision, since its watch reported it. With 0 the current ones are read.
  void read_candidates(Revision revision = {}) {
    const kv::ReadConsistency consistency =
        revision == Revision{} ? kv::ReadConsistency::linearizable : kv::ReadConsistency::local;
    is_watching_ = false;
    read_leader(context(),
                {.range = *candidates_, .revision = revision, .consistency = consistency},
                if_alive([this](const Contenders& candidates) { on_candidates(candidates); }));
  }

  void on_candidates(const Contenders& candidates) {
    const replica::ClientResponse& result = candidates.result;
    if (candidates.range() == nullptr) {
      return on_failure(result.body);
    }
    const kv::RangeResponse& range = *candidates.range();
    if (watch_ == nullptr) {
      watch_ = context().make_watch_set(account(), while_alive([this] { return check_change(); }));
    }
    const auto replaced = watch_->try_replace(
        only_watch, {.range = *candidates_, .start_revision = range.revision.next()}, result);
    if (!replaced) {
      return on_failure(replaced.error());
    }
    is_watching_ = true;
    const std::optional<kv::KeyValue>& leader = candidates.oldest;
    if (leader && leader->versioned.mod_revision != sent_revision_) {
      sent_revision_ = leader->versioned.mod_revision;
      send_leader(*leader, result, range.revision);
    }
    watch_->run();
  }

  void send_leader(const kv::KeyValue& leader,
                   const replica::ClientResponse& result,
                   Revision revision) {
    const service::EncodedEventId id{.revision = leader.versioned.mod_revision,
                                     .encoding = event_encoding(wire_format()),
                                     .key = leader.key};
    SharedResponse response(leader_field, wire_format());
    response.add(context().watch_feed()->encoded_events().get(id, account().budget(), [&] {
      pb::KeyValue message;
      write_key_value(message, leader);
      return encode_field(leader_field, wire_format(), message);
    }));
    pb::LeaderResponse head;
    context().write_header(*head.mutable_header(), result, revision);
    send_parts(response.finish(head));
  }

  // The step function of watch_. Returns true if the candidates have changed.
  bool check_change() {
    const std::optional<service::WatchOutput> output =
        is_watching_ && is_writable() ? watch_->next() : std::nullopt;
    if (output) {
      if (output->error) {
        on_failure(*output->error);
      } else {
        on_change(*output->events.front());
      }
    }
    return output.has_value();
  }

  void on_change(const kv::WatchEvent& change) {
    if (!context().disturbs_watches()) {
      return read_candidates(change.revision);
    }
    is_watching_ = false;
    context().ask_fault(StreamEvent{change.key.str(), change.revision},
                        if_alive([this, revision = change.revision](Verdict verdict) {
                          if (verdict == Verdict::break_stream) {
                            watch_->trace_failure(broken_stream_error().message);
                            return finish(broken_stream_error());
                          }
                          read_candidates(revision);
                        }));
  }

  SharedCharge name_memory_;
  std::optional<kv::KeyRange> candidates_;    // The keys of the election; empty before the request.
  std::shared_ptr<service::WatchSet> watch_;  // Null until the candidates have been read.
  bool is_watching_ = false;                  // False while the candidates are being read.
  Revision sent_revision_;  // The mod revision of the leader key that was sent last.
};

}  // namespace

std::shared_ptr<Handler> make_lock_handler() {
  return std::make_shared<AcquireHandler<pb::LockRequest, pb::LockResponse>>();
}

void handle_unlock(ServiceContext& context,
                   const pb::UnlockRequest& request,
                   const Responder<pb::UnlockResponse>& respond) {
  submit_txn(context, kv::DeleteRangeOp{.range = kv::single_key_range(request.key())}, respond);
}

std::shared_ptr<Handler> make_campaign_handler() {
  return std::make_shared<AcquireHandler<pb::CampaignRequest, pb::CampaignResponse>>();
}

void handle_proclaim(ServiceContext& context,
                     const pb::ProclaimRequest& request,
                     const Responder<pb::ProclaimResponse>& respond) {
  submit_if_leader(
      context,
      request,
      kv::UpdateOp{.key = request.leader().key(), .value = request.value(), .lease = {}},
      respond);
}

void handle_leader(ServiceContext& context,
                   const pb::LeaderRequest& request,
                   const Responder<pb::LeaderResponse>& respond) {
  read_leader(context,
              {.range = waiter_range(request.name())},
              [self = context.shared_from_this(), respond](const Contenders& candidates) {
                if (candidates.range() == nullptr) {
                  return respond(std::unexpected(to_grpc_status(candidates.result.body)));
                }
                if (!candidates.oldest) {
                  return respond(std::unexpected(
                      grpc::Status{grpc::StatusCode::unknown, "election: no leader"}));
                }
                pb::LeaderResponse response;
                self->write_header(
                    *response.mutable_header(), candidates.result, candidates.range()->revision);
                write_key_value(*response.mutable_kv(), *candidates.oldest);
                respond(std::move(response));
              });
}

void handle_resign(ServiceContext& context,
                   const pb::ResignRequest& request,
                   const Responder<pb::ResignResponse>& respond) {
  submit_if_leader(context,
                   request,
                   kv::DeleteRangeOp{.range = kv::single_key_range(request.leader().key())},
                   respond);
}

std::shared_ptr<Handler> make_observe_handler() { return std::make_shared<ObserveHandler>(); }

}  // namespace graftd::etcd
