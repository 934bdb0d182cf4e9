#include "cmd/restore/etcd_users.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd::restore;
using namespace graftd;

TEST_CASE("an etcd user gains no access by the import") {
  store::etcd::AuthData data{.enabled = true};
  data.roles["root"] = {};
  data.roles["admin"] = {
      {"a", "b", true, false}, {"", std::string(1, '\0'), true, true}, {"z", "c", true, true}};
  data.users["root"] = {.roles = {"root"}};
  data.users["ann"] = {"$2a$31$" + std::string(53, 'a'), {"admin", "chaos"}};
  const ImportedUsers imported = import_etcd_users(data);
  const auth::AuthState& state = imported.state;
  CHECK(state.auth_enabled);
  CHECK(auth::effective_permissions(state, state.users.at("root")).admin);
  const auth::Permissions expected{.grants = {{.range = {"a", "b"}, .read = true}}};
  CHECK((auth::effective_permissions(state, state.users.at("ann")) == expected));
  CHECK(state.users.at("ann").password_hash.empty());
  CHECK((imported.dropped_passwords == std::vector<std::string>{"ann"}));
}
