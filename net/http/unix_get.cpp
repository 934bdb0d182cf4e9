#include "net/http/unix_get.hpp"

#include "net/http/request_serializer.hpp"
#include "net/http/response_parser.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include <array>
#include <chrono>
#include <sys/un.h>
#include <utility>

namespace graftd::http {

namespace {

using boost::system::error_code;
using Local = boost::asio::local::stream_protocol;

// Time allowed for the response header of a request that has no overall timeout.
constexpr Duration header_timeout = std::chrono::seconds(20);

}  // namespace

struct UnixGet::Impl : std::enable_shared_from_this<Impl> {
  Impl(boost::asio::io_context& loop, Duration limit, UnixGetHandlers callbacks)
      : socket(loop),
        timer(loop),
        timeout(limit),
        handlers(std::move(callbacks)),
        parser({.on_body = [this](std::string_view bytes) {
          if (!ended) {
            handlers.on_bytes(parser.response().status, bytes);
          }
        }}) {}

  void start(const std::string& path, const std::string& target) {
    // Asio would throw for a path that does not fit into a socket address.
    if (path.size() >= sizeof(sockaddr_un::sun_path)) {
      return fail_later("the socket path is too long");
    }
    auto bytes = serialize_request(
        {.method = "GET", .target = target, .headers = {{"connection", "close"}}}, "docker");
    if (!bytes) {
      return fail_later(bytes.error());
    }
    request = *std::move(bytes);
    arm_timer(timeout > Duration(0) ? timeout : header_timeout);
    socket.async_connect(Local::endpoint(path), [self = shared_from_this()](const error_code& ec) {
      if (ec) {
        self->fail(ec.message());
      } else {
        self->send();
      }
    });
  }

  // No handler may run before the constructor of UnixGet has returned.
  void fail_later(const std::string& reason) {
    boost::asio::post(socket.get_executor(),
                      [self = shared_from_this(), reason] { self->fail(reason); });
  }

  void arm_timer(Duration limit) {
    timer.expires_after(limit);
    timer.async_wait([self = shared_from_this()](const error_code& ec) {
      if (!ec) {
        self->fail("no response before the timeout");
      }
    });
  }

  void send() {
    if (ended) {
      return;
    }
    boost::asio::async_write(socket,
                             boost::asio::buffer(request),
                             [self = shared_from_this()](const error_code& ec, std::size_t) {
                               self->sent = true;
                               if (ec) {
                                 self->fail(ec.message());
                               } else {
                                 self->read();
                               }
                             });
  }

  void read() {
    if (ended || paused || reading || !sent) {
      return;
    }
    reading = true;
    socket.async_read_some(boost::asio::buffer(buffer),
                           [self = shared_from_this()](const error_code& ec, std::size_t size) {
                             self->reading = false;
                             if (ec) {
                               self->on_read_error(ec);
                             } else {
                               self->on_read(size);
                             }
                           });
  }

  void on_read(std::size_t size) {
    if (ended) {
      return;
    }
    const auto self = shared_from_this();  // A callback may destroy the UnixGet.
    if (const auto parsed = parser.parse({buffer.data(), size}); !parsed) {
      return fail("the response is not valid HTTP: " + parsed.error().message());
    }
    if (parser.is_done()) {
      return finish({});
    }
    if (parser.is_header_done() && timeout == Duration(0)) {
      timer.cancel();
    }
    read();
  }

  void on_read_error(const error_code& error) {
    if (ended) {
      return;
    }
    if (error == boost::asio::error::eof && parser.feed_eof()) {
      return finish({});
    }
    fail("the connection was lost: " + error.message());
  }

  void fail(const std::string& reason) { finish(std::unexpected(reason)); }

  void finish(const std::expected<void, std::string>& outcome) {
    if (ended) {
      return;
    }
    stop();
    handlers.on_end(parser.is_header_done() ? parser.response().status : 0, outcome);
  }

  void stop() {
    ended = true;
    timer.cancel();
    error_code ignored;
    socket.close(ignored);
  }

  Local::socket socket;
  boost::asio::steady_timer timer;
  Duration timeout;
  UnixGetHandlers handlers;
  std::string request;
  ResponseParser parser;
  std::array<char, 16384> buffer{};
  bool sent = false;
  bool paused = false;
  bool reading = false;
  bool ended = false;
};

UnixGet::UnixGet(boost::asio::io_context& loop,
                 const std::string& socket_path,
                 const std::string& target,
                 Duration timeout,
                 UnixGetHandlers handlers)
    : impl_(std::make_shared<Impl>(loop, timeout, std::move(handlers))) {
  impl_->start(socket_path, target);
}

UnixGet::~UnixGet() { impl_->stop(); }

void UnixGet::pause() { impl_->paused = true; }

void UnixGet::resume() {
  impl_->paused = false;
  impl_->read();
}

}  // namespace graftd::http
