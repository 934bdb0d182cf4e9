#include "net/etcd/handler.hpp"

#include "core/base/ensure.hpp"
#include "core/replica/base/errors.hpp"
#include "net/etcd/json.hpp"
#include "net/etcd/methods.hpp"
#include "net/etcd/request_limits.hpp"
#include "net/etcd/start_gate.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd::etcd {
namespace {

// The limit for requests that are buffered during authentication, and the overhead charged for
// each.
constexpr std::size_t buffered_bytes_max = 2 << 20;
constexpr std::size_t buffered_request_overhead = 128;

// Stands for no timeout, and does not overflow the clock.
constexpr Duration timeout_max = std::chrono::years(10);

// How long a stream without a timeout waits for the member to start. Its client then opens it
// again, perhaps on another member. gRPC clients wait equally long for a connection to a starting
// etcd.
constexpr Duration stream_start_timeout = std::chrono::seconds(20);

constexpr std::string_view range_method = "/etcdserverpb.KV/Range";
// The encoded RangeRequest of `etcdctl endpoint health`, which passes on "permission denied".
constexpr std::string_view health_probe_request = "\x0a\x06health";

grpc::Status no_leader_error() { return etcd_error(grpc::StatusCode::unavailable, "no leader"); }

bool is_supported_for_learner(const Method& method, const ProtoMessage& request) {
  if (method.name == range_method) {
    return static_cast<const etcdserverpb::RangeRequest&>(request).serializable();
  }
  return method.name == "/etcdserverpb.Maintenance/Status" ||
         method.name == "/etcdserverpb.Maintenance/Snapshot" ||
         method.name.starts_with("/grpc.health.");
}

}  // namespace

// ---- authentication and the leader requirement ----

std::shared_ptr<Handler> Handler::open(const Method& method,
                                       const std::shared_ptr<ServiceContext>& context,
                                       CallOptions options) {
  std::shared_ptr<Handler> handler = method.make_handler();
  handler->method_ = &method;
  handler->was_authenticated_ = options.auth_context != nullptr;
  auth::Authorizer& authorizer = context->authorizer();
  handler->context_ = context->for_client(
      handler->was_authenticated_ ? std::move(options.auth_context)
                                  : std::make_shared<auth::AuthContext>(
                                        authorizer,
                                        std::move(options.credentials),
                                        required_permission(method, authorizer.service().rules()),
                                        std::string(method.name)),
      authorizer.now() + std::min(options.timeout.value_or(timeout_max), timeout_max),
      handler,
      options.wire_format == WireFormat::json ? auth::ResponseEncoding::json
                                              : auth::ResponseEncoding::binary);
  handler->context_->auth_context()->meter().record().is_stream = method.is_long_lived();
  handler->charges_ = std::move(options.charges);
  handler->wire_format_ = options.wire_format;
  handler->await_start(options);
  return handler;
}

void Handler::await_start(const CallOptions& options) {
  const bool requires_leader = options.requires_leader;
  if (context_->start_gate().admits(*method_, requires_leader)) {
    return start(requires_leader);
  }
  const bool is_limited = method_->is_streaming && !options.timeout;
  context_->start_gate().hold(
      {.method = method_,
       .requires_leader = requires_leader,
       .deadline =
           is_limited ? context_->authorizer().now() + stream_start_timeout : Instant::max(),
       .account = context_->account(),
       .owner = weak_from_this(),
       .on_released =
           if_alive([this, requires_leader](const std::expected<void, grpc::Status>& admitted) {
             if (!admitted) {
               abort(admitted.error());
             } else {
               start(requires_leader);
             }
           })});
}

