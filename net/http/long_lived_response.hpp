#pragma once

#include "net/clients/client_budget.hpp"
#include "net/http/message.hpp"

#include <functional>
#include <utility>

namespace graftd::http {

// The resources of an open streamed or deferred response: one of its
// client's streams, the memory of the request, and the callbacks that keep the handler alive.
class LongLivedResponse {
 public:
  // Takes Response::on_shutdown out of `response`. Returns false, and takes nothing, if the client
  // may not have another stream. Requires: !is_open().
  bool try_open(net::ClientAccount& account, Response& response, net::Charge& request_memory) {
    stream_ = account.try_charge(net::Resource::streams);
    if (stream_) {
      request_memory_ = std::move(request_memory);
      on_shutdown_ = std::move(response.on_shutdown);
    }
    return is_open();
  }

  bool is_open() const { return static_cast<bool>(stream_); }

  // Takes Response::deferred out of `response`, and calls it with `responder`.
  void defer(Response& response, const Responder& responder) {
    deferred_ = std::move(response.deferred);
    deferred_(responder);
  }

  // Calls Response::on_shutdown. Returns false if there is none.
  bool notify_of_shutdown() const {
    if (!on_shutdown_) {
      return false;
    }
    on_shutdown_();
    return true;
  }

  // Releases the handler, which must not be on the stack, and then the charges.
  void close() {
    deferred_ = nullptr;
    on_shutdown_ = nullptr;
    stream_.reset();
    request_memory_.reset();
  }

 private:
  std::function<void(const Responder&)> deferred_;
  std::function<void()> on_shutdown_;
  net::Charge stream_;
  net::Charge request_memory_;
};

}  // namespace graftd::http
