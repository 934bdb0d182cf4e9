#include "core/kv/auth_record.hpp"

#include "core/kv/snapshot.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests how the users and roles are changed, hashed and saved.

namespace graftd::kv {

TEST_CASE("SetAuth is a compare-and-swap that changes the state hash but not the revision") {
  StateMachine store;
  CHECK(store.apply({1}, encode_command(SetAuth{{{1}, "ann"}})).error == TxnError::none);
  CHECK(store.apply({2}, encode_command(SetAuth{{{1}, "bob"}})).error == TxnError::auth_changed);
  CHECK(store.apply({3}, encode_command(SetAuth{{{3}, "bob"}})).error == TxnError::auth_changed);
  CHECK(store.auth() == AuthRecord{{1}, "ann"});
  CHECK(store.digest() != StateMachine().digest());
  CHECK(store.revisions().current == Revision{1});
  CHECK(store.history().size() == 0);
  CHECK(store.size() == 0);
}

TEST_CASE("a guard outlives harmless changes, but no other change between them") {
  StateMachine store;
  const auto change = [&](std::uint64_t revision, std::uint64_t harmless) {
    store.apply({revision}, encode_command(SetAuth{{{revision}, "users", harmless}}));
  };
  change(1, 0);
  change(2, 1);
  change(3, 1);
  CHECK(store.is_stale({.auth_revision = {0}}));
  CHECK_FALSE(store.is_stale({.auth_revision = {1}}));
  change(4, 0);
  change(5, 1);
  CHECK(store.is_stale({.auth_revision = {3}}));
  CHECK_FALSE(store.is_stale({.auth_revision = {4}}));
}

TEST_CASE("the auth record is in every full snapshot, and in a delta only after a change") {
  StateMachine store;
  Sessions sessions;
  const std::string name(auth_record_name);
  store.apply({1}, encode_command(SetAuth{{{1}, "ann"}}));
  const std::string saved = drain_record_changes(store, sessions).at(name).value();
  CHECK_FALSE(drain_record_changes(store, sessions).contains(name));
  CHECK(collect_records(store, sessions).back().bytes == saved);

  StateMachine loaded;
  Leases leases;
  CHECK_FALSE(load_record({sessions, leases, loaded}, name, saved + "x"));
  CHECK(load_record({sessions, leases, loaded}, name, saved));
  CHECK_FALSE(load_record({sessions, leases, loaded}, name, saved));
  CHECK(loaded.digest() == store.digest());
}

}  // namespace graftd::kv
