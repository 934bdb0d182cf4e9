#include "cmd/node/monitoring/request_stats.hpp"

#include "core/replica/requests/request_traits.hpp"

#include <variant>

namespace graftd::node {

namespace {

bool is_consensus_failure(const kv::Response& response) {
  if (const auto* error = std::get_if<kv::Error>(&response)) {
    return error->code == kv::ErrorCode::no_quorum ||
           error->code == kv::ErrorCode::quorum_timeout ||
           error->code == kv::ErrorCode::not_leader || error->code == kv::ErrorCode::unavailable;
  }
  return std::holds_alternative<kv::UnknownOutcome>(response);
}

}  // namespace

RequestKind classify_request(const kv::Request& request) {
  const replica::RequestTraits traits = replica::traits_of(request);
  if (traits.access == replica::Access::writes) {
    return RequestKind::write;
  }
  // A watch is not queued, and its duration says nothing about latency.
  if (traits.subject != replica::Subject::keys || traits.queuing == replica::Queuing::unqueued ||
      traits.route == replica::Route::immediate) {
    return RequestKind::other;
  }
  return traits.route == replica::Route::local ? RequestKind::local_read : RequestKind::read;
}

void RequestStats::record(RequestKind kind, const kv::Response& response, Duration elapsed) {
  if (kind == RequestKind::write && is_consensus_failure(response)) {
    ++failed_proposals_;
  }
  if (kind != RequestKind::other) {
    key_requests_.observe(elapsed);
  }
  if (!std::holds_alternative<kv::Error>(response) &&
      !std::holds_alternative<kv::UnknownOutcome>(response)) {
    latencies_.at(static_cast<std::size_t>(kind)).observe(elapsed);
  }
}

}  // namespace graftd::node
