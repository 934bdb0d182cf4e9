#include "net/etcd/auth.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/etcd/ranges.hpp"

#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

using AuthResponder = Responder<pb::AuthResponse>;

constexpr std::string_view etcd_error_prefix = "etcdserver: ";

// Returns an error that to_auth_status() converts to FAILED_PRECONDITION with etcd's message
// `text`.
kv::Error precondition_error(std::string_view text) {
  return {kv::ErrorCode::conflict, std::string(etcd_error_prefix).append(text)};
}

kv::Error user_not_found() { return precondition_error("user name not found"); }

kv::Error role_not_found() { return precondition_error("role name not found"); }

// Converts a failed response to a gRPC status, keeping the message of a precondition_error().
grpc::Status to_auth_status(const kv::Response& body) {
  const auto* error = std::get_if<kv::Error>(&body);
  return error != nullptr && error->message.starts_with(etcd_error_prefix)
             ? grpc::Status{grpc::StatusCode::failed_precondition, error->message}
             : to_grpc_status(body);
}

// The state of one Auth RPC. Callbacks copy it, which keeps the context and the responder alive.
template <class ProtoResponse>
struct AuthCall {
  AuthCall(ServiceContext& service_context, const Responder<ProtoResponse>& responder)
      : context(service_context.shared_from_this()),
        respond(responder),
        op{service_context.auth_context(),
           service_context.authorizer().callbacks().now() + ServiceContext::request_timeout,
           [responder](const kv::Response& body) { responder(to_auth_status(body)); }} {}

  // Adds a header to `response` and sends it. The header is read without the client's credentials,
  // because this call may have revoked the client's own permissions.
  void send_response(ProtoResponse response = {}) const {
    const auto anonymous = context->with_auth_context(nullptr);
    anonymous->submit(
        kv::StatusRequest{},
        [anonymous, responder = respond, response](const replica::ClientResponse& result) mutable {
          anonymous->write_header(*response.mutable_header(), result);
          responder(std::move(response));
        });
  }

  // Applies `edit` to the replicated auth state, then sends an empty response or the error.
  void update_state(const auth::AuthEdit& edit) const {
    auth::update_auth_state(op, edit, [call = *this] { call.send_response(); });
  }

  // Reads the current auth state and sends the response that `fill` writes, or the error that
  // `fill` returns.
  void read_state(
      std::function<auth::AuthResult(const auth::ActiveAuthState&, ProtoResponse&)> fill) const {
    auth::read_auth_state(op, [call = *this, fill](const auth::ActiveAuthState& active) {
      ProtoResponse response;
      const auth::AuthResult error = fill(active, response);
      error ? call.op.fail(*error) : call.send_response(std::move(response));
    });
  }

  std::shared_ptr<ServiceContext> context;
  Responder<ProtoResponse> respond;
  auth::AuthOperation op;
};

using UpdateCall = AuthCall<pb::AuthResponse>;

// Converts the key range of a permission. etcdctl expresses "all keys" as the unbounded range that
// starts at "\0", the smallest possible key.
kv::KeyRange granted_range(const std::string& key, const std::string& end) {
  const kv::KeyRange range = to_key_range(key, end);
  return !range.to && key == std::string(1, '\0') ? kv::prefix_range("") : range;
}

void write_permission(pb::Permission& out, const auth::KeyGrant& grant) {
  const std::string zero(1, '\0');
  out.set_permtype(!grant.write ? pb::Permission::READ
                   : grant.read ? pb::Permission::READWRITE
                                : pb::Permission::WRITE);
  out.set_key(grant.range.from.empty() ? zero : grant.range.from);
  if (grant.range != kv::single_key_range(grant.range.from)) {
    out.set_range_end(grant.range.to.value_or(zero));
  }
}

