#include "net/http2/connection.hpp"

#include "net/http/server_state.hpp"
#include "net/http2/request_stream.hpp"

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::http2 {

namespace {

constexpr std::size_t write_batch_bytes = 64 << 10;
constexpr std::size_t write_batches_per_flush = 4;
// Input waits while nghttp2 has queued this many frames other than DATA.
constexpr std::size_t queued_frames_max = 4096;

// Input is passed to nghttp2 in slices, until the connection has used up its turn on the event
// loop.
struct InputTurn {
  std::size_t slice_bytes;
  std::chrono::microseconds duration;
};

constexpr InputTurn anonymous_turn{512, std::chrono::microseconds(100)};
constexpr InputTurn authenticated_turn{4 << 10, std::chrono::microseconds(2000)};

bool ends_stream(const nghttp2_frame_hd& frame) {
  return (frame.type == NGHTTP2_HEADERS || frame.type == NGHTTP2_DATA) &&
         (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

}  // namespace

Connection::Connection(http::ConnectionHandoff handoff,
                       Limits limits,
                       std::unique_ptr<Protocol> protocol)
    : limits_(std::move(limits)),
      protocol_(std::move(protocol)),
      server_(std::move(handoff.server)),
      slot_(std::move(handoff.slot)),
      channel_(std::move(handoff.socket)),
      client_(
          std::move(handoff.remote), std::move(handoff.peer_identity), std::move(handoff.account)),
      ping_acks_(http::Timer(channel_.socket().get_executor()),
                 limits_.ping_ack_delay,
                 [this](PingAcks::Payload payload) { acknowledge_ping(payload); }),
      unread_(std::move(handoff.received)) {}

void Connection::start() {
  update_account();
  client_.account()->on_evicted(
      [weak = weak_from_this(), executor = channel_.socket().get_executor()](net::Resource) {
        boost::asio::post(executor, [weak] {
          if (const auto self = weak.lock()) {
            self->close();
          }
        });
      });
  flood_guard_.renew(client_.is_anonymous());
  if (server_->grpc_policy != ConnectionPolicy::accept) {
    withholding_ = std::make_unique<http::Timer>(channel_.socket().get_executor());
    on_policy_change();
  }
  if (server_->stopping) {
    drain();
  }
  schedule_timeout_check();
  schedule_flush();
}

void Connection::on_policy_change() {
  if (server_->stopping) {
    return;
  }
  if (!withholding_) {
    if (server_->grpc_policy == ConnectionPolicy::refuse) {
      drain();
    }
    return;
  }
  switch (server_->grpc_policy) {
    case ConnectionPolicy::accept:
      return release_settings();
    case ConnectionPolicy::defer:
      return withhold_settings(limits_.stall_timeout);
    case ConnectionPolicy::refuse:
      return withhold_settings(limits_.refusal_delay);
  }
}

// Closes the connection if it still withholds its settings after `timeout`.
void Connection::withhold_settings(Duration timeout) {
  withholding_->expires_after(timeout);
  withholding_->async_wait([weak = weak_from_this()](boost::system::error_code canceled) {
    if (const auto self = weak.lock(); self && !canceled && self->withholding_) {
      self->close();
    }
  });
}

void Connection::release_settings() {
  withholding_.reset();
  timeouts_.on_stream_close(http::SteadyClock::now());  // The wait does not count as idle time.
  schedule_flush();
}

// Makes the client use another connection for new streams. The open ones continue.
void Connection::go_away() {
  if (is_going_away_) {
    return;
  }
  is_going_away_ = true;
  nghttp2_submit_shutdown_notice(session());
  nghttp2_submit_goaway(session(),
                        NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session()),
                        NGHTTP2_NO_ERROR,
                        nullptr,
                        0);
}

void Connection::drain() {
  if (is_closed_) {
    return;
  }
  if (withholding_) {
    return withhold_settings(limits_.refusal_delay);  // A probe's request may be on its way.
  }
  go_away();
  must_linger_ = must_linger_ || !streams_.empty();
  streams_.drain_all();
  schedule_flush();
}

void Connection::close() {
  if (is_closed_) {
    return;
  }
  is_closed_ = true;
  boost::system::error_code ignored;
  channel_.socket().close(ignored);
  timeout_timer_.cancel();
  retry_timer_.cancel();
  client_.account()->close();
  slot_.reset();
  if (!streams_.has_closed()) {
    schedule_destruction();
  }
  streams_.close_all();
}

void Connection::close_with_reason(std::string_view reason) {
  // Clients cause these messages, so their rate is limited.
  thread_local TimePoint next_log_at;
  if (limits_.logger && now_ >= next_log_at) {
    next_log_at = now_ + std::chrono::seconds(10);
    limits_.logger(
        fmt::format("closed the gRPC connection from {}: the client {}", client_.remote(), reason));
  }
  nghttp2_session_terminate_session(session(), NGHTTP2_ENHANCE_YOUR_CALM);
  write_frames();
  close();
}

// ---- input ----

// An anonymous connection with many streams waits for each authentication, so a client with a token
// is identified before the limits for anonymous clients would refuse its streams. Other connections
// are read for their pings and cancellations, because authentication waits for the server to start.
bool Connection::can_process_input() const {
  return !is_closed_ && !client_.account()->is_evicted() &&
         nghttp2_session_get_outbound_queue_size(session()) < queued_frames_max &&
         (!client_.is_anonymous() || ((streams_.usage().authenticating == 0 ||
                                       streams_.size() < limits_.anonymous_streams_max / 4) &&
                                      flood_guard_.allows_anonymous_input()));
}

void Connection::resume_input() {
  if (channel_.is_reading() || channel_.is_writing() || !can_process_input()) {
    return;
  }
  if (!unread_.empty()) {
    std::string(process_input(unread_)).swap(unread_);
    update_account();
    return schedule_flush();
  }
  channel_.async_read([self = shared_from_this()](boost::system::error_code ec, std::size_t size) {
    if (ec || self->is_closed_) {
      return self->close();
    }
    const auto process = [&] {
      self->unread_ =
          self->process_input(self->channel_.input(size, !self->client_.is_anonymous()));
    };
    if (!self->server_->cpu.try_run(*self->client_.account(), process)) {
      // Many connections can wait for their turn, so they read ahead only into free memory.
      const bool has_room = self->client_.account()->budget().has_free_memory(initial_window_bytes);
      self->unread_ = self->channel_.input(size, has_room && !self->client_.is_anonymous());
      self->update_account();
    }
    self->schedule_flush();
  });
}

// Passes input to nghttp2 for one turn, and returns the rest.
std::string_view Connection::process_input(std::string_view bytes) {
  now_ = http::SteadyClock::now();
  while (!bytes.empty() && can_process_input()) {
    const InputTurn& turn = client_.is_anonymous() ? anonymous_turn : authenticated_turn;
    const std::string_view slice = bytes.substr(0, turn.slice_bytes);
    bytes.remove_prefix(slice.size());
    feed(slice);
    if (!bytes.empty() && http::SteadyClock::now() - now_ > turn.duration) {
      break;
    }
  }
  return bytes;
}

// On a fatal protocol error, tries to send any pending frames, such as a GOAWAY, and closes the
// connection.
void Connection::feed(std::string_view bytes) {
  flood_guard_.before_input(bytes.size());
  const ssize_t consumed = nghttp2_session_mem_recv(
      session(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  flood_guard_.after_input(client_.is_anonymous());
  if (!flood_guard_.violation().empty()) {
    close_with_reason(flood_guard_.violation());
  } else if (consumed < 0) {
    write_frames();
    close();
  }
}

// The stream windows limit what each stream buffers, and the budget limits the sum. The connection
// window of an authenticated client therefore reopens as soon as the input has been charged;
// otherwise streams that wait would use it up and block those that run.
void Connection::grant_credit() {
  std::size_t target = connection_window_bytes;
  if (client_.is_anonymous()) {
    target = initial_window_bytes - std::min(initial_window_bytes, streams_.usage().input);
  }
  const auto window =
      static_cast<std::size_t>(std::max(nghttp2_session_get_local_window_size(session()), 0));
  if (2 * window < target) {
    nghttp2_submit_window_update(
        session(), NGHTTP2_FLAG_NONE, 0, static_cast<std::int32_t>(target - window));
  }
}

// ---- frames ----

bool Connection::on_frame_begin(const nghttp2_frame_hd& frame) {
  if (frame.type == NGHTTP2_HEADERS) {
    header_.begin();
    timeouts_.on_header_begin(now_);
  }
  flood_guard_.on_frame_begin(frame, streams_.size());
  return flood_guard_.violation().empty();
}

void Connection::on_header(std::string_view name, std::string_view value) {
  header_.add(name, value);
}

void Connection::on_data(std::int32_t id, std::string_view bytes) {
  if (Stream* const stream = streams_.find(id); stream != nullptr && stream->needs_input()) {
    stream->on_data(bytes);
  }
}

void Connection::on_frame(const nghttp2_frame& frame) {
  timeouts_.on_frame(now_);
  flood_guard_.on_frame_end();
  const nghttp2_frame_hd& header = frame.hd;
  if (header.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
    open_stream(header.stream_id, !ends_stream(header));
    header_.end();
  }
  if (header.type == NGHTTP2_PING && (header.flags & NGHTTP2_FLAG_ACK) == 0) {
    ping_acks_.on_ping(frame.ping.opaque_data, weak_from_this());
  }
  if (Stream* const stream = ends_stream(header) ? streams_.find(header.stream_id) : nullptr) {
    stream->on_end_stream();
  }
}

void Connection::on_frame_sent(const nghttp2_frame_hd& frame) {
  if (Stream* const stream = ends_stream(frame) ? streams_.find(frame.stream_id) : nullptr) {
    stream->on_response_sent();
  }
}

// ---- streams ----

void Connection::open_stream(std::int32_t id, bool has_body) {
  if (is_going_away_) {
    // GOAWAY promises the client that this stream is not executed and is safe to retry.
    nghttp2_submit_rst_stream(session(), NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
    return;
  }
  if (withholding_) {
    release_settings();
  }
  if (server_->stopping) {
    go_away();  // drain() has waited for this request.
  }
  if (protocol_->recognizes_header()) {
    if (server_->grpc_policy == ConnectionPolicy::refuse) {
      go_away();  // The client has not waited for the settings. Its call learns the reason.
    }
    protocol_->open_stream(*this, id, header_.is_truncated());
  } else {
    open_request(id, has_body);
  }
  // Covers the frames with which a client opens a stream and adjusts its window.
  allow_frames(client_.is_anonymous() ? 0 : 4);
}

void Connection::open_request(std::int32_t id, bool has_body) {
  has_carried_requests_ = true;
  RequestStream& stream =
      streams_.add(std::make_unique<RequestStream>(*this, id, server_, priority_token_));
  if (has_too_many_streams()) {
    stream.reset(NGHTTP2_REFUSED_STREAM);
  } else {
    if (client_.peer_identity() && channel_.socket().tls()->is_outdated()) {
      go_away();  // The next request needs a new handshake, which checks the certificate again.
    }
    stream.open(header_.http_header(), has_body);
  }
  stream.update_usage();
}

bool Connection::has_too_many_streams() const {
  return client_.is_anonymous() && streams_.size() > limits_.anonymous_streams_max;
}

void Connection::on_stream_close(std::int32_t id) {
  if (streams_.find(id) == nullptr) {
    return;
  }
  waiting_.on_stream_close(id);
  timeouts_.on_stream_close(now_);
  allow_frames(client_.is_anonymous() ? 0 : 2);  // Covers the client's RST_STREAM.
  if (!waiting_.empty()) {
    schedule_flush();
  }
  if (!streams_.has_closed()) {
    schedule_destruction();
  }
  streams_.close(id);
}

void Connection::schedule_destruction() {
  boost::asio::post(channel_.socket().get_executor(), [self = shared_from_this()] {
    self->streams_.destroy_closed();
    if (self->streams_.has_closed()) {
      self->schedule_destruction();
    }
    self->update_account();
  });
}

// ---- output ----

void Connection::schedule_flush() {
  if (!is_flush_scheduled_) {
    is_flush_scheduled_ = true;
    boost::asio::post(channel_.socket().get_executor(), [self = shared_from_this()] {
      self->server_->cpu.run(*self->client_.account(), [self] {
        self->is_flush_scheduled_ = false;
        self->flush();
      });
    });
  }
}

void Connection::schedule_retry() {
  if (is_closed_ || is_retry_scheduled_) {
    return;
  }
  is_retry_scheduled_ = true;
  retry_timer_.expires_after(net::ClientAccount::retry_interval);
  retry_timer_.async_wait([self = shared_from_this()](boost::system::error_code) {
    self->is_retry_scheduled_ = false;
    self->schedule_flush();
  });
}

void Connection::flush() {
  if (is_input_overdue_) {
    is_input_overdue_ = false;
    resume_input();  // Read first, or continuous output would starve the input.
  }
  if (is_closed_ || client_.account()->is_evicted()) {
    return close();
  }
  now_ = http::SteadyClock::now();
  if (!flood_guard_.violation().empty()) {
    return close_with_reason(flood_guard_.violation());
  }
  if (!waiting_.run(streams_, now_)) {
    schedule_flush();
  }
  grant_credit();
  write_frames();
  if (!channel_.is_writing() && nghttp2_session_want_read(session()) == 0 &&
      nghttp2_session_want_write(session()) == 0) {
    if (!must_linger_) {
      return close();
    }
    // A closed socket would answer the next window update with a TCP reset, which destroys the end
    // of a response. The server's grace period limits the wait.
    boost::system::error_code ignored;
    channel_.socket().next_layer().shutdown(http::Socket::TcpSocket::shutdown_send, ignored);
  }
  update_account();
  resume_input();
}

void Connection::write_frames() {
  if (withholding_) {
    return;
  }
  thread_local std::string batch;
  for (std::size_t batches = 0; !is_closed_ && !channel_.is_writing(); ++batches) {
    if (batches == write_batches_per_flush) {
      return schedule_flush();
    }
    batch.clear();
    ssize_t size = 1;
    while (size > 0 && batch.size() < write_batch_bytes) {
      const std::uint8_t* bytes = nullptr;
      size = nghttp2_session_mem_send(session(), &bytes);
      if (size > 0) {
        batch.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
      }
    }
    boost::system::error_code ec;
    const std::size_t written =
        batch.empty() ? 0 : channel_.socket().write_some(boost::asio::buffer(batch), ec);
    if (size < 0 || (ec && ec != boost::asio::error::would_block)) {
      return close();
    }
    if (written < batch.size()) {
      return write_later(std::string_view(batch).substr(written));
    }
    if (size == 0) {
      return;
    }
  }
}

void Connection::write_later(std::string_view bytes) {
  channel_.async_write(bytes, now_, [self = shared_from_this()](boost::system::error_code ec) {
    if (ec) {
      return self->close();
    }
    self->is_input_overdue_ = true;
    self->schedule_flush();
  });
}

void Connection::on_output_queued(std::size_t bytes) {
  // Many responses can arrive before the next flush.
  const StreamUsage& usage = streams_.usage();
  if (usage.memory - usage.lasting > client_.transient_bytes() + initial_window_bytes) {
    update_account();
  }
  ping_acks_.record_sent(bytes);
}

void Connection::acknowledge_ping(PingAcks::Payload payload) {
  if (is_closed_) {
    return;
  }
  if (nghttp2_submit_ping(session(), NGHTTP2_FLAG_ACK, payload.data()) != 0) {
    flood_guard_.report("sends pings but does not read the acknowledgments");
  }
  schedule_flush();
}

// ---- the budget ----

bool Connection::has_too_much_unsent_output() const {
  return streams_.usage().unary_output >= limits_.unsent_bytes_max;
}

void Connection::update_account() {
  const StreamUsage& usage = streams_.usage();
  client_.charge({.lasting = sizeof(Connection) + session_.allocated_bytes() + usage.lasting,
                  .output = usage.output + channel_.allocated_bytes(),
                  .other = usage.memory - usage.lasting - usage.output + header_.allocated_bytes() +
                           unread_.capacity(),
                  .shared = usage.shared,
                  .short_output = usage.short_output});
  if (!is_closed_) {
    client_.set_idle(streams_.empty());
  }
}

// ---- timeouts ----

// The timer also keeps the connection alive while no read or write is pending.
void Connection::schedule_timeout_check() {
  timeout_timer_.expires_after(limits_.check_interval);
  timeout_timer_.async_wait([self = shared_from_this()](boost::system::error_code) {
    if (self->is_closed_) {
      return;
    }
    self->now_ = http::SteadyClock::now();
    self->schedule_timeout_check();
    self->flood_guard_.renew(self->client_.is_anonymous());
    self->update_account();
    self->streams_.check_timeouts();
    self->check_timeouts();
    if (!self->channel_.is_reading()) {
      self->schedule_flush();
    }
  });
}

Duration Connection::stall_timeout() const {
  if (client_.is_anonymous()) {
    return limits_.anonymous_timeout;
  }
  if (client_.account()->holds_up_others()) {
    return std::min<Duration>(limits_.stall_timeout, net::ClientAccount::contended_stall_timeout);
  }
  return limits_.stall_timeout;
}

Duration Connection::idle_timeout() const {
  if (client_.is_anonymous()) {
    return limits_.anonymous_timeout;
  }
  return has_carried_requests_ && !protocol_->has_been_used() ? server_->options.idle_timeout
                                                              : limits_.idle_timeout;
}

void Connection::check_timeouts() {
  if (withholding_) {
    return;
  }
  if (channel_.is_writing() && now_ - channel_.write_started_at() > stall_timeout()) {
    return close_with_reason("does not read its responses");
  }
  if (!channel_.is_reading() && !is_flush_scheduled_) {
    timeouts_.on_input_paused(now_);
  }
  switch (timeouts_.check(now_, !streams_.empty(), idle_timeout())) {
    case Timeouts::Verdict::none:
      return;
    case Timeouts::Verdict::header_is_late:
      return close_with_reason("did not complete its settings or request headers in time");
    case Timeouts::Verdict::is_idle:
      return is_going_away_ ? close() : drain();
    case Timeouts::Verdict::needs_ping:
      nghttp2_submit_ping(session(), NGHTTP2_FLAG_NONE, nullptr);
      return schedule_flush();
    case Timeouts::Verdict::ping_is_unanswered:
      return close_with_reason("did not answer a PING");
  }
}

}  // namespace graftd::http2
