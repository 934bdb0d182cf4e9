#include "core/replica/requests/admission_control.hpp"

#include "core/kv/range_set.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace graftd::replica {

namespace {

// A lease shorter than a few heartbeats would expire at every leader change.
constexpr Duration lease_ttl_min = std::chrono::seconds(1);
constexpr Duration lease_ttl_max = std::chrono::seconds(9'000'000'000);  // As in etcd.

std::unexpected<kv::Error> limit_error(std::string_view quantity,
                                       std::uint64_t value,
                                       std::uint64_t limit,
                                       std::string_view advice) {
  return std::unexpected(kv::Error{kv::ErrorCode::bad_request,
                                   std::string(quantity) + " is " + std::to_string(value) +
                                       ", the limit is " + std::to_string(limit) + "; " +
                                       std::string(advice)});
}

std::string quote_key(std::string_view key) {
  constexpr std::size_t quoted_bytes_max = 1024;
  return '"' + std::string(key.substr(0, quoted_bytes_max)) +
         (key.size() > quoted_bytes_max ? "...\"" : "\"");
}

// Checks that a transaction puts no key twice, and puts no key that it also deletes. Like etcd, it
// overlooks a delete that has no upper bound.
class WriteSet {
 public:
  using Result = std::expected<void, std::string>;

  // Adds the operations, including nested ones. The error describes the first conflict.
  Result insert(const std::vector<kv::Operation>& operations) {
    for (const kv::Operation& operation : operations) {
      if (const auto* del = std::get_if<kv::DeleteRangeOp>(&operation); del && del->range.to) {
        deleted_ranges_.add(del->range);
      }
    }
    for (const kv::Operation& operation : operations) {
      if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
        if (Result inserted = insert(nested->nested.front()); !inserted) {
          return inserted;
        }
      }
    }
    for (const kv::Operation& operation : operations) {
      if (const std::string* key = kv::key_written_by(operation)) {
        if (Result valid = validate_put(*key); !valid) {
          return valid;
        }
        put_keys_.insert(*key);
      }
    }
    return {};
  }

 private:
  // Only one branch of a transaction runs, so both branches may write the same key.
  Result insert(const kv::Txn& nested) {
    std::array<WriteSet, 2> branches;
    Result result = branches[0].insert(nested.then_ops);
    if (result) {
      result = branches[1].insert(nested.else_ops);
    }
    for (const WriteSet& branch : branches) {
      if (result) {
        result = validate_puts(branch.put_keys_);
      }
    }
    // The smaller set is merged into the larger one, so deep nesting does not multiply the work.
    for (WriteSet& branch : branches) {
      if (branch.put_keys_.size() > put_keys_.size()) {
        std::swap(put_keys_, branch.put_keys_);
      }
      put_keys_.merge(branch.put_keys_);
      if (branch.deleted_ranges_.size() > deleted_ranges_.size()) {
        std::swap(deleted_ranges_, branch.deleted_ranges_);
      }
      deleted_ranges_.add(branch.deleted_ranges_);
    }
    return result;
  }

  // Looks up the elements of the smaller set in the larger one.
  Result validate_puts(const std::set<std::string_view>& keys) const {
    if (keys.size() <= put_keys_.size() + deleted_ranges_.size()) {
      for (const std::string_view key : keys) {
        if (Result valid = validate_put(key); !valid) {
          return valid;
        }
      }
      return {};
    }
    for (const std::string_view key : put_keys_) {
      if (keys.contains(key)) {
        return validate_put(key);
      }
    }
    const std::optional<std::string_view> deleted = deleted_ranges_.find_any(keys);
    return deleted ? validate_put(*deleted) : Result();
  }

  Result validate_put(std::string_view key) const {
    if (put_keys_.contains(key)) {
      return std::unexpected("the transaction puts " + quote_key(key) + " twice");
    }
    if (deleted_ranges_.contains(key)) {
      return std::unexpected("the transaction both puts and deletes " + quote_key(key));
    }
    return {};
  }

  std::set<std::string_view> put_keys_;
  kv::RangeSet deleted_ranges_;
};

}  // namespace

