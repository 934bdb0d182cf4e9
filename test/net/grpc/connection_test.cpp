#include "net/grpc/connection.hpp"

#include "net/grpc/message_framing.hpp"
#include "test/net/grpc/client.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

// Tests the gRPC server over real HTTP/2 connections: calls, pings, errors and backpressure.

using namespace graftd::grpc;
using namespace graftd;
using namespace graftd::test;

namespace {

// A call that responds to each request message. "/echo" echoes one message and finishes, "/echoes"
// keeps echoing, and "/large" responds with a million bytes. `live_calls` counts the instances.
class EchoCall : public Call {
 public:
  EchoCall(std::string method, std::atomic<int>& live_calls)
      : method_(std::move(method)), live_calls_(live_calls) {
    ++live_calls_;
  }

  ~EchoCall() override { --live_calls_; }

  void on_message(std::string_view message) override {
    received_ += method_ == "/large" ? std::string(1'000'000, 'x') : std::string(message);
    has_input_ = true;
    deliver();
  }

  void pull(OutputCallback on_output) override {
    on_output_ = std::move(on_output);
    deliver();
  }

 private:
  void deliver() {
    if (!on_output_) {
      return;
    }
    if (std::exchange(has_input_, false)) {
      has_responded_ = true;
      std::exchange(on_output_, nullptr)(std::exchange(received_, {}));
    } else if (has_responded_ && method_ != "/echoes") {
      std::exchange(on_output_, nullptr)(Status{});
    }
  }

  const std::string method_;
  std::atomic<int>& live_calls_;
  std::string received_;
  bool has_input_ = false;
  bool has_responded_ = false;
  OutputCallback on_output_;
};

// A server that accepts every method as an EchoCall, except "/none", which is unimplemented.
class GrpcServer {
 public:
  explicit GrpcServer(Limits limits = {}) {
    limits.logger = [this](const std::string& message) { last_log = message; };
    http.run_on_loop([this, limits] {
      http.server().on_http2([this, limits](http::ConnectionHandoff handoff) {
        return serve(std::move(handoff),
                     limits,
                     [this](const CallMetadata& metadata) -> std::variant<AcceptedCall, Status> {
                       if (metadata.method == "/none") {
                         return Status{StatusCode::unimplemented, "unknown method none"};
                       }
                       return AcceptedCall{std::make_shared<EchoCall>(metadata.method, live_calls),
                                           metadata.method == "/echoes"};
                     });
      });
    });
  }

  std::uint16_t port() const { return http.port(); }

  std::atomic<int> live_calls = 0;
  std::string last_log;  // Access only on the loop thread.
  ServerThread http;
};

}  // namespace

