#pragma once

#include "net/etcd/service_context.hpp"
#include "net/grpc/call.hpp"

#include <memory>

namespace graftd::etcd {

// Etcd's calls as gRPC carries them.
grpc::CallFactory make_call_factory(std::shared_ptr<ServiceContext> context);

}  // namespace graftd::etcd
