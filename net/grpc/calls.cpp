#include "net/grpc/connection_state.hpp"
#include "net/grpc/gzip.hpp"
#include "net/request_cost.hpp"

#include <boost/asio/post.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <utility>

// The part of Connection that opens and closes calls, delivers their requests, and grants the flow
// control credit of their streams.

namespace graftd::grpc {

namespace {

// An estimate of the memory of a handler and its authentication state, without what it buffers.
constexpr std::size_t handler_bytes = 1024;
// The number of waiting calls that run, or of closed streams that are destroyed, in one turn on the
// event loop.
constexpr std::size_t streams_per_turn = 256;

void pass_message(Stream& stream, std::string_view message) {
  if (stream.recorder) {
    stream.recorder->counters().received_bytes.add(message.size());
  }
  stream.handler.call->on_message(message);
}

// Returns the error for a compressed message that declares `size` bytes, or nullopt if it may be
// inflated.
std::optional<Status> check_compressed(Encoding encoding, std::size_t size, std::size_t bytes_max) {
  if (encoding == Encoding::identity) {
    return Status{StatusCode::internal,
                  "grpc: compressed flag set with identity or empty encoding"};
  }
  if (encoding == Encoding::unsupported) {
    return Status{StatusCode::unimplemented,
                  "grpc: Decompressor is not installed for this grpc-encoding; use gzip"};
  }
  if (size > bytes_max) {
    return Status{
        StatusCode::resource_exhausted,
        fmt::format("grpc: received message after decompression larger than max ({} vs. {})",
                    size,
                    bytes_max)};
  }
  return std::nullopt;
}

}  // namespace

// ---- opening and closing ----

void Connection::open_stream(std::int32_t id, bool has_body) {
  if (is_going_away_) {
    // GOAWAY promises the client that this stream is not executed and is safe to retry.
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
    return;
  }
  Stream& stream = *streams_.emplace(id, std::make_unique<Stream>(id, now_)).first->second;
  HeaderParser header = std::exchange(header_parser_, {});
  stream.encoding = header.encoding();
  if (!header.is_grpc()) {
    open_request(stream, has_body);
  } else if (header_bytes_ > limits_.header_bytes_max) {
    finish_call(stream,
                {StatusCode::resource_exhausted,
                 fmt::format("graftd: the request metadata is larger than {} bytes",
                             limits_.header_bytes_max)});
  } else if (header.has_origin() && socket_.tls() != nullptr) {
    // A browser uses HTTP/2 only with TLS, and presents its client certificate for any site.
    finish_call(stream,
                {StatusCode::permission_denied,
                 "graftd: gRPC calls from web pages are not allowed; remove the Origin header"});
  } else if (std::optional<Status> rejection = accept_call(stream, std::move(header).finish())) {
    finish_call(stream, *std::move(rejection));
  } else {
    pull_output(stream);  // The call may fail before its first message.
  }
  update_usage(stream);
  // Covers the frames with which a client opens a stream and adjusts its window.
  frame_allowance_ += is_anonymous() ? 0 : 4;
}

// Creates the handler of `stream`, or returns the status with which to reject the call.
std::optional<Status> Connection::accept_call(Stream& stream, CallMetadata metadata) {
  const auto refusal = [this](net::Resource resource) {
    return Status{StatusCode::resource_exhausted,
                  "graftd: " + account_->describe_refusal(resource)};
  };
  if (is_anonymous() && streams_.size() > limits_.anonymous_calls_max) {
    return Status{StatusCode::resource_exhausted,
                  fmt::format("graftd: a connection may have {} calls open before it has presented "
                              "a certificate or token; log in first",
                              limits_.anonymous_calls_max)};
  }
  if (is_throttled_ && !account_->try_charge(net::Resource::memory, initial_window_bytes)) {
    return refusal(net::Resource::memory);
  }
  stream.charges = std::make_shared<CallCharges>();
  stream.charges->stream = account_->try_charge(net::Resource::streams);
  if (!stream.charges->stream) {
    return refusal(net::Resource::streams);
  }
  if (metadata.timeout) {
    // The largest grpc-timeout would overflow the clock.
    stream.deadline = now_ + std::min<Duration>(*metadata.timeout, std::chrono::years(10));
  }
  stream.metadata_bytes = metadata.authorization.size();
  metadata.remote = remote_;
  metadata.peer_identity = peer_identity_;
  metadata.account = account_;
  metadata.charges = stream.charges;
  auto result = call_factory_(metadata);
  if (auto* rejection = std::get_if<Status>(&result)) {
    return std::move(*rejection);
  }
  stream.handler = std::move(std::get<AcceptedCall>(result));
  has_carried_calls_ = true;
  if (stream.handler.counters) {
    stream.recorder.emplace(std::move(stream.handler.counters), metadata.client_api_version);
  }
  stream.handler.call->on_accepting_messages([this, id = stream.id] { on_accepting_messages(id); });
  stream.is_authenticating = !stream.handler.call->accepts_messages();
  authenticating_calls_ += stream.is_authenticating ? 1U : 0U;
  return std::nullopt;
}

// Only schedules the delivery, because the handler is on the stack.
void Connection::on_accepting_messages(std::int32_t id) {
  Stream* const stream = find(id);
  if (stream == nullptr) {
    return;
  }
  stream->input_progress_at = now_;
  end_authentication(*stream);
  resumed_calls_.insert(id);
  schedule_flush();
}

void Connection::end_authentication(Stream& stream) {
  authenticating_calls_ -= std::exchange(stream.is_authenticating, false) ? 1U : 0U;
}

void Connection::on_stream_close(std::int32_t id) {
  auto node = streams_.extract(id);
  if (node.empty()) {
    return;
  }
  Stream& stream = *node.mapped();
  end_authentication(stream);
  stop_waiting(stream);
  resumed_calls_.erase(id);
  active_calls_ -= stream.is_active ? 1U : 0U;
  call_bytes_ -= stream.call_bytes;
  reserved_bytes_ -= std::exchange(stream.reserved_bytes, 0);
  usage_.input -= std::exchange(stream.usage.input, 0);
  usage_.unary_output -= std::exchange(stream.usage.unary_output, 0);
  stream_closed_at_ = now_;
  frame_allowance_ += is_anonymous() ? 0 : 2;  // Covers the client's RST_STREAM.
  if (!queued_calls_.empty() || !queued_large_calls_.empty() || !unreserved_calls_.empty() ||
      !queued_requests_.empty() || !queued_priority_requests_.empty()) {
    schedule_flush();
  }
  destroy_later(std::move(node.mapped()));
}

// Destroys `stream` from the event loop, because its handler may be on the stack right now.
void Connection::destroy_later(std::unique_ptr<Stream> stream) {
  if (closed_streams_.empty()) {
    boost::asio::post(socket_.get_executor(),
                      [self = shared_from_this()] { self->destroy_closed_streams(); });
  }
  closed_streams_.push_back(std::move(stream));
}

// The batch grows with the backlog, so that streams cannot close faster than they are destroyed.
void Connection::destroy_closed_streams() {
  const std::size_t batch = std::max(streams_per_turn, closed_streams_.size() / 32);
  for (std::size_t count = 0; count < batch && !closed_streams_.empty(); ++count) {
    const std::unique_ptr<Stream> stream = std::move(closed_streams_.back());
    closed_streams_.pop_back();
    usage_.memory -= stream->usage.memory;
    usage_.shared -= stream->usage.shared;
  }
  if (!closed_streams_.empty()) {
    boost::asio::post(socket_.get_executor(),
                      [self = shared_from_this()] { self->destroy_closed_streams(); });
  } else if (closed_streams_.capacity() > streams_per_turn) {
    closed_streams_.shrink_to_fit();
  }
  update_account();
}

void Connection::update_usage(Stream& stream) {
  const std::size_t output = stream.output.owned_bytes();
  const StreamUsage usage{.memory = sizeof(Stream) + handler_bytes + stream.metadata_bytes +
                                    stream.input.allocated_bytes() + output +
                                    (stream.final_status ? stream.final_status->message.size() : 0),
                          .shared = stream.output.shared_bytes(),
                          .input = stream.input.size(),
                          .unary_output = stream.handler.is_streaming ? 0 : output};
  const StreamUsage previous = std::exchange(stream.usage, usage);
  usage_.memory += usage.memory - previous.memory;
  usage_.shared += usage.shared - previous.shared;
  usage_.input += usage.input - previous.input;
  usage_.unary_output += usage.unary_output - previous.unary_output;
}

// ---- requests ----

void Connection::on_data(std::int32_t id, std::string_view bytes) {
  Stream* const stream = find(id);
  if (stream == nullptr || !stream->needs_input()) {
    return;
  }
  const std::size_t buffered = stream->input.size();
  if (buffered == 0 || buffered / progress_bytes != (buffered + bytes.size()) / progress_bytes) {
    stream->input_progress_at = now_;
  }
  if (buffered > 0 || stream->http_request) {
    stream->input.append(bytes);
    return advance_input(*stream);
  }
  // A message that arrives in one piece is not copied.
  stream->input.append(bytes.substr(deliver_messages(*stream, bytes)));
  request_input(*stream);
  update_usage(*stream);
}

void Connection::on_end_stream(std::int32_t id) {
  if (Stream* const stream = find(id)) {
    stream->is_input_ended = true;
    if (stream->needs_input()) {
      advance_input(*stream);
    }
  }
}

// Delivers what `stream` has buffered, as far as its call accepts it, and asks for more.
void Connection::advance_input(Stream& stream) {
  if (stream.http_request) {
    return advance_request(stream);
  }
  if (const std::size_t used = deliver_messages(stream, stream.input.view()); used > 0) {
    stream.input.consume(used);
    stream.input_progress_at = now_;
    reserved_bytes_ -= std::exchange(stream.reserved_bytes, 0);
  }
  request_input(stream);
  update_usage(stream);
}

std::size_t Connection::message_bytes_max(const Stream& stream) const {
  return is_anonymous() || stream.handler.is_public ? limits_.anonymous_message_bytes_max
                                                    : limits_.message_bytes_max;
}

// Passes the complete messages in `input` to the call, and returns the number of bytes that are no
// longer needed. A unary call receives only its first message.
std::size_t Connection::deliver_messages(Stream& stream, std::string_view input) {
  std::string_view rest = input;
  while (stream.needs_input() && stream.handler.call->accepts_messages()) {
    auto prefix = parse_prefix(rest, message_bytes_max(stream));
    if (auto* error = std::get_if<Status>(&prefix)) {
      if (error->code == StatusCode::resource_exhausted && !limits_.message_size_flag.empty() &&
          message_bytes_max(stream) == limits_.message_bytes_max) {
        error->message += "; raise " + std::string(limits_.message_size_flag);
      }
      finish_call(stream, std::move(*error));
      break;
    }
    const std::size_t* size = std::get_if<std::size_t>(&prefix);
    if (size == nullptr || rest.size() < prefix_bytes + *size) {
      break;
    }
    const std::string_view message = rest.substr(prefix_bytes, *size);
    if (rest.front() != 0) {
      if (!deliver_compressed(stream, message)) {
        break;
      }
    } else if (stream.handler.is_streaming || try_start_call(stream, *size)) {
      pass_message(stream, message);
    } else {
      break;
    }
    rest.remove_prefix(prefix_bytes + *size);
  }
  return stream.needs_input() ? input.size() - rest.size() : input.size();
}

// Returns false if the message has to wait, or if the call has failed. A little input can take
// milliseconds to inflate, so messages are inflated only one at a time from run_waiting_calls(),
// which limits the connection's turn.
bool Connection::deliver_compressed(Stream& stream, std::string_view message) {
  const std::size_t size = declared_gzip_size(message);
  if (std::optional<Status> error =
          check_compressed(stream.encoding, size, message_bytes_max(stream))) {
    finish_call(stream, *std::move(error));
    return false;
  }
  if (!std::exchange(may_inflate_, false)) {
    resumed_calls_.insert(stream.id);
    schedule_flush();
    return false;
  }
  if (!stream.handler.is_streaming && !try_start_call(stream, size)) {
    return false;
  }
  const net::Charge memory = stream.handler.is_streaming && size > initial_window_bytes
                                 ? account_->try_charge(net::Resource::memory, size)
                                 : account_->charge(net::Resource::memory, size);
  if (!memory) {
    finish_call(stream,
                {StatusCode::resource_exhausted,
                 "graftd: " + account_->describe_refusal(net::Resource::memory)});
    return false;
  }
  const std::optional<std::string> inflated = inflate_message(message);
  if (!inflated) {
    finish_call(stream,
                {StatusCode::internal,
                 "grpc: failed to decompress the received message: invalid gzip data"});
    return false;
  }
  pass_message(stream, *inflated);
  return true;
}

// Grants the credit for the message that the call waits for, or reports the end of the input. The
// buffered bytes plus the stream's window never exceed the initial window or the reserved size.
void Connection::request_input(Stream& stream) {
  if (!stream.needs_input() || !stream.handler.call->accepts_messages()) {
    return stop_waiting(stream);
  }
  const auto prefix = parse_prefix(stream.input.view(), message_bytes_max(stream));
  const std::size_t* size = std::get_if<std::size_t>(&prefix);
  const std::size_t needed = prefix_bytes + (size != nullptr ? *size : 0);
  const std::size_t buffered = stream.input.size();
  if (buffered >= needed) {
    return;  // The call is queued.
  }
  if (stream.is_input_ended && buffered == 0 && stream.handler.is_streaming) {
    stream.is_half_closed = true;
    return stream.handler.call->on_half_close();
  }
  if (stream.is_input_ended) {
    return finish_call(stream,
                       {StatusCode::invalid_argument,
                        buffered == 0 ? "the request has no message"
                                      : "the request ends in the middle of a message"});
  }
  if (needed > initial_window_bytes && !try_reserve(stream, needed)) {
    return;
  }
  const std::size_t target = std::max(needed, initial_window_bytes) - buffered;
  const auto window = static_cast<std::size_t>(
      std::max(nghttp2_session_get_stream_local_window_size(session_, stream.id), 0));
  if (window < needed - buffered || 2 * window < target) {
    nghttp2_submit_window_update(
        session_, NGHTTP2_FLAG_NONE, stream.id, static_cast<std::int32_t>(target - window));
  }
}

// Allocates and charges the buffer for a message of `bytes`, or makes the call wait for that.
bool Connection::try_reserve(Stream& stream, std::size_t bytes) {
  if (stream.reserved_bytes > 0) {
    return true;
  }
  const bool is_next = unreserved_calls_.empty() || *unreserved_calls_.begin() >= stream.id;
  const std::size_t bytes_max = account_->shares().reserved_bytes;
  const bool has_room =
      reserved_bytes_ == 0 || (!is_throttled_ && reserved_bytes_ + bytes <= bytes_max);
  if (!is_next || !has_room || !account_->try_charge(net::Resource::memory, bytes)) {
    unreserved_calls_.insert(stream.id);
    if (is_next && (has_room || is_throttled_)) {
      schedule_retry();
    }
    return false;
  }
  unreserved_calls_.erase(stream.id);
  stream.input.reserve(bytes);
  stream.input_progress_at = now_;
  stream.reserved_bytes = bytes;
  reserved_bytes_ += bytes;
  update_usage(stream);
  update_account();
  return true;
}

// Marks a unary call as active and charges its request, or makes the call wait for that.
bool Connection::try_start_call(Stream& stream, std::size_t message_bytes) {
  if (now_ > stream.deadline) {
    finish_call(stream, {StatusCode::deadline_exceeded, "context deadline exceeded"});
    return false;
  }
  // The last call that starts may exceed the share, so a request of any size can run.
  const net::ConnectionShares& shares = account_->shares();
  const bool is_large = message_bytes > net::small_request_bytes_max;
  const std::size_t call_bytes =
      net::request_overhead_bytes_max + net::request_copies_max * message_bytes;
  const bool has_room =
      call_bytes_ <= (is_large ? shares.large_call_bytes : shares.small_call_bytes);
  std::set<std::int32_t>& queue = is_large ? queued_large_calls_ : queued_calls_;
  const bool is_next = queue.empty() || *queue.begin() >= stream.id;
  if (!is_next || !has_room || has_too_much_unsent_output()) {
    queue.insert(stream.id);
    return false;
  }
  if (!try_charge_request(*stream.charges, message_bytes)) {
    queue.insert(stream.id);
    schedule_retry();
    return false;
  }
  queue.erase(stream.id);
  stream.is_active = true;
  ++active_calls_;
  stream.call_bytes = call_bytes;
  call_bytes_ += call_bytes;
  return true;
}

// Returns false if the budget has no room for the request. A connection without active calls needs
// no free memory, because only starting a call releases the buffer of its request.
bool Connection::try_charge_request(CallCharges& charges, std::size_t message_bytes) {
  if (active_calls_ > 0 &&
      (account_->holds_too_much_memory() ||
       (message_bytes > handler_bytes &&
        !account_->try_charge(net::Resource::memory, net::request_copies_max * message_bytes)))) {
    return false;
  }
  net::Charge request = account_->try_charge(net::Resource::requests);
  if (!request) {
    return false;
  }
  charges.request_bytes = account_->try_charge(net::Resource::request_bytes, message_bytes);
  if (!charges.request_bytes) {
    return false;
  }
  charges.request = std::move(request);
  if (message_bytes > handler_bytes) {
    charges.request_memory =
        account_->charge(net::Resource::memory, net::started_request_copies * message_bytes);
  }
  return true;
}

bool Connection::has_too_much_unsent_output() const {
  return usage_.unary_output >= account_->shares().unsent_bytes;
}

void Connection::stop_waiting(const Stream& stream) {
  queued_requests_.erase(stream.id);
  queued_priority_requests_.erase(stream.id);
  queued_calls_.erase(stream.id);
  queued_large_calls_.erase(stream.id);
  unreserved_calls_.erase(stream.id);
}

void Connection::run_waiting_calls() {
  const auto is_turn_over = [this, count = std::size_t{0}]() mutable {
    const bool is_over = ++count > streams_per_turn ||
                         http::SteadyClock::now() - now_ > std::chrono::milliseconds(2);
    if (is_over) {
      schedule_flush();
    }
    return is_over;
  };
  // Each queue runs at least one call per turn.
  for (auto is_over = is_turn_over; !resumed_calls_.empty();) {
    // The streams take turns, because one with a long response is resumed again and again.
    const auto next = resumed_calls_.upper_bound(last_resumed_id_);
    last_resumed_id_ =
        resumed_calls_.extract(next != resumed_calls_.end() ? next : resumed_calls_.begin())
            .value();
    run_waiting_call(last_resumed_id_);
    if (is_over()) {
      break;
    }
  }
  for (const std::set<std::int32_t>* waiting : {&queued_calls_,
                                                &queued_large_calls_,
                                                &unreserved_calls_,
                                                &queued_priority_requests_,
                                                &queued_requests_}) {
    for (auto is_over = is_turn_over; !waiting->empty();) {
      const std::int32_t id = *waiting->begin();
      run_waiting_call(id);
      if (waiting->contains(id) || is_over()) {
        break;
      }
    }
  }
}

void Connection::run_waiting_call(std::int32_t id) {
  may_inflate_ = true;
  advance_input(*streams_.at(id));
  may_inflate_ = false;
}

}  // namespace graftd::grpc
