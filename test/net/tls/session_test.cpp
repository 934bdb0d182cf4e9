#include "net/tls/session.hpp"

#include "test/net/tls/temp_cert_directory.hpp"

#include <doctest/doctest.h>

#include <array>
#include <malloc.h>
#include <memory>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

// Tests TLS sessions over a socket pair: certificate verification and data transfer.

using namespace graftd::tls;

namespace graftd::test {
namespace {

// One side of a TLS connection, which the test drives step by step.
struct TestEndpoint {
  ~TestEndpoint() { close(socket); }

  bool receive() {
    const std::span<char> space = session.input_buffer();
    const ssize_t size = recv(socket, space.data(), space.size(), MSG_DONTWAIT);
    session.commit_input(size > 0 ? static_cast<std::size_t>(size) : 0);
    return size > 0;
  }

  // Advances the handshake with the available input, unless the handshake has finished.
  void step() {
    if (!handshake_result) {
      receive();
      handshake_result = session.handshake();
      session.flush(socket);
    }
  }

  // Returns all plaintext that has arrived. The odd buffer size makes reads end in the middle of
  // TLS records.
  std::string read() {
    std::string text;
    std::array<char, 1001> buffer{};
    do {
      while (const std::size_t size = session.read(buffer).size) {
        text.append(buffer.data(), size);
      }
    } while (receive());
    return text;
  }

  bool rejected_with(const std::string& reason) const {
    return handshake_result && handshake_result->status == HandshakeResult::Status::rejected &&
           handshake_result->reason.find(reason) != std::string::npos;
  }

  Session session;
  int socket = -1;
  std::optional<HandshakeResult> handshake_result{};
};

// A client and a server whose handshake has finished, successfully or not. `role` is the role of
// the server, and `host` is the name that the client expects in the server's certificate.
struct ConnectedPair {
  ConnectedPair(const TempCertDirectory& client_certs,
                const TempCertDirectory& server_certs,
                Role role = Role::server,
                const std::string& host = "127.0.0.1")
      : client{{client_certs.open(), is_peer_role(role) ? Role::peer_client : Role::client, host}},
        server{{server_certs.open(), role}} {
    std::array<int, 2> fds{};
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, fds.data()) == 0);
    client.socket = fds[0];
    server.socket = fds[1];
    for (int round = 0; round < 5; ++round) {
      client.step();
      server.step();
    }
    REQUIRE((client.handshake_result && server.handshake_result));
  }

  TestEndpoint client;
  TestEndpoint server;
};

// A CA and three certificate directories: for a member, for a client, and with only the CA.
struct TlsFixture {
  KeyPair ca = create_ca(100);
  TempCertDirectory node0{ca, issue_certificate(member_subject("node0"), ca, 50)};
  TempCertDirectory admin{ca, issue_certificate({"admin"}, ca, 50)};
  TempCertDirectory anonymous{ca};
};

TEST_CASE_FIXTURE(
    TlsFixture,
    "the server identifies a client by its certificate, and requires one only for mutual TLS") {
  const ConnectedPair authenticated(admin, node0);
  CHECK(authenticated.server.handshake_result->peer_identity->name == "admin");
  CHECK_FALSE(authenticated.server.handshake_result->peer_identity->is_member);
  CHECK(authenticated.client.handshake_result->peer_identity->is_member);
  const ConnectedPair unauthenticated(anonymous, node0);
  CHECK(unauthenticated.server.handshake_result->status == HandshakeResult::Status::established);
  CHECK((unauthenticated.server.handshake_result->peer_identity == nullptr));
  CHECK(ConnectedPair(anonymous, node0, Role::mutual_server).server.rejected_with("certificate"));
}

TEST_CASE_FIXTURE(TlsFixture,
                  "an invalid client certificate is rejected, and the client receives the reason") {
  CHECK(ConnectedPair({ca, issue_certificate({"admin"}, create_ca(9), 5)}, node0)
            .server.rejected_with("issued by a CA that is not in ca.crt"));
  ConnectedPair expired({ca, issue_certificate({"admin"}, ca, -1)}, node0);
  CHECK(expired.server.rejected_with("expired"));
  CHECK(expired.client.read().empty());
  CHECK(expired.client.session.late_rejection().find("expired") != std::string::npos);
  CHECK(expired.client.session.late_problem() == CertificateProblem::local_rejected);
}

