#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd::etcd {

void handle_lease_grant(ServiceContext& context,
                        const etcdserverpb::LeaseGrantRequest& request,
                        const Responder<etcdserverpb::LeaseGrantResponse>& respond);
void handle_lease_revoke(ServiceContext& context,
                         const etcdserverpb::LeaseRevokeRequest& request,
                         const Responder<etcdserverpb::LeaseRevokeResponse>& respond);
void handle_lease_time_to_live(ServiceContext& context,
                               const etcdserverpb::LeaseTimeToLiveRequest& request,
                               const Responder<etcdserverpb::LeaseTimeToLiveResponse>& respond);
void handle_lease_leases(ServiceContext& context,
                         const etcdserverpb::LeaseLeasesRequest& request,
                         const Responder<etcdserverpb::LeaseLeasesResponse>& respond);

// Creates a handler for LeaseKeepAlive, which renews a lease and responds once per request.
std::shared_ptr<Handler> make_keep_alive_handler();

}  // namespace graftd::etcd
