#include "core/auth/auth_state.hpp"

#include "core/base/random.hpp"
#include "net/auth/auth_edits.hpp"
#include "net/auth/key_access.hpp"

#include <doctest/doctest.h>

#include <algorithm>

// Tests AuthState: its encoding, range permissions, and edits of users, roles and tokens.

using namespace graftd::auth;
using namespace graftd;

namespace {

AuthState shop_auth_state() {
  return {
      .auth_enabled = true,
      .roles = {{"shop", {.grants = {{kv::prefix_range("shop/"), true, true}}, .observe = true}}},
      .users = {{"ann", {{"admin"}, "hash of ann"}}, {"till", {{"shop"}}}},
      .tokens = {{"1", {"till", "hash of 1"}},
                 {"2", {"ann", "hash of 2", WallInstant(Duration(7)), true}}}};
}

}  // namespace

TEST_CASE("the auth state round-trips, and a truncated encoding denies all access") {
  const std::string bytes = encode_auth_state(shop_auth_state());
  CHECK(decode_auth_state(bytes) == shop_auth_state());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(decode_auth_state(bytes.substr(0, size)) == AuthState{.auth_enabled = true});
  }
}

TEST_CASE("a range is writable exactly when each of its keys is") {
  Random random(1);
  const auto letter = [](std::uint64_t n) { return std::string(1, static_cast<char>('a' + n)); };
  const auto random_range = [&] {
    const std::uint64_t from = random.below(6);
    const std::uint64_t to = from + 1 + random.below(4);
    return kv::KeyRange{letter(from), to > 6 ? std::nullopt : std::optional(letter(to))};
  };
  for (int round = 0; round < 5000; ++round) {
    AuthState state;
    for (const char* role : {"x", "y", "x", "y"}) {
      state.roles[role].grants.push_back({random_range(), true, random.below(2) == 0});
    }
    const Permissions permissions = effective_permissions(state, {{"x", "y"}});
    const kv::KeyRange keys = random_range();
    bool all_writable = true;
    for (std::uint64_t n = 0; n < 8; ++n) {
      const auto covers = [&](const KeyGrant& grant) {
        return grant.write && grant.range.contains(letter(n));
      };
      all_writable = all_writable &&
                     (!keys.contains(letter(n)) || std::ranges::any_of(permissions.grants, covers));
    }
    REQUIRE(can_write(permissions, keys) == all_writable);
  }
}

TEST_CASE("a removed role or user leaves nothing that a new one with its name could inherit") {
  AuthState state = shop_auth_state();
  CHECK(try_remove_role(state, "shop"));
  CHECK(state.users["till"].roles.empty());
  CHECK(try_remove_user(state, "till"));
  CHECK(try_set_password(state, "ann", "another"));
  CHECK(state.tokens.empty());
  const std::string description = describe_changes(shop_auth_state(), state);
  CHECK(description.find("removed token 1 for user till") != std::string::npos);
  CHECK(description.find("hash") == std::string::npos);
}

TEST_CASE("a change that would lock out the administrators is rejected") {
  AuthState state = shop_auth_state();
  CHECK(try_remove_user(state, "ann"));
  CHECK_FALSE(require_no_lockout(shop_auth_state(), state, "ann"));
  CHECK_FALSE(try_remove_role(state, "admin"));
  CHECK_FALSE(try_set_role(state, "admin", {}));
  const AuthState first{.auth_enabled = true, .users = {{"bob", {{"admin"}}}}};
  CHECK_FALSE(require_no_lockout({}, first, "ann"));
  CHECK(require_no_lockout({}, first, "bob"));
}

TEST_CASE("a login beyond the limit evicts the oldest login token") {
  AuthState state = shop_auth_state();
  for (std::size_t n = 0; n < login_tokens_max; ++n) {
    CHECK(state.tokens.contains("2"));
    CHECK(
        try_add_token(state, "n" + std::to_string(n), {"ann", "", WallInstant(Duration(9)), true}));
  }
  CHECK(!state.tokens.contains("2"));
  CHECK(state.tokens.size() == login_tokens_max + 1);
}
