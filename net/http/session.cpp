#include "net/http/session.hpp"

#include "net/http/header_parser.hpp"
#include "net/http/receive_timestamp.hpp"
#include "net/http/server_state.hpp"
#include "net/tls/certificates.hpp"

#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <exception>
#include <utility>
#include <variant>

namespace graftd {

namespace {

constexpr std::size_t body_step_bytes_min = 64 << 10;
constexpr std::string_view http2_line = "PRI * HTTP/2.0\r\n";
constexpr std::string_view continue_line = "HTTP/1.1 100 Continue\r\n\r\n";

// What HttpRespond holds: see there for its promises.
class Ticket {
 public:
  Ticket(std::weak_ptr<HttpSession> session, std::uint64_t number)
      : session_(std::move(session)), number_(number) {}

  ~Ticket() {
    if (!used_) {
      answer(json_error(500, "internal", "the server dropped this request without a response"));
    }
  }

  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;

  void answer(HttpResponse response) {
    used_ = true;
    if (const std::shared_ptr<HttpSession> session = session_.lock()) {
      session->answer(number_, std::move(response));
    }
  }

 private:
  std::weak_ptr<HttpSession> session_;
  std::uint64_t number_;
  bool used_ = false;
};

HttpRespond respond_by(const std::shared_ptr<Ticket>& ticket) {
  return [ticket](HttpResponse response) { ticket->answer(std::move(response)); };
}

constexpr std::size_t read_bytes_min = 4096;

// A body up to here follows its head in the same buffer: one costs the kernel less than two.
constexpr std::size_t joined_bytes_max = 1024;

// What HttpGoOn holds: see there for its promises.
class NextPiece {
 public:
  NextPiece(std::weak_ptr<HttpSession> session, std::uint64_t number)
      : session_(std::move(session)), number_(number) {}

  ~NextPiece() {
    if (const std::shared_ptr<HttpSession> session = used_ ? nullptr : session_.lock()) {
      session->close();
    }
  }

  NextPiece(const NextPiece&) = delete;
  NextPiece& operator=(const NextPiece&) = delete;

  void take(HttpPiece piece) {
    used_ = true;
    if (const std::shared_ptr<HttpSession> session = session_.lock()) {
      session->go_on(number_, std::move(piece));
    }
  }

