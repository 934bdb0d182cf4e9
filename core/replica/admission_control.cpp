#include "core/replica/admission_control.hpp"

#include "core/kv/range_set.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>

namespace graftd::replica {

namespace {

// A lease shorter than a few heartbeats would expire at every leader change.
constexpr Duration lease_ttl_min = std::chrono::seconds(1);
constexpr Duration lease_ttl_max = std::chrono::seconds(9'000'000'000);  // As in etcd.

std::string format_limit_error(std::string_view quantity,
                               std::uint64_t value,
                               std::uint64_t limit) {
  return std::string(quantity) + " is " + std::to_string(value) + ", the limit is " +
         std::to_string(limit);
}

// Checks that a transaction puts no key twice, and puts no key that it also deletes. A watch can
// report only one change per key and revision.
class WriteSet {
 public:
  // Adds the operations, including nested ones. Returns the first conflict, or nullopt.
  std::optional<std::string> add(const std::vector<kv::Operation>& operations) {
    for (const kv::Operation& operation : operations) {
      if (const auto* del = std::get_if<kv::DeleteRangeOp>(&operation)) {
        deleted_ranges_.add(del->range);
      }
    }
    std::optional<std::string> error;
    for (auto it = operations.begin(); it != operations.end() && !error; ++it) {
      if (const auto* nested = std::get_if<kv::NestedTxn>(&*it)) {
        error = add(nested->nested.front());
      }
    }
    for (auto it = operations.begin(); it != operations.end() && !error; ++it) {
      if (const std::string* key = kv::key_written_by(*it)) {
        error = check_put(*key);
        put_keys_.insert(*key);
      }
    }
    return error;
  }

 private:
  // Only one branch of a transaction runs, so both branches may write the same key.
  std::optional<std::string> add(const kv::Txn& nested) {
    std::array<WriteSet, 2> branches;
    std::optional<std::string> error = branches[0].add(nested.then_ops);
    error = error ? error : branches[1].add(nested.else_ops);
    for (const WriteSet& branch : branches) {
      for (auto key = branch.put_keys_.begin(); key != branch.put_keys_.end() && !error; ++key) {
        error = check_put(*key);
      }
    }
    for (const WriteSet& branch : branches) {
      put_keys_.insert(branch.put_keys_.begin(), branch.put_keys_.end());
      deleted_ranges_.add(branch.deleted_ranges_);
    }
    return error;
  }

  std::optional<std::string> check_put(std::string_view key) const {
    if (put_keys_.contains(key)) {
      return "the transaction puts \"" + std::string(key) + "\" twice";
    }
    return deleted_ranges_.contains(key)
               ? std::optional("the transaction both puts and deletes \"" + std::string(key) + "\"")
               : std::nullopt;
  }

  std::set<std::string_view> put_keys_;
  kv::RangeSet deleted_ranges_;
};

// Returns the number of comparisons and operations in both branches, including nested transactions.
std::size_t count_operations(const kv::Txn& txn) {
  std::size_t count = txn.comparisons.size() + txn.then_ops.size() + txn.else_ops.size();
  for (const std::vector<kv::Operation>* operations : {&txn.then_ops, &txn.else_ops}) {
    for (const kv::Operation& operation : *operations) {
      const auto* nested = std::get_if<kv::NestedTxn>(&operation);
      count += nested != nullptr ? count_operations(nested->nested.front()) : 0;
    }
  }
  return count;
}

}  // namespace

std::optional<kv::Error> AdmissionControl::check(const kv::Request& request,
                                                 const Load& load) const {
  const auto* watch = std::get_if<kv::WatchRequest>(&request);
  if (watch != nullptr && watch->is_continuation) {
    return std::nullopt;
  }
  if (load.requests >= options_.pending_requests_max ||
      load.bytes + kv::approximate_bytes(request) > options_.pending_bytes_max) {
    return kv::Error{kv::ErrorCode::busy,
                     "too many pending requests on this server; try again later"};
  }
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) {
    if (put->pairs.size() > options_.txn_ops_max) {
      return kv::Error{
          kv::ErrorCode::bad_request,
          format_limit_error("the number of pairs", put->pairs.size(), options_.txn_ops_max)};
    }
    for (const kv::PutOp& op : put->pairs) {
      if (std::optional<kv::Error> error = check_put_op(op)) {
        return error;
      }
    }
  }
  if (const auto* txn = std::get_if<kv::TxnRequest>(&request)) {
    return check_txn(txn->txn);
  }
  return std::nullopt;
}

std::optional<kv::Error> AdmissionControl::check_put_op(const kv::PutOp& op) const {
  if (op.key.size() > options_.key_bytes_max) {
    return kv::Error{
        kv::ErrorCode::bad_request,
        format_limit_error("the key size in bytes", op.key.size(), options_.key_bytes_max)};
  }
  if (op.value.size() > options_.value_bytes_max) {
    return kv::Error{
        kv::ErrorCode::bad_request,
        format_limit_error("the value size in bytes", op.value.size(), options_.value_bytes_max)};
  }
  return std::nullopt;
}

std::optional<kv::Error> AdmissionControl::check_txn(const kv::Txn& txn) const {
  if (const std::size_t count = count_operations(txn); count > options_.txn_ops_max) {
    return kv::Error{kv::ErrorCode::bad_request,
                     format_limit_error(
                         "the number of comparisons and operations", count, options_.txn_ops_max)};
  }
  for (const std::vector<kv::Operation>* operations : {&txn.then_ops, &txn.else_ops}) {
    if (std::optional<kv::Error> error = check_operations(*operations)) {
      return error;
    }
    if (std::optional<std::string> error = WriteSet().add(*operations)) {
      return kv::Error{kv::ErrorCode::duplicate_key, *std::move(error)};
    }
  }
  return std::nullopt;
}

std::optional<kv::Error> AdmissionControl::check_operations(
    const std::vector<kv::Operation>& operations) const {
  for (const kv::Operation& operation : operations) {
    if (std::optional<kv::Error> error = check_operation(operation)) {
      return error;
    }
  }
  return std::nullopt;
}

std::optional<kv::Error> AdmissionControl::check_operation(const kv::Operation& operation) const {
  if (const auto* op = std::get_if<kv::PutOp>(&operation)) {
    return check_put_op(*op);
  }
  if (const auto* update = std::get_if<kv::UpdateOp>(&operation)) {
    return check_put_op({.key = update->key, .value = update->value.value_or("")});
  }
  if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
    const std::optional<kv::Error> error = check_operations(nested->nested.front().then_ops);
    return error ? error : check_operations(nested->nested.front().else_ops);
  }
  const auto* grant = std::get_if<kv::GrantLeaseOp>(&operation);
  if (grant != nullptr && (grant->ttl < lease_ttl_min || grant->ttl > lease_ttl_max)) {
    return kv::Error{kv::ErrorCode::bad_request,
                     "the TTL of a lease must be from 1 s to 285 years"};
  }
  return std::nullopt;
}

}  // namespace graftd::replica
