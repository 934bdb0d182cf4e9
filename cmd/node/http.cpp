#include "cmd/node/http.hpp"

#include "cmd/logging/log.hpp"
#include "core/ensure.hpp"
#include "net/api/backup.hpp"
#include "net/api/chaos.hpp"
#include "net/api/users.hpp"
#include "net/api/watch.hpp"
#include "net/etcd/gateway.hpp"
#include "net/etcd/grpc_calls.hpp"
#include "net/grpc/connection.hpp"
#include "net/http/fd_limit.hpp"
#include "net/http/served_by_header.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace graftd {

namespace asio = boost::asio;

namespace {

std::string milliseconds_text(Duration duration) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count()) +
         "ms";
}

std::string_view name_of(Trace trace) {
  switch (trace) {
    case Trace::off:
    case Trace::news:
      return "off";
    case Trace::core:
      return "core";
    case Trace::full:
      return "full";
  }
  return "";
}

ApiFacts facts_of(const NodeOptions& options) {
  const ReplicaOptions& core = options.core;
  const HttpServerOptions http = http_options_of(options);
  return {.version = GRAFTD_VERSION,
          .uptime = {},
          .limits = {{"key_bytes_max", core.key_bytes_max},
                     {"value_bytes_max", core.value_bytes_max},
                     {"txn_ops_max", core.pairs_max},
                     {"body_bytes_max", http.body_bytes_max},
                     {"header_bytes_max", http.header_bytes_max},
                     {"target_bytes_max", http.target_bytes_max},
                     {"connections_max", http.connections_max},
                     {"requests_max", core.requests_max},
                     {"request_bytes_max", core.request_bytes_max},
                     {"uncommitted_bytes_max", core.uncommitted_bytes_max},
                     {"sessions_max", core.sessions_max}},
          .settings = {{"election-timeout", milliseconds_text(core.election_timeout)},
                       {"heartbeat", milliseconds_text(core.heartbeat_interval)},
                       {"trace", std::string(name_of(core.trace))},
                       {"chaos", options.chaos ? "on" : "off"},
                       {"vizor", without_login(options.vizor_url)}}};
}

WallInstant wall_now() {
  return WallInstant(
      std::chrono::duration_cast<Duration>(std::chrono::system_clock::now().time_since_epoch()));
}

Instant instant_of(std::chrono::steady_clock::time_point time) {
  return Instant(std::chrono::duration_cast<Duration>(time.time_since_epoch()));
}

Encryption encryption_of(const NodeOptions& options) {
  return options.certs.empty() ? Encryption::none
         : options.insecure    ? Encryption::offered
                               : Encryption::required;
}

HttpServerOptions audited(HttpServerOptions http, Warden& warden) {
  if (warden.encryption() != Encryption::none) {
    http.on_turned_away = [&warden](const TurnedAway& it) {
      warden.audit({.from = it.remote, .what = it.what, .why = it.why},
                   instant_of(std::chrono::steady_clock::now()));
    };
  }
  return http;
}

HttpResponse chaos_is_off() {
  return json_error(403,
                    "forbidden",
                    "fault injection is disabled on this node; start it with -chaos to enable it");
}

}  // namespace

void OpenRequests::open(RequestKind kind, Instant taken, Done done) {
  open_.emplace(RequestId{++last_}, Open{std::move(done), kind, taken});
}

// With it the answer has gone to the socket, or to the thread that has it.
void OpenRequests::close(const Answer& answer) {
  const auto found = open_.find(answer.id);
  ensure(found != open_.end(), "a request is answered once");
  const Open asked = std::move(found->second);
  open_.erase(found);
  asked.done(answer);
  times_.add(
      asked.kind, answer.outcome, instant_of(std::chrono::steady_clock::now()) - asked.taken);
}

ApiLimits api_limits_of(const NodeOptions& options) {
  ApiLimits limits;
  limits.key_bytes_max = options.core.key_bytes_max;
  limits.value_bytes_max = options.core.value_bytes_max;
  limits.pairs_max = options.core.pairs_max;
  return limits;
}

HttpServerOptions http_options_of(const NodeOptions& options) {
  HttpServerOptions http;
  http.guard.hosts = options.hosts;
  http.answer_headers = {{std::string(node_mark), options.id.text}};
  http.body_bytes_max_of = api_body_bytes_max;
  http.goes_first = [](const std::string& path) {
    return is_chaos(path) || path == "/health" || api_goes_first(path);
  };
  http.say = detail_logger(LogLevel::warn, "HTTP server problem");
  http.certificates = options.certificates;
  http.requires_client_certificate = options.client_cert_auth;
  http.routes = api_route_names().size();
  leave_files_free(http, options.files_max);
  return http;
}

