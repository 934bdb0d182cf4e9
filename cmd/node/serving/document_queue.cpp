#include "cmd/node/serving/document_queue.hpp"

#include <optional>
#include <utility>

namespace graftd::node {

void DocumentQueue::add(const auth::Requester& requester,
                        rest::RouteContext route,
                        http::Responder respond) {
  if (const std::optional<Rendering> dropped =
          renderings_.push(requester, {std::move(route), std::move(respond)})) {
    dropped->respond(http::busy_error("too many requests for this document; try again later"));
  }
  if (!is_rendering_) {
    render_next();
  }
}

void DocumentQueue::render_next() {
  is_rendering_ = !renderings_.empty();
  if (!is_rendering_) {
    return;
  }
  const Rendering next = renderings_.pop();
  const auto finish = [this, next](http::Response response) {
    response.route = next.route.id;
    next.respond(std::move(response));
    authorizer_.post([this] { render_next(); });
  };
  if (next.route.kind == rest::RouteKind::metrics) {
    callbacks_.metrics(finish);
  } else {
    finish(rest::render_local(next.route, node_));
  }
}

}  // namespace graftd::node
