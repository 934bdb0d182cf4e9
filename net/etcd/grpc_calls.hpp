#pragma once

#include "net/etcd/service_context.hpp"
#include "net/grpc/call.hpp"

#include <memory>

namespace graftd {

// Etcd's calls as gRPC carries them.
GrpcOpen answer_etcd_calls(std::shared_ptr<EtcdStore> store);

}  // namespace graftd
