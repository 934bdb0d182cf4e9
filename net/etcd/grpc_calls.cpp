#include "net/etcd/grpc_calls.hpp"

#include "net/etcd/authenticated_call.hpp"

#include <string>
#include <utility>

namespace graftd {

namespace {

// etcd's own limit; what is larger than a message may be, the connection refuses.
constexpr std::size_t request_bytes_max = 3 << 19;  // 1.5 MiB

class BinaryCall : public GrpcCall {
 public:
  BinaryCall(const EtcdMethod& method, std::shared_ptr<EtcdCall> call)
      : method_(method), call_(std::move(call)) {}

  void hear(std::string_view message) override {
    const std::unique_ptr<ProtoMessage> asked(method_.request().New());
    if (message.size() > request_bytes_max) {
      return fail(etcd_error(GrpcCode::invalid_argument, "request is too large"));
    }
    if (!asked->ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return fail(
          {GrpcCode::invalid_argument, "grpc: cannot parse the request message for this method"});
    }
    call_->hear(*asked);
  }

  void hear_end() override { call_->hear_end(); }

  void next(GrpcTake take) override {
    if (failure_) {
      return take(*failure_);
    }
    take_ = std::move(take);
    call_->next([this](EtcdNext next) {  // the call goes with this
      if (auto* status = std::get_if<GrpcStatus>(&next)) {
        give(std::move(*status));
      } else {
        give(std::get<std::unique_ptr<ProtoMessage>>(next)->SerializeAsString());
      }
    });
  }

 private:
  void fail(GrpcStatus status) {
    failure_ = std::move(status);
    give(*failure_);
  }

  void give(GrpcNext next) {
    if (const GrpcTake take = std::exchange(take_, nullptr)) {
      take(std::move(next));
    }
  }

  const EtcdMethod& method_;
  std::shared_ptr<EtcdCall> call_;
  GrpcTake take_;
  std::optional<GrpcStatus> failure_;
};

// "/etcdserverpb.KV/Nope" as etcd names it.
GrpcStatus unknown_method(std::string_view name) {
  const std::size_t slash = name.rfind('/');
  const std::string service(name.substr(std::min<std::size_t>(1, name.size()), slash - 1));
  return {
      GrpcCode::unimplemented,
      slash == std::string_view::npos || slash == 0
          ? "malformed method name: \"" + std::string(name) + "\""
          : "unknown method " + std::string(name.substr(slash + 1)) + " for service " + service};
}

}  // namespace

GrpcOpen answer_etcd_calls(std::shared_ptr<EtcdStore> store) {
  return [store =
              std::move(store)](const GrpcHead& head) -> std::variant<GrpcAnswerer, GrpcStatus> {
    const EtcdMethod* method = find_etcd_method(head.method);
    if (method == nullptr) {
      return unknown_method(head.method);
    }
    auto call = open_call(
        *method, store, {head.remote, head.certified, head.authorization}, head.requires_leader);
    return GrpcAnswerer{std::make_unique<BinaryCall>(*method, std::move(call)),
                        method->streams || method->waits};
  };
}

}  // namespace graftd
