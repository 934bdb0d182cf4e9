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
class EtcdNode : public GatedNode {
 public:
  const std::shared_ptr<EtcdStore>& store() const { return store_; }

  // The answer to `path` behind /v3; one that goes on has its beginning alone.
  HttpResponse ask(std::string_view path, std::string body) {
    HttpResponse told;
    begin(path, std::move(body), told);
    return told;
  }

  // The same into `told`, which has to stay: it may come with the answer to a later request. Until
  // then its status is 0.
  void begin(std::string_view path, std::string body, HttpResponse& told) {
    HttpRequest request;
    request.method = "POST";
    request.path = "/v3" + std::string(path);
    request.body = std::move(body);
    told.status = 0;
    const HttpRespond respond = [&](HttpResponse response) { told = std::move(response); };
    answer_etcd_request(store_, request, [&](HttpResponse response) {
      if (response.later) {
        clients_.push_back(response.later);
        response.later(respond);
      } else {
        respond(std::move(response));
      }
    });
    work();
  }

  // Whoever asked last for what takes long, and waits for it.
  void leave() {
    clients_.pop_back();
    work();
  }

  // The next piece of an answer that goes on; empty: there is none yet.
  std::string more(const HttpResponse& response) {
    std::string piece;
    response.more([&piece](const HttpPiece& next) { piece = next.bytes; });
    work();
    return piece;
  }

 private:
  std::shared_ptr<EtcdStore> store_ =
      std::make_shared<EtcdStore>(gate, EtcdOptions{.own = {"n0"}, .value_bytes_max = 100});
  std::vector<std::function<void(const HttpRespond&)>> clients_;
};

}  // namespace graftd::test
