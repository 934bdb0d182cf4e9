#include "cmd/chaos/chaos.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "test/cmd/chaos/fake_host.hpp"
#include "test/cmd/loopback_listener.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <array>
#include <mutex>
#include <netinet/in.h>
#include <sstream>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <vector>

// Tests in-process faults (`graftd chaos -on node:...`), which a node applies to its own peer
// connections.

namespace graftd::chaos {

namespace {

// An HTTP server that stands in for a node's /chaos API. It records each request and sends a canned
// response, one per connection.
class FakeNode {
 public:
  FakeNode() {
    const testing::LoopbackListener listener = testing::listen_on_loopback();
    listener_ = listener.socket;
    port_ = listener.port;
    thread_ = std::thread([this] { serve(); });
  }

  ~FakeNode() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
  }

  FakeNode(const FakeNode&) = delete;
  FakeNode& operator=(const FakeNode&) = delete;

  std::string target() const { return "node:127.0.0.1:" + std::to_string(port_); }

  void set_response(unsigned status, const std::string& body) {
    const std::lock_guard lock(mutex_);
    status_ = status;
    body_ = body;
  }

  // Omits the X-Graftd-Served-By header from later responses, like a server that is not a graftd
  // node.
  void drop_node_header() {
    const std::lock_guard lock(mutex_);
    node_header_.clear();
  }

  // Returns the requests other than GET, each in the form "PUT /chaos/links/a {...}".
  std::vector<std::string> requests() {
    const std::lock_guard lock(mutex_);
    return requests_;
  }

 private:
  void serve() {
    for (;;) {
      const int connection = ::accept(listener_, nullptr, nullptr);
      if (connection < 0) {
        return;
      }
      serve_connection(connection);
      ::close(connection);
    }
  }

  static std::size_t content_length(const std::string& headers) {
    const std::string key = "Content-Length: ";
    const std::size_t at = headers.find(key);
    return at == std::string::npos ? 0 : std::stoul(headers.substr(at + key.size()));
  }

  void serve_connection(int connection) {
    std::string text;
    std::array<char, 4096> buffer{};
    std::size_t headers_end = std::string::npos;
    while (headers_end == std::string::npos ||
           text.size() < headers_end + 4 + content_length(text.substr(0, headers_end))) {
      const ssize_t n = ::recv(connection, buffer.data(), buffer.size(), 0);
      if (n <= 0) {
        return;
      }
      text.append(buffer.data(), static_cast<std::size_t>(n));
      headers_end = text.find("\r\n\r\n");
    }
    const std::lock_guard lock(mutex_);
    if (!text.starts_with("GET")) {
      requests_.push_back(text.substr(0, text.find(" HTTP/")) + " " + text.substr(headers_end + 4));
    }
    const std::string response = "HTTP/1.1 " + std::to_string(status_) +
                                 " Whatever\r\nContent-Length: " + std::to_string(body_.size()) +
                                 "\r\nConnection: close\r\n" + node_header_ + "\r\n" + body_;
    ::send(connection, response.data(), response.size(), MSG_NOSIGNAL);
  }

  int listener_ = -1;
  std::uint16_t port_ = 0;
  std::thread thread_;
  std::mutex mutex_;
  unsigned status_ = 200;
  std::string body_ = "{}";
  std::string node_header_ = "X-Graftd-Served-By: node0\r\n";
  std::vector<std::string> requests_;
};

// Runs `graftd chaos -on node:...` against a FakeNode. Calling the object returns the exit code and
// stores the output in `out` and `err`.
struct NodeShell {
  struct Host : testing::FakeHost {
    HttpResponse send_http(const HttpRequest& request) override {
      if (request.target.starts_with("/v1/")) {
        return {.status = 200,
                .body = R"({"members":[{"id":"node0"},{"id":"node1"},{"id":"node2"}]})",
                .served_by = "node0"};
      }
      return call_http(request);
    }
  } host;

  FakeNode node;
  std::string out;
  std::string err;

  int operator()(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"-on", node.target()});
    std::ostringstream out_stream;
    std::ostringstream err_stream;
    const int code = run_chaos(
        arguments, [](const std::string&) { return std::nullopt; }, host, out_stream, err_stream);
    out = out_stream.str();
    err = err_stream.str();
    return code;
  }

  // Returns the message of the usage error, or an empty string if the command line is valid.
  std::string usage_error(const std::vector<std::string>& arguments) {
    try {
      (*this)(arguments);
    } catch (const cli::UsageError& error) {
      return error.what();
    }
    return "";
  }

  // Returns the method and path of the node's latest request, followed by a space if it had no
  // body.
  std::string last_request() {
    const std::vector<std::string> requests = node.requests();
    return requests.empty() ? "" : requests.back().substr(0, requests.back().find(" {"));
  }

  boost::json::object last_body() {
    const std::string last = node.requests().back();
    return boost::json::parse(last.substr(last.find(" {") + 1)).as_object();
  }
};

