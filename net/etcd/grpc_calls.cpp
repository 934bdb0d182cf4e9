#include "net/etcd/grpc_calls.hpp"

#include "net/etcd/handler.hpp"
#include "net/etcd/methods.hpp"

#include <fmt/format.h>

#include <expected>
#include <string>
#include <utility>

namespace graftd::etcd {

namespace {

// Returns etcd's error for an unknown method name such as "/etcdserverpb.KV/Nope".
grpc::Status unknown_method(std::string_view name) {
  const std::size_t slash = name.rfind('/');
  const std::string service(name.substr(std::min<std::size_t>(1, name.size()), slash - 1));
  return {grpc::StatusCode::unimplemented,
          slash == std::string_view::npos || slash == 0
              ? fmt::format("malformed method name: \"{}\"", name)
              : fmt::format("unknown method {} for service {}", name.substr(slash + 1), service)};
}

}  // namespace

grpc::CallFactory make_call_factory(std::shared_ptr<ServiceContext> context) {
  return
      [context = std::move(context)](
          const grpc::CallMetadata& metadata) -> std::expected<grpc::AcceptedCall, grpc::Status> {
        const Method* method = find_method(metadata.method);
        if (method == nullptr) {
          // Header compression lets a client repeat a long name for free.
          metadata.meter->record().method = metadata.method.substr(0, 256);
          return std::unexpected(unknown_method(metadata.meter->record().method));
        }
        CallOptions options{.credentials = {metadata.remote,
                                            metadata.peer_identity,
                                            metadata.authorization,
                                            metadata.account,
                                            metadata.meter,
                                            metadata.is_from_gateway},
                            .requires_leader = metadata.requires_leader,
                            .timeout = metadata.timeout,
                            .wire_format = WireFormat::protobuf,
                            .charges = metadata.charges};
        return grpc::AcceptedCall{.call = Handler::open(*method, context, std::move(options)),
                                  .is_streaming = method->is_long_lived(),
                                  .is_public = method->required == auth::RequiredPermission::none,
                                  .counters = context->counters_of(*method)};
      };
}

}  // namespace graftd::etcd
