#pragma once

#include "core/types.hpp"
#include "net/http/unix_get.hpp"
#include "viz/sources/docker_collector.hpp"
#include "viz/sources/docker_lines.hpp"
#include "viz/sources/time_merge.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::sources {

// A container that was seen, followed or not.
struct TrackedContainer {
  std::string name;
  std::string topic;
  bool selected = false;
  bool tty = false;
  // Its logging driver cannot be read: said once, then left alone.
  bool unreadable = false;
  // The run (its StartedAt) that the log was last opened for, and whether it came to its end.
  std::string opened_started_at;
  bool at_eof = false;
  std::size_t failures = 0;
  std::int64_t not_before_us = 0;

  DockerLogCursor resume;
  std::optional<DockerLogParser> parser;
  std::unique_ptr<http::UnixGet> log_stream;
  std::string error_body;  // the body of an answer that is no log
  bool logged_error = false;
  bool paused = false;
};

struct DockerCollector::Impl : std::enable_shared_from_this<Impl> {
  Impl(boost::asio::io_context& io, DockerOptions docker_options, Env source_env);

  void stop();

  // ---- the engine (docker_collector.cpp) ----
  void connect();
  void watch_events();
  // Everything is closed and begun again after a while.
  void on_connection_lost(const std::string& error);
  void send_request(std::string target,
                    std::function<void(unsigned status, std::string body)> done);
  std::string api_target(const std::string& path) const;
  void start_sync();
  void handle_container_list(const std::string& response);
  void evict_missing_containers(const std::vector<ListedContainer>& listed);
  void inspect_next();
  void handle_inspection(const std::string& id, const InspectedContainer& details);
  void finish_sync();
  void schedule_sync(Duration delay);

  // ---- the logs (docker_logs.cpp) ----
  void open_log(const std::string& id);
  void on_log_data(const std::string& id, unsigned status, std::string_view bytes);
  void on_log_end(const std::string& id, unsigned status, const std::string& error);
  // The log broke off or was refused: it is opened again later.
  void schedule_log_retry(TrackedContainer& container);
  void enqueue_lines(const std::string& id, const std::vector<DockerLine>& lines);
  void report_log_error(const std::string& id,
                        const TrackedContainer& container,
                        const std::string& message);
  void flush_partial_lines(const std::string& id);
  void deliver_next();
  void schedule_delivery();
  std::string next_batch();
  void resume_logs();

  boost::asio::io_context& loop;
  DockerOptions options;
  Env env;
  std::string api_version;
  bool connected = false;
  bool stopped = false;

  std::unique_ptr<http::UnixGet> event_stream;
  std::unique_ptr<http::UnixGet> request;
  std::string response_body;
  boost::asio::steady_timer reconnect_timer;
  boost::asio::steady_timer sync_timer;
  std::optional<std::int64_t> next_sync_us;
  boost::asio::steady_timer delivery_timer;
  std::size_t failures = 0;
  bool logged_failure = false;
  bool logged_connected = false;
  bool logged_limit = false;

  bool syncing = false;
  bool resync_needed = false;
  std::deque<std::string> to_inspect;
  std::vector<std::string> to_open;

  std::map<std::string, TrackedContainer> containers;
  TimeMerger merger;
  std::string batch;  // refused for want of room
  bool delivering = false;
  bool delivery_scheduled = false;
};

}  // namespace graftd::viz::sources