 private:
  std::weak_ptr<HttpSession> session_;
  std::uint64_t number_;
  bool used_ = false;
};

// RFC 9112 §7.1: a chunk of no bytes would be the end.
std::string chunk_of(const HttpPiece& piece) {
  std::array<char, 16> size{};
  const auto [end, ec] =
      std::to_chars(size.data(), size.data() + size.size(), piece.bytes.size(), 16);
  std::string chunk;
  if (!piece.bytes.empty()) {
    chunk.reserve(piece.bytes.size() + size.size());
    chunk.append(size.data(), end).append("\r\n").append(piece.bytes).append("\r\n");
  }
  return piece.last ? chunk + "0\r\n\r\n" : chunk;
}

}  // namespace

HttpSession::HttpSession(std::shared_ptr<HttpServer::State> state,
                         HttpSocket socket,
                         std::string remote,
                         bool is_guest)
    : state_(std::move(state)),
      slot_(std::make_unique<ConnectionSlot>(state_)),
      socket_(std::move(socket)),
      remote_(std::move(remote)),
      is_guest_(is_guest),
      buffer_(state_->options.header_bytes_max) {}

void HttpSession::start() {
  note_arrivals(socket_.next_layer());
  expire_in(state_->options.header_timeout);
  request_deadline_ = HttpClock::now() + state_->options.request_timeout;
  if (!state_->options.certificates) {
    return read();
  }
  socket_.shake_hands(
      state_->options.certificates,
      state_->options.requires_client_certificate ? TlsRole::closed_server : TlsRole::server,
      {},
      [self = shared_from_this()](const Handshake& it) { self->on_handshake(it); });
}

void HttpSession::on_handshake(const Handshake& handshake) {
  const HttpServerOptions& options = state_->options;
  if (phase_ == Phase::closed || handshake.end == Handshake::End::broken) {
    return close();
  }
  const bool is_plain = handshake.end == Handshake::End::plain;
  if (handshake.end == Handshake::End::secured ||
      (is_plain && options.certificates->tolerates_plain())) {
    certified_ = handshake.certified;
    return read();
  }
  tell_turned_away("a connection", handshake.why);
  if (!is_plain) {
    return linger();
  }
  refuse(json_error(400,
                    "tls_required",
                    "this port requires TLS; pass -certs DIR (a directory created by `graftd cert "
                    "new`) to graftd, or use https:// and DIR/ca.crt with other clients"));
}

void HttpSession::tell_turned_away(std::string what, std::string why) const {
  if (const auto& tell = state_->options.on_turned_away) {
    tell({remote_, std::move(what), std::move(why)});
  }
}

// Answers all requests that are here and can be answered at once, then reads on.
void HttpSession::serve() {
  if (serving_) {
    return;
  }
  serving_ = true;
  while ((phase_ == Phase::idle || phase_ == Phase::header) && take_head()) {
  }
  serving_ = false;
  if (phase_ == Phase::idle || phase_ == Phase::header || phase_ == Phase::body) {
    read();
  }
}

// Returns false when more must be read first, or nothing more will be.
bool HttpSession::take_head() {
  if (buffer_.size() == 0 || !skip_blank_line()) {
    return false;
  }
  if (!began_) {
    began_ = state_->turn.began() - state_->waited;
  }
  if (phase_ == Phase::idle) {
    phase_ = Phase::header;
    deadline_ = state_->turn.began() + state_->options.header_timeout;
    request_deadline_ = state_->turn.began() + state_->options.request_timeout;
  }
  const std::string_view bytes(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  const HeadEnd::Verdict verdict = head_end_.look(bytes);
  if (verdict == HeadEnd::Verdict::malformed) {
    refuse(json_error(
        400,
        "bad_request",
        "invalid HTTP request: it must begin with a method, and lines must end with CRLF"));
    return false;
  }
  if (verdict == HeadEnd::Verdict::incomplete) {
    if (bytes.size() == buffer_.max_size()) {
      refuse(head_end_.has_line()
                 ? json_error(431, "headers_too_large", "the header is too long")
                 : json_error(414, "uri_too_long", "the request line is too long"));
    }
    return false;
  }
  if (state_->http2 && !is_guest_ && bytes.starts_with(http2_line)) {
    go_on_as_http2();
    return false;
  }
  head_only_ = bytes.starts_with("HEAD ");
  std::variant<HttpHead, HttpResponse> head =
      read_head(bytes.substr(0, head_end_.size()), state_->options);
  buffer_.consume(head_end_.size());
  head_end_.reset();
  blank_line_skipped_ = false;
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&head)) {
    if (const std::optional<std::string> why = why_foreign(*refusal)) {
      tell_turned_away("a request", *why);
    }
    refuse(std::move(*refusal));
    return false;
  }
  on_head(std::move(std::get<HttpHead>(head)));
  return true;
}

