#include "net/grpc/connection.hpp"

#include "net/grpc/message_framing.hpp"
#include "test/net/grpc/client.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

using namespace graftd;
using namespace graftd::test;

namespace {

// Answers what it hears: "/echo" once, "/echoes" again and again, "/large" with a million bytes.
class Echo : public GrpcCall {
 public:
  Echo(std::string method, std::atomic<int>& living) : method_(std::move(method)), living_(living) {
    ++living_;
  }

  ~Echo() override { --living_; }

  void on_message(std::string_view message) override {
    heard_ += method_ == "/large" ? std::string(1'000'000, 'x') : std::string(message);
    has_heard_ = true;
    give();
  }

  void pull(GrpcOutputCallback take) override {
    take_ = std::move(take);
    give();
  }

 private:
  void give() {
    if (!take_) {
      return;
    }
    if (std::exchange(has_heard_, false)) {
      has_answered_ = true;
      std::exchange(take_, nullptr)(std::exchange(heard_, {}));
    } else if (has_answered_ && method_ != "/echoes") {
      std::exchange(take_, nullptr)(GrpcStatus{});
    }
  }

  const std::string method_;
  std::atomic<int>& living_;
  std::string heard_;
  bool has_heard_ = false;
  bool has_answered_ = false;
  GrpcOutputCallback take_;
};

class GrpcServer {
 public:
  explicit GrpcServer(GrpcLimits limits = {}) {
    limits.say = [this](const std::string& sentence) { said = sentence; };
    http.on_loop([this, limits] {
      http.server().on_http2([this, limits](HttpTakeover taken) {
        return serve_grpc(std::move(taken),
                          limits,
                          [this](const GrpcHead& head) -> std::variant<GrpcAnswerer, GrpcStatus> {
                            if (head.method == "/none") {
                              return GrpcStatus{GrpcCode::unimplemented, "unknown method none"};
                            }
                            return GrpcAnswerer{std::make_shared<Echo>(head.method, living),
                                                head.method == "/echoes"};
                          });
      });
    });
  }

  std::uint16_t port() const { return http.port(); }

  std::atomic<int> living = 0;
  std::string said;  // of the loop's thread
  ServerThread http;
};

}  // namespace

TEST_CASE("calls on one connection are answered, beside those in HTTP/1.1 on the same port") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t first = client.call("/echo", frame_grpc_message("one"));
  const std::int32_t second = client.call("/echo", frame_grpc_message(std::string(300'000, 'b')));
  REQUIRE(client.await(first));
  REQUIRE(client.await(second));
  CHECK(client.of(first).body == frame_grpc_message("one"));
  CHECK(contains(client.of(first).head, "grpc-status: 0"));
  CHECK(client.of(second).body.size() == 300'005);
  RawClient old(server.port());
  old.send("GET /a HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(status_of(old.answer()) == 200);
  CHECK(server.http.eventually([&] { return server.living == 0; }));
}

TEST_CASE("a call goes on for as long as both want") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t call = client.call("/echoes", frame_grpc_message("a"), false);
  REQUIRE(client.await(call, 6));
  CHECK(client.of(call).body == frame_grpc_message("a"));
  CHECK_FALSE(client.of(call).ended);
  CHECK(server.living == 1);
  client.raw().close();
  CHECK(server.http.eventually([&] { return server.living == 0; }));
}

TEST_CASE("a ping right after an echo waits for another one, or until much is sent") {
  GrpcServer server({.echo_pause = std::chrono::hours(1)});
  GrpcClient client(server.port());
  const auto echoes_after_ping_and = [&](std::size_t bytes) {
    client.ping();
    REQUIRE(client.await(client.call("/echo", frame_grpc_message(std::string(bytes, 'a')))));
    return client.echoes();
  };
  CHECK(echoes_after_ping_and(1) == 1);
  CHECK(echoes_after_ping_and(1) == 1);
  CHECK(echoes_after_ping_and(1) == 3);
  CHECK(echoes_after_ping_and(40'000) == 4);
}

TEST_CASE("each ping is echoed, also when nothing else happens") {
  GrpcServer server;
  GrpcClient client(server.port());
  client.ping();
  client.ping();
  while (client.send() && client.echoes() < 2 && client.receive()) {
  }
  CHECK(client.echoes() == 2);
}

TEST_CASE("who calls what there is not, or sends no message, is told in the header alone") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t none = client.call("/none", frame_grpc_message("x"));
  const std::int32_t empty = client.call("/echo", "");
  const std::int32_t packed = client.call("/echo", std::string("\1\0\0\0\1x", 6));
  for (const std::int32_t call : {none, empty, packed}) {
    REQUIRE(client.await(call));
    CHECK(client.of(call).body.empty());
  }
  CHECK(contains(client.of(none).head, "grpc-status: 12\ngrpc-message: unknown method none"));
  CHECK(contains(client.of(empty).head, "grpc-status: 3"));
  CHECK(contains(client.of(packed).head, "grpc-status: 12"));
}

TEST_CASE("what is no HTTP/2 ends its connection, and no other") {
  GrpcServer server;
  GrpcClient other(server.port());
  const std::int32_t call = other.call("/echoes", frame_grpc_message("a"), false);
  REQUIRE(other.await(call, 6));
  for (const std::string& junk : {std::string("junk junk junk junk"),
                                  std::string("\xff\xff\xff\1\1\0\0\0\1", 9),
                                  std::string(200, '\0')}) {
    RawClient client(server.port());
    client.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + junk + std::string(100, 'x'));
    while (!client.receive(1 << 16).empty()) {
    }
    CHECK(client.at_end());
  }
  CHECK(server.living == 1);
}

TEST_CASE("a call that is cancelled while it waits leaves the queue, and the next is begun") {
  GrpcServer server({.in_work_max = 1});
  GrpcClient client(server.port());
  client.call("/large", frame_grpc_message("x"));
  const std::int32_t cancelled = client.call("/echo", frame_grpc_message("never"));
  const std::int32_t next = client.call("/echo", frame_grpc_message("next"));
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.living == 3; }));
  client.cancel(cancelled);
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.living == 2; }));
  REQUIRE(client.await(next));
  CHECK(client.of(next).body == frame_grpc_message("next"));
}

TEST_CASE("who takes no answers has few of them made, and is cut off in the end") {
  GrpcLimits limits;
  limits.in_work_max = 4;
  limits.untaken_bytes_enough = 3'000'000;
  limits.untaken_bytes_max = 5'500'000;
  GrpcServer patient(limits);
  GrpcClient client(patient.port());
  REQUIRE(client.await(client.call("/echo", frame_grpc_message("how many?"))));
  const std::int32_t first = client.call("/large", frame_grpc_message("x"));
  for (int call = 0; call < 1999; ++call) {
    client.call("/large", frame_grpc_message("x"));
  }
  REQUIRE(client.send());
  // Of two thousand, as many as fit: the others wait until somebody reads.
  CHECK(patient.http.eventually([&] { return patient.living == 2000; }));
  CHECK(client.await(first));
  limits.in_work_max = 100;
  limits.untaken_bytes_enough = 100'000'000;
  GrpcServer strict(limits);
  GrpcClient rude(strict.port());
  for (int call = 0; call < 100; ++call) {
    rude.call("/large", frame_grpc_message("x"));
  }
  REQUIRE(rude.send());
  CHECK(
      strict.http.eventually([&] { return contains(strict.said, "does not read its responses"); }));
}
