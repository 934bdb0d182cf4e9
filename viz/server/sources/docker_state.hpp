#pragma once

#include "core/base/types.hpp"
#include "net/http/unix_get.hpp"
#include "viz/server/sources/docker_collector.hpp"
#include "viz/server/sources/docker_lines.hpp"
#include "viz/server/sources/time_merge.hpp"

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

// The private state of DockerCollector, shared by docker_collector.cpp and docker_logs.cpp.

namespace graftd::viz::sources {

// DockerCollector's state for one container that it has inspected, whether or not it follows the
// container's log.
struct TrackedContainer {
  std::string name;
  std::string topic;      // The NAME in the container's PREFIX.logs.NAME label; may be empty.
  bool selected = false;  // The container matches the ContainerSelector.
  bool tty = false;       // The container has a terminal, so its log is raw text, not frames.
  // True if the container's logging driver does not support reading. The error is logged once, and
  // the log is not opened again.
  bool unreadable = false;
  // The container's StartedAt value when its log was last opened. A different value means that the
  // container has restarted.
  std::string opened_started_at;
  bool at_eof = false;             // The last log stream ended normally.
  std::size_t failures = 0;        // Log streams that ended since the last new line; for backoff.
  std::int64_t not_before_us = 0;  // The earliest time at which the log may be reopened.

  DockerLogCursor resume;  // Where to resume when the log is reopened.
  std::optional<DockerLogParser> parser;
  std::unique_ptr<http::UnixGet> log_stream;  // Null while the log is not open.
  std::string error_body;                     // The body of a failed log request.
  bool logged_error = false;                  // A failed log request has already been reported.
  bool paused = false;  // Reading is paused because the log's queue in the merger is full.
};

// The implementation of DockerCollector. All members are used on the event loop's thread. A sync
// runs start_sync(), handle_container_list(), inspect_next() for each container that is new or
// needs its log reopened, and finish_sync(). In all methods `id` is a Docker container ID.
struct DockerCollector::Impl : std::enable_shared_from_this<Impl> {
  // Only initializes the members; `io` must outlive the object. Nothing is sent to the Docker
  // daemon until connect() is called.
  Impl(boost::asio::io_context& io, DockerOptions docker_options, Env source_env);

  // Cancels all timers and requests. Callbacks that are already queued do nothing afterwards.
  void stop();

  // ---- Daemon connection and container discovery (docker_collector.cpp) ----
  //
  // Negotiates the API version with the daemon, then subscribes to its events and lists the
  // containers.
  void connect();
  // Opens the daemon's stream of container events. Each event schedules start_sync(), which lists
  // the containers again.
  void watch_events();
  // Closes all requests and log streams, logs `error` unless it is a repeated failure, and
  // schedules connect() with exponential backoff.
  void on_connection_lost(const std::string& error);
  // Sends a GET request for `target` to the daemon, canceling any earlier send_request(). `done`
  // receives the status and body. If there is no complete response, the connection counts as lost
  // instead.
  void send_request(const std::string& target,
                    std::function<void(unsigned status, std::string body)> done);
  // Returns `path` prefixed with the negotiated API version, for example "/v1.44/events".
  std::string api_target(const std::string& path) const;
  // Starts a sync, which lists the containers and opens the selected logs that are not open yet. If
  // a sync is already running, arranges for another one to follow.
  void start_sync();
  // Parses the daemon's container list, and starts inspecting the containers that are new or whose
  // log must be reopened.
  void handle_container_list(const std::string& response);
  // Stops tracking the containers that are not in `listed`, except those whose log is still open.
  void evict_missing_containers(const std::vector<ListedContainer>& listed);
  // Requests the details of the next container in to_inspect, or calls finish_sync() if none is
  // left.
  void inspect_next();
  // Stores the `details` that the daemon reported for container `id`. Queues the container in
  // `to_open`, so that its log is opened, if it matches the selector, may have unread output, and
  // its retry delay has passed.
  void handle_inspection(const std::string& id, const InspectedContainer& details);
  // Completes a pass over the daemon's container list: opens the logs of the containers queued in
  // `to_open`, up to options.containers_max open logs, and schedules the next listing.
  void finish_sync();
  // Schedules start_sync(), which lists the containers and opens their logs, after `delay`. Does
  // nothing if the daemon is disconnected or an earlier call is scheduled.
  void schedule_sync(Duration delay);

  // ---- Reading logs and delivering lines (docker_logs.cpp) ----
  //
  // Starts streaming the container's log from the position where the previous stream ended.
  void open_log(const std::string& id);
  // Parses bytes of the container's log response, whose HTTP status is `status`, and queues the
  // lines. Pauses the stream if its queue is full.
  void on_log_data(const std::string& id, unsigned status, std::string_view bytes);
  // Handles the end of the log stream of container `id` and, unless the container is gone,
  // schedules reopening it. `status` is the HTTP status, or 0 if none was received. `is_complete`
  // is true if the whole response has arrived.
  void on_log_end(const std::string& id, unsigned status, bool is_complete);
  // Schedules the reopening of the container's log after the log ended or failed: immediately the
  // first time, then with exponential backoff.
  void schedule_log_retry(TrackedContainer& container);
  // Converts the log lines of container `id` to JSON documents and queues them in `merger`, which
  // interleaves all logs by timestamp. Skips empty lines and those already read before a reopen.
  void enqueue_lines(const std::string& id, const std::vector<DockerLine>& lines);
  // Reports that the container's log cannot be read. Writes a warning to vizor's own log, and
  // inserts `message` among the container's collected lines, as if the container had printed it.
  void report_log_error(const std::string& id,
                        const TrackedContainer& container,
                        const std::string& message);
  // Queues the container's last lines that lack a newline. Call it when the container has exited or
  // been removed.
  void flush_partial_lines(const std::string& id);
  // Passes the next batch of log lines to env.deliver, unless a batch is still being ingested.
  // Retries later if the ingest queue is full or `merger` is waiting for older lines of another
  // log.
  void deliver_next();
  // Schedules deliver_next(), which passes queued log lines on for ingestion, after a short delay.
  // Does nothing if it is already scheduled.
  void schedule_delivery();
  // Removes up to about 256 KiB of queued log lines from `merger`, oldest first, and returns them
  // as one JSON document per line. Returns an empty string if none is ready.
  std::string next_batch();
  // Resumes reading the container logs that were paused because too many of their lines were queued
  // in `merger`, if their queues now have room.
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
  std::size_t failures = 0;  // Connection failures since the last complete sync.
  bool logged_failure = false;
  bool logged_connected = false;
  bool logged_limit = false;

  bool syncing = false;
  bool resync_needed = false;
  std::deque<std::string> to_inspect;  // Container IDs.
  std::vector<std::string> to_open;    // Container IDs.

  std::map<std::string, TrackedContainer> containers;  // By container ID.
  TimeMerger merger;
  std::string batch;        // Documents that env.deliver rejected, kept for the retry.
  bool delivering = false;  // A batch is being ingested.
  bool delivery_scheduled = false;
};

}  // namespace graftd::viz::sources
