#pragma once

#include "net/http/message.hpp"
#include "viz/sources/source.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace boost::asio {
class io_context;
}

namespace graftd::viz::server {

// The interface to the simulated in-process cluster that `graftd vizor lessons` uses to teach Raft.
// If the server has one, commands from the web UI go to it instead of to real nodes. It delivers
// its events through sources::Env, like any other source, and runs on the event loop's thread.
class LessonCluster : public sources::Source {
 public:
  // A callback that sends the HTTP response to a command from the web UI.
  using Responder = std::function<void(http::Response)>;

  // Returns the JSON body of the response to GET /api/lessons, which describes the available
  // lessons (docs/guides/raft-lessons.md).
  virtual std::string lessons_json() const = 0;
  // Executes the command in `body`, the JSON body of a POST to /api/command, on the simulated
  // cluster. Calls `respond` exactly once, either before returning or later when the outcome is
  // known.
  virtual void handle_command(std::string_view body, const Responder& respond) = 0;
  // Serves `request`, a read of the HTTP API, from a simulated node. Calls `respond` exactly once.
  virtual void read_store(http::Request request, const Responder& respond) = 0;
};

// Creates the simulated cluster for the Raft lessons, which runs on `loop` and delivers its events
// through `env`. Server::listen() calls it once.
using LessonClusterFactory =
    std::function<std::unique_ptr<LessonCluster>(boost::asio::io_context& loop, sources::Env env)>;

}  // namespace graftd::viz::server
