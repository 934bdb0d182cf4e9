#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

// What an operation of etcd is for the store, and what came of it. Where etcd tells what a key was,
// the store is asked to read it first: one operation may be two.

namespace graftd::etcd {

// More in one list, etcd refuses.
constexpr int txn_ops_max = 128;

// They append to `out`; nothing: there is no flaw.
using ValidationError = std::optional<grpc::Status>;
ValidationError add_operation(std::vector<kv::Operation>& out,
                              const etcdserverpb::PutRequest& request,
                              const Options& options);
ValidationError add_operation(std::vector<kv::Operation>& out,
                              const etcdserverpb::DeleteRangeRequest& request);
ValidationError convert_txn(kv::Txn& out,
                            const etcdserverpb::TxnRequest& request,
                            const Options& options,
                            int depth = 0);

// Results in their order, each taken once.
class ResultCursor {
 public:
  explicit ResultCursor(const kv::TxnResult& txn_result) : txn_result_(txn_result) {}

  template <class Result>
  const Result& next() {
    return std::get<Result>(txn_result_.results.at(next_++));
  }

  // Of a read that asked for so many keys at most; 0: for all.
  const kv::RangeResult& next_range(std::uint64_t limit = 0);

  void skip() { ++next_; }

  void mark_truncated() { is_complete_ = false; }

  // False: some of what was read is missing, because it is too large.
  bool is_complete() const { return is_complete_; }

 private:
  const kv::TxnResult& txn_result_;
  std::size_t next_ = 0;
  bool is_complete_ = true;
};

void write_result(etcdserverpb::PutResponse& out,
                  const etcdserverpb::PutRequest& request,
                  ResultCursor& results);
void write_result(etcdserverpb::DeleteRangeResponse& out,
                  const etcdserverpb::DeleteRangeRequest& request,
                  ResultCursor& results);
// `revision`: of the store after it. False: what it read is too large to be told whole.
bool write_result(etcdserverpb::TxnResponse& out,
                  const etcdserverpb::TxnRequest& request,
                  const kv::TxnResult& txn_result,
                  Revision revision);

}  // namespace graftd::etcd
