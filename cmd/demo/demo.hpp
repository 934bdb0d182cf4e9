#pragma once

#include "cmd/demo/nodes.hpp"
#include "cmd/demo/signals.hpp"
#include "viz/server/server.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <expected>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

// `graftd demo` runs a disposable cluster on loopback: one child process for each node, and the web
// UI in the demo's own process.
//
//   command.cpp     the flags, and the instructions for the user
//   program.hpp     the user's program and its environment
//   run_rounds.hpp  -faults, which runs that program under each fault toward clients; see rounds/
//   demo.hpp        the nodes together with the web UI
//   nodes.hpp       the child processes and their directory
//   ports.hpp       the reservation that keeps a killed node's ports for its restart
//   signals.hpp     the signals that the demo waits for
//
// The web UI runs `graftd chaos` commands, as any vizor with -allow-chaos does, but their signals
// go only to the process IDs that Nodes holds. In a shell, only `chaos restart` needs the demo, and
// reaches it through the web UI's POST /api/command. Such a request can only name a node, whose
// command line is fixed.
//
// With -addr, the web UI can listen beyond loopback, as it must in a container. Every command and
// every write then needs the token in the printed link. That includes requests from loopback,
// because some programs that forward ports connect from there.

namespace graftd::demo {

struct Options {
  std::size_t nodes = 3;
  bool slow_motion = false;
  // Where the web UI listens. Without it, Ports chooses a port on loopback.
  std::optional<HostPort> address;
  // The cluster stands in for etcd in a program's tests, so it follows etcd's access rules.
  bool has_program = false;
  std::string assets_directory;  // See viz::server::Options.
  // Likewise. It is called on the thread of the web UI.
  std::function<void(const viz::ingest::StoredEvent&)> on_event;
};

// A running demo. Create and destroy it on the main thread.
class Demo {
 public:
  // Opens all ports, but starts nothing. Throws std::runtime_error if a port is taken.
  Demo(const Options& options, Ports ports);
  ~Demo();
  Demo(const Demo&) = delete;
  Demo& operator=(const Demo&) = delete;

  // Starts the nodes and the thread of the web UI, and does not wait for an election.
  void start();

  // Stops the demo, keeps the logs of its nodes, and writes the events that the web UI holds to a
  // file beside them. Returns its path, or nullopt if it could not be written.
  std::optional<std::filesystem::path> stop_and_keep_evidence();

  // Returns the origin of the web UI and of its API, such as "http://127.0.0.1:8090".
  const std::string& url() const { return url_; }

  // Returns the link to the web UI: "http://127.0.0.1:8090/" or, if commands need a token,
  // "http://127.0.0.1:8090/#token=SECRET".
  std::string link() const;

  // Returns true if the web UI listens beyond loopback, where its commands need a token.
  bool needs_token() const { return !token_.empty(); }

  Nodes& nodes() { return nodes_; }

 private:
  void stop();
  viz::server::Options server_options(Ports ports);
  viz::server::CommandResult restart(const std::string& name);

  const Options options_;
  const std::string token_;
  Nodes nodes_;
  std::string url_;
  boost::asio::io_context loop_{1};
  viz::server::Server server_;
  std::thread server_thread_;
};

// A demo whose nodes have formed a cluster.
struct ReadyDemo {
  std::unique_ptr<Demo> demo;
  std::string leader;
};

// Starts a demo, and waits until it is ready. Returns the signal if one asks to stop before that.
// Throws std::runtime_error if the cluster does not form.
std::expected<ReadyDemo, int> start_demo(const Options& options, const Signals& signals);

}  // namespace graftd::demo
