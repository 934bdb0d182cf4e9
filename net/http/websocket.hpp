#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

namespace graftd::http {

struct Request;

// The server side of one WebSocket connection (RFC 6455; text messages only, no compression). The
// handler registered with Server::on_websocket() receives ownership. Destroying the object closes
// the connection and cancels all callbacks. Use it only on the server's thread. Callbacks run from
// the event loop, never from inside a method of this class.
class WebSocket {
 public:
  // The implementation, which pending I/O operations keep alive. Defined in websocket.cpp.
  struct Session;

  // Wraps a connection whose handshake has completed. Only the server calls this.
  explicit WebSocket(std::shared_ptr<Session> session);
  // Starts the closing handshake with code 1001 (going away). No callback runs afterward, not even
  // the one set with on_close().
  ~WebSocket();
  WebSocket(const WebSocket&) = delete;
  WebSocket& operator=(const WebSocket&) = delete;

  // Sets the callback for incoming text messages and starts reading. Until then, TCP flow control
  // holds the client back.
  void on_text(std::function<void(std::string)> handler);
  // Sets a callback that runs once when the connection has closed, for any reason. No other
  // callback runs after it.
  void on_close(std::function<void()> handler);

  // Queues a text message. Messages are sent in order, in frames of at most 64 KiB. The optional
  // `done` receives true once the whole message is written to the socket, which is the time to
  // produce the next one, or false if the connection closed first.
  //
  // Returns false, without sending or calling `done`, if the connection is closing or closed, or if
  // the queue is not empty and would exceed WebSocketOptions::buffered_bytes_max.
  bool send_text(std::string text, std::function<void(bool)> done = {});
  // Returns the total size in bytes of the messages that send_text() has queued and that are not
  // completely written yet.
  std::size_t buffered() const;

  // Starts the closing handshake with code 1001 (going away). The on_close() callback runs when the
  // connection has closed.
  void close();

  // Returns the client's address as "ip:port".
  const std::string& remote() const;
  // Returns the HTTP upgrade request that opened this connection.
  const Request& request() const;

 private:
  std::shared_ptr<Session> session_;
};

}  // namespace graftd::http
