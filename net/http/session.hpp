#pragma once

#include "net/http/chunked_decoder.hpp"
#include "net/http/exchange.hpp"
#include "net/http/header_parser.hpp"
#include "net/http/server_state.hpp"
#include "net/http/socket.hpp"

#include <boost/beast/core/flat_buffer.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace graftd::http {

// Inline storage for one asynchronous Asio operation at a time, which avoids a heap allocation per
// operation. Asio's own cache holds only two blocks per thread, too few for many connections. Falls
// back to the heap if the storage is in use or too small. This object must outlive the operation,
// so the completion handler should own the object that contains it.
class OperationMemory {
 public:
  // A standard allocator that allocates from an OperationMemory.
  template <class T>
  class Allocator {
   public:
    using value_type = T;

    // Creates an allocator that uses `memory`, which must outlive the allocator and its copies.
    explicit Allocator(OperationMemory& memory) : memory_(&memory) {}

    // Converts from an allocator for another type. Both then use the same OperationMemory.
    template <class U>
    Allocator(const Allocator<U>& other) : memory_(other.memory_) {}

    // Returns uninitialized storage for `count` objects: the inline block of the OperationMemory if
    // that is free and large enough, otherwise heap memory.
    T* allocate(std::size_t count) { return static_cast<T*>(memory_->allocate(count * sizeof(T))); }

    // Releases `block`, a result of allocate(): marks the inline block as free, or frees heap
    // memory.
    void deallocate(T* block, std::size_t /*count*/) { memory_->deallocate(block); }

    bool operator==(const Allocator& other) const = default;

   private:
    template <class U>
    friend class Allocator;

    OperationMemory* memory_;
  };

  OperationMemory() = default;
  OperationMemory(const OperationMemory&) = delete;
  OperationMemory& operator=(const OperationMemory&) = delete;

  // Returns an allocator for this storage, for use with boost::asio::bind_allocator().
  Allocator<std::byte> allocator() { return Allocator<std::byte>(*this); }

 private:
  void* allocate(std::size_t size) {
    if (in_use_ || size > block_.size()) {
      return ::operator new(size);
    }
    in_use_ = true;
    return block_.data();
  }

  void deallocate(void* block) {
    if (block == block_.data()) {
      in_use_ = false;
    } else {
      ::operator delete(block);
    }
  }

  alignas(std::max_align_t) std::array<std::byte, 192> block_;
  bool in_use_ = false;
};

