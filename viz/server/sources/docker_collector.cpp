#include "viz/server/sources/docker_collector.hpp"

#include "net/http/message.hpp"
#include "viz/server/sources/docker_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <expected>
#include <set>
#include <utility>

namespace graftd::viz::sources {
namespace {

constexpr Duration request_timeout = std::chrono::seconds(10);
constexpr Duration sync_delay = std::chrono::milliseconds(50);
constexpr Duration reconnect_delay_min = std::chrono::milliseconds(500);
constexpr Duration reconnect_delay_max = std::chrono::seconds(30);
// A troubleshooting hint is logged after this many consecutive failed retries, which take about two
// seconds.
constexpr std::size_t failures_before_hint = 2;
// Large enough for the container list of a daemon with thousands of containers.
constexpr std::size_t response_bytes_max = 32 << 20;

constexpr const char* events_filter =
    R"({"type":["container"],"event":["start","die","destroy","rename"]})";

}  // namespace

DockerCollector::Impl::Impl(boost::asio::io_context& io,
                            DockerOptions docker_options,
                            Env source_env)
    : loop(io),
      options(std::move(docker_options)),
      env(std::move(source_env)),
      reconnect_timer(io),
      sync_timer(io),
      delivery_timer(io) {}

void DockerCollector::Impl::stop() {
  stopped = true;
  reconnect_timer.cancel();
  sync_timer.cancel();
  delivery_timer.cancel();
  event_stream.reset();
  request.reset();
  containers.clear();
}

std::string DockerCollector::Impl::api_target(const std::string& path) const {
  return fmt::format("/v{}{}", api_version, path);
}

void DockerCollector::Impl::send_request(const std::string& target,
                                         std::function<void(unsigned, std::string)> done) {
  response_body.clear();
  request = std::make_unique<http::UnixGet>(
      loop,
      options.socket_path,
      target,
      request_timeout,
      http::UnixGetHandlers{
          .on_bytes =
              [this](unsigned, std::string_view bytes) {
                if (response_body.size() + bytes.size() <= response_bytes_max) {
                  response_body += bytes;
                }
              },
          .on_end =
              [this, done = std::move(done)](unsigned status,
                                             const std::expected<void, std::string>& outcome) {
                if (!outcome) {
                  return on_connection_lost(outcome.error());
                }
                done(status, std::move(response_body));
              }});
}

void DockerCollector::Impl::connect() {
  send_request("/version", [this](unsigned status, const std::string& response) {
    if (status != 200) {
      return on_connection_lost(parse_error_message(response));
    }
    const auto version = negotiate_version(response);
    if (!version) {
      return on_connection_lost(version.error());
    }
    api_version = to_string(*version);
    connected = true;
    watch_events();
    start_sync();
  });
}

// The event stream is opened before the containers are listed, so a change between the two requests
// may be seen twice but is never missed.
void DockerCollector::Impl::watch_events() {
  const std::string since = std::to_string(env.now_us() / 1'000'000);
  event_stream = std::make_unique<http::UnixGet>(
      loop,
      options.socket_path,
      api_target(
          fmt::format("/events?since={}&filters={}", since, http::percent_encode(events_filter))),
      Duration(0),
      http::UnixGetHandlers{
          .on_bytes = [this](unsigned, std::string_view) { schedule_sync(sync_delay); },
          .on_end =
              [this](unsigned, const std::expected<void, std::string>& outcome) {
                on_connection_lost(outcome.error_or("event stream closed"));
              }});
}

void DockerCollector::Impl::on_connection_lost(const std::string& error) {
  const auto self = shared_from_this();
  connected = false;
  syncing = false;
  resync_needed = false;
  event_stream.reset();
  request.reset();
  sync_timer.cancel();
  next_sync_us.reset();
  for (auto& [id, container] : containers) {
    if (container.log_stream) {
      container.log_stream.reset();
      container.parser.reset();
      merger.close(id);
    }
    container.paused = false;
  }
  if (!logged_failure) {
    logged_failure = true;
    env.logger(LogNotice::warning("container engine is unavailable; retrying",
                                  {{"socket_path", options.socket_path}, {"error", error}}));
  } else if (failures == failures_before_hint) {
    env.logger(
        LogNotice::warning("container engine is still unavailable",
                           {{"socket_path", options.socket_path},
                            {"error", error},
                            {"hint",
                             "if the engine has restarted and vizor runs in a container, the "
                             "mounted socket is stale: restart vizor"}}));
  }
  const auto backoff_exponent = std::min<std::size_t>(failures++, 6);
  const Duration delay =
      std::min(reconnect_delay_max, reconnect_delay_min * (1 << backoff_exponent));
  reconnect_timer.expires_after(delay);
  reconnect_timer.async_wait([self](const boost::system::error_code& ec) {
    if (!ec && !self->stopped) {
      self->connect();
    }
  });
  deliver_next();
}

void DockerCollector::Impl::schedule_sync(Duration delay) {
  const std::int64_t at_us = env.now_us() + delay.count();
  if (!connected || (next_sync_us && *next_sync_us <= at_us)) {
    return;
  }
  next_sync_us = at_us;
  sync_timer.expires_after(delay);
  sync_timer.async_wait([self = shared_from_this()](const boost::system::error_code& ec) {
    if (!ec && !self->stopped) {
      self->next_sync_us.reset();
      self->start_sync();
    }
  });
}

void DockerCollector::Impl::start_sync() {
  if (!connected || syncing) {
    resync_needed = true;
    return;
  }
  syncing = true;
  resync_needed = false;
  to_inspect.clear();
  to_open.clear();
  send_request(api_target("/containers/json?all=1"),
               [this](unsigned status, const std::string& response) {
                 if (status != 200) {
                   return on_connection_lost(parse_error_message(response));
                 }
                 handle_container_list(response);
               });
}

void DockerCollector::Impl::handle_container_list(const std::string& response) {
  const auto listed = parse_container_list(response);
  if (!listed) {
    return on_connection_lost("its list of containers cannot be read");
  }
  evict_missing_containers(*listed);
  for (const ListedContainer& container : *listed) {
    const auto it = containers.find(container.id);
    if (it == containers.end() ||
        (it->second.selected && !it->second.unreadable && !it->second.log_stream)) {
      to_inspect.push_back(container.id);
    }
  }
  inspect_next();
}

void DockerCollector::Impl::evict_missing_containers(const std::vector<ListedContainer>& listed) {
  std::set<std::string> listed_ids;
  for (const ListedContainer& container : listed) {
    listed_ids.insert(container.id);
  }
  for (auto it = containers.begin(); it != containers.end();) {
    if (listed_ids.contains(it->first) || it->second.log_stream) {
      ++it;
      continue;
    }
    flush_partial_lines(it->first);
    it = containers.erase(it);
  }
}

void DockerCollector::Impl::inspect_next() {
  if (to_inspect.empty()) {
    return finish_sync();
  }
  const std::string id = std::move(to_inspect.front());
  to_inspect.pop_front();
  send_request(api_target(fmt::format("/containers/{}/json", id)),
               [this, id](unsigned status, const std::string& response) {
                 // Any status other than 200 means that the container has been or is being removed.
                 if (const auto details = parse_inspection(response, options.selector);
                     status == 200 && details) {
                   handle_inspection(id, *details);
                 }
                 inspect_next();
               });
}

void DockerCollector::Impl::handle_inspection(const std::string& id,
                                              const InspectedContainer& details) {
  TrackedContainer& container = containers[id];
  container.name = details.name;
  container.topic = details.topic;
  container.tty = details.tty;
  container.selected = details.selected;
  if (!container.selected || container.log_stream) {
    return;
  }
  // The container has exited, and the log of its last run has been read to the end.
  if (!details.running && container.at_eof && container.opened_started_at == details.started_at) {
    flush_partial_lines(id);
    return;
  }
  if (container.opened_started_at != details.started_at) {
    container.failures = 0;
    container.not_before_us = 0;
  }
  const std::int64_t wait_us = container.not_before_us - env.now_us();
  if (wait_us > 0) {
    schedule_sync(Duration(wait_us));
    return;
  }
  container.opened_started_at = details.started_at;
  to_open.push_back(id);
}

void DockerCollector::Impl::finish_sync() {
  syncing = false;
  std::size_t open_count = 0;
  for (const auto& [id, container] : containers) {
    open_count += container.log_stream ? 1U : 0U;
  }
  for (const std::string& id : std::exchange(to_open, {})) {
    if (open_count >= options.containers_max) {
      if (!logged_limit) {
        logged_limit = true;
        env.logger(LogNotice::warning(
            "too many containers; skipping",
            {{"container", containers[id].name}, {"containers_max", options.containers_max}}));
      }
      containers[id].opened_started_at.clear();
      continue;
    }
    ++open_count;
    open_log(id);
  }
  failures = 0;
  if (logged_failure || !logged_connected) {
    logged_failure = false;
    logged_connected = true;
    env.logger(
        LogNotice::info("connected to container engine",
                        {{"socket_path", options.socket_path}, {"api_version", api_version}}));
  }
  schedule_sync(resync_needed ? sync_delay : options.sync_interval);
}

DockerCollector::DockerCollector(boost::asio::io_context& loop, DockerOptions options, Env env)
    : impl_(std::make_shared<Impl>(loop, std::move(options), std::move(env))) {
  impl_->connect();
}

DockerCollector::~DockerCollector() { impl_->stop(); }

}  // namespace graftd::viz::sources
