#include "net/etcd/grpc_calls.hpp"

#include "net/etcd/handler.hpp"
#include "net/etcd/methods.hpp"

#include <string>
#include <utility>

namespace graftd {

namespace {

std::string to_binary(const ProtoMessage& message) { return message.SerializeAsString(); }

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
  return
      [store = std::move(store)](const GrpcHead& head) -> std::variant<GrpcAnswerer, GrpcStatus> {
        const EtcdMethod* method = find_etcd_method(head.method);
        if (method == nullptr) {
          return unknown_method(head.method);
        }
        EtcdCallOptions options{.credentials = {head.remote, head.certified, head.authorization},
                                .requires_leader = head.requires_leader,
                                .encode = to_binary};
        return GrpcAnswerer{EtcdHandler::open(*method, store, std::move(options)),
                            method->is_long_lived()};
      };
}

}  // namespace graftd
