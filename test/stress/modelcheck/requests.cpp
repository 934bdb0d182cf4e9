#include "test/stress/modelcheck/requests.hpp"

#include "test/stress/modelcheck/model.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::modelcheck {
namespace {

constexpr int key_groups = 3;
constexpr int keys_per_group = 4;
constexpr int nesting_max = 2;

std::string key_name(std::int64_t number) {
  return {static_cast<char>('a' + number / keys_per_group),
          static_cast<char>('0' + number % keys_per_group)};
}

}  // namespace

RequestGenerator::RequestGenerator(std::string prefix, std::size_t client, std::uint64_t seed)
    : prefix_(std::move(prefix)), client_(client), random_(Random(seed + client).next()) {}

std::int64_t RequestGenerator::between(std::int64_t min, std::int64_t max) {
  return min + static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(max - min + 1)));
}

std::string RequestGenerator::random_name() {
  return key_name(between(0, key_groups * keys_per_group - 1));
}

std::vector<std::string> RequestGenerator::shuffled_names() {
  std::vector<std::string> names;
  for (int i = 0; i < key_groups * keys_per_group; ++i) {
    names.insert(names.begin() + between(0, i), key_name(i));
  }
  return names;
}

Rev RequestGenerator::recent_revision() { return std::max<Rev>(1, revision_ - between(0, 20)); }

// Chooses one key, one group, an arbitrary interval, or the whole prefix.
template <class Request>
void RequestGenerator::choose_keys(Request& request) {
  const std::string name = random_name();
  const std::int64_t kind = between(0, 3);
  if (kind == 0) {
    request.set_key(prefix_ + name);
  } else if (kind == 1) {
    const std::string other = random_name();
    request.set_key(prefix_ + std::min(name, other));
    request.set_range_end(prefix_end(prefix_ + std::max(name, other)));
  } else {
    request.set_key(kind == 2 ? prefix_ + name.front() : prefix_);
    request.set_range_end(prefix_end(request.key()));
  }
}

pb::RequestOp RequestGenerator::range(bool is_in_transaction) {
  pb::RequestOp operation;
  pb::RangeRequest& request = *operation.mutable_request_range();
  choose_keys(request);
  request.set_limit(chance(25) ? between(1, 5) : 0);
  request.set_keys_only(chance(10));
  request.set_count_only(chance(10));
  request.set_min_mod_revision(chance(8) ? recent_revision() : 0);
  request.set_max_mod_revision(chance(8) ? recent_revision() : 0);
  request.set_min_create_revision(chance(8) ? recent_revision() : 0);
  request.set_max_create_revision(chance(8) ? recent_revision() : 0);
  if (chance(30)) {
    // With a limit and the order NONE, etcd sorts only the first keys. The API does not specify
    // this behavior, so the generator avoids that combination.
    request.set_sort_order(
        static_cast<pb::RangeRequest::SortOrder>(between(request.limit() > 0 ? 1 : 0, 2)));
    request.set_sort_target(static_cast<pb::RangeRequest::SortTarget>(between(0, 4)));
  }
  if (!is_in_transaction) {
    request.set_serializable(chance(20));
    request.set_revision(chance(25) ? std::max<Rev>(1, revision_ + between(-100, 3)) : 0);
  }
  return operation;
}

pb::RequestOp RequestGenerator::put(const std::string& name, std::int64_t lease) {
  pb::RequestOp operation;
  pb::PutRequest& request = *operation.mutable_request_put();
  request.set_key(prefix_ + name);
  request.set_value(fmt::format("{}.{}", client_, ++values_) +
                    std::string(chance(30) ? 600 : 0, '.'));  // Large values are read from disk.
  request.set_lease(lease);
  request.set_prev_kv(chance(50));
  return operation;
}

pb::RequestOp RequestGenerator::put_all() {
  pb::RequestOp operation;
  for (const std::string& name : shuffled_names()) {
    *operation.mutable_request_txn()->add_success() = put(name);
  }
  return operation;
}

// Returns a DeleteRange for `name`. A name of one letter stands for all keys of that group.
pb::RequestOp RequestGenerator::remove(const std::string& name) {
  pb::RequestOp operation;
  pb::DeleteRangeRequest& request = *operation.mutable_request_delete_range();
  request.set_key(prefix_ + name);
  if (name.size() == 1) {
    request.set_range_end(prefix_end(request.key()));
  }
  request.set_prev_kv(chance(50));
  return operation;
}

