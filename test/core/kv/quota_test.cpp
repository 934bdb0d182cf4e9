#include "core/kv/quota/quota.hpp"

#include "core/kv/command.hpp"
#include "core/kv/request.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

// Tests the accounting and the enforcement of the storage quota.

using namespace graftd::kv;

namespace graftd::test {

namespace {

// A store with a quota of 10,000 bytes, of which each key that put() writes takes 1,000.
struct QuotaFixture {
  QuotaFixture() { set_quotas(10'000, 20'000); }

  TxnError apply(const Command& command) {
    return store.apply({++index}, encode_command(command)).error;
  }

  TxnError execute(Operation operation) { return apply(Txn{{}, {std::move(operation)}, {}}); }

  TxnError put(char key, std::size_t cost = 1000) {
    return apply(Put{{{{key}, std::string(cost - Quota::bytes_per_key - 1, 'v')}}});
  }

  void set_quotas(std::uint64_t first, std::uint64_t second, bool is_second_strict = false) {
    Configuration configuration;
    configuration.members[{"n0"}].quota_bytes = first;
    configuration.members[{"n1"}].quota_bytes = second;
    configuration.members[{"n1"}].strict_quota_bytes = is_second_strict ? second : 0;
    apply(ChangeConfiguration{configuration});
  }

  void fill() {
    for (char key = 'a'; key < 'k'; ++key) {
      REQUIRE(put(key) == TxnError::none);
    }
    REQUIRE(put('k') == TxnError::quota_exceeded);
  }

