#pragma once

#include "net/http/chunked_decoder.hpp"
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
#include <string>

namespace graftd::http {

// Memory for one asynchronous operation of Asio at a time, in the object that starts it: Asio keeps
// only two blocks for all the operations of a loop that wait at once. Whoever has it must live
// until the operation has ended, which a handler that owns it sees to.
class OperationMemory {
 public:
  template <class T>
  class Allocator {
   public:
    using value_type = T;

    explicit Allocator(OperationMemory& memory) : memory_(&memory) {}

    template <class U>
    Allocator(const Allocator<U>& other) : memory_(other.memory_) {}

    T* allocate(std::size_t count) { return static_cast<T*>(memory_->allocate(count * sizeof(T))); }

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

// One connection of an HttpServer: one request at a time, in the order in which they come. It
// belongs to the server's state until it closes.
class Session : public std::enable_shared_from_this<Session> {
 public:
  // A guest has one of the connections_reserved.
  Session(std::shared_ptr<Server::State> state,
          Socket socket,
          std::string remote,
          bool is_reserved);

  void start();
  // The answer to request `number`; any other is late or a second one, and is dropped.
  void respond(std::uint64_t request_id, Response response);
  // The same for the next piece of one.
  void write_chunk(std::uint64_t request_id, Chunk chunk);
  // Acts on a deadline that has passed.
  void check_deadline(SteadyClock::time_point now);
  // Only when no request has begun.
  void close_when_idle();
  // None that is whole: nobody but its client waits for anything here.
  bool has_no_request() const;
  // Since when nothing was asked, or nothing taken of an answer; the end of time while that is not
  // so.
  SteadyClock::time_point idle_since() const;
  SteadyClock::time_point stalled_since() const;
  void close();

 private:
  enum class Phase : std::uint8_t {
    idle,            // between requests
    header,          // part of one is here
    body,            // its header is fine
    handling,        // the handler has it
    writing,         // the answer
    awaiting_chunk,  // the next piece of the answer
    lingering,  // all is said; what still comes in is thrown away, so that the answer gets through
    closed,
  };

  void on_handshake(const tls::HandshakeResult& handshake);
  void serve();
  bool process_header();
  bool skip_blank_line();
  void on_header(RequestHeader&& header);
  bool is_busy() const;
  bool is_priority() const;
  void reject_busy();
  void report_rejection(std::string subject, std::string reason) const;
  void extend_body_deadline();
  bool grow_body();
  void consume_buffered_body();
  void decode_chunks();
  void send_continue();
  void dispatch();
  Responder make_responder();
  void upgrade();
  void upgrade_to_http2();

  void read();
  void schedule_read();
  bool is_awaiting_request() const;
  void sample_queue_delay();
  void on_sample(boost::system::error_code ec);
  boost::asio::mutable_buffer read_target();
  void on_read(boost::system::error_code ec, std::size_t size);

  // Answers without asking the handler, and ends the connection.
  void reject(Response response);
  void defer_response(Response response);
  void watch_for_disconnect();
  void send(Response response);
  void write();
  void write_async();
  void on_write(boost::system::error_code ec, std::size_t size);
  void consume_output(std::size_t size);
  void set_unsent_bytes(std::size_t size);
  void on_written();
  void request_next_chunk();
  void linger();

  // After it, who was refused must have sent so much more, to be heard for as long again.
  static constexpr Duration linger_time = std::chrono::seconds(1);
  static constexpr std::size_t linger_step_bytes = 64 << 10;

  void reserve_bytes(std::size_t size);
  void release();
  void set_timeout(Duration timeout);

  std::shared_ptr<Server::State> state_;
  std::unique_ptr<ConnectionSlot> slot_;
  Socket socket_;
  std::string remote_;
  std::shared_ptr<const net::PeerIdentity> peer_identity_;
  const bool is_reserved_;

  Phase phase_ = Phase::header;
  SteadyClock::time_point deadline_;
  SteadyClock::time_point request_deadline_;
  std::optional<SteadyClock::time_point> request_start_;  // the request that is here
  SteadyClock::time_point last_progress_ =
      SteadyClock::now();  // the last answer, or a part of one, was taken
  bool serving_ = false;   // serve() is on the stack and will go on by itself
  bool reading_ = false;   // at most one read is under way
  bool close_after_response_ = false;
  bool is_head_request_ = false;  // the answer has no body, whatever the handler says
  bool blank_line_skipped_ = false;

  OperationMemory read_memory_;
  boost::beast::flat_buffer buffer_;
  HeaderScanner header_scanner_;
  RequestHeader header_;
  std::size_t body_received_ = 0;
  ChunkedDecoder chunked_decoder_;
  std::uint64_t request_id_ = 0;

  std::string out_header_;
  std::string out_body_;
  std::array<boost::asio::const_buffer, 2> out_;
  std::size_t route_ = 0;  // of the answer
  unsigned status_ = 0;
  std::function<void(ChunkWriter)> next_chunk_;  // of the answer
  std::function<void(const Responder&)> deferred_;
  bool discards_input_ = false;  // for the client to leave: what else comes is thrown away
  bool is_streaming_ = false;    // the answer began so
  bool sent_last_chunk_ = false;
  std::size_t linger_bytes_ = 0;

  bool counted_in_flight_ = false;
  std::size_t reserved_bytes_ = 0;
  std::size_t unsent_bytes_ = 0;  // of the answer
};

}  // namespace graftd::http
