#pragma once

#include <string>

namespace graftd::net {

// An error as a client receives it.
struct ClientError {
  // An error code of the HTTP API or the name of a gRPC status. It comes from a fixed set and
  // reveals nothing about the client or its keys, so it can be the label of a metric.
  std::string code;
  std::string message;  // May quote the request.
};

}  // namespace graftd::net
