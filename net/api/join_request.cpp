#include "core/json_writer.hpp"
#include "net/api/responses.hpp"
#include "net/api/routes.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

namespace graftd {

HttpRequest make_join_request(const JoinRequest& join, Duration timeout) {
  HttpRequest request;
  request.method = "POST";
  request.path = "/join";
  request.query =
      "timeout=" +
      std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()) + "ms";
  request.target = request.path + "?" + request.query;
  request.headers.emplace_back("content-type", "application/json");
  boost::json::object body = {{"addr", valid_utf8(join.raft_address)},
                              {"id", valid_utf8(join.id.text)}};
  if (!join.http_address.empty()) {
    body["haddr"] = valid_utf8(join.http_address);
  }
  if (join.directory.value != 0) {
    body["storage_id"] = to_text(join.directory);
  }
  if (join.stay_learner) {
    body["role"] = "learner";
  }
  request.body = boost::json::serialize(body);
  return request;
}

}  // namespace graftd
