#include "viz/server/routes.hpp"

#include "core/json_writer.hpp"
#include "net/metrics/text.hpp"
#include "viz/eventlog/health_json.hpp"
#include "viz/eventlog/journal.hpp"
#include "viz/json_value.hpp"
#include "viz/server/state.hpp"

#include <boost/asio/post.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <type_traits>
#include <utility>

namespace graftd::viz {

namespace {

namespace json = boost::json;

using State = VizorServer::State;

HttpResponse method_not_allowed(std::string_view allowed) {
  HttpResponse response =
      json_error(405, "method_not_allowed", "this path supports only " + std::string(allowed));
  response.headers.emplace_back("Allow", allowed);
  return response;
}

bool is_read(const HttpRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

HttpResponse lives(const State&) {
  return {.status = 200, .headers = {{"Content-Type", "text/plain"}}, .body = "ok\n"};
}

HttpResponse asset(const State& state, const HttpRequest& request) {
  return state.assets.answer(request);
}

HttpResponse no_such_api(const State&) {
  return json_error(
      404,
      "not_found",
      "no such endpoint; use /api/status, /api/story, /api/events, /api/checks, /api/search, "
      "/api/histogram, /api/compare or /api/lessons");
}

// Gives a function as much as it takes.
template <auto Function>
void by(State& state, HttpRequest&& request, const HttpRespond& respond) {
  if constexpr (std::is_invocable_v<decltype(Function), State&>) {
    respond(std::invoke(Function, state));
  } else if constexpr (std::is_invocable_v<decltype(Function), State&, HttpRequest>) {
    respond(std::invoke(Function, state, request));
  } else {
    std::invoke(Function, state, std::move(request), respond);
  }
}

constexpr std::uint64_t events_max = 5000;
constexpr std::uint64_t events_default = 1000;
constexpr std::size_t events_bytes_max = 16 << 20;
constexpr std::size_t search_text_bytes_max = 1024;
constexpr std::size_t search_bytes_max = 16 << 20;  // per request: some tens of ms
constexpr std::uint64_t bins_max = 1000;
constexpr std::int64_t us_per_s = 1'000'000;

// The whole number in the query; `missing` when it is not given, nothing when it is none.
std::optional<std::uint64_t> query_number(const HttpRequest& request,
                                          std::string_view name,
                                          std::uint64_t missing) {
  const std::optional<std::string> text = request.query_value(name);
  if (!text) {
    return missing;
  }
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), value);
  return error == std::errc() && end == text->data() + text->size() ? std::optional(value)
                                                                    : std::nullopt;
}

HttpResponse ok_response(const json::object& body) {
  return json_response(200, json::serialize(body));
}

HttpResponse busy() {
  HttpResponse response = json_error(
      429, "busy", "vizor's queue is full; retry in a second", {.leader = {}, .retryable = true});
  response.headers.emplace_back("Retry-After", "1");
  return response;
}

// Senders like Logstash repeat what is not answered with 2xx, or throw it away: so nothing that a
// body holds is an error, but that it holds too much.
HttpResponse answer_of(const Intake& intake) {
  if (!intake.too_large.empty()) {
    return json_error(413, "too_large", intake.too_large);
  }
  if (intake.empty) {
    return {.status = 204, .headers = {}, .body = {}};
  }
  json::object body{{"accepted", intake.accepted},
                    {"duplicate", intake.duplicate},
                    {"malformed", intake.malformed}};
  if (intake.refused > 0) {
    body["refused"] = intake.refused;
    body["message"] = "vizor shows at most " + std::to_string(Ingest::members_max) +
                      " nodes; events from other nodes are counted and dropped";
  }
  return ok_response(body);
}

// Not what is written, which may be a secret.
std::string audit_words(const CommandLine& line) {
  return line.front() == "client" ? "client put" : "chaos " + line.at(1) + " -on " + line.back();
}

}  // namespace

std::span<const Route> all_routes() {
  constexpr bool get = false;
  constexpr bool post = true;
  static constexpr std::array routes = {
      Route{"/livez", Right::none, get, by<lives>},
      Route{"/style.css", Right::none, get, by<asset>},
      Route{"/login", Right::none, post, by<&State::log_in>},
      Route{"/logout", Right::none, post, by<&State::log_out>},
      Route{"/log", Right::send, post, by<&State::ingest>},
      Route{"/ingest", Right::send, post, by<&State::ingest>},
      Route{"/api/command", Right::command, post, by<&State::command>},
      Route{"/api/explain", Right::look, post, by<&State::explain>},
      Route{"/api/status", Right::look, get, by<&State::status>},
      Route{"/api/events", Right::look, get, by<&State::events>},
      Route{"/api/checks", Right::look, get, by<&State::checks>},
      Route{"/api/story", Right::look, get, by<&State::story>},
      Route{"/api/search", Right::look, get, by<&State::found>},
      Route{"/api/histogram", Right::look, get, by<&State::bins>},
      Route{"/api/compare", Right::look, get, by<&State::compared>},
      Route{"/api/lessons", Right::look, get, by<&State::lessons>},
      Route{"/api/*", Right::look, get, by<no_such_api>},
      Route{"/metrics", Right::look, get, by<&State::metrics>},
      Route{"/ws", Right::look, get, by<asset>},  // HttpServer upgrades it, once it is admitted
      Route{"/", Right::look, get, by<asset>},
      Route{"/*", Right::look, get, by<asset>},
  };
  return routes;
}

