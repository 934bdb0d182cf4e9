#include "net/http/http2_request.hpp"

#include "net/http/response_writer.hpp"
#include "net/http/server_state.hpp"

#include <algorithm>
#include <chrono>
#include <expected>
#include <optional>
#include <tuple>

namespace graftd::http {

// ---- the request ----

void Http2Request::start(const Http2Header& header,
                         bool has_body,
                         const std::string& remote,
                         std::shared_ptr<const net::PeerIdentity> peer_identity) {
  const ServerOptions& options = server_->options;
  is_head_request_ = header.is_head_request();
  std::expected<RequestHeader, Response> parsed = header.parse(has_body, options);
  if (!parsed) {
    const std::optional<std::string> reason = origin_rejection_reason(parsed.error());
    if (reason && options.on_rejected) {
      options.on_rejected({remote, "a request", *reason});
    }
    return send(std::move(parsed).error());
  }
  header_ = *std::move(parsed);
  Request& request = header_.request;
  request.remote = remote;
  request.started_at = started_at_;
  request.peer_identity = std::move(peer_identity);
  request.account = account_;
  is_priority_ = has_priority(request, options);
  auto exchange = std::make_shared<Exchange>(weak_from_this(), request_id_);
  meter_ = start_meter(request);
  exchange->charge_header(request, header.size());
  call_authenticator(*server_, request, std::move(exchange));
}

void Http2Request::admit(std::shared_ptr<Exchange> exchange, std::shared_ptr<void> auth_context) {
  if (phase_ != Phase::authenticating) {
    return;
  }
  exchange_ = std::move(exchange);
  header_.request.auth_context = std::move(auth_context);
  if (!limit_anonymous_body(header_, server_->options)) {
    return send(body_too_large(header_, server_->options));
  }
  if (!is_priority_ && !account_->can_allocate(0)) {
    return send(refuse(*server_, *account_, net::Resource::memory));
  }
  request_deadline_ = SteadyClock::now() + server_->options.request_timeout;
  enter(Phase::admitted);
  transport_.resume_request();
}

void Http2Request::start_body() {
  enter(Phase::body);
  if (header_.expects_continue) {
    transport_.send_continue();
  }
}

void Http2Request::on_body(std::string_view bytes, bool is_last) {
  const std::size_t size = header_.request.body.size() + bytes.size();
  if (!header_.chunked && (is_last ? size != header_.body_bytes : size > header_.body_bytes)) {
    return send(bad_request("the size of the body differs from its Content-Length"));
  }
  if (size > header_.body_bytes_max) {
    return send(body_too_large(header_, server_->options));
  }
  if (!reserve_body(size)) {
    return send(refuse(*server_, *account_, net::Resource::memory));
  }
  header_.request.body += bytes;
  if (is_last || !bytes.empty()) {
    enter(is_last ? Phase::complete : Phase::body);
  }
}

// Doubles the buffer as needed, so that memory use follows the bytes received rather than the
// announced length. Returns false if the budget refuses the memory.
bool Http2Request::reserve_body(std::size_t size) {
  std::string& body = header_.request.body;
  if (size <= body.capacity()) {
    return true;
  }
  const std::size_t capacity = std::clamp<std::size_t>(
      2 * body.capacity(), size, header_.chunked ? header_.body_bytes_max : header_.body_bytes);
  if (!exchange_->charge_body(header_.request, capacity - body.capacity(), server_->options)) {
    return false;
  }
  std::string larger;  // Growing `body` itself could allocate more than was charged.
  larger.reserve(capacity);
  body.swap(larger.append(body));
  return true;
}

void Http2Request::dispatch(std::shared_ptr<void> token) {
  if (const auto charged = exchange_->try_charge_request(header_.request, server_->options);
      !charged) {
    return send(refuse(*server_, *account_, charged.error()));
  }
  enter(Phase::handling);
  exchange_->hold(std::move(token));
  call_handler(*server_, std::exchange(header_.request, {}), std::exchange(exchange_, nullptr));
}

// ---- the response ----

void Http2Request::respond(std::uint64_t request_id,
                           Response response,
                           net::Charge request_memory) {
  if (request_id != request_id_ || (phase_ != Phase::handling && phase_ != Phase::authenticating)) {
    return;
  }
  if (account_->is_evicted()) {
    return close();
  }
  if ((response.next_chunk || response.deferred) && !long_lived_.is_open()) {
    if (!long_lived_.try_open(*account_, response, request_memory)) {
      return send(refuse(*server_, *account_, net::Resource::streams));
    }
    if (server_->stopping) {
      drain();
    }
  }
  if (!response.deferred) {
    return send(std::move(response));
  }
  long_lived_.defer(response,
                    to_responder(std::make_shared<Exchange>(weak_from_this(), ++request_id_)));
}

void Http2Request::send(Response response) {
  // A rejected request is still held here.
  std::ignore = std::exchange(header_.request, {});
  if (exchange_) {
    std::exchange(exchange_, nullptr)->release();
  }
  enter(Phase::writing);
  route_ = response.route;
  status_ = response.status;
  record_outcome(response, meter_.get(), *account_);
  const bool has_body = !is_head_request_ && status_ != 204 && status_ != 304 &&
                        (response.next_chunk || !response.body.empty());
  transport_.send_header(http2_response_fields(response, server_->options.response_headers),
                         has_body);
  if (!has_body) {
    return on_sent();
  }
  next_chunk_ = std::move(response.next_chunk);
  send_chunk({.bytes = std::move(response.body), .last = !next_chunk_});
}

void Http2Request::send_chunk(Chunk chunk) {
  enter(Phase::writing);
  is_last_chunk_ = chunk.last;
  chunk.parts.prefix = std::move(chunk.bytes) + chunk.parts.prefix;
  release_spare_capacity(chunk.parts.prefix);
  if (meter_) {
    meter_->on_sent(chunk.parts.size());
  }
  if (chunk.parts.size() == 0 && !chunk.last) {
    return on_sent();
  }
  transport_.send_body(std::move(chunk.parts), chunk.last);
}

void Http2Request::on_sent() {
  if (phase_ != Phase::writing) {
    return;
  }
  if (!has_recorded_latency_) {
    has_recorded_latency_ = true;
    server_->latencies.observe(
        route_, status_, std::chrono::duration_cast<Duration>(SteadyClock::now() - started_at_));
  }
  if (is_last_chunk_) {
    return enter(Phase::done);
  }
  enter(Phase::chunk_sent);
  transport_.resume_request();
}

void Http2Request::request_next_chunk() {
  enter(Phase::awaiting_chunk);
  next_chunk_(make_chunk_writer(weak_from_this(), ++request_id_));
}

void Http2Request::write_chunk(std::uint64_t request_id, Chunk chunk) {
  if (phase_ == Phase::awaiting_chunk && request_id == request_id_) {
    send_chunk(std::move(chunk));
  }
}

// ---- timeouts and shutdown ----

void Http2Request::enter(Phase next) {
  const ServerOptions& options = server_->options;
  phase_ = next;
  if (next == Phase::complete) {
    deadline_ = request_deadline_;
  } else if (next == Phase::body) {
    deadline_ = std::min(request_deadline_, SteadyClock::now() + options.body_idle_timeout);
  } else if (next == Phase::writing) {
    deadline_ = SteadyClock::now() + options.write_timeout;
  } else {
    deadline_ = SteadyClock::time_point::max();
  }
}

void Http2Request::check_deadline(SteadyClock::time_point now) {
  if (now < deadline_) {
    return;
  }
  if (phase_ == Phase::body) {
    send(request_timed_out());
  } else if (phase_ == Phase::complete) {
    send(
        busy_error("the request waited too long for earlier requests on its connection; read their "
                   "responses and try again"));
  } else {
    close();
  }
}

void Http2Request::drain() { long_lived_.notify_of_shutdown(); }

void Http2Request::close() {
  if (phase_ != Phase::done) {
    enter(Phase::done);
    transport_.abort_response();
  }
}

}  // namespace graftd::http