// Replaces the role's grant for exactly `grant.range`. A grant that allows neither reads nor writes
// removes the existing one. The role "root" is left unchanged because it can access all keys.
auth::AuthResult set_grant(auth::AuthState& state,
                           const std::string& role,
                           const auth::KeyGrant& grant) {
  const auth::Permissions* existing = auth::find_role(state, role);
  if (existing == nullptr) {
    return role_not_found();
  }
  auth::Permissions permissions = *existing;
  const auto removed = std::erase_if(
      permissions.grants, [&](const auth::KeyGrant& other) { return other.range == grant.range; });
  if (grant.read || grant.write) {
    permissions.grants.push_back(grant);
  } else if (removed == 0) {
    return precondition_error("permission is not granted to the role");
  }
  return role == "root" ? auth::AuthResult() : auth::set_role(state, role, permissions);
}

}  // namespace

void handle_auth_enable(ServiceContext& context,
                        const pb::AuthRequest& /*request*/,
                        const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([](auth::AuthState& state) -> auth::AuthResult {
    if (!auth::has_administrator(state)) {
      return precondition_error(state.users.contains("root") ? "root user does not have root role"
                                                             : "root user does not exist");
    }
    state.auth_enabled = true;
    return std::nullopt;
  });
}

void handle_auth_disable(ServiceContext& context,
                         const pb::AuthRequest& /*request*/,
                         const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([](auth::AuthState& state) {
    state.auth_enabled = false;
    return auth::AuthResult();
  });
}

void handle_auth_status(ServiceContext& context,
                        const pb::AuthRequest& /*request*/,
                        const Responder<pb::AuthStatusResponse>& respond) {
  AuthCall(context, respond)
      .read_state([](const auth::ActiveAuthState& active, pb::AuthStatusResponse& response) {
        response.set_enabled(active.state.auth_enabled);
        response.set_authrevision(active.revision.value);
        return auth::AuthResult();
      });
}

