#pragma once

#include "net/etcd/handler.hpp"

// etcd's Auth service. It reads and changes the same users, roles and tokens as graftd's own
// /v1/users API (core/auth/auth_state.hpp). Unknown users and roles are reported with etcd's
// FAILED_PRECONDITION errors.

namespace graftd::etcd {

// The function type of a unary Auth method: it handles `request` and calls `respond` exactly once.
// `context` must have an auth context. Most methods respond with AuthResponse, which has only a
// header.
template <class ProtoRequest, class ProtoResponse = etcdserverpb::AuthResponse>
using AuthMethod = void(ServiceContext& context,
                        const ProtoRequest& request,
                        const Responder<ProtoResponse>& respond);

// Handles Auth.AuthEnable, which turns authentication on. Fails unless some user has the admin
// permission, for example through the role "root".
AuthMethod<etcdserverpb::AuthRequest> handle_auth_enable;
// Handles Auth.AuthDisable, which turns authentication off. Users and roles are kept.
AuthMethod<etcdserverpb::AuthRequest> handle_auth_disable;
// Handles Auth.AuthStatus: responds with whether authentication is enabled, and with the revision
// of the auth state.
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthStatusResponse> handle_auth_status;
// Handles Auth.Authenticate: verifies a user name and password and responds with a token. Fails
// with INVALID_ARGUMENT if either is wrong, and with FAILED_PRECONDITION if authentication is
// disabled.
AuthMethod<etcdserverpb::AuthUserRequest, etcdserverpb::AuthenticateResponse> handle_authenticate;

// Handles Auth.UserAdd: creates a user without roles, and without a password if the option
// no_password is set. Fails if the user exists or if the name or password is invalid.
AuthMethod<etcdserverpb::AuthUserAddRequest> handle_user_add;
// Handles Auth.UserGet: responds with the names of a user's roles. Fails if the user does not
// exist.
AuthMethod<etcdserverpb::AuthUserRequest, etcdserverpb::AuthRolesResponse> handle_user_get;
// Handles Auth.UserList: responds with the names of all users.
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthUsersResponse> handle_user_list;
// Handles Auth.UserDelete: deletes a user and that user's tokens. Fails if the user does not exist.
AuthMethod<etcdserverpb::AuthUserRequest> handle_user_delete;
// Handles Auth.UserChangePassword: sets a user's password and revokes the tokens from earlier
// logins. Fails if the user does not exist or the password is too short or too long.
AuthMethod<etcdserverpb::AuthUserRequest> handle_user_change_password;
// Handles Auth.UserGrantRole: adds a role to a user. Fails if the user or the role does not exist.
AuthMethod<etcdserverpb::AuthUserGrantRoleRequest> handle_user_grant_role;
// Handles Auth.UserRevokeRole: removes a role from a user. Fails if the user does not exist or does
// not have the role.
AuthMethod<etcdserverpb::AuthUserRevokeRoleRequest> handle_user_revoke_role;

// Handles Auth.RoleAdd: creates a role without permissions. Fails if the role exists, except that
// adding the built-in role "root" succeeds and changes nothing.
AuthMethod<etcdserverpb::AuthRoleGrantRequest> handle_role_add;
// Handles Auth.RoleGet: responds with the key ranges that a role may read or write. Fails if the
// role does not exist.
AuthMethod<etcdserverpb::AuthRoleRequest, etcdserverpb::AuthRoleGetResponse> handle_role_get;
// Handles Auth.RoleList: responds with the names of all roles except the built-in ones.
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthRolesResponse> handle_role_list;
// Handles Auth.RoleDelete: deletes a role and removes it from all users. Fails if the role does not
// exist or is built in.
AuthMethod<etcdserverpb::AuthRoleRequest> handle_role_delete;
// Handles Auth.RoleGrantPermission: allows a role to read or write a key range, replacing the
// role's earlier grant for exactly that range. Fails if the role does not exist.
AuthMethod<etcdserverpb::AuthRoleGrantRequest> handle_role_grant_permission;
// Handles Auth.RoleRevokePermission: removes a role's grant for exactly the given key range. Fails
// if the role or the grant does not exist.
AuthMethod<etcdserverpb::AuthRoleRequest> handle_role_revoke_permission;

}  // namespace graftd::etcd
