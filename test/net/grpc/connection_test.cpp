#include "net/grpc/connection.hpp"

#include "test/net/grpc/client.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <expected>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

// Tests the gRPC server over real HTTP/2 connections: calls, flow control, floods and timeouts.

using namespace graftd::grpc;
using namespace graftd;
using namespace graftd::test;

namespace {

constexpr Duration short_timeout = std::chrono::milliseconds(50);

std::string preface() { return NGHTTP2_CLIENT_MAGIC + http2_frame(NGHTTP2_SETTINGS, 0, 0); }

net::ClientBudgetOptions requiring_credentials() {
  return {.requires_credentials = [] { return true; }};
}

// A call that never responds. It either accepts no messages until it is admitted, or starts work
// that outlives it.
class SilentCall : public Call {
 public:
  SilentCall(CallMetadata metadata,
             std::vector<std::shared_ptr<const CallCharges>>& work,
             std::function<void()>& admit)
      : metadata_(std::move(metadata)),
        work_(work),
        admit_(admit),
        is_paused_(metadata_.method == "/paused") {}

  bool accepts_messages() const override { return !is_paused_; }

  void on_accepting_messages(const std::function<void()>& callback) override {
    admit_ = [this, callback] {
      metadata_.account->identify("user", net::Trust::user);
      is_paused_ = false;
      callback();
    };
  }

  void on_message(std::string_view /*message*/) override { work_.push_back(metadata_.charges); }

  void pull(OutputCallback /*on_output*/) override {}

 private:
  const CallMetadata metadata_;
  std::vector<std::shared_ptr<const CallCharges>>& work_;
  std::function<void()>& admit_;
  bool is_paused_;
};

// A call that responds to each request message. "/echo" echoes one message and finishes, "/echoes"
// keeps echoing, "/size" responds with its size, and "/large" and "/large-stream" respond with a
// million bytes. `live_calls` counts the instances.
class EchoCall : public Call {
 public:
  EchoCall(std::string method, std::atomic<int>& live_calls)
      : method_(std::move(method)), live_calls_(live_calls) {
    ++live_calls_;
  }

  ~EchoCall() override { --live_calls_; }