void Handler::start(bool requires_leader) {
  const LeaderContact contact =
      requires_leader ? context_->member_service().leader_contact() : LeaderContact::present;
  // When the leader crashes, its clients reopen their streams on other members in the middle of the
  // election. Rejecting those streams would make every Kubernetes informer list its objects again.
  // Unary calls wait too, because etcd's client ends a watch for good if its new login fails.
  const bool awaits_election = contact == LeaderContact::absent;
  if (contact == LeaderContact::lost) {
    return abort(no_leader_error());
  }
  // As in etcd, a Lock keeps waiting. It could not delete its key without a leader.
  if (requires_leader && method_->is_streaming && is_endless()) {
    leader_observer_ =
        std::make_shared<ServiceContext::ServiceObserver>(if_alive([this](Service service) {
          if (service.has(ServiceState::no_leader) && !status_) {
            abort(no_leader_error());
          }
        }));
    context_->observe_service(leader_observer_);
  }
  if (awaits_election) {
    await_election();
  } else {
    authenticate();
  }
}

void Handler::await_election() {
  auth::Authorizer& authorizer = context_->authorizer();
  authorizer.state_sync().refresh(authorizer.now() + context_->options().election_timeout,
                                  if_alive([this](const auth::AuthOutcome& refreshed) {
                                    if (!refreshed) {
                                      abort(no_leader_error());
                                    } else {
                                      authenticate();
                                    }
                                  }));
}

void Handler::authenticate() {
  if (was_authenticated_) {
    // Access may have been revoked while the transport was reading the request.
    auth::AuthContext& client = *context_->auth_context();
    const auth::AuthOutcome allowed = client.require_route_access();
    return allowed ? on_authenticated() : deny(client.audit_denial(allowed.error()));
  }
  context_->auth_context()->authenticate(if_alive([this](const auth::AuthOutcome& allowed) {
    allowed ? on_authenticated() : deny(allowed.error());
  }));
}

void Handler::on_authenticated() {
  if (status_) {
    return;
  }
  if (method_->is_long_lived()) {
    context_->auth_context()->on_access_revoked(
        if_alive([this](const kv::Error& error) { deny(error); }));
  }
  is_running_ = true;
  accept_requests();
  if (is_writable()) {
    on_writable();
  }
}

// etcd clients log in again after "invalid auth token", but give up after "user name is empty".
grpc::Status denial_status(const auth::AuthContext& client, const kv::Error& error) {
  const bool is_anonymous =
      error.code == kv::ErrorCode::unauthenticated && !client.identity().has_token();
  return is_anonymous ? etcd_error(grpc::StatusCode::invalid_argument, "user name is empty")
                      : to_grpc_status(error);
}

void Handler::deny(const kv::Error& error) {
  if (error.code == kv::ErrorCode::forbidden && method_->name == range_method &&
      wire_format_ == WireFormat::protobuf) {
    pending_denial_ = std::make_unique<grpc::Status>(to_grpc_status(error));
    if (on_accepting_) {
      on_accepting_();
    }
  } else if (!method_->survives(error)) {
    abort(denial_status(*context_->auth_context(), error));
  } else if (!is_running_) {
    on_authenticated();
  }
}

// ---- requests ----

void Handler::on_message(std::string_view bytes) {
  is_health_probe_ = bytes == health_probe_request && method_->name == range_method;
  if (pending_denial_) {
    return abort(*pending_denial_);
  }
  std::unique_ptr<ProtoMessage> request(method_->request_prototype().New());
  net::Charge memory;
  if (auto decoded = decode_request(bytes, context_->options(), account(), memory, *request);
      !decoded) {
    return abort(std::move(decoded.error()));
  }
  // A long-lived call keeps only what it charges itself.
  if (memory.amount() > 0 && !method_->is_long_lived()) {
    charges_ = std::make_shared<std::pair<std::shared_ptr<const void>, net::Charge>>(
        charges_, std::move(memory));
  }
  on_parsed_message(std::move(request));
}

void Handler::on_parsed_message(std::unique_ptr<ProtoMessage> request) {
  if (status_) {
    return;
  }
  if (context_->member_service().has(ServiceState::learner) &&
      !is_supported_for_learner(*method_, *request)) {
    return abort(
        etcd_error(grpc::StatusCode::failed_precondition, "rpc not supported for learner"));
  }
  if (accepts_messages()) {
    return deliver(request.get());
  }
  buffered_bytes_ += request->ByteSizeLong() + buffered_request_overhead;
  if (buffered_bytes_ > buffered_bytes_max) {
    return deny({kv::ErrorCode::busy, ""});
  }
  buffered_.push_back(std::move(request));
}

