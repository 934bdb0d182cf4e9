#pragma once

#include "net/http/protocol_upgrade.hpp"
#include "net/http2/channel.hpp"
#include "net/http2/client.hpp"
#include "net/http2/flood_guard.hpp"
#include "net/http2/header_block.hpp"
#include "net/http2/limits.hpp"
#include "net/http2/ping_acks.hpp"
#include "net/http2/protocol.hpp"
#include "net/http2/session.hpp"
#include "net/http2/stream_table.hpp"
#include "net/http2/timeouts.hpp"
#include "net/http2/wait_queues.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

// An HTTP/2 server (RFC 9113) for hostile clients. nghttp2 provides the framing and the header
// compression. When a client sends the HTTP/2 preface, http::Server hands over the connection,
// after any TLS handshake. A stream belongs either to a Protocol (net/grpc) or to an ordinary HTTP
// request, which goes back to the server's handler. A proxy may mix both kinds on one connection.
//
// The connection charges everything that it and nghttp2 hold to its net::ClientAccount. The budget,
// not a setting of the connection, limits the number of streams. A connection whose output is
// blocked is not read, and each turn of a connection on the event loop is bounded and counts toward
// its user's share (net/clients/cpu_shares.hpp).
//
// A gRPC client uses a connection only after it has received the server's SETTINGS frame, whereas
// a probe sends its request right after its preface (RFC 9113 §3.4). While the server's policy is
// to defer or refuse gRPC clients, a new connection therefore withholds its settings until a
// request arrives. A GOAWAY would not suffice, because the client would connect again at once.
//
// Connection::flush() drives the connection: it resumes waiting streams, writes frames and then
// resumes the input. Each other class owns one part of the state:
//
//   Channel      the socket and its pending operations
//   Client       the client's identity, and the charges to its account
//   Session      the nghttp2 session
//   HeaderBlock  the request header that is being received
//   FloodGuard   the limits on frames that carry no request
//   Timeouts     the timeouts of the connection
//   PingAcks     delayed PING acknowledgments
//   StreamTable  the streams: Stream, with the subclass RequestStream for ordinary requests
//   WaitQueues   the streams that wait for the budget or for their turn

namespace graftd::http2 {

// The server side of one HTTP/2 connection. It must be owned by a shared_ptr, keeps itself alive
// until it closes, and is used only on its socket's thread.
class Connection final : public http::UpgradedConnection,
                         private Session::Listener,
                         public std::enable_shared_from_this<Connection> {
 public:
  // Takes over the socket in `handoff`. No I/O happens until start().
  Connection(http::ConnectionHandoff handoff, Limits limits, std::unique_ptr<Protocol> protocol);

  // Sends the server's HTTP/2 settings and starts to process input.
  void start();
  // Sends GOAWAY and drains the streams. The connection closes when they have finished.
  void drain() override;
  // Closes the socket immediately and cancels all streams. Idempotent.
  void close() override;
  void on_policy_change() override;

  // ---- For the streams ----

  const Client& client() const { return client_; }

  StreamTable& streams() { return streams_; }

  WaitQueues& waiting() { return waiting_; }

  nghttp2_session* session() const { return session_.get(); }

  // Returns the time of the latest read, flush or timeout check.
  TimePoint now() const { return now_; }

  bool uses_tls() { return channel_.socket().tls() != nullptr; }

  // Returns the time within which a transfer must make progress.
  Duration stall_timeout() const;
  // Returns true if the newest stream exceeds Limits::anonymous_streams_max.
  bool has_too_many_streams() const;
  // Returns true while no new request may start, because the client does not read its responses.
  bool has_too_much_unsent_output() const;

  // Posts a single flush for all the output that the current loop iteration produces.
  void schedule_flush();
  // Flushes after a delay, because the budget does not report when a resource becomes available.
  void schedule_retry();
  // Charges what the connection holds now to the client's account.
  void update_account();
  // Records that a stream has queued `bytes` of output.
  void on_output_queued(std::size_t bytes);

  // See FloodGuard::allow().
  void allow_frames(std::size_t frames) { flood_guard_.allow(frames); }

 private:
  bool on_frame_begin(const nghttp2_frame_hd& frame) override;
  void on_header(std::string_view name, std::string_view value) override;
  void on_data(std::int32_t id, std::string_view bytes) override;
  void on_frame(const nghttp2_frame& frame) override;
  void on_frame_sent(const nghttp2_frame_hd& frame) override;
  void on_stream_close(std::int32_t id) override;

  void open_stream(std::int32_t id, bool has_body);
  void open_request(std::int32_t id, bool has_body);
  void schedule_destruction();

  bool can_process_input() const;
  void resume_input();
  std::string_view process_input(std::string_view bytes);
  void feed(std::string_view bytes);
  void grant_credit();

  void flush();
  void write_frames();
  void write_later(std::string_view bytes);
  void acknowledge_ping(PingAcks::Payload payload);

  void schedule_timeout_check();
  void check_timeouts();
  Duration idle_timeout() const;
  void go_away();
  void withhold_settings(Duration timeout);
  void release_settings();
  // Must not be called from an nghttp2 callback.
  void close_with_reason(std::string_view reason);

  const Limits limits_;
  const std::unique_ptr<Protocol> protocol_;
  const std::shared_ptr<http::Server::State> server_;
  const std::shared_ptr<void> priority_token_ = std::make_shared<bool>();  // See RequestStream.
  std::shared_ptr<void> slot_;
  TimePoint now_ = http::SteadyClock::now();

  Channel channel_;
  Client client_;
  Session session_{*this, limits_.header_bytes_max};
  HeaderBlock header_{*protocol_, limits_.header_bytes_max};
  FloodGuard flood_guard_{limits_.header_bytes_max};
  Timeouts timeouts_{limits_, now_};
  PingAcks ping_acks_;
  StreamTable streams_{now_};
  WaitQueues waiting_;

  std::string unread_;  // Input that has been read but not passed to nghttp2.
  http::Timer retry_timer_{channel_.socket().get_executor()};
  http::Timer timeout_timer_{channel_.socket().get_executor()};
  std::unique_ptr<http::Timer> withholding_;  // Set while the settings are withheld.
  bool is_input_overdue_ = false;             // A blocked write has completed.
  bool is_retry_scheduled_ = false;
  bool is_flush_scheduled_ = false;
  bool has_carried_requests_ = false;
  bool is_going_away_ = false;
  bool must_linger_ = false;  // It had streams when the server began to stop.
  bool is_closed_ = false;
};

}  // namespace graftd::http2
