#include "net/grpc/call_stream.hpp"

#include "net/clients/request_cost.hpp"
#include "net/grpc/gzip.hpp"
#include "net/grpc/message_framing.hpp"
#include "net/http2/connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::grpc {

namespace {

// Succeeds if a compressed message that declares `size` bytes may be inflated.
std::expected<void, Status> validate_compressed(Encoding encoding,
                                                std::size_t size,
                                                std::size_t bytes_max) {
  if (encoding == Encoding::identity) {
    return std::unexpected(
        Status{StatusCode::internal, "grpc: compressed flag set with identity or empty encoding"});
  }
  if (encoding == Encoding::unsupported) {
    return std::unexpected(
        Status{StatusCode::unimplemented,
               "grpc: Decompressor is not installed for this grpc-encoding; use gzip"});
  }
  if (size > bytes_max) {
    return std::unexpected(
        Status{StatusCode::resource_exhausted,
               fmt::format("grpc: received message after decompression larger than max ({} vs. {})",
                           size,
                           bytes_max)});
  }
  return {};
}

// The grpc-status and grpc-message header fields for a status. The fields point into this object.
// grpc-message is omitted if it is empty.
class StatusFields {
 public:
  explicit StatusFields(const Status& status)
      : code_(std::to_string(static_cast<int>(status.code))),
        message_(encode_status_message(status.message)) {}

  StatusFields(const StatusFields&) = delete;
  StatusFields& operator=(const StatusFields&) = delete;

  std::span<const http2::Field> fields() const {
    return {fields_.data(), message_.empty() ? 1U : 2U};
  }

 private:
  const std::string code_;
  const std::string message_;
  const std::array<http2::Field, 2> fields_ = {http2::make_field("grpc-status", code_),
                                               http2::make_field("grpc-message", message_)};
};

Status refusal(const net::ClientAccount& account, net::Resource resource) {
  return {StatusCode::resource_exhausted, "graftd: " + account.describe_refusal(resource)};
}

// A handler's callbacks look their stream up, because it may have closed. They may refer to the
// connection, which owns the handler and therefore outlives it.
CallStream* find_call(http2::Connection& connection, std::int32_t id) {
  return static_cast<CallStream*>(connection.streams().find(id));
}

}  // namespace

// ---- opening and closing ----

CallStream::CallStream(http2::Connection& connection,
                       std::int32_t id,
                       Encoding encoding,
                       const Limits& limits)
    : Stream(connection, id),
      limits_(limits),
      gate_(*connection.client().account()),
      encoding_(encoding),
      meter_(std::make_shared<net::RequestMeter>(connection.client().account())),
      opened_at_(connection.now()),
      input_progress_at_(opened_at_) {}

bool CallStream::open(CallMetadata metadata, const CallFactory& factory) {
  if (auto accepted = try_accept(std::move(metadata), factory); !accepted) {
    finish(std::move(accepted.error()));
    return false;
  }
  pull_output();  // The call may fail before its first message.
  update_usage();
  return true;
}

std::expected<void, Status> CallStream::try_accept(CallMetadata metadata,
                                                   const CallFactory& factory) {
  const http2::Client& client = connection().client();
  net::ClientAccount& account = *client.account();
  if (connection().has_too_many_streams()) {
    return std::unexpected(
        Status{StatusCode::resource_exhausted,
               fmt::format("graftd: a connection may have {} calls open before it has presented "
                           "a certificate or token; log in first",
                           limits_.connection.anonymous_streams_max)});
  }
  if (const auto opened = gate_.try_open(); !opened) {
    return std::unexpected(refusal(account, opened.error()));
  }
  if (metadata.timeout) {
    // The largest grpc-timeout would overflow the clock.
    deadline_ = connection().now() + std::min<Duration>(*metadata.timeout, std::chrono::years(10));
  }
  metadata_bytes_ = metadata.authorization.size();
  metadata.remote = client.remote();
  metadata.peer_identity = client.peer_identity();
  metadata.account = client.account();
  metadata.charges = gate_.charges();
  metadata.meter = meter_;
  auto accepted = factory(metadata);
  if (!accepted) {
    return std::unexpected(std::move(accepted.error()));
  }
  if (accepted->is_streaming && !account.can_keep_stream()) {
    return std::unexpected(refusal(account, net::Resource::memory));
  }
  handler_ = *std::move(accepted);
  if (handler_.counters) {
    recorder_.emplace(std::move(handler_.counters), metadata.client_api_version);
  }
  handler_.call->on_accepting_messages([&owner = connection(), id = id()] {
    if (CallStream* const stream = find_call(owner, id)) {
      stream->input_progress_at_ = owner.now();
      stream->resume_later();
    }
  });
  set_authenticating(!handler_.call->accepts_messages());
  return {};
}