NodeHttp::NodeHttp(const NodeOptions& options,
                   NodeHttpOutlets outlets,
                   Warden& warden,
                   Mailbox& own)
    : outlets_(std::move(outlets)),
      limits_(api_limits_of(options)),
      facts_(facts_of(options)),
      started_(outlets_.now()),
      gate_(warden,
            {.now = outlets_.now,
             .wall = wall_now,
             .ask = outlets_.ask,
             .post = [&own](Mailbox::Work work) { own.put(std::move(work)); }}),
      etcd_(std::make_shared<EtcdStore>(
          gate_,
          EtcdOptions{.own = options.id,
                      .leader_contact = outlets_.leader_contact,
                      .election_timeout = options.core.election_timeout,
                      .key_bytes_max = options.core.key_bytes_max,
                      .value_bytes_max = options.core.value_bytes_max,
                      .scheme = options.certs.empty() ? "http://" : "https://"})) {}

void NodeHttp::handle(HttpRequest&& request, HttpRespond&& respond) {
  if (is_of_etcd(request.path)) {
    return answer_etcd_request(etcd_, request, respond);
  }
  const Need need = is_chaos(request.path) ? Need::chaos : api_need_of(request);
  if (need == Need::keys && gate_.stands_open()) {
    return on_api(nullptr, std::move(request), std::move(respond));
  }
  const auto visit =
      std::make_shared<Visit>(gate_, visitor_of(request), need, audit_text_of(request));
  visit->admit([this, visit, request = std::move(request), respond = std::move(respond)](
                   const Admission& refusal) mutable {
    if (refusal) {
      respond(render_failure(*refusal));
    } else if (is_chaos(request.path)) {
      on_chaos(std::move(request), std::move(respond));
    } else {
      on_api(visit, std::move(request), std::move(respond));
    }
  });
}

void NodeHttp::on_chaos(HttpRequest&& request, HttpRespond&& respond) {
  if (!outlets_.order) {
    return respond(chaos_is_off());
  }
  outlets_.order(std::move(request), std::move(respond));
}

void NodeHttp::on_api(const Admitted& visit, HttpRequest&& request, HttpRespond&& respond) {
  const Instant began = instant_of(request.began);
  auto read = read_api(std::move(request), limits_);
  if (auto* refusal = std::get_if<HttpResponse>(&read)) {
    respond(std::move(*refusal));
    return;
  }
  auto& call = std::get<ApiCall>(read);
  const Instant now = outlets_.now();
  facts_.uptime = now - started_;
  facts_.time = wall_now();
  facts_.silence = std::max(now - outlets_.turned(), Duration(0));
  if (call.topic.route == ApiRoute::metrics) {
    outlets_.measure([respond = std::move(respond), route = call.topic.number](HttpResponse all) {
      all.route = route;
      respond(std::move(all));
    });
    return;
  }
  if (call.topic.route == ApiRoute::roster) {
    return serve_roster(std::move(call), visit, respond);
  }
  if (!call.request) {
    respond(render_local(call.topic, facts_));
    return;
  }
  if (call.topic.route == ApiRoute::backup) {
    const auto ask = [this, visit](Request wanted, Duration patience, OpenRequests::Done done) {
      gate_.ask(visit.get(), std::move(wanted), outlets_.now() + patience, {}, std::move(done));
    };
    return answer_backup(call.topic, facts_, ask, respond);
  }
  if (call.topic.route == ApiRoute::watch) {
    gate_.ask(
        visit.get(),
        Request(*call.request),
        now + call.timeout,
        {std::move(call.trace), began},
        [this, visit, topic = call.topic, request = *call.request, respond = std::move(respond)](
            const Answer& answer) { answer_watch(visit, topic, request, answer, respond); });
    return;
  }
  // The answer brings its way back along; a small one, as the heap has it at hand.
  gate_.ask(visit.get(),
            *std::move(call.request),
            now + call.timeout,
            {std::move(call.trace), began},
            [this, topic = std::move(call.topic), respond = std::move(respond)](
                const Answer& answer) { respond(render_answer(topic, answer, facts_)); });
}

