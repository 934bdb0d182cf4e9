#include "net/etcd/gateway.hpp"

#include "net/etcd/handler.hpp"
#include "net/etcd/json.hpp"
#include "net/etcd/methods.hpp"
#include "net/etcd/start_gate.hpp"
#include "net/grpc/call_stats.hpp"
#include "net/http/conditions.hpp"
#include "net/service/credentials.hpp"

#include <array>
#include <utility>

namespace graftd::etcd {

namespace {

// etcd 3.4 removed /v3alpha, but python3-etcd3gw still uses it.
constexpr std::array<std::string_view, 3> gateway_prefixes = {"/v3/", "/v3beta/", "/v3alpha/"};

// Returns one line of a streamed body. Clients parse each chunk separately, so the message and its
// newline must be sent in the same chunk.
std::string result_line(const std::string& message) { return "{\"result\":" + message + "}\n"; }

// Like result_line(), without copying the shared parts of `message`.
net::OutputParts result_parts(net::OutputParts message) {
  message.prefix.insert(0, "{\"result\":");
  message.suffix += "}\n";
  return message;
}

http::Response unary_response(grpc::Output output) {
  auto* message = std::get_if<std::string>(&output);
  return message != nullptr ? http::json_response(200, std::move(*message))
                            : json_error_response(std::get<grpc::Status>(output));
}

// Returns a JSON response whose body is exactly `body`, without an added newline.
http::Response verbatim_response(unsigned status, std::string body) {
  http::Response response = http::json_response(status, "");
  response.body = std::move(body);
  return response;
}

// A handler whose output is counted in the gRPC metrics, as etcd counts the calls of its gateway.
// This class also counts the errors, which may come after the HTTP status.
class CountedHandler {
 public:
  CountedHandler(const Method& method,
                 const ServiceContext& context,
                 std::shared_ptr<Handler> handler,
                 std::shared_ptr<net::RequestMeter> meter)
      : handler_(std::move(handler)),
        meter_(std::move(meter)),
        recorder_(std::make_shared<grpc::CallRecorder>(context.counters_of(method))),
        is_streaming_(method.is_streaming) {}

  void pull(grpc::OutputCallback callback) const {
    handler_->pull([recorder = recorder_,
                    meter = meter_,
                    is_streaming = is_streaming_,
                    callback = std::move(callback)](grpc::Output output) {
      const auto* piece = std::get_if<grpc::MessagePiece>(&output);
      if (const auto* status = std::get_if<grpc::Status>(&output)) {
        recorder->finish(status->code);
        if (status->code != grpc::StatusCode::ok && meter != nullptr) {
          meter->on_error(grpc::to_client_error(*status));
          meter->ignore_errors();
        }
      } else if (piece == nullptr || piece->is_last) {
        recorder->counters().sent_messages.add();
        if (!is_streaming) {
          recorder->finish(grpc::StatusCode::ok);
        }
      }
      callback(std::move(output));
    });
  }

  void on_shutdown() const { handler_->on_shutdown(); }

