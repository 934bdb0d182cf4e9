#pragma once

#include "core/base/types.hpp"
#include "core/replica/base/client_response.hpp"
#include "net/http/message.hpp"
#include "net/rest/routes.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Converts the replica's responses into HTTP responses.

namespace graftd::rest {

// Information about the node's process that the replica does not have. Status and version
// responses report it.
struct NodeInfo {
  std::string version;
  Duration uptime{};
  WallInstant time;           // The node's current wall-clock time.
  std::uint64_t watches = 0;  // The number of open watches.
  // The limits that /v1/status reports, by name, such as {"body_bytes_max", 8388608}.
  std::vector<std::pair<std::string, std::uint64_t>> limits;
  // The effective settings that /v1/status reports, such as {"election-timeout", "500ms"}.
  std::vector<std::pair<std::string, std::string>> settings;
  std::string raft_address{};  // The advertised peer address, which joining nodes ask for.
  // The latest health report as a JSON object, or empty. Only the second one names clients and
  // keys.
  std::string health{};
  std::string full_health{};
};

// Converts the replica's `result`, successful or not, into the HTTP response for `route`. Adds the
// headers X-Graftd-Index, X-Graftd-Term and, if a leader is known, X-Graftd-Leader. For a watch it
// returns only the headers.
http::Response render_response(const RouteContext& route,
                               const replica::ClientResponse& result,
                               const NodeInfo& node);
// Appends those three headers for `result` to `headers`.
void add_state_headers(http::Headers& headers, const replica::ClientResponse& result);
// Returns the response for /version or /openapi.json, which do not need the replica.
http::Response render_local(const RouteContext& route, const NodeInfo& node);

// Returns the "code" string that an HTTP error body has for `code`, such as "no_quorum". Several
// error codes can share one string.
std::string_view name_of(kv::ErrorCode code);

// Returns true unless `body` is a failure, even if its HTTP status is that of an error, as for a
// missing key or a failed comparison.
bool is_normal_outcome(const RouteContext& route, const kv::Response& body);

// Formats `storage_id`, the random ID of a data directory, as 16 hex digits. Events use the same
// form.
std::string to_text(StorageId storage_id);

}  // namespace graftd::rest
