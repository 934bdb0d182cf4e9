#include "net/etcd/handler.hpp"

#include "core/ensure.hpp"
#include "net/etcd/methods.hpp"

#include <utility>

namespace graftd {
namespace {

// etcd's default limit, 1.5 MiB. The gRPC connection enforces a higher limit of its own.
constexpr std::size_t request_bytes_max = 3 << 19;

// The limit for requests that are buffered during authentication, and the overhead charged for
// each.
constexpr std::size_t buffered_bytes_max = 2 << 20;
constexpr std::size_t buffered_request_overhead = 128;

GrpcStatus no_leader_error() { return etcd_error(GrpcCode::unavailable, "no leader"); }

}  // namespace

// ---- authentication and the leader requirement ----

std::shared_ptr<EtcdHandler> EtcdHandler::open(const EtcdMethod& method,
                                               const std::shared_ptr<EtcdStore>& store,
                                               EtcdCallOptions options) {
  std::shared_ptr<EtcdHandler> handler = method.make_handler();
  handler->method_ = &method;
  handler->store_ = store;
  handler->encode_ = options.encode;
  handler->start(std::move(options.credentials), options.requires_leader);
  return handler;
}

void EtcdHandler::start(Visitor credentials, bool requires_leader) {
  const LeaderContact contact =
      requires_leader ? store_->options().leader_contact() : LeaderContact::present;
  // When the leader crashes, its clients reopen their streams on other members in the middle of the
  // election. Rejecting those streams would make every Kubernetes informer list its objects again.
  const bool awaits_election = contact == LeaderContact::absent && method_->streams;
  if (contact != LeaderContact::present && !awaits_election) {
    return abort(no_leader_error());
  }
  const bool ends_with_leader = requires_leader && method_->is_long_lived();
  if (method_->need == Need::keys && store_->gate().stands_open() && !ends_with_leader) {
    is_running_ = true;  // Authentication is disabled, so the call needs no auth context.
    return;
  }
  auto auth_context = std::make_shared<Visit>(
      store_->gate(), std::move(credentials), method_->need, std::string(method_->name));
  const auto anonymous = std::exchange(store_, store_->for_visit(std::move(auth_context)));
  if (ends_with_leader) {
    on_leader_lost_ =
        std::make_shared<std::function<void()>>(if_alive([this] { abort(no_leader_error()); }));
    store_->bind_to_leader(on_leader_lost_);
  }
  awaits_election ? await_election(*anonymous) : authenticate();
}

void EtcdHandler::await_election(EtcdStore& anonymous) {
  const auto on_read = [this](const Answer& answer) {
    const bool has_leader = std::holds_alternative<Found>(answer.outcome) ||
                            std::holds_alternative<Missing>(answer.outcome);
    has_leader ? authenticate() : abort(no_leader_error());
  };
  anonymous.ask(GetRequest{"leader-probe"}, store_->options().election_timeout, if_alive(on_read));
}

void EtcdHandler::authenticate() {
  store_->visit()->admit(
      if_alive([this](const Admission& error) { error ? deny(*error) : on_authenticated(); }));
}

void EtcdHandler::on_authenticated() {
  if (status_) {
    return;
  }
  if (method_->is_long_lived()) {
    store_->visit()->on_lost(if_alive([this](const Refused& error) { deny(error); }));
  }
  for (const auto& request : std::exchange(buffered_, {})) {
    dispatch(*request);
  }
  is_running_ = true;
  if (is_writable()) {
    on_writable();
  }
}

// etcd clients log in again after "invalid auth token", but give up after "user name is empty".
void EtcdHandler::deny(const Refused& error) {
  const bool is_anonymous =
      error.code == ErrorCode::unauthenticated && !store_->visit()->has_token();
  abort(is_anonymous ? etcd_error(GrpcCode::invalid_argument, "user name is empty")
                     : status_of(error));
}

// ---- requests ----

void EtcdHandler::on_message(std::string_view bytes) {
  if (bytes.size() > request_bytes_max) {
    return abort(etcd_error(GrpcCode::invalid_argument, "request is too large"));
  }
  std::unique_ptr<ProtoMessage> request(method_->request().New());
  if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return abort(
        {GrpcCode::invalid_argument, "grpc: cannot parse the request message for this method"});
  }
  on_parsed_message(std::move(request));
}

void EtcdHandler::on_parsed_message(std::unique_ptr<ProtoMessage> request) {
  if (status_) {
    return;
  }
  if (is_running_) {
    return dispatch(*request);
  }
  buffered_bytes_ += request->ByteSizeLong() + buffered_request_overhead;
  if (buffered_bytes_ > buffered_bytes_max) {
    return deny({ErrorCode::busy, ""});
  }
  buffered_.push_back(std::move(request));
}

void EtcdHandler::on_half_close() {
  is_half_closed_ = true;
  if (is_running_) {
    on_requests_done();
  }
}

// ---- responses ----

void EtcdHandler::pull(GrpcOutputCallback callback) {
  pull_ = std::move(callback);
  if (response_ || status_) {
    flush();
  } else if (is_running_) {
    const auto self = shared_from_this();
    on_writable();
  }
}

void EtcdHandler::send_message(const ProtoMessage& response) {
  if (status_) {
    return;
  }
  ensure(!response_, "a handler sends a response only after the previous one was pulled");
  response_ = encode_(response);
  flush();
}

void EtcdHandler::finish(GrpcStatus status) {
  if (!status_) {
    status_ = std::move(status);
    flush();
  }
}

void EtcdHandler::abort(GrpcStatus status) {
  response_.reset();
  status_ = std::move(status);
  flush();
}

// The callback may call pull() or release this handler, so no member is used after it.
void EtcdHandler::flush() {
  if (const GrpcOutputCallback callback = std::exchange(pull_, nullptr)) {
    response_ ? callback(*std::exchange(response_, std::nullopt)) : callback(*status_);
  }
}

}  // namespace graftd