 private:
  std::shared_ptr<Handler> handler_;
  std::shared_ptr<net::RequestMeter> meter_;
  std::shared_ptr<grpc::CallRecorder> recorder_;
  bool is_streaming_;
};

// Returns a chunked response that starts with `first` and continues with the output of `handler`.
// The response owns the handler, so closing the connection cancels the call.
http::Response stream_response(CountedHandler handler, std::string first) {
  http::Response response = verbatim_response(200, std::move(first));
  response.on_shutdown = [handler] { handler.on_shutdown(); };
  response.next_chunk = [handler = std::move(handler)](const http::ChunkWriter& write_chunk) {
    handler.pull([write_chunk](grpc::Output output) {
      if (auto* parts = std::get_if<net::OutputParts>(&output)) {
        return write_chunk({.bytes = "", .parts = result_parts(std::move(*parts))});
      }
      if (const auto* message = std::get_if<std::string>(&output)) {
        return write_chunk({.bytes = result_line(*message)});
      }
      const auto& status = std::get<grpc::Status>(output);
      write_chunk({.bytes = status.code == grpc::StatusCode::ok ? "" : stream_error_line(status),
                   .last = true});
    });
  };
  return response;
}

// Returns a chunked response for a message in pieces, of which `first` is the first.
http::Response piecewise_response(CountedHandler handler, std::string first) {
  http::Response response = verbatim_response(200, std::move(first));
  response.next_chunk = [handler = std::move(handler)](const http::ChunkWriter& write_chunk) {
    handler.pull([write_chunk](grpc::Output output) {
      // After an error, dropping `write_chunk` closes the connection, so the client cannot mistake
      // the response for a complete one.
      if (auto* piece = std::get_if<grpc::MessagePiece>(&output)) {
        piece->bytes += piece->is_last ? "\n" : "";
        write_chunk({.bytes = std::move(piece->bytes), .last = piece->is_last});
      }
    });
  };
  return response;
}

// Returns the response for a unary call that can wait indefinitely. The response owns the handler,
// so closing the connection cancels the call.
http::Response deferred_response(CountedHandler handler) {
  http::Response response = verbatim_response(200, "");
  response.on_shutdown = [handler] { handler.on_shutdown(); };
  response.deferred = [handler = std::move(handler)](const http::Responder& respond) {
    handler.pull([respond](grpc::Output output) { respond(unary_response(std::move(output))); });
  };
  return response;
}

// Sends the output of `handler` as the HTTP response, and gives the handler an owner.
void respond_with_output(const Method& method,
                         const CountedHandler& handler,
                         const http::Responder& respond) {
  if (method.is_blocking) {
    return respond(method.is_streaming ? stream_response(handler, "") : deferred_response(handler));
  }
  // The first output determines the HTTP status. It arrives within a timeout; until then the
  // callback, which the handler stores, keeps the handler alive.
  handler.pull([handler, respond, streams = method.is_streaming](grpc::Output output) {
    if (auto* piece = std::get_if<grpc::MessagePiece>(&output)) {
      return respond(piecewise_response(handler, std::move(piece->bytes)));
    }
    if (!streams) {
      return respond(unary_response(std::move(output)));
    }
    if (const auto* status = std::get_if<grpc::Status>(&output)) {
      return respond(verbatim_response(to_http_status(status->code), stream_error_line(*status)));
    }
    const auto* parts = std::get_if<net::OutputParts>(&output);
    respond(stream_response(
        handler, result_line(parts != nullptr ? parts->join() : std::get<std::string>(output))));
  });
}

bool requires_leader(const http::Request& request) {
  const std::string* has_leader = request.header("grpc-metadata-hasleader");
  return has_leader != nullptr && *has_leader == "true";
}

// Parses the body into request messages, passes them to a new handler, and responds with the
// handler's output.
void call_method(const Method& method,
                 const std::shared_ptr<ServiceContext>& context,
                 const http::Request& request,
                 const http::Responder& respond) {
  const auto memory = std::make_shared<net::Charge>();
  auto parsed =
      parse_json_requests(request.body, method, context->options(), *request.account, *memory);
  if (!parsed) {
    return respond(json_error_response(parsed.error()));
  }
  CallOptions options{
      .credentials = service::credentials_of(request),
      .requires_leader = requires_leader(request),
      .auth_context = std::static_pointer_cast<auth::AuthContext>(request.auth_context),
      .wire_format = WireFormat::json,
      .charges = method.is_long_lived() ? nullptr : memory};
  const std::shared_ptr<Handler> handler = Handler::open(method, context, std::move(options));
  const CountedHandler counted(method, *context, handler, request.meter);
  context->counters_of(method)->received_messages.add(parsed->size());
  for (std::unique_ptr<ProtoMessage>& message : *parsed) {
    handler->on_parsed_message(std::move(message));
  }
  handler->on_half_close();
  respond_with_output(method, counted, respond);
}

// Returns null if `path` names no method.
const Method* method_for(std::string_view path) {
  return find_method_by_path(path.substr(std::min(path.find('/', 1), path.size())));
}

// Returns the response that respond_with_output() sends for a call that fails at once.
http::Response denial_response(const Method& method, const grpc::Status& status) {
  if (!method.is_streaming) {
    return json_error_response(status);
  }
  http::Response response = verbatim_response(
      method.is_blocking ? 200 : to_http_status(status.code), stream_error_line(status));
  response.error = grpc::to_client_error(status);
  return response;
}

void authenticate_call(const std::shared_ptr<ServiceContext>& context,
                       const Method* method,
                       const std::shared_ptr<auth::AuthContext>& auth_context,
                       const http::Admission& admission) {
  auth_context->authenticate(
      [context, method, auth_context, admission](const auth::AuthOutcome& allowed) {
        if (allowed || method->survives(allowed.error())) {
          return admission.accept(auth_context);
        }
        const grpc::Status denial = denial_status(*auth_context, allowed.error());
        grpc::CallRecorder(context->counters_of(*method)).finish(denial.code);
        admission.reject(denial_response(*method, denial));
      });
}

}  // namespace

bool is_gateway_path(std::string_view path) {
  return std::ranges::any_of(gateway_prefixes,
                             [path](std::string_view prefix) { return path.starts_with(prefix); });
}

void authenticate_gateway_request(const std::shared_ptr<ServiceContext>& context,
                                  const http::Request& request,
                                  const http::Admission& admission) {
  const Method* method = request.method == "POST" ? method_for(request.path) : nullptr;
  if (method == nullptr) {
    return admission.accept();
  }
  const auto auth_context = std::make_shared<auth::AuthContext>(
      context->authorizer(),
      service::credentials_of(request),
      required_permission(*method, context->authorizer().service().rules()),
      std::string(method->name));
  if (context->start_gate().admits(*method, requires_leader(request))) {
    return authenticate_call(context, method, auth_context, admission);
  }
  context->start_gate().hold(
      {.method = method,
       .requires_leader = requires_leader(request),
       .account = request.account,
       .owner = request.account,
       .on_released = [weak = std::weak_ptr(context), method, auth_context, admission](
                          const std::expected<void, grpc::Status>& admitted) {
         if (!admitted) {
           admission.reject(denial_response(*method, admitted.error()));
         } else {
           authenticate_call(weak.lock(), method, auth_context, admission);
         }
       }});
}

void handle_gateway_request(const std::shared_ptr<ServiceContext>& context,
                            const http::Request& request,
                            const http::Responder& respond) {
  const Method* method = method_for(request.path);
  if (method == nullptr) {
    return respond(json_error_response({grpc::StatusCode::not_found, "Not Found"}));
  }
  if (request.method != "POST") {
    return respond(json_error_response({grpc::StatusCode::unimplemented, "Method Not Allowed"}));
  }
  if (const auto valid = http::validate_conditions(request, http::Conditions::none); !valid) {
    return respond(
        json_error_response({grpc::StatusCode::invalid_argument, "graftd: " + valid.error()}));
  }
  call_method(*method, context, request, respond);
}

}  // namespace graftd::etcd
