#pragma once

#include "net/auth/auth_context.hpp"
#include "net/http/message.hpp"

namespace graftd::service {

// Returns the remote address, client certificate and Authorization header of `request`.
auth::Credentials credentials_of(const http::Request& request);

}  // namespace graftd::service
