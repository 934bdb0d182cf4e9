#pragma once

#include "net/etcd/service_context.hpp"
#include "net/http/server.hpp"

#include <memory>
#include <string_view>

namespace graftd {

// Whether etcd's clients mean this path: /v3/..., as its JSON gateway has them, and /health.
bool is_of_etcd(std::string_view path);

// Etcd's calls as JSON over HTTP/1.1 carries them.
void answer_etcd_request(const std::shared_ptr<EtcdStore>& store,
                         const HttpRequest& request,
                         const HttpRespond& respond);

}  // namespace graftd
