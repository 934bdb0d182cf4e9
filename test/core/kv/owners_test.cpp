#include "core/kv/leases.hpp"
#include "core/kv/sessions.hpp"
#include "core/kv/state_machine.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests how users share leases and sessions.

using namespace graftd::kv;
using namespace graftd;

TEST_CASE("a user gets half of the free leases, and an administrator always gets one") {
  Leases leases;
  const auto grant_all = [&](OwnerId owner) {
    std::size_t granted = 0;
    for (; leases.has_room_for(owner, 100); ++granted) {
      leases.grant({leases.all().size() + 1}, std::chrono::seconds(1), {}, owner);
    }
    return granted;
  };
  CHECK(grant_all({1}) == 50);
  CHECK(grant_all({2}) == 25);
  CHECK(leases.has_room_for({}, 1));

  Leases loaded;
  for (const Leases::SavedRecord& record : leases.records()) {
    REQUIRE(loaded.load(record.id, *record.bytes));
  }
  CHECK(loaded == leases);
  CHECK_FALSE(loaded.has_room_for({2}, 100));
  loaded.revoke({75});
  CHECK(loaded.has_room_for({2}, 100));
}

TEST_CASE("a lease belongs to the owner in the guard of its log entry") {
  StateMachine store;
  const Txn grant{.then_ops = {GrantLeaseOp{{7}, std::chrono::seconds(5)}}};
  store.apply({1}, encode_command(grant, AuthGuard{.owner = {42}}));
  CHECK(store.leases().find({7})->owner.value == 42);
}

TEST_CASE("the owner with the most sessions loses one, also after a snapshot was loaded") {
  Index index;
  const SessionStamp stamp{.time_us = 1, .ttl_us = 1000, .sessions_max = 4};
  const auto open = [&](Sessions& table, OwnerId owner) {
    index = index.next();
    table.open(index, {"s", stamp}, owner);
    return session_id("s", index);
  };
  const auto is_accepted = [&](Sessions& table, const std::string& id) {
    index = index.next();
    return std::holds_alternative<Sessions::NewWrite>(
        table.register_write(index, {{id, index.value}, stamp, Delete{"k"}}));
  };
  Sessions sessions;
  const std::string quiet = open(sessions, {1});
  const std::string noisy = open(sessions, {2});
  open(sessions, {2});
  open(sessions, {2});
  Sessions loaded;
  for (const StateRecord& record : sessions.records()) {
    REQUIRE(loaded.load(record.name, record.bytes));
  }
  CHECK(loaded == sessions);
  CHECK(is_accepted(loaded, open(loaded, {3})));
  CHECK(is_accepted(loaded, quiet));
  CHECK_FALSE(is_accepted(loaded, noisy));
}
