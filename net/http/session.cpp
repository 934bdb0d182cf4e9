#include "net/http/session.hpp"

#include "net/http/header_parser.hpp"
#include "net/http/receive_timestamp.hpp"
#include "net/http/server_state.hpp"
#include "net/tls/certificates.hpp"

#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <fmt/format.h>

#include <tuple>
#include <utility>
#include <variant>

namespace graftd::http {

namespace {

constexpr std::string_view continue_line = "HTTP/1.1 100 Continue\r\n\r\n";

// An estimate of the heap memory that cannot be measured: Asio's descriptor state, the account and
// list nodes.
constexpr std::size_t connection_overhead_bytes = 1 << 10;

// How long a stopping server waits for a connection's first request. Clients retry only on a reused
// connection, so a probe that has just connected would otherwise fail at a reload.
constexpr Duration first_request_grace = std::chrono::milliseconds(500);

}  // namespace

Session::Session(std::shared_ptr<Server::State> state, Socket socket, std::string remote)
    : state_(std::move(state)),
      socket_(std::move(socket)),
      remote_(std::move(remote)),
      timeouts_(state_->options),
      reader_(state_->options) {}

void Session::start(const net::ListenAddress& listener) {
  allows_http1_ = !listener.grpc_only;
  allows_http2_ = state_->http2_handler && !listener.http1_only;
  const auto on_evicted = [&loop = state_->loop, weak = weak_from_this()](net::Resource) {
    boost::asio::post(loop, [weak] {
      if (const std::shared_ptr<Session> session = weak.lock()) {
        session->close();
      }
    });
  };
  account_ = state_->budget->open_account(remote_, on_evicted);
  if (!account_) {
    is_over_limit_ = true;
    account_ = state_->budget->open_anonymous_account(remote_, on_evicted);
  }
  slot_ = std::make_unique<ConnectionSlot>(state_, account_);
  account_->set_idle(/*is_idle=*/true);
  buffer_memory_ = account_->charge(net::MemoryUse::lasting, sizeof(Session));
  enable_receive_timestamps(socket_.next_layer());
  account_->set_socket(socket_.next_layer().native_handle());
  timeouts_.begin_header(SteadyClock::now());
  if (listener.plaintext || !state_->options.certificates) {
    return read();
  }
  socket_.charge_to(*account_);
  // A connection beyond the limit may make one priority request, which only HTTP/1.1 provides for.
  const bool offers_http2 = allows_http2_ && !is_over_limit_;
  socket_.async_handshake(
      state_->options.certificates,
      state_->options.requires_client_certificate ? tls::Role::mutual_server : tls::Role::server,
      {},
      [self = shared_from_this()](const tls::HandshakeResult& handshake) {
        self->on_handshake(handshake);
      },
      offers_http2);
}

void Session::reject_connection() {
  state_->rejections->add(fmt::format("{} connections are open, and there is no room for more",
                                      state_->budget->stats().used.connections),
                          state_->options.logger);
  reject(busy_error("too many connections; try again later"));
}

void Session::on_handshake(const tls::HandshakeResult& handshake) {
  const ServerOptions& options = state_->options;
  if (phase_ == Phase::closed || handshake.status == tls::HandshakeResult::Status::disconnected) {
    return close();
  }
  const bool is_plaintext = handshake.status == tls::HandshakeResult::Status::plaintext;
  if (handshake.status == tls::HandshakeResult::Status::established ||
      (is_plaintext && options.certificates->allows_plaintext())) {
    peer_identity_ = handshake.peer_identity;
    if (peer_identity_ && !is_over_limit_ && options.on_client_certificate) {
      options.on_client_certificate(*peer_identity_, *account_);
      if (!is_anonymous()) {
        set_phase(Phase::idle);
        timeouts_.begin_idle(SteadyClock::now());
      }
    }
    return read();
  }
  if (handshake.probe_bytes_left) {
    discarded_.suspect_probe(handshake);
    return linger();
  }
  if (!is_plaintext) {
    report_failed_handshake(handshake);
    return linger();
  }
  report_rejection("a connection", handshake.reason);
  reject(json_error(
      400,
      "tls_required",
      !options.certificates->options().files.empty()
          ? "this port requires TLS; use an https:// URL"
          : "this port requires TLS; pass -certs DIR (a directory created by `graftd cert "
            "new`) to graftd, or use https:// and DIR/ca.crt with other clients"));
}

void Session::report_failed_handshake(const tls::HandshakeResult& handshake) const {
  const std::string& certificate = handshake.rejected_certificate;
  const std::string subject =
      certificate.empty() ? "a connection" : "a connection with " + certificate;
  report_rejection(subject, handshake.reason);
  state_->budget->activity().add_error(
      {.client = account_->name(), .method = subject},
      {certificate.empty() ? "tls_handshake" : "certificate_rejected", handshake.reason});
}

void Session::report_rejection(std::string subject, std::string reason) const {
  if (const auto& callback = state_->options.on_rejected) {
    callback({remote_, std::move(subject), std::move(reason)});
  }
}

// Starts the next buffered request, or reads more input if its header is incomplete.
void Session::serve() {
  if (!reader_.find_request()) {
    return read();
  }
  if (!request_start_) {
    request_start_ = state_->loop_clock.iteration_start() - state_->queue_delay;
  }
  if (phase_ == Phase::idle) {
    set_phase(Phase::header);
    timeouts_.begin_header(state_->loop_clock.iteration_start());
  }
  RequestReader::HeaderResult result = reader_.read_header(allows_http2_);
  if (!result) {
    if (const std::optional<std::string> reason = origin_rejection_reason(result.error())) {
      report_rejection("a request", *reason);
    }
    reject(std::move(result).error());
  } else if (auto* parsed = std::get_if<RequestReader::Header>(&*result)) {
    on_header(std::move(parsed->header), parsed->bytes);
  } else if (std::holds_alternative<RequestReader::Http2Preface>(*result)) {
    if (is_over_limit_ || !account_->admit_again()) {
      reject_connection();
    } else {
      upgrade_to_http2();
    }
  } else {
    read();
  }
}

void Session::on_header(RequestHeader&& header, std::size_t header_bytes) {
  header_ = std::move(header);
  header_.request.remote = remote_;
  header_.request.account = account_;
  close_after_response_ = !header_.keep_alive;
  if (peer_identity_) {
    header_.request.peer_identity = peer_identity_;
    // If the certificates have changed or the client's has expired, force a new handshake.
    close_after_response_ = close_after_response_ || socket_.tls()->is_outdated();
  }
  if (!allows_http1_) {
    return reject(json_error(
        404, "not_found", "this address serves only gRPC; use one in --listen-client-http-urls"));
  }
  if (is_over_limit_) {
    if (!is_priority()) {
      return reject_connection();
    }
    close_after_response_ = true;
  }
  auto exchange = std::make_shared<Exchange>(weak_from_this(), ++request_id_);
  meter_ = start_meter(header_.request);
  exchange->charge_header(header_.request, header_bytes);
  set_phase(Phase::authenticating);
  timeouts_.suspend();
  call_authenticator(*state_, header_.request, std::move(exchange));
  if (phase_ == Phase::authenticating) {
    timeouts_.suspend_request();  // The wait is not the client's fault.
  }
}

void Session::admit(std::shared_ptr<Exchange> exchange, std::shared_ptr<void> auth_context) {
  if (phase_ != Phase::authenticating || exchange->request_id() != request_id_) {
    return;
  }
  const ServerOptions& options = state_->options;
  exchange_ = std::move(exchange);
  header_.request.auth_context = std::move(auth_context);
  if (timeouts_.is_request_suspended()) {
    timeouts_.begin_request(SteadyClock::now());
  }
  account_->set_idle(/*is_idle=*/false);
  if (!limit_anonymous_body(header_, options)) {
    return reject(body_too_large(header_, options));
  }
  start_body();
}

void Session::start_body() {
  if (state_->websocket_handlers.contains(header_.request.path)) {
    return upgrade();
  }
  if (header_.body_bytes == 0 && !header_.chunked) {
    return dispatch();
  }
  set_phase(Phase::body);
  timeouts_.begin_body(state_->loop_clock.iteration_start());
  timeouts_.extend_body(SteadyClock::now());
  if (header_.expects_continue && reader_.buffered().empty()) {
    send_continue();
  }
  if (phase_ == Phase::body) {
    on_body(reader_.start_body(header_, *exchange_));
  }
}

void Session::on_body(RequestReader::BodyStatus status) {
  switch (status) {
    case RequestReader::BodyStatus::incomplete:
      return read();
    case RequestReader::BodyStatus::complete:
      return dispatch();
    case RequestReader::BodyStatus::malformed:
      return reject(bad_request("the body has invalid chunked encoding"));
    case RequestReader::BodyStatus::too_large:
      return reject(body_too_large(header_, state_->options));
    case RequestReader::BodyStatus::refused:
      return reject(busy_response(net::Resource::memory));
  }
}

bool Session::is_priority() const { return has_priority(header_.request, state_->options); }

Response Session::busy_response(net::Resource scarce) { return refuse(*state_, *account_, scarce); }

// Rejects a request whose body has not been read. Keeps the connection open if the body can be
// skipped, so that the client can retry without reconnecting.
void Session::reject_request(Response response) {
  if (!reader_.skip_body(header_)) {
    return reject(std::move(response));
  }
  drop_request();
  send(std::move(response));
}

// Frees a request that the handler will not receive. Requires: no read into its body is pending.
void Session::drop_request() {
  std::ignore = std::exchange(header_.request, {});
  if (exchange_) {
    exchange_->release();
    exchange_.reset();
  }
}

void Session::send_continue() {
  boost::system::error_code ec;
  const std::size_t sent = socket_.write_some(boost::asio::buffer(continue_line), ec);
  if (ec || sent != continue_line.size()) {
    close();
  }
}

void Session::dispatch() {
  if (account_->is_evicted()) {
    return close();
  }
  if (const auto charged = exchange_->try_charge_request(header_.request, state_->options);
      !charged) {
    drop_request();
    return send(busy_response(charged.error()));
  }
  set_phase(Phase::handling);
  account_->set_idle(/*is_idle=*/false);
  timeouts_.suspend();
  const std::shared_ptr<Exchange> exchange = std::move(exchange_);
  header_.request.started_at = *request_start_;
  call_handler(*state_, std::move(header_.request), exchange);
}

void Session::upgrade() {
  if (!header_.wants_websocket) {
    Response response =
        json_error(426, "upgrade_required", "this path is for WebSocket connections only");
    response.headers.emplace_back("Upgrade", "websocket");
    return reject(std::move(response));
  }
  if (header_.body_bytes > 0 || header_.chunked || !reader_.buffered().empty()) {
    return reject(
        json_error(400, "bad_request", "received data before the WebSocket upgrade completed"));
  }
  const auto handler = state_->websocket_handlers.find(header_.request.path);
  const std::shared_ptr<Session> self = shared_from_this();
  set_phase(Phase::closed);
  accept_websocket(state_, std::move(slot_), std::move(socket_), header_.request, handler->second);
  drop_request();
  state_->remove_session(self);
}

void Session::upgrade_to_http2() {
  const std::shared_ptr<Session> self = shared_from_this();
  set_phase(Phase::closed);
  state_->hand_off_to_http2({.socket = std::move(socket_),
                             .received = std::string(reader_.buffered()),
                             .remote = remote_,
                             .slot = std::move(slot_),
                             .peer_identity = peer_identity_,
                             .account = account_,
                             .server = state_});
  state_->remove_session(self);
}

void Session::read() {
  if (reading_) {
    return;
  }
  reading_ = true;
  if (is_awaiting_request()) {
    ++state_->request_reads;
    if (state_->request_reads % Server::State::sample_every == 0 &&
        (socket_.tls() == nullptr || !socket_.tls()->has_input())) {
      return sample_queue_delay();
    }
  }
  socket_.async_read_some(
      read_target(),
      boost::asio::bind_allocator(
          read_memory_.allocator(),
          [self = shared_from_this()](boost::system::error_code ec, std::size_t size) {
            self->on_read(ec, size);
          }));
}

// Defers the next read until the other responses of this loop iteration are written. Asio attempts
// every read immediately, which finds no data right after a response. The deferred read does not
// delay the other responses and often finds the next request.
void Session::schedule_read() {
  if (!reading_) {
    reading_ = true;
    boost::asio::post(
        state_->loop,
        boost::asio::bind_allocator(read_memory_.allocator(),
                                    [self = shared_from_this()] { self->on_read({}, 0); }));
  }
}

bool Session::is_awaiting_request() const {
  return (phase_ == Phase::idle || phase_ == Phase::header) && reader_.buffered().empty();
}

void Session::sample_queue_delay() {
  socket_.next_layer().async_wait(
      Socket::TcpSocket::wait_read,
      boost::asio::bind_allocator(
          read_memory_.allocator(),
          [self = shared_from_this()](boost::system::error_code ec) { self->on_sample(ec); }));
}

void Session::on_sample(boost::system::error_code ec) {
  if (ec || !is_awaiting_request()) {
    return on_read(ec, 0);
  }
  tls::Session* const tls = socket_.tls();
  const std::span<char> ciphertext = tls != nullptr ? tls->input_buffer() : std::span<char>();
  const TimestampedRead received = receive_with_timestamp(
      socket_.next_layer(),
      tls != nullptr ? boost::asio::buffer(ciphertext.data(), ciphertext.size()) : read_target());
  if (received.error == boost::asio::error::would_block) {
    return sample_queue_delay();
  }
  if (!received.error) {
    state_->queue_delay = received.queue_delay;
  }
  if (tls != nullptr) {
    tls->commit_input(received.size);  // The next read decrypts these bytes.
  }
  on_read(received.error, tls != nullptr ? 0 : received.size);
}

boost::asio::mutable_buffer Session::read_target() {
  if (phase_ == Phase::body && !header_.chunked) {
    return reader_.body_space(header_);
  }
  const boost::asio::mutable_buffer space = reader_.space();
  charge_buffers();
  return space;
}

// The read counts as pending until it is the user's turn.
void Session::on_read(boost::system::error_code ec, std::size_t size) {
  if (size == 0 && reader_.buffered().empty()) {
    return process_input(ec, size);
  }
  state_->cpu.run(*account_,
                  [self = shared_from_this(), ec, size] { self->process_input(ec, size); });
}

void Session::process_input(boost::system::error_code ec, std::size_t size) {
  reading_ = false;
  if (phase_ == Phase::closed) {
    return;
  }
  if (ec) {
    if (phase_ != Phase::writing) {
      close();
    }
    return;
  }
  if (phase_ == Phase::body) {
    timeouts_.extend_body(SteadyClock::now());
    return on_body(reader_.continue_body(size, header_, *exchange_));
  }
  if (phase_ == Phase::lingering) {
    return discard_input(size);
  }
  if (phase_ == Phase::idle || phase_ == Phase::header) {
    reader_.commit(size);
    serve();
  } else if (long_lived_.is_open()) {
    reader_.commit(size);
  }
}

void Session::discard_input(std::size_t size) {
  const DiscardedInput::Outcome outcome = discarded_.add(size);
  if (outcome.failed_handshake) {
    report_failed_handshake(*outcome.failed_handshake);
  }
  if (outcome.extends_linger) {
    timeouts_.extend_linger(SteadyClock::now());
  }
  drop_request();  // reject() could not free it if this read was pending.
  const ServerOptions& options = state_->options;
  const std::size_t limit =
      is_anonymous() ? options.anonymous_discard_bytes_max : options.discard_bytes_max;
  if (discarded_.bytes() < limit) {
    read();
  }
  // A lingering connection stays open until its deadline, so the client can still read the
  // response.
}

void Session::reject(Response response) {
  close_after_response_ = true;
  if (!reading_) {
    drop_request();
  }
  send(std::move(response));
}

void Session::respond(std::uint64_t request_id, Response response, net::Charge request_memory) {
  if (request_id != request_id_ || (phase_ != Phase::handling && phase_ != Phase::authenticating)) {
    return;
  }
  if (account_->is_evicted()) {
    return close();
  }
  if (phase_ == Phase::authenticating) {
    return reject_request(std::move(response));
  }
  if ((response.next_chunk || response.deferred) && !long_lived_.is_open()) {
    if (!long_lived_.try_open(*account_, response, request_memory)) {
      return reject(busy_response(net::Resource::streams));
    }
    if (state_->stopping) {
      close_when_idle();
    }
  } else {
    request_memory.reset();
  }
  if (response.deferred) {
    defer_response(std::move(response));
  } else {
    send(std::move(response));
  }
}

void Session::defer_response(Response response) {
  watch_for_disconnect();
  long_lived_.defer(response,
                    to_responder(std::make_shared<Exchange>(weak_from_this(), ++request_id_)));
}

void Session::watch_for_disconnect() {
  if (reader_.buffered().empty()) {
    read();
  }
}

void Session::send(Response response) {
  close_after_response_ =
      close_after_response_ || state_->stopping || (response.next_chunk && header_.http10);
  const bool bodiless =
      reader_.is_head_request() || response.status == 204 || response.status == 304;
  write_response_header(writer_.header(),
                        response,
                        state_->options.response_headers,
                        {.close = close_after_response_, .http10 = header_.http10});
  route_ = response.route;
  status_ = response.status;
  record_outcome(response, meter_.get(), *account_);
  if (meter_) {
    meter_->on_sent(response.body.size());
  }
  chunks_ = bodiless ? ChunkSource() : ChunkSource(response);
  if (chunks_.has_more()) {
    writer_.set_chunk({.bytes = std::move(response.body)}, header_.http10);
  } else if (!bodiless) {
    writer_.set_body(std::move(response.body));
  }
  write();
}

void Session::write() {
  set_phase(Phase::writing);
  if (!writer_.write_some(socket_)) {
    return close();
  }
  if (writer_.unwritten().empty()) {
    return on_written();
  }
  timeouts_.begin_blocked_write(SteadyClock::now());
  write_async();
}

void Session::write_async() {
  writer_.charge(*account_);
  timeouts_.on_write_progress(SteadyClock::now());
  socket_.async_write_some(
      writer_.unwritten(),
      [self = shared_from_this()](boost::system::error_code write_error, std::size_t size) {
        self->on_write(write_error, size);
      });
}

void Session::on_write(boost::system::error_code ec, std::size_t size) {
  if (phase_ == Phase::closed) {
    return;
  }
  if (ec) {
    return close();
  }
  writer_.consume(size);
  if (writer_.unwritten().empty()) {
    on_written();
  } else {
    write_async();
  }
}

void Session::on_written() {
  writer_.release();
  const SteadyClock::time_point now = SteadyClock::now();
  if (!chunks_.has_pulled()) {
    const auto elapsed = now - request_start_.value_or(now);
    request_start_.reset();
    state_->latencies.observe(route_, status_, std::chrono::duration_cast<Duration>(elapsed));
  }
  if (chunks_.has_more()) {
    return request_next_chunk();
  }
  if (!long_lived_.is_open()) {
    return finish_response(now);
  }
  // The handler may be on the stack.
  boost::asio::post(state_->loop, [self = shared_from_this()] { self->release_stream(); });
}

void Session::release_stream() {
  chunks_ = {};
  long_lived_.close();
  if (phase_ != Phase::closed) {
    finish_response(SteadyClock::now());
  }
}

void Session::finish_response(SteadyClock::time_point now) {
  meter_.reset();
  if (close_after_response_ || state_->stopping) {
    return linger();
  }
  set_phase(Phase::idle);
  account_->set_idle(/*is_idle=*/true);
  timeouts_.begin_idle(now);
  if (!reading_) {
    socket_.shrink_buffers();
  }
  // A pipelined request waits for the next loop iteration, so that other connections get a turn.
  if (state_->handling_sessions > 0 || !reader_.buffered().empty()) {
    schedule_read();
  } else {
    read();
  }
}

void Session::request_next_chunk() {
  set_phase(Phase::awaiting_chunk);
  account_->set_idle(/*is_idle=*/false);
  timeouts_.suspend();
  ++request_id_;
  watch_for_disconnect();
  // The writer is made only when it is used, because dropping one closes the connection.
  if (!chunks_.try_pull([this] { return make_chunk_writer(weak_from_this(), request_id_); })) {
    // A handler that always has a chunk ready must not occupy the loop or overflow the stack.
    boost::asio::post(state_->loop, [self = shared_from_this()] {
      self->state_->cpu.run(*self->account_, [self] {
        if (self->phase_ == Phase::awaiting_chunk) {
          self->request_next_chunk();
        }
      });
    });
  }
}

void Session::write_chunk(std::uint64_t request_id, Chunk chunk) {
  if (phase_ != Phase::awaiting_chunk || request_id != request_id_) {
    return;
  }
  chunks_.on_chunk(chunk);
  meter_->on_sent(chunk.bytes.size() + chunk.parts.size());
  writer_.header().clear();
  writer_.set_chunk(std::move(chunk), header_.http10);
  write();
}

// Half-closes the connection and discards input for a while. Closing a socket with unread input
// sends a TCP reset, which can make the client lose the response (RFC 9112 §9.6).
void Session::linger() {
  boost::system::error_code ignored;
  socket_.shutdown(Socket::TcpSocket::shutdown_send, ignored);
  set_phase(Phase::lingering);
  account_->set_idle(/*is_idle=*/true);
  timeouts_.begin_linger(SteadyClock::now());
  reader_.clear();
  read();
}

void Session::check_deadline(SteadyClock::time_point now) {
  if ((phase_ == Phase::body || phase_ == Phase::writing) && timeouts_.is_transfer_slow(now)) {
    account_->set_idle(/*is_idle=*/true);
  }
  if (long_lived_.is_open() && !reading_ && phase_ != Phase::writing && account_->is_abandoned()) {
    return close();
  }
  const bool is_stalled = phase_ == Phase::writing && timeouts_.is_write_stalled(now);
  if (is_stalled && !writer_.unwritten().empty() && account_->holds_up_others()) {
    return close();
  }
  if (!timeouts_.has_expired(now)) {
    return;
  }
  const bool request_started =
      phase_ == Phase::body || (phase_ == Phase::header && !reader_.buffered().empty());
  if (!request_started) {
    return close();
  }
  reject(request_timed_out());
}

void Session::close_when_idle() {
  if (long_lived_.notify_of_shutdown()) {
    return;
  }
  if (phase_ != Phase::idle && !is_awaiting_request()) {
    return;
  }
  if (request_id_ > 0) {
    return close();
  }
  const auto timer = std::make_shared<Timer>(state_->loop.get_executor(), first_request_grace);
  timer->async_wait([timer, weak = weak_from_this()](boost::system::error_code /*error*/) {
    if (const auto self = weak.lock(); self && self->is_awaiting_request()) {
      self->close();
    }
  });
}

void Session::close() {
  if (phase_ == Phase::closed) {
    return;
  }
  set_phase(Phase::closed);
  boost::system::error_code ignored;
  socket_.close(ignored);
  slot_.reset();
  state_->remove_session(shared_from_this());
}

void Session::set_phase(Phase phase) {
  state_->handling_sessions -= phase_ == Phase::handling ? 1U : 0U;
  state_->handling_sessions += phase == Phase::handling ? 1U : 0U;
  phase_ = phase;
}

void Session::charge_buffers() {
  const std::size_t bytes = sizeof(Session) + connection_overhead_bytes +
                            reader_.allocated_bytes() + writer_.retained_bytes();
  if (bytes != buffer_memory_.amount()) {
    buffer_memory_.resize(bytes);
  }
}

}  // namespace graftd::http
