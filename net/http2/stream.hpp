#pragma once

#include "net/http2/buffers.hpp"
#include "net/http2/limits.hpp"
#include "net/http2/session.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace graftd::http2 {

class Connection;

// What one stream, or all streams of a connection, hold.
struct StreamUsage {
  std::size_t memory = 0;          // All bytes except `shared`.
  std::size_t lasting = 0;         // The state of a long-lived stream, without its buffers.
  std::size_t shared = 0;          // Bytes of referenced net::SharedOutput.
  std::size_t input = 0;           // Bytes received and not yet passed to a handler.
  std::size_t output = 0;          // Unsent bytes, without `shared`.
  std::size_t unary_output = 0;    // Unsent bytes of responses that are not streamed.
  std::size_t short_output = 0;    // Unsent bytes, with `shared`, of streams that have few.
  std::size_t authenticating = 0;  // Streams that have neither accepted input nor ended.
};

// One stream of a Connection, with its buffers and its flow control. A subclass decides what the
// request and the response mean. The connection destroys a stream only from the event loop, so a
// pointer to it stays valid until control returns there.
class Stream {
 public:
  Stream(Connection& connection, std::int32_t id);
  virtual ~Stream() = default;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  std::int32_t id() const { return id_; }

  const StreamUsage& usage() const { return usage_; }

  // Returns true if the stream may still use input. Otherwise the connection discards it.
  virtual bool needs_input() const = 0;
  // Receives a part of the request's body. Requires: needs_input().
  virtual void on_data(std::string_view bytes) = 0;
  // Records that the client has sent END_STREAM.
  void on_end_stream();

  // Continues a stream that has waited in the WaitQueues, at its turn.
  virtual void resume() { advance(); }

  // Records that the whole response has been sent.
  void on_response_sent();
  // Resets the stream if its output has stalled, and enforces the subclass's deadlines.
  void check_timeouts();
  // Begins a graceful shutdown, which ends a response that could last indefinitely.
  virtual void drain() = 0;
  // Releases what the closed stream holds, except for its memory.
  virtual void on_close();

  // Sends RST_STREAM. Idempotent.
  void reset(std::uint32_t error_code);
  // Brings the connection's sums up to date. Call it after a change of the buffers.
  void update_usage();

 protected:
  // What follows the bytes of a DATA frame.
  enum class End : std::uint8_t { none, stream, trailers };

  struct DataFrame {
    std::size_t size = 0;
    End end = End::none;
  };

  // Uses the buffered input as far as possible, and asks for more.
  virtual void advance() = 0;
  // Writes the payload of the next DATA frame to `buffer`. An empty frame without an end pauses the
  // response until resume_output().
  virtual DataFrame fill_data_frame(std::span<std::uint8_t> buffer) = 0;
  // Ends a stream whose response is complete and whose request is not (RFC 9113 §8.1).
  virtual void discard_request() = 0;
  virtual void check_deadlines() = 0;
  // Returns true once the end of the response has been queued.
  virtual bool is_finished() const = 0;
  virtual bool is_streaming() const = 0;
  // Returns the memory of the subclass and its handler, without the buffers, in bytes.
  virtual std::size_t own_bytes() const = 0;

  // Returns the bytes of input() that the subclass has charged to the account itself.
  virtual std::size_t reserved_input_bytes() const { return 0; }

  Connection& connection() const { return connection_; }

  InputBuffer& input() { return input_; }

  OutputBuffer& output() { return output_; }

  bool is_input_ended() const { return is_input_ended_; }

  bool has_sent_header() const { return has_sent_header_; }

  // An anonymous connection with many streams is not read while one of them is authenticating.
  void set_authenticating(bool is_authenticating);
  // Ends the authentication and schedules resume(), so the handler may be on the stack.
  void resume_later();

  // Returns how many more bytes the client may send on this stream.
  std::size_t receive_window() const;
  void grant_credit(std::size_t bytes);

  // Submits the response header, which ends the stream unless `has_body` is set.
  void submit_header(std::span<const Field> fields, bool has_body);
  // Submits the trailers. Call it from fill_data_frame(), and return End::trailers.
  void submit_trailers(std::span<const Field> fields);
  // Queues the next part of the response. Requires: the previous one has been copied.
  void queue_output(net::OutputParts&& parts);
  // Copies as much of the queued output as fits into `buffer`, and returns the number of bytes.
  std::size_t copy_output(std::span<std::uint8_t> buffer);
  // Makes the connection ask for DATA frames again.
  void resume_output();
  // Restarts the time within which the client must read some output.
  void restart_output_timeout();

 private:
  ssize_t read_data(std::span<std::uint8_t> buffer, std::uint32_t& flags);
  void set_usage(const StreamUsage& usage);

  Connection& connection_;
  const std::int32_t id_;
  bool is_input_ended_ = false;
  bool has_sent_header_ = false;
  bool is_deferred_ = false;  // nghttp2 requests no data until the stream is resumed.
  bool is_reset_ = false;
  StreamUsage usage_;
  InputBuffer input_;
  OutputBuffer output_;
  std::size_t sent_since_progress_ = 0;
  TimePoint output_progress_at_;
};

}  // namespace graftd::http2
