#pragma once

#include "net/http/message.hpp"
#include "viz/keys/archive/console.hpp"
#include "viz/server/sources/cluster_access.hpp"
#include "viz/server/store_request.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

// POST /api/store: passes one request of the web UI to the cluster's HTTP API.
//
// Members reject cross-origin requests, so vizor sends them on the browser's behalf. It adds no
// authority: the member checks the viewer's own cluster token and records the viewer as the author.
// The only exception is a viewer who has the startup token, whom vizor lends its credentials.
// An archive has no permissions of its own, so only that viewer may read it. The targets that begin
// with /vizor/ are described in console.hpp and viz/keys/archive/console.hpp.

namespace graftd::viz::server {

// Chooses a member for each request and returns its response. Thread-safe.
class StoreProxy {
 public:
  // `cluster` must outlive this object. If `archive_path` is not empty, that directory replaces it.
  StoreProxy(sources::ClusterAccess& cluster, const std::string& archive_path)
      : cluster_(cluster),
        archive_(archive_path.empty() ? nullptr
                                      : std::make_unique<archive::Console>(archive_path)) {}

  // Sends `request` once, so a write is never repeated. Blocks for up to half a minute. The header
  // X-Graftd-Served-By marks a member's response, and X-Graftd-Stale a read without a quorum.
  // vizor's own errors are 404 `no_store`, 403 `certificate_required`, 502 `cluster_unavailable`,
  // and 503 `unavailable` for a write, or a request to a named member, that was not sent.
  http::Response forward(StoreRequest request, bool uses_own_credentials);

 private:
  http::Response run_handler(const std::vector<HostPort>& addresses,
                             StoreRequest request,
                             const sources::Caller& caller);
  http::Response forward_to_best(const std::vector<HostPort>& addresses,
                                 StoreRequest request,
                                 const sources::Caller& caller);
  http::Response forward_to_named(const std::vector<HostPort>& addresses,
                                  StoreRequest request,
                                  const sources::Caller& caller);

  sources::ClusterAccess& cluster_;
  std::unique_ptr<archive::Console> archive_;
  std::atomic<std::size_t> preferred_ = 0;  // The index of the address that last had a quorum.
};

}  // namespace graftd::viz::server
