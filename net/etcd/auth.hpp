#pragma once

#include "net/etcd/handler.hpp"

// etcd's Auth service, on the roster that /v1/users has too (net/auth/auth_state.hpp).

namespace graftd::etcd {

template <class ProtoRequest, class ProtoResponse = etcdserverpb::AuthResponse>
using AuthMethod = void(ServiceContext& context,
                        const ProtoRequest& request,
                        const Responder<ProtoResponse>& respond);

AuthMethod<etcdserverpb::AuthRequest> handle_auth_enable;
AuthMethod<etcdserverpb::AuthRequest> handle_auth_disable;
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthStatusResponse> handle_auth_status;
AuthMethod<etcdserverpb::AuthUserRequest, etcdserverpb::AuthenticateResponse> handle_authenticate;

AuthMethod<etcdserverpb::AuthUserAddRequest> handle_user_add;
AuthMethod<etcdserverpb::AuthUserRequest, etcdserverpb::AuthRolesResponse> handle_user_get;
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthUsersResponse> handle_user_list;
AuthMethod<etcdserverpb::AuthUserRequest> handle_user_delete;
AuthMethod<etcdserverpb::AuthUserRequest> handle_user_change_password;
AuthMethod<etcdserverpb::AuthUserGrantRoleRequest> handle_user_grant_role;
AuthMethod<etcdserverpb::AuthUserRevokeRoleRequest> handle_user_revoke_role;

AuthMethod<etcdserverpb::AuthRoleGrantRequest> handle_role_add;
AuthMethod<etcdserverpb::AuthRoleRequest, etcdserverpb::AuthRoleGetResponse> handle_role_get;
AuthMethod<etcdserverpb::AuthRequest, etcdserverpb::AuthRolesResponse> handle_role_list;
AuthMethod<etcdserverpb::AuthRoleRequest> handle_role_delete;
AuthMethod<etcdserverpb::AuthRoleGrantRequest> handle_role_grant_permission;
AuthMethod<etcdserverpb::AuthRoleRequest> handle_role_revoke_permission;

}  // namespace graftd::etcd
