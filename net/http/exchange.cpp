#include "net/http/exchange.hpp"

#include "net/clients/request_cost.hpp"
#include "net/http/server_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <string>

namespace graftd::http {

namespace {

// An estimate of the heap memory of a request's callbacks and authentication context.
constexpr std::size_t request_overhead_bytes = 1 << 10;

// A body up to this size is never refused for lack of memory, because rejecting it saves little.
constexpr std::size_t small_body_bytes_max = 4 << 10;

// The state shared by all copies of a ChunkWriter.
class ChunkHandle {
 public:
  ChunkHandle(std::weak_ptr<ExchangeOwner> owner, std::uint64_t request_id)
      : owner_(std::move(owner)), request_id_(request_id) {}

  ~ChunkHandle() {
    if (const std::shared_ptr<ExchangeOwner> owner = used_ ? nullptr : owner_.lock()) {
      owner->close();
    }
  }

  ChunkHandle(const ChunkHandle&) = delete;
  ChunkHandle& operator=(const ChunkHandle&) = delete;

  void write(Chunk chunk) {
    used_ = true;
    if (const std::shared_ptr<ExchangeOwner> owner = owner_.lock()) {
      owner->write_chunk(request_id_, std::move(chunk));
    }
  }

 private:
  std::weak_ptr<ExchangeOwner> owner_;
  std::uint64_t request_id_;
  bool used_ = false;
};

}  // namespace

Exchange::~Exchange() {
  if (!is_answered_) {
    respond(json_error(500, "internal", "the server dropped this request without a response"));
  }
}

// The target and the credentials are each held twice.
void Exchange::charge_header(const Request& request, std::size_t header_bytes) {
  memory_ = request.account->charge(net::Resource::memory,
                                    request_overhead_bytes + 2 * header_bytes +
                                        request.headers.capacity() * sizeof(Headers::value_type));
}

bool Exchange::charge_body(const Request& request,
                           std::size_t growth,
                           const ServerOptions& options) {
  const bool is_small = request.body.size() + growth <= small_body_bytes_max;
  if (!is_small && !request.account->can_allocate(growth) && !has_priority(request, options)) {
    return false;
  }
  memory_.resize(memory_.amount() + growth);
  return true;
}

// A priority request proceeds even if the budget refuses it. Such requests are small, and their
// memory is charged regardless.
std::expected<void, net::Resource> Exchange::try_charge_request(const Request& request,
                                                                const ServerOptions& options) {
  const std::size_t body_bytes = request.body.size();
  // A lone request finds its lane empty, so a request of any size can run.
  const bool may_wait = body_bytes > net::small_request_bytes_max &&
                        request.account->budget().stats().used.request_bytes >= body_bytes;
  if (may_wait && !charge_body(request, net::waiting_request_copies * body_bytes, options)) {
    return std::unexpected(net::Resource::memory);
  }
  request_ = request.account->try_charge(net::Resource::requests);
  if (request_ && body_bytes > 0) {
    request_bytes_ = request.account->try_charge(net::Resource::request_bytes, body_bytes);
  }
  const bool is_refused = !request_ || (body_bytes > 0 && !request_bytes_);
  if (!is_refused || has_priority(request, options)) {
    return {};
  }
  return std::unexpected(request_ ? net::Resource::request_bytes : net::Resource::requests);
}

void Exchange::respond(Response response) {
  net::Charge memory = std::exchange(memory_, {});
  release();
  if (const std::shared_ptr<ExchangeOwner> owner = owner_.lock()) {
    owner->respond(request_id_, std::move(response), std::move(memory));
  }
}

void Exchange::release() {
  is_answered_ = true;
  memory_.reset();
  request_.reset();
  request_bytes_.reset();
  token_.reset();
}

void Admission::accept(std::shared_ptr<void> auth_context) const {
  if (const std::shared_ptr<ExchangeOwner> owner = exchange_->owner_.lock()) {
    owner->admit(exchange_, std::move(auth_context));
  }
}

void Admission::reject(Response response) const { exchange_->respond(std::move(response)); }

Responder to_responder(const std::shared_ptr<Exchange>& exchange) {
  return [exchange](Response response) { exchange->respond(std::move(response)); };
}

ChunkWriter make_chunk_writer(std::weak_ptr<ExchangeOwner> owner, std::uint64_t request_id) {
  return [handle = std::make_shared<ChunkHandle>(std::move(owner), request_id)](Chunk chunk) {
    handle->write(std::move(chunk));
  };
}

std::shared_ptr<net::RequestMeter> start_meter(Request& request) {
  if (const std::string* user_agent = request.header("user-agent")) {
    request.account->name_user_agent(*user_agent);
  }
  request.meter = std::make_shared<net::RequestMeter>(request.account);
  return request.meter;
}

void record_outcome(const Response& response,
                    net::RequestMeter* meter,
                    net::ClientAccount& account) {
  if (meter != nullptr) {
    meter->record().status = response.status;
  }
  if (response.error && meter != nullptr) {
    meter->on_error(*response.error);
  } else if (response.error) {
    account.budget().activity().add_error({.client = account.name()}, *response.error);
  }
}

void call_authenticator(const Server::State& server,
                        const Request& request,
                        std::shared_ptr<Exchange> exchange) {
  const Admission admission(std::move(exchange));
  if (!server.authenticator) {
    return admission.accept();
  }
  try {
    server.authenticator(request, admission);
  } catch (const std::exception& error) {
    admission.reject(json_error(500, "internal", error.what()));
  }
}

void call_handler(const Server::State& server,
                  Request&& request,
                  const std::shared_ptr<Exchange>& exchange) {
  request.meter->on_received(request.target.size() + request.body.size());
  try {
    server.handler(std::move(request), to_responder(exchange));
  } catch (const std::exception& error) {
    exchange->respond(json_error(500, "internal", error.what()));
  }
}

bool has_priority(const Request& request, const ServerOptions& options) {
  return options.is_priority && options.is_priority(request.path);
}

bool limit_anonymous_body(RequestHeader& header, const ServerOptions& options) {
  net::ClientAccount& account = *header.request.account;
  if (account.trust() != net::Trust::anonymous) {
    return true;
  }
  const auto& requires_credentials = account.budget().options().requires_credentials;
  if (!requires_credentials || !requires_credentials()) {
    account.identify("", net::Trust::user);  // Authentication was disabled after the accept.
    return true;
  }
  header.body_bytes_max = std::min(header.body_bytes_max, options.anonymous_body_bytes_max);
  return header.body_bytes <= header.body_bytes_max;
}

Response body_too_large(const RequestHeader& header, const ServerOptions& options) {
  const bool is_anonymous = header.request.account->trust() == net::Trust::anonymous;
  return json_error(413,
                    "too_large",
                    fmt::format("the body exceeds the limit of {} bytes{}",
                                header.body_bytes_max,
                                is_anonymous ? "" : body_limit_advice(header.request, options)));
}

Response refuse(const Server::State& server,
                const net::ClientAccount& account,
                net::Resource scarce) {
  const std::string reason = account.describe_refusal(scarce);
  server.rejections->add(reason, server.options.logger);
  return busy_error(reason);
}

Response request_timed_out() {
  return json_error(408, "request_timeout", "timed out reading the request");
}

}  // namespace graftd::http