const Route& route_of(std::string_view path) {
  const std::span<const Route> routes = all_routes();
  return *std::find_if(routes.begin(), routes.end() - 1, [path](const Route& one) {
    return one.path.ends_with('*') ? path.starts_with(one.path.substr(0, one.path.size() - 1))
                                   : path == one.path;
  });
}

void VizorServer::State::handle(HttpRequest request, HttpRespond respond) {
  // Once more: a token may have been revoked while the body came.
  if (std::optional<HttpResponse> refusal = admit(request)) {
    return respond(*std::move(refusal));
  }
  const Route& route = route_of(request.path);
  if (route.posted ? request.method == "POST" : is_read(request)) {
    return route.answer(*this, std::move(request), respond);
  }
  if (route.posted) {
    return respond(method_not_allowed("POST"));
  }
  respond(request.method == "OPTIONS" ? options_answer("GET, HEAD")
                                      : method_not_allowed("GET, HEAD"));
}

// ---- Handlers ----

HttpResponse VizorServer::State::status() const {
  const Journal& journal = record.journal();
  const std::int64_t at_us = shown_us();
  const story::Story timeline = record.story(at_us);
  return ok_response({{"run", run},
                      {"uptime_s", (clock.now_us() - started_us) / us_per_s},
                      {"journal",
                       {{"first", journal.first()},
                        {"next", journal.next()},
                        {"bytes", journal.bytes()},
                        {"events_max", options.journal.events_max},
                        {"bytes_max", options.journal.bytes_max}}},
                      {"queued_bodies", worker->bodies()},
                      {"reorder_buffer", record.unsettled()},
                      {"pages", pages.size()},
                      {"last_malformed", string_value(worker->last_malformed())},
                      {"state", state_object(record.view(), at_us, &timeline)}});
}

HttpResponse VizorServer::State::checks() const {
  const Checker& checker = record.checker();
  return ok_response({{"verdict", check::name_of(checker.verdict())},
                      {"events", checker.events()},
                      {"checks", json::parse(checks_json(checker, record.journal().next()))}});
}

HttpResponse VizorServer::State::story(const HttpRequest& request) const {
  const std::optional<std::uint64_t> count = query_number(request, "n", events_max);
  if (!count) {
    return json_error(
        400, "bad_request", "n must be an integer: the number of incidents, newest first");
  }
  story::Story told = record.story(shown_us());
  told.incidents.resize(std::min<std::size_t>(*count, told.incidents.size()));
  return json_response(200, to_json(told));
}

HttpResponse VizorServer::State::compared() const {
  return json_response(200,
                       options.comparison.empty()
                           ? R"({"names":["graftd vizor replay RUN -compare OTHER"],"rows":[]})"
                           : std::string(options.comparison));
}

HttpResponse VizorServer::State::lessons() const {
  return json_response(200,
                       classroom != nullptr ? classroom->lessons()
                                            : R"({"lessons":[],"command":"graftd vizor lessons"})");
}

