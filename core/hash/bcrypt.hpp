#pragma once

#include "core/text/number.hpp"

#include <string_view>

// The stored form of a password. net/auth/password_hash.hpp computes it.

namespace graftd {

// The range and the default of bcrypt's cost, the logarithm of its rounds. The default is etcd's
// and takes about 60 ms. The maximum bounds how long an anonymous client can occupy the hash
// thread.
constexpr int bcrypt_cost_min = 4;
constexpr int bcrypt_cost_default = 10;
constexpr int bcrypt_cost_max = 14;

// Returns true if `hash` is a bcrypt hash, as etcd stores it, with at most bcrypt_cost_max.
inline bool is_supported_bcrypt(std::string_view hash) {
  const bool has_version =
      hash.starts_with("$2a$") || hash.starts_with("$2b$") || hash.starts_with("$2y$");
  if (!has_version || hash.size() != 60 || hash[6] != '$') {
    return false;
  }
  const int cost = parse_number<int>(hash.substr(4, 2)).value_or(0);
  return cost >= bcrypt_cost_min && cost <= bcrypt_cost_max;
}

}  // namespace graftd
