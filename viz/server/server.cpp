#include "viz/server/server.hpp"

#include "core/json_writer.hpp"
#include "net/http/fd_limit.hpp"
#include "viz/eventlog/files.hpp"
#include "viz/eventlog/health_json.hpp"
#include "viz/server/state.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <random>
#include <utility>

namespace graftd::viz {
namespace {

// The limit on commands from the web UI that are queued or running.
constexpr std::size_t max_unfinished_commands = 8;

// While something waits to settle or to be sent, and while nothing does.
constexpr Duration tick_fast = std::chrono::milliseconds(8);
constexpr Duration tick_slow = std::chrono::milliseconds(250);

constexpr const char* websocket_path = "/ws";
constexpr std::size_t api_body_bytes_max = 64 << 10;

HttpServerOptions http_options(const VizorOptions& options) {
  HttpServerOptions http;
  http.body_bytes_max = api_body_bytes_max;
  http.body_bytes_max_of = [](const std::string& path) -> std::optional<std::size_t> {
    if (path == "/log" || path == "/ingest" || path == "/api/explain") {
      return viz::body_bytes_max;
    }
    return std::nullopt;
  };
  http.guard = {.hosts = options.hosts, .page_paths = "/api/"};
  http.request_timeout = std::chrono::seconds(60);
  // Room for the senders besides all pages.
  http.connections_max = options.pages_max + 1024;
  http.goes_first = [](const std::string& path) {
    return path == "/livez" || path == "/metrics" || path == "/api/status";
  };
  http.say = [log = options.say](const std::string& detail) {
    log(LogNotice::warning("HTTP server problem", {{"detail", detail}}));
  };
  http.certificates = options.certificates;
  if (leave_files_free(http, options.files_max)) {
    options.say(
        LogNotice::warning("open file limit restricts client connections",
                           {{"detail", few_connections_sentence(http, options.files_max)}}));
  }
  http.websocket.message_bytes_max = 4096;
  http.websocket.buffered_bytes_max = 4 * Subscriber::message_bytes_max;
  return http;
}

std::string random_name() {
  std::random_device device;
  std::string name;
  append_hex(name, (std::uint64_t{device()} << 32) | device());
  return name;
}

}  // namespace

VizorServer::State::State(boost::asio::io_context& io, VizorOptions given)
    : loop(io),
      options(std::move(given)),
      started_us(clock.now_us()),
      run(random_name()),
      assets(options.assets_directory),
      record(options.journal),
      timer(loop) {}

void VizorServer::State::begin() {
  const std::weak_ptr<State> weak = weak_from_this();
  if (!options.token_file.empty()) {
    gate.emplace(options.token_file, options.port, options.say, clock.now_us());
  }
  HttpServerOptions http = http_options(options);
  http.admit = [weak](const HttpRequest& head) {
    const auto self = weak.lock();
    return self ? self->admit(head) : busy_error("vizor is shutting down");
  };
  http.on_turned_away = [weak](const TurnedAway& it) {
    if (const auto self = weak.lock(); self && self->gate) {
      self->gate->tell_refused(it.remote, it.what + ": " + it.why);
    }
  };
  server = std::make_unique<HttpServer>(
      loop, std::move(http), [weak](HttpRequest request, HttpRespond respond) {
        if (const auto self = weak.lock()) {
          self->handle(std::move(request), std::move(respond));
        }
      });
  server->on_websocket(websocket_path, [weak](std::unique_ptr<WebSocket> socket) {
    if (const auto self = weak.lock()) {
      self->open_page(std::move(socket));
    }
  });
  Ingest ingest;
  std::unique_ptr<EventFiles> files = options.store ? open_store(ingest) : nullptr;
  worker = std::make_unique<IngestWorker>(
      options.queue,
      [weak, &io = loop](std::function<void()> call) {
        boost::asio::post(io, [weak, call = std::move(call)] {
          if (const auto self = weak.lock(); self && !self->ended) {
            call();
          }
        });
      },
      [this] { return clock.now_us(); },
      [weak](std::vector<StoredEvent> events) {
        if (const auto self = weak.lock()) {
          self->take(std::move(events));
        }
      },
      std::move(ingest),
      std::move(files));
  if (options.carry_out) {
    commands = std::make_unique<Worker>(Worker::Options{.thread_name = "graftd-command",
                                                        .max_unfinished = max_unfinished_commands});
  }
  arm(tick_slow);
}

std::unique_ptr<EventFiles> VizorServer::State::open_store(Ingest& ingest) {
  EventFilesOptions kept = *options.store;
  kept.say = options.say;
  auto files = std::make_unique<EventFiles>(std::move(kept));
  // More would not fit into the record anyway.
  const std::uint64_t documents = restore(*files, options.journal.bytes_max, ingest, record);
  if (documents > 0) {
    options.say(LogNotice::info("loaded stored events",
                                {{"count", documents}, {"directory", options.store->directory}}));
  }
  return files;
}

void VizorServer::State::end() {
  ended = true;
  timer.cancel();
  classroom = nullptr;
  sources.clear();
  worker.reset();
  commands.reset();
  explainer.reset();
  pages.clear();
  server.reset();
}

void VizorServer::State::open_sources() {
  const SourceWorld world{.deliver =
                              [this](std::string documents, std::function<void()> done) {
                                return deliver(std::move(documents), std::move(done));
                              },
                          .say = options.say,
                          .now_us = [this] { return clock.now_us(); }};
  if (options.beats) {
    auto beats = std::make_unique<BeatsServer>(loop, *options.beats, world);
    beats_port = beats->port();
    sources.push_back(std::move(beats));
  }
  if (options.engine) {
    sources.push_back(std::make_unique<DockerCollector>(loop, *options.engine, world));
  }
  if (!options.tails.empty()) {
    sources.push_back(
        std::make_unique<TailCollector>(loop, options.tails, options.journal.bytes_max, world));
  }
  if (options.open_classroom) {
    std::unique_ptr<Classroom> opened = options.open_classroom(loop, world);
    classroom = opened.get();
    sources.push_back(std::move(opened));
  }
}

bool VizorServer::State::deliver(std::string documents, std::function<void()> done) {
  IngestWorker::Job job{.body = std::move(documents), .encoding = {}, .node = {}, .done = {}};
  job.done = [this, done = std::move(done)](Intake intake) {
    record.count_received(intake.duplicate, intake.malformed, intake.refused);
    take(std::move(intake.events));
    done();
  };
  return worker->submit(std::move(job));
}

void VizorServer::State::take(std::vector<StoredEvent> events) {
  if (!events.empty()) {
    record.take(std::move(events), clock.now_us());
    wake();
  }
}

void VizorServer::State::arm(Duration delay) {
  timer_is_slow = delay == tick_slow;
  timer.expires_after(delay);
  timer.async_wait([weak = weak_from_this()](const boost::system::error_code& ec) {
    if (const auto self = weak.lock(); self && !ec && !self->ended) {
      self->tick();
    }
  });
}

void VizorServer::State::wake() {
  if (timer_is_slow) {
    arm(tick_fast);
  }
}

void VizorServer::State::tick() {
  if (gate && gate->advance(clock.now_us())) {
    dismiss_pages();
  }
  record.settle(clock.now_us());
  bool busy = record.unsettled() > 0;
  for (auto& [id, page] : pages) {
    serve_page(id);
    busy = busy || page.subscriber.behind();
  }
  arm(busy ? tick_fast : tick_slow);
}

void VizorServer::State::refresh_state(std::int64_t now_us) {
  if (story_news.version() == 0 || now_us - story_us >= Subscriber::story_every_us) {
    story_news.take(record.story(shown_us()));
    story_us = now_us;
  }
  if (state_text.empty() || state_at != record.journal().next() ||
      now_us - state_us >= Subscriber::state_every_us) {
    state_text = state_json(record.view(), shown_us(), &story_news.story());
    state_at = record.journal().next();
    state_us = now_us;
  }
  if (checks_text.empty() || now_us - checks_us >= Subscriber::checks_every_us) {
    const std::uint64_t end = record.journal().next();
    checks_text = "{\"type\":\"checks\",\"upto\":" + std::to_string(end) +
                  ",\"checks\":" + checks_json(record.checker(), end) + "}";
    checks_us = now_us;
  }
}

void VizorServer::State::open_page(std::unique_ptr<WebSocket> socket) {
  const Visitor visitor = visitor_at(*socket);
  if (!covers(visitor.right, Right::look)) {
    return;  // revoked during the handshake
  }
  if (pages.size() >= options.pages_max) {
    const std::string message = "vizor already serves " + std::to_string(options.pages_max) +
                                " web UI clients, which is the limit; close another tab and reload";
    socket->send_text(
        boost::json::serialize(boost::json::object{{"type", "error"}, {"message", message}}));
    socket->close();
    return;
  }
  const std::uint64_t id = ++pages_opened;
  const std::weak_ptr<State> weak = weak_from_this();
  WebSocket& opened = *socket;
  const Offers offers{.commands = takes_commands() && covers(visitor.right, Right::command),
                      .lessons = classroom != nullptr,
                      .recorded = replays,
                      .logout = gate.has_value()};
  pages.emplace(id, Page{std::move(socket), Subscriber(record, run, offers), visitor});
  opened.on_close([weak, id] {
    if (const auto self = weak.lock()) {
      self->pages.erase(id);
    }
  });
  opened.on_text([weak, id](const std::string& text) {
    if (const auto self = weak.lock(); self && !self->ended) {
      self->hear_page(id, text);
    }
  });
}

void VizorServer::State::hear_page(std::uint64_t id, const std::string& text) {
  const auto page = pages.find(id);
  if (page == pages.end() || page->second.writing) {
    return;
  }
  if (std::optional<std::string> welcome = page->second.subscriber.hear(text, shown_us())) {
    send(id, std::move(*welcome));
    wake();
  }
}

void VizorServer::State::serve_page(std::uint64_t id) {
  const auto page = pages.find(id);
  if (page == pages.end() || page->second.writing || ended) {
    return;
  }
  const std::int64_t now_us = clock.now_us();
  refresh_state(now_us);
  Subscriber& subscriber = page->second.subscriber;
  std::optional<std::string> message = subscriber.next_story(story_news, now_us);
  if (!message) {
    message = subscriber.next(state_text, checks_text, now_us);
  }
  if (message) {
    send(id, std::move(*message));
  }
}

void VizorServer::State::send(std::uint64_t id, std::string message) {
  Page& page = pages.at(id);
  page.writing =
      page.socket->send_text(std::move(message), [weak = weak_from_this(), id](bool sent) {
        const auto self = weak.lock();
        const auto found = self ? self->pages.find(id) : decltype(pages)::iterator();
        if (!self || found == self->pages.end()) {
          return;
        }
        found->second.writing = false;
        if (sent) {
          self->serve_page(id);
        }
      });
}

VizorServer::VizorServer(boost::asio::io_context& loop, VizorOptions options)
    : state_(std::make_shared<State>(loop, std::move(options))) {
  state_->begin();
}

VizorServer::~VizorServer() { state_->end(); }

void VizorServer::listen() {
  state_->server->listen(state_->options.host, state_->options.port);
  state_->open_sources();
}

FileFigures VizorServer::replay(std::string_view text) {
  state_->replays = true;
  return replay_lines(text, state_->record);
}

std::uint16_t VizorServer::port() const { return state_->server->port(); }

std::uint16_t VizorServer::beats_port() const { return state_->beats_port; }

void VizorServer::stop(Duration grace, std::function<void()> done) {
  state_->server->stop(grace, std::move(done));
}

}  // namespace graftd::viz
