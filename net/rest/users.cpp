#include "net/rest/users.hpp"

#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "net/auth/auth_edits.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/text.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/route_request.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <utility>

namespace graftd::rest {
namespace {

namespace json = boost::json;

constexpr std::array<std::pair<std::string_view, bool auth::Permissions::*>, 3> permission_flags = {
    {{"admin", &auth::Permissions::admin},
     {"chaos", &auth::Permissions::chaos},
     {"observe", &auth::Permissions::observe}}};

// Reads a JSON object whose fields are strings or arrays of strings. Errors never quote the body,
// because it may contain passwords.
class AuthBodyReader {
 public:
  explicit AuthBodyReader(const std::string& body) {
    boost::system::error_code ec;
    json::value value = json::parse(net::skip_byte_order_mark(body), ec);
    is_valid_ = value.is_object();
    if (is_valid_) {
      unread_ = std::move(value.get_object());
    }
  }

  std::optional<std::string> string_field(std::string_view name) {
    const json::value value = extract(name);
    return value.is_null() ? std::nullopt : std::optional(as_string(value));
  }

  std::optional<std::set<std::string>> string_set_field(std::string_view name) {
    const json::value value = extract(name);
    if (!value.is_array()) {
      is_valid_ = is_valid_ && value.is_null();
      return std::nullopt;
    }
    std::set<std::string> strings;
    for (const json::value& element : value.get_array()) {
      strings.insert(as_string(element));
    }
    return strings;
  }

  // Returns true if the body is an object, and every field has been read and had the expected type.
  bool is_valid() const { return is_valid_ && unread_.empty(); }

 private:
  json::value extract(std::string_view name) {
    json::value value = std::move(unread_[name]);
    unread_.erase(name);
    return value;
  }

  std::string as_string(const json::value& value) {
    is_valid_ = is_valid_ && value.is_string();
    return value.is_string() ? std::string(value.get_string()) : "";
  }

  json::object unread_;
  bool is_valid_ = false;
};

void reject_body(const AuthCall& call, const std::string& example) {
  call.respond(http::bad_request("invalid request body; expected " + example));
}

void respond_json(const AuthCall& call, const json::object& body) {
  http::Response response = http::json_response(200, json::serialize(body));
  response.headers.emplace_back("Cache-Control", "no-store");
  call.respond(std::move(response));
}

// Extends `edit` to enable authentication as soon as an administrator exists. etcd clients call
// AuthEnable instead, but the HTTP API has no such request.
//
// With open_until_auth_enable, the edit is rejected until then. Otherwise any client of the open
// store could leave a token or an admin permission that etcdctl does not show and that outlasts
// AuthEnable.
auth::StateEdit with_auto_enable(const AuthCall& call, auth::StateEdit edit) {
  const bool may_enable = !call.op.context->authorizer().service().rules().open_until_auth_enable;
  return [may_enable, edit = std::move(edit)](auth::AuthState& state) -> auth::AuthOutcome {
    if (!may_enable && !state.auth_enabled) {
      return std::unexpected(
          kv::Error{kv::ErrorCode::conflict,
                    "this node has etcd's access rules, and authentication is disabled; run "
                    "`etcdctl user add root` and `etcdctl auth enable` first"});
    }
    auth::AuthOutcome edited = edit(state);
    state.auth_enabled = state.auth_enabled || auth::has_administrator(state);
    return edited;
  };
}

void apply_edit(const AuthCall& call, auth::StateEdit edit) {
  auth::update_auth_state(
      call.op, with_auto_enable(call, std::move(edit)), [call] { call.respond({}); });
}

// Returns true if `grant` can be shown in a role's "read" or "write" list of prefixes.
bool is_utf8_prefix_grant(const auth::KeyGrant& grant) {
  std::string text;
  return grant.read && grant.range == kv::prefix_range(grant.range.from) &&
         append_json_string(text, grant.range.from);
}

// "ranges" lists the grants that are not readable UTF-8 prefixes, which only etcd clients can
// create.
json::object to_json(const std::string& name, const auth::Permissions& permissions) {
  json::object role = {{"name", name}};
  for (const char* field : {"permissions", "read", "write", "ranges"}) {
    role[field].emplace_array();
  }
  for (const auto& [flag_name, flag] : permission_flags) {
    if (permissions.*flag) {
      role["permissions"].get_array().emplace_back(flag_name);
    }
  }
  for (const auth::KeyGrant& grant : permissions.grants) {
    if (is_utf8_prefix_grant(grant)) {
      role[grant.write ? "write" : "read"].get_array().emplace_back(grant.range.from);
    } else {
      role["ranges"].get_array().push_back(
          json::object{{"from_base64", net::encode_base64(grant.range.from)},
                       {"to_base64", net::encode_base64(grant.range.to.value_or(""))},
                       {"read", grant.read},
                       {"write", grant.write}});
    }
  }
  return role;
}

json::object to_json(const std::string& name, const auth::User& user) {
  return {{"name", name},
          {"roles", json::array(user.roles.begin(), user.roles.end())},
          {"has_password", !user.password_hash.empty()}};
}

json::object to_json(const std::string& id, const auth::AccessToken& token) {
  json::object object = {{"id", id}, {"user", token.user}, {"from_login", token.from_login}};
  if (token.expires_at) {
    object["expires_at"] =
        format_rfc3339_ms(token.expires_at->time_since_epoch() / std::chrono::milliseconds(1));
  }
  return object;
}

// Responds with the latest users, roles or tokens, as chosen by `selector`, in the array `field`.
template <class Selector>
void respond_with_list(const AuthCall& call, std::string_view field, Selector selector) {
  auth::read_auth_state(call.op, [=](const auth::ActiveAuthState& active) {
    json::array items;
    for (const auto& [name, item] : std::invoke(selector, active.state)) {
      items.push_back(to_json(name, item));
    }
    respond_json(call, {{field, std::move(items)}, {"auth_enabled", active.state.auth_enabled}});
  });
}

auth::TokenCallback respond_with_token(const AuthCall& call) {
  return [call](const auth::IssuedToken& token) {
    json::object object = to_json(token.id, token.stored);
    object["token"] = token.bearer_token;
    respond_json(call, object);
  };
}

// Creates the user with `roles`, or returns `conflict` if the user exists with other roles. A token
// has its user's permissions, so the client must not be led to believe that it has `roles`.
auth::AuthOutcome find_or_create_user(auth::AuthState& state,
                                      const std::string& name,
                                      const auth::RoleNames& roles) {
  const auto found = state.users.find(name);
  if (found != state.users.end() && found->second.roles != roles) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::conflict,
                  name + " already exists with different roles; omit the roles to create a token "
                         "with the user's current roles"});
  }
  return auth::try_set_user(state, name, roles);
}

