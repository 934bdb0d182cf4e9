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

// A single-node cluster that tests call through the etcd JSON gateway, without a network. The
// replica's clock never advances, and values are limited to 100 bytes.
class EtcdNode : public AuthNode {
 public:
  const std::shared_ptr<etcd::ServiceContext>& context() const { return context_; }

  // Posts `body` to "/v3" + `path` and returns the response. For a streaming response, this is only
  // the first part; read the rest with next_chunk(). Use start_call() for a call that may block.
  http::Response call(std::string_view path, std::string body, http::Headers headers = {}) {
    http::Response result;
    start_call(path, std::move(body), result, std::move(headers));
    return result;
  }

  // Posts `body` to "/v3" + `path` and stores the response in `result`, whose status is 0 until
  // then. `result` must outlive the call, because a blocking call such as a lock may complete only
  // during a later request.
  void start_call(std::string_view path,
                  std::string body,
                  http::Response& result,
                  http::Headers headers = {}) {
    http::Request request;
    request.headers = std::move(headers);
    request.method = "POST";
    request.path = "/v3" + std::string(path);
    request.body = std::move(body);
    request.account = budget_->open_account("127.0.0.1:1", [](net::Resource /*scarce*/) {});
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

  // Simulates a disconnect of the client that made the latest call with a deferred response, such
  // as a lock. Requires: there has been such a call.
  void disconnect() {
    clients_.pop_back();
    run_pending();
  }

  // Returns the next chunk of a streaming response, or an empty string if none is available yet. In
  // that case the chunk that arrives next is discarded.
  std::string next_chunk(const http::Response& response) {
    const auto bytes = std::make_shared<std::string>();
    response.next_chunk(
        [bytes](const http::Chunk& chunk) { *bytes = chunk.bytes + chunk.parts.join(); });
    run_pending();
    return *bytes;
  }

 private:
  std::shared_ptr<net::ClientBudget> budget_ = std::make_shared<net::ClientBudget>();
  std::shared_ptr<etcd::ServiceContext> context_ =
      std::make_shared<etcd::ServiceContext>(authorizer, etcd::Options{});
  // One entry per deferred response. Destroying an entry simulates a disconnect of its client.
  std::vector<std::function<void(const http::Responder&)>> clients_;
};

}  // namespace graftd::test
