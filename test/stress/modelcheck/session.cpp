#include "test/stress/modelcheck/session.hpp"

#include "test/stress/modelcheck/model.hpp"

#include <thread>
#include <type_traits>
#include <utility>

namespace graftd::modelcheck {
namespace {

constexpr Duration call_timeout = std::chrono::seconds(2);
constexpr Duration pause_after_failure = std::chrono::milliseconds(20);
constexpr std::size_t error_messages_max = 50;

grpc::Client::Deadline deadline_in(Duration timeout) {
  return std::chrono::steady_clock::now() + timeout;
}

// Classifies an error by its message, as etcd's own clients do.
Result result_of_error(std::string_view message) {
  if (message.ends_with("required revision has been compacted")) {
    return Result::compacted;
  }
  if (message.ends_with("required revision is a future revision")) {
    return Result::future_revision;
  }
  if (message.ends_with("database space exceeded")) {
    return Result::no_space;
  }
  return message.ends_with("requested lease not found") ? Result::lease_not_found : Result::unknown;
}

// Fields that a later version of etcd adds are dropped, so that they do not differ from the model.
void parse_response(const std::string& bytes, google::protobuf::Message& response) {
  if (!response.ParseFromString(bytes)) {
    throw std::runtime_error("the response is not a valid " + std::string(response.GetTypeName()));
  }
  response.DiscardUnknownFields();
}

}  // namespace

Duration Run::now() const {
  return std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now() - start);
}

void raise_to(std::atomic<Rev>& value, Rev minimum) {
  for (Rev seen = value; seen < minimum && !value.compare_exchange_weak(seen, minimum);) {
  }
}

std::string Session::endpoint_name() const {
  return to_string(run_.options.endpoints[endpoint_ % run_.options.endpoints.size()]);
}

grpc::Client& Session::connection() {
  if (!client_) {
    const WorkloadOptions& options = run_.options;
    client_.emplace(options.endpoints[endpoint_ % options.endpoints.size()],
                    options.certificates,
                    deadline_in(call_timeout));
  }
  return *client_;
}

void Session::switch_endpoint() {
  close_watch();
  if (client_) {
    client_.reset();
    ++endpoint_;
  }
}

void Session::count_error(const std::string& message) {
  const std::lock_guard lock(run_.mutex);
  const bool fits = run_.errors.size() < error_messages_max || run_.errors.contains(message);
  ++run_.errors[fits ? message : "other errors"];
}

void Session::fail(const std::string& message) {
  count_error(message);
  close_watch();
  client_.reset();
  ++endpoint_;
  std::this_thread::sleep_for(pause_after_failure);
}

template <class Response>
void Session::invoke(Call& call,
                     const char* method,
                     const google::protobuf::Message& request,
                     Response& response) {
  call.endpoint = endpoint_name();
  call.sent = run_.now();
  grpc::Client::StreamId id = 0;
  std::string error;
  try {
    id = connection().open(std::string("/etcdserverpb.") + method, {{"token", run_.options.token}});
    // LeaseKeepAlive is a streaming method, and a server may end it when the client's side closes.
    const bool is_unary = !std::is_same_v<Response, pb::LeaseKeepAliveResponse>;
    client_->send(id, request.SerializeAsString(), is_unary);
    const std::optional<std::string> bytes = client_->receive(id, deadline_in(call_timeout));
    if (!bytes) {
      throw std::runtime_error("no response within the timeout");
    }
    parse_response(*bytes, response);
    call.revision = response.header().revision();
    call.member_id = response.header().member_id();
    call.term = response.header().raft_term();
  } catch (const std::runtime_error& failure) {
    error = failure.what();
    call.result = result_of_error(error);
  }
  call.received = run_.now();
  if (call.result == Result::unknown) {
    fail(error);
  } else {
    client_->close(id);
  }
}

KvCall Session::unrecorded_kv(const pb::RequestOp& request) {
  KvCall call;
  call.request = request;
  pb::ResponseOp& response = call.response;
  if (request.has_request_range()) {
    invoke(call, "KV/Range", request.request_range(), *response.mutable_response_range());
  } else if (request.has_request_put()) {
    invoke(call, "KV/Put", request.request_put(), *response.mutable_response_put());
  } else if (request.has_request_txn()) {
    invoke(call, "KV/Txn", request.request_txn(), *response.mutable_response_txn());
  } else {
    invoke(call,
           "KV/DeleteRange",
           request.request_delete_range(),
           *response.mutable_response_delete_range());
  }
  return call;
}

