#pragma once

#include "net/grpc/call_stats.hpp"
#include "net/grpc/connection.hpp"
#include "net/grpc/headers.hpp"
#include "net/grpc/message_framing.hpp"
#include "net/http/http2_request.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::grpc {

using TimePoint = http::SteadyClock::time_point;

// HTTP/2's initial flow control window, for the connection and for each stream (RFC 9113 §6.9.2).
inline constexpr std::size_t initial_window_bytes = 65'535;
// The connection's flow control window for an authenticated client.
inline constexpr std::size_t connection_window_bytes = 4 << 20;

// Returns an nghttp2 header field that points to `name` and `value`. Both must stay valid until the
// field has been submitted to nghttp2.
nghttp2_nv http2_field(std::string_view name, std::string_view value);

// The bytes that one stream, or all streams of a connection, hold.
struct StreamUsage {
  std::size_t memory = 0;        // All memory except `shared`.
  std::size_t shared = 0;        // Referenced net::SharedOutput.
  std::size_t input = 0;         // Received and not yet passed to a call.
  std::size_t unary_output = 0;  // Unsent responses of unary calls.
};

// The state of one RPC or HTTP request, which is one HTTP/2 stream of a Connection.
struct Stream {
  Stream(std::int32_t stream_id, TimePoint now)
      : id(stream_id), opened_at(now), input_progress_at(now), output_progress_at(now) {}

  // Returns true if the call may still receive a request message.
  bool needs_input() const { return !final_status && !is_active && !is_half_closed; }

  const std::int32_t id;
  bool is_authenticating = false;  // The call has neither accepted messages nor ended.
  bool is_active = false;          // A unary call that has started.
  bool is_input_ended = false;     // The client has sent END_STREAM.
  bool is_half_closed = false;     // The call has seen the end of its input, or needs no more.
  bool pull_pending = false;       // Call::pull() has not delivered its output yet.
  bool headers_sent = false;       // The response headers have been submitted to nghttp2.
  bool is_deferred = false;        // nghttp2 requests no data until the stream is resumed.
  bool is_reset = false;           // RST_STREAM has been submitted to nghttp2.

  AcceptedCall handler;  // Has no call if the RPC was rejected, in which case final_status is set.
  std::shared_ptr<http::Http2Request> http_request;  // Replaces the call for an HTTP request.
  std::optional<CallRecorder> recorder;
  Encoding encoding = Encoding::identity;
  std::shared_ptr<CallCharges> charges;
  std::size_t metadata_bytes = 0;  // The metadata that the handler may keep.
  StreamUsage usage;               // This stream's share of Connection::usage_.

  InputBuffer input;
  std::size_t reserved_bytes = 0;  // The size of the large message that `input` has room for.
  std::size_t call_bytes = 0;      // The most memory that the active call may need.
  OutputBuffer output;
  std::size_t sent_since_progress = 0;
  std::optional<Status> final_status;  // Set when the call has ended; sent after `output`.

  const TimePoint opened_at;
  TimePoint deadline = TimePoint::max();  // From grpc-timeout, or set by linger().
  TimePoint input_progress_at;
  TimePoint output_progress_at;
};

