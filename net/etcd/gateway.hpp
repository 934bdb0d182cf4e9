#pragma once

#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"

#include <memory>
#include <string_view>

namespace graftd::etcd {

// Whether etcd's clients mean this path: /v3/..., as its JSON gateway has them, and /health.
bool is_gateway_path(std::string_view path);

// Etcd's calls as JSON over HTTP/1.1 carries them.
void handle_gateway_request(const std::shared_ptr<ServiceContext>& context,
                            const http::Request& request,
                            const http::Responder& respond);

}  // namespace graftd::etcd
