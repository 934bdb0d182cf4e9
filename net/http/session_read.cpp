// What a connection reads.
#include "net/http/receive_timestamp.hpp"
#include "net/http/server_state.hpp"
#include "net/http/session.hpp"

#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

constexpr std::size_t read_bytes_min = 4096;

}  // namespace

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

}  // namespace graftd
