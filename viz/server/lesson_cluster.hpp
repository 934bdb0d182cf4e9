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

namespace graftd::viz {

// A small cluster inside this process, with lessons about it: pages command it instead of real
// nodes. Its events come in on the way that all sources have. `graftd vizor lessons` brings one.
class Classroom : public Source {
 public:
  using Respond = std::function<void(HttpResponse)>;

  // The answer to GET /api/lessons, as JSON: docs/guides/raft-lessons.md.
  virtual std::string lessons() const = 0;
  // The body of a POST to /api/command. Answers once, at once or when the outcome is known.
  virtual void command(std::string_view body, const Respond& respond) = 0;
};

using OpenClassroom =
    std::function<std::unique_ptr<Classroom>(boost::asio::io_context& loop, SourceWorld world)>;

}  // namespace graftd::viz
