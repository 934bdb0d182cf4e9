#include "net/etcd/leases.hpp"

#include "net/etcd/submit_txn.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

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

// Renews one lease at a time, and only while the client is reading the responses.
class KeepAliveHandler final
    : public StreamHandler<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse> {
  void on_request(const pb::LeaseKeepAliveRequest& request) override {
    pending_ = request.id();
    pause_requests();
    renew_next();
  }

  void on_requests_done() override { renew_next(); }

  void on_writable() override { renew_next(); }

  void renew_next() {
    if (!is_writable() || is_renewing_) {
      return;
    }
    if (!pending_) {
      if (is_half_closed()) {
        finish({});
      }
      return;
    }
    is_renewing_ = true;
    const std::int64_t id = *std::exchange(pending_, std::nullopt);
    context().submit(
        kv::KeepAliveRequest{to_lease_id(id)},
        if_alive([this, id](const replica::ClientResponse& result) { on_renewed(id, result); }));
    resume_requests();
  }

  // As in etcd, a TTL of 0 informs the client that the lease no longer exists.
  void on_renewed(std::int64_t id, const replica::ClientResponse& result) {
    is_renewing_ = false;
    const auto* renewed = std::get_if<kv::KeepAliveResponse>(&result.body);
    if (renewed == nullptr && !std::holds_alternative<kv::NotFound>(result.body)) {
      return finish(to_grpc_status(result.body));
    }
    pb::LeaseKeepAliveResponse response;
    context().write_header(*response.mutable_header(), result);
    response.set_id(id);
    response.set_ttl(renewed != nullptr ? to_seconds(renewed->ttl) : 0);
    send(response);
  }

  std::optional<std::int64_t> pending_;  // The next lease to renew. Requests pause while it is set.
  bool is_renewing_ = false;
};

}  // namespace

void handle_lease_grant(ServiceContext& context,
                        const pb::LeaseGrantRequest& request,
                        const Responder<pb::LeaseGrantResponse>& respond) {
  if (request.ttl() > ttl_seconds_max) {
    return respond(etcd_error(grpc::StatusCode::out_of_range, "too large lease TTL"));
  }
  const std::chrono::seconds ttl(std::max(request.ttl(), ttl_seconds_min));
  kv::TxnRequest txn_request;
  txn_request.txn.then_ops.emplace_back(kv::GrantLeaseOp{to_lease_id(request.id()), ttl});
  context.submit(
      std::move(txn_request),
      [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
        const auto* txn_response = std::get_if<kv::TxnResponse>(&result.body);
        const auto* error = std::get_if<kv::Error>(&result.body);
        if (error != nullptr && error->code == kv::ErrorCode::conflict) {
          return respond(etcd_error(grpc::StatusCode::failed_precondition, "lease already exists"));
        }
        if (txn_response == nullptr) {
          return respond(to_grpc_status(result.body));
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
  const auto send_response = [self = context.shared_from_this(),
                              id = request.id(),
                              include_keys = request.keys(),
                              respond](const replica::ClientResponse& result,
                                       const kv::LeasesResponse* leases) {
    pb::LeaseTimeToLiveResponse response;
    self->write_header(*response.mutable_header(), result);
    response.set_id(id);
    response.set_ttl(-1);
    if (leases != nullptr) {
      const kv::LeaseStatus& lease = leases->leases.front();
      response.set_ttl(std::max<std::int64_t>(to_seconds(lease.remaining), 0));
      response.set_grantedttl(to_seconds(lease.ttl));
      for (auto key = lease.keys.begin(); include_keys && key != lease.keys.end(); ++key) {
        response.add_keys(*key);
      }
    }
    respond(std::move(response));
  };
  // In a LeasesRequest, ID 0 selects all leases. Substitute a reserved ID that no lease can have.
  const LeaseId lease = request.id() == 0 ? kv::lease_granted_in_txn : to_lease_id(request.id());
  context.submit(kv::LeasesRequest{.lease = lease},
                 [send_response, respond](const replica::ClientResponse& result) {
                   const auto* leases = std::get_if<kv::LeasesResponse>(&result.body);
                   if (leases == nullptr && !std::holds_alternative<kv::NotFound>(result.body)) {
                     return respond(to_grpc_status(result.body));
                   }
                   send_response(result, leases);
                 });
}

void handle_lease_leases(ServiceContext& context,
                         const pb::LeaseLeasesRequest& /*request*/,
                         const Responder<pb::LeaseLeasesResponse>& respond) {
  context.submit(
      kv::LeasesRequest{},
      [self = context.shared_from_this(), respond](const replica::ClientResponse& result) {
        const auto* leases = std::get_if<kv::LeasesResponse>(&result.body);
        if (leases == nullptr) {
          return respond(to_grpc_status(result.body));
        }
        pb::LeaseLeasesResponse response;
        self->write_header(*response.mutable_header(), result);
        for (const kv::LeaseStatus& lease : leases->leases) {
          response.add_leases()->set_id(to_etcd_lease_id(lease.id));
        }
        respond(std::move(response));
      });
}

std::shared_ptr<Handler> make_keep_alive_handler() { return std::make_shared<KeepAliveHandler>(); }

}  // namespace graftd::etcd
