#include "net/etcd/auth.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/auth/password_hash.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

using AuthResponder = Responder<pb::AuthResponse>;

constexpr std::string_view etcd_error_prefix = "etcdserver: ";

// Returns an error that to_auth_status() converts to FAILED_PRECONDITION with etcd's message
// `text`.
kv::Error precondition_error(std::string_view text) {
  return {.code = kv::ErrorCode::conflict,
          .message = std::string(etcd_error_prefix).append(text),
          .is_etcd_text = true};
}

// Like precondition_error(), but for INVALID_ARGUMENT.
kv::Error auth_argument_error(std::string_view text) {
  return {.code = kv::ErrorCode::bad_request,
          .message = std::string(etcd_error_prefix).append(text),
          .is_etcd_text = true};
}

kv::Error invalid_management() { return auth_argument_error("invalid auth management"); }

kv::Error user_not_found() { return precondition_error("user name not found"); }

kv::Error role_not_found() { return precondition_error("role name not found"); }

// Converts a failed response to a gRPC status, keeping the message of the errors above.
grpc::Status to_auth_status(const kv::Response& body) {
  const auto* error = std::get_if<kv::Error>(&body);
  return error != nullptr && error->is_etcd_text
             ? grpc::Status{to_grpc_status(*error).code, error->message}
             : to_grpc_status(body);
}

// The state of one Auth RPC. Callbacks copy it, which keeps the context and the responder alive.
template <class ProtoResponse>
struct AuthCall {
  AuthCall(ServiceContext& service_context, const Responder<ProtoResponse>& responder)
      : context(service_context.shared_from_this()),
        respond(responder),
        op{service_context.auth_context(),
           service_context.authorizer().now() + service_context.request_timeout(),
           [responder](const kv::Response& body) {
             responder(std::unexpected(to_auth_status(body)));
           },
           service_context.origin(auth::RequestPurpose::ordinary).call} {}

  // Adds a header to `response` and sends it. The header is read without the client's credentials,
  // because this call may have revoked the client's own permissions.
  void send_response(ProtoResponse response = {}) const {
    context->authorizer().read_header(op.deadline,
                                      [self = context, responder = respond, response](
                                          const replica::ClientResponse& result) mutable {
                                        self->write_header(*response.mutable_header(), result);
                                        responder(std::move(response));
                                      });
  }

  // Applies `edit` to the replicated auth state, then sends an empty response or the error.
  void update_state(const auth::StateEdit& edit) const {
    auth::update_auth_state(op, edit, [call = *this] { call.send_response(); });
  }

  // Reads the current auth state and sends the response that `fill` writes, or the error that
  // `fill` returns.
  void read_state(
      std::function<auth::AuthOutcome(const auth::ActiveAuthState&, ProtoResponse&)> fill) const {
    auth::read_auth_state(
        op, [call = *this, fill = std::move(fill)](const auth::ActiveAuthState& active) {
          ProtoResponse response;
          if (const auth::AuthOutcome filled = fill(active, response); !filled) {
            call.op.fail(filled.error());
          } else {
            call.send_response(std::move(response));
          }
        });
  }

  std::shared_ptr<ServiceContext> context;
  Responder<ProtoResponse> respond;
  auth::AuthOperation op;
};

using UpdateCall = AuthCall<pb::AuthResponse>;

const auth::AccessRules& rules_of(ServiceContext& context) {
  return context.authorizer().service().rules();
}

// Checks the name of a new user or role. etcd allows any characters.
auth::AuthOutcome validate_new_name(const std::string& kind, const std::string& name) {
  constexpr std::size_t bytes_max = 1024;
  if (name.size() > bytes_max) {
    return std::unexpected(
        kv::Error{kv::ErrorCode::bad_request, "a name may have at most 1024 bytes"});
  }
  if (name.empty()) {
    return std::unexpected(auth_argument_error(kind + " name is empty"));
  }
  return {};
}

bool role_exists(const auth::AuthState& state,
                 const std::string& role,
                 const auth::AccessRules& rules) {
  return rules.has_builtin_roles ? auth::find_role(state, role) != nullptr
                                 : state.roles.contains(role);
}

// Denies UserGet or RoleGet, unless `client` is an administrator or the user or role `is_own`.
auth::AuthOutcome require_lookup_access(auth::AuthContext& client,
                                        const auth::ActiveAuthState& active,
                                        bool is_own) {
  if (!active.state.auth_enabled || is_own || active.trust_of(client.user()) == net::Trust::admin) {
    return {};
  }
  return std::unexpected(client.audit_denial(
      {kv::ErrorCode::forbidden, client.user() + " may not read other users and their roles"}));
}