// Some clients send a line break behind a body (RFC 9112 §2.2); more than one is an error.
bool HttpSession::skip_blank_line() {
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

void HttpSession::on_head(HttpHead&& head) {
  head_ = std::move(head);
  head_.request.remote = remote_;
  close_after_ = is_guest_ || !head_.keep_alive;
  if (certified_) {
    head_.request.certified = certified_;
    close_after_ = close_after_ || socket_.tls()->is_outdated();  // to be judged anew
  }
  if (is_busy()) {
    return refuse_busy();
  }
  if (state_->options.admit) {
    if (std::optional<HttpResponse> refusal = state_->options.admit(head_.request)) {
      return refuse(*std::move(refusal));
    }
  }
  holds_request_ = true;
  ++state_->load->in_flight_requests;
  if (state_->websockets.contains(head_.request.path)) {
    return upgrade();
  }
  if (head_.body_bytes == 0 && !head_.chunked) {
    return hand_over();
  }
  phase_ = Phase::body;
  await_body();
  body_received_ = 0;
  chunks_ = ChunkReader(head_.body_bytes_max);
  if (head_.expects_continue && buffer_.size() == 0) {
    send_continue();
  }
  if (phase_ == Phase::body) {
    head_.chunked ? take_chunks() : take_buffered_body();
  }
}

bool HttpSession::is_busy() const {
  const bool is_full = is_guest_ ||
                       state_->load->in_flight_requests >= state_->options.in_flight_requests_max ||
                       state_->load->in_flight_bytes >= state_->options.in_flight_bytes_max;
  return is_full && !goes_first();
}

// What does is small, and there is never more of it than there are connections.
bool HttpSession::goes_first() const {
  return state_->options.goes_first && state_->options.goes_first(head_.request.path);
}

// Keeps the connection when the request is wholly here: a client that is told to come back should
// not have to connect again.
void HttpSession::refuse_busy() {
  const HttpServerOptions& options = state_->options;
  const std::string why = is_guest_
                              ? std::to_string(options.connections_max) + " connections are open"
                              : "too many requests are in progress";
  state_->load->refusals.add(why + ", which is the limit", options.say);
  HttpResponse response = busy_error(why + "; the request was not executed, try again later");
  if (phase_ != Phase::body && !head_.chunked && head_.body_bytes <= buffer_.size()) {
    buffer_.consume(static_cast<std::size_t>(head_.body_bytes));
    return send(std::move(response));
  }
  refuse(std::move(response));
}

void HttpSession::await_body() {
  expire_in(state_->options.body_pause_max);
  deadline_ = std::min(deadline_, request_deadline_);
}

void HttpSession::send_continue() {
  boost::system::error_code ec;
  const std::size_t sent = socket_.write_some(boost::asio::buffer(continue_line), ec);
  if (ec || sent != continue_line.size()) {
    close();
  }
}

void HttpSession::take_buffered_body() {
  if (!grow_body()) {
    return;
  }
  std::string& body = head_.request.body;
  body_received_ = std::min(buffer_.size(), static_cast<std::size_t>(head_.body_bytes));
  std::copy_n(static_cast<const char*>(buffer_.data().data()), body_received_, body.data());
  buffer_.consume(body_received_);
  if (body_received_ == head_.body_bytes) {
    hand_over();
  }
}

void HttpSession::take_chunks() {
  const std::size_t size_before = head_.request.body.size();
  std::string_view bytes(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  const ChunkReader::Verdict verdict = chunks_.read(bytes, head_.request.body);
  buffer_.consume(buffer_.size() - bytes.size());
  hold_bytes(head_.request.body.size() - size_before);
  if (state_->load->in_flight_bytes > state_->options.in_flight_bytes_max) {
    return refuse_busy();
  }
  switch (verdict) {
    case ChunkReader::Verdict::incomplete:
      return;
    case ChunkReader::Verdict::complete:
      return hand_over();
    case ChunkReader::Verdict::malformed:
      return refuse(bad_request("the body has invalid chunked encoding"));
    case ChunkReader::Verdict::too_large:
      return refuse(json_error(
          413,
          "too_large",
          "the body exceeds the limit of " + std::to_string(head_.body_bytes_max) + " bytes"));
  }
}

// In steps, so that memory follows what was sent and not what was announced.
bool HttpSession::grow_body() {
  std::string& body = head_.request.body;
  const auto whole = static_cast<std::size_t>(head_.body_bytes);
  const std::size_t size = std::min(whole, std::max(body_step_bytes_min, body.size() * 2));
  const std::size_t more = size - body.size();
  const std::size_t bytes = state_->load->in_flight_bytes + more;
  const std::size_t bytes_max = state_->options.in_flight_bytes_max;
  if (bytes > bytes_max && (bytes > bytes_max + state_->options.bytes_reserved || !goes_first())) {
    refuse_busy();
    return false;
  }
  hold_bytes(more);
  body.resize(size);
  return true;
}

void HttpSession::hand_over() {
  phase_ = Phase::answering;
  deadline_ = HttpClock::time_point::max();
  const auto ticket = std::make_shared<Ticket>(weak_from_this(), ++number_);
  head_.request.began = *began_;
  try {
    state_->handler(std::move(head_.request), respond_by(ticket));
  } catch (const std::exception& error) {
    ticket->answer(json_error(500, "internal", error.what()));
  }
}

HttpRespond HttpSession::way_back() {
  return respond_by(std::make_shared<Ticket>(weak_from_this(), ++number_));
}

void HttpSession::upgrade() {
  if (!head_.wants_websocket) {
    HttpResponse response =
        json_error(426, "upgrade_required", "this path is for WebSocket connections only");
    response.headers.emplace_back("Upgrade", "websocket");
    return refuse(std::move(response));
  }
  if (head_.body_bytes > 0 || head_.chunked || buffer_.size() > 0) {
    return refuse(
        json_error(400, "bad_request", "received data before the WebSocket upgrade completed"));
  }
  const auto handler = state_->websockets.find(head_.request.path);
  const std::shared_ptr<HttpSession> self = shared_from_this();
  phase_ = Phase::closed;
  release();
  accept_websocket(state_, std::move(slot_), std::move(socket_), head_.request, handler->second);
  state_->forget(self);
}

void HttpSession::go_on_as_http2() {
  const std::shared_ptr<HttpSession> self = shared_from_this();
  phase_ = Phase::closed;
  release();
  state_->give_to_http2(
      {.socket = std::move(socket_),
       .received = {static_cast<const char*>(buffer_.data().data()), buffer_.size()},
       .remote = remote_,
       .place = std::move(slot_),
       .certified = certified_});
  state_->forget(self);
}

void HttpSession::read() {
  if (reading_) {
    return;
  }
  reading_ = true;
  if (awaits_request() && ++state_->awaited % HttpServer::State::sample_every == 0 &&
      (socket_.tls() == nullptr || !socket_.tls()->has_input())) {
    return sample_wait();
  }
  socket_.async_read_some(
      read_target(),
      boost::asio::bind_allocator(
          read_memory_.allocator(),
          [self = shared_from_this()](boost::system::error_code ec, std::size_t size) {
            self->on_read(ec, size);
          }));
}

// Asio tries each read at once, and right behind an answer that finds nothing. Behind all answers
// of this turn it holds none of them up, and often finds the next request.
void HttpSession::read_soon() {
  if (!std::exchange(reading_, true)) {
    boost::asio::post(
        state_->loop,
        boost::asio::bind_allocator(read_memory_.allocator(),
                                    [self = shared_from_this()] { self->on_read({}, 0); }));
  }
}

bool HttpSession::awaits_request() const {
  return (phase_ == Phase::idle || phase_ == Phase::header) && buffer_.size() == 0;
}

void HttpSession::sample_wait() {
  socket_.next_layer().async_wait(
      HttpSocket::Plain::wait_read,
      boost::asio::bind_allocator(
          read_memory_.allocator(),
          [self = shared_from_this()](boost::system::error_code ec) { self->on_sample(ec); }));
}

void HttpSession::on_sample(boost::system::error_code ec) {
  if (ec || !awaits_request()) {
    return on_read(ec, 0);
  }
  TlsSession* const tls = socket_.tls();
  const std::span<char> sealed = tls != nullptr ? tls->space() : std::span<char>();
  const Arrival arrival =
      receive(socket_.next_layer(),
              tls != nullptr ? boost::asio::buffer(sealed.data(), sealed.size()) : read_target());
  if (arrival.error == boost::asio::error::would_block) {
    return sample_wait();
  }
  if (!arrival.error) {
    state_->waited = arrival.waited;
  }
  if (tls != nullptr) {
    tls->filled(arrival.size);  // for the next read
  }
  on_read(arrival.error, tls != nullptr ? 0 : arrival.size);
}

boost::asio::mutable_buffer HttpSession::read_target() {
  if (phase_ == Phase::body && !head_.chunked) {
    return boost::asio::buffer(head_.request.body) + body_received_;
  }
  return buffer_.prepare(
      std::min(buffer_.max_size() - buffer_.size(), std::max(read_bytes_min, buffer_.size())));
}

void HttpSession::on_read(boost::system::error_code ec, std::size_t size) {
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
  if (phase_ == Phase::body && head_.chunked) {
    buffer_.commit(size);
    take_chunks();
    return phase_ == Phase::body ? read() : void();
  }
  if (phase_ == Phase::body) {
    body_received_ += size;
    await_body();
    if (body_received_ == head_.body_bytes) {
      hand_over();
    } else if (body_received_ < head_.request.body.size() || grow_body()) {
      read();
    }
    return;
  }
  if (only_listens_ && phase_ != Phase::lingering) {
    linger_bytes_ += size;
    return linger_bytes_ < state_->options.refused_bytes_max ? read() : close();
  }
  if (phase_ == Phase::lingering) {
    const std::size_t steps_before = linger_bytes_ / linger_step_bytes;
    linger_bytes_ += size;
    if (linger_bytes_ / linger_step_bytes > steps_before) {
      deadline_ = std::min(HttpClock::now() + linger_time, request_deadline_);
    }
    std::string().swap(head_.request.body);  // a read into it may have been under way until now
    return linger_bytes_ < state_->options.refused_bytes_max ? read() : close();
  }
  if (phase_ == Phase::idle || phase_ == Phase::header) {
    buffer_.commit(size);
    serve();
  }
}

void HttpSession::refuse(HttpResponse response) {
  close_after_ = true;
  send(std::move(response));
}

void HttpSession::answer(std::uint64_t number, HttpResponse response) {
  if (phase_ == Phase::answering && number == number_) {
    response.later ? await_answer(std::move(response)) : send(std::move(response));
  }
}

void HttpSession::await_answer(HttpResponse response) {
  close_after_ = true;
  later_ = std::move(response.later);
  listen_for_end();
  later_(way_back());
}

void HttpSession::listen_for_end() {
  if (!std::exchange(only_listens_, true)) {
    linger_bytes_ = 0;
    buffer_.clear();
  }
  read();
}

void HttpSession::send(HttpResponse response) {
  close_after_ = close_after_ || state_->stopping || response.more;
  const bool bodiless = head_only_ || response.status == 204 || response.status == 304;
  write_answer_head(out_head_,
                    response,
                    state_->options.answer_headers,
                    {.close = close_after_, .http10 = head_.http10});
  route_ = response.route;
  status_ = response.status;
  more_ = bodiless ? nullptr : std::move(response.more);
  if (more_ && !head_.http10) {
    response.body = chunk_of({.bytes = std::move(response.body)});
  }
  out_body_ = bodiless ? std::string() : std::move(response.body);
  if (out_body_.size() <= joined_bytes_max) {
    out_head_ += out_body_;
    out_body_.clear();
  }
  out_ = {boost::asio::buffer(out_head_), boost::asio::buffer(out_body_)};
  hold_bytes(out_body_.size());
  phase_ = Phase::writing;
  write();
}

// Tries at once, since the kernel nearly always takes a whole answer, and waits for the rest only
// when it does not.
void HttpSession::write() {
  boost::system::error_code ec;
  const std::size_t size =
      out_[1].size() == 0 ? socket_.write_some(out_[0], ec) : socket_.write_some(out_, ec);
  if (ec && ec != boost::asio::error::would_block) {
    return close();
  }
  take_from_answer(size);
  if (out_[0].size() + out_[1].size() == 0) {
    return on_written();
  }
  expire_in(state_->options.write_timeout);
  moved_ = HttpClock::now();
  note_untaken(out_[0].size() + out_[1].size());
  write_on();
  if (state_->load->untaken_bytes > state_->options.untaken_bytes_max) {
    state_->end_the_slowest_reader();
  }
}

void HttpSession::write_on() {
  socket_.async_write_some(
      out_, [self = shared_from_this()](boost::system::error_code failed, std::size_t size) {
        self->on_write(failed, size);
      });
}

void HttpSession::on_write(boost::system::error_code ec, std::size_t size) {
  if (phase_ == Phase::closed) {
    return;
  }
  if (ec) {
    return close();
  }
  moved_ = HttpClock::now();
  take_from_answer(size);
  note_untaken(out_[0].size() + out_[1].size());
  untaken_ > 0 ? write_on() : on_written();
}

// What the kernel has need not be kept for a slow reader; moving the rest costs half of it at most.
void HttpSession::take_from_answer(std::size_t size) {
  const std::size_t from_head = std::min(size, out_[0].size());
  out_[0] += from_head;
  out_[1] += size - from_head;
  if (out_[1].size() > 0 && out_[1].size() < out_body_.size() / 2) {
    out_body_ = std::string(static_cast<const char*>(out_[1].data()), out_[1].size());
    out_[1] = boost::asio::buffer(out_body_);
  }
}

void HttpSession::note_untaken(std::size_t size) {
  state_->load->untaken_bytes += size - untaken_;
  untaken_ = size;
}

void HttpSession::on_written() {
  std::string().swap(out_body_);  // an idle client must not hold the memory of its last answer
  release();
  const HttpClock::time_point now = HttpClock::now();
  if (!in_pieces_) {
    const auto took = now - std::exchange(began_, std::nullopt).value_or(now);
    state_->times.add(route_, status_, std::chrono::duration_cast<Duration>(took));
  }
  if (more_ && !had_last_piece_) {
    return ask_for_more();
  }
  if (close_after_ || state_->stopping) {
    return linger();
  }
  phase_ = Phase::idle;
  moved_ = now;
  deadline_ = now + state_->options.idle_timeout;
  const bool others_wait = state_->load->in_flight_requests > 0;
  if (others_wait && buffer_.size() == 0) {
    return read_soon();
  }
  serve();
}

void HttpSession::ask_for_more() {
  in_pieces_ = true;
  phase_ = Phase::awaiting;
  deadline_ = HttpClock::time_point::max();
  ++number_;
  if (state_->stopping) {
    return go_on(number_, {.bytes = {}, .last = true});
  }
  listen_for_end();
  const auto next = std::make_shared<NextPiece>(weak_from_this(), number_);
  more_([next](HttpPiece piece) { next->take(std::move(piece)); });
}

void HttpSession::go_on(std::uint64_t number, HttpPiece piece) {
  if (phase_ != Phase::awaiting || number != number_) {
    return;
  }
  had_last_piece_ = piece.last;  // more_ stays: it may be what calls this
  out_head_.clear();
  out_body_ = head_.http10 ? std::move(piece.bytes) : chunk_of(piece);
  out_ = {boost::asio::buffer(out_head_), boost::asio::buffer(out_body_)};
  hold_bytes(out_body_.size());
  phase_ = Phase::writing;
  write();
}

// Closing a socket with unread input resets it, and the client may lose the answer (RFC 9112 §9.6).
void HttpSession::linger() {
  boost::system::error_code ignored;
  socket_.shutdown(HttpSocket::Plain::shutdown_send, ignored);
  phase_ = Phase::lingering;
  expire_in(linger_time);
  request_deadline_ = HttpClock::now() + state_->options.request_timeout;
  buffer_.clear();
  linger_bytes_ = 0;
  read();
}

void HttpSession::check_deadline(HttpClock::time_point now) {
  if (now < deadline_) {
    return;
  }
  const bool request_began =
      phase_ == Phase::body || (phase_ == Phase::header && buffer_.size() > 0);
  if (!request_began) {
    return close();
  }
  refuse(json_error(408, "request_timeout", "timed out reading the request"));
}

void HttpSession::close_when_idle() {
  if (phase_ == Phase::awaiting) {
    return go_on(number_, {.bytes = {}, .last = true});
  }
  if (phase_ == Phase::answering && later_) {
    return refuse(
        json_error(503, "unavailable", "this server is shutting down; try another endpoint"));
  }
  if (phase_ == Phase::idle || (phase_ == Phase::header && buffer_.size() == 0)) {
    close();
  }
}

bool HttpSession::has_no_request() const {
  return phase_ != Phase::answering && phase_ != Phase::writing;
}

HttpClock::time_point HttpSession::idle_since() const {
  const bool is_idle =
      phase_ == Phase::idle || (phase_ == Phase::header && buffer_.size() == 0 && !is_guest_);
  return is_idle ? moved_ : HttpClock::time_point::max();
}

HttpClock::time_point HttpSession::taking_since() const {
  return untaken_ > 0 ? moved_ : HttpClock::time_point::max();
}

void HttpSession::close() {
  if (phase_ == Phase::closed) {
    return;
  }
  phase_ = Phase::closed;
  release();
  boost::system::error_code ignored;
  socket_.close(ignored);
  slot_.reset();
  state_->forget(shared_from_this());
}

void HttpSession::hold_bytes(std::size_t size) {
  bytes_held_ += size;
  state_->load->in_flight_bytes += size;
}

void HttpSession::release() {
  state_->load->in_flight_bytes -= bytes_held_;
  bytes_held_ = 0;
  note_untaken(0);
  if (holds_request_) {
    holds_request_ = false;
    --state_->load->in_flight_requests;
  }
}

void HttpSession::expire_in(Duration time) { deadline_ = HttpClock::now() + time; }

}  // namespace graftd