pb::Compare RequestGenerator::compare() {
  pb::Compare compare;
  compare.set_key(prefix_ + random_name());
  const pb::KeyValue& seen = seen_[compare.key()];
  if (chance(15)) {
    choose_keys(compare);
  }
  compare.set_result(static_cast<pb::Compare::CompareResult>(between(0, 3)));
  compare.set_target(static_cast<pb::Compare::CompareTarget>(between(0, 4)));
  switch (compare.target()) {
    case pb::Compare::VERSION:
      compare.set_version(seen.version());
      break;
    case pb::Compare::CREATE:
      compare.set_create_revision(seen.create_revision());
      break;
    case pb::Compare::MOD:
      compare.set_mod_revision(seen.mod_revision());
      break;
    case pb::Compare::LEASE:
      compare.set_lease(seen.lease());
      break;
    default:
      compare.set_value(seen.value());
  }
  return compare;
}

// Appends up to four random operations to a transaction branch. etcd rejects a branch that writes a
// key twice, so each write removes its keys from `names`.
void RequestGenerator::add_operations(Operations& operations,
                                      std::vector<std::string> names,
                                      int depth) {
  for (std::int64_t left = between(1, 4); left > 0 && !names.empty(); --left) {
    const std::int64_t kind = between(0, 99);
    const std::string name = names.back();
    const auto is_in_group = [&](const std::string& other) { return other[0] == name[0]; };
    names.pop_back();
    if (kind < 20) {
      *operations.Add() = range(true);
    } else if (kind < 35) {
      *operations.Add() = remove(name);
    } else if (kind < 42 && std::ranges::count_if(names, is_in_group) == keys_per_group - 1) {
      *operations.Add() = remove(name.substr(0, 1));
      std::erase_if(names, is_in_group);
    } else if (kind >= 88 && depth < nesting_max) {
      const auto half = names.begin() + std::ssize(names) / 2;
      *operations.Add() = transaction({half, names.end()}, depth + 1);
      names.erase(half, names.end());
    } else {
      *operations.Add() = put(name, chance(5) ? lease_ : 0);
    }
  }
}

pb::RequestOp RequestGenerator::transaction(std::vector<std::string> names, int depth) {
  pb::RequestOp operation;
  pb::TxnRequest& request = *operation.mutable_request_txn();
  for (std::int64_t left = between(0, 2); left > 0; --left) {
    *request.add_compare() = compare();
  }
  add_operations(*request.mutable_success(), names, depth);
  if (chance(70)) {
    std::ranges::reverse(names);
    add_operations(*request.mutable_failure(), names, depth);
  }
  return operation;
}

pb::RequestOp RequestGenerator::read_only_transaction() {
  pb::RequestOp operation;
  pb::TxnRequest& request = *operation.mutable_request_txn();
  for (std::int64_t left = between(0, 2); left > 0; --left) {
    *request.add_compare() = compare();
  }
  // One linearizable Range makes the whole transaction linearizable.
  const std::uint64_t serializable_percent = chance(25) ? 100 : 30;
  for (Operations* branch : {request.mutable_success(), request.mutable_failure()}) {
    for (std::int64_t left = between(1, 3); left > 0; --left) {
      pb::RequestOp& read = *branch->Add() = range(true);
      read.mutable_request_range()->set_serializable(chance(serializable_percent));
    }
  }
  return operation;
}

pb::RequestOp RequestGenerator::next(Rev revision, std::int64_t lease) {
  revision_ = revision;
  lease_ = lease;
  const std::int64_t kind = between(0, 99);
  if (kind < 42) {
    return range(false);
  }
  if (kind < 50) {
    return read_only_transaction();
  }
  if (kind < 70) {
    return put(random_name(), chance(15) ? lease : 0);
  }
  if (kind < 78) {
    return remove(random_name().substr(0, chance(25) ? 1 : 2));
  }
  return transaction(shuffled_names(), 0);
}

pb::WatchCreateRequest RequestGenerator::watch() {
  pb::WatchCreateRequest request;
  choose_keys(request);
  request.set_prev_kv(chance(50));
  request.set_progress_notify(chance(30));
  if (chance(20)) {
    request.add_filters(chance(50) ? pb::WatchCreateRequest::NOPUT
                                   : pb::WatchCreateRequest::NODELETE);
  }
  return request;
}

void RequestGenerator::observe(const pb::ResponseOp& response) {
  for (const pb::KeyValue& kv : response.response_range().kvs()) {
    seen_[kv.key()] = kv;
  }
}

}  // namespace graftd::modelcheck