void write_permission(pb::Permission& out, const auth::KeyGrant& grant) {
  const std::string zero(1, '\0');
  if (!grant.write) {
    out.set_permtype(pb::Permission::READ);
  } else if (grant.read) {
    out.set_permtype(pb::Permission::READWRITE);
  } else {
    out.set_permtype(pb::Permission::WRITE);
  }
  out.set_key(grant.range.from.empty() ? zero : grant.range.from);
  if (grant.range != kv::single_key_range(grant.range.from)) {
    out.set_range_end(grant.range.to.value_or(zero));
  }
}

// Replaces the role's grant for exactly `grant.range`. A grant that allows neither reads nor writes
// removes the existing one. The grants of the role "root" have no effect.
auth::AuthOutcome try_set_grant(auth::AuthState& state,
                                const std::string& role,
                                const auth::KeyGrant& grant,
                                const auth::AccessRules& rules) {
  if (!role_exists(state, role, rules)) {
    return std::unexpected(role_not_found());
  }
  const auto stored = state.roles.find(role);
  if (stored == state.roles.end()) {
    return role == auth::root_name ? auth::AuthOutcome() : auth::try_set_role(state, role, {});
  }
  std::vector<auth::KeyGrant>& grants = stored->second.grants;
  const auto removed = std::erase_if(
      grants, [&](const auth::KeyGrant& other) { return other.range == grant.range; });
  if (grant.read || grant.write) {
    const auto starts_later = [&](const auth::KeyGrant& other) {
      return other.range.from > grant.range.from;
    };
    grants.insert(std::ranges::find_if(grants, starts_later), grant);
  } else if (removed == 0) {
    return std::unexpected(precondition_error("permission is not granted to the role"));
  }
  return {};
}

auth::AuthOutcome try_add_user(auth::AuthState& state,
                               const std::string& name,
                               const std::string& hash,
                               const auth::AccessRules& rules) {
  if (state.users.contains(name)) {
    return std::unexpected(precondition_error("user name already exists"));
  }
  auth::AuthOutcome added = validate_new_name("user", name);
  if (added && !rules.accepts_any_name) {
    added = auth::try_set_user(state, name, {});
  }
  state.users[name].password_hash = hash;
  return added;
}

// etcd's documentation instructs operators to create the role "root". If that
// role is built in, adding it succeeds without effect.
auth::AuthOutcome try_add_role(auth::AuthState& state,
                               const std::string& name,
                               const auth::AccessRules& rules) {
  if (rules.has_builtin_roles && name == auth::root_name) {
    return {};
  }
  // The new role must not hide a built-in one that a user has.
  const auto has_role = [&](const auto& user) { return user.second.roles.contains(name); };
  if (role_exists(state, name, rules) ||
      (name != auth::root_name && std::ranges::any_of(state.users, has_role))) {
    return std::unexpected(precondition_error("role name already exists"));
  }
  auth::AuthOutcome valid = validate_new_name("role", name);
  if (valid && !rules.accepts_any_name) {
    return auth::try_set_role(state, name, {});
  }
  state.roles.try_emplace(name);
  return valid;
}

// Anyone may call AuthStatus, so concurrent calls share one read of the auth state. That read is
// repeated if it times out, because an election can take longer.
void send_auth_status(const AuthCall<pb::AuthStatusResponse>& call) {
  auth::Authorizer& authorizer = call.context->authorizer();
  const Instant timeout = authorizer.now() + auth::StateSync::refresh_timeout;
  const auto on_read = [call, timeout, &authorizer](const auth::AuthOutcome& refreshed) {
    if (const Instant now = authorizer.now(); !refreshed) {
      return now >= timeout && now < call.op.deadline ? send_auth_status(call)
                                                      : call.op.fail(refreshed.error());
    }
    const auth::ActiveAuthState& active = authorizer.current_state();
    pb::AuthStatusResponse response;
    response.set_enabled(active.state.auth_enabled);
    response.set_authrevision(active.revision.value);
    call.send_response(std::move(response));
  };
  authorizer.state_sync().try_refresh(call.op.context->identity().requester(), on_read);
}

}  // namespace

void handle_auth_enable(ServiceContext& context,
                        const pb::AuthRequest& /*request*/,
                        const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) -> auth::AuthOutcome {
    if (!(rules.has_builtin_roles ? auth::has_administrator(state) : auth::has_root_user(state))) {
      return std::unexpected(precondition_error(state.users.contains("root")
                                                    ? "root user does not have root role"
                                                    : "root user does not exist"));
    }
    state.auth_enabled = true;
    return {};
  });
}

