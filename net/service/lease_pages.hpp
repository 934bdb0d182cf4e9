#pragma once

#include "core/kv/request.hpp"
#include "net/auth/auth_context.hpp"

#include <memory>

namespace graftd::service {

// Submits `request` through `authorizer`, and again for each further page, so that a long list of
// leases or keys holds up neither the replica nor a peer connection. `done` receives one
// kv::LeasesResponse with all pages, or the first response of another kind. Each page has
// `timeout`.
//
// The pages are read at different times. The result has every item that existed throughout, and may
// or may not have those that were added or removed meanwhile. The collected pages are charged to
// `origin.account`, if there is one; the result is `busy` if they do not fit.
void read_lease_pages(std::shared_ptr<auth::AuthContext> auth_context,
                      kv::LeasesRequest request,
                      Duration timeout,
                      auth::RequestOrigin origin,
                      auth::ResponseCallback done);

}  // namespace graftd::service
