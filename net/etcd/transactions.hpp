#pragma once

#include "net/etcd/handler.hpp"

// Writes in etcd's words. Each becomes a transaction.

namespace graftd {

void answer_put(EtcdStore& store,
                const etcdserverpb::PutRequest& asked,
                const EtcdReply<etcdserverpb::PutResponse>& reply);
void answer_delete(EtcdStore& store,
                   const etcdserverpb::DeleteRangeRequest& asked,
                   const EtcdReply<etcdserverpb::DeleteRangeResponse>& reply);
void answer_transaction(EtcdStore& store,
                        const etcdserverpb::TxnRequest& asked,
                        const EtcdReply<etcdserverpb::TxnResponse>& reply);
void answer_compaction(EtcdStore& store,
                       const etcdserverpb::CompactionRequest& asked,
                       const EtcdReply<etcdserverpb::CompactionResponse>& reply);

}  // namespace graftd
