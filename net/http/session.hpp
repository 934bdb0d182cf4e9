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

namespace graftd {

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

    T* allocate(std::size_t count) { return static_cast<T*>(memory_->take(count * sizeof(T))); }

    void deallocate(T* block, std::size_t /*count*/) { memory_->give_back(block); }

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
  void* take(std::size_t size) {
    if (taken_ || size > block_.size()) {
      return ::operator new(size);
    }
    taken_ = true;
    return block_.data();
  }

  void give_back(void* block) {
    if (block == block_.data()) {
      taken_ = false;
    } else {
      ::operator delete(block);
    }
  }

  alignas(std::max_align_t) std::array<std::byte, 192> block_;
  bool taken_ = false;
};

// One connection of an HttpServer: one request at a time, in the order in which they come. It
// belongs to the server's state until it closes.
class HttpSession : public std::enable_shared_from_this<HttpSession> {
 public:
  // A guest has one of the connections_reserved.
  HttpSession(std::shared_ptr<HttpServer::State> state,
              HttpSocket socket,
              std::string remote,
              bool is_guest);

  void start();
  // The answer to request `number`; any other is late or a second one, and is dropped.
  void answer(std::uint64_t number, HttpResponse response);
  // The same for the next piece of one.
  void go_on(std::uint64_t number, HttpPiece piece);
  // Acts on a deadline that has passed.
  void check_deadline(HttpClock::time_point now);
  // Only when no request has begun.
  void close_when_idle();
  // None that is whole: nobody but its client waits for anything here.
  bool has_no_request() const;
  // Since when nothing was asked, or nothing taken of an answer; the end of time while that is not
  // so.
  HttpClock::time_point idle_since() const;
  HttpClock::time_point taking_since() const;
  void close();

 private:
  enum class Phase : std::uint8_t {
    idle,       // between requests
    header,     // part of one is here
    body,       // its header is fine
    answering,  // the handler has it
    writing,    // the answer
    awaiting,   // the next piece of the answer
    lingering,  // all is said; what still comes in is thrown away, so that the answer gets through
    closed,
  };

  void on_handshake(const Handshake& handshake);
  void serve();
  bool take_head();
  bool skip_blank_line();
  void on_head(HttpHead&& head);
  bool is_busy() const;
  bool goes_first() const;
  void refuse_busy();
  void tell_turned_away(std::string what, std::string why) const;
  void await_body();
  bool grow_body();
  void take_buffered_body();
  void take_chunks();
  void send_continue();
  void hand_over();
  HttpRespond way_back();
  void upgrade();
  void go_on_as_http2();

  void read();
  void read_soon();
  bool awaits_request() const;
  void sample_wait();
  void on_sample(boost::system::error_code ec);
  boost::asio::mutable_buffer read_target();
  void on_read(boost::system::error_code ec, std::size_t size);

  // Answers without asking the handler, and ends the connection.
  void refuse(HttpResponse response);
  void await_answer(HttpResponse response);
  void listen_for_end();
  void send(HttpResponse response);
  void write();
  void write_on();
  void on_write(boost::system::error_code ec, std::size_t size);
  void take_from_answer(std::size_t size);
  void note_untaken(std::size_t size);
  void on_written();
  void ask_for_more();
  void linger();

  // After it, who was refused must have sent so much more, to be heard for as long again.
  static constexpr Duration linger_time = std::chrono::seconds(1);
  static constexpr std::size_t linger_step_bytes = 64 << 10;

  void hold_bytes(std::size_t size);
  void release();
  void expire_in(Duration time);

  std::shared_ptr<HttpServer::State> state_;
  std::unique_ptr<ConnectionSlot> slot_;
  HttpSocket socket_;
  std::string remote_;
  std::shared_ptr<const Certified> certified_;
  const bool is_guest_;

  Phase phase_ = Phase::header;
  HttpClock::time_point deadline_;
  HttpClock::time_point request_deadline_;
  std::optional<HttpClock::time_point> began_;      // the request that is here
  HttpClock::time_point moved_ = HttpClock::now();  // the last answer, or a part of one, was taken
  bool serving_ = false;  // serve() is on the stack and will go on by itself
  bool reading_ = false;  // at most one read is under way
  bool close_after_ = false;
  bool head_only_ = false;  // the answer has no body, whatever the handler says
  bool blank_line_skipped_ = false;

  OperationMemory read_memory_;
  boost::beast::flat_buffer buffer_;
  HeadEnd head_end_;
  HttpHead head_;
  std::size_t body_received_ = 0;
  ChunkReader chunks_;
  std::uint64_t number_ = 0;

  std::string out_head_;
  std::string out_body_;
  std::array<boost::asio::const_buffer, 2> out_;
  std::size_t route_ = 0;  // of the answer
  unsigned status_ = 0;
  std::function<void(HttpGoOn)> more_;  // of the answer
  std::function<void(const HttpRespond&)> later_;
  bool only_listens_ = false;  // for the client to leave: what else comes is thrown away
  bool in_pieces_ = false;     // the answer began so
  bool had_last_piece_ = false;
  std::size_t linger_bytes_ = 0;

  bool holds_request_ = false;
  std::size_t bytes_held_ = 0;
  std::size_t untaken_ = 0;  // of the answer
};

}  // namespace graftd
