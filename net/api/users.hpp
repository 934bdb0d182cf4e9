#pragma once

#include "net/api/routes.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/http/server.hpp"

#include <string>

// /v1/login, /v1/users, /v1/roles and /v1/tokens.

namespace graftd {

Visitor visitor_of(const HttpRequest& request);
// "PUT /v1/kv/a": without its query, and without what may be a secret.
std::string audit_text_of(const HttpRequest& request);

// Of an outcome that no replica gave.
HttpResponse render_failure(const Outcome& outcome);

// A request to one of these routes that was admitted.
struct RosterCall {
  Errand errand;
  std::string name;  // the last part of its path
  std::string body;
  HttpRespond respond;
};

// Calls the one of those below that the table of routes has named.
void serve_roster(ApiCall call, const std::shared_ptr<Visit>& visit, const HttpRespond& respond);

void serve_login(const RosterCall& call);
void serve_whoami(const RosterCall& call);
void serve_logout(const RosterCall& call);
void serve_users(const RosterCall& call);
void serve_set_user(const RosterCall& call);
void serve_remove_user(const RosterCall& call);
void serve_roles(const RosterCall& call);
void serve_set_role(const RosterCall& call);
void serve_remove_role(const RosterCall& call);
void serve_tokens(const RosterCall& call);
void serve_new_token(const RosterCall& call);
void serve_revoke_token(const RosterCall& call);

}  // namespace graftd