// A node's response to GET /chaos, with one fault for two peers.
constexpr const char* fault_a = R"({"faults":[
  {"id":"a","peer":"node1","direction":"out","rpc":"any","drop":3E-1,
   "counts":{"seen":9,"dropped":3}},
  {"id":"a.2","peer":"node2","direction":"out","rpc":"any","drop":3E-1,"counts":{"seen":1}}]})";

}  // namespace

TEST_CASE("a delay to a peer is sent to the node as a PUT request") {
  NodeShell shell;
  CHECK(shell({"delay", "200ms", "20ms", "-to", "node1", "-id", "a", "-rpc", "append"}) == 0);
  CHECK(shell.last_request() == "PUT /chaos/links/a");
  CHECK(shell.last_body() == boost::json::object{{"peer", "node1"},
                                                 {"direction", "out"},
                                                 {"rpc", "append"},
                                                 {"delay_ns", 200'000'000},
                                                 {"jitter_ns", 20'000'000}});
  CHECK(testing::contains(shell.out, "graftd chaos clear a -on node:127.0.0.1:"));
  CHECK(shell.host.command_log.empty());
}

TEST_CASE("the jitter of an in-process fault may exceed netem's limit") {
  NodeShell shell;
  CHECK(shell({"delay", "10s", "5s"}) == 0);
  CHECK(shell.last_body().at("jitter_ns") == 5'000'000'000);
}

TEST_CASE("a 200 response from a server that is not a graftd node is an error") {
  NodeShell shell;
  shell.node.drop_node_header();
  CHECK(shell({"delay", "200ms"}) == static_cast<int>(ExitCode::not_found));
  CHECK(testing::contains(shell.err, "the server at 127.0.0.1:"));
  CHECK(testing::contains(shell.err, "is not a graftd node"));
}

TEST_CASE("loss, duplicate, reorder, partition and isolate are sent to the node") {
  NodeShell shell;
  CHECK(shell({"loss", "30%", "-from", "node1", "-seed", "7"}) == 0);
  CHECK(shell.last_body().at("drop") == 0.3);
  CHECK(shell.last_body().at("direction") == "in");
  CHECK(shell.last_body().at("seed") == 7);
  CHECK(shell({"duplicate", "1%"}) == 0);
  CHECK(shell.last_body().at("duplicate") == 0.01);
  CHECK(shell.last_body().at("peer") == "*");
  CHECK(shell({"reorder", "25%", "-delay", "10ms"}) == 0);
  CHECK(shell.last_body().at("reorder") == 0.25);
  CHECK(shell({"partition", "node1"}) == 0);
  CHECK(shell.last_body().at("drop") == 1.0);
  CHECK(shell.last_body().at("direction") == "both");
  CHECK(shell({"partition", "-to", "node1"}) == 0);
  CHECK(shell.last_body().at("direction") == "out");
  CHECK(shell({"isolate", "-direction", "in"}) == 0);
  CHECK(shell.last_body().at("peer") == "*");
  CHECK(shell.last_body().at("direction") == "in");
}

TEST_CASE("a fault with a duration has a TTL in the node and is deleted when it ends") {
  NodeShell shell;
  shell.node.set_response(200, R"({"faults":[{"id":"a"}]})");
  CHECK(shell({"delay", "1s", "-id", "a", "-for", "30s"}) == 0);
  REQUIRE(shell.node.requests().size() == 2);
  CHECK(testing::contains(shell.node.requests()[0], "\"ttl_ns\":30000000000"));
  CHECK(shell.last_request() == "DELETE /chaos/links/a ");
  shell.host.wake_reason = WakeReason::interrupted;
  CHECK(shell({"delay", "1s", "-id", "a", "-for", "30s"}) == 130);
  CHECK(shell({"delay", "1s", "-id", "b", "-for", "30s", "-detach"}) == 0);
  CHECK(shell.last_request() == "PUT /chaos/links/b");
}

TEST_CASE("a fault has a rule for each peer, and replaces all rules with its ID") {
  NodeShell shell;
  shell.node.set_response(200, fault_a);
  CHECK(shell({"loss", "30%", "-to", "node1,node2", "-id", "a"}) == 0);
  CHECK(shell.last_request() == "PUT /chaos/links/a.2");
  CHECK(shell.last_body().at("peer") == "node2");
  CHECK(shell({"loss", "30%", "-to", "node1", "-id", "a"}) == 0);
  CHECK(shell.last_request() == "DELETE /chaos/links/a.2 ");
}

TEST_CASE("faults in a node are listed and cleared") {
  NodeShell shell;
  shell.node.set_response(200, fault_a);
  CHECK(shell({"status"}) == 0);
  CHECK(testing::contains(shell.out, "loss 30% from"));
  CHECK(testing::contains(shell.out,
                          "to node1,node2  until cleared  matched 10 messages, dropped 3"));
  CHECK(shell({"clear", "b"}) == 5);
  CHECK(shell.node.requests().empty());
  CHECK(shell({"clear", "a"}) == 0);
  CHECK(shell.node.requests() ==
        std::vector<std::string>{"DELETE /chaos/links/a ", "DELETE /chaos/links/a.2 "});
  CHECK(shell({"clear"}) == 0);
  CHECK(shell.node.requests().size() == 4);
}

TEST_CASE("a node without -chaos takes no fault and has none") {
  NodeShell shell;
  shell.node.set_response(403, R"({"error":{"code":"chaos_disabled","message":"set -chaos"}})");
  CHECK(shell({"delay", "1s"}) == 3);
  CHECK(testing::contains(shell.err, "node0: set -chaos"));
  CHECK(shell({"status"}) == 0);
  CHECK(shell.out == "no active faults found\n");
}

TEST_CASE("a node's error message is shown to the user") {
  NodeShell shell;
  shell.node.set_response(400, R"({"error":{"code":"bad_request","message":"no such peer"}})");
  CHECK(shell({"delay", "1s"}) == 2);
  CHECK(testing::contains(shell.err, "no such peer"));
  shell.node.set_response(429, R"({"error":{"code":"busy","message":"256 faults already"}})");
  CHECK(shell({"delay", "1s"}) == 6);
  CHECK(testing::contains(shell.err, "256 faults already"));
}

TEST_CASE("the error for an unreachable node names its address and the cause") {
  testing::FakeHost host;
  host.http_response = {.status = 0, .body = "connection refused"};
  std::ostringstream out;
  std::ostringstream err;
  CHECK(run_chaos(
            {"delay", "1s", "-on", "node:localhost"},
            [](const std::string&) { return std::nullopt; },
            host,
            out,
            err) == 5);
  CHECK(testing::contains(err.str(), "cannot reach a node at localhost:11000: connection refused"));
}

TEST_CASE("faults that a node does not support are rejected without a request") {
  NodeShell shell;
  CHECK(testing::contains(shell.usage_error({"corrupt", "1%"}), "is a kernel-only fault"));
  CHECK(testing::contains(shell.usage_error({"rate", "1mbit"}), "is a kernel-only fault"));
  CHECK(testing::contains(shell.usage_error({"delay", "1s", "-dev", "eth0"}),
                          "cannot be combined with -dev"));
  CHECK(testing::contains(shell.usage_error({"delay", "1s", "-to", "a", "-from", "b"}),
                          "different peers"));
  CHECK(testing::contains(shell.usage_error({"partition"}), "missing peer"));
  CHECK(testing::contains(shell.usage_error({"partition", "a", "-mode", "reset"}),
                          "can only drop messages silently"));
  CHECK(testing::contains(shell.usage_error({"delay", "100"}), "needs a unit"));
  CHECK(shell.node.requests().empty());
}

TEST_CASE("a dry run for a node prints the request and does not send it") {
  NodeShell shell;
  CHECK(shell({"loss", "30%", "-to", "node1", "-id", "a", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "curl -X PUT http://127.0.0.1:"));
  CHECK(testing::contains(shell.out, "# undo:\ncurl -X DELETE http://127.0.0.1:"));
  CHECK(shell.node.requests().empty());
}

TEST_CASE("clear on a node honors -dry-run and -json, and rejects -dev") {
  NodeShell shell;
  shell.node.set_response(200, fault_a);
  CHECK(shell({"clear", "a", "-dry-run"}) == 0);
  CHECK(shell.out.ends_with("/chaos/links/a.2\n"));
  CHECK(testing::contains(shell.usage_error({"clear", "-dev", "eth0"}), "cannot be combined"));
  CHECK(shell.node.requests().empty());
  CHECK(shell({"clear", "a", "-json"}) == 0);
  CHECK(boost::json::parse(shell.out).at("id") == "a");
}

TEST_CASE("an invalid -vizor is rejected before the fault is injected") {
  NodeShell shell;
  CHECK(testing::contains(shell.usage_error({"delay", "1s", "-vizor", "http://vizor:port"}),
                          "not a valid URL"));
  CHECK(shell.node.requests().empty());
}

TEST_CASE("a missing permission is not reported as disabled fault injection") {
  NodeShell shell;
  shell.node.set_response(403, R"({"error":{"code":"forbidden","message":"ann may not do that"}})");
  CHECK(shell({"delay", "1s"}) == 3);
  CHECK(testing::contains(shell.err, "ann may not do that"));
  CHECK(shell({"status"}) == 3);
}

}  // namespace graftd::chaos
