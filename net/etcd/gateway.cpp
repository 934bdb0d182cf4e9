#include "net/etcd/gateway.hpp"

#include "net/api/users.hpp"
#include "net/etcd/authenticated_call.hpp"
#include "net/etcd/json.hpp"
#include "net/etcd/methods.hpp"

#include <array>
#include <utility>

namespace graftd {

namespace {

// /v3alpha is gone in etcd 3.4, but python3-etcd3gw still asks there.
constexpr std::array<std::string_view, 3> prefixes = {"/v3/", "/v3beta/", "/v3alpha/"};

// One message with its newline in one piece: clients read piece by piece.
std::string line_of(const ProtoMessage& message) {
  return "{\"result\":" + to_json(message) + "}\n";
}

// A call under way. What may wait for any time belongs to its connection, and ends with it; what
// does not holds itself until it is answered.
class JsonCall : public std::enable_shared_from_this<JsonCall> {
 public:
  JsonCall(std::shared_ptr<EtcdCall> call, bool streams)
      : call_(std::move(call)), streams_(streams) {}

  void wait(const HttpRespond& respond) {
    HttpResponse response = json_response(200, "");
    response.body.clear();
    if (streams_) {
      response.more = [self = shared_from_this()](const HttpGoOn& go_on) { self->go_on(go_on); };
    } else {
      response.later = [self = shared_from_this()](const HttpRespond& later) {
        self->call_->next([later](EtcdNext next) { later(response_of(next)); });
      };
    }
    respond(std::move(response));
  }

  void answer(const HttpRespond& respond) {
    call_->next([self = shared_from_this(), respond](EtcdNext next) {
      if (!self->streams_) {
        return respond(response_of(next));
      }
      if (const auto* failure = std::get_if<GrpcStatus>(&next)) {
        HttpResponse refusal = json_response(http_status_of(failure->code), "");
        refusal.body = stream_failure(*failure);
        return respond(std::move(refusal));
      }
      const ProtoMessage& message = *std::get<std::unique_ptr<ProtoMessage>>(next);
      HttpResponse response = json_response(200, "");
      response.body = line_of(message);
      response.more = [self](const HttpGoOn& go_on) { self->go_on(go_on); };
      respond(std::move(response));
    });
  }

 private:
  static HttpResponse response_of(const EtcdNext& next) {
    const auto* message = std::get_if<std::unique_ptr<ProtoMessage>>(&next);
    return message != nullptr ? json_response(200, to_json(**message))
                              : json_failure(std::get<GrpcStatus>(next));
  }

  void go_on(const HttpGoOn& go_on) {
    call_->next([go_on](EtcdNext next) {
      if (const auto* message = std::get_if<std::unique_ptr<ProtoMessage>>(&next)) {
        return go_on({.bytes = line_of(**message)});
      }
      const auto& end = std::get<GrpcStatus>(next);
      go_on({.bytes = end.code == GrpcCode::ok ? "" : stream_failure(end), .last = true});
    });
  }

  std::shared_ptr<EtcdCall> call_;
  bool streams_;
};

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
  const auto documents = split_json(request.body);
  if (const auto* flaw = std::get_if<std::string>(&documents)) {
    return respond(json_failure({GrpcCode::invalid_argument, *flaw}));
  }
  const std::string* has_leader = request.header("grpc-metadata-hasleader");
  const std::shared_ptr<EtcdCall> call = open_call(
      *method, store, visitor_of(request), has_leader != nullptr && *has_leader == "true");
  for (const std::string& document : std::get<std::vector<std::string>>(documents)) {
    const std::unique_ptr<ProtoMessage> message(method->request().New());
    const std::string flaw = read_json(document, *message);
    if (!flaw.empty()) {
      return respond(json_failure({GrpcCode::invalid_argument, flaw}));
    }
    call->hear(*message);
    if (!method->streams) {
      break;
    }
  }
  call->hear_end();
  const auto answer = std::make_shared<JsonCall>(call, method->streams);
  method->waits ? answer->wait(respond) : answer->answer(respond);
}

}  // namespace graftd
