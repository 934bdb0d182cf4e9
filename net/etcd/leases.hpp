#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

// etcd's Lease service.

namespace graftd::etcd {

// Handles Lease.LeaseGrant: creates a lease with the requested ID, or with a random ID if that is
// 0. A TTL below 2 seconds is raised to 2. Fails if the lease exists or the TTL exceeds etcd's
// maximum.
void handle_lease_grant(ServiceContext& context,
                        const etcdserverpb::LeaseGrantRequest& request,
                        const Responder<etcdserverpb::LeaseGrantResponse>& respond);
// Handles Lease.LeaseRevoke: revokes a lease and deletes the keys attached to it. Fails with
// NOT_FOUND if the lease does not exist.
void handle_lease_revoke(ServiceContext& context,
                         const etcdserverpb::LeaseRevokeRequest& request,
                         const Responder<etcdserverpb::LeaseRevokeResponse>& respond);
// Handles Lease.LeaseTimeToLive: responds with the remaining and the granted TTL of a lease in
// seconds, and with its keys if requested. As in etcd, an unknown lease is not an error but has a
// TTL of -1.
void handle_lease_time_to_live(ServiceContext& context,
                               const etcdserverpb::LeaseTimeToLiveRequest& request,
                               const Responder<etcdserverpb::LeaseTimeToLiveResponse>& respond);
// Handles Lease.LeaseLeases: responds with the IDs of all leases.
void handle_lease_leases(ServiceContext& context,
                         const etcdserverpb::LeaseLeasesRequest& request,
                         const Responder<etcdserverpb::LeaseLeasesResponse>& respond);

// Creates a handler for LeaseKeepAlive, which renews leases in batches and responds once per
// request, in order. A lease that the client may not use ends the stream after the earlier
// responses.
std::shared_ptr<Handler> make_keep_alive_handler();

}  // namespace graftd::etcd