// Removes a possible token secret from `path`, because users easily pass a whole "ID.SECRET" in
// place of a token ID or a name. Names may contain dots too, so a name is truncated only if the
// rest is long enough to be half a secret.
std::string_view redact_secret(std::string_view path) {
  constexpr std::size_t name_suffix_bytes_max = 16;
  const bool is_name_path = path.starts_with("/v1/users/") || path.starts_with("/v1/roles/");
  if (!is_name_path && !path.starts_with("/v1/tokens/")) {
    return path;
  }
  const std::string_view prefix = path.substr(0, path.find_first_of(".%"));
  return is_name_path && path.size() - prefix.size() <= name_suffix_bytes_max ? path : prefix;
}

}  // namespace

std::string describe_for_audit(const http::Request& request) {
  constexpr std::size_t path_bytes_max = 200;
  return (request.method + " ").append(redact_secret(request.path).substr(0, path_bytes_max));
}

http::Response render_failure(const kv::Response& failure) {
  http::Response response = render_response({}, {.body = failure}, {});
  std::erase_if(response.headers,
                [](const auto& header) { return header.first.starts_with("X-Graftd"); });
  return response;
}

void handle_auth_call(Call call,
                      const std::shared_ptr<auth::AuthContext>& auth_context,
                      const http::Responder& respond) {
  const http::Responder respond_with_route = [respond,
                                              route = call.route.id](http::Response response) {
    response.route = route;
    respond(std::move(response));
  };
  const auth::AuthOperation op{auth_context,
                               auth_context->authorizer().now() + call.timeout,
                               [respond_with_route](const kv::Response& failure) {
                                 respond_with_route(render_failure(failure));
                               }};
  call.auth_handler({op, std::move(call.route.key), std::move(call.body), respond_with_route});
}

void handle_login(const AuthCall& call) {
  AuthBodyReader body(call.body);
  const auto user = body.string_field("user");
  const auto password = body.string_field("password");
  if (!body.is_valid() || !user || !password) {
    return reject_body(call, R"({"user":"ann","password":"..."})");
  }
  auth::log_in(call.op, {.user = *user, .password = *password}, respond_with_token(call));
}

