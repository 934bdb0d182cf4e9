#include "net/etcd/leases.hpp"

#include "net/etcd/submit_txn.hpp"
#include "net/service/lease_pages.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// etcd's minimum lease TTL (with its default election timeout) and its maximum.
constexpr std::int64_t ttl_seconds_min = 2;
constexpr std::int64_t ttl_seconds_max = 9'000'000'000;

std::int64_t to_seconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

LeaseId to_lease_id(std::int64_t id) { return {static_cast<std::uint64_t>(id)}; }

std::int64_t to_etcd_lease_id(LeaseId lease) { return static_cast<std::int64_t>(lease.value); }

// Returns the remaining times and the IDs in the order in which etcd lists leases.
std::vector<std::pair<Duration, LeaseId>> sort_by_expiry(
    const std::vector<kv::LeaseStatus>& leases) {
  std::vector<std::pair<Duration, LeaseId>> sorted;
  sorted.reserve(leases.size());
  for (const kv::LeaseStatus& lease : leases) {
    sorted.emplace_back(lease.remaining, lease.id);
  }
  std::ranges::sort(sorted);
  return sorted;
}

void read_leases(ServiceContext& context,
                 kv::LeasesRequest request,
                 ServiceContext::ResponseCallback done) {
  service::read_lease_pages(context.auth_context(),
                            std::move(request),
                            context.request_timeout(),
                            context.origin(auth::RequestPurpose::ordinary),
                            std::move(done));
}

// Renews leases in batches. The keep-alives that arrive while one batch is in progress form the
// next one, which is submitted when the client has been sent all responses so far. A stream thus
// has at most one request in the replica, and none while the client is not reading.
class KeepAliveHandler final
    : public StreamHandler<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse> {
  // Room for the batch in progress and the next one. Beyond that, flow control slows the client.
  static constexpr std::size_t waiting_max = 2 * kv::KeepAliveRequest::leases_max;

  void on_request(const pb::LeaseKeepAliveRequest& request) override {
    const LeaseId lease = to_lease_id(request.id());
    if (waiting_.size() + held_ + 1 >= waiting_max) {
      pause_requests();
    }
    if (!context().disturbs_leases()) {
      return enqueue(lease);
    }
    // The stream's other leases are renewed while an injected fault holds this one.
    ++held_;
    context().ask_fault(KeepAlive{lease}, if_alive([this, lease](Verdict /*verdict*/) {
                          --held_;
                          enqueue(lease);
                        }));
  }

  void enqueue(LeaseId lease) {
    waiting_.push_back(lease);
    update_charge();
    advance();
  }

  void on_requests_done() override { advance(); }

  void on_writable() override { advance(); }

  bool is_endless() const override { return !is_half_closed(); }

  // The transport may release this handler when it gets output, so that always comes last.
  void advance() {
    if (!is_writable() || is_renewing_) {
      return;
    }
    if (!renewed_.empty()) {
      send_next();
    } else if (!waiting_.empty()) {
      submit_batch();
    } else if (is_half_closed() && held_ == 0) {
      finish({});
    }
  }

  void submit_batch() {
    is_renewing_ = true;
    const auto count =
        static_cast<std::ptrdiff_t>(std::min(waiting_.size(), kv::KeepAliveRequest::leases_max));
    context().submit(
        kv::KeepAliveRequest{std::vector(waiting_.begin(), waiting_.begin() + count)},
        if_alive([this](const replica::ClientResponse& result) { on_renewed(result); }));
  }

  // The response ends before a lease that the client may not use. That lease then begins the next
  // batch, whose error ends the stream after all earlier responses.
  void on_renewed(const replica::ClientResponse& result) {
    const auto* response = std::get_if<kv::KeepAliveResponse>(&result.body);
    if (response == nullptr || response->renewals.size() > waiting_.size()) {
      return finish(to_grpc_status(result.body));
    }
    is_renewing_ = false;
    context().write_header(*message_.mutable_header(), result);
    renewed_.assign(response->renewals.rbegin(), response->renewals.rend());
    waiting_ = std::vector(waiting_.begin() + std::ssize(renewed_), waiting_.end());
    update_charge();
    resume_requests();
    advance();
  }

  // As in etcd, a TTL of 0 informs the client that the lease no longer exists.
  void send_next() {
    message_.set_id(to_etcd_lease_id(renewed_.back().lease));
    message_.set_ttl(to_seconds(renewed_.back().ttl));
    if (renewed_.back().ttl == Duration::zero()) {
      context().auth_context()->meter().on_error({"NotFound", "the renewed lease does not exist"});
    }
    renewed_.pop_back();
    if (renewed_.empty()) {
      renewed_.shrink_to_fit();
      update_charge();
    }
    send(message_);
  }

  void update_charge() {
    const std::size_t bytes =
        waiting_.capacity() * sizeof(LeaseId) + renewed_.capacity() * sizeof(kv::LeaseRenewal);
    if (memory_) {
      memory_.resize(bytes);
    } else {
      memory_ = account().charge(net::Resource::memory, bytes);
    }
  }

  std::vector<LeaseId> waiting_;  // In order of arrival, beginning with the batch in progress.
  std::size_t held_ = 0;          // The keep-alives that have yet to pass the FaultGate.
  bool is_renewing_ = false;
  std::vector<kv::LeaseRenewal>
      renewed_;                         // The unsent results of the last batch, in reverse order.
  pb::LeaseKeepAliveResponse message_;  // Has the header of the last batch.
  net::Charge memory_;
};

}  // namespace

