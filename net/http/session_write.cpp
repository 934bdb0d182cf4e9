#include "net/http/header_parser.hpp"
#include "net/http/session.hpp"

#include <boost/asio/write.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace graftd {

namespace {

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
