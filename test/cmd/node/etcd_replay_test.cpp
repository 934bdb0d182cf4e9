#include "cmd/node/cluster/etcd_replay.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <etcd.pb.h>
#include <string>

// Tests the replay of the requests in etcd's log that its database lacks.

namespace graftd::node {

namespace {

namespace pb = etcdserverpb;
using LogRequest = etcd_log::Request;

pb::PutRequest put_of(const std::string& key, std::int64_t lease = 0) {
  pb::PutRequest put;
  put.set_key(key);
  put.set_value("v");
  put.set_lease(lease);
  return put;
}

// A store to which each call replays one entry. The calls return the reason why the entry is
// inexact, or "". The user "ann" may read and write the keys that begin with "a", and write "w".
struct EtcdReplay {
  std::string replay_bytes(const std::string& data) {
    LogRequest request;
    REQUIRE(request.ParseFromString(data));
    const std::string prefix = "entry 9 of its log, which its database does not include yet, ";
    formation::EtcdLog log;
    const auto replayed =
        replay_etcd_requests({{Index{9}, request}}, database, std::chrono::seconds(1), store, log);
    REQUIRE((replayed || replayed.error().starts_with(prefix)));
    return replayed ? "" : replayed.error().substr(prefix.size());
  }

  // `field` is the member of the request that holds `message`.
  std::string replay(std::string* (LogRequest::*field)(),
                     const google::protobuf::MessageLite& message) {
    LogRequest request;
    request.mutable_header()->set_username(user);
    request.mutable_header()->set_auth_revision(auth_revision);
    *(request.*field)() = message.SerializeAsString();
    return replay_bytes(request.SerializeAsString());
  }

  std::string put(const std::string& key, std::int64_t lease = 0) {
    return replay(&LogRequest::mutable_put, put_of(key, lease));
  }

  std::string txn(const pb::TxnRequest& request) {
    return replay(&LogRequest::mutable_txn, request);
  }

  std::string grant(std::int64_t id, std::int64_t ttl) {
    pb::LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(ttl);
    return replay(&LogRequest::mutable_lease_grant, request);
  }

  std::string revoke(std::int64_t id) {
    pb::LeaseRevokeRequest request;
    request.set_id(id);
    return replay(&LogRequest::mutable_lease_revoke, request);
  }

  std::string compact(std::int64_t revision) {
    pb::CompactionRequest request;
    request.set_revision(revision);
    return replay(&LogRequest::mutable_compaction, request);
  }

  std::string keys() const {
    std::string names;
    for (const kv::KeyValue& kv : store.range({.range = kv::prefix_range("")}).kvs) {
      names += (names.empty() ? "" : " ") + kv.key;
    }
    return names;
  }