void CallStream::drain() {
  if (!status_) {
    handler_.call->on_shutdown();
  }
}

void CallStream::on_close() {
  // A client's own deadline expires a little before the server's, and it then resets the stream.
  if (!status_ && !meter_->record().is_stream &&
      deadline_ - connection().now() < (connection().now() - opened_at_) / 4) {
    meter_->on_error(to_client_error({StatusCode::deadline_exceeded, "context deadline exceeded"}));
  }
  gate_.stop_waiting();
  Stream::on_close();
}

std::size_t CallStream::own_bytes() const {
  return sizeof(*this) + handler_bytes + metadata_bytes_ + (status_ ? status_->message.size() : 0);
}

void CallStream::check_deadlines() {
  const http2::TimePoint now = connection().now();
  const http2::Client& client = connection().client();
  // The status makes the client retry, but must not count as unavailability of the server.
  const auto time_out = [this](const char* message) {
    if (!status_) {
      meter_->on_error({"request_timeout", message});
      meter_->ignore_errors();
      finish({StatusCode::unavailable, message});
    }
  };
  if (now > deadline_) {
    return finish({StatusCode::deadline_exceeded, "context deadline exceeded"});
  }
  if (usage().authenticating > 0) {
    opened_at_ = now;
  }
  // A call that has started, such as a login, waits for the server.
  if (client.is_anonymous() && !has_started_ &&
      now - opened_at_ > limits_.connection.anonymous_timeout) {
    return time_out("graftd: a call without a certificate or token took too long; try again");
  }
  const bool awaits_client = needs_input() && (!input().empty() || !handler_.is_streaming) &&
                             handler_.call->accepts_messages() &&
                             !connection().waiting().contains(id());
  if (!awaits_client) {
    input_progress_at_ = now;
  } else if (now - input_progress_at_ > connection().stall_timeout()) {
    time_out("graftd: the request message did not arrive in time; send it again");
  }
}

// ---- requests ----

void CallStream::on_data(std::string_view bytes) {
  const std::size_t buffered = input().size();
  if (buffered == 0 ||
      buffered / http2::progress_bytes != (buffered + bytes.size()) / http2::progress_bytes) {
    input_progress_at_ = connection().now();
  }
  if (buffered > 0) {
    input().append(bytes);
    advance();
  } else {
    // A message that arrives in one piece is not copied.
    input().append(bytes.substr(deliver_messages(bytes)));
    request_input();
  }
  hold_input();
  update_usage();
}

// A client sends a window of input without asking, so the call can wait only if all of that fits. A
// stream that is in use is not refused, because its watches would be lost.
void CallStream::hold_input() {
  if (input().size() <= std::max(buffer_bytes_, prefix_bytes) || has_message_ || status_ ||
      gate_.upload_bytes() > 0) {
    return;
  }
  const std::optional<std::size_t> size =
      parse_prefix(input().view(), message_bytes_max()).value_or(std::nullopt);
  std::size_t bytes = http2::initial_window_bytes;
  if (size && input().size() <= prefix_bytes + *size) {
    bytes = std::min(bytes, prefix_bytes + *size);
  }
  net::ClientAccount& account = *connection().client().account();
  if (!account.can_allocate(bytes)) {
    input().consume(input().size());
    return finish(refusal(account, net::Resource::memory));
  }
  resize_buffer(bytes);
}

void CallStream::resize_buffer(std::size_t bytes) {
  buffer_bytes_ = bytes;
  input().reserve(bytes);
  update_usage();
  connection().update_account();
}

void CallStream::resume() {
  if (connection().now() > deadline_) {
    return check_deadlines();
  }
  may_inflate_ = true;
  advance();
  may_inflate_ = false;
}

void CallStream::advance() {
  if (const std::size_t used = deliver_messages(input().view()); used > 0) {
    input().consume(used);
    input_progress_at_ = connection().now();
    buffer_bytes_ = 0;
    gate_.release_upload();
  }
  request_input();
  update_usage();
}

std::size_t CallStream::message_bytes_max() const {
  return connection().client().is_anonymous() || handler_.is_public
             ? limits_.anonymous_message_bytes_max
             : limits_.message_bytes_max;
}

