// What etcd's clients send to a node: HTTP/2 with gRPC and protobuf in it, or JSON, over loopback,
// and answered by a replica.

#include "net/etcd/grpc_calls.hpp"
#include "net/grpc/connection.hpp"
#include "test/fuzz/fuzz.hpp"
#include "test/fuzz/loopback.hpp"
#include "test/net/etcd/node.hpp"

#include <memory>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace graftd;
  static std::unique_ptr<test::EtcdNode> node;
  static fuzz::LoopbackServer server(
      {.body_bytes_max = 1 << 16},
      [](const http::Request& request, const http::Responder& respond) {
        etcd::handle_gateway_request(node->context(), request, respond);
      });
  static const bool http2_enabled = [] {
    server.server().on_http2([](http::ConnectionHandoff handoff) {
      return grpc::serve(std::move(handoff), {}, etcd::make_call_factory(node->context()));
    });
    return true;
  }();
  node = std::make_unique<test::EtcdNode>();  // so that an input always does the same
  server.exchange(fuzz::as_string_view(data, size), [] { return node->run_pending(); });
  return http2_enabled ? 0 : 1;
}