// An answer of the replica is a piece of this one. The next is asked for when the client has taken
// it: so the only thing that is kept for a watch is where it goes on.
void NodeHttp::answer_watch(const Admitted& visit,
                            const ApiTopic& topic,
                            const Request& request,
                            const Answer& answer,
                            const HttpRespond& respond) {
  HttpResponse response = render_answer(topic, answer, facts_);
  if (const auto* watched = std::get_if<Watched>(&answer.outcome)) {
    const auto rest = std::make_shared<WatchRequest>(std::get<WatchRequest>(request));
    rest->at_once = false;
    rest->continues = true;
    rest->from = watched->told.next;
    response.more = [this, visit, topic, rest](const HttpGoOn& go_on) {
      if (visit != nullptr) {
        visit->on_lost([form = topic.form, go_on](const Refused& why) {
          go_on({.bytes = render_end(form, render_failure(why)), .last = true});
        });
      }
      gate_.ask(visit.get(),
                *rest,
                outlets_.now() + topic.form.mark,
                {},
                [this, topic, rest, go_on](const Answer& it) {
                  if (const auto* more = std::get_if<Watched>(&it.outcome)) {
                    rest->from = more->told.next;
                    go_on({.bytes = render_events(topic.form, more->told, it.revisions.revision)});
                  } else {
                    const HttpResponse why = render_answer(topic, it, facts_);
                    go_on({.bytes = render_end(topic.form, why), .last = true});
                  }
                });
    };
  }
  respond(std::move(response));
}

struct NodeFront::Desk {
  explicit Desk(asio::io_context& loop) : own(loop), replies(loop) {}

  asio::io_context& own;
  Mailbox replies;
  std::optional<NodeHttp> http;
};

NodeFront::NodeFront(asio::io_context& loop, const NodeOptions& options, NodeHttpOutlets outlets)
    : outlets_(std::move(outlets)),
      warden_(encryption_of(options), outlets_.audit),
      questions_(loop),
      threads_(loop,
               audited(http_options_of(options), warden_),
               options.http_threads,
               [&](asio::io_context& own) { return open_desk(loop, own, options); }) {
  warden_.on_change([this] {
    for (const auto& desk : desks_) {
      desk->replies.put([&gate = desk->http->gate()] { gate.judge_again(); });
    }
  });
  threads_.on_http2([this](asio::io_context& own) { return take_grpc(own); });
  threads_.listen(options.http_listen.host, options.http_listen.port);
}

// On the thread that has the connection, as all else that comes by it.
HttpTake NodeFront::take_grpc(asio::io_context& own) {
  const auto desk =
      std::ranges::find_if(desks_, [&](const auto& one) { return &one->own == &own; });
  ensure(desk != desks_.end(), "each server has a desk");
  return [&http = *(*desk)->http](HttpTakeover connection) {
    GrpcLimits limits;
    limits.say = detail_logger(LogLevel::warn, "gRPC server problem");
    return serve_grpc(std::move(connection), limits, answer_etcd_calls(http.etcd()));
  };
}

void NodeFront::end_leader_bound_streams() {
  for (const auto& desk : desks_) {
    desk->replies.put([etcd = desk->http->etcd()] { etcd->end_leader_bound_streams(); });
  }
}

NodeFront::~NodeFront() { warden_.stop_working(); }

HttpHandler NodeFront::open_desk(asio::io_context& loop,
                                 asio::io_context& own,
                                 const NodeOptions& options) {
  Desk& desk = *desks_.emplace_back(std::make_unique<Desk>(own));
  desk.http.emplace(
      options, &own == &loop ? outlets_ : across(desk.replies), warden_, desk.replies);
  return [&desk](HttpRequest&& request, HttpRespond&& respond) {
    desk.http->handle(std::move(request), std::move(respond));
  };
}

// There and back by mailbox: who asks is woken once for all answers that one turn of the loop gave.
NodeHttpOutlets NodeFront::across(Mailbox& replies) {
  const auto back = [&replies](HttpRespond respond) -> HttpRespond {
    return [&replies, respond = std::move(respond)](HttpResponse response) {
      replies.put([respond, response = std::move(response)] { respond(response); });
    };
  };
  NodeHttpOutlets out{
      .now = outlets_.now, .turned = outlets_.turned, .ask = {}, .order = {}, .measure = {}};
  out.leader_contact = outlets_.leader_contact;
  out.ask = [this, &replies](
                Request request, Instant deadline, AskedBy by, OpenRequests::Done done) {
    auto reply = [&replies, done = std::move(done)](const Answer& answer) mutable {
      replies.put([done = std::move(done), answer] { done(answer); });
    };
    questions_.put([this,
                    request = std::move(request),
                    deadline,
                    by = std::move(by),
                    reply = std::move(reply)]() mutable {
      outlets_.ask(std::move(request), deadline, std::move(by), std::move(reply));
    });
  };
  if (outlets_.order) {
    out.order = [this, back](HttpRequest request, HttpRespond respond) {
      questions_.put([this, request = std::move(request), reply = back(std::move(respond))] {
        outlets_.order(request, reply);
      });
    };
  }
  out.measure = [this, back](HttpRespond respond) {
    questions_.put([this, reply = back(std::move(respond))] { outlets_.measure(reply); });
  };
  return out;
}

}  // namespace graftd
