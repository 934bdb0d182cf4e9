#pragma once

#include "net/etcd/handler.hpp"

// etcd's Auth service, on the roster that /v1/users has too (net/auth/auth_state.hpp).

namespace graftd {

template <class Asked, class Told = etcdserverpb::AuthResponse>
using AuthAnswer = void(EtcdStore& store, const Asked& asked, const EtcdReply<Told>& reply);

AuthAnswer<etcdserverpb::AuthRequest> answer_auth_enable;
AuthAnswer<etcdserverpb::AuthRequest> answer_auth_disable;
AuthAnswer<etcdserverpb::AuthRequest, etcdserverpb::AuthStatusResponse> answer_auth_status;
AuthAnswer<etcdserverpb::AuthUserRequest, etcdserverpb::AuthenticateResponse> answer_authenticate;

AuthAnswer<etcdserverpb::AuthUserAddRequest> answer_user_add;
AuthAnswer<etcdserverpb::AuthUserRequest, etcdserverpb::AuthRolesResponse> answer_user_get;
AuthAnswer<etcdserverpb::AuthRequest, etcdserverpb::AuthUsersResponse> answer_user_list;
AuthAnswer<etcdserverpb::AuthUserRequest> answer_user_delete;
AuthAnswer<etcdserverpb::AuthUserRequest> answer_user_password;
AuthAnswer<etcdserverpb::AuthUserGrantRoleRequest> answer_user_grant;
AuthAnswer<etcdserverpb::AuthUserRevokeRoleRequest> answer_user_revoke;

AuthAnswer<etcdserverpb::AuthRoleGrantRequest> answer_role_add;
AuthAnswer<etcdserverpb::AuthRoleRequest, etcdserverpb::AuthRoleGetResponse> answer_role_get;
AuthAnswer<etcdserverpb::AuthRequest, etcdserverpb::AuthRolesResponse> answer_role_list;
AuthAnswer<etcdserverpb::AuthRoleRequest> answer_role_delete;
AuthAnswer<etcdserverpb::AuthRoleGrantRequest> answer_role_grant;
AuthAnswer<etcdserverpb::AuthRoleRequest> answer_role_revoke;

}  // namespace graftd
