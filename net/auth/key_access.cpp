#include "net/auth/key_access.hpp"

#include "core/json_writer.hpp"
#include "core/overloaded.hpp"

#include <algorithm>

namespace graftd {
namespace {

constexpr std::string_view first_key("\0", 1);
constexpr std::size_t shown_bytes_max = 100;

bool keep_off(KeyRange& keys) {
  if (keys.from == roster_key) {
    keys.from = first_key;
  }
  return true;
}

bool keep_off(KeyTransaction& transaction);

// A request, or a part of one.
template <class Part>
bool keep_off(Part& part) {
  if constexpr (requires { part.keys; }) {
    return keep_off(part.keys);
  } else if constexpr (requires { part.key; }) {
    return part.key != roster_key;
  } else if constexpr (requires { part.pairs; }) {
    return std::ranges::all_of(part.pairs, keep_off<KeyValue>);
  } else if constexpr (requires { part.transaction; }) {
    return keep_off(part.transaction);
  } else if constexpr (requires { part.one; }) {
    return keep_off(part.one.front());
  }
  return true;
}

bool keep_off(KeyTransaction& transaction) {
  const auto keeps_off = [](Operation& operation) {
    return std::visit([](auto& it) { return keep_off(it); }, operation);
  };
  return std::ranges::all_of(transaction.comparisons, keep_off<Comparison>) &&
         std::ranges::all_of(transaction.then, keeps_off) &&
         std::ranges::all_of(transaction.otherwise, keeps_off);
}

// Each kind of request and operation is named: a new one does not compile until it is judged here.
struct Reacher {
  void write(const std::string& key, LeaseId lease = {}) {
    reach.written.push_back(only(key));
    touch(lease);
  }

  void touch(LeaseId lease) {
    if (lease != LeaseId{} && lease != lease_granted_here) {
      reach.leases.insert(lease);
    }
  }

  void add(const KeyTransaction& transaction) {
    for (const Comparison& comparison : transaction.comparisons) {
      reach.read.push_back(comparison.keys);
    }
    for (const std::vector<Operation>* way : {&transaction.then, &transaction.otherwise}) {
      for (const Operation& operation : *way) {
        std::visit(
            overloaded{[&](const KeyValue& it) { write(it.key, it.lease); },
                       [&](const ChangeKey& it) { write(it.key, it.lease.value_or(LeaseId{})); },
                       [&](const EraseKeys& it) { reach.written.push_back(it.keys); },
                       [&](const ReadKeys& it) { reach.read.push_back(it.keys); },
                       [&](const GrantLease&) { reach.grants_lease = true; },
                       [&](const EndLease& it) { touch(it.id); },
                       [&](const InnerTransaction& it) { add(it.one.front()); }},
            operation);
      }
    }
  }

  void add(const Request& request) {
    std::visit(overloaded{[&](const GetRequest& it) { reach.read.push_back(only(it.key)); },
                          [&](const ListRequest& it) { reach.read.push_back(it.keys); },
                          [&](const WatchRequest& it) { reach.read.push_back(it.keys); },
                          [&](const PutRequest& it) {
                            for (const KeyValue& pair : it.pairs) {
                              write(pair.key, pair.lease);
                            }
                          },
                          [&](const DeleteRequest& it) { write(it.key); },
                          [&](const TransactionRequest& it) { add(it.transaction); },
                          [&](const RenewRequest& it) { touch(it.lease); },
                          [&](const LeasesRequest& it) {
                            reach.shows_leases = true;
                            touch(it.lease);
                          },
                          // Of the cluster: what their routes need is enough.
                          [](const JoinRequest&) {},
                          [](const RemoveRequest&) {},
                          [](const PromoteRequest&) {},
                          [](const TransferRequest&) {},
                          [](const MembersRequest&) {},
                          [](const StatusRequest&) {},
                          [](const CompactRequest&) {}},
               request);
  }

  KeyReach reach;
};

bool is_granted(const Rights& rights, const KeyRange& keys, bool KeyGrant::*way) {
  std::string_view rest = keys.from;  // the first that no grant so far holds
  for (const KeyGrant& grant : rights.grants) {
    if (!(grant.*way) || !grant.keys.holds(rest)) {
      continue;
    }
    if (!grant.keys.to || (keys.to && *keys.to <= *grant.keys.to)) {
      return true;
    }
    rest = *grant.keys.to;
  }
  return rights.admin;
}

std::string text_of(const KeyRange& keys) {
  if (keys.from <= first_key && !keys.to) {
    return "all keys";
  }
  std::string text = keys == only(keys.from)             ? ""
                     : keys == beginning_with(keys.from) ? "all keys that begin with "
                                                         : "the whole range that begins at ";
  append_json_string(text, keys.from.substr(0, shown_bytes_max));
  return text;
}

}  // namespace

bool keep_off_roster(Request& request) {
  return std::visit([](auto& it) { return keep_off(it); }, request);
}

KeyReach reach_of(const Request& request) {
  Reacher reacher;
  reacher.add(request);
  return std::move(reacher.reach);
}

bool goes_to_leader(const Request& request) {
  return std::visit(overloaded{[](const StatusRequest&) { return false; },
                               [](const WatchRequest&) { return false; },
                               [](const auto& it) {
                                 if constexpr (requires { it.level; }) {
                                   return it.level != ReadLevel::local;
                                 }
                                 return true;
                               }},
                    request);
}

bool may_read(const Rights& rights, const KeyRange& keys) {
  return is_granted(rights, keys, &KeyGrant::read);
}

bool may_write(const Rights& rights, const KeyRange& keys) {
  return is_granted(rights, keys, &KeyGrant::write);
}

std::optional<std::string> trespass_of(const Rights& rights, const KeyReach& reach) {
  for (const KeyRange& keys : reach.written) {
    if (!may_write(rights, keys)) {
      return "write " + text_of(keys);
    }
  }
  for (const KeyRange& keys : reach.read) {
    if (!may_read(rights, keys)) {
      return "read " + text_of(keys);
    }
  }
  const bool holds_lease = reach.grants_lease || (!reach.leases.empty() && !reach.shows_leases);
  if (holds_lease && !rights.admin && std::ranges::none_of(rights.grants, &KeyGrant::write)) {
    return "use leases, which requires write permission";
  }
  return std::nullopt;
}

}  // namespace graftd
