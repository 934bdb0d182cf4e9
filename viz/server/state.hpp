#pragma once

#include "net/http/message.hpp"
#include "net/http/server.hpp"
#include "net/http/websocket.hpp"
#include "net/loop/worker.hpp"
#include "net/metrics/process.hpp"
#include "viz/server/assets.hpp"
#include "viz/server/authenticator.hpp"
#include "viz/server/eventlog/event_log.hpp"
#include "viz/server/ingest_worker.hpp"
#include "viz/server/server.hpp"
#include "viz/server/sources/pull_collector.hpp"
#include "viz/server/sources/source.hpp"
#include "viz/server/store_proxy.hpp"
#include "viz/server/subscriber.hpp"
#include "viz/server/timeline_delta.hpp"
#include "viz/server/ui_commands.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

// The private state of Server, shared by server.cpp, routes.cpp and login.cpp.

namespace graftd::viz::server {

// A clock that reports Unix time but never goes backward. It reads the system clock once, at
// construction, and advances with the steady clock, so later adjustments of the system clock have
// no effect. Thread-safe.
class MonotonicClock {
 public:
  // Returns the current time in microseconds since the Unix epoch. The result never decreases.
  std::int64_t now_us() const {
    const auto elapsed = std::chrono::steady_clock::now() - start_;
    return start_us_ + std::chrono::duration_cast<std::chrono::microseconds>(elapsed).count();
  }

 private:
  std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
  std::int64_t start_us_ = std::chrono::duration_cast<std::chrono::microseconds>(
                               std::chrono::system_clock::now().time_since_epoch())
                               .count();
};

// The server's state for one browser tab that is connected to the /ws WebSocket.
struct UiClient {
  std::unique_ptr<http::WebSocket> socket;
  Subscriber subscriber;
  Identity identity;     // As authenticated when the client connected.
  bool writing = false;  // A message is being sent; the next one waits for it.
};

// The threads for one kind of request that blocks.
struct BlockingPool {
  std::size_t thread_count = 0;
  std::unique_ptr<boost::asio::thread_pool> threads{};  // Null until the first request.
  std::size_t requests = 0;                             // Queued or running.
};

// The state and request handlers of Server. All methods run on the event loop's thread; the worker
// threads post their results to it. Must be owned by a shared_ptr.
struct Server::Impl : std::enable_shared_from_this<Impl> {
  // Only initializes the members. Call start() once a shared_ptr owns the object.
  Impl(boost::asio::io_context& io, Options server_options);

  // Completes construction: creates the workers, loads stored events and starts the tick timer. It
  // is separate from the constructor because it needs weak_from_this().
  void start();
  // Creates the authenticator and the HTTP server.
  void create_http_server();
  // Opens the on-disk event store, loads its documents through `ingest` into event_log, and returns
  // the store. Requires: options.store is set. Throws std::runtime_error if the directory cannot be
  // used.
  std::unique_ptr<eventlog::EventFiles> open_store(ingest::Ingester& ingest);
  // Stops the timer, the sources and the workers, and closes all connections. Tasks that are still
  // queued on the event loop do nothing afterwards.
  void shut_down();

  // ---- Authentication (login.cpp) ----
  //
  // Succeeds if the sender has the permission that the request's route requires, or authentication
  // is disabled. Otherwise fails with the response to send: the login form for "/", and a 401 or
  // 403 error for other paths.
  std::expected<void, http::Response> admit(const http::Request& request);
  // Handles POST /login. If the submitted token is valid, sets a session cookie and redirects to
  // the web UI; otherwise returns the login form with status 401.
  http::Response handle_login(const http::Request& request);
  // Handles POST /logout: ends the client's login session, deletes its cookie and returns 204.
  http::Response handle_logout(const http::Request& request);
  // Returns the identity that the credentials in the socket's upgrade request grant at present. If
  // authentication is disabled, returns an unnamed identity with Permission::command.
  Identity authenticate_socket(const http::WebSocket& socket) const;
  // Disconnects the web UI clients whose identity or permission has changed since they connected,
  // for example because their token was revoked or their session expired.
  void disconnect_revoked_clients();

