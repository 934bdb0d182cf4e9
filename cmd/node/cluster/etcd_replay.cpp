#include "cmd/node/cluster/etcd_replay.hpp"

#include "net/auth/key_access.hpp"
#include "net/etcd/txn_convert.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <stdexcept>
#include <utility>

namespace graftd::node {

namespace {

namespace pb = etcdserverpb;
using etcd_log::Request;

// what() completes the sentence "The entry ...".
struct InexactError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

void require(bool condition, const char* otherwise) {
  if (!condition) {
    throw InexactError(otherwise);
  }
}

template <class Message>
Message parse(const std::string& bytes) {
  Message message;
  require(message.ParseFromString(bytes), "cannot be decoded");
  return message;
}

kv::Txn to_txn(const pb::TxnRequest& request) {
  auto txn = etcd::to_store_txn(request, std::numeric_limits<int>::max());
  require(txn.has_value(), "is a request that graftd rejects");
  return *std::move(txn);
}

// Removes the parts of a transaction that only recent versions of etcd authorize.
pb::TxnRequest without_recent_checks(pb::TxnRequest request) {
  for (auto* branch : {request.mutable_success(), request.mutable_failure()}) {
    for (pb::RequestOp& op : *branch) {
      if (op.has_request_txn()) {
        op.mutable_request_txn()->Clear();
      } else if (op.has_request_put()) {
        op.mutable_request_put()->clear_prev_kv();
        op.mutable_request_put()->clear_lease();
      }
    }
  }
  return request;
}

class Replay {
 public:
  Replay(const store::etcd::Summary& database, Duration election_timeout, kv::StateMachine& store)
      : users_(database.users.state),
        auth_revision_(database.auth_revision),
        ttl_min_(std::chrono::ceil<std::chrono::seconds>(election_timeout * 3 / 2)),
        store_(store) {}

  // etcd 3.4 records its progress only when keys or users change. Other requests may therefore have
  // been applied already, and etcd repeats them after a restart too.
  void apply(const Request& request) {
    header_ = request.header();
    pb::TxnRequest txn;
    switch (request.request_case()) {
      case Request::kPut:
        *txn.add_success()->mutable_request_put() = parse<pb::PutRequest>(request.put());
        return write(txn, /*is_txn=*/false);
      case Request::kDeleteRange:
        *txn.add_success()->mutable_request_delete_range() =
            parse<pb::DeleteRangeRequest>(request.delete_range());
        return write(txn, /*is_txn=*/false);
      case Request::kTxn:
        return write(parse<pb::TxnRequest>(request.txn()), /*is_txn=*/true);
      case Request::kCompaction:
        return compact(parse<pb::CompactionRequest>(request.compaction()).revision());
      case Request::kLeaseGrant:
        return grant(parse<pb::LeaseGrantRequest>(request.lease_grant()));
      case Request::kLeaseRevoke:
        return revoke({static_cast<std::uint64_t>(
            parse<pb::LeaseRevokeRequest>(request.lease_revoke()).id())});
      case Request::kAlarm:
        return require(
            parse<pb::AlarmRequest>(request.alarm()).action() != pb::AlarmRequest::ACTIVATE,
            "raises an alarm");
      case Request::kAuthEnable:
      case Request::kAuthDisable:
        return require(users_.auth_enabled == request.has_auth_enable(),
                       "enables or disables authentication");
      case Request::REQUEST_NOT_SET:
        return require(/*condition=*/false, "changes users or roles, or is of an unknown type");
      default:
        return;  // The other known requests change nothing that graftd keeps.
    }
  }

 private:
  // A lease from etcd has the grant index 0.
  kv::TxnError execute(const kv::Command& command) {
    return store_.apply({}, kv::encode_command(command)).error;
  }

  void write(const pb::TxnRequest& request, bool is_txn) {
    const kv::Txn txn = to_txn(request);
    if (!is_permitted(txn, header_.auth_revision())) {
      return require(
          !is_txn || !is_permitted(to_txn(without_recent_checks(request)), header_.auth_revision()),
          "is a transaction that only some versions of etcd permit");
    }
    // Only the member that answers the client executes the reads.
    const kv::TxnError error = execute(txn);
    require(error != kv::TxnError::compacted && error != kv::TxnError::future_revision,
            "is a transaction whose read fails, on which etcd's members disagree");
  }

  void compact(std::int64_t revision) {
    if (revision > 0) {
      execute(kv::CompactHistory{Revision{static_cast<std::uint64_t>(revision)}});
    }
  }

  void grant(const pb::LeaseGrantRequest& request) {
    constexpr std::int64_t ttl_seconds_max = 9'000'000'000;
    if (request.id() != 0 && request.ttl() <= ttl_seconds_max) {
      const kv::GrantLeaseOp op{{static_cast<std::uint64_t>(request.id())},
                                std::max(std::chrono::seconds(request.ttl()), ttl_min_)};
      execute(kv::Txn{.comparisons = {}, .then_ops = {op}, .else_ops = {}});
    }
  }

