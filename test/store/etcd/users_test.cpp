#include "store/etcd/users.hpp"

#include "store/etcd/bolt_file.hpp"

#include <doctest/doctest.h>

#include <etcd_records.pb.h>
#include <string>
#include <vector>

// Tests the conversion of users and roles between graftd's form and etcd's.

namespace graftd::store::etcd {

TEST_CASE("an etcd user gains no access by the import") {
  using Permission = etcd_records::Role::Permission;
  etcd_records::Role admin;
  const auto grant = [&](Permission::Type type, const std::string& key, const std::string& end) {
    Permission& permission = *admin.add_permissions();
    permission.set_type(type);
    permission.set_key(key);
    permission.set_range_end(end);
  };
  grant(Permission::READ, "a", "b");
  grant(Permission::READWRITE, "", std::string(1, '\0'));
  grant(Permission::READWRITE, "z", "c");
  etcd_records::User root;
  root.add_roles("root");
  etcd_records::User ann;
  ann.set_password("$2a$31$" + std::string(53, 'a'));
  ann.add_roles("admin");
  ann.add_roles("chaos");
  const Users imported =
      from_etcd({.settings = {{"authEnabled", "\1"}},
                 .roles = {{"root", ""}, {"admin", admin.SerializeAsString()}},
                 .users = {{"root", root.SerializeAsString()}, {"ann", ann.SerializeAsString()}}});
  const auth::AuthState& state = imported.state;
  CHECK(state.auth_enabled);
  CHECK(auth::effective_permissions(state, state.users.at("root")).admin);
  const auth::Permissions expected{.grants = {{.range = {"a", "b"}, .read = true}}};
  CHECK((auth::effective_permissions(state, state.users.at("ann")) == expected));
  CHECK(state.users.at("ann").password_hash.empty());
  CHECK((imported.dropped_passwords == std::vector<std::string>{"ann"}));
}

TEST_CASE("the export keeps passwords, key permissions and administrators, and nothing else") {
  const std::string hash = "$2a$04$" + std::string(53, 'a');
  const auth::KeyGrant key{kv::single_key_range("k"), true, false};
  const auth::KeyGrant prefix{kv::prefix_range("a/"), true, true};
  const auth::KeyGrant rest{{"x", std::nullopt}, false, true};
  const auth::KeyGrant empty{{"", ""}, true, true};
  const Users users = from_etcd(
      to_etcd({.auth_enabled = true,
               .roles = {{"app", {.grants = {rest, key, empty, prefix}, .chaos = true}}},
               .users = {{"ann", {{"app", "undefined"}, hash}}, {"boss", {{"admin"}, ""}}},
               .tokens = {{"id", {.user = "ann"}}}},
              {1}));
  const auth::AuthState expected{.auth_enabled = true,
                                 .roles = {{"app", {.grants = {prefix, key, rest}}}},
                                 .users = {{"ann", {{"app"}, hash}}, {"boss", {{"root"}, ""}}}};
  CHECK((users.state == expected));
  CHECK(users.dropped_passwords.empty());
}

TEST_CASE("a malformed user or role is an error") {
  CHECK_THROWS_AS(from_etcd({.users = {{"ann", "\xff"}}}), CorruptFileError);
  CHECK_THROWS_AS(from_etcd({.roles = {{"app", "\xff"}}}), CorruptFileError);
}

}  // namespace graftd::store::etcd