// Passes the complete messages in `bytes` to the call, and returns the number of bytes that are no
// longer needed. A unary call receives only its first message.
std::size_t CallStream::deliver_messages(std::string_view bytes) {
  std::string_view rest = bytes;
  while (needs_input() && handler_.call->accepts_messages()) {
    auto prefix = parse_prefix(rest, message_bytes_max());
    if (!prefix) {
      Status& error = prefix.error();
      if (error.code == StatusCode::resource_exhausted && !limits_.message_size_advice.empty() &&
          message_bytes_max() == limits_.message_bytes_max) {
        error.message += "; " + std::string(limits_.message_size_advice);
      }
      finish(std::move(error));
      break;
    }
    const std::optional<std::size_t> size = *prefix;
    if (!size || rest.size() < prefix_bytes + *size) {
      break;
    }
    const std::string_view message = rest.substr(prefix_bytes, *size);
    if (rest.front() != 0) {
      if (!deliver_compressed(message)) {
        break;
      }
    } else if (handler_.is_streaming || try_start(*size)) {
      pass_message(message);
    } else {
      break;
    }
    rest.remove_prefix(prefix_bytes + *size);
  }
  return needs_input() ? bytes.size() - rest.size() : bytes.size();
}

// Returns false if the message has to wait, or if the call has failed. A little input can take
// milliseconds to inflate, so messages are inflated only one at a time from resume(), which
// counts toward the connection's turn.
bool CallStream::deliver_compressed(std::string_view message) {
  const std::size_t size = declared_gzip_size(message);
  if (auto valid = validate_compressed(encoding_, size, message_bytes_max()); !valid) {
    finish(std::move(valid.error()));
    return false;
  }
  if (!may_inflate_) {
    connection().waiting().add_resumed(id());
    connection().schedule_flush();
    return false;
  }
  may_inflate_ = false;
  if (!handler_.is_streaming && !try_start(size)) {
    return false;
  }
  net::ClientAccount& account = *connection().client().account();
  const net::Charge memory = handler_.is_streaming && size > http2::initial_window_bytes
                                 ? account.try_charge(net::Resource::memory, size)
                                 : account.charge(net::Resource::memory, size);
  if (!memory) {
    finish(refusal(account, net::Resource::memory));
    return false;
  }
  const std::optional<std::string> inflated = inflate_message(message);
  if (!inflated) {
    finish({StatusCode::internal,
            "grpc: failed to decompress the received message: invalid gzip data"});
    return false;
  }
  pass_message(*inflated);
  return true;
}

void CallStream::pass_message(std::string_view message) {
  if (recorder_) {
    recorder_->counters().received_messages.add();
    recorder_->counters().received_bytes.add(message.size());
  }
  meter_->on_received(message.size());
  has_message_ = true;
  handler_.call->on_message(message);
}

// Grants the credit for the message that the call waits for, or reports the end of the input. The
// buffered bytes plus the stream's window never exceed the initial window or the reserved size.
void CallStream::request_input() {
  if (!needs_input() || !handler_.call->accepts_messages()) {
    return stop_waiting();
  }
  const std::optional<std::size_t> size =
      parse_prefix(input().view(), message_bytes_max()).value_or(std::nullopt);
  const std::size_t needed = prefix_bytes + size.value_or(0);
  const std::size_t buffered = input().size();
  if (buffered >= needed) {
    return;  // The call is queued.
  }
  if (is_input_ended() && buffered == 0 && handler_.is_streaming) {
    is_half_closed_ = true;
    return handler_.call->on_half_close();
  }
  if (is_input_ended()) {
    return finish({StatusCode::invalid_argument,
                   buffered == 0 ? "the request has no message"
                                 : "the request ends in the middle of a message"});
  }
  if (needed > http2::initial_window_bytes && needed > buffer_bytes_) {
    if (!try_reserve_upload(needed)) {
      return;
    }
    input_progress_at_ = connection().now();
    resize_buffer(needed);
  }
  const std::size_t target = std::max(needed, http2::initial_window_bytes) - buffered;
  const std::size_t window = receive_window();
  if (window < needed - buffered || 2 * window < target) {
    grant_credit(target - window);
  }
}

// Only the first call of a connection waits in the budget, so the connections take turns.
bool CallStream::take_turn(http2::Wait queue) {
  if (connection().waiting().is_next(queue, id())) {
    return true;
  }
  gate_.stop_waiting();  // An earlier call may have become ready after this one began to wait.
  connection().waiting().add(queue, id());
  return false;
}

bool CallStream::try_reserve_upload(std::size_t bytes) {
  constexpr http2::Wait queue = http2::Wait::upload;
  if (!take_turn(queue)) {
    return false;
  }
  if (!gate_.try_reserve_upload(bytes)) {
    connection().waiting().add(queue, id());
    connection().schedule_retry();
    return false;
  }
  connection().waiting().remove(queue, id());
  return true;
}

