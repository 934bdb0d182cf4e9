#pragma once

#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/request.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::sim {

// What a store of keys has to be, told another way than the store does it: a whole copy of the keys
// for each revision that there was.
class KeyModel {
 public:
  using Keys = std::map<std::string, kv::VersionedValue>;

  struct ApplyResult {
    Revision revision;                        // after the entry
    std::optional<kv::TxnResult> txn_result;  // of a transaction
  };

  // The next entry of the log. `counts`: it is no repetition of a write in a session.
  ApplyResult apply(const Entry& entry, const kv::Command& command, bool is_applied = true);

  // Null for a revision that never was.
  const Keys* keys_at(Revision revision) const;

  kv::RangeResult range(const kv::RangeOp& op) const;

  // What happened in a range, from one revision up to another.
  std::vector<kv::WatchEvent> watch_events(const kv::WatchRequest& watch,
                                           Revision from,
                                           Revision next) const;

  // Those that nobody has ended.
  std::size_t lease_count() const { return leases_.size(); }

  // The entry that made this revision.
  Index index_of(Revision revision) const;

 private:
  struct RevisionState {
    Index index;
    Keys keys;
    std::vector<std::string> changed;  // in the order of the operations
  };

  using LeaseTtls = std::map<LeaseId, Duration>;

  // A transaction that is carried out.
  struct TxnContext {
    const Keys& before;
    Keys& keys;
    LeaseTtls& leases;
    Revision revision;
    Index index;
    LeaseId granted{};
    kv::TxnError error = kv::TxnError::none;
    std::vector<std::string> changed{};
  };

  static void put(Keys& keys, const kv::PutOp& pair, Revision revision);
  kv::TxnResult apply(const kv::Txn& txn, TxnContext& ctx) const;
  kv::OperationResult apply(const kv::Operation& operation, TxnContext& ctx) const;
  // Leases are given and ended in `leases`, as far as the transaction does that.
  kv::TxnResult apply_txn(Keys& keys,
                          LeaseTtls& leases,
                          const kv::Txn& txn,
                          Revision revision,
                          Index index,
                          std::vector<std::string>& changed) const;

  Revision current_revision_{1};
  Revision compacted_revision_;
  LeaseTtls leases_;
  std::map<Revision, RevisionState> states_;
};

// What a client asked and was told, in the order of all calls and returns.
struct CompletedOperation {
  const kv::Request* request = nullptr;
  const kv::Response* response = nullptr;
  std::uint64_t invoked_at = 0;
  std::uint64_t returned_at = 0;
};

// `log`: all committed entries; `told`: what the model says of each. Throws Broken.
void check_revisions(const std::vector<Entry>& log,
                     const KeyModel& model,
                     const std::vector<KeyModel::ApplyResult>& results,
                     const std::vector<CompletedOperation>& operations);

}  // namespace graftd::sim