// The server side of one gRPC connection, created by serve(). It must be owned by a shared_ptr, and
// is used only on its socket's thread.
class Connection : public http::UpgradedConnection,
                   public http::Http2Transport,
                   public std::enable_shared_from_this<Connection> {
 public:
  // Takes over the socket in `handoff`. `factory` creates the handler of each RPC. No I/O happens
  // until start().
  Connection(http::ConnectionHandoff handoff, const Limits& limits, CallFactory factory)
      : socket_(std::move(handoff.socket)),
        remote_(std::move(handoff.remote)),
        slot_(std::move(handoff.slot)),
        peer_identity_(std::move(handoff.peer_identity)),
        account_(std::move(handoff.account)),
        server_(std::move(handoff.server)),
        limits_(limits),
        call_factory_(std::move(factory)),
        unread_(std::move(handoff.received)) {}

  // Frees the nghttp2 session.
  ~Connection() override { nghttp2_session_del(session_); }

  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Sends the server's HTTP/2 settings and starts to process input.
  void start();
  // Sends GOAWAY and ends streaming calls with `unavailable`. The connection closes when the
  // remaining calls have finished.
  void drain() override;
  // Closes the socket immediately and cancels all calls. Idempotent.
  void close() override;

 private:
  // A message or response makes progress each time that this many of its bytes are transferred.
  static constexpr std::size_t progress_bytes = 16 << 10;
  static constexpr std::size_t ping_bytes = 8;

  // connection.cpp: socket I/O and the budget.
  void go_away();
  bool can_process_input() const;
  void resume_input();
  void on_read(std::size_t size);
  std::string_view process_input(std::string_view bytes);
  void feed(std::string_view bytes);
  void schedule_flush();
  void schedule_retry();
  void flush();
  void write_frames();
  void write_async();
  void grant_connection_credit();
  void update_account();
  // Logs why the connection is closed, tries to send GOAWAY, and closes it. `reason` is a verb
  // phrase whose subject is the client. Must not be called from an nghttp2 callback.
  void close_with_reason(std::string_view reason);

  // frames.cpp: the nghttp2 session and the limits on frames.
  void make_session();
  void open_session(const nghttp2_session_callbacks& callbacks);
  int on_frame_begin(const nghttp2_frame_hd& frame);
  void on_header(std::string_view name, std::string_view value);
  void on_frame(const nghttp2_frame& frame);
  void on_frame_sent(const nghttp2_frame_hd& frame);
  void renew_allowances();

  // calls.cpp: the lifetime of calls, and their input.
  void open_stream(std::int32_t id, bool has_body);
  std::optional<Status> accept_call(Stream& stream, CallMetadata metadata);
  void on_accepting_messages(std::int32_t id);
  void end_authentication(Stream& stream);
  void on_data(std::int32_t id, std::string_view bytes);
  void on_end_stream(std::int32_t id);
  void on_stream_close(std::int32_t id);
  void destroy_later(std::unique_ptr<Stream> stream);
  void destroy_closed_streams();
  void advance_input(Stream& stream);
  std::size_t message_bytes_max(const Stream& stream) const;
  std::size_t deliver_messages(Stream& stream, std::string_view input);
  bool deliver_compressed(Stream& stream, std::string_view message);
  void request_input(Stream& stream);
  bool try_reserve(Stream& stream, std::size_t bytes);
  bool try_start_call(Stream& stream, std::size_t message_bytes);
  bool try_charge_request(CallCharges& charges, std::size_t message_bytes);
  bool has_too_much_unsent_output() const;
  void stop_waiting(const Stream& stream);
  void run_waiting_calls();
  void run_waiting_call(std::int32_t id);
  void update_usage(Stream& stream);

  // responses.cpp: the output of calls.
  void pull_output(Stream& stream);
  void on_output(Stream& stream, Output&& output);
  void queue_output(Stream& stream, net::OutputParts&& output);
  void finish_call(Stream& stream, Status status);
  void reset_stream(Stream& stream, std::uint32_t error_code);
  void submit_response(Stream& stream);
  void submit_header(Stream& stream, std::span<const nghttp2_nv> fields, bool has_body);
  ssize_t fill_data_frame(Stream& stream, std::span<std::uint8_t> buffer, std::uint32_t& flags);
  std::size_t copy_output(Stream& stream, std::span<std::uint8_t> buffer);

  // http_requests.cpp: the streams that are not gRPC calls.
  void open_request(Stream& stream, bool has_body);
  void advance_request(Stream& stream);
  void deliver_body(Stream& stream);
  void linger(Stream& stream);
  void resume_request(std::int32_t id) override;
  void send_continue(std::int32_t id) override;
  void send_header(std::int32_t id, const http::Headers& fields, bool has_body) override;
  void send_body(std::int32_t id, net::OutputParts part, bool is_last) override;
  void abort_response(std::int32_t id) override;
  ssize_t fill_body_frame(Stream& stream, std::span<std::uint8_t> buffer, std::uint32_t& flags);

  // timeouts.cpp
  void schedule_timeout_check();
  void check_connection_timeouts();
  void check_stream_timeouts();
  void check_timeouts(Stream& stream);
  Duration stall_timeout() const;
  Duration idle_timeout() const;

  // pings.cpp
  void on_ping(std::span<const std::uint8_t, ping_bytes> bytes);
  void ack_ping();
  // Counts outgoing bytes, and acknowledges a delayed PING once enough have been sent.
  void record_sent(std::size_t bytes);

  bool is_anonymous() const { return account_->trust() == net::Trust::anonymous; }

  // Returns the stream `id`, or null if it is closed. The pointer stays valid until control returns
  // to the event loop.
  Stream* find(std::int32_t id) const {
    const auto found = streams_.find(id);
    return found == streams_.end() ? nullptr : found->second.get();
  }

  static Connection& from_user_data(void* self) { return *static_cast<Connection*>(self); }

  http::Socket socket_;
  std::string remote_;
  std::shared_ptr<void> slot_;
  const std::shared_ptr<const net::PeerIdentity> peer_identity_;
  const std::shared_ptr<net::ClientAccount> account_;
  const std::shared_ptr<http::Server::State> server_;
  const Limits limits_;
  const CallFactory call_factory_;

  nghttp2_session* session_ = nullptr;
  std::size_t session_bytes_ = 0;  // The memory that nghttp2 has allocated.
  // HTTP/2 does not interleave header blocks, so one parser serves all streams.
  HeaderParser header_parser_;
  http::Http2Header http_header_;
  std::size_t header_bytes_ = 0;        // The decoded size of the current header block.
  std::size_t header_block_bytes_ = 0;  // Its size on the wire.

  // Not hash tables, because the client chooses the IDs and could force collisions.
  std::map<std::int32_t, std::unique_ptr<Stream>> streams_;
  std::set<std::int32_t> resumed_calls_;  // Accept messages again, and may have input.
  std::set<std::int32_t> queued_calls_;   // Unary calls with small requests that wait to start.
  std::set<std::int32_t> queued_large_calls_;            // The same for large requests.
  std::set<std::int32_t> unreserved_calls_;              // Wait for memory for a large message.
  std::vector<std::unique_ptr<Stream>> closed_streams_;  // Waiting for destroy_closed_streams().
  std::size_t authenticating_calls_ = 0;
  std::size_t active_calls_ = 0;    // Unary calls that have started.
  std::size_t call_bytes_ = 0;      // The sum of Stream::call_bytes.
  std::size_t reserved_bytes_ = 0;  // The sum of Stream::reserved_bytes.
  StreamUsage usage_;
  std::int32_t last_resumed_id_ = 0;
  bool may_inflate_ = false;  // See deliver_compressed().

  // The HTTP requests that wait to start or to continue.
  std::set<std::int32_t> queued_requests_;
  std::set<std::int32_t> queued_priority_requests_;
  // Each priority request holds a reference until its handler has responded.
  const std::shared_ptr<void> priority_token_ = std::make_shared<bool>();
  bool has_carried_requests_ = false;
  bool has_carried_calls_ = false;

  net::Charge memory_charge_;
  net::Charge shared_charge_;
  bool is_idle_ = false;
  bool is_throttled_ = false;
  bool may_read_once_ = false;  // A throttled connection is read once per throttle interval.
  bool retry_scheduled_ = false;
  http::Timer retry_timer_{socket_.get_executor()};

  // What the client may still send until the next timeout check. See frames.cpp.
  std::int64_t frame_allowance_ = 0;
  std::size_t anonymous_byte_allowance_ = 0;
  std::size_t bytes_since_frame_ = 0;  // Input since the last complete, valid frame.
  std::string_view violation_;         // The argument for close_with_reason(), or empty.

  http::Timer timeout_timer_{socket_.get_executor()};
  TimePoint now_ = http::SteadyClock::now();  // Updated for each read, flush and timeout check.
  TimePoint frame_received_at_ = now_;
  TimePoint stream_closed_at_ = now_;
  TimePoint data_sent_at_ = now_;
  TimePoint write_started_at_;
  // Set while the client's first SETTINGS frame or a header block is incomplete.
  std::optional<TimePoint> incomplete_since_ = now_;
  bool is_probing_ = false;           // A PING has been sent, and no frame has arrived since.
  std::int32_t last_checked_id_ = 0;  // Where check_stream_timeouts() continues.

  std::optional<std::array<std::uint8_t, ping_bytes>> pending_ping_;  // Not acknowledged yet.
  http::Timer ping_ack_timer_{socket_.get_executor()};
  TimePoint ping_ack_due_;  // Earliest time for the next acknowledgment.
  std::size_t sent_since_ping_ack_ = 0;

  std::array<char, 4 << 10> in_;  // The target of the pending read.
  std::string unread_;            // Input that has been read but not passed to nghttp2.
  std::string unwritten_;         // Output that the socket did not accept.
  bool reading_ = false;
  bool writing_ = false;
  bool flush_scheduled_ = false;
  bool is_going_away_ = false;
  bool is_closed_ = false;
};

}  // namespace graftd::grpc
