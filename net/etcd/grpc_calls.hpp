#pragma once

#include "net/etcd/service_context.hpp"
#include "net/grpc/call.hpp"

#include <memory>

namespace graftd::etcd {

// Returns the factory that a gRPC connection uses to create the handler for each etcd RPC. The
// factory rejects unknown methods with UNIMPLEMENTED. Use it only on the thread of `context`.
grpc::CallFactory make_call_factory(std::shared_ptr<ServiceContext> context);

}  // namespace graftd::etcd
