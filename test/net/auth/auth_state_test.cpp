#include "net/auth/auth_state.hpp"

#include "core/random.hpp"
#include "net/auth/auth_edits.hpp"
#include "net/auth/key_access.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace graftd;

namespace {

Roster shop() {
  return {.closed = true,
          .roles = {{"shop", {.grants = {{beginning_with("shop/"), true, true}}, .observe = true}}},
          .users = {{"ann", {{"admin"}, "hash of ann"}}, {"till", {{"shop"}}}},
          .tokens = {{"1", {"till", "hash of 1"}},
                     {"2", {"ann", "hash of 2", WallInstant(Duration(7)), true}}}};
}

}  // namespace

TEST_CASE("a roster is read as it was written, and a part of one lets nobody in") {
  const std::string bytes = encode_roster(shop());
  CHECK(decode_roster(bytes) == shop());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(decode_roster(bytes.substr(0, size)) == Roster{.closed = true});
  }
}

TEST_CASE("a range is allowed exactly when each of its keys is") {
  Random random(1);
  const auto letter = [](std::uint64_t n) { return std::string(1, static_cast<char>('a' + n)); };
  const auto some_range = [&] {
    const std::uint64_t from = random.below(6);
    const std::uint64_t to = from + 1 + random.below(4);
    return KeyRange{letter(from), to > 6 ? std::nullopt : std::optional(letter(to))};
  };
  for (int round = 0; round < 5000; ++round) {
    Roster roster;
    for (const char* role : {"x", "y", "x", "y"}) {
      roster.roles[role].grants.push_back({some_range(), true, random.below(2) == 0});
    }
    const Rights rights = rights_of(roster, {{"x", "y"}});
    const KeyRange keys = some_range();
    bool each = true;
    for (std::uint64_t n = 0; n < 8; ++n) {
      const auto has = [&](const KeyGrant& it) { return it.write && it.keys.holds(letter(n)); };
      each = each && (!keys.holds(letter(n)) || std::ranges::any_of(rights.grants, has));
    }
    REQUIRE(may_write(rights, keys) == each);
  }
}

TEST_CASE("what is removed leaves nothing that a new one of its name would inherit") {
  Roster roster = shop();
  CHECK(!remove_role(roster, "shop"));
  CHECK(roster.users["till"].roles.empty());
  CHECK(!remove_user(roster, "till"));
  CHECK(!set_password(roster, "ann", "another"));
  CHECK(roster.tokens.empty());
  const std::string told = differences_of(shop(), roster);
  CHECK(told.find("removed token 1 for user till") != std::string::npos);
  CHECK(told.find("hash") == std::string::npos);
}

TEST_CASE("no change locks the administrators out") {
  Roster roster = shop();
  CHECK(!remove_user(roster, "ann"));
  CHECK(lockout_of(shop(), roster, "ann"));
  CHECK(remove_role(roster, "admin"));
  CHECK(set_role(roster, "admin", {}));
  const Roster first{.closed = true, .users = {{"bob", {{"admin"}}}}};
  CHECK(lockout_of({}, first, "ann"));
  CHECK(!lockout_of({}, first, "bob"));
}

TEST_CASE("one login too many ends the oldest") {
  Roster roster = shop();
  for (std::size_t n = 0; n < logins_max; ++n) {
    CHECK(roster.tokens.contains("2"));
    CHECK(!add_token(roster, "n" + std::to_string(n), {"ann", "", WallInstant(Duration(9)), true}));
  }
  CHECK(!roster.tokens.contains("2"));
  CHECK(roster.tokens.size() == logins_max + 1);
}