  store::etcd::Summary database{
      .users = {.state = {.auth_enabled = true,
                          .roles = {{"app",
                                     {.grants = {{kv::prefix_range("a"), true, true},
                                                 {kv::single_key_range("w"), false, true}}}}},
                          .users = {{"root", {{"root"}}}, {"ann", {{"app"}}}}}},
      .auth_revision = 5};
  kv::StateMachine store;
  std::string user = "root";
  std::uint64_t auth_revision = 5;
};

}  // namespace

TEST_CASE("a replayed write creates a revision only if it did in etcd") {
  EtcdReplay etcd;
  CHECK(etcd.put("a") + etcd.put("b") + etcd.put("no lease", 7) == "");
  pb::DeleteRangeRequest del;
  del.set_key("a");
  for (int i = 0; i < 2; ++i) {
    CHECK(etcd.replay(&LogRequest::mutable_delete_range, del) == "");
  }
  pb::TxnRequest txn;
  txn.add_compare()->set_key("b");  // Its version is not 0.
  *txn.add_success()->mutable_request_put() = put_of("then");
  *txn.add_failure()->mutable_request_put() = put_of("else");
  CHECK(etcd.txn(txn) == "");
  CHECK(etcd.keys() == "b else");
  CHECK(etcd.store.revisions().current == Revision{5});
}

TEST_CASE("a replayed transaction has no size limit, and may overlap an unbounded delete") {
  EtcdReplay etcd;
  pb::TxnRequest txn;
  for (int i = 0; i < 2000; ++i) {
    *txn.add_success()->mutable_request_put() = put_of("k" + std::to_string(i));
  }
  txn.mutable_success(0)->mutable_request_put()->set_value(std::string(20 << 20, 'v'));
  pb::DeleteRangeRequest& del = *txn.add_success()->mutable_request_delete_range();
  del.set_key("k1");
  del.set_range_end(std::string(1, '\0'));
  CHECK(etcd.txn(txn) == "");
  CHECK(etcd.keys() == "k0");
  CHECK(etcd.store.revisions().current == Revision{2});
}

TEST_CASE("a write that etcd denied is not replayed") {
  EtcdReplay etcd;
  etcd.user = "ann";
  std::string key = "a";
  SUBCASE("the key is not permitted") { key = "b"; }
  SUBCASE("the user is anonymous") { etcd.user = ""; }
  SUBCASE("the user is unknown") { etcd.user = "eve"; }
  SUBCASE("the auth revision is outdated") { etcd.auth_revision = 4; }
  SUBCASE("there is no auth revision") { etcd.auth_revision = etcd.database.auth_revision = 0; }
  pb::TxnRequest txn;
  *txn.add_success()->mutable_request_put() = put_of(key);
  CHECK(etcd.put(key) + etcd.txn(txn) == "");
  CHECK(etcd.store.revisions().current == Revision{1});
  etcd.database.users.state.auth_enabled = false;
  CHECK(etcd.put(key) + etcd.txn(txn) == "");
  CHECK(etcd.store.revisions().current == Revision{3});
}

TEST_CASE("a replayed write needs permission for what it reads and for the branch not taken") {
  EtcdReplay etcd;
  etcd.user = "ann";
  pb::PutRequest with_previous = put_of("w");
  with_previous.set_prev_kv(true);
  CHECK(etcd.replay(&LogRequest::mutable_put, with_previous) == "");
  pb::TxnRequest txn;
  *txn.add_success()->mutable_request_put() = put_of("a");
  pb::TxnRequest other_branch = txn;
  *other_branch.add_failure()->mutable_request_put() = put_of("b");
  pb::TxnRequest comparison = txn;
  comparison.add_compare()->set_key("w");
  CHECK(etcd.txn(other_branch) + etcd.txn(comparison) == "");
  CHECK(etcd.keys() == "");
  CHECK(etcd.txn(txn) + etcd.put("w") == "");
  CHECK(etcd.keys() == "a w");
}

TEST_CASE("a replayed lease has etcd's TTL, and a repeated grant or revocation has no effect") {
  EtcdReplay etcd;
  etcd.user = "";  // A grant needs no permission.
  for (const auto& [id, ttl] :
       {std::pair<int, std::int64_t>{7, 60}, {7, 90}, {-8, -1}, {9, 9'000'000'001}}) {
    CHECK(etcd.grant(id, ttl) == "");
  }
  REQUIRE(etcd.store.leases().all().size() == 2);
  CHECK(etcd.store.leases().all().at({7}).ttl == std::chrono::seconds(60));
  CHECK(etcd.store.leases().all().at({0 - std::uint64_t{8}}).ttl == std::chrono::seconds(2));
  CHECK(etcd.revoke(-8) == "");
  etcd.user = "root";
  CHECK(etcd.put("a", 7) == "");
  CHECK(etcd.revoke(7) + etcd.revoke(7) == "");
  CHECK(etcd.store.leases().all().empty());
  CHECK(etcd.keys() == "");
  CHECK(etcd.store.revisions().current == Revision{3});
}

TEST_CASE("a replayed use of a lease needs permission for all of its keys") {
  EtcdReplay etcd;
  CHECK(etcd.grant(7, 60) + etcd.grant(8, 60) == "");
  CHECK(etcd.put("b", 7) + etcd.put("a1", 8) == "");
  etcd.user = "ann";
  CHECK(etcd.put("a2", 7) + etcd.revoke(7) + etcd.put("a3", 8) == "");
  CHECK(etcd.keys() == "a1 a3 b");
  CHECK(etcd.revoke(8) == "");
  CHECK(etcd.keys() == "b");
}

TEST_CASE("a replayed compaction has an effect only within the history") {
  EtcdReplay etcd;
  CHECK(etcd.put("a") + etcd.put("b") + etcd.put("c") == "");
  for (const int revision : {3, 2, 5, 0, -1}) {
    CHECK(etcd.compact(revision) == "");
    CHECK(etcd.store.revisions() == Revisions{{4}, {3}});
  }
}

TEST_CASE("requests that change nothing that graftd keeps are skipped") {
  EtcdReplay etcd;
  for (const auto field : {&LogRequest::mutable_range,
                           &LogRequest::mutable_alarm,
                           &LogRequest::mutable_lease_checkpoint,
                           &LogRequest::mutable_auth_enable,
                           &LogRequest::mutable_authenticate,
                           &LogRequest::mutable_auth_user_list,
                           &LogRequest::mutable_cluster_version_set}) {
    CHECK(etcd.replay(field, pb::AlarmRequest()) == "");
  }
  CHECK(etcd.store.digest() == kv::StateMachine().digest());
}

TEST_CASE("an entry that changes users or alarms, or is malformed, is inexact") {
  EtcdReplay etcd;
  const std::string user_add("\xe2\x44\x00", 3);  // Field 1100.
  CHECK(etcd.replay_bytes(user_add) == "changes users or roles, or is of an unknown type");
  CHECK(etcd.replay(&LogRequest::mutable_auth_disable, pb::AlarmRequest()) ==
        "enables or disables authentication");
  pb::AlarmRequest alarm;
  alarm.set_action(pb::AlarmRequest::ACTIVATE);
  CHECK(etcd.replay(&LogRequest::mutable_alarm, alarm) == "raises an alarm");
  CHECK(etcd.replay_bytes("\x22\x01\xff") == "cannot be decoded");
  CHECK(etcd.put("") == "is a request that graftd rejects");
}

TEST_CASE("an entry on which the versions or the members of etcd disagree is inexact") {
  EtcdReplay etcd;
  CHECK(etcd.grant(7, 60) == "");
  CHECK(etcd.put("b", 7) + etcd.put("c") == "");
  CHECK(etcd.compact(3) == "");
  pb::TxnRequest txn;
  pb::PutRequest& put = *txn.add_success()->mutable_request_put() = put_of("w");
  SUBCASE("a transaction") {
    etcd.user = "ann";
    SUBCASE("with a forbidden lease") { put.set_lease(7); }
    SUBCASE("with a forbidden previous value") { put.set_prev_kv(true); }
    SUBCASE("with a forbidden nested put") {
      *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_put() = put_of("b");
    }
    CHECK(etcd.txn(txn) == "is a transaction that only some versions of etcd permit");
  }
  SUBCASE("a read outside the history") {
    pb::RangeRequest& range = *txn.add_success()->mutable_request_range();
    range.set_key("b");
    for (const int revision : {2, 99}) {
      range.set_revision(revision);
      CHECK(etcd.txn(txn).starts_with("is a transaction whose read fails"));
    }
  }
  SUBCASE("a revocation with an outdated token") {
    etcd.auth_revision = 4;
    CHECK(etcd.revoke(7).starts_with("is a revocation with an outdated token"));
  }
}

}  // namespace graftd::node
