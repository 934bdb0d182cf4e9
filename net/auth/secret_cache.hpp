#pragma once

#include "core/auth/auth_state.hpp"

#include <map>
#include <string>
#include <string_view>

namespace graftd::auth {

// Verifies the secrets of tokens, and remembers the right ones, which saves a hash for each
// request. Not thread-safe.
class SecretCache {
 public:
  // Returns true if `secret` is the secret of `token`. The comparison takes constant time.
  bool verify(std::string_view secret, const AccessToken& token);
  // Forgets the secrets of all tokens that `state` lacks.
  void keep_only(const AuthState& state);

 private:
  std::map<std::string, std::string> secrets_;  // By their hashes.
};

}  // namespace graftd::auth
