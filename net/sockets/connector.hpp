#pragma once

#include "core/base/types.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/system/error_code.hpp>

#include <chrono>
#include <expected>
#include <functional>
#include <memory>
#include <netdb.h>

namespace graftd::net {

// Opens a TCP connection to whichever address of a name accepts it first, as in Happy Eyeballs (RFC
// 8305 §5). The attempts start one after another, and an earlier one keeps running beside the later
// ones. An address whose packets a firewall drops therefore costs little time, and a slow link
// still gets all of it. Use the object only on the loop's thread.
class Connector {
 public:
  // The connected socket, or an error as give_up() returns it.
  using Result = std::expected<boost::asio::ip::tcp::socket, boost::system::error_code>;
  using Callback = std::function<void(Result)>;

  // `loop` must outlive this object.
  explicit Connector(boost::asio::io_context& loop) : loop_(loop) {}

  ~Connector() { cancel(); }

  Connector(const Connector&) = delete;
  Connector& operator=(const Connector&) = delete;

  // Connects to one of `addresses`, a getaddrinfo(3) list that is not empty, and calls `callback`
  // on the loop. Every address gets its turn before `deadline`, at which the caller should call
  // give_up(). Cancels an earlier request.
  void connect(const addrinfo* addresses,
               std::chrono::steady_clock::time_point deadline,
               Callback callback);

  // Returns true from connect() until the callback or a cancellation.
  bool is_connecting() const { return race_ != nullptr; }

  // Like cancel(), but returns an error. That is `connection_refused` if any address has refused,
  // which shows that the machine runs. Otherwise it is the error of the last address, or
  // `timed_out` if that address has not answered. Requires: is_connecting().
  boost::system::error_code give_up();

  // Closes all attempts. The callback is not called.
  void cancel();

 private:
  struct Race;

  void start_attempt();
  void on_attempt_ended(std::size_t attempt, const boost::system::error_code& error);

  boost::asio::io_context& loop_;
  std::shared_ptr<Race> race_;  // Handlers hold it weakly, and do nothing once it is gone.
};

}  // namespace graftd::net
