#include "core/json_writer.hpp"
#include "net/api/responses.hpp"
#include "net/api/routes.hpp"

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
  request.body = "{\"addr\":";
  append_json_string(request.body, join.raft_address);
  request.body += ",\"id\":";
  append_json_string(request.body, join.id.text);
  if (!join.http_address.empty()) {
    request.body += ",\"haddr\":";
    append_json_string(request.body, join.http_address);
  }
  if (join.directory.value != 0) {
    request.body += ",\"storage_id\":";
    append_json_string(request.body, to_text(join.directory));
  }
  if (join.stay_learner) {
    request.body += ",\"role\":\"learner\"";
  }
  request.body += "}";
  return request;
}

}  // namespace graftd
