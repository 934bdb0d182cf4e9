#pragma once

#include "net/etcd/handler.hpp"

#include <memory>

namespace graftd {

void answer_grant(EtcdStore& store,
                  const etcdserverpb::LeaseGrantRequest& asked,
                  const EtcdReply<etcdserverpb::LeaseGrantResponse>& reply);
void answer_revoke(EtcdStore& store,
                   const etcdserverpb::LeaseRevokeRequest& asked,
                   const EtcdReply<etcdserverpb::LeaseRevokeResponse>& reply);
void answer_time_to_live(EtcdStore& store,
                         const etcdserverpb::LeaseTimeToLiveRequest& asked,
                         const EtcdReply<etcdserverpb::LeaseTimeToLiveResponse>& reply);
void answer_leases(EtcdStore& store,
                   const etcdserverpb::LeaseLeasesRequest& asked,
                   const EtcdReply<etcdserverpb::LeaseLeasesResponse>& reply);

// Creates a handler for LeaseKeepAlive, which renews a lease and responds once per request.
std::shared_ptr<EtcdHandler> make_keep_alive_handler();

}  // namespace graftd
