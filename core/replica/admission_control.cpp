#include "core/replica/state.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

// What a server refuses to take in, because it has too much of it or it is too large.

namespace graftd {

namespace {

// Less than a few heartbeats would end with each change of leader.
constexpr Duration lease_time_min = std::chrono::seconds(1);
constexpr Duration lease_time_max = std::chrono::seconds(9'000'000'000);  // as in etcd

std::string limit_sentence(std::string_view what, std::uint64_t have, std::uint64_t most) {
  return std::string(what) + " is " + std::to_string(have) + ", the limit is " +
         std::to_string(most);
}

// What a transaction makes of a key is one change: whoever watches could not be told of more. So it
// puts no key twice, and none that it also deletes.
class Written {
 public:
  // What is wrong with these operations, and those inside them.
  std::optional<std::string> add(const std::vector<Operation>& operations) {
    for (const Operation& operation : operations) {
      if (const auto* erase = std::get_if<EraseKeys>(&operation)) {
        erased_.push_back(&erase->keys);
      }
    }
    std::optional<std::string> flaw;
    for (auto at = operations.begin(); at != operations.end() && !flaw; ++at) {
      if (const auto* inner = std::get_if<InnerTransaction>(&*at)) {
        flaw = add(inner->one.front());
      }
    }
    for (auto at = operations.begin(); at != operations.end() && !flaw; ++at) {
      if (const std::string* key = key_put_by(*at)) {
        flaw = flaw_of(*key);
        put_.insert(*key);
      }
    }
    return flaw;
  }

 private:
  // Of its two ways it goes one: they may write the same.
  std::optional<std::string> add(const KeyTransaction& inner) {
    std::array<Written, 2> ways;
    std::optional<std::string> flaw = ways[0].add(inner.then);
    flaw = flaw ? flaw : ways[1].add(inner.otherwise);
    for (const Written& way : ways) {
      for (auto key = way.put_.begin(); key != way.put_.end() && !flaw; ++key) {
        flaw = flaw_of(*key);
      }
    }
    for (const Written& way : ways) {
      put_.insert(way.put_.begin(), way.put_.end());
      erased_.insert(erased_.end(), way.erased_.begin(), way.erased_.end());
    }
    return flaw;
  }

  std::optional<std::string> flaw_of(std::string_view key) const {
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

std::size_t parts_of(const KeyTransaction& it) {
  std::size_t parts = it.comparisons.size() + it.then.size() + it.otherwise.size();
  for (const std::vector<Operation>* operations : {&it.then, &it.otherwise}) {
    for (const Operation& operation : *operations) {
      const auto* inner = std::get_if<InnerTransaction>(&operation);
      parts += inner != nullptr ? parts_of(inner->one.front()) : 0;
    }
  }
  return parts;
}

}  // namespace

std::optional<Refused> Replica::State::refusal_of(const Request& request) const {
  const auto* watch = std::get_if<WatchRequest>(&request);
  if (watch != nullptr && watch->continues) {
    return std::nullopt;
  }
  if (watch != nullptr && watches.size() >= options.watches_max) {
    return Refused{ErrorCode::busy,
                   "this server has " + std::to_string(watches.size()) +
                       " watches, which is the limit; use another member"};
  }
  if (waiting.size() - watches.size() >= options.requests_max ||
      waiting.bytes() + weight_of(request) > options.request_bytes_max) {
    return Refused{ErrorCode::busy, "too many pending requests on this server; try again later"};
  }
  if (const auto* put = std::get_if<PutRequest>(&request)) {
    if (put->pairs.size() > options.pairs_max) {
      return Refused{ErrorCode::bad_request,
                     limit_sentence("the number of pairs", put->pairs.size(), options.pairs_max)};
    }
    for (const KeyValue& pair : put->pairs) {
      if (std::optional<Refused> refusal = refusal_of_pair(pair)) {
        return refusal;
      }
    }
  }
  if (const auto* asked = std::get_if<TransactionRequest>(&request)) {
    return refusal_of_transaction(asked->transaction);
  }
  return std::nullopt;
}

std::optional<Refused> Replica::State::refusal_of_pair(const KeyValue& pair) const {
  if (pair.key.size() > options.key_bytes_max) {
    return Refused{ErrorCode::bad_request,
                   limit_sentence("the key size in bytes", pair.key.size(), options.key_bytes_max)};
  }
  if (pair.value.size() > options.value_bytes_max) {
    return Refused{
        ErrorCode::bad_request,
        limit_sentence("the value size in bytes", pair.value.size(), options.value_bytes_max)};
  }
  return std::nullopt;
}

std::optional<Refused> Replica::State::refusal_of_transaction(const KeyTransaction& it) const {
  if (const std::size_t parts = parts_of(it); parts > options.pairs_max) {
    return Refused{
        ErrorCode::bad_request,
        limit_sentence("the number of comparisons and operations", parts, options.pairs_max)};
  }
  for (const std::vector<Operation>* operations : {&it.then, &it.otherwise}) {
    for (const Operation& operation : *operations) {
      if (std::optional<Refused> refusal = refusal_of_operation(operation)) {
        return refusal;
      }
    }
    if (std::optional<std::string> flaw = Written().add(*operations)) {
      return Refused{ErrorCode::key_repeated, *std::move(flaw)};
    }
  }
  return std::nullopt;
}

std::optional<Refused> Replica::State::refusal_of_operation(const Operation& operation) const {
  if (const auto* pair = std::get_if<KeyValue>(&operation)) {
    return refusal_of_pair(*pair);
  }
  if (const auto* change = std::get_if<ChangeKey>(&operation)) {
    return refusal_of_pair({.key = change->key, .value = change->value.value_or("")});
  }
  if (const auto* inner = std::get_if<InnerTransaction>(&operation)) {
    return refusal_of_transaction(inner->one.front());
  }
  const auto* grant = std::get_if<GrantLease>(&operation);
  if (grant != nullptr && (grant->time < lease_time_min || grant->time > lease_time_max)) {
    return Refused{ErrorCode::bad_request, "the TTL of a lease must be from 1 s to 285 years"};
  }
  return std::nullopt;
}

}  // namespace graftd
