#pragma once

#include "core/replica/effects.hpp"
#include "core/types.hpp"
#include "net/api/routes.hpp"
#include "net/http/message.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::api {

// What a node says about itself that the replica does not know.
struct NodeInfo {
  std::string version;
  Duration uptime{};
  WallInstant time;  // by its clock
  // Since the loop that does all the work has turned last.
  Duration loop_stall{};
  // Shown in /v1/status as they are: "body_bytes_max", 8388608.
  std::vector<std::pair<std::string, std::uint64_t>> limits;
  // Effective settings: "election-timeout", "500ms".
  std::vector<std::pair<std::string, std::string>> settings;
};

// Of the loop, before /livez says that the node hangs. It turns each second, busy or not.
constexpr Duration loop_stall_max = std::chrono::seconds(20);

// The replica's answer, as it leaves.
http::Response render_response(const RouteContext& route,
                               const replica::ClientResponse& result,
                               const NodeInfo& node);
// Of a call that has no request for the replica.
http::Response render_local(const RouteContext& route, const NodeInfo& node);

// As errors have it: "no_quorum".
std::string_view name_of(kv::ErrorCode code);
// Of an Unknown.
constexpr std::string_view outcome_unknown_code = "outcome_unknown";

// "1b4e28ba2fa1...": 16 hex digits, as in the events and in the body of a join.
std::string to_text(StorageId storage_id);

}  // namespace graftd::api
