#include "net/etcd/gateway.hpp"

#include "net/api/users.hpp"
#include "net/etcd/handler.hpp"
#include "net/etcd/json.hpp"
#include "net/etcd/methods.hpp"

#include <array>
#include <utility>

namespace graftd {

namespace {

// /v3alpha is gone in etcd 3.4, but python3-etcd3gw still asks there.
constexpr std::array<std::string_view, 3> prefixes = {"/v3/", "/v3beta/", "/v3alpha/"};

// Returns one line of a streamed body. Clients parse each chunk separately, so the message and its
// newline must be sent in the same chunk.
std::string result_line(const std::string& message) { return "{\"result\":" + message + "}\n"; }

HttpResponse unary_response(GrpcOutput output) {
  auto* message = std::get_if<std::string>(&output);
  return message != nullptr ? json_response(200, std::move(*message))
                            : json_failure(std::get<GrpcStatus>(output));
}

// Returns a JSON response whose body is exactly `body`, without an added newline.
HttpResponse verbatim_response(unsigned status, std::string body) {
  HttpResponse response = json_response(status, "");
  response.body = std::move(body);
  return response;
}

// Returns a chunked response that starts with `first` and continues with the output of `handler`.
// The response owns the handler, so closing the connection cancels the call.
HttpResponse stream_response(std::shared_ptr<EtcdHandler> handler, std::string first) {
  HttpResponse response = verbatim_response(200, std::move(first));
  response.more = [handler = std::move(handler)](const HttpGoOn& write_chunk) {
    handler->pull([write_chunk](const GrpcOutput& output) {
      if (const auto* message = std::get_if<std::string>(&output)) {
        return write_chunk({.bytes = result_line(*message)});
      }
      const auto& status = std::get<GrpcStatus>(output);
      write_chunk(
          {.bytes = status.code == GrpcCode::ok ? "" : stream_failure(status), .last = true});
    });
  };
  return response;
}

// Returns the response for a unary call that can wait indefinitely. The response owns the handler,
// so closing the connection cancels the call.
HttpResponse deferred_response(std::shared_ptr<EtcdHandler> handler) {
  HttpResponse response = verbatim_response(200, "");
  response.later = [handler = std::move(handler)](const HttpRespond& respond) {
    handler->pull([respond](GrpcOutput output) { respond(unary_response(std::move(output))); });
  };
  return response;
}

// Sends the output of `handler` as the HTTP response, and gives the handler an owner.
void respond_with_output(const EtcdMethod& method,
                         const std::shared_ptr<EtcdHandler>& handler,
                         const HttpRespond& respond) {
  if (method.waits) {
    return respond(method.streams ? stream_response(handler, "") : deferred_response(handler));
  }
  // The first output determines the HTTP status. It arrives within a timeout; until then the
  // callback, which the handler stores, keeps the handler alive.
  handler->pull([handler, respond, streams = method.streams](GrpcOutput output) {
    if (!streams) {
      return respond(unary_response(std::move(output)));
    }
    if (const auto* status = std::get_if<GrpcStatus>(&output)) {
      return respond(verbatim_response(http_status_of(status->code), stream_failure(*status)));
    }
    respond(stream_response(handler, result_line(std::get<std::string>(output))));
  });
}

void call_method(const EtcdMethod& method,
                 const std::shared_ptr<EtcdStore>& store,
                 const HttpRequest& request,
                 const HttpRespond& respond) {
  const auto reject = [&respond](std::string error) {
    respond(json_failure({GrpcCode::invalid_argument, std::move(error)}));
  };
  const std::optional<JsonBody> body = split_json(request.body, *method.request().GetDescriptor());
  if (!body) {
    return reject("the body is not a JSON object");
  }
  const std::string* has_leader = request.header("grpc-metadata-hasleader");
  EtcdCallOptions options{.credentials = visitor_of(request),
                          .requires_leader = has_leader != nullptr && *has_leader == "true",
                          .encode = to_json};
  const std::shared_ptr<EtcdHandler> handler = EtcdHandler::open(method, store, std::move(options));
  for (const std::string_view document : body->documents) {
    std::unique_ptr<ProtoMessage> message(method.request().New());
    if (std::string error = read_json(document, *message); !error.empty()) {
      return reject(std::move(error));
    }
    handler->on_parsed_message(std::move(message));
    if (!method.streams) {
      break;
    }
  }
  // A unary method uses only the first document, so an error in a later one is ignored.
  if (!body->error.empty() && (method.streams || body->documents.empty())) {
    return reject(body->error);
  }
  handler->on_half_close();
  respond_with_output(method, handler, respond);
}

void answer_health_page(const std::shared_ptr<EtcdStore>& store, const HttpRespond& respond) {
  store->ask(StatusRequest{}, [respond](const Answer& answer) {
    const auto* status = std::get_if<StatusReport>(&answer.outcome);
    const bool is_well = status != nullptr && status->leader.has_value();
    respond(json_response(is_well ? 200 : 503,
                          is_well ? R"({"health":"true","reason":""})"
                                  : R"({"health":"false","reason":"RAFT NO LEADER"})"));
  });
}

}  // namespace

bool is_of_etcd(std::string_view path) {
  return path == "/health" || std::ranges::any_of(prefixes, [path](std::string_view prefix) {
           return path.starts_with(prefix);
         });
}

void answer_etcd_request(const std::shared_ptr<EtcdStore>& store,
                         const HttpRequest& request,
                         const HttpRespond& respond) {
  const std::string_view path = request.path;
  const bool asks_health = path == "/health";
  const EtcdMethod* method = find_etcd_path(path.substr(std::min(path.find('/', 1), path.size())));
  if (!asks_health && method == nullptr) {
    return respond(json_failure({GrpcCode::not_found, "Not Found"}));
  }
  if (request.method != "POST" && !(asks_health && request.method == "GET")) {
    return respond(json_failure({GrpcCode::unimplemented, "Method Not Allowed"}));
  }
  if (asks_health) {
    return answer_health_page(store, respond);
  }
  call_method(*method, store, request, respond);
}

}  // namespace graftd
