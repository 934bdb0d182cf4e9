#include "core/replica/admission_control.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>

namespace graftd {

namespace {

// A lease shorter than a few heartbeats would expire at every leader change.
constexpr Duration lease_ttl_min = std::chrono::seconds(1);
constexpr Duration lease_ttl_max = std::chrono::seconds(9'000'000'000);  // As in etcd.

std::string limit_message(std::string_view what, std::uint64_t value, std::uint64_t limit) {
  return std::string(what) + " is " + std::to_string(value) + ", the limit is " +
         std::to_string(limit);
}

// Checks that a transaction puts no key twice, and puts no key that it also deletes. A watch can
// report only one change per key and revision.
class WriteSet {
 public:
  // Adds the operations, including nested ones. Returns the first conflict, or nullopt.
  std::optional<std::string> add(const std::vector<Operation>& operations) {
    for (const Operation& operation : operations) {
      if (const auto* erase = std::get_if<EraseKeys>(&operation)) {
        erased_.push_back(&erase->keys);
      }
    }
    std::optional<std::string> error;
    for (auto at = operations.begin(); at != operations.end() && !error; ++at) {
      if (const auto* inner = std::get_if<InnerTransaction>(&*at)) {
        error = add(inner->one.front());
      }
    }
    for (auto at = operations.begin(); at != operations.end() && !error; ++at) {
      if (const std::string* key = key_put_by(*at)) {
        error = check_put(*key);
        put_.insert(*key);
      }
    }
    return error;
  }

 private:
  // Only one branch of a transaction runs, so both branches may write the same key.
  std::optional<std::string> add(const KeyTransaction& inner) {
    std::array<WriteSet, 2> branches;
    std::optional<std::string> error = branches[0].add(inner.then);
    error = error ? error : branches[1].add(inner.otherwise);
    for (const WriteSet& branch : branches) {
      for (auto key = branch.put_.begin(); key != branch.put_.end() && !error; ++key) {
        error = check_put(*key);
      }
    }
    for (const WriteSet& branch : branches) {
      put_.insert(branch.put_.begin(), branch.put_.end());
      erased_.insert(erased_.end(), branch.erased_.begin(), branch.erased_.end());
    }
    return error;
  }

  std::optional<std::string> check_put(std::string_view key) const {
    if (put_.contains(key)) {
      return "the transaction puts \"" + std::string(key) + "\" twice";
    }
    const auto holds = [key](const KeyRange* range) { return range->holds(key); };
    return std::ranges::any_of(erased_, holds)
               ? std::optional("the transaction both puts and deletes \"" + std::string(key) + "\"")
               : std::nullopt;
  }

  std::set<std::string_view> put_;
  std::vector<const KeyRange*> erased_;
};

std::size_t count_parts(const KeyTransaction& txn) {
  std::size_t parts = txn.comparisons.size() + txn.then.size() + txn.otherwise.size();
  for (const std::vector<Operation>* operations : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *operations) {
      const auto* inner = std::get_if<InnerTransaction>(&operation);
      parts += inner != nullptr ? count_parts(inner->one.front()) : 0;
    }
  }
  return parts;
}

}  // namespace

std::optional<Refused> AdmissionControl::check(const Request& request, const Load& load) const {
  const auto* watch = std::get_if<WatchRequest>(&request);
  if (watch != nullptr && watch->continues) {
    return std::nullopt;
  }
  if (watch != nullptr && load.watches >= options_.watches_max) {
    return Refused{ErrorCode::busy,
                   "this server has " + std::to_string(load.watches) +
                       " watches, which is the limit; use another member"};
  }
  if (load.requests >= options_.requests_max ||
      load.bytes + weight_of(request) > options_.request_bytes_max) {
    return Refused{ErrorCode::busy, "too many pending requests on this server; try again later"};
  }
  if (const auto* put = std::get_if<PutRequest>(&request)) {
    if (put->pairs.size() > options_.pairs_max) {
      return Refused{ErrorCode::bad_request,
                     limit_message("the number of pairs", put->pairs.size(), options_.pairs_max)};
    }
    for (const KeyValue& pair : put->pairs) {
      if (std::optional<Refused> error = check_pair(pair)) {
        return error;
      }
    }
  }
  if (const auto* txn = std::get_if<TransactionRequest>(&request)) {
    return check_transaction(txn->transaction);
  }
  return std::nullopt;
}

std::optional<Refused> AdmissionControl::check_pair(const KeyValue& pair) const {
  if (pair.key.size() > options_.key_bytes_max) {
    return Refused{ErrorCode::bad_request,
                   limit_message("the key size in bytes", pair.key.size(), options_.key_bytes_max)};
  }
  if (pair.value.size() > options_.value_bytes_max) {
    return Refused{
        ErrorCode::bad_request,
        limit_message("the value size in bytes", pair.value.size(), options_.value_bytes_max)};
  }
  return std::nullopt;
}

std::optional<Refused> AdmissionControl::check_transaction(const KeyTransaction& txn) const {
  if (const std::size_t parts = count_parts(txn); parts > options_.pairs_max) {
    return Refused{
        ErrorCode::bad_request,
        limit_message("the number of comparisons and operations", parts, options_.pairs_max)};
  }
  for (const std::vector<Operation>* operations : {&txn.then, &txn.otherwise}) {
    for (const Operation& operation : *operations) {
      if (std::optional<Refused> error = check_operation(operation)) {
        return error;
      }
    }
    if (std::optional<std::string> error = WriteSet().add(*operations)) {
      return Refused{ErrorCode::key_repeated, *std::move(error)};
    }
  }
  return std::nullopt;
}

std::optional<Refused> AdmissionControl::check_operation(const Operation& operation) const {
  if (const auto* pair = std::get_if<KeyValue>(&operation)) {
    return check_pair(*pair);
  }
  if (const auto* change = std::get_if<ChangeKey>(&operation)) {
    return check_pair({.key = change->key, .value = change->value.value_or("")});
  }
  if (const auto* inner = std::get_if<InnerTransaction>(&operation)) {
    return check_transaction(inner->one.front());
  }
  const auto* grant = std::get_if<GrantLease>(&operation);
  if (grant != nullptr && (grant->time < lease_ttl_min || grant->time > lease_ttl_max)) {
    return Refused{ErrorCode::bad_request, "the TTL of a lease must be from 1 s to 285 years"};
  }
  return std::nullopt;
}

}  // namespace graftd
