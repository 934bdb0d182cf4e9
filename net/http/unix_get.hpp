#pragma once

#include "core/types.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace boost::asio {
class io_context;
}

namespace graftd::http {

struct UnixGetHandlers {
  // Bytes of the body as they come, in pieces of any length.
  std::function<void(unsigned status, std::string_view bytes)> on_bytes;
  // Last, and once. `why` is empty when the whole answer is here; status 0: there was none.
  std::function<void(unsigned status, const std::string& reason)> on_end;
};

// One GET over a Unix socket, on a connection of its own, with an answer of any length: that is how
// container engines are asked and followed. On the loop's thread. Destroyed, it calls nobody; a
// handler may destroy it.
//
// This class shares ResponseParser with HttpConnection but is asynchronous: vizor follows the log
// of every container on one event loop and must pause or cancel a stream at any time. A blocking
// client would need a thread for each container.
class UnixGet {
 public:
  // The whole answer must be here within `timeout`; zero: it may take for ever, once it has begun.
  UnixGet(boost::asio::io_context& loop,
          std::string socket_path,
          std::string target,
          Duration timeout,
          UnixGetHandlers handlers);
  ~UnixGet();
  UnixGet(const UnixGet&) = delete;
  UnixGet& operator=(const UnixGet&) = delete;

  // While paused nothing more is read; at most one piece of a few KiB may still come.
  void pause();
  void resume();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::http
