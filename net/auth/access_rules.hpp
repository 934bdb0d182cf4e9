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
// decisions are. docs/operations/security.md compares the two sets that an operator can choose.
struct AccessRules {
  // ---- Enabling authentication ----

  // While authentication is disabled, every client that can connect has full access, even on a node
  // that requires TLS, and may create users. If false, both need a client certificate.
  bool open_until_auth_enable = false;
  // The HTTP API may change users, roles and tokens while authentication is disabled, and its first
  // administrator enables authentication. If false, it may change them only after AuthEnable.
  bool http_api_enables_auth = true;
  // AuthEnable needs the user "root" with the role "root", and neither can be removed afterward. If
  // false, any administrator suffices.
  bool requires_root_user = false;
  // Login tokens stay valid after AuthDisable, and so work again after the next AuthEnable.
  bool logins_survive_auth_disable = true;

  // ---- Identifying a client ----

  // The name in a client certificate identifies the user even without -client-cert-auth.
  bool certificates_always_name_users = true;
  // A client certificate counts as a credential on the JSON gateway.
  bool gateway_accepts_certificates = true;

  // ---- Users, roles and passwords ----

  std::size_t password_bytes_min = 8;  // The length of the shortest password that may be set.
  // UserChangePassword may set a bcrypt hash instead of a password.
  bool accepts_hashed_passwords = false;
  // UserAdd and RoleAdd accept any name of up to 1,024 bytes, not only those of the HTTP API.
  bool accepts_any_name = false;
  // The Auth API may use graftd's built-in roles, such as "admin", without adding them.
  bool auth_api_has_builtin_roles = true;

  // ---- What a user may do without a permission ----

  // A user without any key grant may use the routes for keys, for example to open a watch stream.
  // Each key that a request accesses still needs a grant.
  bool any_user_may_use_key_routes = false;
  // A user without a write grant may grant, renew and revoke leases. The keys of a lease still need
  // a grant.
  bool any_user_may_hold_leases = false;
  // A user may read the TTL of a lease without a grant for the keys of that lease.
  bool any_user_may_read_lease_ttl = false;
  // A user without the permission "observe" may call LeaseLeases.
  bool any_user_may_list_leases = false;
  // A user may call UserGet for itself and RoleGet for its own roles.
  bool any_user_may_read_own_roles = false;
  // A user who is not an administrator may call AuthStatus.
  bool any_user_may_read_auth_status = true;

  // ---- What a client may do without credentials ----

  bool anyone_may_read_metrics = false;  // /metrics on the client port needs no credentials.
  // MemberList includes the header and the peer URLs for a client without credentials.
  bool anyone_may_read_full_member_list = false;
};

// The decisions that etcd makes.
constexpr AccessRules etcd_access_rules{
    .open_until_auth_enable = true,
    .http_api_enables_auth = false,
    .requires_root_user = true,
    .logins_survive_auth_disable = false,
    .certificates_always_name_users = false,
    .gateway_accepts_certificates = false,
    .password_bytes_min = 0,
    .accepts_hashed_passwords = true,
    .accepts_any_name = true,
    .auth_api_has_builtin_roles = false,
    .any_user_may_use_key_routes = true,
    .any_user_may_hold_leases = true,
    .any_user_may_read_lease_ttl = true,
    .any_user_may_list_leases = true,
    .any_user_may_read_own_roles = true,
    .any_user_may_read_auth_status = false,
    .anyone_may_read_metrics = true,
    .anyone_may_read_full_member_list = true,
};

}  // namespace graftd::auth
