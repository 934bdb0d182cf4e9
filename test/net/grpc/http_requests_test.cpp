#include "net/grpc/connection.hpp"
#include "test/net/grpc/client.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <expected>
#include <memory>
#include <string>
#include <utility>
#include <vector>

// Tests ordinary HTTP requests over real HTTP/2 connections.

namespace graftd::test {

namespace {

class Http2Server : public ServerThread {
 public:
  explicit Http2Server(http::ServerOptions options = {}, http::Handler handler = {})
      : ServerThread(std::move(options), std::move(handler)) {
    run_on_loop([this] {
      server().on_http2([](http::ConnectionHandoff handoff) {
        return grpc::serve(
            std::move(handoff),
            {.connection = {.check_interval = std::chrono::milliseconds(10)}},
            [](const grpc::CallMetadata&) {
              return std::unexpected(grpc::Status{grpc::StatusCode::unimplemented, ""});
            });
      });
    });
  }
};

http::Headers fields_for(const std::string& method,
                         const std::string& path,
                         const http::Headers& extra = {}) {
  http::Headers fields = {
      {":method", method}, {":scheme", "http"}, {":path", path}, {":authority", "localhost"}};
  fields.insert(fields.end(), extra.begin(), extra.end());
  return fields;
}

// Waits until the stream closes, and returns its first status.
int await_status(GrpcClient& client, std::int32_t stream) {
  REQUIRE(client.await(stream));
  return std::stoi(client.result(stream).headers.substr(std::string(":status: ").size()));
}

}  // namespace

TEST_CASE("HTTP requests and gRPC calls share a connection") {
  const Http2Server server;
  GrpcClient client(server.port());
  const std::string large(3 << 20, 'x');
  const auto put = client.request(fields_for("PUT", "/a?b"), large);
  const auto call = client.call("/none", frame_message(""));
  const auto head = client.request(fields_for("HEAD", "/a"), "");
  CHECK(await_status(client, put) == 200);
  CHECK((client.result(put).body == "PUT /a?b " + large));
  CHECK(await_status(client, head) == 200);
  CHECK(contains(client.result(head).headers, "content-length: 9\n"));
  CHECK(client.result(head).body.empty());
  REQUIRE(client.await(call));
  CHECK(contains(client.result(call).headers, "grpc-status: 12"));
}

TEST_CASE("an invalid HTTP/2 request is rejected without affecting its connection") {
  http::ServerOptions options;
  options.body_bytes_max = 10;
  const Http2Server server(options);
  GrpcClient client(server.port());
  const auto status_with = [&](const std::string& name, const std::string& value) {
    return await_status(client, client.request(fields_for("PUT", "/", {{name, value}}), "abc"));
  };
  CHECK(status_with("a", "b\r\nauthorization: c") == 400);
  CHECK(status_with("a: b", "c") == 400);
  CHECK(status_with(":path", "/other") == 400);
  CHECK(status_with("host", "other") == 400);
  CHECK(status_with("transfer-encoding", "chunked") == 400);
  CHECK(status_with("content-length", "2") == 400);
  CHECK(status_with("content-length", "4") == 400);
  CHECK(status_with("content-length", "11") == 413);
  CHECK(status_with("origin", "http://evil.example") == 403);
  CHECK(status_with("a", std::string(9000, 'a')) == 431);
  CHECK(status_with("a", std::string(20'000, 'a')) == 431);
  CHECK(await_status(client, client.request(fields_for("GET", "/ HTTP/1.1"), "")) == 400);
  CHECK(await_status(client, client.request(fields_for("PUT", "/"), "eleven bytes")) == 413);
  CHECK(status_with("expect", "100-continue") == 100);
  CHECK(status_with("content-length", "3") == 200);
}

TEST_CASE("an HTTP/2 body gets no credit before its request is admitted") {
  std::vector<http::Admission> held;
  Http2Server server;
  server.run_on_loop([&] {
    server.server().set_authenticator(
        [&](const http::Request& request, const http::Admission& admission) {
          request.method == "PUT" ? held.push_back(admission) : admission.accept();
        });
  });
  GrpcClient client(server.port());
  const auto put = client.request(fields_for("PUT", "/"), std::string(100'000, 'x'));
  for (int round_trip = 0; round_trip < 3; ++round_trip) {
    CHECK(await_status(client, client.request(fields_for("GET", "/"), "")) == 200);
  }
  CHECK(client.unsent_bytes(put) == 100'000 - 65'535);
  server.run_on_loop([&] { std::exchange(held, {}).at(0).accept(); });
  CHECK(await_status(client, put) == 200);
}

TEST_CASE("a stalled HTTP/2 body receives 408") {
  http::ServerOptions options;
  options.body_idle_timeout = std::chrono::milliseconds(20);
  const Http2Server server(options);
  GrpcClient client(server.port());
  CHECK(await_status(client, client.request(fields_for("PUT", "/"), "a", false)) == 408);
}

TEST_CASE("a streamed HTTP/2 response follows flow control and is reset if it is not read") {
  std::atomic<int> chunks = 0;
  http::ServerOptions options;
  options.write_timeout = std::chrono::milliseconds(50);
  options.budget = std::make_shared<net::ClientBudget>();
  Http2Server server(options, [&](const http::Request&, const http::Responder& respond) {
    http::Response response;
    response.next_chunk = [&chunks](const http::ChunkWriter& write) {
      ++chunks;
      write({.bytes = "endless"});
    };
    respond(std::move(response));
  });
  GrpcClient client(server.port(), 0);
  CHECK(await_status(client, client.request(fields_for("GET", "/"), "")) == 200);
  CHECK(chunks == 1);
  CHECK(server.eventually([&] { return options.budget->stats().used.streams == 0; }));
}

TEST_CASE("canceled HTTP/2 requests count toward the limits until they are answered") {
  std::vector<http::Responder> held;
  http::ServerOptions options = options_with_limit(net::Resource::requests, 4);
  options.is_priority = [](const std::string& path) { return path == "/priority"; };
  Http2Server server(options, [&](const http::Request&, const http::Responder& respond) {
    held.push_back(respond);
  });
  GrpcClient client(server.port());
  for (std::size_t count = 1; count <= 32; ++count) {
    const auto stream = client.request(fields_for("GET", "/priority"), "");
    REQUIRE(client.send());
    REQUIRE(server.eventually([&] { return held.size() == count; }));
    client.cancel(stream);
  }
  client.request(fields_for("GET", "/priority"), "");
  CHECK(await_status(client, client.request(fields_for("GET", "/"), "")) == 429);
  server.run_on_loop([&] { CHECK(std::exchange(held, {}).size() == 32); });
  CHECK(server.eventually([&] { return std::exchange(held, {}).size() == 1; }));
}

}  // namespace graftd::test
