#pragma once

#include "net/auth/authorizer.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/peer_identity.hpp"
#include "net/clients/request_meter.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::auth {

// The credentials that a client presented with a request, and the client's address.
struct Credentials {
  std::string remote_address{};  // "ip:port"
  // The identity in the verified TLS client certificate, or null if the client presented none.
  std::shared_ptr<const net::PeerIdentity> certificate{};
  // "Bearer ID.SECRET" (RFC 6750 §2.1), or "ID.SECRET" as etcd clients send it. Empty if absent.
  // Not verified yet.
  std::string authorization{};
  // The resources of the client's connection, or null if the node makes the request itself.
  std::shared_ptr<net::ClientAccount> account{};
  std::shared_ptr<net::RequestMeter> meter{};  // The request's meter, or null.
  bool may_be_relayed = true;                  // The certificate may be that of an HTTP proxy.
};

// Establishes who the client of one request is. A token identifies the user; without a token, the
// name in the certificate does. Use it only on its Authorizer's thread.
class ClientIdentity {
 public:
  // The client is not identified before identify(). `authorizer` must outlive this object.
  ClientIdentity(Authorizer& authorizer, Credentials credentials);
  ClientIdentity(const ClientIdentity&) = delete;
  ClientIdentity& operator=(const ClientIdentity&) = delete;

  // Verifies the credentials against this member's current users and tokens, and attributes the
  // connection to the user. If the node requires no credentials, any client is trusted, but its
  // connection only if it `uses_protected_route`: a listener may offer nothing but the others.
  void identify(bool uses_protected_route);

  const Credentials& credentials() const { return credentials_; }

  // Returns the client's user, address and connection, by which queues are shared.
  Requester requester() const;

  // Returns true if the client presented a verified TLS certificate whose name counts.
  bool has_certificate() const {
    return credentials_.certificate != nullptr &&
           authorizer_.service().accepts_name_in(*credentials_.certificate) &&
           (!credentials_.may_be_relayed ||
            authorizer_.service().rules().certificates_always_name_users);
  }

  // Returns true if the client presented a verified certificate that was issued to a user, not to a
  // cluster member or another server.
  bool has_client_certificate() const {
    return has_certificate() && !credentials_.certificate->is_member &&
           !credentials_.certificate->is_server;
  }

  // Returns the user name from the verified token, the certificate or set_user(). Empty if the
  // client has not been identified.
  const std::string& user() const { return user_; }

  // Returns the ID part of the client's "ID.SECRET" token, even if the token has not been verified.
  // Returns an empty string if the token is absent or malformed.
  const std::string& token_id() const { return token_id_; }

  // Returns true if the client sent an authorization value, valid or not.
  bool has_token() const { return !credentials_.authorization.empty(); }

  // Sets the user name without verifying it. Login calls this before it checks the password, so
  // that the audit log names the user of a failed attempt.
  void set_user(std::string user) { user_ = std::move(user); }

  // Records that the client has proved the password of the user that was passed to set_user().
  void on_logged_in();

  // Returns true if the client has proved to be a user or a member, or if the node requires no
  // credentials. Routes that need no credentials use it to decide how much they reveal.
  bool is_trusted() const { return is_trusted_; }

  // Returns true if the client has a member's certificate and no token.
  bool is_member() const {
    return has_certificate() && credentials_.certificate->is_member && !has_token();
  }

  // Returns true if the token is missing or expired here, so that another member may have issued or
  // extended it.
  bool has_doubtful_token() const;

  // Returns true if the token that identified the client has not been revoked since. An expired
  // login token still counts, but a token to which an administrator gave a lifetime does not.
  bool is_token_still_accepted() const;

  // Passes the token that identified the client, if any, to TokenExtender::record_use().
  void record_token_use(WallInstant now) const;

 private:
  // Returns null if the token ID is unknown. Checks neither the secret nor the expiry.
  const AccessToken* find_token() const;
  // Attributes the client's connection to user(), unless `trust` is anonymous.
  void identify_account(net::Trust trust);

  Authorizer& authorizer_;
  const Credentials credentials_;
  std::string token_id_;
  std::string_view token_secret_;  // Points into credentials_.authorization.
  std::string user_;
  bool is_trusted_ = false;
};

}  // namespace graftd::auth
