#pragma once

#include "core/types.hpp"
#include "viz/sources/docker_responses.hpp"
#include "viz/sources/source.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

namespace boost::asio {
class io_context;
}

namespace graftd::viz::sources {

struct DockerOptions {
  std::string socket_path;  // path of the engine's Unix socket
  ContainerSelector selector;
  // Containers followed at once; the next ones are named on stderr and left out.
  std::size_t containers_max = 64;
  // Besides what the events of the engine tell.
  Duration sync_interval = std::chrono::seconds(30);
};

// Follows the containers of a Docker engine (or of one that speaks its API, as Podman) and hands on
// what they write, each line once, whatever restarts meanwhile: container, engine or network. It
// only asks, and changes nothing there.
//
// One round lists the containers and opens the logs that are missing. Rounds follow events of the
// engine, and come every half a minute all the same, because the engine drops events under load.
class DockerCollector : public Source {
 public:
  DockerCollector(boost::asio::io_context& loop, DockerOptions options, Env env);
  ~DockerCollector() override;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::viz::sources