bool CallStream::try_start(std::size_t message_bytes) {
  if (connection().now() > deadline_) {
    finish({StatusCode::deadline_exceeded, "context deadline exceeded"});
    return false;
  }
  const bool is_large = message_bytes > net::small_request_bytes_max;
  const http2::Wait queue = is_large ? http2::Wait::large_message : http2::Wait::small_message;
  if (!take_turn(queue)) {
    return false;
  }
  http2::WaitQueues& waiting = connection().waiting();
  if (connection().has_too_much_unsent_output()) {
    gate_.stop_waiting();
    waiting.add(queue, id());
    return false;
  }
  if (!gate_.try_start(message_bytes)) {
    waiting.add(queue, id());
    connection().schedule_retry();
    return false;
  }
  waiting.remove(queue, id());
  has_started_ = true;
  return true;
}

void CallStream::stop_waiting() {
  connection().waiting().remove(id());
  gate_.stop_waiting();
}

// ---- responses ----

void CallStream::pull_output() {
  if (is_pull_pending_ || status_) {
    return;
  }
  is_pull_pending_ = true;
  handler_.call->pull([&owner = connection(), id = id()](Output&& result) {
    if (CallStream* const stream = find_call(owner, id)) {
      stream->on_output(std::move(result));
    }
  });
}

void CallStream::on_output(Output&& result) {
  is_pull_pending_ = false;
  // The request has been answered, however long the client takes to read the response.
  CallCharges& charges = *gate_.charges();
  charges.request.reset();
  charges.request_bytes.reset();
  charges.request_memory.reset();
  if (auto* status = std::get_if<Status>(&result)) {
    return finish(std::move(*status));
  }
  if (status_) {
    return;
  }
  auto* piece = std::get_if<MessagePiece>(&result);
  auto* bytes = piece != nullptr ? &piece->bytes : std::get_if<std::string>(&result);
  net::OutputParts message = bytes != nullptr ? net::OutputParts{.prefix = std::move(*bytes)}
                                              : std::get<net::OutputParts>(std::move(result));
  const std::size_t size = message.size();
  if (piece == nullptr || piece->message_bytes != 0) {
    output().begin_message(encode_prefix(piece != nullptr ? piece->message_bytes : size));
  }
  if (recorder_) {
    recorder_->counters().sent_messages.add(piece == nullptr || piece->is_last ? 1 : 0);
    recorder_->counters().sent_bytes.add(size);
  }
  meter_->on_sent(size);
  queue_output(std::move(message));
  submit_response();
}

void CallStream::finish(Status status) {
  if (status_) {
    return;
  }
  if (recorder_) {
    recorder_->finish(status.code);
  }
  meter_->record().status = static_cast<unsigned>(status.code);
  // A deadline is a normal way to end a watch or to give up waiting for a lock.
  if (status.code != StatusCode::ok &&
      (status.code != StatusCode::deadline_exceeded || !meter_->record().is_stream)) {
    meter_->on_error(to_client_error(status));
  }
  status_ = std::move(status);
  if (output().empty()) {
    restart_output_timeout();
  }
  set_authenticating(/*is_authenticating=*/false);
  stop_waiting();
  gate_.release_upload();
  update_usage();
  resume_output();
  submit_response();
}

// A status without a preceding message is sent as a Trailers-Only response.
void CallStream::submit_response() {
  if (has_sent_header()) {
    return;
  }
  std::array fields = {http2::make_field(":status", "200"),
                       http2::make_field("content-type", "application/grpc"),
                       http2::make_field("grpc-accept-encoding", "identity,gzip"),
                       http2::Field{},
                       http2::Field{}};
  const std::size_t count = encoding_ == Encoding::identity ? 2 : 3;
  if (status_ && output().empty()) {
    const StatusFields status(*status_);
    std::ranges::copy(status.fields(), fields.data() + count);
    return submit_header({fields.data(), count + status.fields().size()}, /*has_body=*/false);
  }
  submit_header({fields.data(), count}, /*has_body=*/true);
}

// Pulls the next output as soon as the current message is copied. If that output is available
// immediately, a message joins the same frame, and a status is submitted as trailers.
CallStream::DataFrame CallStream::fill_data_frame(std::span<std::uint8_t> buffer) {
  std::size_t filled = 0;
  while (!output().empty() && filled < buffer.size()) {
    filled += copy_output(buffer.subspan(filled));
    if (output().empty()) {
      pull_output();
    }
  }
  if (!status_ || !output().empty()) {
    return {filled, End::none};
  }
  submit_trailers(StatusFields(*status_).fields());
  return {filled, End::trailers};
}

}  // namespace graftd::grpc
