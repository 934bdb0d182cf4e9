#pragma once

#include "core/host_port.hpp"
#include "core/types.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "net/http/socket.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::bench {

// A server to load: where it is, and how it is called in a Host header.
struct Target {
  boost::asio::ip::tcp::endpoint address;
  std::string host_header;
  std::string server_name{};  // without the port, as its certificate has it
};

// Throws std::runtime_error when a name cannot be resolved.
std::vector<Target> resolve_targets(const std::vector<HostPort>& endpoints);

// One keep-alive connection with one request under way at a time. It connects when there is
// something to send; after a failure it goes to the next target. Not to be moved while it works.
//
// The load generator does not use the blocking HttpConnection, which would need a thread for each
// connection and calls poll(2) at least twice for each request. That CPU time would be
// taken from the server under test. This class has no HTTP code of its own: Beast reads the
// response.
class Connection {
 public:
  // Why there is no answer, as a class of errors: "refused", "timed out", "broken"; empty when
  // there is one.
  using CompletionHandler = std::function<void(std::string_view failure)>;

  Connection(boost::asio::io_context& loop,
             const std::vector<Target>& targets,
             std::size_t first_target,
             Duration timeout,
             CompletionHandler on_complete);

  const std::string& host() const { return targets_[target_index_].host_header; }

  // What `send` sends; to be written between two requests.
  std::string& request() { return request_; }

  void send();

  // Ends what has taken longer than the timeout. One look at all connections now and then costs
  // less than a timer for each request.
  void check_deadline(std::chrono::steady_clock::time_point now);

  unsigned status() const { return parser_->get().result_int(); }

  bool is_from_node() const {
    return parser_->get().find(http::served_by_header) != parser_->get().end();
  }

  const std::string& body() const { return parser_->get().body(); }

 private:
  void connect();
  void handshake();
  void write();
  void read();
  void on_response();
  void fail(const boost::system::error_code& ec, std::string_view error_class);

  const std::vector<Target>& targets_;
  std::size_t target_index_;
  Duration timeout_;
  CompletionHandler on_complete_;
  std::shared_ptr<tls::Certificates> certificates_;
  http::Socket socket_;
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::time_point::max();
  bool connected_ = false;
  bool timed_out_ = false;  // closed by check_deadline()
  std::string request_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::string_body>> parser_;
};

}  // namespace graftd::bench
