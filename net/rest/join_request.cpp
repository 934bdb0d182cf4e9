#include "core/json_writer.hpp"
#include "net/rest/responses.hpp"
#include "net/rest/routes.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>

// Implements make_join_request(), which is declared in routes.hpp.

namespace graftd::rest {

http::Request make_join_request(const kv::JoinRequest& join, Duration timeout) {
  http::Request request;
  request.method = "POST";
  request.path = "/join";
  request.query = fmt::format(
      "timeout={}ms", std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count());
  request.target = fmt::format("{}?{}", request.path, request.query);
  request.headers.emplace_back("content-type", "application/json");
  boost::json::object body = {{"addr", to_valid_utf8(join.raft_address)},
                              {"id", to_valid_utf8(join.id.text)}};
  if (!join.http_address.empty()) {
    body["haddr"] = to_valid_utf8(join.http_address);
  }
  if (join.storage_id.value != 0) {
    body["storage_id"] = to_text(join.storage_id);
  }
  if (join.quota_bytes != 0) {
    body["quota_bytes"] = std::to_string(join.quota_bytes);
  }
  if (join.strict_quota_bytes != 0) {
    body["strict_quota_bytes"] = std::to_string(join.strict_quota_bytes);
  }
  if (join.stay_learner) {
    body["role"] = "learner";
  }
  request.body = boost::json::serialize(body);
  return request;
}

}  // namespace graftd::rest
