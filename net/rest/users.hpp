#pragma once

#include "net/auth/auth_operations.hpp"
#include "net/http/server.hpp"
#include "net/rest/routes.hpp"

#include <string>

// The handlers of /v1/login, /v1/users, /v1/roles and /v1/tokens, and the helpers that connect HTTP
// requests to net/auth. A change that creates the first administrator also enables authentication.
// Each handler responds exactly once, with its result or an error.

namespace graftd::rest {

// Returns the method and path of `request` for the audit log, such as "PUT /v1/kv/a". Omits the
// query and any part of the path that may be a token secret, and limits the path to 200 bytes.
std::string describe_for_audit(const http::Request& request);

// Converts `failure`, a kv::Error or kv::UnknownOutcome, to an HTTP error response without the
// X-Graftd-* headers. Use it when there is no replica response to take those headers from, as after
// an authentication failure.
http::Response render_failure(const kv::Response& failure);

// The input of a login, user, role or token handler: a request that has passed its route's
// permission check.
struct AuthCall {
  auth::AuthOperation op;  // The client, the deadline and the failure callback.
  std::string name;        // The user name, role name or token ID in the path; may be empty.
  std::string body;        // The unparsed request body.
  http::Responder respond;
};

// Serves a parsed request to a login, user, role or token route (RouteKind::auth) by running
// `call.auth_handler`, which responds through `respond`. Requires: `auth_context` is not null, and
// its authenticate() has succeeded.
void handle_auth_call(Call call,
                      const std::shared_ptr<auth::AuthContext>& auth_context,
                      const http::Responder& respond);

// Serves POST /v1/login: verifies {"user":"ann","password":"..."} and responds with a new token, or
// with 401 if the name or password is wrong.
void handle_login(const AuthCall& call);
// Serves GET /v1/login: responds with the client's user name and effective permissions, and whether
// authentication is enabled. Uses this member's auth state without contacting the leader.
void handle_whoami(const AuthCall& call);
// Serves DELETE /v1/login: revokes the token that authenticated the request. Responds with 400 if
// the client did not authenticate with a token.
void handle_logout(const AuthCall& call);
// Serves GET /v1/users: lists all users with their roles and whether they have a password.
void handle_list_users(const AuthCall& call);
// Serves PUT /v1/users/NAME with {"roles":[...],"password":"..."}, of which at least one field is
// required. "roles" replaces the user's roles and creates the user if necessary. A new password
// revokes the user's login tokens.
void handle_set_user(const AuthCall& call);
// Serves DELETE /v1/users/NAME: removes the user and the user's tokens. Responds with 404 if the
// user does not exist, or 409 for the last administrator.
void handle_remove_user(const AuthCall& call);
// Serves GET /v1/roles: lists the built-in and user-defined roles with their permissions.
void handle_list_roles(const AuthCall& call);
// Serves PUT /v1/roles/NAME: creates or replaces a role from
// {"read":["a/"],"write":["b/"],"permissions":["observe"]}.
// "read" and "write" list key prefixes, and write access includes read access.
void handle_set_role(const AuthCall& call);
// Serves DELETE /v1/roles/NAME: deletes the role and removes it from all users. Responds with 404
// if the role does not exist, or 409 if it is built in or no administrator would remain.
void handle_remove_role(const AuthCall& call);
// Serves GET /v1/tokens: lists the ID, user and expiry time of each token, without secrets.
void handle_list_tokens(const AuthCall& call);
// Serves POST /v1/tokens: creates a token from {"user":"shop","roles":["app"],"ttl":"24h"} and
// responds with it, including the secret. Without "ttl" the token never expires. The optional
// "roles" creates the user if necessary, and must match the roles of an existing user.
void handle_create_token(const AuthCall& call);
// Serves DELETE /v1/tokens/ID: revokes the token, or responds with 404. Also accepts a complete
// "ID.SECRET" in place of the ID.
void handle_revoke_token(const AuthCall& call);

}  // namespace graftd::rest
