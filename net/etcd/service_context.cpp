#include "net/etcd/service_context.hpp"

#include "core/cluster/entry.hpp"
#include "net/etcd/methods.hpp"
#include "net/etcd/start_gate.hpp"
#include "net/service/watch_set.hpp"

#include <algorithm>
#include <google/protobuf/stubs/common.h>
#include <mutex>
#include <utility>

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#else
#include <google/protobuf/stubs/logging.h>
#endif

namespace graftd::etcd {

namespace {

// libprotobuf would write a line to stderr for each message with invalid UTF-8. Since version 22,
// it logs through Abseil.
void silence_protobuf() {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#else
  google::protobuf::SetLogHandler(nullptr);
#endif
}

}  // namespace

ServiceContext::ServiceContext(auth::Authorizer& authorizer,
                               Options options,
                               service::TraceFunction trace)
    : authorizer_(authorizer),
      options_(std::move(options)),
      watch_feed_(std::make_shared<service::WatchFeed>(
          authorizer,
          service::WatchFeedOptions{
              .leader_contact =
                  [member = options_.member] { return member->service.load().leader_contact(); },
              .call_at = options_.call_at,
              .trace = std::move(trace)})),
      start_gate_(std::make_shared<StartGate>(*this)),
      counters_(std::make_shared<std::vector<grpc::MethodCounters>>(all_methods().size())) {
  static std::once_flag silenced;
  std::call_once(silenced, silence_protobuf);
}

std::shared_ptr<ServiceContext> ServiceContext::for_client(
    std::shared_ptr<auth::AuthContext> client,
    Instant client_deadline,
    std::optional<std::weak_ptr<const void>> call,
    auth::ResponseEncoding encoding) const {
  auto context = std::make_shared<ServiceContext>(*this);
  context->auth_context_ = std::move(client);
  context->client_deadline_ = client_deadline;
  context->call_ = std::move(call);
  context->encoding_ = encoding;
  return context;
}

auth::RequestOrigin ServiceContext::origin(auth::RequestPurpose purpose) const {
  return {.op_id = {},
          .account = account(),
          .purpose = purpose,
          .client_deadline = client_deadline_,
          .call = call_,
          .encoding = encoding_,
          .uses_etcd_api = true};
}

void ServiceContext::submit(kv::Request request,
                            ResponseCallback done,
                            std::optional<Duration> timeout,
                            auth::RequestPurpose purpose) {
  auth_context_->authorize_and_send(std::move(request),
                                    authorizer_.now() + timeout.value_or(request_timeout()),
                                    origin(purpose),
                                    std::move(done));
}

std::shared_ptr<service::WatchSet> ServiceContext::make_watch_set(
    net::ClientAccount& account, std::function<bool()> step) const {
  return std::make_shared<service::WatchSet>(watch_feed_,
                                             auth_context_,
                                             account.shared_from_this(),
                                             std::move(step),
                                             origin(auth::RequestPurpose::ordinary));
}

void ServiceContext::ask_fault(StreamStep step, VerdictCallback done) {
  options_.fault_gate->ask(
      std::move(step),
      [&authorizer = authorizer_, done = std::move(done)](Verdict verdict) mutable {
        authorizer.post([done = std::move(done), verdict] { done(verdict); });
      });
}

void ServiceContext::write_header(etcdserverpb::ResponseHeader& header,
                                  const replica::ClientResponse& result,
                                  std::optional<Revision> revision) const {
  header.set_cluster_id(result.cluster_hash.value);
  header.set_member_id(options_.member->member_id);
  header.set_raft_term(result.term.value);
  header.set_revision(static_cast<std::int64_t>(revision.value_or(result.revisions.current).value));
}

std::shared_ptr<grpc::MethodCounters> ServiceContext::counters_of(const Method& method) const {
  return {counters_, &counters_->at(static_cast<std::size_t>(&method - all_methods().data()))};
}

void ServiceContext::observe_service(const std::shared_ptr<ServiceObserver>& observer) {
  auto& [list, size_after_prune] = *observers_;
  // Prune only when the list has doubled, so that registration takes amortized constant time.
  if (list.size() > 2 * size_after_prune) {
    std::erase_if(list, [](const auto& entry) { return entry.expired(); });
    size_after_prune = list.size();
  }
  list.push_back(observer);
}

void ServiceContext::on_service_change(Service service) {
  const auto observers = observers_->list;  // An observer may cause another one to register.
  for (const auto& entry : observers) {
    if (const auto observer = entry.lock()) {
      (*observer)(service);
    }
  }
  start_gate_->release_calls();
}

grpc::Status etcd_error(grpc::StatusCode code, std::string_view text) {
  return {code, "etcdserver: " + std::string(text)};
}

grpc::Status broken_stream_error() {
  return {grpc::StatusCode::unavailable, "transport is closing"};
}

grpc::Status to_grpc_status(const kv::Error& error) {
  switch (error.code) {
    case kv::ErrorCode::not_found:
      return etcd_error(grpc::StatusCode::not_found, "requested lease not found");
    case kv::ErrorCode::busy:
      return etcd_error(grpc::StatusCode::resource_exhausted, "too many requests");
    case kv::ErrorCode::not_leader:
      return etcd_error(grpc::StatusCode::unavailable,
                        "request timed out, possibly due to previous leader failure");
    case kv::ErrorCode::no_quorum:
      return etcd_error(grpc::StatusCode::unavailable, "no leader");
    case kv::ErrorCode::quorum_timeout:
      return etcd_error(grpc::StatusCode::unavailable, "request timed out");
    case kv::ErrorCode::unavailable:
      return {grpc::StatusCode::unavailable, "graftd: " + error.message};
    case kv::ErrorCode::no_space:
    case kv::ErrorCode::quota_exceeded:
      return etcd_error(grpc::StatusCode::resource_exhausted, "mvcc: database space exceeded");
    case kv::ErrorCode::corrupt:
      return etcd_error(grpc::StatusCode::data_loss, "corrupt cluster");
    case kv::ErrorCode::compacted:
      return etcd_error(grpc::StatusCode::out_of_range,
                        "mvcc: required revision has been compacted");
    case kv::ErrorCode::future_revision:
      return etcd_error(grpc::StatusCode::out_of_range,
                        "mvcc: required revision is a future revision");
    case kv::ErrorCode::key_not_found:
      return etcd_error(grpc::StatusCode::invalid_argument, "key not found");
    case kv::ErrorCode::duplicate_key:
      return etcd_error(grpc::StatusCode::invalid_argument, "duplicate key given in txn request");
    case kv::ErrorCode::unauthenticated:
      return etcd_error(grpc::StatusCode::unauthenticated, "invalid auth token");
    case kv::ErrorCode::forbidden:
      return etcd_error(grpc::StatusCode::permission_denied, "permission denied");
    case kv::ErrorCode::auth_changed:
      return etcd_error(grpc::StatusCode::invalid_argument, "revision of auth store is old");
    case kv::ErrorCode::conflict:
      return {grpc::StatusCode::failed_precondition, "graftd: " + error.message};
    case kv::ErrorCode::bad_request:
      break;
  }
  return {grpc::StatusCode::invalid_argument, "graftd: " + error.message};
}

grpc::Status to_grpc_status(const kv::Response& body) {
  const auto* error = std::get_if<kv::Error>(&body);
  return to_grpc_status(error != nullptr ? *error : kv::Error{kv::ErrorCode::quorum_timeout, ""});
}

}  // namespace graftd::etcd