HttpResponse VizorServer::State::events(const HttpRequest& request) const {
  const Journal& journal = record.journal();
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  const std::optional<std::uint64_t> count = query_number(request, "n", events_default);
  if (!from || !count || *count > events_max) {
    return json_error(400,
                      "bad_request",
                      "from and n must be integers, and n at most " + std::to_string(events_max));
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
  return json_response(200, body + "]");
}

HttpResponse VizorServer::State::found(const HttpRequest& request) const {
  const std::optional<std::string> text = request.query_value("q");
  const std::optional<std::uint64_t> from = query_number(request, "from", 0);
  const std::optional<std::uint64_t> count = query_number(request, "n", events_default);
  if (!text || text->empty() || text->size() > search_text_bytes_max || !from || !count ||
      *count == 0 || *count > events_max) {
    return json_error(400,
                      "bad_request",
                      "q must be a search text of 1 to " + std::to_string(search_text_bytes_max) +
                          " bytes; from and n must be integers, and n from 1 to " +
                          std::to_string(events_max));
  }
  const std::optional<std::uint64_t> before =
      query_number(request, "before", record.journal().next());
  if (!before) {
    return json_error(400, "bad_request", "before must be an integer");
  }
  const std::string type = request.query_value("type").value_or("");
  const Matches matches =
      request.query_value("before")
          ? search_back(record.journal(), *text, *before, *count, search_bytes_max, type)
          : search(record.journal(), *text, *from, *count, search_bytes_max);
  return ok_response({{"numbers", json::value_from(matches.numbers)},
                      {"next", matches.next},
                      {"first", record.journal().first()},
                      {"end", record.journal().next()}});
}

HttpResponse VizorServer::State::bins(const HttpRequest& request) const {
  constexpr std::int64_t us_per_ms = 1000;
  const std::optional<std::uint64_t> width_ms = query_number(request, "width_ms", 1000);
  const std::optional<std::uint64_t> count = query_number(request, "bins", bins_max);
  if (!width_ms || *width_ms < 100 || *width_ms > 3'600'000 || !count || *count == 0 ||
      *count > bins_max) {
    return json_error(
        400,
        "bad_request",
        "width_ms must be an integer from 100 to 3600000, and bins an integer from 1 to " +
            std::to_string(bins_max));
  }
  const Histogram counted =
      request.query_value("all")
          ? histogram_of_all(record.journal(), *count)
          : histogram(record.journal(), static_cast<std::int64_t>(*width_ms) * us_per_ms, *count);
  const auto bin_json = [](const auto& counts_by_type) {
    json::object bin;
    for (const auto& [type, number] : counts_by_type) {
      bin[valid_utf8(type)] = number;
    }
    return bin;
  };
  return ok_response({{"begin_us", counted.begin_us},
                      {"width_us", counted.width_us},
                      {"bins", to_json_array(counted.bins, bin_json)},
                      {"starts", json::value_from(counted.starts)}});
}

HttpResponse VizorServer::State::metrics() const {
  const Counters& counters = record.view().counters();
  const Journal& journal = record.journal();
  MetricsText out;
  out.counter("graftd_vizor_events_total", "Events added to the event log.", journal.next());
  out.counter(
      "graftd_vizor_events_dropped_total", "Old events evicted from memory.", journal.first());
  out.counter("graftd_vizor_duplicates_total", "Duplicate events received.", counters.duplicates);
  out.counter("graftd_vizor_malformed_total",
              "Inputs that could not be parsed as events.",
              counters.malformed);
  out.counter(
      "graftd_vizor_refused_total", "Events dropped because of the node limit.", counters.refused);
  out.counter("graftd_vizor_gaps_total", "Gaps in the nodes' event sequences.", counters.gaps);
  out.counter(
      "graftd_vizor_late_total", "Events that arrived too late to be ordered.", counters.late);
  out.gauge("graftd_vizor_event_log_bytes", "Memory used by the event log.", journal.bytes());
  if (const EventFiles* files = worker->files()) {
    out.gauge("graftd_vizor_store_bytes", "Size of the event log on disk.", files->bytes());
    out.counter("graftd_vizor_store_lost_total",
                "Events that could not be written to disk.",
                files->lost());
  }
  out.gauge("graftd_vizor_ui_clients", "Connected web UI clients.", pages.size());
  out.gauge("graftd_vizor_violations",
            "Invariant violations detected.",
            record.view().violations().size());
  out.counter("graftd_vizor_denied_total",
              "Requests denied for lack of permission.",
              gate ? gate->refusals() : 0);
  process.add_to(out);
  return std::move(out).answer();
}

void VizorServer::State::ingest(HttpRequest request, const HttpRespond& respond) {
  const std::string* encoding = request.header("content-encoding");
  IngestWorker::Job job{.body = std::move(request.body),
                        .encoding = encoding == nullptr ? std::string() : *encoding,
                        .node = request.query_value("node").value_or(std::string()),
                        .done = {},
                        .gives_way = true};
  job.done = [this, respond](Intake intake) {
    record.count_received(intake.duplicate, intake.malformed, intake.refused);
    const HttpResponse response = answer_of(intake);
    take(std::move(intake.events));
    respond(response);
  };
  if (!worker->submit(std::move(job))) {
    respond(busy());
  }
}

void VizorServer::State::command(const HttpRequest& request, const HttpRespond& respond) {
  if (!takes_commands()) {
    return respond(json_error(403,
                              "forbidden",
                              "commands are disabled; start vizor with -allow-chaos and a loopback "
                              "-addr, such as 127.0.0.1:8090"));
  }
  const std::string* host = request.header("host");
  if (!gate && (host == nullptr || !is_local_host(*host, options.hosts))) {
    return respond(json_error(
        421, "misdirected_request", "vizor accepts commands at 127.0.0.1 and localhost only"));
  }
  if (classroom != nullptr) {
    return classroom->command(request.body, respond);
  }
  CommandOrRefusal read = read_page_command(request.body, record.view(), options.nodes);
  if (auto* refusal = std::get_if<HttpResponse>(&read)) {
    return respond(std::move(*refusal));
  }
  if (gate) {
    gate->tell_allowed(request, audit_words(std::get<CommandLine>(read)));
  }
  Worker::Task task = [line = std::move(std::get<CommandLine>(read)),
                       &execute = options.carry_out,
                       weak = weak_from_this(),
                       respond,
                       &io = loop] {
    boost::asio::post(io, [weak, respond, outcome = execute(line)] {
      if (const auto self = weak.lock(); self && !self->ended) {
        respond(json_response(200, to_json(outcome)));
      }
    });
  };
  if (!commands->submit(std::move(task))) {
    respond(busy());
  }
}

}  // namespace graftd::viz
