#pragma once

#include "net/http/server.hpp"
#include "test/net/loop_thread.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

// Shared fixtures for tests that need a real HTTP server or a raw TCP client.

namespace graftd::test {

// Returns a 200 response whose body is "METHOD path?query body".
http::Response echo(const http::Request& request);

// Returns server options whose budget has the limit `amount` for `resource`, and otherwise the
// defaults.
http::ServerOptions options_with_limit(net::Resource resource, std::size_t amount);

// An HTTP server on a free loopback port, with its event loop on a separate thread.
class ServerThread {
 public:
  // Starts the server. If `handler` is empty, the server responds with echo().
  explicit ServerThread(http::ServerOptions options = {}, http::Handler handler = {});
  ~ServerThread();
  ServerThread(const ServerThread&) = delete;
  ServerThread& operator=(const ServerThread&) = delete;

  std::uint16_t port() const { return port_; }

  http::Server& server() { return *server_; }

  // Runs `task` on the server's loop thread and waits for completion.
  void run_on_loop(const std::function<void()>& task) { thread_.run_on_loop(task); }

  // Polls on the server's loop thread until `condition` returns true. Returns false if that takes
  // more than 5 seconds.
  bool eventually(const std::function<bool()>& condition);

 private:
  LoopThread thread_;
  std::optional<http::Server> server_;
  std::uint16_t port_ = 0;
};

// A blocking TCP client that sends arbitrary bytes, including invalid HTTP. Each read from and
// write to the socket times out after 5 seconds.
class RawClient {
 public:
  // Connects to `port` on loopback, or throws std::runtime_error. A positive `receive_buffer_bytes`
  // sets SO_RCVBUF, which lets a test simulate a slow reader.
  explicit RawClient(std::uint16_t port, int receive_buffer_bytes = 0);
  ~RawClient();
  RawClient(RawClient&& other) noexcept;
  RawClient& operator=(RawClient&&) = delete;

  // Sends all of `bytes`. Returns false if a write fails or times out.
  bool send(std::string_view bytes);
  // Shuts down the sending side of the connection. Reading remains possible.
  void finish_sending();
  // Reads one response: its headers and, unless `headers_only` is true, Content-Length bytes of
  // body. If the connection closes or times out first, returns the bytes received so far.
  std::string read_response(bool headers_only = false);
  // Reads `size` bytes, or fewer if the connection closes or times out first.
  std::string receive(std::size_t size);
  // Returns the available bytes, after waiting for at least one. Returns an empty string if the
  // connection closes or times out first.
  std::string receive_some();
  // Waits for the server to close the connection and returns true if no unread bytes remain.
  // Returns false on a timeout, a reset, or unread data, of which it may discard one byte.
  bool at_eof();
  void close();

 private:
  // Appends the result of one recv() to pending_. Returns false on EOF, an error or a timeout.
  bool fill();

  int socket_ = -1;
  std::string pending_;  // Bytes received but not yet returned to the caller.
};

// Returns the status code of a raw response, or 0 if the text does not begin with "HTTP/1.1 ".
unsigned status_of(std::string_view response);
// Returns the bytes after the headers of a raw response; empty if the headers are incomplete.
std::string body_of(std::string_view response);
bool contains(std::string_view text, std::string_view substring);

}  // namespace graftd::test
