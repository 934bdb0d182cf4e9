#pragma once

#include "net/etcd/gateway.hpp"
#include "test/net/auth/node.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::test {

// A node of one, asked as etcd's clients do, in JSON and without a network. Time stands still.
class EtcdNode : public AuthNode {
 public:
  const std::shared_ptr<etcd::ServiceContext>& context() const { return context_; }

  // The answer to `path` behind /v3; one that goes on has its beginning alone.
  http::Response call(std::string_view path, std::string body) {
    http::Response result;
    start_call(path, std::move(body), result);
    return result;
  }

  // The same into `told`, which has to stay: it may come with the answer to a later request. Until
  // then its status is 0.
  void start_call(std::string_view path, std::string body, http::Response& result) {
    http::Request request;
    request.method = "POST";
    request.path = "/v3" + std::string(path);
    request.body = std::move(body);
    result.status = 0;
    const http::Responder respond = [&](http::Response response) { result = std::move(response); };
    etcd::handle_gateway_request(context_, request, [&](http::Response response) {
      if (response.deferred) {
        clients_.push_back(response.deferred);
        response.deferred(respond);
      } else {
        respond(std::move(response));
      }
    });
    run_pending();
  }

  // Whoever asked last for what takes long, and waits for it.
  void disconnect() {
    clients_.pop_back();
    run_pending();
  }

  // The next piece of an answer that goes on; empty: there is none yet.
  std::string next_chunk(const http::Response& response) {
    std::string bytes;
    response.next_chunk([&bytes](const http::Chunk& chunk) { bytes = chunk.bytes; });
    run_pending();
    return bytes;
  }

 private:
  std::shared_ptr<etcd::ServiceContext> context_ = std::make_shared<etcd::ServiceContext>(
      authorizer, etcd::Options{.node_id = {"n0"}, .value_bytes_max = 100});
  std::vector<std::function<void(const http::Responder&)>> clients_;
};

}  // namespace graftd::test