  void revoke(LeaseId id) {
    const kv::Txn txn{.comparisons = {}, .then_ops = {kv::RevokeLeaseOp{id}}, .else_ops = {}};
    const kv::Lease* lease = store_.leases().find(id);
    if (lease != nullptr && (lease->keys.empty() || is_permitted(txn, header_.auth_revision()))) {
      execute(txn);
    } else {
      require(lease == nullptr || !is_permitted(txn, auth_revision_),
              "is a revocation with an outdated token, which only some versions of etcd permit");
    }
  }

  bool is_permitted(const kv::Txn& txn, std::uint64_t auth_revision) const {
    if (!users_.auth_enabled) {
      return true;
    }
    const auto user = users_.users.find(header_.username());
    if (user == users_.users.end() || auth_revision == 0 || auth_revision < auth_revision_) {
      return false;
    }
    const auth::Permissions permissions = auth::effective_permissions(users_, user->second);
    auth::KeyAccess access = auth::key_access_of(kv::TxnRequest{txn});
    for (const LeaseId id : access.leases) {
      if (const kv::Lease* lease = store_.leases().find(id);
          lease != nullptr && !permissions.admin) {
        std::ranges::transform(
            lease->keys, std::back_inserter(access.write_ranges), kv::single_key_range);
      }
    }
    return !auth::first_denied_access(permissions, access, auth::etcd_access_rules);
  }

  const auth::AuthState& users_;
  const std::uint64_t auth_revision_;
  const std::chrono::seconds ttl_min_;
  kv::StateMachine& store_;
  Request::Header header_;  // That of the current request.
};

// Loading detaches a key from a missing lease, but not its earlier versions, so leases do not
// count.
std::uint64_t digest_of_version(std::string_view key, const kv::VersionedValue* version) {
  if (version == nullptr) {
    return 0;
  }
  kv::VersionedValue unleased = *version;
  unleased.metadata.lease = {};
  return kv::StateMachine::digest_of_key(key, unleased).value;
}

// Appends the digests of the revisions of `store` that `history` lacks. A digest is a sum over the
// keys, so each follows from the previous one.
void add_digests(const kv::StateMachine& store, formation::EtcdHistory& history) {
  const kv::History& undo_log = store.history();
  const std::uint64_t first = history.first_revision.value;
  std::vector<Digest>& digests = history.digests;
  for (std::size_t i = undo_log.index_of({first + digests.size()}); i < undo_log.size(); ++i) {
    const kv::KeyChange& change = undo_log.changes()[i];
    digests.resize(change.revision.value - first + 1, Digest(digests.back()));
    digests.back().value +=
        digest_of_version(change.key, undo_log.value_after(i, store.find(change.key))) -
        digest_of_version(change.key, change.old_value ? &*change.old_value : nullptr);
  }
}

// Returns the history of `store`, which has the entries up to `applied`.
formation::EtcdHistory make_history(const kv::StateMachine& store, Index applied) {
  formation::EtcdHistory history{
      .revisions = {{applied, store.revisions().current}},
      .last_index = applied,
      .first_revision = std::max(store.revisions().compacted, Revision{1}),
      .digests = {Digest{}}};
  add_digests(store, history);
  // Only the current keys are at hand, and they determine where the sums begin.
  std::uint64_t first_digest = 0 - history.digests.back().value;
  for (auto cursor = store.keys().first(); cursor.item() != nullptr; cursor.advance()) {
    first_digest += digest_of_version(cursor.item()->key, &cursor.item()->versioned);
  }
  for (Digest& digest : history.digests) {
    digest.value += first_digest;
  }
  return history;
}

// In etcd 3.4, each member salts the passwords itself. The shortest TTL depends on a member's
// flags.
Digest digest_of_leases_and_users(const kv::StateMachine& store, auth::AuthState users) {
  for (auto& user : users.users) {
    user.second.password_hash.clear();
  }
  Digest digest = digest_of(auth::encode_auth_state(users));
  for (const auto& [id, lease] : store.leases().all()) {
    digest.value += digest_of("lease", {id.value}).value;
  }
  return digest;
}

}  // namespace

std::expected<void, std::string> replay_etcd_requests(
    const std::map<Index, etcd_log::Request>& tail,
    const store::etcd::Summary& database,
    Duration election_timeout,
    kv::StateMachine& store,
    formation::EtcdLog& log) {
  const auto history =
      std::make_shared<formation::EtcdHistory>(make_history(store, database.consistent_index));
  log.history = history;
  log.checkpoint = {database.consistent_index, store.revisions().current, history->digests.back()};
  Replay replay(database, election_timeout, store);
  for (const auto& [index, request] : tail) {
    try {
      replay.apply(request);
    } catch (const InexactError& error) {
      return std::unexpected(
          fmt::format("entry {} of its log, which its database does not include yet, {}",
                      index.value,
                      error.what()));
    }
    add_digests(store, *history);
    history->revisions[index] = store.revisions().current;
  }
  history->last_index = log.last_index;
  log.leases_and_users = digest_of_leases_and_users(store, database.users.state);
  return {};
}

}  // namespace graftd::node
