#pragma once

#include "core/base/types.hpp"

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace boost::asio {
class io_context;
}

namespace graftd::http {

// The callbacks through which UnixGet delivers a response. Both must be set.
struct UnixGetHandlers {
  // Receives the response status and the next part of the decoded body, which may have any size.
  std::function<void(unsigned status, std::string_view bytes)> on_bytes;
  // Called once, as the last callback. `outcome` has an error message unless the response is
  // complete. `status` is 0 if no response header arrived.
  std::function<void(unsigned status, const std::expected<void, std::string>& outcome)> on_end;
};

// One asynchronous GET request on its own Unix socket connection, with a response of any length.
// vizor, graftd's cluster dashboard, uses it to query the Docker daemon and to follow container
// logs. Use it only on the loop's thread. Destroying it cancels the request without further
// callbacks, and a callback may destroy it.
//
// This class shares ResponseParser with Client but is asynchronous: vizor follows the log of every
// container on one event loop and must pause or cancel a stream at any time. A blocking client
// would need a thread for each container.
class UnixGet {
 public:
  // Connects to `socket_path` and requests `target`. The whole response must arrive within
  // `timeout`. If `timeout` is zero, the header must arrive within 20 seconds and the body may take
  // forever. Errors are reported through `handlers.on_end`.
  UnixGet(boost::asio::io_context& loop,
          const std::string& socket_path,
          const std::string& target,
          Duration timeout,
          UnixGetHandlers handlers);
  // Cancels the request if it is still running. No handler is called afterward, not even on_end.
  ~UnixGet();
  UnixGet(const UnixGet&) = delete;
  UnixGet& operator=(const UnixGet&) = delete;

  // Stops reading the response until resume(). A read that is already pending may still deliver up
  // to 16 KiB.
  void pause();
  // Continues reading the response after pause().
  void resume();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::http
