#include "net/grpc/connection_state.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <array>
#include <utility>

// The part of Connection that runs calls: delivering requests, pulling output and flow control.

namespace graftd::grpc {

namespace {

// The grpc-status and grpc-message header fields for a status. The fields point into this object.
// grpc-message is omitted if it is empty.
class StatusFields {
 public:
  explicit StatusFields(const Status& status)
      : code_(std::to_string(static_cast<int>(status.code))),
        message_(encode_status_message(status.message)) {}

  StatusFields(const StatusFields&) = delete;
  StatusFields& operator=(const StatusFields&) = delete;

  std::span<const nghttp2_nv> fields() const {
    return {fields_.data(), message_.empty() ? 1U : 2U};
  }

 private:
  const std::string code_;
  const std::string message_;
  const std::array<nghttp2_nv, 2> fields_ = {http2_field("grpc-status", code_),
                                             http2_field("grpc-message", message_)};
};

}  // namespace

void Connection::on_headers(std::int32_t id) {
  Stream* const stream = find(id);
  if (stream == nullptr) {
    return;
  }
  std::optional<CallMetadata> metadata = std::move(stream->header_parser).finish();
  if (!metadata) {
    const std::array fields = {http2_field(":status", "415"), http2_field("content-length", "0")};
    nghttp2_submit_response(session_, id, fields.data(), fields.size(), nullptr);
    return;
  }
  metadata->remote = remote_;
  metadata->peer_identity = peer_identity_;
  auto result = call_factory_(*metadata);
  if (auto* rejection = std::get_if<Status>(&result)) {
    return finish_call(*stream, std::move(*rejection));
  }
  stream->handler = std::move(std::get<AcceptedCall>(result));
  if (stream->handler.is_streaming) {
    pull_output(*stream);
  }
}

void Connection::on_data(std::int32_t id, std::string_view bytes) {
  Stream* const stream = find(id);
  if (stream == nullptr || stream->handler.call == nullptr || stream->final_status) {
    return;  // The call is closed, rejected or finished.
  }
  partial_message_bytes_ -= stream->decoder.size();
  stream->decoder.feed(bytes);
  deliver_messages(*stream);
  partial_message_bytes_ += stream->decoder.size();
}

// Passes each complete message of a streaming call to its handler. Queues the first message of a
// unary call and ignores further ones.
void Connection::deliver_messages(Stream& stream) {
  while (!stream.final_status) {
    auto next = stream.decoder.next(limits_.message_bytes_max);
    if (auto* error = std::get_if<Status>(&next)) {
      return finish_call(stream, std::move(*error));
    }
    auto* message = std::get_if<std::string>(&next);
    if (message == nullptr) {
      return;
    }
    if (stream.handler.is_streaming) {
      stream.handler.call->on_message(*message);
    } else if (!stream.queued_request && !stream.is_active) {
      stream.queued_request = std::move(*message);
      queued_calls_.push_back(stream.id);
      start_queued_calls();
    }
  }
}

bool Connection::can_start_call() const {
  return active_calls_ < limits_.active_calls_max &&
         unsent_bytes_ < limits_.unsent_bytes_high_water;
}

void Connection::start_queued_calls() {
  while (!is_closed_ && !queued_calls_.empty() && can_start_call()) {
    Stream& stream = *streams_.at(queued_calls_.front());
    queued_calls_.pop_front();
    if (!stream.final_status) {
      ++active_calls_;
      stream.is_active = true;
      stream.handler.call->on_message(*std::exchange(stream.queued_request, std::nullopt));
      pull_output(stream);
    }
  }
}

void Connection::on_end_stream(std::int32_t id) {
  Stream* const stream = find(id);
  if (stream == nullptr || stream->handler.call == nullptr || stream->final_status) {
    return;
  }
  if (stream->handler.is_streaming) {
    stream->handler.call->on_half_close();
  } else if (!stream->queued_request && !stream->is_active) {
    finish_call(*stream, {StatusCode::invalid_argument, "the request has no message"});
  }
}

void Connection::on_stream_close(std::int32_t id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) {
    return;
  }
  std::unique_ptr<Stream> stream = std::move(found->second);
  streams_.erase(found);
  unsent_bytes_ -= stream->out.size();
  partial_message_bytes_ -= stream->decoder.size();
  active_calls_ -= stream->is_active ? 1U : 0U;
  stream->out.clear();
  if (stream->queued_request) {
    // Otherwise a client that starts and cancels calls could grow the queue without bound.
    std::erase(queued_calls_, id);
  }
  destroy_later(std::move(stream));
}

