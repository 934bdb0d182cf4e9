#include "net/http/websocket.hpp"

#include "net/http/server_state.hpp"
#include "net/http/socket.hpp"

#include <boost/asio/post.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/websocket/stream.hpp>

#include <deque>
#include <utility>

namespace graftd::tls {

// Closes the socket of a WebSocket. Beast finds this function by argument-dependent lookup. Both
// ends have exchanged close frames by then, so no TLS close_notify is needed.
template <class Handler>
void async_teardown(boost::beast::role_type role, http::Socket& socket, Handler&& handler) {
  boost::beast::websocket::async_teardown(
      role, socket.next_layer(), std::forward<Handler>(handler));
}

}  // namespace graftd::tls

namespace graftd::http {

namespace {

namespace beast = boost::beast;
namespace websocket = boost::beast::websocket;

// Large messages are fragmented so that a ping can pass between two frames. A browser wakes the
// page for every frame, and Beast's default of 4 KiB would split a typical message into ten.
constexpr std::size_t frame_bytes_max = 64 << 10;

using UpgradeRequest = beast::http::request<beast::http::empty_body>;

UpgradeRequest to_beast(const Request& request) {
  UpgradeRequest upgrade;
  upgrade.method(beast::http::verb::get);
  upgrade.target(request.target);
  upgrade.version(11);
  for (const auto& [name, value] : request.headers) {
    upgrade.insert(name, value);
  }
  return upgrade;
}

}  // namespace

struct WebSocket::Session : std::enable_shared_from_this<Session> {
  struct Outgoing {
    std::string text;
    std::function<void(bool)> done;
  };

  Session(std::shared_ptr<Server::State> server,
          std::unique_ptr<ConnectionSlot> connection_slot,
          Socket socket,
          const Request& request)
      : state(std::move(server)),
        slot(std::move(connection_slot)),
        opening_request(request),
        upgrade(to_beast(request)),
        stream(std::move(socket)),
        buffer(state->options.websocket.message_bytes_max),
        memory(request.account->charge(net::MemoryUse::lasting, fixed_bytes())) {}

  // Returns the most memory that the connection holds apart from its queued messages: the frame
  // buffer, one incoming message, and two copies of the opening request.
  std::size_t fixed_bytes() const {
    return sizeof(Session) + frame_bytes_max + state->options.websocket.message_bytes_max +
           2 * state->options.header_bytes_max;
  }

  void accept(std::function<void(std::unique_ptr<WebSocket>)> handler);
  void read();
  void on_read(beast::error_code ec);
  bool send(std::string text, std::function<void(bool)> done);
  void write();
  void on_write(beast::error_code ec);
  void close(websocket::close_code code);
  // Closes the socket immediately, then fails the queued messages and calls on_close from the loop.
  void terminate();

  std::shared_ptr<Server::State> state;
  std::unique_ptr<ConnectionSlot> slot;
  Request opening_request;
  UpgradeRequest upgrade;
  websocket::stream<Socket, false> stream;
  beast::flat_buffer buffer;
  net::Charge memory;  // fixed_bytes() plus `buffered`.

