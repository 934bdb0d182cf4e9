#pragma once

#include "net/http/message.hpp"
#include "net/http/server.hpp"
#include "net/http/websocket.hpp"
#include "net/metrics/process.hpp"
#include "net/worker.hpp"
#include "viz/eventlog/event_log.hpp"
#include "viz/server/assets.hpp"
#include "viz/server/authenticator.hpp"
#include "viz/server/explain.hpp"
#include "viz/server/ingest_worker.hpp"
#include "viz/server/lesson_cluster.hpp"
#include "viz/server/server.hpp"
#include "viz/server/subscriber.hpp"
#include "viz/server/timeline_delta.hpp"
#include "viz/server/ui_commands.hpp"
#include "viz/sources/source.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace graftd::viz::server {

// Microseconds since 1970 that never go back, whatever happens to the clock on the wall.
class MonotonicClock {
 public:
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

// A page that is connected.
struct UiClient {
  std::unique_ptr<http::WebSocket> socket;
  Subscriber subscriber;
  Identity identity;
  bool writing = false;
};

// All on the loop's thread, but for what the ingest worker does inside.
struct Server::Impl : std::enable_shared_from_this<Impl> {
  Impl(boost::asio::io_context& io, Options server_options);

  void start();
  // Opens the files of the record and lets what they hold come in again.
  std::unique_ptr<eventlog::EventFiles> open_store(ingest::Ingester& ingest);
  // Sockets, worker and timer end; what is still posted finds nothing to do.
  void shut_down();

  // ---- who may (login.cpp) ----
  std::optional<http::Response> authorize(const http::Request& request);
  http::Response handle_login(const http::Request& request);
  http::Response handle_logout(const http::Request& request);
  Identity authenticate_socket(const http::WebSocket& socket) const;
  void disconnect_revoked_clients();

  // ---- requests (routes.cpp) ----
  void handle_request(http::Request request, http::Responder respond);
  http::Response handle_status() const;
  http::Response handle_checks() const;
  http::Response handle_timeline(const http::Request& request) const;
  http::Response handle_events(const http::Request& request) const;
  http::Response handle_search(const http::Request& request) const;
  http::Response handle_compare() const;
  http::Response handle_lessons() const;
  http::Response handle_histogram(const http::Request& request) const;
  http::Response handle_metrics() const;
  void handle_command(const http::Request& request, const http::Responder& respond);
  void handle_explain(http::Request request, const http::Responder& respond);
  void handle_ingest(http::Request request, const http::Responder& respond);

  bool accepts_commands() const { return command_worker != nullptr || lesson_cluster != nullptr; }

  // The time at which the record is looked at.
  std::int64_t display_time_us() const {
    return is_replay ? event_log.last_arrival_us() : clock.now_us();
  }

  // ---- the other ways in ----
  void open_sources();
  // Documents, one a line; false when the queue is full.
  bool deliver(std::string documents, std::function<void()> done);

  // ---- the record and the pages ----
  void on_events(std::vector<ingest::StoredEvent> events);
  void tick();
  void schedule_tick(Duration delay);
  void tick_soon();
  void refresh_ui_state(std::int64_t now_us);
  void accept_client(std::unique_ptr<http::WebSocket> socket);
  void on_client_message(std::uint64_t id, const std::string& text);
  void send_next_message(std::uint64_t id);
  void send(std::uint64_t id, std::string message);

  boost::asio::io_context& loop;
  Options options;
  MonotonicClock clock;
  std::int64_t started_us;
  std::string instance_id;  // names this record: pages notice that vizor was started anew
  Assets assets;
  eventlog::EventLog event_log;
  std::optional<Authenticator> authenticator;  // nothing: everybody may do everything
  std::unique_ptr<http::Server> http_server;
  std::unique_ptr<IngestWorker> ingest_worker;
  std::unique_ptr<net::Worker> explain_worker;  // null until somebody drops logs
  std::unique_ptr<net::Worker> command_worker;  // null: pages may not command nodes
  std::vector<std::unique_ptr<sources::Source>> sources;
  LessonCluster* lesson_cluster = nullptr;  // one of the sources; null: there are no lessons
  std::uint16_t beats_port = 0;
  boost::asio::steady_timer timer;
  bool timer_is_slow = false;
  bool stopped = false;
  bool is_replay = false;
  std::map<std::uint64_t, UiClient> ui_clients;
  std::uint64_t last_client_id = 0;
  std::string cached_health;
  std::uint64_t health_event_count = 0;  // the record's end that it was made for
  std::int64_t health_updated_us = 0;
  std::string cached_checks;  // the verdicts of the checker as pages get them
  std::int64_t checks_updated_us = 0;
  TimelineDelta timeline_delta;
  std::int64_t timeline_updated_us = 0;
  metrics::ProcessMetrics process_metrics;
};

}  // namespace graftd::viz::server