void Handler::deliver(const ProtoMessage* request) {
  is_delivering_ = true;
  if (request != nullptr) {
    dispatch(*request);
  }
  while (!buffered_.empty() && !is_paused_ && !status_) {
    const std::unique_ptr<ProtoMessage> next = std::move(buffered_.front());
    buffered_.pop_front();
    dispatch(*next);
    if (is_half_closed()) {
      on_requests_done();
    }
  }
  is_delivering_ = false;
}

void Handler::resume_requests() {
  const bool was_paused = is_paused_;
  is_paused_ = false;
  if (!was_paused || is_delivering_ || !is_running_) {
    return;
  }
  accept_requests();
}

void Handler::accept_requests() {
  deliver(nullptr);
  if (on_accepting_ && accepts_messages()) {
    on_accepting_();
  }
}

std::shared_ptr<const void> Handler::try_charge_request(std::size_t bytes) const {
  auto charges = std::make_shared<grpc::CallCharges>();
  charges->request = account().try_charge(net::Resource::requests);
  charges->request_bytes = account().try_charge(net::Resource::request_bytes, bytes);
  return charges->request && charges->request_bytes ? charges : nullptr;
}

void Handler::on_half_close() {
  is_half_closed_ = true;
  if (is_running_ && buffered_.empty()) {
    on_requests_done();
  }
}

bool Handler::is_endless() const { return method_->is_blocking; }

void Handler::on_shutdown() {
  if (is_endless()) {
    const Service service = context_->member_service();
    const ServiceState cause = service.refuses_clients() ? service.state() : ServiceState::stopping;
    finish(to_grpc_status(replica::unavailable_error(cause)));
  }
}

// ---- responses ----

void Handler::pull(grpc::OutputCallback callback) {
  pull_ = std::move(callback);
  if (response_ || status_) {
    flush();
  } else if (is_running_) {
    const auto self = shared_from_this();
    on_writable();
  }
}

void Handler::send_message(const ProtoMessage& response) {
  if (!status_) {
    send_encoded(wire_format_ == WireFormat::json ? to_json(response)
                                                  : response.SerializeAsString());
  }
}

void Handler::send_encoded(grpc::Output response) {
  if (!account().is_evicted()) {
    send_output(std::move(response));
  } else {
    finish({grpc::StatusCode::unavailable, "graftd: the connection is being closed"});
  }
}

void Handler::send_parts(net::OutputParts response) { send_output(std::move(response)); }

void Handler::send_output(grpc::Output response) {
  if (status_) {
    return;
  }
  ensure(!response_, "a handler sends a response only after the previous one was pulled");
  response_ = std::move(response);
  flush();
}

void Handler::finish(grpc::Status status) {
  if (!status_) {
    status_ = std::move(status);
    flush();
  }
}

void Handler::abort(grpc::Status status) {
  response_.reset();
  status_ = std::move(status);
  flush();
}

// The callback may call pull() or release this handler, so no member is used after it.
void Handler::flush() {
  const grpc::OutputCallback callback = std::exchange(pull_, nullptr);
  if (!callback) {
    return;
  }
  if (response_) {
    return callback(*std::exchange(response_, std::nullopt));
  }
  if (is_health_probe_ && status_->code == grpc::StatusCode::permission_denied) {
    // The denial would make the probe pass on a member that cannot serve a linearizable read.
    const Service service = context_->member_service();
    if (service.leader_contact() != LeaderContact::present) {
      status_ = no_leader_error();
    } else if (service.state() <= ServiceState::lagging) {
      status_ = to_grpc_status(replica::unavailable_error(service.state()));
    } else {
      context_->auth_context()->meter().ignore_errors();
    }
  }
  callback(*status_);
}

}  // namespace graftd::etcd