TEST_CASE("concurrent gRPC calls and HTTP/1.1 requests are served on the same port") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t first = client.call("/echo", frame_message("one"));
  const std::int32_t second = client.call("/echo", frame_message(std::string(300'000, 'b')));
  REQUIRE(client.await(first));
  REQUIRE(client.await(second));
  CHECK(client.result(first).body == frame_message("one"));
  CHECK(contains(client.result(first).headers, "grpc-status: 0"));
  CHECK(client.result(second).body.size() == 300'005);
  RawClient http1_client(server.port());
  http1_client.send("GET /a HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(status_of(http1_client.read_response()) == 200);
  CHECK(server.http.eventually([&] { return server.live_calls == 0; }));
}

TEST_CASE("a streaming call stays open until the client disconnects") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t call = client.call("/echoes", frame_message("a"), false);
  REQUIRE(client.await(call, 6));
  CHECK(client.result(call).body == frame_message("a"));
  CHECK_FALSE(client.result(call).closed);
  CHECK(server.live_calls == 1);
  client.raw().close();
  CHECK(server.http.eventually([&] { return server.live_calls == 0; }));
}

TEST_CASE("a ping right after an ack is not acknowledged until another ping or a large response") {
  GrpcServer server({.ping_ack_delay = std::chrono::hours(1)});
  GrpcClient client(server.port());
  const auto acks_after_ping_and_call = [&](std::size_t bytes) {
    client.ping();
    REQUIRE(client.await(client.call("/echo", frame_message(std::string(bytes, 'a')))));
    return client.ping_acks();
  };
  CHECK(acks_after_ping_and_call(1) == 1);
  CHECK(acks_after_ping_and_call(1) == 1);
  CHECK(acks_after_ping_and_call(1) == 3);
  CHECK(acks_after_ping_and_call(40'000) == 4);
}

TEST_CASE("every ping is acknowledged, even on an idle connection") {
  GrpcServer server;
  GrpcClient client(server.port());
  client.ping();
  client.ping();
  while (client.send() && client.ping_acks() < 2 && client.receive()) {
  }
  CHECK(client.ping_acks() == 2);
}

TEST_CASE("an unknown method and a missing or compressed message get an error status and no body") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t unknown = client.call("/none", frame_message("x"));
  const std::int32_t empty = client.call("/echo", "");
  const std::int32_t compressed = client.call("/echo", std::string("\1\0\0\0\1x", 6));
  for (const std::int32_t call : {unknown, empty, compressed}) {
    REQUIRE(client.await(call));
    CHECK(client.result(call).body.empty());
  }
  CHECK(contains(client.result(unknown).headers,
                 "grpc-status: 12\ngrpc-message: unknown method none"));
  CHECK(contains(client.result(empty).headers, "grpc-status: 3"));
  CHECK(contains(client.result(compressed).headers, "grpc-status: 12"));
}

TEST_CASE("invalid HTTP/2 closes its own connection and no other") {
  GrpcServer server;
  GrpcClient other(server.port());
  const std::int32_t call = other.call("/echoes", frame_message("a"), false);
  REQUIRE(other.await(call, 6));
  for (const std::string& junk : {std::string("junk junk junk junk"),
                                  std::string("\xff\xff\xff\1\1\0\0\0\1", 9),
                                  std::string(200, '\0')}) {
    RawClient client(server.port());
    client.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + junk + std::string(100, 'x'));
    while (!client.receive(1 << 16).empty()) {
    }
    CHECK(client.at_eof());
  }
  CHECK(server.live_calls == 1);
}

TEST_CASE("a queued call that is canceled leaves the queue, and the next call starts") {
  GrpcServer server({.active_calls_max = 1});
  GrpcClient client(server.port());
  client.call("/large", frame_message("x"));
  const std::int32_t canceled = client.call("/echo", frame_message("never"));
  const std::int32_t next = client.call("/echo", frame_message("next"));
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.live_calls == 3; }));
  client.cancel(canceled);
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.live_calls == 2; }));
  REQUIRE(client.await(next));
  CHECK(client.result(next).body == frame_message("next"));
}

TEST_CASE("a client that does not read responses gets backpressure and is finally disconnected") {
  Limits limits;
  limits.active_calls_max = 4;
  limits.unsent_bytes_high_water = 3'000'000;
  limits.unsent_bytes_max = 5'500'000;
  GrpcServer lenient(limits);
  GrpcClient client(lenient.port());
  REQUIRE(client.await(client.call("/echo", frame_message("how many?"))));
  const std::int32_t first = client.call("/large", frame_message("x"));
  for (int call = 0; call < 1999; ++call) {
    client.call("/large", frame_message("x"));
  }
  REQUIRE(client.send());
  // Only as many of the 2,000 calls start as the limits allow. The others stay queued until the
  // client reads.
  CHECK(lenient.http.eventually([&] { return lenient.live_calls == 2000; }));
  CHECK(client.await(first));
  limits.active_calls_max = 100;
  limits.unsent_bytes_high_water = 100'000'000;
  GrpcServer strict(limits);
  GrpcClient non_reader(strict.port());
  for (int call = 0; call < 100; ++call) {
    non_reader.call("/large", frame_message("x"));
  }
  REQUIRE(non_reader.send());
  CHECK(strict.http.eventually(
      [&] { return contains(strict.last_log, "does not read its responses"); }));
}