// One HTTP/1.x connection of a Server. It handles one request at a time, in order of arrival.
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
  // Begins a graceful shutdown: closes an idle connection, ends a stream that is waiting for its
  // next chunk, and answers a long poll (Response::deferred) with 503. Any other request in flight
  // may finish, as may a stream with Response::is_finite.
  void close_when_idle();
  // Closes the socket immediately and removes the session from the server. Idempotent.
  void close() override;

 private:
  enum class Phase : std::uint8_t {
    idle,            // Between requests.
    header,          // Reading a request header.
    authenticating,  // Waiting for the Authenticator.
    throttled,       // Waiting for memory before reading the body.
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
  bool process_header();
  bool skip_blank_line();
  void on_header(RequestHeader&& header, std::size_t header_bytes);
  void start_body();

  bool is_anonymous() const { return account_->trust() == net::Trust::anonymous; }

  bool is_priority() const;
  // Calls `resume` after ClientAccount::throttle_interval, unless the phase has changed by then.
  void retry_later(void (Session::*resume)());
  bool charge_body(std::size_t growth);
  Response busy_response(net::Resource scarce);
  void reject_request(Response response);
  void drop_request();
  void report_rejection(std::string subject, std::string reason) const;
  // Restarts the body idle timeout, capped at the deadline of the whole request.
  void extend_body_deadline();
  bool grow_body();
  void consume_buffered_body();
  void decode_chunks();
  void send_continue();
  // Passes the complete request to the handler.
  void dispatch();
  Responder make_responder();
  // Switches the connection to WebSocket, or rejects an invalid upgrade request.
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
  void discard_input(std::size_t size);

  // Sends an error response and then closes the connection.
  void reject(Response response);
  void defer_response(Response response);
  // Keeps reading and discarding input, in order to notice when the client disconnects.
  void watch_for_disconnect();
  void send(Response response);
  void set_chunk_output(Chunk chunk);
  void write();
  std::span<const boost::asio::const_buffer> unwritten() const;
  void write_async();
  void on_write(boost::system::error_code ec, std::size_t size);
  void consume_output(std::size_t size);
  void charge_output();
  void on_written();
  void request_next_chunk();
  void linger();

  // A lingering connection is closed after linger_time. The timeout restarts for every
  // linger_step_bytes that the client sends.
  static constexpr Duration linger_time = std::chrono::seconds(1);
  static constexpr std::size_t linger_step_bytes = 64 << 10;

  // A connection that takes longer than this to send a body or to read a response counts as idle,
  // so it is evicted before the connections that keep up.
  static constexpr Duration slow_transfer_time = std::chrono::seconds(2);

  void set_phase(Phase phase);
  // Updates the charge for the session and its buffers.
  void charge_buffers();
  void set_timeout(Duration timeout);

  std::shared_ptr<Server::State> state_;
  std::unique_ptr<ConnectionSlot> slot_;
  Socket socket_;
  std::string remote_;
  std::shared_ptr<net::ClientAccount> account_;
  std::shared_ptr<const net::PeerIdentity> peer_identity_;

  Phase phase_ = Phase::header;
  SteadyClock::time_point deadline_;                      // Of the current phase.
  SteadyClock::time_point request_deadline_;              // For receiving the whole request.
  std::optional<SteadyClock::time_point> request_start_;  // Start of the current request.
  SteadyClock::time_point transfer_start_;                // Of the current body or blocked write.
  // The budget had no room for the connection, so it may make only a single priority request.
  bool is_over_limit_ = false;
  bool allows_http2_ = false;
  bool reading_ = false;  // A read is pending; there is at most one.
  bool close_after_response_ = false;
  bool is_head_request_ = false;  // If true, the response body is omitted.
  bool blank_line_skipped_ = false;

  OperationMemory read_memory_;
  boost::beast::flat_buffer buffer_;
  HeaderScanner header_scanner_;
  RequestHeader header_;
  std::size_t body_received_ = 0;
  ChunkedDecoder chunked_decoder_;
  std::uint64_t request_id_ = 0;  // Identifies the response or chunk that the session expects.

  std::string out_header_;
  std::string out_body_;
  net::OutputParts out_parts_;  // Sent after out_body_. Its prefix is unused.
  // The non-empty pieces of the output above. Those from out_next_ on have not been written.
  std::vector<boost::asio::const_buffer> out_;
  std::size_t out_next_ = 0;
  std::size_t route_ = 0;  // Response::route of the current response.
  unsigned status_ = 0;
  std::function<void(ChunkWriter)> next_chunk_;  // Set if the current response is streamed.
  std::function<void(const Responder&)> deferred_;
  bool discards_input_ = false;  // Input is read only to detect a disconnect.
  bool is_streaming_ = false;    // The first part of a streamed response has been written.
  bool sent_last_chunk_ = false;
  bool is_in_next_chunk_ = false;  // next_chunk_ is on the stack.
  bool is_finite_ = false;         // See Response::is_finite.
  std::size_t linger_bytes_ = 0;   // Bytes of input discarded so far.

  std::shared_ptr<Exchange> exchange_;  // The current request, from its admission to its dispatch.
  net::Charge buffer_memory_;
  net::Charge output_memory_;  // Set only while a write is incomplete, like shared_output_.
  net::Charge shared_output_;
  net::Charge stream_;  // Set for a streamed or deferred response, like stream_memory_.
  net::Charge stream_memory_;
};

}  // namespace graftd::http
