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

// A small cluster inside this process, with lessons about it: pages command it instead of real
// nodes. Its events come in on the way that all sources have. `graftd vizor lessons` brings one.
class LessonCluster : public sources::Source {
 public:
  using Responder = std::function<void(http::Response)>;

  // The answer to GET /api/lessons, as JSON: docs/guides/raft-lessons.md.
  virtual std::string lessons_json() const = 0;
  // The body of a POST to /api/command. Answers once, at once or when the outcome is known.
  virtual void handle_command(std::string_view body, const Responder& respond) = 0;
};

using LessonClusterFactory =
    std::function<std::unique_ptr<LessonCluster>(boost::asio::io_context& loop, sources::Env env)>;

}  // namespace graftd::viz::server
