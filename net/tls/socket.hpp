#pragma once

#include "net/clients/client_budget.hpp"
#include "net/tls/session.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace graftd::tls {

// Formats `endpoint` as "address:port", for example "10.0.0.1:80" or "[::1]:80".
std::string format_endpoint(const boost::asio::ip::tcp::endpoint& endpoint);

// An Asio stream over TCP with optional TLS. It behaves as the plain socket until async_handshake()
// succeeds, and encrypts all data from then on. Use the object only on its event loop's thread, and
// do not move or destroy it while an operation is pending.
template <class Executor>
class Socket {
 public:
  using executor_type = Executor;
  // The type of the underlying TCP socket.
  using TcpSocket = boost::asio::basic_stream_socket<boost::asio::ip::tcp, Executor>;
  // Receives the outcome of async_handshake() on the event loop's thread.
  using HandshakeHandler = std::function<void(const HandshakeResult&)>;

  // Takes ownership of `socket`. The stream starts without TLS.
  explicit Socket(TcpSocket socket) : socket_(std::move(socket)) {}

  // Returns the Asio executor of the underlying TCP socket.
  executor_type get_executor() noexcept { return socket_.get_executor(); }

  // Returns the underlying TCP socket. Reading or writing it directly bypasses TLS.
  TcpSocket& next_layer() { return socket_; }

  // Returns the TLS session, or null unless a handshake has succeeded.
  Session* tls() { return tls_.get(); }

  // Sets an Asio socket option, such as tcp::no_delay, on the underlying TCP socket.
  template <class Option>
  void set_option(const Option& option, boost::system::error_code& error) {
    socket_.set_option(option, error);
  }

  // Charges the TLS state and the ciphertext buffers to `account` for the lifetime of this socket,
  // and makes the handshake take turns with those of other client addresses. Call it before
  // async_handshake(). The handshake is charged in advance, because many connections can be
  // accepted before the first of them has begun.
  void charge_to(net::ClientAccount& account) {
    memory_ = account.charge(net::MemoryUse::lasting, Session::handshake_bytes_typical);
    budget_ = &account.budget();
    client_address_ = account.address();
  }

  // Frees the memory that a large read has left behind. Requires: no read is pending.
  void shrink_buffers() {
    if (tls_) [[unlikely]] {
      tls_->shrink_input_buffer();
    }
  }

  // Performs the TLS handshake in `role` and passes the outcome to `on_done`. `host` is the server
  // name to verify, for client roles only. Do not read or write until `on_done` has run. There is
  // no timeout; call close() to abort. See Session for `offers_http2`.
  //
  // If a server gets the status `plaintext`, no input has been consumed and it may continue without
  // TLS. After any other failure, the socket is shut down for writing.
  void async_handshake(std::shared_ptr<Certificates> certificates,
                       Role role,
                       std::string host,
                       HandshakeHandler on_done,
                       bool offers_http2 = false);

  // Reads at least one byte into `buffers`, decrypting it if TLS is active, and then calls
  // `handler(error, bytes_read)`, as in Asio's AsyncReadStream. With TLS, only the first non-empty
  // buffer is filled.
  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      const boost::asio::mutable_buffer first =
          first_buffers<boost::asio::mutable_buffer>(buffers)[0];
      return read_tls({static_cast<char*>(first.data()), first.size()},
                      wrap_handler(std::forward<Handler>(handler)),
                      /*has_waited=*/false);
    }
    socket_.async_read_some(buffers, std::forward<Handler>(handler));
  }

  // Writes some of `buffers`, encrypting them if TLS is active, and then calls `handler(error,
  // bytes_written)`, as in Asio's AsyncWriteStream. After a partial write, the next write must
  // begin with the remaining bytes, because they may already be encrypted.
  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      return write_tls(first_buffers<boost::asio::const_buffer>(buffers),
                       wrap_handler(std::forward<Handler>(handler)));
    }
    socket_.async_write_some(buffers, std::forward<Handler>(handler));
  }

  // Writes some of `buffers` synchronously and returns the number of bytes written. With TLS it
  // never blocks, and sets `error` to would_block instead. The next write must begin with the
  // remaining bytes, because they may already be encrypted.
  template <class Buffers>
  std::size_t write_some(const Buffers& buffers, boost::system::error_code& error) {
    if (tls_) [[unlikely]] {
      const IoResult written = try_write_tls(first_buffers<boost::asio::const_buffer>(buffers));
      error = written.error;
      return written.size;
    }
    return socket_.write_some(buffers, error);
  }

  // Shuts down the TCP socket in `direction`. If TLS is active, first tries to send close_notify
  // without blocking.
  void shutdown(boost::asio::socket_base::shutdown_type direction,
                boost::system::error_code& error);
  // Closes the socket and aborts pending operations, including a handshake. If TLS is active, first
  // tries to send close_notify without blocking.
  void close(boost::system::error_code& error);

 private:
  struct HandshakeOperation;

  // A type-erased completion handler. Unlike std::function, it accepts move-only handlers.
  struct Completion {
    virtual ~Completion() = default;
    virtual void complete(const IoResult& result) = 0;
  };

  template <class Handler>
  static std::unique_ptr<Completion> wrap_handler(Handler handler) {
    struct HandlerCompletion final : Completion {
      // Stores the caller's Asio completion handler until complete() invokes it.
      explicit HandlerCompletion(Handler&& initial) : wrapped(std::move(initial)) {}

      // Calls the stored Asio handler with the error and byte count of the finished read or write.
      void complete(const IoResult& result) override { wrapped(result.error, result.size); }

      Handler wrapped;
    };

    return std::make_unique<HandlerCompletion>(std::move(handler));
  }

  static constexpr std::size_t buffers_max = 16;
  using BufferArray = std::array<boost::asio::const_buffer, buffers_max>;

  // Returns the first `buffers_max` non-empty buffers of the sequence, padded with empty ones.
  template <class Buffer, class Buffers>
  static std::array<Buffer, buffers_max> first_buffers(const Buffers& buffers) {
    std::array<Buffer, buffers_max> result;
    std::size_t count = 0;
    const auto end = boost::asio::buffer_sequence_end(buffers);
    for (auto it = boost::asio::buffer_sequence_begin(buffers); it != end && count < buffers_max;
         ++it) {
      if (const Buffer buffer = *it; buffer.size() > 0) {
        result[count++] = buffer;
      }
    }
    return result;
  }

  // `has_waited` is false within the initiating call, where the completion must be posted and not
  // invoked directly.
  void read_tls(std::span<char> buffer, std::unique_ptr<Completion> completion, bool has_waited);
  void write_tls(const BufferArray& buffers, std::unique_ptr<Completion> completion);
  IoResult try_write_tls(const BufferArray& buffers);
  void post_completion(std::unique_ptr<Completion> completion, const IoResult& result);
  void update_charge(const Session& session);

  TcpSocket socket_;
  std::unique_ptr<Session> tls_;
  std::weak_ptr<HandshakeOperation> handshake_operation_;
  net::Charge memory_;                         // Empty unless charge_to() was called.
  const net::ClientBudget* budget_ = nullptr;  // Kept alive by memory_.
  std::string client_address_;
};

extern template class Socket<boost::asio::any_io_executor>;
extern template class Socket<boost::asio::io_context::executor_type>;

}  // namespace graftd::tls
