#pragma once

#include "core/kv/transaction.hpp"
#include "net/etcd/handler.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

// What an operation of etcd is for the store, and what came of it. Where etcd tells what a key was,
// the store is asked to read it first: one operation may be two.

namespace graftd {

// More in one list, etcd refuses.
constexpr int etcd_operations_max = 128;

// They append to `out`; nothing: there is no flaw.
using EtcdFlaw = std::optional<GrpcStatus>;
EtcdFlaw add_operation(std::vector<Operation>& out,
                       const etcdserverpb::PutRequest& asked,
                       const EtcdOptions& options);
EtcdFlaw add_operation(std::vector<Operation>& out, const etcdserverpb::DeleteRangeRequest& asked);
EtcdFlaw add_transaction(KeyTransaction& out,
                         const etcdserverpb::TxnRequest& asked,
                         const EtcdOptions& options,
                         int deep = 0);

// Results in their order, each taken once.
class EtcdResults {
 public:
  explicit EtcdResults(const Decision& decision) : decision_(decision) {}

  template <class Result>
  const Result& take() {
    return std::get<Result>(decision_.results.at(next_++));
  }

  // Of a read that asked for so many keys at most; 0: for all.
  const Listing& take_listing(std::uint64_t keys_max = 0);

  void skip() { ++next_; }

  void note_missing() { is_whole_ = false; }

  // False: some of what was read is missing, because it is too large.
  bool is_whole() const { return is_whole_; }

 private:
  const Decision& decision_;
  std::size_t next_ = 0;
  bool is_whole_ = true;
};

void write_result(etcdserverpb::PutResponse& out,
                  const etcdserverpb::PutRequest& asked,
                  EtcdResults& results);
void write_result(etcdserverpb::DeleteRangeResponse& out,
                  const etcdserverpb::DeleteRangeRequest& asked,
                  EtcdResults& results);
// `revision`: of the store after it. False: what it read is too large to be told whole.
bool write_result(etcdserverpb::TxnResponse& out,
                  const etcdserverpb::TxnRequest& asked,
                  const Decision& decision,
                  Revision revision);

}  // namespace graftd
