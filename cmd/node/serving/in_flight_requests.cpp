#include "cmd/node/serving/in_flight_requests.hpp"

#include "core/base/ensure.hpp"
#include "net/loop/clock.hpp"

#include <utility>

namespace graftd::node {

void InFlightRequests::add(RequestKind kind, Instant received_at, service::ResponseSink done) {
  ++last_id_;
  requests_.emplace(last_id_, InFlight{std::move(done), kind, received_at});
  pending_writes_ += kind == RequestKind::write ? 1U : 0U;
}

void InFlightRequests::complete(replica::ClientResponse&& response) {
  const auto found = requests_.find(response.id.value);
  ensure(found != requests_.end(), "each request receives exactly one response");
  const InFlight request = std::move(found->second);
  requests_.erase(found);
  pending_writes_ -= request.kind == RequestKind::write ? 1U : 0U;
  stats_.record(request.kind, response.body, net::instant_now() - request.received_at);
  request.done(std::move(response));
}

}  // namespace graftd::node