KvCall Session::kv(const pb::RequestOp& request) {
  KvCall call = unrecorded_kv(request);
  if (call.result == Result::ok && reports_write(call.response)) {
    raise_to(run_.latest_write, call.revision);
  }
  run_.recorded_bytes += call.request.ByteSizeLong() + call.response.ByteSizeLong();
  const std::lock_guard lock(run_.mutex);
  run_.history.kv_calls.push_back(call);
  return call;
}

CompactCall Session::compact(Rev revision) {
  pb::CompactionRequest request;
  pb::CompactionResponse response;
  request.set_revision(revision);
  CompactCall call;
  call.target = revision;
  invoke(call, "KV/Compact", request, response);
  const std::lock_guard lock(run_.mutex);
  return run_.history.compactions.emplace_back(call);
}

void Session::record_leader() {
  pb::StatusResponse response;
  Call call;
  invoke(call, "Maintenance/Status", pb::StatusRequest(), response);
  if (call.result == Result::ok && response.leader() != 0) {
    const std::lock_guard lock(run_.mutex);
    run_.history.leaders[response.raftterm()] = response.leader();
  }
}

LeaseCall Session::record(LeaseCall call) {
  const std::lock_guard lock(run_.mutex);
  return run_.history.lease_calls.emplace_back(std::move(call));
}

LeaseCall Session::grant(std::int64_t ttl_seconds) {
  pb::LeaseGrantRequest request;
  pb::LeaseGrantResponse response;
  request.set_ttl(ttl_seconds);
  Call call;
  invoke(call, "Lease/LeaseGrant", request, response);
  return record({call, LeaseCall::Kind::grant, response.id(), response.ttl()});
}

LeaseCall Session::keep_alive(std::int64_t lease) {
  pb::LeaseKeepAliveRequest request;
  pb::LeaseKeepAliveResponse response;
  request.set_id(lease);
  Call call;
  invoke(call, "Lease/LeaseKeepAlive", request, response);
  return record({call, LeaseCall::Kind::keep_alive, lease, response.ttl()});
}

LeaseCall Session::revoke(std::int64_t lease) {
  pb::LeaseRevokeRequest request;
  pb::LeaseRevokeResponse response;
  request.set_id(lease);
  Call call;
  invoke(call, "Lease/LeaseRevoke", request, response);
  return record({call, LeaseCall::Kind::revoke, lease, 0});
}

void Session::open_watch() {
  close_watch();
  try {
    watch_ = connection().open("/etcdserverpb.Watch/Watch", {{"token", run_.options.token}});
    stream_.endpoint = endpoint_name();
  } catch (const std::runtime_error& failure) {
    fail(failure.what());
  }
}

void Session::send_watch(const pb::WatchRequest& request) {
  if (!watch_) {
    return;
  }
  if (request.has_create_request()) {
    stream_.requests.push_back(request.create_request());
  }
  try {
    client_->send(*watch_, request.SerializeAsString(), false);
  } catch (const std::runtime_error& failure) {
    fail(failure.what());
  }
}

const pb::WatchResponse* Session::receive_watch(Duration timeout) {
  try {
    const auto bytes = watch_ ? client_->receive(*watch_, deadline_in(timeout)) : std::nullopt;
    if (!bytes) {
      return nullptr;
    }
    WatchMessage message{.received = run_.now(), .response = {}};
    parse_response(*bytes, message.response);
    if (message.response.canceled() && message.response.compact_revision() == 0) {
      count_error("watch canceled: " + message.response.cancel_reason());
    }
    run_.recorded_bytes += bytes->size();
    return &stream_.messages.emplace_back(std::move(message)).response;
  } catch (const std::runtime_error& failure) {
    fail(failure.what());
    return nullptr;
  }
}

void Session::close_watch(Rev overdue_revision) {
  if (!watch_) {
    return;
  }
  client_->close(*std::exchange(watch_, std::nullopt));
  stream_.overdue_revision = overdue_revision;
  const std::lock_guard lock(run_.mutex);
  run_.history.streams.push_back(std::exchange(stream_, {}));
}

}  // namespace graftd::modelcheck
