#pragma once

#include <chrono>
#include <cstdint>

namespace graftd::auth {

// The default and the range of the time for which an unused login token stays valid.
constexpr std::chrono::hours login_ttl_default{12};
constexpr std::chrono::seconds login_ttl_min{5};  // A token is extended at most once a second.
constexpr std::chrono::days login_ttl_max{365};

// The rules by which a node admits clients, on the HTTP API and the etcd API alike. Users, roles
// and key permissions mean the same under both. See docs/operations/security.md.
enum class AccessRules : std::uint8_t {
  // Only a client with a certificate can create the first users, and the first administrator that
  // is created through the HTTP API enables authentication.
  graftd,
  // Every client that can connect has full access until AuthEnable is called. Passwords and names
  // are unrestricted, the only built-in role is "root", and each method requires what it does in
  // etcd.
  etcd,
};

}  // namespace graftd::auth
