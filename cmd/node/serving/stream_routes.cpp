#include "cmd/node/serving/stream_routes.hpp"

#include "net/rest/backup.hpp"
#include "net/rest/watch.hpp"
#include "net/service/errors.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace graftd::node {

void StreamRoutes::send_events(const rest::RouteContext& route,
                               const http::Responder& respond,
                               int retries) {
  sinks::RecentEvents::Page page = callbacks_.recent_events->read(
      route.format.after_event, !authorizer_.service().requires_credentials());
  if (page.lines.empty() && retries > 0) {
    return callbacks_.call_at(callbacks_.now() + std::chrono::milliseconds(250),
                              [=, this] { send_events(route, respond, retries - 1); });
  }
  respond({.status = 200,
           .headers = {{"Content-Type", "application/x-ndjson"},
                       {"X-Graftd-Position", std::to_string(page.position)}},
           .body = std::move(page.lines),
           .route = route.id});
}

void StreamRoutes::start_backup(const std::shared_ptr<auth::AuthContext>& auth_context,
                                const std::shared_ptr<net::ClientAccount>& account,
                                const rest::RouteContext& route,
                                const http::Responder& respond) {
  const auto submit = [this, auth_context, account](kv::Request backup_request,
                                                    Duration timeout,
                                                    auth::ResponseCallback done) {
    if (account->is_abandoned()) {
      return authorizer_.post([done = std::move(done)] {
        done({.body = kv::Error{kv::ErrorCode::unavailable, "the client has disconnected"}});
      });
    }
    auth_context->authorize_and_send(std::move(backup_request),
                                     callbacks_.now() + timeout,
                                     {.op_id = {}, .account = account},
                                     std::move(done));
  };
  rest::handle_backup(route, node_, submit, respond);
}

// The request to the replica only authorizes the watch and reads the current revision. The events
// come from this thread's watch feed.
void StreamRoutes::start_watch(const std::shared_ptr<auth::AuthContext>& auth_context,
                               const std::shared_ptr<net::ClientAccount>& account,
                               rest::Call&& call,
                               Instant received_at,
                               http::Responder&& respond) {
  const auto& watch = std::get<kv::WatchRequest>(*call.request);
  const auto stream =
      std::make_shared<rest::WatchStream>(etcd_.watch_feed(), account, call.route.format);
  auth_context->authorize_and_send(
      kv::WatchRequest{
          .range = watch.range, .is_continuation = true, .keep_from = watch.start_revision},
      callbacks_.now() + call.timeout,
      {"", received_at},
      [this,
       auth_context,
       stream,
       watch,
       route = call.route,
       op_id = call.op_id,
       respond = std::move(respond)](replica::ClientResponse result) {
        if (std::holds_alternative<kv::WatchResponse>(result.body)) {
          if (auto started = stream->try_start(watch, auth_context, result, op_id); !started) {
            result.body = std::move(started.error());
          }
        }
        http::Response response = rest::render_response(route, result, node_);
        if (std::holds_alternative<kv::WatchResponse>(result.body)) {
          response.next_chunk = std::bind_front(&rest::WatchStream::next_chunk, stream);
          response.on_shutdown = [stream] { stream->fail(service::shutdown_error()); };
        }
        respond(std::move(response));
      });
}

}  // namespace graftd::node
