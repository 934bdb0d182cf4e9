#pragma once

#include <chrono>
#include <cstddef>

namespace graftd::auth {

// The default and the range of the time for which an unused login token stays valid.
constexpr std::chrono::hours login_ttl_default{12};
constexpr std::chrono::seconds login_ttl_min{5};  // A token is extended at most once a second.
constexpr std::chrono::days login_ttl_max{365};

// The decisions by which a node admits clients, on the HTTP API and the etcd API alike. The
// defaults are graftd's rules. Users, roles and key permissions mean the same whatever the
// decisions are. docs/guides/etcd-compatibility.md says who needs each difference.
struct AccessRules {
  // While authentication is disabled, every client that can connect has full access, even on a node
  // that requires TLS, and only the Auth API creates users and enables it. If false, both need a
  // client certificate, and the first administrator that the HTTP API creates enables it.
  bool open_until_auth_enable = false;
  // The Auth API may use graftd's built-in roles, such as "admin", and AuthEnable needs any
  // administrator. If false, it needs the user "root" with the role "root", and neither can be
  // removed afterward.
  bool has_builtin_roles = true;
  // The name in a client certificate identifies the user even without -client-cert-auth, and in a
  // request that an HTTP proxy may have relayed.
  bool certificates_always_name_users = true;
  std::size_t password_bytes_min = 8;  // The length of the shortest password that may be set.
  // UserAdd and RoleAdd accept any name of up to 1,024 bytes, not only those of the HTTP API.
  bool accepts_any_name = false;
  // A user with only read grants may grant, renew and revoke leases that have no keys.
  bool readers_may_hold_leases = false;
  // A user may call UserGet for itself and RoleGet for its own roles.
  bool any_user_may_read_own_roles = false;
  bool anyone_may_read_metrics = false;  // /metrics on the client port needs no credentials.
  // A verified certificate whose name is no user may call Status and list the alarms.
  bool any_certificate_may_probe = false;
};

// The decisions that etcd's clients and deployments depend on.
constexpr AccessRules etcd_access_rules{
    .open_until_auth_enable = true,
    .has_builtin_roles = false,
    .certificates_always_name_users = false,
    .password_bytes_min = 0,
    .accepts_any_name = true,
    .readers_may_hold_leases = true,
    .any_user_may_read_own_roles = true,
    .anyone_may_read_metrics = true,
    .any_certificate_may_probe = true,
};

}  // namespace graftd::auth
