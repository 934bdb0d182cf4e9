#include "cmd/node/monitoring/request_stats.hpp"

#include "core/replica/request_traits.hpp"
#include "net/rest/responses.hpp"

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
  const auto kind_of_read = [](kv::ReadConsistency consistency) {
    return consistency == kv::ReadConsistency::local ? RequestKind::local_read : RequestKind::read;
  };
  if (const auto* get = std::get_if<kv::GetRequest>(&request)) {
    return kind_of_read(get->consistency);
  }
  if (const auto* range = std::get_if<kv::RangeRequest>(&request)) {
    return kind_of_read(range->consistency);
  }
  if (replica::is_read_only_txn(request)) {
    return kind_of_read(std::get<kv::TxnRequest>(request).consistency);
  }
  return replica::is_write(request) ? RequestKind::write : RequestKind::other;
}

void RequestStats::record(RequestKind kind, const kv::Response& response, Duration elapsed) {
  if (kind == RequestKind::write && is_consensus_failure(response)) {
    ++failed_proposals_;
  }
  if (kind != RequestKind::other) {
    key_requests_.observe(elapsed);
  }
  if (const auto* error = std::get_if<kv::Error>(&response)) {
    ++failures_[rest::name_of(error->code)];
  } else if (std::holds_alternative<kv::UnknownOutcome>(response)) {
    ++failures_[rest::outcome_unknown_code];
  } else {
    latencies_.at(static_cast<std::size_t>(kind)).observe(elapsed);
  }
}

}  // namespace graftd::node
