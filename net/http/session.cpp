#include "net/http/session.hpp"

#include "net/http/header_parser.hpp"
#include "net/http/receive_timestamp.hpp"
#include "net/http/server_state.hpp"
#include "net/tls/certificates.hpp"

#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <exception>
#include <utility>
#include <variant>

namespace graftd::http {

namespace {

constexpr std::size_t body_step_bytes_min = 64 << 10;
constexpr std::string_view http2_line = "PRI * HTTP/2.0\r\n";
constexpr std::string_view continue_line = "HTTP/1.1 100 Continue\r\n\r\n";

// The state shared by all copies of a Responder. Sends a 500 if it is destroyed unused.
class ResponseHandle {
 public:
  ResponseHandle(std::weak_ptr<Session> session, std::uint64_t request_id)
      : session_(std::move(session)), request_id_(request_id) {}

  ~ResponseHandle() {
    if (!used_) {
      respond(json_error(500, "internal", "the server dropped this request without a response"));
    }
  }

  ResponseHandle(const ResponseHandle&) = delete;
  ResponseHandle& operator=(const ResponseHandle&) = delete;

  void respond(Response response) {
    used_ = true;
    if (const std::shared_ptr<Session> session = session_.lock()) {
      session->respond(request_id_, std::move(response));
    }
  }

 private:
  std::weak_ptr<Session> session_;
  std::uint64_t request_id_;
  bool used_ = false;
};

Responder to_responder(const std::shared_ptr<ResponseHandle>& handle) {
  return [handle](Response response) { handle->respond(std::move(response)); };
}

constexpr std::size_t read_bytes_min = 4096;

// A body up to this size is appended to the header's buffer, because writing one buffer is cheaper
// for the kernel than writing two.
constexpr std::size_t coalesce_bytes_max = 1024;

// The state shared by all copies of a ChunkWriter. Closes the connection if it is destroyed unused.
class ChunkHandle {
 public:
  ChunkHandle(std::weak_ptr<Session> session, std::uint64_t request_id)
      : session_(std::move(session)), request_id_(request_id) {}

  ~ChunkHandle() {
    if (const std::shared_ptr<Session> session = used_ ? nullptr : session_.lock()) {
      session->close();
    }
  }

  ChunkHandle(const ChunkHandle&) = delete;
  ChunkHandle& operator=(const ChunkHandle&) = delete;

  void write(Chunk chunk) {
    used_ = true;
    if (const std::shared_ptr<Session> session = session_.lock()) {
      session->write_chunk(request_id_, std::move(chunk));
    }
  }

 private:
  std::weak_ptr<Session> session_;
  std::uint64_t request_id_;
  bool used_ = false;
};

// Applies the chunked transfer coding (RFC 9112 §7.1). Empty data produces no chunk, because a
// zero-length chunk would end the body.
std::string encode_chunk(const Chunk& chunk) {
  std::array<char, 16> size{};
  const auto [end, ec] =
      std::to_chars(size.data(), size.data() + size.size(), chunk.bytes.size(), 16);
  std::string encoded;
  if (!chunk.bytes.empty()) {
    encoded.reserve(chunk.bytes.size() + size.size());
    encoded.append(size.data(), end).append("\r\n").append(chunk.bytes).append("\r\n");
  }
  return chunk.last ? encoded + "0\r\n\r\n" : encoded;
}

}  // namespace

Session::Session(std::shared_ptr<Server::State> state,
                 Socket socket,
                 std::string remote,
                 bool is_reserved)
    : state_(std::move(state)),
      slot_(std::make_unique<ConnectionSlot>(state_)),
      socket_(std::move(socket)),
      remote_(std::move(remote)),
      is_reserved_(is_reserved),
      buffer_(state_->options.header_bytes_max) {}

void Session::start() {
  account_ = state_->budget->open_account(remote_, [](net::Resource) {});
  if (!account_) {
    return close();
  }
  enable_receive_timestamps(socket_.next_layer());
  set_timeout(state_->options.header_timeout);
  request_deadline_ = SteadyClock::now() + state_->options.request_timeout;
  if (!state_->options.certificates) {
    return read();
  }
  socket_.async_handshake(
      state_->options.certificates,
      state_->options.requires_client_certificate ? tls::Role::mutual_server : tls::Role::server,
      {},
      [self = shared_from_this()](const tls::HandshakeResult& handshake) {
        self->on_handshake(handshake);
      });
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
    return read();
  }
  report_rejection("a connection", handshake.reason);
  if (!is_plaintext) {
    return linger();
  }
  reject(json_error(400,
                    "tls_required",
                    "this port requires TLS; pass -certs DIR (a directory created by `graftd cert "
                    "new`) to graftd, or use https:// and DIR/ca.crt with other clients"));
}

