#include "viz/sources/beats_server.hpp"

#include "test/net/http/fixture.hpp"
#include "test/net/loop_thread.hpp"
#include "test/viz/notice_text.hpp"
#include "test/viz/sources/beats_fixture.hpp"

#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

// Tests BeatsServer over TCP: delivery, acknowledgments, backpressure and limits.

using namespace graftd::viz::sources;
using namespace graftd;
using namespace graftd::test;

namespace {

// Runs a BeatsServer on its own thread and collects the delivered documents and the log output.
class Receiver {
 public:
  explicit Receiver(std::size_t connections_max = 32) {
    server_.emplace(thread_.loop(),
                    BeatsOptions{.address = {"127.0.0.1", 0}, .connections_max = connections_max},
                    Env{.deliver =
                            [this](const std::string& documents, std::function<void()> done) {
                              return deliver(documents, std::move(done));
                            },
                        .logger =
                            [this](const viz::LogNotice& notice) {
                              const std::lock_guard lock(mutex_);
                              log_text_ += viz::notice_text(notice) + "\n";
                            },
                        .now_us = {}});
    port = server_->port();
    thread_.start();
  }

  ~Receiver() {
    thread_.run_on_loop([this] { server_.reset(); });
  }

  std::string documents() const {
    const std::lock_guard lock(mutex_);
    return documents_;
  }

  std::string log_text() const {
    const std::lock_guard lock(mutex_);
    return log_text_;
  }

  // Runs the `done` callbacks that were withheld because of `defer_completion`.
  void complete_pending() {
    boost::asio::post(thread_.loop(), [this] {
      for (auto& done : std::exchange(pending_callbacks_, {})) {
        done();
      }
    });
  }

  std::uint16_t port = 0;
  // The number of deliveries that will still be rejected, as if the ingest queue were full.
  std::atomic<int> rejections_left = 0;
  // While true, deliveries do not complete until complete_pending() is called.
  std::atomic<bool> defer_completion = false;

 private:
  bool deliver(const std::string& documents, std::function<void()> done) {
    if (rejections_left > 0) {
      --rejections_left;
      return false;
    }
    {
      const std::lock_guard lock(mutex_);
      documents_ += documents;
    }
    if (defer_completion) {
      pending_callbacks_.push_back(std::move(done));
    } else {
      boost::asio::post(thread_.loop(), std::move(done));
    }
    return true;
  }

  LoopThread thread_;
  std::optional<BeatsServer> server_;
  mutable std::mutex mutex_;
  std::string documents_;
  std::string log_text_;
  std::vector<std::function<void()>> pending_callbacks_;
};

}  // namespace

TEST_CASE("a window is delivered and acknowledged") {
  Receiver receiver;
  RawClient agent(receiver.port);
  agent.send(beats_window(2) +
             beats_compressed(beats_document(1, "{\"a\":1}") + beats_document(2, "{\n\"b\":2}")));
  CHECK(agent.receive(6) == beats_ack(2));
  CHECK(receiver.documents() == "{\"a\":1}\n{ \"b\":2}\n");
}

TEST_CASE("pipelined windows are acknowledged in order, and an empty one immediately") {
  Receiver receiver;
  RawClient agent(receiver.port);
  agent.send(beats_window(0) + beats_window(1) + beats_document(1, "{}") + beats_window(2) +
             beats_document(1, "{}") + beats_document(2, "{}"));
  CHECK(agent.receive(18) == beats_ack(0) + beats_ack(1) + beats_ack(2));
}

TEST_CASE("documents are acknowledged only after ingestion, with keep-alives until then" *
          doctest::test_suite("slow")) {
  Receiver receiver;
  receiver.defer_completion = true;
  RawClient agent(receiver.port);
  agent.send(beats_window(1) + beats_document(1, "{}"));
  CHECK(agent.receive(6) == beats_ack(0));  // The keep-alive, sent after 3 s.
  receiver.defer_completion = false;
  receiver.complete_pending();
  CHECK(agent.receive(6) == beats_ack(1));
}

TEST_CASE("delivery is retried while the ingest queue is full") {
  Receiver receiver;
  receiver.rejections_left = 3;
  RawClient agent(receiver.port);
  agent.send(beats_window(1) + beats_document(1, "{\"a\":1}"));
  CHECK(agent.receive(6) == beats_ack(1));
  CHECK(receiver.documents() == "{\"a\":1}\n");
}

TEST_CASE("a large window is delivered in batches, and each batch is acknowledged") {
  Receiver receiver;
  RawClient agent(receiver.port);
  const std::string large = "{\"m\":\"" + std::string(400'000, 'x') + "\"}";
  std::string frames = beats_window(8);
  for (std::uint32_t i = 1; i <= 8; ++i) {
    frames += beats_document(i, large);
  }
  std::thread sender([&] { agent.send(frames); });
  CHECK(agent.receive(6) == beats_ack(3));
  CHECK(agent.receive(12) == beats_ack(6) + beats_ack(8));
  sender.join();
  CHECK(receiver.documents().size() == 8 * (large.size() + 1));
}

TEST_CASE("a protocol violation closes the connection and is logged") {
  for (const std::string& bytes :
       {std::string("GET / HTTP/1.1\r\n\r\n"),
        beats_document(1, "{}"),
        beats_window(2) + beats_document(1, "{}") + beats_window(1),
        beats_window(1) + beats_document(1, "{}") + beats_document(2, "{}")}) {
    Receiver receiver;
    RawClient agent(receiver.port);
    agent.send(bytes);
    while (!agent.receive(6).empty()) {
    }
    CHECK(agent.at_eof());
    CHECK(receiver.log_text().find("disconnected Beats agent") != std::string::npos);
  }
}

TEST_CASE("connections beyond the limit are closed, and a closed connection frees its slot") {
  Receiver receiver(1);
  {
    RawClient first(receiver.port);
    first.send(beats_window(0));
    CHECK(first.receive(6) == beats_ack(0));
    RawClient second(receiver.port);
    CHECK(second.at_eof());
  }
  bool served = false;
  for (int i = 0; i < 1000 && !served; ++i) {
    RawClient third(receiver.port);
    third.send(beats_window(0));
    served = third.receive(6) == beats_ack(0);
  }
  CHECK(served);
}