void handle_whoami(const AuthCall& call) {
  auth::AuthContext& auth_context = *call.op.context;
  const auth::ActiveAuthState& active = auth_context.authorizer().current_state();
  const auth::Permissions* permissions = active.permissions_of(auth_context.user());
  json::object object =
      to_json(auth_context.user(), permissions == nullptr ? auth::Permissions{} : *permissions);
  object["auth_enabled"] = active.state.auth_enabled;
  respond_json(call, object);
}

void handle_logout(const AuthCall& call) {
  const auth::AuthContext& auth_context = *call.op.context;
  if (!auth_context.identity().has_token() || auth_context.user().empty()) {
    return call.respond(http::bad_request(
        "no token to revoke; send the token in the Authorization header to log out"));
  }
  apply_edit(call, [id = auth_context.identity().token_id()](auth::AuthState& state) {
    return auth::try_revoke_token(state, id);
  });
}

void handle_list_users(const AuthCall& call) {
  respond_with_list(call, "users", &auth::AuthState::users);
}

void handle_set_user(const AuthCall& call) {
  AuthBodyReader body(call.body);
  const auto roles = body.string_set_field("roles");
  const auto password = body.string_field("password");
  if (!body.is_valid() || (!roles && !password)) {
    return reject_body(call,
                       R"({"roles":["app"],"password":"..."}, with at least one of the fields)");
  }
  const auto update_user = [call, roles](const std::string& hash) {
    apply_edit(call, [name = call.name, roles, hash](auth::AuthState& state) {
      const auth::AuthOutcome updated =
          roles ? auth::try_set_user(state, name, *roles) : auth::AuthOutcome();
      return updated && !hash.empty() ? auth::try_set_password(state, name, hash) : updated;
    });
  };
  if (password) {
    auth::hash_new_password(call.op, *password, update_user);
  } else {
    update_user("");
  }
}

void handle_remove_user(const AuthCall& call) {
  apply_edit(call, [name = call.name](auth::AuthState& state) {
    return auth::try_remove_user(state, name);
  });
}

void handle_list_roles(const AuthCall& call) {
  respond_with_list(call, "roles", [](const auth::AuthState& state) {
    auto roles = auth::built_in_roles();
    for (const auto& role : state.roles) {
      roles[role.first] = *auth::find_role(state, role.first);
    }
    return roles;
  });
}

void handle_set_role(const AuthCall& call) {
  AuthBodyReader body(call.body);
  auth::Permissions permissions;
  for (const std::string_view mode : {"read", "write"}) {
    for (const std::string& prefix :
         body.string_set_field(mode).value_or(std::set<std::string>())) {
      permissions.grants.push_back({kv::prefix_range(prefix), true, mode == "write"});
    }
  }
  std::set<std::string> flag_names =
      body.string_set_field("permissions").value_or(std::set<std::string>());
  for (const auto& [flag_name, flag] : permission_flags) {
    permissions.*flag = flag_names.erase(std::string(flag_name)) > 0;
  }
  if (!body.is_valid() || !flag_names.empty()) {
    return reject_body(
        call, R"({"read":["a/"],"write":["b/"],"permissions":["observe","chaos","admin"]})");
  }
  apply_edit(call, [name = call.name, permissions](auth::AuthState& state) {
    return auth::try_set_role(state, name, permissions);
  });
}

void handle_remove_role(const AuthCall& call) {
  apply_edit(call, [name = call.name](auth::AuthState& state) {
    return auth::try_remove_role(state, name);
  });
}

void handle_list_tokens(const AuthCall& call) {
  respond_with_list(call, "tokens", &auth::AuthState::tokens);
}

void handle_create_token(const AuthCall& call) {
  AuthBodyReader body(call.body);
  const auto user = body.string_field("user");
  const auto roles = body.string_set_field("roles");
  const auto ttl = body.string_field("ttl");
  const Duration lifetime = parse_duration_param(ttl.value_or("")).value_or(Duration{});
  if (!body.is_valid() || !user || (ttl && lifetime <= Duration{})) {
    return reject_body(
        call, R"({"user":"shop","roles":["app"],"ttl":"24h"}, where only user is required)");
  }
  auth::AccessToken token{.user = *user};
  if (ttl) {
    token.expires_at = call.op.context->authorizer().wall_now() + lifetime;
  }
  const auto prepare = [user, roles](auth::AuthState& state) {
    return roles ? find_or_create_user(state, *user, *roles) : auth::AuthOutcome();
  };
  auth::issue_token(call.op, token, with_auto_enable(call, prepare), respond_with_token(call));
}

void handle_revoke_token(const AuthCall& call) {
  apply_edit(call, [id = call.name.substr(0, call.name.find('.'))](auth::AuthState& state) {
    return auth::try_revoke_token(state, id);
  });
}

}  // namespace graftd::rest
