#pragma once

#include "net/etcd/handler.hpp"

// Writes in etcd's words. Each becomes a transaction.

namespace graftd::etcd {

void handle_put(ServiceContext& context,
                const etcdserverpb::PutRequest& request,
                const Responder<etcdserverpb::PutResponse>& respond);
void handle_delete_range(ServiceContext& context,
                         const etcdserverpb::DeleteRangeRequest& request,
                         const Responder<etcdserverpb::DeleteRangeResponse>& respond);
void handle_txn(ServiceContext& context,
                const etcdserverpb::TxnRequest& request,
                const Responder<etcdserverpb::TxnResponse>& respond);
void handle_compact(ServiceContext& context,
                    const etcdserverpb::CompactionRequest& request,
                    const Responder<etcdserverpb::CompactionResponse>& respond);

}  // namespace graftd::etcd