std::expected<void, kv::Error> AdmissionControl::admit(const kv::Request& request,
                                                       const Load& load) const {
  const auto* watch = std::get_if<kv::WatchRequest>(&request);
  if (watch != nullptr && watch->is_continuation) {
    return {};
  }
  if (load.requests >= options_.pending_requests_max ||
      load.bytes + kv::approximate_bytes(request) > options_.pending_bytes_max) {
    return std::unexpected(kv::Error{kv::ErrorCode::busy,
                                     "too many pending requests on this server; try again later"});
  }
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) {
    if (put->pairs.size() > options_.txn_ops_max) {
      return limit_error("the number of pairs",
                         put->pairs.size(),
                         options_.txn_ops_max,
                         options_.limit_settings.txn_ops_max.advice(options_.txn_ops_max));
    }
    for (const kv::PutOp& op : put->pairs) {
      if (auto valid = validate_size(op.key, op.value.size()); !valid) {
        return valid;
      }
    }
  }
  if (const auto* txn = std::get_if<kv::TxnRequest>(&request)) {
    return validate_txn(txn->txn);
  }
  if (const auto* set = std::get_if<kv::SetAuthRequest>(&request);
      set != nullptr && set->record.bytes.size() > request_bytes_ceiling) {
    return limit_error("the size of all users, roles and tokens in bytes",
                       set->record.bytes.size(),
                       request_bytes_ceiling,
                       "delete some of them");
  }
  return {};
}

std::expected<void, kv::Error> AdmissionControl::validate_size(std::string_view key,
                                                               std::size_t value_bytes) const {
  const std::size_t bytes = key.size() + value_bytes;
  if (bytes <= options_.request_bytes_max) {
    return {};
  }
  return limit_error("the size of the key and the value in bytes",
                     bytes,
                     options_.request_bytes_max,
                     options_.limit_settings.request_bytes_max.advice(options_.request_bytes_max));
}

std::expected<void, kv::Error> AdmissionControl::validate_txn(const kv::Txn& txn) const {
  const std::size_t own = txn.comparisons.size() + txn.then_ops.size() + txn.else_ops.size();
  if (own > options_.txn_ops_max) {
    return limit_error("the number of comparisons and operations",
                       own,
                       options_.txn_ops_max,
                       options_.limit_settings.txn_ops_max.advice(options_.txn_ops_max));
  }
  if (const std::size_t all = kv::count_operations(txn); all - own > options_.nested_ops_max) {
    return limit_error("the number of comparisons and operations in nested transactions",
                       all - own,
                       options_.nested_ops_max,
                       options_.limit_settings.nested_ops_max.advice(options_.nested_ops_max));
  }
  for (const std::vector<kv::Operation>* operations : {&txn.then_ops, &txn.else_ops}) {
    if (auto valid = validate_operations(*operations); !valid) {
      return valid;
    }
    if (auto inserted = WriteSet().insert(*operations); !inserted) {
      return std::unexpected(kv::Error{kv::ErrorCode::duplicate_key, std::move(inserted).error()});
    }
  }
  return {};
}

std::expected<void, kv::Error> AdmissionControl::validate_operations(
    const std::vector<kv::Operation>& operations) const {
  for (const kv::Operation& operation : operations) {
    if (auto valid = validate_operation(operation); !valid) {
      return valid;
    }
  }
  return {};
}

std::expected<void, kv::Error> AdmissionControl::validate_operation(
    const kv::Operation& operation) const {
  if (const auto* op = std::get_if<kv::PutOp>(&operation)) {
    return validate_size(op->key, op->value.size());
  }
  if (const auto* update = std::get_if<kv::UpdateOp>(&operation)) {
    return validate_size(update->key, update->value ? update->value->size() : 0);
  }
  if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
    const auto valid = validate_operations(nested->nested.front().then_ops);
    return valid ? validate_operations(nested->nested.front().else_ops) : valid;
  }
  const auto* grant = std::get_if<kv::GrantLeaseOp>(&operation);
  if (grant != nullptr && (grant->ttl < lease_ttl_min || grant->ttl > lease_ttl_max)) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::bad_request, "the TTL of a lease must be from 1 s to 285 years"});
  }
  return {};
}

}  // namespace graftd::replica