  void on_message(std::string_view message) override {
    if (method_.starts_with("/large")) {
      received_.append(1'000'000, 'x');
    } else if (method_ == "/size") {
      received_ += std::to_string(message.size());
    } else {
      received_ += message;
    }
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

// A server on which "/none" is unimplemented, "/paused" and "/slow" are a SilentCall, and every
// other method is an EchoCall.
class GrpcServer {
 public:
  explicit GrpcServer(const http2::Limits& limits = {}, net::ClientBudgetOptions options = {})
      : budget(std::make_shared<net::ClientBudget>(std::move(options))), http(server_options()) {
    http.run_on_loop([this, limits] {
      http.server().on_http2([this, limits](http::ConnectionHandoff handoff) {
        return serve(std::move(handoff),
                     {.connection = limits},
                     [this](const CallMetadata& metadata) { return accept(metadata); });
      });
    });
  }

  std::uint16_t port() const { return http.port(); }

  const std::shared_ptr<net::ClientBudget> budget;
  std::atomic<int> live_calls = 0;
  // Access these two only on the loop thread.
  std::vector<std::shared_ptr<const CallCharges>> slow_work;
  std::function<void()> admit_paused_call;
  ServerThread http;

 private:
  http::ServerOptions server_options() const {
    http::ServerOptions options;
    options.budget = budget;
    return options;
  }

  std::expected<AcceptedCall, Status> accept(const CallMetadata& metadata) {
    const std::string& method = metadata.method;
    if (method == "/none") {
      return std::unexpected(Status{StatusCode::unimplemented, "unknown method none"});
    }
    if (method == "/paused" || method == "/slow") {
      return AcceptedCall{std::make_shared<SilentCall>(metadata, slow_work, admit_paused_call)};
    }
    return AcceptedCall{std::make_shared<EchoCall>(method, live_calls),
                        method == "/echoes" || method == "/large-stream"};
  }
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
  CHECK(contains(client.result(compressed).headers, "grpc-status: 13"));
}

TEST_CASE("the data of thousands of refused calls does not close the connection") {
  GrpcServer server;
  GrpcClient client(server.port());
  for (int round = 0; round < 40; ++round) {
    std::int32_t last = 0;
    for (int call = 0; call < 50; ++call) {
      last = client.call("/none", frame_message(std::string(20'000, 'x')));
    }
    REQUIRE(client.await(last));
  }
  const std::int32_t next = client.call("/echo", frame_message("next"));
  REQUIRE(client.await(next));
  CHECK(client.result(next).body == frame_message("next"));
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
  GrpcServer server({.unsent_bytes_max = 1});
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

TEST_CASE("a client that does not read its responses gets backpressure") {
  GrpcServer server({.unsent_bytes_max = 3'000'000});
  GrpcClient client(server.port());
  REQUIRE(client.await(client.call("/echo", frame_message("how many?"))));
  const std::int32_t first = client.call("/large", frame_message("x"));
  for (int call = 0; call < 1999; ++call) {
    client.call("/large", frame_message("x"));
  }
  REQUIRE(client.send());
  CHECK(server.http.eventually([&] { return server.live_calls == 2000; }));
  CHECK(server.budget->stats().used.memory < 10'000'000);
  CHECK(client.await(first));
}

TEST_CASE("a gRPC client that exceeds the memory budget is evicted, and others are served") {
  net::ClientBudgetOptions budget;
  budget.limits.memory = 8 << 20;
  GrpcServer server({}, budget);
  GrpcClient other(server.port());
  REQUIRE(other.await(other.call("/echo", frame_message("before"))));
  GrpcClient non_reader(server.port(), 0);
  for (int call = 0; call < 100; ++call) {
    non_reader.call("/large-stream", frame_message("x"), false);
  }
  REQUIRE(non_reader.send());
  CHECK(server.http.eventually([&] { return server.budget->stats().evictions.memory == 1; }));
  CHECK(server.http.eventually([&] { return server.budget->stats().used.memory < 100'000; }));
  CHECK(other.await(other.call("/echo", frame_message("after"))));
}

TEST_CASE("a call that accepts no messages gets no credit and does not block other calls") {
  GrpcServer server;
  GrpcClient client(server.port());
  std::int32_t paused = 0;
  for (int call = 0; call < 80; ++call) {  // Together more than the connection's window.
    paused = client.call("/paused", frame_message(std::string(100'000, 'p')));
  }
  const std::string large = frame_message(std::string(2'000'000, 'b'));
  const std::int32_t echo = client.call("/echo", large);
  REQUIRE(client.await(echo));
  CHECK(client.result(echo).body == large);
  CHECK(client.unsent_bytes(paused) == 100'005 - 65'535);
}

TEST_CASE("large messages beyond the reservation limit wait for their turn") {
  net::ClientBudgetOptions budget;
  budget.limits.memory = 4 << 20;
  GrpcServer server({}, budget);
  GrpcClient client(server.port());
  const std::string large = frame_message(std::string(150'000, 'b'));
  std::vector<std::int32_t> calls;
  for (int call = 0; call < 10; ++call) {
    calls.push_back(client.call("/echo", large));
  }
  for (const std::int32_t call : calls) {
    REQUIRE(client.await(call));
    CHECK(client.result(call).body == large);
  }
}

TEST_CASE("a call whose first window does not fit is refused, and the others are served") {
  net::ClientBudgetOptions budget;
  budget.limits.memory = 8 << 20;
  GrpcServer server({}, budget);
  GrpcClient client(server.port());
  const std::string large = frame_message(std::string(100'000, 'b'));
  for (int call = 0; call < 3; ++call) {  // They keep their reservations, so the others wait.
    client.call("/slow", large);
  }
  for (std::size_t started = 0; started < 3;) {
    REQUIRE(client.await(client.call("/echo", frame_message("x"))));
    server.http.run_on_loop([&] { started = server.slow_work.size(); });
  }
  std::vector<std::int32_t> calls;
  for (int call = 0; call < 200; ++call) {
    calls.push_back(client.call("/size", large));  // Unread echoes would fill the budget too.
  }
  const auto is_refused = [&](std::int32_t call) {
    return contains(client.result(call).headers, "grpc-status: 8");
  };
  while (std::ranges::none_of(calls, is_refused)) {
    REQUIRE(client.send());
    REQUIRE(client.receive());
  }
  for (const std::int32_t slow : {1, 3, 5}) {
    client.cancel(slow);
  }
  server.http.run_on_loop([&] { server.slow_work.clear(); });
  std::size_t served = 0;
  for (const std::int32_t call : calls) {
    REQUIRE(client.await(call));
    served += client.result(call).body == frame_message("100000") ? 1U : 0U;
  }
  CHECK(served > 50);
  CHECK(server.budget->stats().evictions.memory == 0);
}

TEST_CASE("canceled calls count until their work ends, and further calls wait") {
  net::ClientBudgetOptions budget;
  budget.limits.requests = 10;
  GrpcServer server({}, budget);
  GrpcClient client(server.port());
  for (int call = 0; call < 3000; ++call) {  // More than nghttp2's own limit on resets.
    const std::int32_t id = client.call("/slow", frame_message("x"));
    REQUIRE(client.send());
    client.cancel(id);
  }
  const std::int32_t waiting = client.call("/echo", frame_message("x"));
  REQUIRE(client.await(client.call("/echoes", frame_message("a"), false), 6));
  CHECK(client.result(waiting).body.empty());
  CHECK(server.budget->stats().used.requests == 10);
  server.http.run_on_loop([&] { server.slow_work.clear(); });
  REQUIRE(client.await(waiting));
  CHECK(client.result(waiting).body == frame_message("x"));
}

TEST_CASE("the budget limits the streams of a connection, and a refused stream fails alone") {
  net::ClientBudgetOptions budget;
  budget.limits.streams = 5000;
  budget.flag = "-client-memory";
  GrpcServer server({}, budget);
  GrpcClient client(server.port());
  for (int call = 0; call < 5000; ++call) {
    client.call("/echoes", "", false);
  }
  const std::int32_t refused = client.call("/echoes", "", false);
  REQUIRE(client.await(refused));
  CHECK(contains(client.result(refused).headers, "grpc-status: 8"));
  CHECK(contains(client.result(refused).headers, "-client-memory"));
  CHECK(server.live_calls == 5000);
  client.cancel(1);
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.live_calls == 4999; }));
  const std::int32_t echo = client.call("/echo", frame_message("x"));
  REQUIRE(client.await(echo));
  CHECK(client.result(echo).body == frame_message("x"));
}

TEST_CASE("an anonymous client may send only small messages on few streams") {
  GrpcServer server({.anonymous_streams_max = 4}, requiring_credentials());
  GrpcClient client(server.port());
  const std::int32_t large = client.call("/echo", frame_message(std::string(1'000'000, 'x')));
  REQUIRE(client.await(large));
  CHECK(contains(client.result(large).headers, "larger than max (1000000 vs. 4096)"));
  CHECK(client.unsent_bytes(large) > 900'000);
  std::int32_t last = 0;
  for (int call = 0; call < 5; ++call) {
    last = client.call("/echoes", "", false);
  }
  REQUIRE(client.await(last));
  CHECK(contains(client.result(last).headers, "log in first"));
}

TEST_CASE("a new connection may open many streams while its first token is being verified") {
  GrpcServer server({}, requiring_credentials());
  GrpcClient client(server.port());
  client.call("/paused", "", false);
  std::int32_t last = 0;
  for (int call = 0; call < 1000; ++call) {
    last = client.call("/echoes", frame_message("a"), false);
  }
  REQUIRE(client.send());
  REQUIRE(server.http.eventually([&] { return server.live_calls > 0; }));
  server.http.run_on_loop([&] { server.admit_paused_call(); });
  REQUIRE(client.await(last, 6));
  CHECK(client.result(last).body == frame_message("a"));
}

TEST_CASE("floods of frames that carry no request close the connection") {
  const std::string open_stream = http2_frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1, "\x83");
  const std::string one(std::string("\0\0\0\1", 4));
  const std::vector<std::pair<std::string, std::string>> floods = {
      {"", http2_frame(NGHTTP2_PING, 0, 0, "12345678")},
      {"", http2_frame(NGHTTP2_SETTINGS, 0, 0)},
      {"", http2_frame(NGHTTP2_SETTINGS, 0, 0, std::string(6000, '\x7f'))},
      {"", http2_frame(NGHTTP2_PRIORITY, 0, 3, one + "w")},
      {"", http2_frame(NGHTTP2_WINDOW_UPDATE, 0, 0, one)},
      {"", http2_frame(0x77, 0, 0)},
      {open_stream, http2_frame(NGHTTP2_DATA, 0, 1)},
      {open_stream, http2_frame(NGHTTP2_RST_STREAM, 0, 1, one)},
      {http2_frame(NGHTTP2_HEADERS, 0, 1, "\x83"), http2_frame(NGHTTP2_CONTINUATION, 0, 1)}};
  // The limit applies per interval, which a slow machine could otherwise not fill.
  GrpcServer server({.check_interval = std::chrono::hours(1)});
  for (const auto& [first, repeated] : floods) {
    const int type = repeated[3];
    CAPTURE(type);
    std::string batch;
    while (batch.size() < 100'000) {
      batch += repeated;
    }
    RawClient client(server.port());
    client.send(preface() + first);
    // Unread acknowledgments would make the server stop reading before it has counted enough
    // frames.
    const std::jthread reader([&client] {
      while (!client.receive_some().empty()) {
      }
    });
    for (int batches = 0; batches < 200 && client.send(batch); ++batches) {
    }
    CHECK(server.http.eventually([&] { return server.budget->stats().used.connections == 0; }));
  }
}

TEST_CASE("headers that expand beyond the limit fail only their call") {
  GrpcServer server;
  GrpcClient client(server.port());
  const std::int32_t large = client.call("/" + std::string(20'000, 'a'), frame_message("x"));
  REQUIRE(client.await(large));
  CHECK(contains(client.result(large).headers, "metadata is larger than"));
  CHECK(client.await(client.call("/echo", frame_message("x"))));
}

TEST_CASE("silent, idle and dead gRPC connections time out" * doctest::test_suite("timing")) {
  const auto expect_timeout = [](http2::Limits limits, const std::string& input) {
    limits.check_interval = short_timeout / 5;
    GrpcServer server(limits);
    RawClient client(server.port());
    client.send(input);
    REQUIRE_FALSE(client.receive_some().empty());
    CHECK(server.http.eventually([&] { return server.budget->stats().used.connections == 0; }));
  };
  expect_timeout({.header_timeout = short_timeout}, NGHTTP2_CLIENT_MAGIC);
  expect_timeout({.header_timeout = short_timeout},
                 preface() + http2_frame(NGHTTP2_HEADERS, 0, 1, "\x83"));
  expect_timeout({.idle_timeout = short_timeout}, preface());
  expect_timeout({.stall_timeout = short_timeout, .ping_interval = short_timeout}, preface());
}

TEST_CASE("stalled messages and zero windows time out, but a quiet stream does not" *
          doctest::test_suite("timing")) {
  GrpcServer server({.check_interval = short_timeout / 5,
                     .stall_timeout = short_timeout,
                     .idle_timeout = 20 * short_timeout});
  GrpcClient client(server.port(), 0);
  const std::int32_t quiet = client.call("/echoes", "", false);
  const std::int32_t unread = client.call("/echo", frame_message("x"));
  const std::int32_t partial = client.call("/echoes", frame_message("abc").substr(0, 6), false);
  const std::int32_t missing = client.call("/echo", "", false);
  for (const std::int32_t call : {unread, partial, missing}) {
    REQUIRE(client.await(call));
  }
  CHECK(contains(client.result(partial).headers, "did not arrive in time"));
  const auto errors = server.budget->activity().error_totals();
  CHECK(errors.at("request_timeout") == 2);
  CHECK_FALSE(errors.contains("Unavailable"));
  CHECK(server.http.eventually([&] { return server.live_calls == 1; }));
  CHECK_FALSE(client.result(quiet).closed);
}

TEST_CASE("the streams and the connection of an anonymous client time out" *
          doctest::test_suite("timing")) {
  GrpcServer server({.check_interval = short_timeout / 5, .anonymous_timeout = 5 * short_timeout},
                    requiring_credentials());
  GrpcClient client(server.port());
  const std::int32_t quiet = client.call("/echoes", "", false);
  REQUIRE(client.await(quiet));
  CHECK(contains(client.result(quiet).headers, "took too long"));
  CHECK(server.http.eventually(
      [&] { return server.budget->stats().anonymous_used.connections == 0; }));
}

TEST_CASE("an anonymous call that waits for the server does not time out" *
          doctest::test_suite("timing")) {
  GrpcServer server({.check_interval = short_timeout / 5, .anonymous_timeout = 5 * short_timeout},
                    requiring_credentials());
  GrpcClient client(server.port());
  const std::int32_t login = client.call("/slow", frame_message("password"));
  REQUIRE(client.await(client.call("/echoes", "", false)));
  REQUIRE(client.await(client.call("/echo", frame_message("x"))));
  CHECK_FALSE(client.result(login).closed);
}
