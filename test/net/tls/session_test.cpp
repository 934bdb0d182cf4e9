#include "net/tls/session.hpp"

#include "test/net/tls/folder.hpp"

#include <doctest/doctest.h>

#include <array>
#include <sys/socket.h>
#include <unistd.h>

namespace graftd::test {
namespace {

struct Side {
  ~Side() { close(socket); }

  bool receive() {
    const std::span<char> space = session.space();
    const ssize_t size = recv(socket, space.data(), space.size(), MSG_DONTWAIT);
    session.filled(size > 0 ? static_cast<std::size_t>(size) : 0);
    return size > 0;
  }

  void step() {
    if (!done) {
      receive();
      done = session.shake_hands();
      session.flush(socket);
    }
  }

  // All that has come, in pieces that fit no record.
  std::string read() {
    std::string text;
    std::array<char, 1001> part{};
    do {
      while (const std::size_t size = session.read(part).size) {
        text.append(part.data(), size);
      }
    } while (receive());
    return text;
  }

  bool refuses(const std::string& why) const {
    return done && done->end == Handshake::End::refused && done->why.find(why) != std::string::npos;
  }

  TlsSession session;
  int socket = -1;
  std::optional<Handshake> done{};
};

struct Meeting {
  Meeting(const Folder& caller,
          const Folder& called,
          TlsRole role = TlsRole::server,
          const std::string& host = "127.0.0.1")
      : client{{caller.open(),
                is_between_members(role) ? TlsRole::calling_member : TlsRole::client,
                host}},
        server{{called.open(), role}} {
    std::array<int, 2> ends{};
    REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
    client.socket = ends[0];
    server.socket = ends[1];
    for (int turn = 0; turn < 5; ++turn) {
      client.step();
      server.step();
    }
    REQUIRE((client.done && server.done));
  }

  Side client;
  Side server;
};

struct Parties {
  Issued ours = make_authority(100);
  Folder node0{ours, issue(member("node0"), ours, 50)};
  Folder admin{ours, issue({"admin"}, ours, 50)};
  Folder anybody{ours};
};

TEST_CASE_FIXTURE(Parties, "a server learns who showed a certificate, and needs none") {
  const Meeting known(admin, node0);
  CHECK(known.server.done->certified->name == "admin");
  CHECK_FALSE(known.server.done->certified->member);
  CHECK(known.client.done->certified->member);
  const Meeting unknown(anybody, node0);
  CHECK(unknown.server.done->end == Handshake::End::secured);
  CHECK((unknown.server.done->certified == nullptr));
  CHECK(Meeting(anybody, node0, TlsRole::closed_server).server.refuses("certificate"));
}

TEST_CASE_FIXTURE(Parties, "a wrong certificate is worse than none, and its holder is told") {
  CHECK(Meeting({ours, issue({"admin"}, make_authority(9), 5)}, node0)
            .server.refuses("issued by a CA that is not in ca.crt"));
  Meeting late({ours, issue({"admin"}, ours, -1)}, node0);
  CHECK(late.server.refuses("expired"));
  CHECK(late.client.read().empty());
  CHECK(late.client.session.late_refusal().find("expired") != std::string::npos);
}

TEST_CASE_FIXTURE(Parties, "who has a certificate cannot make others with it") {
  const Issued own = issue({"admin"}, ours, 50);
  Issued forged = issue(member("node1"), own, 5);
  forged.certificate += own.certificate;
  CHECK(Meeting({ours, forged}, node0).server.refuses("certificate"));
}

TEST_CASE_FIXTURE(Parties, "a client takes only the server that it has called") {
  CHECK(
      Meeting(admin, node0, TlsRole::server, "10.0.0.1").client.refuses("not valid for 10.0.0.1"));
  CHECK(Meeting(admin, node0, TlsRole::server, "node0").client.refuses("not valid for node0"));
  CHECK(Meeting(Folder(make_authority(9)), node0)
            .client.refuses("issued by a CA that is not in ca.crt"));
}

TEST_CASE_FIXTURE(Parties, "members take only members, in both directions") {
  const Folder vizor(ours, issue({"node1", Holder::Kind::server, {"127.0.0.1"}}, ours, 50));
  CHECK(Meeting(node0, node0, TlsRole::called_member).server.done->certified->member);
  CHECK(Meeting(admin, node0, TlsRole::called_member).server.refuses("not a member certificate"));
  CHECK(Meeting(anybody, node0, TlsRole::called_member).server.refuses("certificate"));
  CHECK(Meeting(node0, vizor, TlsRole::called_member).client.refuses("not a member certificate"));
}

TEST_CASE_FIXTURE(Parties, "more than a socket takes arrives whole and once") {
  Meeting both(admin, node0);
  std::string all;
  while (all.size() < 3'000'000) {
    all += std::to_string(all.size());
  }
  std::string came;
  for (std::string_view rest = all; !rest.empty(); came += both.server.read()) {
    const std::array parts = {rest.substr(0, rest.size() / 50), rest.substr(rest.size() / 50)};
    rest.remove_prefix(both.client.session.write(both.client.socket, parts).size);
  }
  CHECK((came == all));
}

TEST_CASE_FIXTURE(Parties, "bytes that somebody slips in end the connection") {
  Meeting both(admin, node0);
  const std::string record = std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x');
  REQUIRE(send(both.client.socket, record.data(), record.size(), 0) > 0);
  CHECK(both.server.read().empty());
  std::array<char, 1> part{};
  CHECK(both.server.session.read(part).error.value() == EPROTO);
}

}  // namespace
}  // namespace graftd::test
