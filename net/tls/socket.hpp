#pragma once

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

// "10.0.0.1:80", "[::1]:80"
std::string format_endpoint(const boost::asio::ip::tcp::endpoint& endpoint);

// A stream of Asio that is its socket and nothing more until it has shaken hands, and TLS from then
// on. Of one loop's thread; it is neither moved nor destroyed while an operation is under way.
template <class Executor>
class Socket {
 public:
  using executor_type = Executor;
  using TcpSocket = boost::asio::basic_stream_socket<boost::asio::ip::tcp, Executor>;
  using HandshakeHandler = std::function<void(const HandshakeResult&)>;

  explicit Socket(TcpSocket socket) : socket_(std::move(socket)) {}

  executor_type get_executor() noexcept { return socket_.get_executor(); }

  TcpSocket& next_layer() { return socket_; }

  // Null without TLS.
  Session* tls() { return tls_.get(); }

  template <class Option>
  void set_option(const Option& option, boost::system::error_code& error) {
    socket_.set_option(option, error);
  }

  // Nothing is read or written until `done`; who has waited long enough closes. A server that is
  // told `plain` may go on so, and has lost no byte. After any other failure nothing can be
  // written.
  void async_handshake(std::shared_ptr<Certificates> certificates,
                       Role role,
                       std::string host,
                       HandshakeHandler on_done);

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      const boost::asio::mutable_buffer first =
          first_buffers<boost::asio::mutable_buffer>(buffers)[0];
      return read_tls({static_cast<char*>(first.data()), first.size()},
                      wrap_handler(std::forward<Handler>(handler)),
                      false);
    }
    socket_.async_read_some(buffers, std::forward<Handler>(handler));
  }

  // Of both: the next write begins with what this one has not taken.
  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      return write_tls(first_buffers<boost::asio::const_buffer>(buffers),
                       wrap_handler(std::forward<Handler>(handler)));
    }
    socket_.async_write_some(buffers, std::forward<Handler>(handler));
  }

  template <class Buffers>
  std::size_t write_some(const Buffers& buffers, boost::system::error_code& error) {
    if (tls_) [[unlikely]] {
      const IoResult written = try_write_tls(first_buffers<boost::asio::const_buffer>(buffers));
      error = written.error;
      return written.size;
    }
    return socket_.write_some(buffers, error);
  }

  void shutdown(boost::asio::socket_base::shutdown_type direction,
                boost::system::error_code& error);
  void close(boost::system::error_code& error);

 private:
  struct HandshakeOperation;

  // A handler, which may not be one that can be copied.
  struct Completion {
    virtual ~Completion() = default;
    virtual void complete(const IoResult& result) = 0;
  };

  template <class Handler>
  static std::unique_ptr<Completion> wrap_handler(Handler handler) {
    struct HandlerCompletion final : Completion {
      explicit HandlerCompletion(Handler&& initial) : wrapped(std::move(initial)) {}

      void complete(const IoResult& result) override { wrapped(result.error, result.size); }

      Handler wrapped;
    };

    return std::make_unique<HandlerCompletion>(std::move(handler));
  }

  static constexpr std::size_t buffers_max = 4;
  using BufferArray = std::array<boost::asio::const_buffer, buffers_max>;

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

  void read_tls(std::span<char> buffer, std::unique_ptr<Completion> completion, bool has_waited);
  void write_tls(const BufferArray& buffers, std::unique_ptr<Completion> completion);
  IoResult try_write_tls(const BufferArray& buffers);
  void post_completion(std::unique_ptr<Completion> completion, const IoResult& result);

  TcpSocket socket_;
  std::unique_ptr<Session> tls_;
  std::weak_ptr<HandshakeOperation> handshake_operation_;
};

extern template class Socket<boost::asio::any_io_executor>;
extern template class Socket<boost::asio::io_context::executor_type>;

}  // namespace graftd::tls
