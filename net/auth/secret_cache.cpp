#include "net/auth/secret_cache.hpp"

#include "net/auth/password_hash.hpp"

#include <utility>

namespace graftd::auth {

bool SecretCache::verify(std::string_view secret, const AccessToken& token) {
  if (const auto found = secrets_.find(token.secret_hash); found != secrets_.end()) {
    return net::constant_time_equal(secret, found->second);
  }
  const bool matches = net::constant_time_equal(net::sha256(secret), token.secret_hash);
  if (matches) {
    secrets_.emplace(token.secret_hash, secret);
  }
  return matches;
}

void SecretCache::keep_only(const AuthState& state) {
  std::map<std::string, std::string> old_secrets = std::exchange(secrets_, {});
  for (const auto& [id, token] : state.tokens) {
    secrets_.insert(old_secrets.extract(token.secret_hash));
  }
}

}  // namespace graftd::auth
