#pragma once

#include "net/grpc/connection.hpp"
#include "net/grpc/message_framing.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::grpc {

// Returns an nghttp2 header field that points to `name` and `value`. Both must stay valid until the
// field has been submitted to nghttp2.
nghttp2_nv http2_field(std::string_view name, std::string_view value);

// The server side of one gRPC connection, created by serve(). It must be owned by a shared_ptr, and
// is used only on its socket's thread. connection.cpp implements the socket I/O and HTTP/2 frames,
// calls.cpp the calls, and pings.cpp the PING acknowledgments.
class Connection : public http::UpgradedConnection,
                   public std::enable_shared_from_this<Connection> {
 public:
  // Takes over the socket in `handoff`. `factory` creates the handler of each RPC. No I/O happens
  // until start().
  Connection(http::ConnectionHandoff handoff, const Limits& limits, CallFactory factory)
      : socket_(std::move(handoff.socket)),
        remote_(std::move(handoff.remote)),
        slot_(std::move(handoff.slot)),
        peer_identity_(std::move(handoff.peer_identity)),
        limits_(limits),
        call_factory_(std::move(factory)) {}

  // Frees the nghttp2 session.
  ~Connection() override { nghttp2_session_del(session_); }

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Sends the server's HTTP/2 settings, processes `received`, and starts reading. `received` holds
  // the bytes that the HTTP server had read before it handed over the connection.
  void start(const std::string& received);
  // Sends GOAWAY and ends streaming calls with `unavailable`. The connection closes when the
  // remaining calls have finished.
  void drain() override;
  // Closes the socket immediately and cancels all calls. Idempotent.
  void close() override;

 private:
  void make_session();
  void open_session(const nghttp2_session_callbacks& callbacks);
  void read();
  void feed(std::string_view bytes);
  void schedule_flush();
  void flush();
  void write_async();
  // Logs why the connection is closed, then closes it. `reason` is a verb phrase whose subject is
  // the client.
  void close_with_reason(const std::string& reason);

  void on_headers(std::int32_t id);
  void on_data(std::int32_t id, std::string_view bytes);
  void on_end_stream(std::int32_t id);
  void on_stream_close(std::int32_t id);
  void destroy_later(std::unique_ptr<Stream> stream);

  static constexpr std::size_t ping_bytes = 8;
  void on_ping(std::span<const std::uint8_t, ping_bytes> bytes);
  void ack_ping();
  // Counts outgoing bytes, and acknowledges a delayed PING once enough have been sent.
  void record_sent(std::size_t bytes);

  void deliver_messages(Stream& stream);
  bool can_start_call() const;
  void start_queued_calls();
  void pull_output(Stream& stream);
  void on_output(Stream& stream, Output&& output);
  void finish_call(Stream& stream, Status status);
  void finish_streaming_calls(const std::string& reason);
  void submit_response(Stream& stream);
  ssize_t fill_data_frame(Stream& stream, std::span<std::uint8_t> buffer, std::uint32_t& flags);
  std::size_t copy_output(Stream& stream, std::span<std::uint8_t> buffer);

  // Returns the stream `id`, or null if it is closed. The pointer stays valid until control returns
  // to the event loop.
  Stream* find(std::int32_t id) const {
    const auto found = streams_.find(id);
    return found == streams_.end() ? nullptr : found->second.get();
  }

  static Connection& from_user_data(void* self) { return *static_cast<Connection*>(self); }

  static constexpr std::size_t read_bytes = 64 << 10;

  http::Socket socket_;
  std::string remote_;
  std::shared_ptr<void> slot_;
  const std::shared_ptr<const net::PeerIdentity> peer_identity_;
  const Limits limits_;
  const CallFactory call_factory_;

  nghttp2_session* session_ = nullptr;
  // Not a hash table, because the client chooses the IDs and could force collisions.
  std::map<std::int32_t, std::unique_ptr<Stream>> streams_;
  std::vector<std::unique_ptr<Stream>> closed_streams_;  // Waiting for destroy_later().
  std::deque<std::int32_t> queued_calls_;                // Unary calls that wait to start.
  std::size_t active_calls_ = 0;                         // Unary calls that have started.
  std::size_t unsent_bytes_ = 0;
  std::size_t partial_message_bytes_ = 0;

  std::optional<std::array<std::uint8_t, ping_bytes>> pending_ping_;  // Not acknowledged yet.
  http::Timer ping_ack_timer_{socket_.get_executor()};
  http::SteadyClock::time_point ping_ack_due_;  // Earliest time for the next acknowledgment.
  std::size_t sent_since_ping_ack_ = 0;

  std::array<char, read_bytes> in_;
  std::string out_;
  std::size_t out_written_ = 0;
  bool writing_ = false;
  bool flush_scheduled_ = false;
  bool is_closed_ = false;
};

}  // namespace graftd::grpc
