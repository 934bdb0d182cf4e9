#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

// Converts etcd's put, delete and transaction requests to store operations, and their results back
// to etcd responses. The prev_kv option becomes a read before the write, so one etcd operation can
// be two store operations.

namespace graftd::etcd {

// The maximum number of comparisons, or of operations in one branch, of a transaction. This is the
// default of etcd's --max-txn-ops.
constexpr int txn_ops_max = 128;

// The status with which an invalid request is rejected, or nullopt if the request is valid.
using ValidationError = std::optional<grpc::Status>;
// Validates a put and appends its store operations to `out`: a read of the key if prev_kv is set,
// then the write. Returns the error, or nullopt on success. `options` supplies the size limits.
ValidationError add_operation(std::vector<kv::Operation>& out,
                              const etcdserverpb::PutRequest& request,
                              const Options& options);
// Validates a delete and appends its store operations to `out`: a read of the range if prev_kv is
// set, then the delete. Returns an error if the key is empty or too long, otherwise nullopt.
ValidationError add_operation(std::vector<kv::Operation>& out,
                              const etcdserverpb::DeleteRangeRequest& request,
                              const Options& options);
// Validates an etcd transaction, including nested ones, and converts it into `out`. Returns nullopt
// on success, or the first error, after which `out` is incomplete. `depth` is the nesting level;
// callers leave it at 0.
ValidationError convert_txn(kv::Txn& out,
                            const etcdserverpb::TxnRequest& request,
                            const Options& options,
                            int depth = 0);

// Iterates once over the operation results of a transaction, in order, and records whether any read
// was truncated. The TxnResult must outlive the cursor.
class ResultCursor {
 public:
  // Creates a cursor at the first operation result of `txn_result`, which must outlive the cursor.
  explicit ResultCursor(const kv::TxnResult& txn_result) : txn_result_(txn_result) {}

  // Returns the next result and advances. Requires: there is one, and its type is `Result`.
  template <class Result>
  const Result& next() {
    return std::get<Result>(txn_result_.results.at(next_++));
  }

  // Returns the next result, which must be that of a range read, and advances. `limit` is the
  // number of keys that the client asked for, or 0 for all. If the store's size limit truncated the
  // result to fewer keys, is_complete() becomes false.
  const kv::RangeResult& next_range(std::uint64_t limit = 0);

  // Advances past the next result without reading it.
  void skip() { ++next_; }

  // Makes is_complete() return false, for example because a read in a nested transaction was
  // truncated.
  void mark_truncated() { is_complete_ = false; }

  // Returns false if a read seen so far was truncated because it exceeded the store's size limit.
  bool is_complete() const { return is_complete_; }

 private:
  const kv::TxnResult& txn_result_;
  std::size_t next_ = 0;
  bool is_complete_ = true;
};

// Fills in `out`, except for its header, for the put `request`: sets the previous key-value pair if
// prev_kv was requested. Advances `results` past the results of the put's store operations.
void write_result(etcdserverpb::PutResponse& out,
                  const etcdserverpb::PutRequest& request,
                  ResultCursor& results);
// Fills in `out`, except for its header, for the delete `request`: sets the number of deleted keys,
// and their previous values if prev_kv was requested. Advances `results` past the results of the
// delete's store operations.
void write_result(etcdserverpb::DeleteRangeResponse& out,
                  const etcdserverpb::DeleteRangeRequest& request,
                  ResultCursor& results);
// Writes the responses of the executed branch of `request` to `out`, but not the top-level header.
// `revision` is the store's revision after the transaction. Returns false if a read exceeded the
// store's size limit, so that `out` is incomplete.
bool write_result(etcdserverpb::TxnResponse& out,
                  const etcdserverpb::TxnRequest& request,
                  const kv::TxnResult& txn_result,
                  Revision revision);

}  // namespace graftd::etcd
