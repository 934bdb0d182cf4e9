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

namespace graftd {

// "10.0.0.1:80", "[::1]:80"
std::string address_text(const boost::asio::ip::tcp::endpoint& endpoint);

// A stream of Asio that is its socket and nothing more until it has shaken hands, and TLS from then
// on. Of one loop's thread; it is neither moved nor destroyed while an operation is under way.
template <class Executor>
class TlsSocket {
 public:
  using executor_type = Executor;
  using Plain = boost::asio::basic_stream_socket<boost::asio::ip::tcp, Executor>;
  using Shaken = std::function<void(const Handshake&)>;

  explicit TlsSocket(Plain socket) : socket_(std::move(socket)) {}

  executor_type get_executor() noexcept { return socket_.get_executor(); }

  Plain& next_layer() { return socket_; }

  // Null without TLS.
  TlsSession* tls() { return tls_.get(); }

  template <class Option>
  void set_option(const Option& option, boost::system::error_code& error) {
    socket_.set_option(option, error);
  }

  // Nothing is read or written until `done`; who has waited long enough closes. A server that is
  // told `plain` may go on so, and has lost no byte. After any other failure nothing can be
  // written.
  void shake_hands(std::shared_ptr<Certificates> certificates,
                   TlsRole role,
                   std::string host,
                   Shaken done);

  template <class Buffers, class Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      const boost::asio::mutable_buffer first = first_of<boost::asio::mutable_buffer>(buffers)[0];
      return read_secured({static_cast<char*>(first.data()), first.size()},
                          keep(std::forward<Handler>(handler)),
                          false);
    }
    socket_.async_read_some(buffers, std::forward<Handler>(handler));
  }

  // Of both: the next write begins with what this one has not taken.
  template <class Buffers, class Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (tls_) [[unlikely]] {
      return write_secured(first_of<boost::asio::const_buffer>(buffers),
                           keep(std::forward<Handler>(handler)));
    }
    socket_.async_write_some(buffers, std::forward<Handler>(handler));
  }

  template <class Buffers>
  std::size_t write_some(const Buffers& buffers, boost::system::error_code& error) {
    if (tls_) [[unlikely]] {
      const Transfer written = write_now(first_of<boost::asio::const_buffer>(buffers));
      error = written.error;
      return written.size;
    }
    return socket_.write_some(buffers, error);
  }

  void shutdown(boost::asio::socket_base::shutdown_type what, boost::system::error_code& error);
  void close(boost::system::error_code& error);

 private:
  struct Shaking;

  // A handler, which may not be one that can be copied.
  struct Waiting {
    virtual ~Waiting() = default;
    virtual void tell(const Transfer& transfer) = 0;
  };

  template <class Handler>
  static std::unique_ptr<Waiting> keep(Handler handler) {
    struct Kept final : Waiting {
      explicit Kept(Handler&& given) : kept(std::move(given)) {}

      void tell(const Transfer& transfer) override { kept(transfer.error, transfer.size); }

      Handler kept;
    };

    return std::make_unique<Kept>(std::move(handler));
  }

  static constexpr std::size_t parts_max = 4;
  using Parts = std::array<boost::asio::const_buffer, parts_max>;

  template <class Buffer, class Buffers>
  static std::array<Buffer, parts_max> first_of(const Buffers& buffers) {
    std::array<Buffer, parts_max> parts;
    std::size_t count = 0;
    const auto end = boost::asio::buffer_sequence_end(buffers);
    for (auto it = boost::asio::buffer_sequence_begin(buffers); it != end && count < parts_max;
         ++it) {
      if (const Buffer part = *it; part.size() > 0) {
        parts[count++] = part;
      }
    }
    return parts;
  }

  void read_secured(std::span<char> into, std::unique_ptr<Waiting> waiting, bool has_waited);
  void write_secured(const Parts& parts, std::unique_ptr<Waiting> waiting);
  Transfer write_now(const Parts& parts);
  void tell_later(std::unique_ptr<Waiting> waiting, const Transfer& transfer);

  Plain socket_;
  std::unique_ptr<TlsSession> tls_;
  std::weak_ptr<Shaking> shaking_;
};

extern template class TlsSocket<boost::asio::any_io_executor>;
extern template class TlsSocket<boost::asio::io_context::executor_type>;

}  // namespace graftd