  StateMachine store;
  const QuotaStatus& usage = store.quota().status();
  std::uint64_t index = 0;
};

}  // namespace

TEST_CASE_FIXTURE(QuotaFixture, "the quota is the smallest one that a member has announced") {
  CHECK(usage.limit_bytes == 10'000);
  set_quotas(0, 20'000);
  CHECK(usage.limit_bytes == 20'000);
  set_quotas(0, 0);
  CHECK(put('a', 1'000'000) == TxnError::none);
}

TEST_CASE_FIXTURE(QuotaFixture, "the usage covers keys, leases and the uncompacted history") {
  put('a');
  put('a');
  CHECK(usage.live_bytes == 1000);
  CHECK(usage.history_bytes == Quota::bytes_per_change + 1 + 1000);
  execute(GrantLeaseOp{{7}, std::chrono::seconds(5)});
  execute(UpdateOp{"a", std::nullopt, LeaseId{7}});
  CHECK(usage.live_bytes == 1000 + Quota::bytes_per_lease + Quota::bytes_per_attachment + 1);
  execute(RevokeLeaseOp{{7}});
  CHECK(usage.live_bytes == 0);
  apply(CompactHistory{});
  CHECK(usage.used_bytes() == 0);
  put('a');
  apply(BumpRevision{.amount = 1000});
  put('b');
  CHECK(usage.history_bytes == Quota::bytes_per_change + 1);
}

TEST_CASE_FIXTURE(QuotaFixture, "overwrites force compactions and are never rejected") {
  for (int i = 0; i < 200; ++i) {
    REQUIRE(put(static_cast<char>('a' + i % 4)) == TxnError::none);
    REQUIRE(usage.used_bytes() <= 10'000);
  }
  CHECK(!usage.alarms.has(AlarmType::no_space));
  CHECK(store.revisions().current.value - store.revisions().compacted.value >= 4);
}

TEST_CASE_FIXTURE(QuotaFixture, "the usage does not depend on when compacted history is freed") {
  QuotaFixture eager;
  for (std::size_t i = 0; i < 200; ++i) {
    const auto key = static_cast<char>('a' + i % 7);
    const std::size_t cost = 200 + i * 37 % 2000;
    REQUIRE(put(key, cost) == eager.put(key, cost));
    eager.store.history().discard_compacted();
    eager.store.quota().discard_before(eager.store.history().retained());
    REQUIRE(usage == eager.usage);
    REQUIRE(store.revisions().compacted == eager.store.revisions().compacted);
  }
  CHECK(eager.store.quota().pinned().total == 0);
  CHECK(store.quota().pinned().total > 0);
}

TEST_CASE_FIXTURE(QuotaFixture, "during the alarm only writes that add data are rejected") {
  fill();
  const Revision revision = store.revisions().current;
  CHECK(usage.alarms.has_automatic());
  CHECK(execute(PutOp{"new", ""}) == TxnError::quota_exceeded);
  CHECK(execute(GrantLeaseOp{{}, std::chrono::seconds(5)}) == TxnError::quota_exceeded);
  CHECK(execute(UpdateOp{"a", std::string(1000, 'v'), {}}) == TxnError::quota_exceeded);
  CHECK(store.revisions().current == revision);
  CHECK(put('a') == TxnError::none);
  CHECK(execute(UpdateOp{"a", "short", {}}) == TxnError::none);
  CHECK(put('k', 200) == TxnError::quota_exceeded);
  CHECK(apply(SetAuth{{{1}, "users"}}) == TxnError::none);
  CHECK(execute(RangeOp{prefix_range("")}) == TxnError::none);
}

TEST_CASE_FIXTURE(QuotaFixture, "large values do not count as memory") {
  Configuration configuration;
  configuration.members[{"n0"}] = {.quota_bytes = 10'000, .disk_quota_bytes = 100'000};
  apply(ChangeConfiguration{configuration});
  for (char key = 'a'; key < 'k'; ++key) {
    REQUIRE(put(key) == TxnError::none);
  }
  CHECK(put('k', 80'000) == TxnError::none);
  SUBCASE("the disk bounds them") { CHECK(put('l', 20'000) == TxnError::quota_exceeded); }
  SUBCASE("memory still bounds small values") {
    for (char key = 'A'; put(key, 500) == TxnError::none; ++key) {
    }
    CHECK(usage.live_bytes < 99'000);
    CHECK(usage.memory_live_bytes() > 9'500);
  }
}

TEST_CASE_FIXTURE(QuotaFixture, "the alarm clears once the live data is below 90 percent") {
  fill();
  apply(Delete{"a"});
  CHECK(usage.alarms.has(AlarmType::no_space));
  SUBCASE("a delete") { apply(Delete{"b"}); }
  SUBCASE("a range delete") { execute(DeleteRangeOp{prefix_range("")}); }
  SUBCASE("a larger quota") { set_quotas(30'000, 20'000); }
  CHECK(!usage.alarms.has(AlarmType::no_space));
  CHECK(usage.used_bytes() < usage.limit_bytes / 10 * 9);
  CHECK(put('k') == TxnError::none);
}

TEST_CASE_FIXTURE(QuotaFixture, "the values of a compacted range delete make room for new data") {
  fill();
  execute(DeleteRangeOp{prefix_range("")});
  const Revision deleted_at = store.revisions().current;
  CHECK(store.revisions().compacted == deleted_at);
  put('a');
  CHECK(store.revisions().compacted > deleted_at);
}

TEST_CASE_FIXTURE(QuotaFixture, "a quota below the live data raises the alarm") {
  put('a', 5000);
  set_quotas(10'000, 4000);
  CHECK(usage.alarms.has(AlarmType::no_space));
  CHECK(usage.history_bytes == 0);
  apply(Delete{"a"});
  CHECK(!usage.alarms.has(AlarmType::no_space));
}

TEST_CASE_FIXTURE(QuotaFixture, "a manual alarm rejects all puts until it is disarmed") {
  put('a');
  put('b');
  apply(SetAlarm{{AlarmType::no_space, 7}});
  CHECK(put('a') == TxnError::quota_exceeded);
  CHECK(apply(Delete{"b"}) == TxnError::none);
  CHECK(usage.alarms.all() == std::vector{Alarm{AlarmType::no_space, 7}});
  apply(SetAlarm{{AlarmType::no_space, 8}});
  apply(SetAlarm{{AlarmType::no_space, 7}, false});
  CHECK(put('a') == TxnError::quota_exceeded);
  apply(SetAlarm{{AlarmType::no_space, 8}, false});
  CHECK(put('a') == TxnError::none);
}

TEST_CASE_FIXTURE(QuotaFixture, "a strict quota keeps the history and its alarm") {
  set_quotas(10'000, 20'000, true);
  for (int i = 0; i < 19; ++i) {
    REQUIRE(put('a', 500) == TxnError::none);
  }
  SUBCASE("put") { CHECK(put('a', 500) == TxnError::quota_exceeded); }
  SUBCASE("transaction") {
    CHECK(execute(PutOp{"a", std::string(179, 'v')}) == TxnError::quota_exceeded);
  }
  CHECK(usage.memory_bytes == 9661);
  CHECK(apply(Delete{"a"}) == TxnError::none);
  CHECK(store.revisions().compacted == Revision{});
  apply(CompactHistory{});
  CHECK(usage.used_bytes() == 0);
  CHECK(put('a') == TxnError::quota_exceeded);
  apply(SetAlarm{usage.alarms.all().at(0), false});
  CHECK(put('a') == TxnError::none);
}

TEST_CASE_FIXTURE(QuotaFixture, "a strict quota counts encoded bytes, as etcd does") {
  Configuration configuration;
  configuration.members[{"n0"}] = {.quota_bytes = 1'000'000, .strict_quota_bytes = 8000};
  apply(ChangeConfiguration{configuration});
  CHECK(usage.limit_bytes == 8000);
  // Each version takes 48 + 4 + 28 bytes, and half of the puts overwrite a key.
  for (int i = 0; i < 100; ++i) {
    REQUIRE(execute(PutOp{std::to_string(1000 + i % 50), std::string(28, 'v')}) == TxnError::none);
  }
  CHECK(usage.live_bytes == 4000);
  CHECK(usage.history_bytes == 4000);
  CHECK(usage.memory_bytes > 3 * usage.used_bytes());
  CHECK(execute(PutOp{"1000", ""}) == TxnError::quota_exceeded);
  apply(Delete{"1000"});
  CHECK(usage.used_bytes() == 8052);
}

TEST_CASE_FIXTURE(QuotaFixture, "logins do not count toward a strict quota") {
  set_quotas(10'000, 20'000, true);
  for (std::uint64_t revision = 1; revision <= 3; ++revision) {
    REQUIRE(apply(SetAuth{{{revision}, std::string(30'000, 'v')}}) == TxnError::none);
    CHECK(usage.used_bytes() == 0);
  }
}

TEST_CASE_FIXTURE(QuotaFixture, "a CORRUPT alarm allows only logins and lease expiry") {
  put('a');
  execute(GrantLeaseOp{{5}, std::chrono::seconds(5)});
  apply(SetAlarm{{AlarmType::corrupt, 7}});
  CHECK(put('a') == TxnError::corrupt);
  CHECK(apply(Delete{"a"}) == TxnError::corrupt);
  CHECK(apply(CompactHistory{}) == TxnError::corrupt);
  CHECK(execute(RevokeLeaseOp{{5}}) == TxnError::corrupt);
  CHECK(apply(Noop{}) == TxnError::none);
  CHECK(execute(RevokeLeaseOp{{5}, {index}}) == TxnError::none);
  CHECK(apply(SetAuth{{{1}, "users"}}) == TxnError::none);
  apply(SetAlarm{{AlarmType::corrupt, 7}, false});
  CHECK(put('a') == TxnError::none);
}

TEST_CASE("alarms are limited for each type and survive encoding") {
  Alarms alarms;
  for (std::uint64_t id = 0; id < 2 * Alarms::per_type_max; ++id) {
    alarms.raise({AlarmType::corrupt, id});
  }
  alarms.raise({.member_id = 1, .is_automatic = true});
  CHECK(alarms.all().size() == Alarms::per_type_max + 1);
  std::string bytes;
  ByteWriter out(bytes);
  write_alarms(out, alarms);
  ByteReader in(bytes);
  CHECK(read_alarms(in) == alarms);
  CHECK(in.finished());
}

}  // namespace graftd::test