  // ---- HTTP handlers (routes.cpp) ----
  //
  // Authorizes `request` and dispatches it to its route's handler. Responds with 405 if the route
  // does not support the method.
  void handle_request(http::Request request, const http::Responder& respond);
  // Handles GET /api/status: returns the cluster state and vizor's own statistics, such as its
  // uptime, journal size and queue lengths.
  http::Response handle_status() const;
  // Handles GET /api/checks: returns the safety checker's overall verdict and its result for each
  // Raft property.
  http::Response handle_checks() const;
  // Handles GET /api/story: returns the incident timeline, limited to the newest `n` incidents if
  // that query parameter is given.
  http::Response handle_timeline(const http::Request& request) const;
  // Handles GET /api/events: returns a JSON array of up to `n` journal events (default 1,000),
  // starting at event number `from` or at the oldest one still available.
  http::Response handle_events(const http::Request& request) const;
  // Handles GET /api/keyframes: returns the cluster states that the journal has saved among the
  // events of a full page of /api/events, each with the number of the event that follows it.
  http::Response handle_keyframes(const http::Request& request) const;
  // Handles GET /api/search: returns the journal positions of up to `n` events that contain the
  // text `q`, and the position at which to continue. Searches forward from `from`, or backward if
  // `before` is given; `type` restricts a backward search to one event type. All of these names are
  // query parameters.
  http::Response handle_search(const http::Request& request) const;
  // Handles GET /api/stats: returns the recent `node.stat` events from event number `from` on.
  http::Response handle_stats(const http::Request& request) const;
  // Handles POST /api/store; see store_proxy.hpp.
  void handle_store(const http::Request& request, const http::Responder& respond);
  // Handles GET /api/members: returns the members' recent metrics for the home view's table.
  http::Response handle_members() const;
  // Handles POST /api/lessons/replay, whose body is a script; see lessons.hpp.
  void handle_replay(http::Request request, const http::Responder& respond);
  // Handles GET /api/histogram: returns event counts by type for the newest `bins` intervals of
  // `width_ms` each, or for the whole journal if the query has the parameter `all`.
  http::Response handle_histogram(const http::Request& request) const;
  // Handles GET /metrics: returns vizor's own metrics in the Prometheus text format.
  http::Response handle_metrics() const;
  // Handles POST /api/command, a fault injection from the web UI, and responds with the
  // outcome. It is validated and run on a worker thread. Responds with 403 if commands are
  // disabled.
  void handle_command(const http::Request& request, const http::Responder& respond);
  // Handles POST /log and POST /ingest: queues the body for the ingest worker and, once it is
  // parsed, responds with the numbers of accepted, duplicate and malformed documents. Responds with
  // 429 if the queue is full.
  void handle_ingest(http::Request request, const http::Responder& respond);

  // Runs `work` on a thread of `pool`, and responds with its result. Responds with 429 if the pool
  // has too many requests.
  void respond_from(BlockingPool& pool,
                    std::function<http::Response()> work,
                    const http::Responder& respond);

  // Returns true if the web UI may inject faults (POST /api/command).
  bool accepts_commands() const { return command_worker != nullptr; }

  // Returns true if `request` has Options::startup_token.
  bool has_startup_token(const http::Request& request) const;

  // Returns the time at which the cluster state is evaluated for display: the current time, or the
  // time of the last event if a recording is being shown.
  std::int64_t display_time_us() const {
    return is_replay ? event_log.last_arrival_us() : clock.now_us();
  }