void Session::report_rejection(std::string subject, std::string reason) const {
  if (const auto& callback = state_->options.on_rejected) {
    callback({remote_, std::move(subject), std::move(reason)});
  }
}

// Processes buffered requests as long as they are answered synchronously, then reads more input if
// it is needed.
void Session::serve() {
  if (serving_) {
    return;
  }
  serving_ = true;
  while ((phase_ == Phase::idle || phase_ == Phase::header) && process_header()) {
  }
  serving_ = false;
  if (phase_ == Phase::idle || phase_ == Phase::header || phase_ == Phase::body) {
    read();
  }
}

// Processes one buffered request header. Returns false if more input is needed, or if the request
// was rejected as invalid or handed off to HTTP/2.
bool Session::process_header() {
  if (buffer_.size() == 0 || !skip_blank_line()) {
    return false;
  }
  if (!request_start_) {
    request_start_ = state_->loop_clock.iteration_start() - state_->queue_delay;
  }
  if (phase_ == Phase::idle) {
    phase_ = Phase::header;
    deadline_ = state_->loop_clock.iteration_start() + state_->options.header_timeout;
    request_deadline_ = state_->loop_clock.iteration_start() + state_->options.request_timeout;
  }
  const std::string_view bytes(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  const HeaderScanner::Status status = header_scanner_.scan(bytes);
  if (status == HeaderScanner::Status::malformed) {
    reject(json_error(
        400,
        "bad_request",
        "invalid HTTP request: it must begin with a method, and lines must end with CRLF"));
    return false;
  }
  if (status == HeaderScanner::Status::incomplete) {
    if (bytes.size() == buffer_.max_size()) {
      reject(header_scanner_.has_request_line()
                 ? json_error(431, "headers_too_large", "the header is too long")
                 : json_error(414, "uri_too_long", "the request line is too long"));
    }
    return false;
  }
  if (state_->http2_handler && !is_reserved_ && bytes.starts_with(http2_line)) {
    upgrade_to_http2();
    return false;
  }
  is_head_request_ = bytes.starts_with("HEAD ");
  std::variant<RequestHeader, Response> parsed =
      parse_request_header(bytes.substr(0, header_scanner_.size()), state_->options);
  buffer_.consume(header_scanner_.size());
  header_scanner_.reset();
  blank_line_skipped_ = false;
  if (Response* rejection = std::get_if<Response>(&parsed)) {
    if (const std::optional<std::string> reason = origin_rejection_reason(*rejection)) {
      report_rejection("a request", *reason);
    }
    reject(std::move(*rejection));
    return false;
  }
  on_header(std::move(std::get<RequestHeader>(parsed)));
  return true;
}

// Skips the one empty line that some clients send after a body (RFC 9112 §2.2); a second one is an
// error. Returns false if more input is needed.
bool Session::skip_blank_line() {
  const std::string_view bytes(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  if (blank_line_skipped_ || bytes.front() != '\r') {
    return true;
  }
  if (bytes.size() > 1 && bytes[1] == '\n') {
    blank_line_skipped_ = true;
    buffer_.consume(2);
  }
  return bytes.size() > 2;
}

void Session::on_header(RequestHeader&& header) {
  header_ = std::move(header);
  header_.request.remote = remote_;
  header_.request.account = account_;
  close_after_response_ = is_reserved_ || !header_.keep_alive;
  if (peer_identity_) {
    header_.request.peer_identity = peer_identity_;
    // If the certificates have changed or the client's has expired, force a new handshake.
    close_after_response_ = close_after_response_ || socket_.tls()->is_outdated();
  }
  if (is_busy()) {
    return reject_busy();
  }
  if (state_->options.authenticate) {
    if (std::optional<Response> rejection = state_->options.authenticate(header_.request)) {
      return reject(*std::move(rejection));
    }
  }
  counted_in_flight_ = true;
  ++state_->load->in_flight_requests;
  if (state_->websocket_handlers.contains(header_.request.path)) {
    return upgrade();
  }
  if (header_.body_bytes == 0 && !header_.chunked) {
    return dispatch();
  }
  phase_ = Phase::body;
  extend_body_deadline();
  body_received_ = 0;
  chunked_decoder_ = ChunkedDecoder(header_.body_bytes_max);
  if (header_.expects_continue && buffer_.size() == 0) {
    send_continue();
  }
  if (phase_ == Phase::body) {
    header_.chunked ? decode_chunks() : consume_buffered_body();
  }
}

bool Session::is_busy() const {
  const bool is_full = is_reserved_ ||
                       state_->load->in_flight_requests >= state_->options.in_flight_requests_max ||
                       state_->load->in_flight_bytes >= state_->options.in_flight_bytes_max;
  return is_full && !is_priority();
}

// Priority requests may bypass the in-flight limits because they are small, and the connection
// limit bounds their number.
bool Session::is_priority() const {
  return state_->options.is_priority && state_->options.is_priority(header_.request.path);
}

// Returns true if the current request may not raise the server's in-flight bytes to `bytes`.
bool Session::exceeds_byte_limit(std::size_t bytes) const {
  const std::size_t bytes_max = state_->options.in_flight_bytes_max;
  return bytes > bytes_max &&
         (bytes > bytes_max + state_->options.bytes_reserved || !is_priority());
}

// Responds with 429. Keeps the connection open if the whole request has been received, so that the
// client can retry without reconnecting.
void Session::reject_busy() {
  const ServerOptions& options = state_->options;
  const std::string reason = is_reserved_
                                 ? fmt::format("{} connections are open", options.connections_max)
                                 : "too many requests are in progress";
  state_->load->rejections.add(reason + ", which is the limit", options.logger);
  Response response = busy_error(reason + "; the request was not executed, try again later");
  if (phase_ != Phase::body && !header_.chunked && header_.body_bytes <= buffer_.size()) {
    buffer_.consume(static_cast<std::size_t>(header_.body_bytes));
    return send(std::move(response));
  }
  reject(std::move(response));
}

void Session::extend_body_deadline() {
  set_timeout(state_->options.body_idle_timeout);
  deadline_ = std::min(deadline_, request_deadline_);
}

void Session::send_continue() {
  boost::system::error_code ec;
  const std::size_t sent = socket_.write_some(boost::asio::buffer(continue_line), ec);
  if (ec || sent != continue_line.size()) {
    close();
  }
}

void Session::consume_buffered_body() {
  if (!grow_body()) {
    return;
  }
  std::string& body = header_.request.body;
  body_received_ = std::min(buffer_.size(), static_cast<std::size_t>(header_.body_bytes));
  std::copy_n(static_cast<const char*>(buffer_.data().data()), body_received_, body.data());
  buffer_.consume(body_received_);
  if (body_received_ == header_.body_bytes) {
    dispatch();
  }
}

void Session::decode_chunks() {
  const std::size_t size_before = header_.request.body.size();
  std::string_view bytes(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  const ChunkedDecoder::Status status = chunked_decoder_.decode(bytes, header_.request.body);
  buffer_.consume(buffer_.size() - bytes.size());
  reserve_bytes(header_.request.body.size() - size_before);
  if (exceeds_byte_limit(state_->load->in_flight_bytes)) {
    return reject_busy();
  }
  switch (status) {
    case ChunkedDecoder::Status::incomplete:
      return;
    case ChunkedDecoder::Status::complete:
      return dispatch();
    case ChunkedDecoder::Status::malformed:
      return reject(bad_request("the body has invalid chunked encoding"));
    case ChunkedDecoder::Status::too_large:
      return reject(json_error(
          413,
          "too_large",
          fmt::format("the body exceeds the limit of {} bytes", header_.body_bytes_max)));
  }
}

// Doubles the body buffer, so that memory use follows the bytes received rather than the announced
// length. Responds with 429 and returns false if that would exceed the in-flight limit.
bool Session::grow_body() {
  std::string& body = header_.request.body;
  const auto total = static_cast<std::size_t>(header_.body_bytes);
  const std::size_t size = std::min(total, std::max(body_step_bytes_min, body.size() * 2));
  const std::size_t growth = size - body.size();
  if (exceeds_byte_limit(state_->load->in_flight_bytes + growth)) {
    reject_busy();
    return false;
  }
  reserve_bytes(growth);
  body.resize(size);
  return true;
}

void Session::dispatch() {
  phase_ = Phase::handling;
  deadline_ = SteadyClock::time_point::max();
  const auto handle = std::make_shared<ResponseHandle>(weak_from_this(), ++request_id_);
  header_.request.started_at = *request_start_;
  try {
    state_->handler(std::move(header_.request), to_responder(handle));
  } catch (const std::exception& error) {
    handle->respond(json_error(500, "internal", error.what()));
  }
}

Responder Session::make_responder() {
  return to_responder(std::make_shared<ResponseHandle>(weak_from_this(), ++request_id_));
}

void Session::upgrade() {
  if (!header_.wants_websocket) {
    Response response =
        json_error(426, "upgrade_required", "this path is for WebSocket connections only");
    response.headers.emplace_back("Upgrade", "websocket");
    return reject(std::move(response));
  }
  if (header_.body_bytes > 0 || header_.chunked || buffer_.size() > 0) {
    return reject(
        json_error(400, "bad_request", "received data before the WebSocket upgrade completed"));
  }
  const auto handler = state_->websocket_handlers.find(header_.request.path);
  const std::shared_ptr<Session> self = shared_from_this();
  phase_ = Phase::closed;
  release();
  accept_websocket(state_, std::move(slot_), std::move(socket_), header_.request, handler->second);
  state_->remove_session(self);
}

void Session::upgrade_to_http2() {
  const std::shared_ptr<Session> self = shared_from_this();
  phase_ = Phase::closed;
  release();
  state_->hand_off_to_http2(
      {.socket = std::move(socket_),
       .received = {static_cast<const char*>(buffer_.data().data()), buffer_.size()},
       .remote = remote_,
       .slot = std::move(slot_),
       .peer_identity = peer_identity_,
       .account = std::move(account_)});
  state_->remove_session(self);
}

void Session::read() {
  if (reading_) {
    return;
  }
  reading_ = true;
  if (is_awaiting_request() && ++state_->request_reads % Server::State::sample_every == 0 &&
      (socket_.tls() == nullptr || !socket_.tls()->has_input())) {
    return sample_queue_delay();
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
  if (!std::exchange(reading_, true)) {
    boost::asio::post(
        state_->loop,
        boost::asio::bind_allocator(read_memory_.allocator(),
                                    [self = shared_from_this()] { self->on_read({}, 0); }));
  }
}

bool Session::is_awaiting_request() const {
  return (phase_ == Phase::idle || phase_ == Phase::header) && buffer_.size() == 0;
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
    return boost::asio::buffer(header_.request.body) + body_received_;
  }
  return buffer_.prepare(
      std::min(buffer_.max_size() - buffer_.size(), std::max(read_bytes_min, buffer_.size())));
}

void Session::on_read(boost::system::error_code ec, std::size_t size) {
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
  if (phase_ == Phase::body && header_.chunked) {
    buffer_.commit(size);
    extend_body_deadline();
    decode_chunks();
    return phase_ == Phase::body ? read() : void();
  }
  if (phase_ == Phase::body) {
    body_received_ += size;
    extend_body_deadline();
    if (body_received_ == header_.body_bytes) {
      dispatch();
    } else if (body_received_ < header_.request.body.size() || grow_body()) {
      read();
    }
    return;
  }
  if (discards_input_ && phase_ != Phase::lingering) {
    linger_bytes_ += size;
    return linger_bytes_ < state_->options.discard_bytes_max ? read() : close();
  }
  if (phase_ == Phase::lingering) {
    const std::size_t steps_before = linger_bytes_ / linger_step_bytes;
    linger_bytes_ += size;
    if (linger_bytes_ / linger_step_bytes > steps_before) {
      deadline_ = std::min(SteadyClock::now() + linger_time, request_deadline_);
    }
    // Free the body only here, because a pending read may have been using it as its buffer.
    std::string().swap(header_.request.body);
    return linger_bytes_ < state_->options.discard_bytes_max ? read() : close();
  }
  if (phase_ == Phase::idle || phase_ == Phase::header) {
    buffer_.commit(size);
    serve();
  }
}

void Session::reject(Response response) {
  close_after_response_ = true;
  send(std::move(response));
}

void Session::respond(std::uint64_t request_id, Response response) {
  if (phase_ == Phase::handling && request_id == request_id_) {
    response.deferred ? defer_response(std::move(response)) : send(std::move(response));
  }
}

void Session::defer_response(Response response) {
  close_after_response_ = true;
  deferred_ = std::move(response.deferred);
  watch_for_disconnect();
  deferred_(make_responder());
}

void Session::watch_for_disconnect() {
  if (!std::exchange(discards_input_, true)) {
    linger_bytes_ = 0;
    buffer_.clear();
  }
  read();
}

void Session::send(Response response) {
  close_after_response_ = close_after_response_ || state_->stopping || response.next_chunk;
  const bool bodiless = is_head_request_ || response.status == 204 || response.status == 304;
  write_response_header(out_header_,
                        response,
                        state_->options.response_headers,
                        {.close = close_after_response_, .http10 = header_.http10});
  route_ = response.route;
  status_ = response.status;
  next_chunk_ = bodiless ? nullptr : std::move(response.next_chunk);
  if (next_chunk_ && !header_.http10) {
    response.body = encode_chunk({.bytes = std::move(response.body)});
  }
  out_body_ = bodiless ? std::string() : std::move(response.body);
  if (out_body_.size() <= coalesce_bytes_max) {
    out_header_ += out_body_;
    out_body_.clear();
  }
  out_ = {boost::asio::buffer(out_header_), boost::asio::buffer(out_body_)};
  reserve_bytes(out_body_.size());
  phase_ = Phase::writing;
  write();
}

// Tries a non-blocking write first, since the kernel almost always accepts the whole response, and
// writes any remainder asynchronously.
void Session::write() {
  boost::system::error_code ec;
  const std::size_t size =
      out_[1].size() == 0 ? socket_.write_some(out_[0], ec) : socket_.write_some(out_, ec);
  if (ec && ec != boost::asio::error::would_block) {
    return close();
  }
  consume_output(size);
  if (out_[0].size() + out_[1].size() == 0) {
    return on_written();
  }
  set_timeout(state_->options.write_timeout);
  last_progress_ = SteadyClock::now();
  set_unsent_bytes(out_[0].size() + out_[1].size());
  write_async();
  if (state_->load->unsent_bytes > state_->options.unsent_bytes_max) {
    state_->evict_slowest_reader();
  }
}

void Session::write_async() {
  socket_.async_write_some(
      out_, [self = shared_from_this()](boost::system::error_code write_error, std::size_t size) {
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
  last_progress_ = SteadyClock::now();
  consume_output(size);
  set_unsent_bytes(out_[0].size() + out_[1].size());
  unsent_bytes_ > 0 ? write_async() : on_written();
}

// Advances past `size` written bytes. Once more than half of the body is written, copies the
// remainder to a smaller buffer, so that a slow reader does not pin the whole body.
void Session::consume_output(std::size_t size) {
  const std::size_t from_header = std::min(size, out_[0].size());
  out_[0] += from_header;
  out_[1] += size - from_header;
  if (out_[1].size() > 0 && out_[1].size() < out_body_.size() / 2) {
    out_body_ = std::string(static_cast<const char*>(out_[1].data()), out_[1].size());
    out_[1] = boost::asio::buffer(out_body_);
  }
}

void Session::set_unsent_bytes(std::size_t size) {
  state_->load->unsent_bytes += size - unsent_bytes_;
  unsent_bytes_ = size;
}

void Session::on_written() {
  // Free the buffer, so that an idle connection does not retain the memory of its last response.
  std::string().swap(out_body_);
  release();
  const SteadyClock::time_point now = SteadyClock::now();
  if (!is_streaming_) {
    const auto elapsed = now - std::exchange(request_start_, std::nullopt).value_or(now);
    state_->latencies.observe(route_, status_, std::chrono::duration_cast<Duration>(elapsed));
  }
  if (next_chunk_ && !sent_last_chunk_) {
    return request_next_chunk();
  }
  if (close_after_response_ || state_->stopping) {
    return linger();
  }
  phase_ = Phase::idle;
  last_progress_ = now;
  deadline_ = now + state_->options.idle_timeout;
  const bool has_other_requests = state_->load->in_flight_requests > 0;
  if (has_other_requests && buffer_.size() == 0) {
    return schedule_read();
  }
  serve();
}

void Session::request_next_chunk() {
  is_streaming_ = true;
  phase_ = Phase::awaiting_chunk;
  deadline_ = SteadyClock::time_point::max();
  ++request_id_;
  if (state_->stopping) {
    return write_chunk(request_id_, {.bytes = {}, .last = true});
  }
  watch_for_disconnect();
  const auto handle = std::make_shared<ChunkHandle>(weak_from_this(), request_id_);
  next_chunk_([handle](Chunk chunk) { handle->write(std::move(chunk)); });
}

void Session::write_chunk(std::uint64_t request_id, Chunk chunk) {
  if (phase_ != Phase::awaiting_chunk || request_id != request_id_) {
    return;
  }
  // Do not reset next_chunk_ here: it may be the caller of this function.
  sent_last_chunk_ = chunk.last;
  out_header_.clear();
  out_body_ = header_.http10 ? std::move(chunk.bytes) : encode_chunk(chunk);
  out_ = {boost::asio::buffer(out_header_), boost::asio::buffer(out_body_)};
  reserve_bytes(out_body_.size());
  phase_ = Phase::writing;
  write();
}

// Half-closes the connection and discards input for a while. Closing a socket with unread input
// sends a TCP reset, which can make the client lose the response (RFC 9112 §9.6).
void Session::linger() {
  boost::system::error_code ignored;
  socket_.shutdown(Socket::TcpSocket::shutdown_send, ignored);
  phase_ = Phase::lingering;
  set_timeout(linger_time);
  request_deadline_ = SteadyClock::now() + state_->options.request_timeout;
  buffer_.clear();
  linger_bytes_ = 0;
  read();
}

void Session::check_deadline(SteadyClock::time_point now) {
  if (now < deadline_) {
    return;
  }
  const bool request_started =
      phase_ == Phase::body || (phase_ == Phase::header && buffer_.size() > 0);
  if (!request_started) {
    return close();
  }
  reject(json_error(408, "request_timeout", "timed out reading the request"));
}

void Session::close_when_idle() {
  if (phase_ == Phase::awaiting_chunk) {
    return write_chunk(request_id_, {.bytes = {}, .last = true});
  }
  if (phase_ == Phase::handling && deferred_) {
    return reject(
        json_error(503, "unavailable", "this server is shutting down; try another endpoint"));
  }
  if (phase_ == Phase::idle || (phase_ == Phase::header && buffer_.size() == 0)) {
    close();
  }
}

bool Session::has_no_request() const {
  return phase_ != Phase::handling && phase_ != Phase::writing;
}

SteadyClock::time_point Session::idle_since() const {
  const bool is_idle =
      phase_ == Phase::idle || (phase_ == Phase::header && buffer_.size() == 0 && !is_reserved_);
  return is_idle ? last_progress_ : SteadyClock::time_point::max();
}

SteadyClock::time_point Session::stalled_since() const {
  return unsent_bytes_ > 0 ? last_progress_ : SteadyClock::time_point::max();
}

void Session::close() {
  if (phase_ == Phase::closed) {
    return;
  }
  phase_ = Phase::closed;
  release();
  boost::system::error_code ignored;
  socket_.close(ignored);
  slot_.reset();
  state_->remove_session(shared_from_this());
}

void Session::reserve_bytes(std::size_t size) {
  reserved_bytes_ += size;
  state_->load->in_flight_bytes += size;
}

void Session::release() {
  state_->load->in_flight_bytes -= reserved_bytes_;
  reserved_bytes_ = 0;
  set_unsent_bytes(0);
  if (counted_in_flight_) {
    counted_in_flight_ = false;
    --state_->load->in_flight_requests;
  }
}

void Session::set_timeout(Duration timeout) { deadline_ = SteadyClock::now() + timeout; }

}  // namespace graftd::http
