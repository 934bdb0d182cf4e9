#pragma once

#include "core/base/types.hpp"
#include "net/tls/certificates.hpp"
#include "viz/log_notice.hpp"
#include "viz/raft/check/check_files.hpp"
#include "viz/server/eventlog/files.hpp"
#include "viz/server/eventlog/journal.hpp"
#include "viz/server/ingest_worker.hpp"
#include "viz/server/lessons.hpp"
#include "viz/server/sources/cluster_access.hpp"
#include "viz/server/sources/docker_collector.hpp"
#include "viz/server/ui_commands.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The vizor server collects the events and logs of a Raft cluster and serves the web UI and the
// HTTP API that display them. This module connects the other parts of viz/ to the network.
//
//   POST /log, /ingest --+
//                        +--> IngestWorker --> eventlog::EventLog --+--> Subscriber --> /ws
//   sources/ ------------+         |                                +--> GET /api/..., /metrics
//                                  +--> eventlog::EventFiles (optional)
//
// One event loop thread owns the event log and all connections, so they need no locks. Slow work
// runs on other threads, which post their results to the loop: parsing input (IngestWorker),
// requests to members, commands from the web UI, and the replays of lessons. Each has a bounded
// queue, and a request that does not fit is rejected as busy.
//
// A periodic tick moves ordered events into the journal and sends updates to the web UI clients. A
// client has at most one WebSocket message in flight and no queue, only a position in the journal,
// so a slow browser neither uses more memory nor delays the others.
//
// Events are untrusted input. Commands from the web UI are disabled by default, and are never sent
// to an address merely because an event contained it. With a token file, every route requires the
// permission listed in the routing table.
//
//   state.hpp           Server::Impl, the state shared by this module's source files
//   routes.hpp          the routing table; routes.cpp has most of the handlers
//   ingest_worker.hpp   the thread that parses input
//   subscriber.hpp      the WebSocket protocol for one web UI client
//   timeline_delta.hpp  incremental updates of the incident timeline
//   authenticator.hpp   authentication, login sessions and the audit log; see also tokens.hpp
//   ui_commands.hpp     fault injection requested from the web UI
//   store_request.hpp   the table of the requests that the web UI may send to the store
//   store_proxy.hpp     requests to the key-value store with the viewer's permissions
//   console.hpp         decoded values and reverts
//   assets.hpp          the static files of the web UI
//   lessons.hpp         the API of the Raft lessons
//
// Flag parsing is in cmd/vizor, and the browser code is in viz/ui.

namespace boost::asio {
class io_context;
}

namespace graftd::viz::server {

// The configuration of a vizor Server: its listen address, access control, limits, inputs and
// optional features.
struct Options {
  std::string host = "127.0.0.1";                   // The address on which the HTTP server listens.
  std::uint16_t port = 8090;                        // 0 selects a free port.
  std::shared_ptr<tls::Certificates> certificates;  // Null disables TLS.
  // A directory from which to serve the web UI's files, for development. If empty, the compiled-in
  // files are served.
  std::string assets_directory;
  // Additional DNS names under which browsers may reach this vizor. They are accepted by the Host
  // and Origin checks (net/http/origin_check.hpp).
  std::vector<std::string> hosts;
  // The path of the access token file (viz/server/tokens.hpp). If empty, authentication is disabled
  // and every client has all permissions.
  std::string token_file;
  eventlog::JournalLimits journal;  // Limits on the events kept in memory.
  IngestQueueLimits queue;          // Limits on the input waiting to be parsed.
  // The maximum number of web UI WebSocket connections. A further client receives an error message
  // and is disconnected.
  std::size_t ui_clients_max = 256;
  // The process's file descriptor limit. The number of HTTP connections is capped so that
  // descriptors remain for other uses.
  std::size_t open_files_max = 65536;
  // If set, the server follows the container logs of this Docker daemon.
  std::optional<sources::DockerOptions> docker;
  // If set, accepted input is stored on disk and loaded again after a restart.
  std::optional<eventlog::EventFilesOptions> store;
  // Executes the fault injection commands from the web UI. If empty, commands to real nodes are
  // disabled.
  CommandRunner run_command;
  bool is_demo = false;  // `run_command` can restart nodes, and the web UI opens on Overview.
  // The cluster whose store the web UI shows. If it has `nodes`, their events are pulled.
  sources::ClusterOptions cluster{};
  // If a node that pushes its events nowhere responds here before any event has arrived, it is used
  // as if it were in `cluster.nodes`.
  std::optional<HostPort> default_node{};
  std::string archive{};       // If not empty, the web UI shows this archive instead of a cluster.
  bool allows_writes = false;  // Whether the web UI may change the store and the leadership.
  // Not empty if vizor has credentials or an archive, or is a demo beyond loopback. It uses them,
  // or changes the demo's cluster, only for a viewer who sends this token in the header
  // X-Graftd-Startup-Token.
  std::string startup_token{};
  // Replays the scripts of the Raft lessons. If empty, the lessons do not work.
  ScenarioRunner replay_scenario{};
  bool opens_lessons = false;  // The path "/" shows the lessons instead of a cluster.
  std::optional<std::string> lesson_script{};  // If set, the lessons open this text first.
  // Optional. Sees each event when it arrives, which is in order only for the events of one node.
  std::function<void(const ingest::StoredEvent&)> on_event{};
  // Receives the server's log messages, including the audit log.
  NoticeLogger logger = [](const LogNotice&) {};
};

// The vizor server. It collects events from `POST /log`, `POST /ingest`, Docker containers and
// files into an event log, and serves the web UI at `/`, live updates at `/ws` and the API under
// `/api/`. It runs on the caller's io_context, which must be run by a single thread. Not
// thread-safe.
class Server {
 public:
  // The server's internal state, defined in state.hpp. The name is public so that route handlers
  // can use it.
  struct Impl;

  // Starts the worker threads and loads the events stored in `options.store`, if set, but does not
  // listen yet. `loop` must outlive the server. Throws std::runtime_error if the store directory
  // cannot be used.
  Server(boost::asio::io_context& loop, Options options);
  // Stops the sources and the worker threads, and closes all connections without waiting for
  // requests in progress. For a graceful shutdown, call stop() first.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Starts listening for HTTP connections and starts the configured sources (Docker and
  // members). Throws std::runtime_error, with a message for the operator, if an address cannot be
  // bound or a file cannot be opened.
  void listen();
  // Returns the port of the HTTP listener, which is useful if port 0 was requested. Call it after
  // listen().
  std::uint16_t port() const;

  // Returns the address at which this machine reaches the server, after listen().
  HostPort local_address() const;
  // Loads `recording`, and freezes the displayed time at its end. Call it before listen().
  void replay(check::Recording& recording);
  // Writes the events that are in memory to `out`, as a recording.
  void write_recording(std::ostream& out) const;

  // Stops accepting HTTP connections, lets requests in progress finish for at most `grace`, closes
  // the remaining connections, and then calls `done` on the event loop. The sources and workers run
  // until the server is destroyed.
  void stop(Duration grace, std::function<void()> done);

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::viz::server
