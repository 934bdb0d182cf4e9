#pragma once

#include "net/api/routes.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/http/server.hpp"

#include <string>

// /v1/login, /v1/users, /v1/roles and /v1/tokens.

namespace graftd::api {

auth::Credentials credentials_of(const http::Request& request);
// "PUT /v1/kv/a": without its query, and without what may be a secret.
std::string describe_for_audit(const http::Request& request);

// Of an outcome that no replica gave.
http::Response render_failure(const kv::Response& failure);

// A request to one of these routes that was admitted.
struct AuthCall {
  auth::AuthOperation op;
  std::string name;  // the last part of its path
  std::string body;
  http::Responder respond;
};

// Calls the one of those below that the table of routes has named.
void handle_auth_call(Call call,
                      const std::shared_ptr<auth::AuthContext>& auth_context,
                      const http::Responder& respond);

void handle_login(const AuthCall& call);
void handle_whoami(const AuthCall& call);
void handle_logout(const AuthCall& call);
void handle_list_users(const AuthCall& call);
void handle_set_user(const AuthCall& call);
void handle_remove_user(const AuthCall& call);
void handle_list_roles(const AuthCall& call);
void handle_set_role(const AuthCall& call);
void handle_remove_role(const AuthCall& call);
void handle_list_tokens(const AuthCall& call);
void handle_create_token(const AuthCall& call);
void handle_revoke_token(const AuthCall& call);

}  // namespace graftd::api