  // ---- Sources (server.cpp) ----
  //
  // Creates the sources that the options enable: Docker and the members.
  // Throws std::runtime_error if one cannot be started.
  void open_sources();
  sources::Env source_env();
  void start_pulling();
  // Polls Options::default_node in the background, and attaches to it when it responds.
  void look_for_default_node();
  // Implements sources::Env::deliver. Queues `documents` (JSON, one per line) for the ingest worker
  // and calls `done` when their events have been added to the event log. Returns false, without
  // calling `done`, if the queue is full.
  bool deliver(std::string documents, std::function<void()> done);

  // ---- Event log and web UI clients (server.cpp) ----
  //
  // Adds parsed events to the event log and makes sure that tick() runs soon to order them and send
  // them to the web UI clients.
  void on_events(std::vector<ingest::StoredEvent> events);
  // Does the periodic work: reloads the access tokens, moves the events whose order is settled into
  // the journal, sends each web UI client its next message, and schedules the next tick.
  void tick();
  // Schedules tick() after `delay`, replacing the tick that is currently scheduled.
  void schedule_tick(Duration delay);
  // Brings the next periodic tick(), which updates the web UI clients, forward to 8 ms from now.
  // Has an effect only while the timer is set to the idle interval of 250 ms.
  void tick_soon();
  // Recomputes the incident timeline, the cluster state JSON and the safety check results, each
  // only if its cached copy is out of date. All web UI clients share these copies.
  void refresh_ui_state(std::int64_t now_us);
  // Registers a new WebSocket as a web UI client. Closes it instead if it lacks the view permission
  // or the client limit has been reached.
  void accept_client(std::unique_ptr<http::WebSocket> socket);
  // Handles a text message from the web UI client `id`. Answers the client's opening "hello" with a
  // "welcome" (see Subscriber). Ignores other messages, and any that arrive during a send.
  void on_client_message(std::uint64_t id, const std::string& text);
  // Sends the web UI client `id` its next update, if one is due. Does nothing if the client has
  // disconnected or a send is in progress.
  void send_next_message(std::uint64_t id);
  // Starts sending `message` to the web UI client `id`, and calls send_next_message() when it has
  // been written. Requires: the client exists and has no send in progress.
  void send(std::uint64_t id, std::string message);

  boost::asio::io_context& loop;
  Options options;
  MonotonicClock clock;
  std::int64_t started_us;
  // A random ID of this server instance, by which web UI clients detect that vizor has restarted.
  std::string instance_id;
  Assets assets;
  eventlog::EventLog event_log;
  std::optional<Authenticator> authenticator;  // nullopt if authentication is disabled.
  std::unique_ptr<http::Server> http_server;
  std::unique_ptr<IngestWorker> ingest_worker;
  std::unique_ptr<net::Worker> command_worker;  // Null if commands to nodes are disabled.
  sources::ClusterAccess cluster;
  StoreProxy store_proxy{cluster, options.archive};
  BlockingPool store_pool{.thread_count = 4};
  BlockingPool replay_pool{.thread_count = 2};  // Each thread waits for one child process.
  std::vector<std::unique_ptr<sources::Source>> sources;
  sources::PullCollector* pull_collector = nullptr;  // Owned by `sources`; null without -nodes.
  std::unique_ptr<net::Worker> default_node_finder;
  std::atomic<bool> has_received_events = false;  // Also read by default_node_finder.
  boost::asio::steady_timer timer;
  bool timer_is_slow = false;
  bool stopped = false;
  bool is_replay = false;  // A recording is being shown.
  std::map<std::uint64_t, UiClient> ui_clients;
  std::uint64_t last_client_id = 0;
  std::string cached_health;             // The cluster state as JSON.
  std::uint64_t health_event_count = 0;  // Journal::next() when cached_health was built.
  std::int64_t health_updated_us = 0;
  std::string cached_checks;  // The "checks" WebSocket message.
  std::int64_t checks_updated_us = 0;
  TimelineDelta timeline_delta;
  std::int64_t timeline_updated_us = 0;
  metrics::ProcessMetrics process_metrics;
};

}  // namespace graftd::viz::server