void handle_authenticate(ServiceContext& context,
                         const pb::AuthUserRequest& request,
                         const Responder<pb::AuthenticateResponse>& respond) {
  AuthCall call(context, respond);
  call.op.fail = [respond](const kv::Response& body) {
    const grpc::Status status = to_grpc_status(body);
    if (status.code == grpc::StatusCode::unauthenticated) {
      return respond(etcd_error(grpc::StatusCode::invalid_argument,
                                "authentication failed, invalid user ID or password"));
    }
    const bool is_auth_disabled = status.code == grpc::StatusCode::failed_precondition;
    respond(is_auth_disabled ? etcd_error(status.code, "authentication is not enabled") : status);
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
  const auto add = [call, name = request.name()](const std::string& hash) {
    call.update_state([name, hash](auth::AuthState& state) {
      const auth::AuthResult error = state.users.contains(name)
                                         ? precondition_error("user name already exists")
                                         : auth::set_user(state, name, {});
      return error ? error : auth::set_password(state, name, hash);
    });
  };
  request.options().no_password() ? add("")
                                  : auth::hash_new_password(call.op, request.password(), add);
}

void handle_user_get(ServiceContext& context,
                     const pb::AuthUserRequest& request,
                     const Responder<pb::AuthRolesResponse>& respond) {
  AuthCall(context, respond)
      .read_state(
          [request](const auth::ActiveAuthState& active, auto& response) -> auth::AuthResult {
            const auto user = active.state.users.find(request.name());
            if (user == active.state.users.end()) {
              return user_not_found();
            }
            for (const std::string& role : user->second.roles) {
              response.add_roles(role);
            }
            return std::nullopt;
          });
}

void handle_user_list(ServiceContext& context,
                      const pb::AuthRequest& /*request*/,
                      const Responder<pb::AuthUsersResponse>& respond) {
  AuthCall(context, respond).read_state([](const auth::ActiveAuthState& active, auto& response) {
    for (const auto& user : active.state.users) {
      response.add_users(user.first);
    }
    return auth::AuthResult();
  });
}

void handle_user_delete(ServiceContext& context,
                        const pb::AuthUserRequest& request,
                        const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([name = request.name()](auth::AuthState& state) {
    return state.users.contains(name) ? auth::remove_user(state, name) : user_not_found();
  });
}

void handle_user_change_password(ServiceContext& context,
                                 const pb::AuthUserRequest& request,
                                 const AuthResponder& respond) {
  const UpdateCall call(context, respond);
  auth::hash_new_password(
      call.op, request.password(), [call, name = request.name()](const auto& hash) {
        call.update_state([name, hash](auth::AuthState& state) {
          return state.users.contains(name) ? auth::set_password(state, name, hash)
                                            : user_not_found();
        });
      });
}

void handle_user_grant_role(ServiceContext& context,
                            const pb::AuthUserGrantRoleRequest& request,
                            const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([request](auth::AuthState& state) -> auth::AuthResult {
    if (!state.users.contains(request.user())) {
      return user_not_found();
    }
    state.users[request.user()].roles.insert(request.role());
    return auth::find_role(state, request.role()) == nullptr ? role_not_found()
                                                             : auth::AuthResult();
  });
}

void handle_user_revoke_role(ServiceContext& context,
                             const pb::AuthUserRevokeRoleRequest& request,
                             const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([request](auth::AuthState& state) -> auth::AuthResult {
    if (!state.users.contains(request.name())) {
      return user_not_found();
    }
    const bool had_role = state.users[request.name()].roles.erase(request.role()) > 0;
    return had_role ? auth::AuthResult() : precondition_error("role is not granted to the user");
  });
}

// etcd's documentation instructs operators to create the role "root". That role is built in here,
// so adding it succeeds without effect.
void handle_role_add(ServiceContext& context,
                     const pb::AuthRoleGrantRequest& request,
                     const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([name = request.name()](auth::AuthState& state) {
    return name == "root" ? auth::AuthResult()
           : auth::find_role(state, name) != nullptr
               ? precondition_error("role name already exists")
               : auth::set_role(state, name, {});
  });
}

void handle_role_get(ServiceContext& context,
                     const pb::AuthRoleRequest& request,
                     const Responder<pb::AuthRoleGetResponse>& respond) {
  AuthCall(context, respond)
      .read_state(
          [request](const auth::ActiveAuthState& active, auto& response) -> auth::AuthResult {
            const auth::Permissions* permissions = auth::find_role(active.state, request.role());
            if (permissions == nullptr) {
              return role_not_found();
            }
            for (const auth::KeyGrant& grant : permissions->grants) {
              write_permission(*response.add_perm(), grant);
            }
            return std::nullopt;
          });
}

void handle_role_list(ServiceContext& context,
                      const pb::AuthRequest& /*request*/,
                      const Responder<pb::AuthRolesResponse>& respond) {
  AuthCall(context, respond).read_state([](const auth::ActiveAuthState& active, auto& response) {
    for (const auto& role : active.state.roles) {
      response.add_roles(role.first);
    }
    return auth::AuthResult();
  });
}

void handle_role_delete(ServiceContext& context,
                        const pb::AuthRoleRequest& request,
                        const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([name = request.role()](auth::AuthState& state) {
    return auth::find_role(state, name) == nullptr ? role_not_found()
                                                   : auth::remove_role(state, name);
  });
}

void handle_role_grant_permission(ServiceContext& context,
                                  const pb::AuthRoleGrantRequest& request,
                                  const AuthResponder& respond) {
  if (!request.has_perm() || !pb::Permission::Type_IsValid(request.perm().permtype())) {
    return respond(etcd_error(grpc::StatusCode::invalid_argument, "permission not given"));
  }
  const auth::KeyGrant grant{
      .range = granted_range(request.perm().key(), request.perm().range_end()),
      .read = request.perm().permtype() != pb::Permission::WRITE,
      .write = request.perm().permtype() != pb::Permission::READ};
  UpdateCall(context, respond).update_state([name = request.name(), grant](auth::AuthState& state) {
    return set_grant(state, name, grant);
  });
}

void handle_role_revoke_permission(ServiceContext& context,
                                   const pb::AuthRoleRequest& request,
                                   const AuthResponder& respond) {
  UpdateCall(context, respond).update_state([request](auth::AuthState& state) {
    return set_grant(
        state, request.role(), {.range = granted_range(request.key(), request.range_end())});
  });
}

}  // namespace graftd::etcd
