#pragma once

#include "core/kv/request.hpp"

#include <string>

namespace graftd::auth {

// Describes the target of an administrative request for the audit log, because the route alone may
// not show it. Returns an empty string for other requests.
std::string describe_admin_action(const kv::Request& request);

}  // namespace graftd::auth
