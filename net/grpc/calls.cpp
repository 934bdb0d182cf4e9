#include "net/grpc/connection_state.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <array>
#include <utility>

// What a connection does for its calls.

namespace graftd {

namespace {

// The end of a call as header fields, which refer to this. Most ends have no message.
class StatusFields {
 public:
  explicit StatusFields(const GrpcStatus& status)
      : code_(std::to_string(static_cast<int>(status.code))),
        message_(encode_grpc_message(status.message)) {}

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

void GrpcConnection::on_head(std::int32_t id) {
  GrpcStream* const stream = find(id);
  if (stream == nullptr) {
    return;
  }
  std::optional<GrpcHead> head = std::move(stream->reader).head();
  if (!head) {
    const std::array fields = {http2_field(":status", "415"), http2_field("content-length", "0")};
    nghttp2_submit_response(session_, id, fields.data(), fields.size(), nullptr);
    return;
  }
  head->remote = remote_;
  head->certified = certified_;
  auto opened = open_(*head);
  if (auto* refusal = std::get_if<GrpcStatus>(&opened)) {
    return end_call(*stream, std::move(*refusal));
  }
  stream->answerer = std::move(std::get<GrpcAnswerer>(opened));
  if (stream->answerer.streams) {
    ask_for_next(*stream);
  }
}

void GrpcConnection::on_data(std::int32_t id, std::string_view bytes) {
  GrpcStream* const stream = find(id);
  if (stream == nullptr || stream->answerer.call == nullptr || stream->ended) {
    return;  // nobody listens any more
  }
  unheard_ -= stream->heard.size();
  stream->heard.add(bytes);
  hear(*stream);
  unheard_ += stream->heard.size();
}

void GrpcConnection::hear(GrpcStream& stream) {
  while (!stream.ended) {
    auto next = stream.heard.next(limits_.message_bytes_max);
    if (auto* flaw = std::get_if<GrpcStatus>(&next)) {
      return end_call(stream, std::move(*flaw));
    }
    auto* message = std::get_if<std::string>(&next);
    if (message == nullptr) {
      return;
    }
    if (stream.answerer.streams) {
      stream.answerer.call->on_message(*message);
    } else if (!stream.waiting && !stream.in_work) {
      stream.waiting = std::move(*message);
      waiting_.push_back(stream.id);
      begin_waiting();
    }
  }
}

bool GrpcConnection::has_room() const {
  return in_work_ < limits_.in_work_max && untaken_ < limits_.untaken_bytes_enough;
}

void GrpcConnection::begin_waiting() {
  while (!ended_ && !waiting_.empty() && has_room()) {
    GrpcStream& stream = *streams_.at(waiting_.front());
    waiting_.pop_front();
    if (!stream.ended) {
      ++in_work_;
      stream.in_work = true;
      stream.answerer.call->on_message(*std::exchange(stream.waiting, std::nullopt));
      ask_for_next(stream);
    }
  }
}

void GrpcConnection::on_end(std::int32_t id) {
  GrpcStream* const stream = find(id);
  if (stream == nullptr || stream->answerer.call == nullptr || stream->ended) {
    return;
  }
  if (stream->answerer.streams) {
    stream->answerer.call->on_half_close();
  } else if (!stream->waiting && !stream->in_work) {
    end_call(*stream, {GrpcCode::invalid_argument, "the request has no message"});
  }
}

void GrpcConnection::on_close(std::int32_t id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) {
    return;
  }
  std::unique_ptr<GrpcStream> stream = std::move(found->second);
  streams_.erase(found);
  untaken_ -= stream->out.size();
  unheard_ -= stream->heard.size();
  in_work_ -= stream->in_work ? 1U : 0U;
  stream->out.clear();
  if (stream->waiting) {
    std::erase(waiting_, id);  // else who begins and cancels calls makes it grow without end
  }
  let_go(std::move(stream));
}

// Its call may be on the stack: it goes when that has returned.
void GrpcConnection::let_go(std::unique_ptr<GrpcStream> stream) {
  if (closed_.empty()) {
    boost::asio::post(socket_.get_executor(),
                      [self = shared_from_this()] { std::exchange(self->closed_, {}); });
  }
  closed_.push_back(std::move(stream));
}

// The connection owns the call, so it is there whenever that gives something.
void GrpcConnection::ask_for_next(GrpcStream& stream) {
  if (stream.awaits_next || stream.ended) {
    return;
  }
  stream.awaits_next = true;
  stream.answerer.call->pull([this, id = stream.id](GrpcOutput&& next) {
    if (GrpcStream* const open = ended_ ? nullptr : find(id)) {
      on_next(*open, std::move(next));
    }
  });
}

void GrpcConnection::on_next(GrpcStream& stream, GrpcOutput&& next) {
  stream.awaits_next = false;
  if (auto* status = std::get_if<GrpcStatus>(&next)) {
    return end_call(stream, std::move(*status));
  }
  stream.out = frame_grpc_message(std::get<std::string>(next));
  stream.out_taken = 0;
  untaken_ += stream.out.size();
  if (untaken_ > limits_.untaken_bytes_max) {
    return end_because("does not read its responses");
  }
  answer(stream);
  note_sent(stream.out.size());
}

void GrpcConnection::end_call(GrpcStream& stream, GrpcStatus status) {
  if (stream.ended) {
    return;
  }
  stream.ended = std::move(status);
  answer(stream);
}

void GrpcConnection::end_streams(const std::string& why) {
  for (const auto& [id, stream] : streams_) {
    if (stream->answerer.streams) {
      end_call(*stream, {GrpcCode::unavailable, why});
    }
  }
}

// An end without a message before it is the whole answer.
void GrpcConnection::answer(GrpcStream& stream) {
  speak_later();
  if (stream.has_head) {
    if (std::exchange(stream.is_paused, false)) {
      nghttp2_session_resume_data(session_, stream.id);
    }
    return;
  }
  stream.has_head = true;
  std::array fields = {http2_field(":status", "200"),
                       http2_field("content-type", "application/grpc"),
                       nghttp2_nv{},
                       nghttp2_nv{}};
  if (stream.ended && stream.out.empty()) {
    const StatusFields status(*stream.ended);
    std::ranges::copy(status.fields(), fields.begin() + 2);
    nghttp2_submit_response(
        session_, stream.id, fields.data(), 2 + status.fields().size(), nullptr);
    return;
  }
  nghttp2_data_provider source{};
  source.source.ptr = &stream;
  source.read_callback = [](nghttp2_session*,
                            std::int32_t,
                            std::uint8_t* room,
                            std::size_t size,
                            std::uint32_t* flags,
                            nghttp2_data_source* from,
                            void* self) {
    return of(self).fill(*static_cast<GrpcStream*>(from->ptr), {room, size}, *flags);
  };
  nghttp2_submit_response(session_, stream.id, fields.data(), 2, &source);
}

std::size_t GrpcConnection::take_out(GrpcStream& stream, std::span<std::uint8_t> room) {
  const std::size_t size = std::min(room.size(), stream.out.size() - stream.out_taken);
  std::copy_n(stream.out.data() + stream.out_taken, size, room.data());
  stream.out_taken += size;
  if (stream.out_taken == stream.out.size()) {
    untaken_ -= stream.out.size();
    std::string().swap(stream.out);
    stream.out_taken = 0;
  }
  return size;
}

// The next message is asked for when this one is taken, and goes along if it is there at once; so
// does the end.
ssize_t GrpcConnection::fill(GrpcStream& stream,
                             std::span<std::uint8_t> room,
                             std::uint32_t& flags) {
  std::size_t filled = take_out(stream, room);
  if (stream.out.empty() && !ended_) {
    ask_for_next(stream);
  }
  if (!stream.out.empty() && filled < room.size()) {
    filled += take_out(stream, room.subspan(filled));
  }
  if (stream.ended && stream.out.empty()) {
    const StatusFields status(*stream.ended);
    flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    nghttp2_submit_trailer(session_, stream.id, status.fields().data(), status.fields().size());
  } else if (filled == 0) {
    stream.is_paused = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(filled);
}

}  // namespace graftd