void handle_lease_grant(ServiceContext& context,
                        const pb::LeaseGrantRequest& request,
                        const Responder<pb::LeaseGrantResponse>& respond) {
  if (request.ttl() > ttl_seconds_max) {
    return respond(
        std::unexpected(etcd_error(grpc::StatusCode::out_of_range, "too large lease TTL")));
  }
  // As in etcd, a lease outlasts an election.
  const std::chrono::seconds ttl =
      std::max(std::chrono::seconds(std::max(request.ttl(), ttl_seconds_min)),
               std::chrono::ceil<std::chrono::seconds>(context.options().election_timeout * 3 / 2));
  kv::TxnRequest txn_request;
  txn_request.txn.then_ops.emplace_back(kv::GrantLeaseOp{to_lease_id(request.id()), ttl});
  context.submit(
      std::move(txn_request),
      [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
        const auto* txn_response = std::get_if<kv::TxnResponse>(&result.body);
        const auto* error = std::get_if<kv::Error>(&result.body);
        if (error != nullptr && error->code == kv::ErrorCode::conflict) {
          return respond(std::unexpected(
              etcd_error(grpc::StatusCode::failed_precondition, "lease already exists")));
        }
        if (txn_response == nullptr) {
          return respond(std::unexpected(to_grpc_status(result.body)));
        }
        const auto& granted = std::get<kv::GrantLeaseResult>(txn_response->result.results.front());
        pb::LeaseGrantResponse response;
        self->write_header(*response.mutable_header(), result, txn_response->revision);
        response.set_id(to_etcd_lease_id(granted.id));
        response.set_ttl(to_seconds(granted.ttl));
        respond(std::move(response));
      });
}

void handle_lease_revoke(ServiceContext& context,
                         const pb::LeaseRevokeRequest& request,
                         const Responder<pb::LeaseRevokeResponse>& respond) {
  submit_txn(context, kv::RevokeLeaseOp{to_lease_id(request.id())}, respond);
}

void handle_lease_time_to_live(ServiceContext& context,
                               const pb::LeaseTimeToLiveRequest& request,
                               const Responder<pb::LeaseTimeToLiveResponse>& respond) {
  const auto send_response = [self = context.shared_from_this(), id = request.id(), respond](
                                 const replica::ClientResponse& result,
                                 const kv::LeasesResponse* leases) {
    pb::LeaseTimeToLiveResponse response;
    self->write_header(*response.mutable_header(), result);
    response.set_id(id);
    response.set_ttl(-1);
    if (id != 0 && leases != nullptr && !leases->leases.empty()) {
      const kv::LeaseStatus& lease = leases->leases.front();
      response.set_ttl(std::max<std::int64_t>(to_seconds(lease.remaining), 0));
      response.set_grantedttl(to_seconds(lease.ttl));
      for (const std::string& key : lease.keys) {
        response.add_keys(key);
      }
    }
    respond(std::move(response));
  };
  // In a LeasesRequest, ID 0 selects all leases. Another ID stands in, to obtain the header.
  const LeaseId lease = request.id() == 0 ? kv::lease_granted_in_txn : to_lease_id(request.id());
  read_leases(context,
              {.lease = lease, .with_keys = request.keys()},
              [send_response, respond](const replica::ClientResponse& result) {
                const auto* leases = std::get_if<kv::LeasesResponse>(&result.body);
                if (leases == nullptr && !std::holds_alternative<kv::NotFound>(result.body)) {
                  return respond(std::unexpected(to_grpc_status(result.body)));
                }
                send_response(result, leases);
              });
}

void handle_lease_leases(ServiceContext& context,
                         const pb::LeaseLeasesRequest& /*request*/,
                         const Responder<pb::LeaseLeasesResponse>& respond) {
  read_leases(context,
              {},
              [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
                const auto* leases = std::get_if<kv::LeasesResponse>(&result.body);
                if (leases == nullptr) {
                  return respond(std::unexpected(to_grpc_status(result.body)));
                }
                pb::LeaseLeasesResponse response;
                self->write_header(*response.mutable_header(), result);
                for (const auto& [remaining, id] : sort_by_expiry(leases->leases)) {
                  response.add_leases()->set_id(to_etcd_lease_id(id));
                }
                respond(std::move(response));
              });
}

std::shared_ptr<Handler> make_keep_alive_handler() { return std::make_shared<KeepAliveHandler>(); }

}  // namespace graftd::etcd