  std::deque<Outgoing> outgoing;  // The front message is being written.
  std::size_t buffered = 0;
  bool accepted = false;
  bool reading = false;
  bool closing = false;
  bool terminated = false;
  std::function<void(std::string)> on_text;
  std::function<void()> on_close;
};

void WebSocket::Session::accept(std::function<void(std::unique_ptr<WebSocket>)> handler) {
  const WebSocketOptions& options = state->options.websocket;
  stream.set_option(websocket::stream_base::timeout{.handshake_timeout = std::chrono::seconds(5),
                                                    .idle_timeout = options.idle_timeout,
                                                    .keep_alive_pings = true});
  stream.read_message_max(options.message_bytes_max);
  stream.text(true);
  stream.write_buffer_bytes(frame_bytes_max);
  stream.async_accept(
      upgrade, [self = shared_from_this(), handler = std::move(handler)](beast::error_code ec) {
        if (ec || self->terminated) {
          return self->terminate();
        }
        self->accepted = true;
        handler(std::make_unique<WebSocket>(self));
      });
}

void WebSocket::Session::read() {
  if (reading || terminated) {
    return;
  }
  reading = true;
  stream.async_read(buffer, [self = shared_from_this()](beast::error_code ec, std::size_t) {
    self->on_read(ec);
  });
}

void WebSocket::Session::on_read(beast::error_code ec) {
  reading = false;
  if (ec) {
    return terminate();
  }
  if (!stream.got_text()) {
    buffer.consume(buffer.size());
    close(websocket::close_code::unknown_data);
    return read();
  }
  std::string text(static_cast<const char*>(buffer.data().data()), buffer.size());
  buffer.consume(buffer.size());
  if (const auto handler = on_text; handler && !closing) {
    handler(std::move(text));
  }
  read();
}

bool WebSocket::Session::send(std::string text, std::function<void(bool)> done) {
  const bool full =
      buffered > 0 && buffered + text.size() > state->options.websocket.buffered_bytes_max;
  if (terminated || closing || full) {
    return false;
  }
  buffered += text.size();
  memory.resize(fixed_bytes() + buffered);
  outgoing.push_back({.text = std::move(text), .done = std::move(done)});
  if (outgoing.size() == 1) {
    write();
  }
  return true;
}

void WebSocket::Session::write() {
  stream.async_write(
      boost::asio::buffer(outgoing.front().text),
      [self = shared_from_this()](beast::error_code ec, std::size_t) { self->on_write(ec); });
}

void WebSocket::Session::on_write(beast::error_code ec) {
  if (ec) {
    return terminate();
  }
  const Outgoing written = std::move(outgoing.front());
  outgoing.pop_front();
  buffered -= written.text.size();
  memory.resize(fixed_bytes() + buffered);
  if (!outgoing.empty()) {
    write();
  }
  if (written.done) {
    written.done(true);
  }
}

void WebSocket::Session::close(websocket::close_code code) {
  if (terminated || closing) {
    return;
  }
  if (!accepted) {
    // A close frame cannot be sent before the handshake has completed.
    return terminate();
  }
  closing = true;
  stream.async_close(code, [self = shared_from_this()](beast::error_code) { self->terminate(); });
}

void WebSocket::Session::terminate() {
  if (terminated) {
    return;
  }
  terminated = true;
  beast::error_code ignored;
  beast::get_lowest_layer(stream).close(ignored);
  slot.reset();
  state->websocket_sessions.erase(weak_from_this());
  boost::asio::post(state->loop, [self = shared_from_this()] {
    for (const Outgoing& message : std::exchange(self->outgoing, {})) {
      if (message.done) {
        message.done(false);
      }
    }
    self->memory.reset();
    const auto handler = std::exchange(self->on_close, nullptr);
    if (handler) {
      handler();
    }
    self->on_text = nullptr;
  });
}

void accept_websocket(const std::shared_ptr<Server::State>& state,
                      std::unique_ptr<ConnectionSlot> slot,
                      Socket socket,
                      const Request& request,
                      std::function<void(std::unique_ptr<WebSocket>)> handler) {
  const auto session =
      std::make_shared<WebSocket::Session>(state, std::move(slot), std::move(socket), request);
  state->websocket_sessions.insert(session);
  request.account->on_evicted(
      [&loop = state->loop, weak = std::weak_ptr(session)](net::Resource /*scarce*/) {
        boost::asio::post(loop, [weak] { abort_websocket(weak); });
      });
  session->accept(std::move(handler));
}

void close_websocket(const std::weak_ptr<WebSocket::Session>& session) {
  if (const auto live = session.lock()) {
    live->close(websocket::close_code::going_away);
  }
}

void abort_websocket(const std::weak_ptr<WebSocket::Session>& session) {
  if (const auto live = session.lock()) {
    live->terminate();
  }
}

WebSocket::WebSocket(std::shared_ptr<Session> session) : session_(std::move(session)) {}

WebSocket::~WebSocket() {
  session_->on_text = nullptr;
  session_->on_close = nullptr;
  for (Session::Outgoing& message : session_->outgoing) {
    message.done = nullptr;
  }
  session_->close(websocket::close_code::going_away);
}

void WebSocket::on_text(std::function<void(std::string)> handler) {
  session_->on_text = std::move(handler);
  session_->read();
}

void WebSocket::on_close(std::function<void()> handler) { session_->on_close = std::move(handler); }

bool WebSocket::send_text(std::string text, std::function<void(bool)> done) {
  return session_->send(std::move(text), std::move(done));
}

std::size_t WebSocket::buffered() const { return session_->buffered; }

void WebSocket::close() { session_->close(websocket::close_code::going_away); }

const std::string& WebSocket::remote() const { return session_->opening_request.remote; }

const Request& WebSocket::request() const { return session_->opening_request; }

}  // namespace graftd::http