void handle_auth_disable(ServiceContext& context,
                         const pb::AuthRequest& /*request*/,
                         const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([](auth::AuthState& state) {
    std::erase_if(state.tokens, [](const auto& entry) { return entry.second.from_login; });
    state.auth_enabled = false;
    return auth::AuthOutcome();
  });
}

void handle_auth_status(ServiceContext& context,
                        const pb::AuthRequest& /*request*/,
                        const Responder<pb::AuthStatusResponse>& respond) {
  send_auth_status(AuthCall(context, respond));
}

void handle_authenticate(ServiceContext& context,
                         const pb::AuthUserRequest& request,
                         const Responder<pb::AuthenticateResponse>& respond) {
  AuthCall call(context, respond);
  call.op.fail = [respond](const kv::Response& body) {
    const grpc::Status status = to_grpc_status(body);
    if (status.code == grpc::StatusCode::unauthenticated) {
      return respond(
          std::unexpected(etcd_error(grpc::StatusCode::invalid_argument,
                                     "authentication failed, invalid user ID or password")));
    }
    const bool is_auth_disabled = status.code == grpc::StatusCode::failed_precondition;
    respond(std::unexpected(
        is_auth_disabled ? etcd_error(status.code, "authentication is not enabled") : status));
  };
  auth::log_in(call.op,
               {.user = request.name(), .password = request.password(), .reuse_token = true},
               [call](const auth::IssuedToken& token) {
                 pb::AuthenticateResponse response;
                 response.set_token(token.bearer_token);
                 call.send_response(std::move(response));
               });
}

void handle_user_add(ServiceContext& context,
                     const pb::AuthUserAddRequest& request,
                     const AuthResponder& respond) {
  const UpdateCall call(context, respond);
  const auth::AccessRules rules = rules_of(context);
  const auto add = [call, rules, name = request.name()](const std::string& hash) {
    call.update_state(
        [=](auth::AuthState& state) { return try_add_user(state, name, hash, rules); });
  };
  if (request.options().no_password()) {
    add("");
  } else {
    auth::hash_new_password(call.op, request.password(), add);
  }
}

void handle_user_get(ServiceContext& context,
                     const pb::AuthUserRequest& request,
                     const Responder<pb::AuthRolesResponse>& respond) {
  AuthCall(context, respond)
      .read_state([request, client = context.auth_context()](const auth::ActiveAuthState& active,
                                                             auto& response) -> auth::AuthOutcome {
        if (auto allowed = require_lookup_access(*client, active, request.name() == client->user());
            !allowed) {
          return allowed;
        }
        const auto user = active.state.users.find(request.name());
        if (user == active.state.users.end()) {
          return std::unexpected(user_not_found());
        }
        for (const std::string& role : user->second.roles) {
          response.add_roles(role);
        }
        return {};
      });
}

void handle_user_list(ServiceContext& context,
                      const pb::AuthRequest& /*request*/,
                      const Responder<pb::AuthUsersResponse>& respond) {
  AuthCall(context, respond).read_state([](const auth::ActiveAuthState& active, auto& response) {
    for (const auto& user : active.state.users) {
      response.add_users(user.first);
    }
    return auth::AuthOutcome();
  });
}

void handle_user_delete(ServiceContext& context,
                        const pb::AuthUserRequest& request,
                        const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) -> auth::AuthOutcome {
    const std::string& name = request.name();
    if (!rules.has_builtin_roles && state.auth_enabled && name == auth::root_name) {
      return std::unexpected(invalid_management());
    }
    if (!state.users.contains(name)) {
      return std::unexpected(user_not_found());
    }
    return auth::try_remove_user(state, name);
  });
}

void handle_user_change_password(ServiceContext& context,
                                 const pb::AuthUserRequest& request,
                                 const AuthResponder& respond) {
  const UpdateCall call(context, respond);
  const auto change = [call, name = request.name()](const std::string& hash) {
    call.update_state([name, hash](auth::AuthState& state) -> auth::AuthOutcome {
      if (!state.users.contains(name)) {
        return std::unexpected(user_not_found());
      }
      return auth::try_set_password(state, name, hash);
    });
  };
  if (request.password().empty() && !request.hashedpassword().empty()) {
    return call.op.fail(kv::Error{kv::ErrorCode::bad_request,
                                  "hashedPassword is not accepted; send the password itself"});
  }
  if (request.password().empty() && rules_of(context).password_bytes_min == 0) {
    return change("");  // As in etcd, this disables logins.
  }
  auth::hash_new_password(call.op, request.password(), change);
}

