#pragma once

#include "net/http/chunk_source.hpp"
#include "net/http/discarded_input.hpp"
#include "net/http/exchange.hpp"
#include "net/http/long_lived_response.hpp"
#include "net/http/operation_memory.hpp"
#include "net/http/request_reader.hpp"
#include "net/http/response_writer.hpp"
#include "net/http/server_state.hpp"
#include "net/http/session_timeouts.hpp"
#include "net/http/socket.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace graftd::http {

// One HTTP/1.x connection of a Server. The session handles one request at a time, in order of
// arrival, and moves each through its phases. RequestReader and ResponseWriter hold the bytes, and
// SessionTimeouts the deadlines.
//
// Server::State owns it until it closes or switches protocols. Used only on the server's thread.
class Session final : public ExchangeOwner, public std::enable_shared_from_this<Session> {
 public:
  // Creates the session for an accepted `socket`, whose client has the address `remote`
  // ("ip:port").
  Session(std::shared_ptr<Server::State> state, Socket socket, std::string remote);

  // Opens the connection's account, performs the TLS handshake if TLS is configured and `listener`
  // is not plaintext, and starts reading the first request.
  void start(const net::ListenAddress& listener);
  void admit(std::shared_ptr<Exchange> exchange, std::shared_ptr<void> auth_context) override;
  void respond(std::uint64_t request_id, Response response, net::Charge request_memory) override;
  void write_chunk(std::uint64_t request_id, Chunk chunk) override;
  // Enforces the connection's current timeout; does nothing if that has not expired at `now`.
  // Responds with 408 if a request has partly arrived, and otherwise closes the connection.
  void check_deadline(SteadyClock::time_point now);
  // Begins a graceful shutdown: closes an idle connection, or calls Response::on_shutdown.
  void close_when_idle();
  // Closes the socket immediately and removes the session from the server. Idempotent.
  void close() override;

 private:
  enum class Phase : std::uint8_t {
    idle,            // Between requests.
    header,          // Reading a request header.
    authenticating,  // Waiting for the Authenticator.
    body,            // Reading a request body.
    handling,        // Waiting for the handler's response.
    writing,         // Writing a response or a chunk.
    awaiting_chunk,  // Waiting for the handler's next chunk.
    lingering,       // Discarding input after the last response; see linger().
    closed,
  };

  void reject_connection();
  void on_handshake(const tls::HandshakeResult& handshake);
  void serve();
  void on_header(RequestHeader&& header, std::size_t header_bytes);
  void start_body();
  void on_body(RequestReader::BodyStatus status);

  bool is_anonymous() const { return account_->trust() == net::Trust::anonymous; }

  bool is_priority() const;
  Response busy_response(net::Resource scarce);
  void reject_request(Response response);
  void drop_request();
  void report_rejection(std::string subject, std::string reason) const;
  void report_failed_handshake(const tls::HandshakeResult& handshake) const;
  void send_continue();
  void dispatch();
  void upgrade();
  void upgrade_to_http2();

  void read();
  void schedule_read();
  bool is_awaiting_request() const;
  // Waits for input, then reads it with its kernel timestamp to update Server::State::queue_delay.
  void sample_queue_delay();
  void on_sample(boost::system::error_code ec);
  boost::asio::mutable_buffer read_target();
  void on_read(boost::system::error_code ec, std::size_t size);
  void process_input(boost::system::error_code ec, std::size_t size);
  void discard_input(std::size_t size);

  // Sends an error response and then closes the connection.
  void reject(Response response);
  void defer_response(Response response);
  // Reads in order to notice a disconnect. Once the next request has begun, check_deadline() does
  // that.
  void watch_for_disconnect();
  void send(Response response);
  void write();
  void write_async();
  void on_write(boost::system::error_code ec, std::size_t size);
  void on_written();
  void release_stream();
  void finish_response(SteadyClock::time_point now);
  void request_next_chunk();
  void linger();

  void set_phase(Phase phase);
  void charge_buffers();

  std::shared_ptr<Server::State> state_;
  std::unique_ptr<ConnectionSlot> slot_;
  Socket socket_;
  std::string remote_;
  std::shared_ptr<net::ClientAccount> account_;
  std::shared_ptr<const net::PeerIdentity> peer_identity_;

  Phase phase_ = Phase::header;
  SessionTimeouts timeouts_;
  std::optional<SteadyClock::time_point> request_start_;  // Start of the current request.
  // The budget had no room for the connection, so it may make only a single priority request.
  bool is_over_limit_ = false;
  bool allows_http1_ = true;
  bool allows_http2_ = false;
  bool reading_ = false;  // A read is pending; there is at most one.
  bool close_after_response_ = false;

  OperationMemory read_memory_;
  RequestReader reader_;
  RequestHeader header_;
  std::uint64_t request_id_ = 0;  // Identifies the response or chunk that the session expects.

  ResponseWriter writer_;
  ChunkSource chunks_;
  std::size_t route_ = 0;  // Response::route of the current response.
  unsigned status_ = 0;
  DiscardedInput discarded_;

  std::shared_ptr<Exchange> exchange_;  // The current request, from its admission to its dispatch.
  net::Charge buffer_memory_;
  LongLivedResponse long_lived_;
  std::shared_ptr<net::RequestMeter> meter_;  // Null unless a valid header has arrived.
};

}  // namespace graftd::http
