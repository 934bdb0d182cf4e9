#include "net/auth/client_identity.hpp"

#include <boost/beast/core/string.hpp>

namespace graftd::auth {

namespace {

constexpr std::string_view bearer_prefix = "bearer ";  // RFC 6750 §2.1
// Anything longer is not a token, and is neither hashed nor looked up through the leader.
constexpr std::size_t token_bytes_max = 128;

}  // namespace

ClientIdentity::ClientIdentity(Authorizer& authorizer, Credentials credentials)
    : authorizer_(authorizer), credentials_(std::move(credentials)) {
  std::string_view token = credentials_.authorization;
  if (boost::beast::iequals(token.substr(0, bearer_prefix.size()), bearer_prefix)) {
    token.remove_prefix(bearer_prefix.size());
  }
  if (const std::size_t dot = token.find('.');
      dot != std::string_view::npos && token.size() <= token_bytes_max) {
    token_id_ = token.substr(0, dot);
    token_secret_ = token.substr(dot + 1);
  }
}

void ClientIdentity::identify(bool uses_protected_route) {
  const AccessToken* token = find_token();
  const WallInstant now = token != nullptr ? authorizer_.wall_now() : WallInstant{};
  if (token != nullptr && !token->is_expired(now) &&
      authorizer_.secrets().verify(token_secret_, *token)) {
    user_ = token->user;
    authorizer_.token_extender().record_use(token_id_, *token, now);
    if (const ActiveAuthState& active = authorizer_.current_state(); active.state.auth_enabled) {
      identify_account(active.trust_of(user_));
    }
  } else if (!has_token() && has_certificate()) {
    user_ = credentials_.certificate->name;
    identify_account(authorizer_.current_state().trust_of(*credentials_.certificate));
  }
  if (!is_trusted_ && !authorizer_.service().requires_credentials()) {
    is_trusted_ = true;
    if (uses_protected_route) {
      identify_account(net::Trust::user);
    }
  }
}

bool ClientIdentity::has_doubtful_token() const {
  const AccessToken* token = find_token();
  return token == nullptr ? !token_id_.empty() : token->is_expired(authorizer_.wall_now());
}

Requester ClientIdentity::requester() const {
  const net::ClientAccount* client = credentials_.account.get();
  const auto penalty = client != nullptr ? client->failed_logins() : 0;
  return {
      .user = user_,
      .address = client != nullptr ? client->address() : without_port(credentials_.remote_address),
      .connection = credentials_.remote_address,
      .penalty = penalty};
}

void ClientIdentity::identify_account(net::Trust trust) {
  is_trusted_ = trust != net::Trust::anonymous;
  if (is_trusted_ && credentials_.account != nullptr) {
    credentials_.account->identify(user_, trust);
  }
}

void ClientIdentity::on_logged_in() {
  identify_account(authorizer_.current_state().trust_of(user_));
}

const AccessToken* ClientIdentity::find_token() const {
  const auto& tokens = authorizer_.current_state().state.tokens;
  const auto found = tokens.find(token_id_);
  return found != tokens.end() ? &found->second : nullptr;
}

bool ClientIdentity::is_token_still_accepted() const {
  const AccessToken* token = find_token();
  return token != nullptr && token->user == user_ &&
         (token->from_login || !token->is_expired(authorizer_.wall_now()));
}

void ClientIdentity::record_token_use(WallInstant now) const {
  if (const AccessToken* token = user_.empty() ? nullptr : find_token()) {
    authorizer_.token_extender().record_use(token_id_, *token, now);
  }
}

}  // namespace graftd::auth