void handle_user_grant_role(ServiceContext& context,
                            const pb::AuthUserGrantRoleRequest& request,
                            const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) -> auth::AuthOutcome {
    if (!state.users.contains(request.user())) {
      return std::unexpected(user_not_found());
    }
    state.users[request.user()].roles.insert(request.role());
    if (request.role() != auth::root_name && !role_exists(state, request.role(), rules)) {
      return std::unexpected(role_not_found());
    }
    return {};
  });
}

void handle_user_revoke_role(ServiceContext& context,
                             const pb::AuthUserRevokeRoleRequest& request,
                             const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) -> auth::AuthOutcome {
    if (!rules.has_builtin_roles && state.auth_enabled && request.name() == auth::root_name &&
        request.role() == auth::root_name) {
      return std::unexpected(invalid_management());
    }
    if (!state.users.contains(request.name())) {
      return std::unexpected(user_not_found());
    }
    if (state.users[request.name()].roles.erase(request.role()) == 0) {
      return std::unexpected(precondition_error("role is not granted to the user"));
    }
    return {};
  });
}

void handle_role_add(ServiceContext& context,
                     const pb::AuthRoleGrantRequest& request,
                     const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) {
    return try_add_role(state, request.name(), rules);
  });
}

void handle_role_get(ServiceContext& context,
                     const pb::AuthRoleRequest& request,
                     const Responder<pb::AuthRoleGetResponse>& respond) {
  const auto fill =
      [role = request.role(), client = context.auth_context(), rules = rules_of(context)](
          const auth::ActiveAuthState& active,
          pb::AuthRoleGetResponse& response) -> auth::AuthOutcome {
    const auto user = active.state.users.find(client->user());
    const bool is_own = user != active.state.users.end() && user->second.roles.contains(role);
    if (auto allowed = require_lookup_access(*client, active, is_own); !allowed) {
      return allowed;
    }
    if (!role_exists(active.state, role, rules)) {
      return std::unexpected(role_not_found());
    }
    if (role == auth::root_name) {
      pb::Permission& all_keys = *response.add_perm();
      all_keys.set_permtype(pb::Permission::READWRITE);
      all_keys.set_range_end(std::string(1, '\0'));
    }
    for (const auth::KeyGrant& grant : auth::find_role(active.state, role)->grants) {
      write_permission(*response.add_perm(), grant);
    }
    return {};
  };
  AuthCall(context, respond).read_state(fill);
}

void handle_role_list(ServiceContext& context,
                      const pb::AuthRequest& /*request*/,
                      const Responder<pb::AuthRolesResponse>& respond) {
  AuthCall(context, respond).read_state([](const auth::ActiveAuthState& active, auto& response) {
    for (const auto& role : active.state.roles) {
      response.add_roles(role.first);
    }
    return auth::AuthOutcome();
  });
}

void handle_role_delete(ServiceContext& context,
                        const pb::AuthRoleRequest& request,
                        const AuthResponder& respond) {
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) -> auth::AuthOutcome {
    const std::string& name = request.role();
    if (state.auth_enabled && name == auth::root_name) {
      return std::unexpected(invalid_management());
    }
    if (!role_exists(state, name, rules)) {
      return std::unexpected(role_not_found());
    }
    return auth::try_remove_role(state, name);
  });
}

void handle_role_grant_permission(ServiceContext& context,
                                  const pb::AuthRoleGrantRequest& request,
                                  const AuthResponder& respond) {
  if (!request.has_perm() || !pb::Permission::Type_IsValid(request.perm().permtype())) {
    return respond(
        std::unexpected(etcd_error(grpc::StatusCode::invalid_argument, "permission not given")));
  }
  const std::optional<kv::KeyRange> range =
      auth::etcd_permission_range(request.perm().key(), request.perm().range_end());
  if (!range) {
    return respond(std::unexpected(to_auth_status(invalid_management())));
  }
  const auth::KeyGrant grant{.range = *range,
                             .read = request.perm().permtype() != pb::Permission::WRITE,
                             .write = request.perm().permtype() != pb::Permission::READ};
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) {
    return try_set_grant(state, request.name(), grant, rules);
  });
}

void handle_role_revoke_permission(ServiceContext& context,
                                   const pb::AuthRoleRequest& request,
                                   const AuthResponder& respond) {
  const kv::KeyRange no_keys{"", ""};
  const kv::KeyRange range =
      auth::etcd_permission_range(request.key(), request.range_end()).value_or(no_keys);
  const auth::AccessRules rules = rules_of(context);
  UpdateCall(context, respond).update_state([=](auth::AuthState& state) {
    return try_set_grant(state, request.role(), {.range = range}, rules);
  });
}

}  // namespace graftd::etcd