// Destroys `stream` from the event loop, because its handler may be on the stack right now.
void Connection::destroy_later(std::unique_ptr<Stream> stream) {
  if (closed_streams_.empty()) {
    boost::asio::post(socket_.get_executor(),
                      [self = shared_from_this()] { std::exchange(self->closed_streams_, {}); });
  }
  closed_streams_.push_back(std::move(stream));
}

// The callback may capture `this`: the connection owns the call and therefore outlives it.
void Connection::pull_output(Stream& stream) {
  if (stream.pull_pending || stream.final_status) {
    return;
  }
  stream.pull_pending = true;
  stream.handler.call->pull([this, id = stream.id](Output&& output) {
    if (Stream* const live = is_closed_ ? nullptr : find(id)) {
      on_output(*live, std::move(output));
    }
  });
}

void Connection::on_output(Stream& stream, Output&& output) {
  stream.pull_pending = false;
  if (auto* status = std::get_if<Status>(&output)) {
    return finish_call(stream, std::move(*status));
  }
  const auto* parts = std::get_if<net::OutputParts>(&output);
  stream.out = frame_message(parts != nullptr ? parts->join() : std::get<std::string>(output));
  stream.out_offset = 0;
  unsent_bytes_ += stream.out.size();
  if (unsent_bytes_ > limits_.unsent_bytes_max) {
    return close_with_reason("does not read its responses");
  }
  submit_response(stream);
  record_sent(stream.out.size());
}

void Connection::finish_call(Stream& stream, Status status) {
  if (stream.final_status) {
    return;
  }
  stream.final_status = std::move(status);
  submit_response(stream);
}

void Connection::finish_streaming_calls(const std::string& reason) {
  for (const auto& [id, stream] : streams_) {
    if (stream->handler.is_streaming) {
      finish_call(*stream, {StatusCode::unavailable, reason});
    }
  }
}

// Starts the HTTP/2 response, or resumes a paused one. A status without a preceding message is sent
// as a Trailers-Only response.
void Connection::submit_response(Stream& stream) {
  schedule_flush();
  if (stream.headers_sent) {
    if (std::exchange(stream.is_paused, false)) {
      nghttp2_session_resume_data(session_, stream.id);
    }
    return;
  }
  stream.headers_sent = true;
  std::array fields = {http2_field(":status", "200"),
                       http2_field("content-type", "application/grpc"),
                       nghttp2_nv{},
                       nghttp2_nv{}};
  if (stream.final_status && stream.out.empty()) {
    const StatusFields status(*stream.final_status);
    std::ranges::copy(status.fields(), fields.begin() + 2);
    nghttp2_submit_response(
        session_, stream.id, fields.data(), 2 + status.fields().size(), nullptr);
    return;
  }
  nghttp2_data_provider provider{};
  provider.source.ptr = &stream;
  provider.read_callback = [](nghttp2_session*,
                              std::int32_t,
                              std::uint8_t* buffer,
                              std::size_t size,
                              std::uint32_t* flags,
                              nghttp2_data_source* data_source,
                              void* self) {
    return from_user_data(self).fill_data_frame(
        *static_cast<Stream*>(data_source->ptr), {buffer, size}, *flags);
  };
  nghttp2_submit_response(session_, stream.id, fields.data(), 2, &provider);
}

// Copies as much of the pending message as fits into `buffer`, and frees the message when it is
// fully copied. Returns the number of bytes copied.
std::size_t Connection::copy_output(Stream& stream, std::span<std::uint8_t> buffer) {
  const std::size_t size = std::min(buffer.size(), stream.out.size() - stream.out_offset);
  std::copy_n(stream.out.data() + stream.out_offset, size, buffer.data());
  stream.out_offset += size;
  if (stream.out_offset == stream.out.size()) {
    unsent_bytes_ -= stream.out.size();
    std::string().swap(stream.out);
    stream.out_offset = 0;
  }
  return size;
}

// Supplies nghttp2 with the payload of the next DATA frame. Pulls the next output as soon as the
// current message is copied. If that output is available immediately, a message joins the same
// frame, and a status is submitted as trailers.
ssize_t Connection::fill_data_frame(Stream& stream,
                                    std::span<std::uint8_t> buffer,
                                    std::uint32_t& flags) {
  std::size_t filled = copy_output(stream, buffer);
  if (stream.out.empty() && !is_closed_) {
    pull_output(stream);
  }
  if (!stream.out.empty() && filled < buffer.size()) {
    filled += copy_output(stream, buffer.subspan(filled));
  }
  if (stream.final_status && stream.out.empty()) {
    const StatusFields status(*stream.final_status);
    flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    nghttp2_submit_trailer(session_, stream.id, status.fields().data(), status.fields().size());
  } else if (filled == 0) {
    stream.is_paused = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(filled);
}

}  // namespace graftd::grpc
