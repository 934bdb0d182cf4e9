#include "viz/server/server.hpp"

#include "core/text/json_writer.hpp"
#include "net/http/fd_limit.hpp"
#include "viz/server/eventlog/files.hpp"
#include "viz/server/eventlog/health_json.hpp"
#include "viz/server/state.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <ostream>
#include <random>
#include <tuple>
#include <utility>

namespace graftd::viz::server {
namespace {

// The limit on commands from the web UI that are queued or running.
constexpr std::size_t max_unfinished_commands = 8;

// The fast interval applies while events are waiting to be ordered or sent, the slow one otherwise.
constexpr Duration fast_tick_interval = std::chrono::milliseconds(8);
constexpr Duration slow_tick_interval = std::chrono::milliseconds(250);

constexpr const char* websocket_path = "/ws";
constexpr std::size_t api_body_bytes_max = 64 << 10;

std::shared_ptr<net::ClientBudget> make_client_budget(const Options& options) {
  net::ClientBudgetOptions budget;
  // Leave connections for event senders even when the limit on web UI clients is reached.
  budget.limits.connections = options.ui_clients_max + 1024;
  budget.limits.request_bytes = 4 * ingest::body_bytes_max;
  budget.requires_credentials = [has_tokens = !options.token_file.empty()] { return has_tokens; };
  budget.logger = [log = options.logger](const std::string& detail) {
    log(LogNotice::warning("client limit reached", {{"detail", detail}}));
  };
  if (http::fit_to_fd_limit(budget, options.open_files_max)) {
    options.logger(
        LogNotice::warning("open file limit restricts client connections",
                           {{"detail", http::fd_limit_warning(budget, options.open_files_max)}}));
  }
  return std::make_shared<net::ClientBudget>(std::move(budget));
}

http::ServerOptions make_http_options(const Options& options) {
  http::ServerOptions result;
  result.budget = make_client_budget(options);
  result.body_bytes_max = api_body_bytes_max;
  result.body_limit_for_path = [](const std::string& path) -> std::optional<std::size_t> {
    if (path == "/log" || path == "/ingest" || path == "/api/store") {
      return ingest::body_bytes_max;
    }
    if (path == "/api/lessons/replay") {
      return script_bytes_max;
    }
    return std::nullopt;
  };
  result.origin_check = {.hosts = options.hosts, .ui_path_prefix = "/api/"};
  if (options.is_demo) {
    result.origin_check.hosts_flag.clear();
  }
  result.request_timeout = std::chrono::seconds(60);
  result.is_priority = [](const std::string& path) {
    return path == "/livez" || path == "/metrics" || path == "/api/status";
  };
  result.logger = [log = options.logger](const std::string& detail) {
    log(LogNotice::warning("HTTP server problem", {{"detail", detail}}));
  };
  result.certificates = options.certificates;
  result.websocket.message_bytes_max = 4096;
  result.websocket.buffered_bytes_max = 4 * Subscriber::message_bytes_max;
  return result;
}

std::string random_instance_id() {
  std::random_device device;
  std::string id;
  append_hex(id, (std::uint64_t{device()} << 32) | device());
  return id;
}

}  // namespace

Server::Impl::Impl(boost::asio::io_context& io, Options server_options)
    : loop(io),
      options(std::move(server_options)),
      started_us(clock.now_us()),
      instance_id(random_instance_id()),
      assets(options.assets_directory, options.opens_lessons ? "/lessons.html" : "/index.html"),
      event_log(options.journal),
      cluster(options.cluster),
      timer(loop) {}

void Server::Impl::create_http_server() {
  const std::weak_ptr<Impl> weak = weak_from_this();
  if (!options.token_file.empty()) {
    authenticator.emplace(options.token_file, options.port, options.logger, clock.now_us());
  }
  http::ServerOptions http_options = make_http_options(options);
  http_options.on_rejected = [weak](const http::RejectedClient& rejection) {
    if (const auto self = weak.lock(); self && self->authenticator) {
      self->authenticator->audit_denied(rejection.remote,
                                        fmt::format("{}: {}", rejection.subject, rejection.reason));
    }
  };
  http_server = std::make_unique<http::Server>(
      loop, std::move(http_options), [weak](http::Request request, const http::Responder& respond) {
        if (const auto self = weak.lock()) {
          self->handle_request(std::move(request), respond);
        }
      });
  http_server->set_authenticator(
      [weak](const http::Request& request, const http::Admission& admission) {
        const auto self = weak.lock();
        if (!self) {
          admission.reject(http::busy_error("vizor is shutting down"));
        } else if (auto admitted = self->admit(request); !admitted) {
          admission.reject(std::move(admitted.error()));
        } else {
          admission.accept();
        }
      });
  http_server->on_websocket(websocket_path, [weak](std::unique_ptr<http::WebSocket> socket) {
    if (const auto self = weak.lock()) {
      self->accept_client(std::move(socket));
    }
  });
}

void Server::Impl::start() {
  const std::weak_ptr<Impl> weak = weak_from_this();
  ingest::Ingester ingest;
  std::unique_ptr<eventlog::EventFiles> files = options.store ? open_store(ingest) : nullptr;
  ingest_worker = std::make_unique<IngestWorker>(
      options.queue,
      [weak, &io = loop](std::function<void()> task) {
        boost::asio::post(io, [weak, task = std::move(task)] {
          if (const auto self = weak.lock(); self && !self->stopped) {
            task();
          }
        });
      },
      [this] { return clock.now_us(); },
      [weak](std::vector<ingest::StoredEvent> events) {
        if (const auto self = weak.lock()) {
          self->on_events(std::move(events));
        }
      },
      std::move(ingest),
      std::move(files));
  if (options.run_command) {
    command_worker = std::make_unique<net::Worker>(net::Worker::Options{
        .thread_name = "graftd-command", .max_unfinished = max_unfinished_commands});
  }
  schedule_tick(slow_tick_interval);
}

std::unique_ptr<eventlog::EventFiles> Server::Impl::open_store(ingest::Ingester& ingest) {
  eventlog::EventFilesOptions store_options = *options.store;
  store_options.logger = options.logger;
  auto files = std::make_unique<eventlog::EventFiles>(std::move(store_options));
  // Read no more than the journal can hold.
  const std::uint64_t documents =
      eventlog::restore(*files, options.journal.bytes_max, ingest, event_log);
  if (documents > 0) {
    options.logger(LogNotice::info(
        "loaded stored events", {{"count", documents}, {"directory", options.store->directory}}));
  }
  return files;
}

void Server::Impl::shut_down() {
  stopped = true;
  default_node_finder.reset();
  timer.cancel();
  pull_collector = nullptr;
  sources.clear();
  ingest_worker.reset();
  command_worker.reset();
  store_pool.threads.reset();
  replay_pool.threads.reset();
  ui_clients.clear();
  http_server.reset();
}

sources::Env Server::Impl::source_env() {
  return {.deliver =
              [this](std::string documents, std::function<void()> done) {
                return deliver(std::move(documents), std::move(done));
              },
          .logger = options.logger,
          .now_us = [this] { return clock.now_us(); }};
}

void Server::Impl::start_pulling() {
  const auto on_probe = [this](health::MemberReport report) {
    event_log.add_probe(std::move(report), clock.now_us());
  };
  auto collector = std::make_unique<sources::PullCollector>(loop, cluster, source_env(), on_probe);
  pull_collector = collector.get();
  sources.push_back(std::move(collector));
}

void Server::Impl::look_for_default_node() {
  default_node_finder =
      std::make_unique<net::Worker>(net::Worker::Options{.thread_name = "graftd-find"});
  std::ignore =
      default_node_finder->submit([this, &finder = *default_node_finder, weak = weak_from_this()] {
        while (!cluster.has_node_without_vizor(*options.default_node)) {
          if (!finder.sleep_for(std::chrono::milliseconds(500)) || has_received_events) {
            return;
          }
        }
        boost::asio::post(loop, [weak] {
          if (const auto self = weak.lock(); self && !self->stopped && !self->has_received_events) {
            self->cluster.attach(*self->options.default_node);
            self->start_pulling();
          }
        });
      });
}

void Server::Impl::open_sources() {
  const sources::Env env = source_env();
  if (options.docker) {
    sources.push_back(std::make_unique<sources::DockerCollector>(loop, *options.docker, env));
  }
  if (!options.cluster.nodes.empty()) {
    start_pulling();
  }
  if (options.default_node) {
    look_for_default_node();
  }
}

bool Server::Impl::deliver(std::string documents, std::function<void()> done) {
  IngestWorker::Job job{.body = std::move(documents), .encoding = {}, .node = {}, .done = {}};
  job.done = [this, done = std::move(done)](ingest::IngestResult result) {
    event_log.add_ingest_counts(result.duplicate, result.malformed, result.rejected);
    on_events(std::move(result.events));
    done();
  };
  return ingest_worker->submit(std::move(job));
}

void Server::Impl::on_events(std::vector<ingest::StoredEvent> events) {
  if (!events.empty()) {
    has_received_events = true;
    if (options.on_event) {
      std::ranges::for_each(events, std::ref(options.on_event));
    }
    event_log.add(std::move(events), clock.now_us());
    tick_soon();
  }
}

void Server::Impl::schedule_tick(Duration delay) {
  timer_is_slow = delay == slow_tick_interval;
  timer.expires_after(delay);
  timer.async_wait([weak = weak_from_this()](const boost::system::error_code& ec) {
    if (const auto self = weak.lock(); self && !ec && !self->stopped) {
      self->tick();
    }
  });
}

void Server::Impl::tick_soon() {
  if (timer_is_slow) {
    schedule_tick(fast_tick_interval);
  }
}

void Server::Impl::tick() {
  if (authenticator && authenticator->tick(clock.now_us())) {
    disconnect_revoked_clients();
  }
  event_log.flush_ordered(clock.now_us());
  bool busy = event_log.reorder_buffer_size() > 0;
  for (auto& [id, client] : ui_clients) {
    send_next_message(id);
    busy = busy || client.subscriber.has_pending_events();
  }
  schedule_tick(busy ? fast_tick_interval : slow_tick_interval);
}

void Server::Impl::refresh_ui_state(std::int64_t now_us) {
  if (timeline_delta.version() == 0 ||
      now_us - timeline_updated_us >= Subscriber::timeline_interval_us) {
    timeline_delta.update(event_log.timeline(display_time_us(), TimelineDelta::incidents_max));
    timeline_updated_us = now_us;
  }
  if (cached_health.empty() || health_event_count != event_log.journal().next() ||
      now_us - health_updated_us >= Subscriber::health_interval_us) {
    cached_health = eventlog::health_json(event_log.view(), &timeline_delta.timeline());
    health_event_count = event_log.journal().next();
    health_updated_us = now_us;
  }
  if (cached_checks.empty() || now_us - checks_updated_us >= Subscriber::checks_interval_us) {
    const std::uint64_t end = event_log.journal().next();
    cached_checks = boost::json::serialize(
        boost::json::object{{"type", "checks"},
                            {"upto", end},
                            {"checks", check::render_json(event_log.checker(), end)}});
    checks_updated_us = now_us;
  }
}

void Server::Impl::accept_client(std::unique_ptr<http::WebSocket> socket) {
  const Identity identity = authenticate_socket(*socket);
  if (!permits(identity.permission, Permission::view)) {
    return;  // The token was revoked during the handshake.
  }
  if (ui_clients.size() >= options.ui_clients_max) {
    const std::string message = fmt::format(
        "vizor already serves {} web UI clients, which is the limit; close another tab and reload",
        options.ui_clients_max);
    socket->send_text(
        boost::json::serialize(boost::json::object{{"type", "error"}, {"message", message}}));
    socket->close();
    return;
  }
  const std::uint64_t id = ++last_client_id;
  const std::weak_ptr<Impl> weak = weak_from_this();
  http::WebSocket& websocket = *socket;
  const UiFeatures features{
      .commands = accepts_commands() && permits(identity.permission, Permission::command),
      .writes = options.allows_writes && permits(identity.permission, Permission::command),
      .demo = options.is_demo,
      .archive = !options.archive.empty(),
      .attached = pull_collector != nullptr,
      .recorded = is_replay,
      .logout = authenticator.has_value()};
  ui_clients.emplace(
      id, UiClient{std::move(socket), Subscriber(event_log, instance_id, features), identity});
  websocket.on_close([weak, id] {
    if (const auto self = weak.lock()) {
      self->ui_clients.erase(id);
    }
  });
  websocket.on_text([weak, id](const std::string& text) {
    if (const auto self = weak.lock(); self && !self->stopped) {
      self->on_client_message(id, text);
    }
  });
}

void Server::Impl::on_client_message(std::uint64_t id, const std::string& text) {
  const auto client = ui_clients.find(id);
  if (client == ui_clients.end() || client->second.writing) {
    return;
  }
  if (std::optional<std::string> welcome =
          client->second.subscriber.handle_hello(text, display_time_us())) {
    send(id, std::move(*welcome));
    tick_soon();
  }
}

void Server::Impl::send_next_message(std::uint64_t id) {
  const auto client = ui_clients.find(id);
  if (client == ui_clients.end() || client->second.writing || stopped) {
    return;
  }
  const std::int64_t now_us = clock.now_us();
  refresh_ui_state(now_us);
  Subscriber& subscriber = client->second.subscriber;
  std::optional<std::string> message = subscriber.next_timeline_message(timeline_delta, now_us);
  if (!message) {
    message = subscriber.next_message(cached_health, cached_checks, now_us);
  }
  if (message) {
    send(id, std::move(*message));
  }
}

void Server::Impl::send(std::uint64_t id, std::string message) {
  UiClient& client = ui_clients.at(id);
  client.writing =
      client.socket->send_text(std::move(message), [weak = weak_from_this(), id](bool sent) {
        const auto self = weak.lock();
        const auto found = self ? self->ui_clients.find(id) : decltype(ui_clients)::iterator();
        if (!self || found == self->ui_clients.end()) {
          return;
        }
        found->second.writing = false;
        if (sent) {
          self->send_next_message(id);
        }
      });
}

Server::Server(boost::asio::io_context& loop, Options options)
    : impl_(std::make_shared<Impl>(loop, std::move(options))) {
  impl_->create_http_server();
  impl_->start();
}

Server::~Server() { impl_->shut_down(); }

void Server::listen() {
  impl_->http_server->listen(
      {.address = {impl_->options.host, impl_->options.port}, .flag = "-addr"});
  if (impl_->authenticator) {
    impl_->authenticator->set_port(port());
  }
  impl_->open_sources();
}

void Server::replay(check::Recording& recording) {
  impl_->is_replay = true;
  eventlog::replay_recording(recording, impl_->event_log);
}

void Server::write_recording(std::ostream& out) const {
  const eventlog::Journal& journal = impl_->event_log.journal();
  for (std::uint64_t number = journal.first(); number < journal.next(); ++number) {
    out << journal.at(number).json << '\n';
  }
}

std::uint16_t Server::port() const { return impl_->http_server->port(); }

HostPort Server::local_address() const {
  const std::string& host = impl_->options.host;
  const bool is_on_all_interfaces = host == "0.0.0.0" || host == "::";
  return {is_on_all_interfaces ? "127.0.0.1" : host, port()};
}

void Server::stop(Duration grace, std::function<void()> done) {
  impl_->http_server->stop(grace, std::move(done));
}

}  // namespace graftd::viz::server
