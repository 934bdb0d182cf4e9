#pragma once

#include "net/grpc/call_gate.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/grpc/connection.hpp"
#include "net/grpc/headers.hpp"
#include "net/http2/stream.hpp"
#include "net/http2/wait_queues.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string_view>

namespace graftd::grpc {

// The HTTP/2 stream of one RPC. It passes request messages to the Call and pulls its responses. A
// stream that has no incomplete message and no unsent output, such as a quiet watch, never times
// out once its client is authenticated.
class CallStream final : public http2::Stream {
 public:
  // `limits` must outlive this object.
  CallStream(http2::Connection& connection,
             std::int32_t id,
             Encoding encoding,
             const Limits& limits);

  // Creates the handler, or fails the call. Returns true if there is a handler.
  bool open(CallMetadata metadata, const CallFactory& factory);
  // Ends the call with `status`, which is sent after the queued output. Only the first one counts.
  void finish(Status status);

  bool needs_input() const override { return !status_ && !has_started_ && !is_half_closed_; }

  void on_data(std::string_view bytes) override;
  void resume() override;
  void drain() override;
  void on_close() override;

 private:
  void advance() override;
  DataFrame fill_data_frame(std::span<std::uint8_t> buffer) override;
  void check_deadlines() override;
  std::size_t own_bytes() const override;

  std::size_t reserved_input_bytes() const override { return gate_.upload_bytes(); }

  void discard_request() override { reset(NGHTTP2_NO_ERROR); }

  bool is_finished() const override { return status_.has_value(); }

  bool is_streaming() const override { return handler_.is_streaming; }

  std::expected<void, Status> try_accept(CallMetadata metadata, const CallFactory& factory);

  std::size_t message_bytes_max() const;
  std::size_t deliver_messages(std::string_view bytes);
  bool deliver_compressed(std::string_view message);
  void pass_message(std::string_view message);
  void request_input();
  void hold_input();
  bool take_turn(http2::Wait queue);
  bool try_reserve_upload(std::size_t bytes);
  void resize_buffer(std::size_t bytes);
  bool try_start(std::size_t message_bytes);
  void stop_waiting();

  void pull_output();
  void on_output(Output&& result);
  void submit_response();

  const Limits& limits_;
  CallGate gate_;
  const Encoding encoding_;
  bool has_message_ = false;      // The call has received a message.
  bool has_started_ = false;      // A unary call has passed its gate.
  bool is_half_closed_ = false;   // The call has seen the end of its input.
  bool is_pull_pending_ = false;  // Call::pull() has not delivered its output yet.
  bool may_inflate_ = false;      // See deliver_compressed().

  AcceptedCall handler_;  // Has no call if the RPC was rejected, in which case status_ is set.
  std::optional<CallRecorder> recorder_;
  const std::shared_ptr<net::RequestMeter> meter_;
  std::optional<Status> status_;
  std::size_t metadata_bytes_ = 0;  // The metadata that the handler may keep.
  std::size_t buffer_bytes_ = 0;    // The room in input() that the budget has allowed.

  http2::TimePoint
      opened_at_;  // Advances during the authentication, which the client cannot hasten.
  http2::TimePoint deadline_ = http2::TimePoint::max();  // From grpc-timeout.
  http2::TimePoint input_progress_at_;
};

}  // namespace graftd::grpc