TEST_CASE_FIXTURE(TlsFixture, "a certificate signed by a client certificate is rejected") {
  const KeyPair client_pair = issue_certificate({"admin"}, ca, 50);
  KeyPair forged = issue_certificate(member_subject("node1"), client_pair, 5);
  forged.certificate += client_pair.certificate;
  CHECK(ConnectedPair({ca, forged}, node0).server.rejected_with("certificate"));
}

TEST_CASE_FIXTURE(TlsFixture,
                  "a client accepts only a trusted certificate for the host that it dialed") {
  CHECK(ConnectedPair(admin, node0, Role::server, "10.0.0.1")
            .client.rejected_with("not valid for 10.0.0.1"));
  CHECK(ConnectedPair(admin, node0, Role::server, "node0")
            .client.rejected_with("not valid for node0"));
  CHECK(ConnectedPair(TempCertDirectory(create_ca(9)), node0)
            .client.rejected_with("issued by a CA that is not in ca.crt"));
}

TEST_CASE_FIXTURE(TlsFixture, "a peer connection requires a member certificate on both sides") {
  const TempCertDirectory vizor(
      ca, issue_certificate({"node1", Subject::Kind::server, {"127.0.0.1"}}, ca, 50));
  CHECK(ConnectedPair(node0, node0, Role::peer_server)
            .server.handshake_result->peer_identity->is_member);
  CHECK(ConnectedPair(admin, node0, Role::peer_server)
            .server.rejected_with("not a member certificate"));
  CHECK(ConnectedPair(anonymous, node0, Role::peer_server).server.rejected_with("certificate"));
  CHECK(ConnectedPair(node0, vizor, Role::peer_server)
            .client.rejected_with("not a member certificate"));
}

TEST_CASE_FIXTURE(TlsFixture,
                  "data larger than the socket buffer arrives complete and exactly once") {
  ConnectedPair connection(admin, node0);
  std::string sent;
  while (sent.size() < 3'000'000) {
    sent += std::to_string(sent.size());
  }
  std::string received;
  for (std::string_view remaining = sent; !remaining.empty();
       received += connection.server.read()) {
    const std::array buffers = {remaining.substr(0, remaining.size() / 50),
                                remaining.substr(remaining.size() / 50)};
    remaining.remove_prefix(
        connection.client.session.write(connection.client.socket, buffers).size);
  }
  CHECK((received == sent));
}

TEST_CASE_FIXTURE(TlsFixture, "an injected TLS record causes a protocol error") {
  ConnectedPair connection(admin, node0);
  const std::string record = std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x');
  REQUIRE(send(connection.client.socket, record.data(), record.size(), 0) > 0);
  CHECK(connection.server.read().empty());
  std::array<char, 1> buffer{};
  CHECK(connection.server.session.read(buffer).error.value() == EPROTO);
}

TEST_CASE_FIXTURE(TlsFixture, "memory_bytes covers the heap that a server session holds") {
  constexpr std::size_t count = 20;
  const auto client_certs = admin.open();
  const auto server_certs = node0.open();
  const ConnectedPair warm_up(admin, node0);
  for (const int rounds : {1, 3}) {  // In the middle of the handshake, and after it.
    CAPTURE(rounds);
    std::vector<std::unique_ptr<TestEndpoint>> servers;
    std::size_t estimated = 0;
    const std::size_t before = ::mallinfo2().uordblks;
    while (servers.size() < count) {
      std::array<int, 2> fds{};
      REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, fds.data()) == 0);
      TestEndpoint client{{client_certs, Role::client, "127.0.0.1"}, fds[0]};
      servers.emplace_back(new TestEndpoint{{server_certs, Role::server}, fds[1]});
      for (int round = 0; round < rounds; ++round) {
        client.step();
        servers.back()->step();
      }
      REQUIRE(servers.back()->handshake_result.has_value() == (rounds == 3));
      estimated += servers.back()->session.memory_bytes();
    }
    CHECK(::mallinfo2().uordblks <= before + estimated);
  }
}

TEST_CASE_FIXTURE(TlsFixture, "a server rejects a ClientHello that announces more than 16 KiB") {
  Session server(node0.open(), Role::server);
  const std::string prefix("\x16\x03\x01\x40\x00\x01\x01\xff\xff", 9);
  prefix.copy(server.input_buffer().data(), prefix.size());
  server.commit_input(prefix.size());
  const std::optional<HandshakeResult> result = server.handshake();
  REQUIRE(result.has_value());
  CHECK(result->status == HandshakeResult::Status::rejected);
}

}  // namespace
}  // namespace graftd::test
