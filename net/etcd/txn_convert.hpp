#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"
#include "net/etcd/response_encoder.hpp"

#include <expected>
#include <span>
#include <vector>

// Converts etcd's put, delete and transaction requests to store operations, and their results back
// to etcd responses. The prev_kv option becomes a read before the write, so one etcd operation can
// be two store operations.

namespace graftd::etcd {

// Validates a put and appends its store operations to `out`: a read of the key if prev_kv is set,
// then the write.
std::expected<void, grpc::Status> append_operation(std::vector<kv::Operation>& out,
                                                   const etcdserverpb::PutRequest& request);
// Validates a delete and appends its store operations to `out`: a read of the range if prev_kv is
// set, then the delete. Fails if the key is empty.
std::expected<void, grpc::Status> append_operation(std::vector<kv::Operation>& out,
                                                   const etcdserverpb::DeleteRangeRequest& request);
// Validates an etcd transaction, including nested ones, and returns the store's form of it, or the
// first error. As in etcd, a nested transaction may have `ops_max` minus the longest list of the
// enclosing one. `depth` is the number of enclosing transactions.
std::expected<kv::Txn, grpc::Status> to_store_txn(const etcdserverpb::TxnRequest& request,
                                                  int ops_max,
                                                  int depth = 0);

// Returns true if `request` has a range, and all its operations are serializable ranges or nested
// transactions of such ranges.
bool is_serializable(const etcdserverpb::TxnRequest& request);

// Adds the fields of a DeleteRangeResponse that follow its header. `results` are those of the
// operations that append_operation() made from `request`.
void add_result_fields(ResponseEncoder& out,
                       const etcdserverpb::DeleteRangeRequest& request,
                       std::span<const kv::OperationResult> results);
// Adds the fields of a TxnResponse that follow its header. `revision` is the store's revision after
// the transaction.
void add_result_fields(ResponseEncoder& out,
                       const etcdserverpb::TxnRequest& request,
                       const kv::TxnResult& txn_result,
                       Revision revision);

}  // namespace graftd::etcd
