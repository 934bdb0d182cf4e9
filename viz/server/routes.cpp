#include "viz/server/routes.hpp"

#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "net/auth/password_hash.hpp"
#include "net/metrics/text.hpp"
#include "viz/json_value.hpp"
#include "viz/server/eventlog/health_json.hpp"
#include "viz/server/eventlog/journal.hpp"
#include "viz/server/state.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <expected>
#include <functional>
#include <stop_token>
#include <type_traits>
#include <utility>

namespace graftd::viz::server {

namespace {

namespace json = boost::json;

using Impl = Server::Impl;

struct StopOnDestruction {
  ~StopOnDestruction() { source.request_stop(); }

  std::stop_source source;
};

http::Response method_not_allowed(std::string_view allowed) {
  http::Response response = http::json_error(
      405, "method_not_allowed", "this path supports only " + std::string(allowed));
  response.headers.emplace_back("Allow", allowed);
  return response;
}

bool is_get_or_head(const http::Request& request) {
  return request.method == "GET" || request.method == "HEAD";
}

http::Response handle_livez(const Impl&) {
  return {.status = 200, .headers = {{"Content-Type", "text/plain"}}, .body = "ok\n"};
}

http::Response handle_asset(const Impl& server, const http::Request& request) {
  return server.assets.serve(request);
}

http::Response handle_lessons(const Impl& server) {
  return lessons_response(server.options.lesson_script);
}

http::Response handle_unknown_api(const Impl&) {
  return http::json_error(
      404,
      "not_found",
      "no such endpoint; use /api/status, /api/story, /api/events, /api/checks, /api/search, "
      "/api/histogram, /api/stats, /api/store or /api/lessons");
}

// Adapts `Function` to the signature of Route::handler. It may take only the server, or the server
// and the request, and return the response; or it may also take the responder and respond itself.
template <auto Function>
void adapt_handler(Impl& server, http::Request&& request, const http::Responder& respond) {
  if constexpr (std::is_invocable_v<decltype(Function), Impl&>) {
    respond(std::invoke(Function, server));
  } else if constexpr (std::is_invocable_v<decltype(Function), Impl&, http::Request>) {
    respond(std::invoke(Function, server, request));
  } else {
    std::invoke(Function, server, std::move(request), respond);
  }
}

constexpr std::uint64_t events_max = 5000;
constexpr std::uint64_t events_default = 1000;
constexpr std::size_t events_bytes_max = 16 << 20;
constexpr std::size_t search_text_bytes_max = 1024;
constexpr std::size_t search_bytes_max = 16 << 20;  // Per request; takes some tens of milliseconds.
constexpr std::size_t blocking_requests_max = 32;   // For each BlockingPool.
constexpr std::uint64_t bins_max = 1000;
constexpr std::int64_t us_per_s = 1'000'000;

// Returns the query parameter `name` as an unsigned integer, `default_value` if it is absent, or
// nullopt if it is not such an integer.
std::optional<std::uint64_t> query_number(const http::Request& request,
                                          std::string_view name,
                                          std::uint64_t default_value) {
  const std::optional<std::string> text = request.query_value(name);
  if (!text) {
    return default_value;
  }
  const auto number = parse_number<std::uint64_t>(*text);
  return number ? std::optional(*number) : std::nullopt;
}

http::Response ok_response(const json::object& body) {
  return http::json_response(200, json::serialize(body));
}

http::Response queue_full_response() {
  http::Response response = http::json_error(
      429, "busy", "vizor's queue is full; retry in a second", {.leader = {}, .retryable = true});
  response.headers.emplace_back("Retry-After", "1");
  return response;
}

// Senders such as Logstash retry or discard a batch that does not get a 2xx response. Malformed
// documents are therefore only counted, and the only error is a body that is too large.
http::Response ingest_response(const ingest::IngestResult& result) {
  if (!result.within_limits) {
    return http::json_error(413, "too_large", result.within_limits.error());
  }
  if (result.empty) {
    return {.status = 204, .headers = {}, .body = {}};
  }
  json::object body{{"accepted", result.accepted},
                    {"duplicate", result.duplicate},
                    {"malformed", result.malformed}};
  if (result.rejected > 0) {
    body["refused"] = result.rejected;
    body["message"] =
        fmt::format("vizor shows at most {} nodes; events from other nodes are counted and dropped",
                    ingest::Ingester::members_max);
  }
  return ok_response(body);
}

// Admits a request that would change the cluster if it has a login or the startup token, or comes
// from this machine.
std::expected<void, http::Response> require_trusted_sender(const Impl& server,
                                                           const http::Request& request) {
  if (server.authenticator || server.has_startup_token(request)) {
    return {};
  }
  if (server.options.is_demo && !server.options.startup_token.empty()) {
    return std::unexpected(
        http::json_error(403,
                         "link_required",
                         "this demo listens beyond loopback, so every change needs its token; "
                         "use the whole link that it printed at startup"));
  }
  // The server listens on loopback, but another site can resolve its name to that address.
  const std::string* host = request.header("host");
  if (host != nullptr && http::is_local_host(*host, server.options.hosts)) {
    return {};
  }
  return std::unexpected(http::json_error(
      421, "misdirected_request", "vizor accepts commands at 127.0.0.1 and localhost only"));
}

// Admits a request to /api/store that would change the store, and writes it to the audit log.
std::expected<void, http::Response> admit_store_write(Impl& server,
                                                      const http::Request& request,
                                                      const http::Request& write) {
  if (!server.options.allows_writes) {
    return std::unexpected(
        http::json_error(403, "forbidden", "changes are disabled; start vizor with -allow-writes"));
  }
  if (auto trusted = require_trusted_sender(server, request); !trusted) {
    return trusted;
  }
  if (!server.authenticator) {
    return {};
  }
  auto permitted =
      server.authenticator->require_permission(request, "/api/store", Permission::command);
  if (permitted) {
    server.authenticator->audit_allowed(request, write.method + " " + write.path);
  }
  return permitted;
}

}  // namespace

std::span<const Route> all_routes() {
  constexpr bool get = false;
  constexpr bool post = true;
  static constexpr std::array routes = {
      Route{"/livez", Permission::none, get, adapt_handler<handle_livez>},
      Route{"/style.css", Permission::none, get, adapt_handler<handle_asset>},
      Route{"/login", Permission::none, post, adapt_handler<&Impl::handle_login>},
      Route{"/logout", Permission::none, post, adapt_handler<&Impl::handle_logout>},
      Route{"/log", Permission::ingest, post, adapt_handler<&Impl::handle_ingest>},
      Route{"/ingest", Permission::ingest, post, adapt_handler<&Impl::handle_ingest>},
      Route{"/api/command", Permission::command, post, adapt_handler<&Impl::handle_command>},
      Route{"/api/status", Permission::view, get, adapt_handler<&Impl::handle_status>},
      Route{"/api/events", Permission::view, get, adapt_handler<&Impl::handle_events>},
      Route{"/api/keyframes", Permission::view, get, adapt_handler<&Impl::handle_keyframes>},
      Route{"/api/checks", Permission::view, get, adapt_handler<&Impl::handle_checks>},
      Route{"/api/story", Permission::view, get, adapt_handler<&Impl::handle_timeline>},
      Route{"/api/members", Permission::view, get, adapt_handler<&Impl::handle_members>},
      Route{"/api/search", Permission::view, get, adapt_handler<&Impl::handle_search>},
      Route{"/api/histogram", Permission::view, get, adapt_handler<&Impl::handle_histogram>},
      Route{"/api/stats", Permission::view, get, adapt_handler<&Impl::handle_stats>},
      Route{"/api/store", Permission::view, post, adapt_handler<&Impl::handle_store>},
      Route{"/api/lessons", Permission::view, get, adapt_handler<handle_lessons>},
      Route{"/api/lessons/replay", Permission::view, post, adapt_handler<&Impl::handle_replay>},
      Route{"/api/*", Permission::view, get, adapt_handler<handle_unknown_api>},
      Route{"/metrics", Permission::view, get, adapt_handler<&Impl::handle_metrics>},
      Route{"/ws",
            Permission::view,
            get,
            adapt_handler<handle_asset>},  // http::Server upgrades it after authorization.
      Route{"/", Permission::view, get, adapt_handler<handle_asset>},
      Route{"/*", Permission::view, get, adapt_handler<handle_asset>},
  };
  return routes;
}

const Route& find_route(std::string_view path) {
  const std::span<const Route> routes = all_routes();
  return *std::find_if(routes.begin(), routes.end() - 1, [path](const Route& route) {
    return route.path.ends_with('*') ? path.starts_with(route.path.substr(0, route.path.size() - 1))
                                     : path == route.path;
  });
}

void Server::Impl::handle_request(http::Request request, const http::Responder& respond) {
  // Authorize again, because the token may have been revoked while the body was being received.
  if (auto admitted = admit(request); !admitted) {
    return respond(std::move(admitted.error()));
  }
  const Route& route = find_route(request.path);
  if (route.is_post ? request.method == "POST" : is_get_or_head(request)) {
    return route.handler(*this, std::move(request), respond);
  }
  if (route.is_post) {
    return respond(method_not_allowed("POST"));
  }
  respond(request.method == "OPTIONS" ? http::options_response("GET, HEAD")
                                      : method_not_allowed("GET, HEAD"));
}

void Server::Impl::respond_from(BlockingPool& pool,
                                std::function<http::Response()> work,
                                const http::Responder& respond) {
  if (pool.requests == blocking_requests_max) {
    return respond(queue_full_response());
  }
  if (pool.threads == nullptr) {
    pool.threads = std::make_unique<boost::asio::thread_pool>(pool.thread_count);
  }
  ++pool.requests;
  boost::asio::post(*pool.threads,
                    [&pool, &io = loop, weak = weak_from_this(), respond, work = std::move(work)] {
                      boost::asio::post(io, [&pool, weak, respond, response = work()] {
                        if (const auto self = weak.lock(); self && !self->stopped) {
                          --pool.requests;
                          respond(response);
                        }
                      });
                    });
}

// ---- Handlers ----

http::Response Server::Impl::handle_status() const {
  const eventlog::Journal& journal = event_log.journal();
  const std::int64_t at_us = display_time_us();
  const timeline::Timeline timeline = event_log.timeline(at_us, /*count=*/0);
  return ok_response({{"run", instance_id},
                      {"uptime_s", (clock.now_us() - started_us) / us_per_s},
                      {"journal",
                       {{"first", journal.first()},
                        {"next", journal.next()},
                        {"bytes", journal.bytes()},
                        {"events_max", options.journal.events_max},
                        {"bytes_max", options.journal.bytes_max}}},
                      {"queued_bodies", ingest_worker->queued_bodies()},
                      {"reorder_buffer", event_log.reorder_buffer_size()},
                      {"pages", ui_clients.size()},
                      {"last_malformed", string_value(ingest_worker->last_malformed())},
                      {"state", eventlog::health_object(event_log.view(), &timeline)}});
}

http::Response Server::Impl::handle_checks() const {
  const check::Checker& checker = event_log.checker();
  return ok_response({{"verdict", check::name_of(checker.verdict())},
                      {"events", checker.events()},
                      {"checks", check::render_json(checker, event_log.journal().next())}});
}

http::Response Server::Impl::handle_timeline(const http::Request& request) const {
  const std::optional<std::uint64_t> count = query_number(request, "n", events_max);
  if (!count) {
    return http::json_error(
        400, "bad_request", "n must be an integer: the number of incidents, newest first");
  }
  return http::json_response(200, timeline::to_json(event_log.timeline(display_time_us(), *count)));
}

http::Response Server::Impl::handle_stats(const http::Request& request) const {
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  return from ? http::json_response(200, event_log.recent_stats().json_from(*from))
              : http::bad_request("from must be an integer: the number of the first event");
}

bool Server::Impl::has_startup_token(const http::Request& request) const {
  const std::string* token = request.header("x-graftd-startup-token");
  return token != nullptr && !options.startup_token.empty() &&
         net::constant_time_equal(*token, options.startup_token);
}

// A browser sends JSON to another origin only after a preflight request, which vizor never grants.
// That also keeps out the other ports of a -host name, which the origin check admits.
void Server::Impl::handle_store(const http::Request& request, const http::Responder& respond) {
  const std::string* type = request.header("content-type");
  if (type == nullptr || !type->starts_with("application/json")) {
    return respond(http::bad_request("the Content-Type must be application/json"));
  }
  std::expected<StoreRequest, http::Response> parsed = parse_store_request(request.body);
  if (!parsed) {
    return respond(std::move(parsed.error()));
  }
  StoreRequest& call = *parsed;
  if (is_replay) {
    return respond(
        http::json_error(404, "no_store", "a recording contains events, but no store to read"));
  }
  if (call.route.is_write) {
    if (auto admitted = admit_store_write(*this, request, call.request); !admitted) {
      return respond(std::move(admitted.error()));
    }
  }
  respond_from(
      store_pool,
      [this, call = std::move(call), uses_own_credentials = has_startup_token(request)]() mutable {
        return store_proxy.forward(std::move(call), uses_own_credentials);
      },
      respond);
}

http::Response Server::Impl::handle_members() const {
  json::object body = event_log.members_json_at(display_time_us());
  body["pull_error"] =
      string_value(pull_collector != nullptr ? pull_collector->find_failure().value_or("") : "");
  return ok_response(body);
}

void Server::Impl::handle_replay(http::Request request, const http::Responder& respond) {
  if (!options.replay_scenario) {
    return respond(http::json_error(404, "not_found", "run graftd vizor lessons for the lessons"));
  }
  // The HTTP server destroys a deferred response when its client disconnects.
  http::Response response;
  response.deferred =
      [this, script = std::move(request.body), owner = std::make_shared<StopOnDestruction>()](
          const http::Responder& respond_later) {
        const auto replay = [this, script, stop = owner->source.get_token()] {
          return replay_response(options.replay_scenario(script, stop));
        };
        respond_from(replay_pool, replay, respond_later);
      };
  respond(std::move(response));
}

http::Response Server::Impl::handle_events(const http::Request& request) const {
  const eventlog::Journal& journal = event_log.journal();
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  const std::optional<std::uint64_t> count = query_number(request, "n", events_default);
  if (!from || !count || *count > events_max) {
    return http::json_error(
        400,
        "bad_request",
        fmt::format("from and n must be integers, and n at most {}", events_max));
  }
  const std::uint64_t first = std::max(*from, journal.first());
  std::string body = "[";
  for (std::uint64_t number = first; number < journal.next() && number - first < *count; ++number) {
    const std::string_view event = journal.at(number).json;
    if (number > first && body.size() + event.size() > events_bytes_max) {
      break;
    }
    body += number > first ? "," : "";
    body += event;
  }
  return http::json_response(200, body + "]");
}

http::Response Server::Impl::handle_keyframes(const http::Request& request) const {
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  if (!from) {
    return http::json_error(400, "bad_request", "from must be an integer");
  }
  std::vector<std::string> items;
  for (const eventlog::Journal::Keyframe& keyframe : event_log.journal().keyframes()) {
    if (keyframe.number >= *from && keyframe.number - *from < events_max) {
      items.push_back(fmt::format(R"({{"n":{},"state":{}}})", keyframe.number, keyframe.state));
    }
  }
  return http::json_response(200, fmt::format("[{}]", fmt::join(items, ",")));
}

http::Response Server::Impl::handle_search(const http::Request& request) const {
  const std::optional<std::string> text = request.query_value("q");
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  const std::optional<std::uint64_t> count = query_number(request, "n", events_default);
  if (!text || text->empty() || text->size() > search_text_bytes_max || !from || !count ||
      *count == 0 || *count > events_max) {
    return http::json_error(400,
                            "bad_request",
                            fmt::format("q must be a search text of 1 to {} bytes; from and n must "
                                        "be integers, and n from 1 to {}",
                                        search_text_bytes_max,
                                        events_max));
  }
  const std::optional<std::uint64_t> before =
      query_number(request, "before", event_log.journal().next());
  if (!before) {
    return http::json_error(400, "bad_request", "before must be an integer");
  }
  const std::string type = request.query_value("type").value_or("");
  const eventlog::SearchResult matches =
      request.query_value("before")
          ? eventlog::search_backward(
                event_log.journal(), *text, *before, *count, search_bytes_max, type)
          : eventlog::search(event_log.journal(), *text, *from, *count, search_bytes_max);
  return ok_response({{"numbers", json::value_from(matches.numbers)},
                      {"next", matches.next},
                      {"first", event_log.journal().first()},
                      {"end", event_log.journal().next()}});
}

http::Response Server::Impl::handle_histogram(const http::Request& request) const {
  constexpr std::int64_t us_per_ms = 1000;
  const std::optional<std::uint64_t> width_ms = query_number(request, "width_ms", 1000);
  const std::optional<std::uint64_t> count = query_number(request, "bins", bins_max);
  if (!width_ms || *width_ms < 100 || *width_ms > 3'600'000 || !count || *count == 0 ||
      *count > bins_max) {
    return http::json_error(
        400,
        "bad_request",
        fmt::format(
            "width_ms must be an integer from 100 to 3600000, and bins an integer from 1 to {}",
            bins_max));
  }
  const eventlog::Histogram histogram =
      request.query_value("all")
          ? eventlog::build_full_histogram(event_log.journal(), *count)
          : eventlog::build_histogram(
                event_log.journal(), static_cast<std::int64_t>(*width_ms) * us_per_ms, *count);
  const auto bin_json = [](const auto& counts_by_type) {
    json::object bin;
    for (const auto& [type, number] : counts_by_type) {
      bin[to_valid_utf8(type)] = number;
    }
    return bin;
  };
  return ok_response({{"begin_us", histogram.begin_us},
                      {"width_us", histogram.width_us},
                      {"bins", to_json_array(histogram.bins, bin_json)},
                      {"starts", json::value_from(histogram.first_numbers)}});
}

http::Response Server::Impl::handle_metrics() const {
  const eventlog::Counters& counters = event_log.view().counters();
  const eventlog::Journal& journal = event_log.journal();
  metrics::TextWriter out;
  out.counter("graftd_vizor_events_total", "Events added to the event log.", journal.next());
  out.counter(
      "graftd_vizor_events_dropped_total", "Old events evicted from memory.", journal.first());
  out.counter("graftd_vizor_duplicates_total", "Duplicate events received.", counters.duplicates);
  out.counter("graftd_vizor_malformed_total",
              "Inputs that could not be parsed as events.",
              counters.malformed);
  out.counter(
      "graftd_vizor_refused_total", "Events dropped because of the node limit.", counters.rejected);
  out.counter("graftd_vizor_gaps_total", "Gaps in the nodes' event sequences.", counters.gaps);
  out.counter(
      "graftd_vizor_late_total", "Events that arrived too late to be ordered.", counters.late);
  out.gauge("graftd_vizor_event_log_bytes", "Memory used by the event log.", journal.bytes());
  if (const eventlog::EventFiles* files = ingest_worker->files()) {
    out.gauge("graftd_vizor_store_bytes", "Size of the event log on disk.", files->bytes());
    out.counter("graftd_vizor_store_lost_total",
                "Events that could not be written to disk.",
                files->lost_lines());
  }
  out.gauge("graftd_vizor_ui_clients", "Connected web UI clients.", ui_clients.size());
  out.gauge("graftd_vizor_violations",
            "Invariant violations detected.",
            event_log.view().violations().size());
  out.counter("graftd_vizor_denied_total",
              "Requests denied for lack of permission.",
              authenticator ? authenticator->denied_count() : 0);
  process_metrics.add_to(out);
  return std::move(out).to_response();
}

void Server::Impl::handle_ingest(http::Request request, const http::Responder& respond) {
  // A demo's nodes lack its token, because they show their flags to every viewer.
  if (options.is_demo &&
      !http::is_local_host(request.remote, {to_string(HostPort{options.host, options.port})})) {
    return respond(
        http::json_error(403, "forbidden", "the demo accepts events only from its own machine"));
  }
  const std::string* encoding = request.header("content-encoding");
  IngestWorker::Job job{.body = std::move(request.body),
                        .encoding = encoding == nullptr ? std::string() : *encoding,
                        .node = request.query_value("node").value_or(std::string()),
                        .done = {},
                        .preemptible = true};
  const std::string* agent = request.header("user-agent");
  const bool is_direct = agent != nullptr && *agent == "graftd";
  job.done = [this, respond, is_direct](ingest::IngestResult result) {
    for (ingest::StoredEvent& event : result.events) {
      event.is_direct = is_direct;
    }
    event_log.add_ingest_counts(result.duplicate, result.malformed, result.rejected);
    const http::Response response = ingest_response(result);
    on_events(std::move(result.events));
    respond(response);
  };
  if (!ingest_worker->submit(std::move(job))) {
    respond(queue_full_response());
  }
}

void Server::Impl::handle_command(const http::Request& request, const http::Responder& respond) {
  if (!accepts_commands()) {
    return respond(
        http::json_error(403,
                         "forbidden",
                         "commands are disabled; start vizor with -allow-chaos and either -certs "
                         "or a loopback -addr, such as 127.0.0.1:8090"));
  }
  if (auto trusted = require_trusted_sender(*this, request); !trusted) {
    return respond(std::move(trusted.error()));
  }
  if (!authenticator && !options.startup_token.empty() && !has_startup_token(request)) {
    return respond(http::json_error(
        403,
        "forbidden",
        "faults are injected with vizor's credentials; open the link that it printed at startup"));
  }
  std::expected<CommandLine, http::Response> parsed =
      parse_ui_command(request.body, options.is_demo);
  if (!parsed) {
    return respond(std::move(parsed.error()));
  }
  if (authenticator) {
    authenticator->audit_allowed(request, fmt::to_string(fmt::join(*parsed, " ")));
  }
  net::Worker::Task task = [line = *std::move(parsed),
                            &execute = options.run_command,
                            &members = cluster,
                            weak = weak_from_this(),
                            respond,
                            &io = loop] {
    boost::asio::post(io, [weak, respond, outcome = execute(line, members.addresses())] {
      if (const auto self = weak.lock(); self && !self->stopped) {
        respond(http::json_response(200, to_json(outcome)));
      }
    });
  };
  if (!command_worker->submit(std::move(task))) {
    respond(queue_full_response());
  }
}

}  // namespace graftd::viz::server
