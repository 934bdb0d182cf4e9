#include "test/net/tls/folder.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace graftd::test {
namespace {

using doctest::Contains;

TEST_CASE("a node does not start with a folder that the others would refuse") {
  const Issued ours = make_authority(100);
  const Issued good = issue(member("node0"), ours, 50);
  const auto start = [&](const Issued& own) {
    Folder(ours, own).open({.serves = true, .member = "node0"});
  };
  CHECK_NOTHROW(start(good));
  CHECK_THROWS_WITH(start(issue(member("node1"), ours, 50)), Contains("issued to node1"));
  CHECK_THROWS_WITH(start(issue({"node0"}, ours, 50)), Contains("not a member certificate"));
  CHECK_THROWS_WITH(start(issue(member("node0"), ours, -1)), Contains("expired on"));
  CHECK_THROWS_WITH(start(issue(member("node0"), make_authority(9), 5)), Contains("would reject"));
  CHECK_THROWS_WITH(start({good.certificate, ours.key}), Contains("does not match tls.crt"));
  CHECK_THROWS_WITH(Folder(ours).open({.serves = true}), Contains("no tls.crt"));
  CHECK_THROWS_WITH(Folder().open(), Contains("no ca.crt"));
}

TEST_CASE("a folder that is half written changes nothing, and is told once") {
  const Issued ours = make_authority(100);
  const Issued next = issue(member("node0"), ours, 60);
  const Folder folder(ours, issue(member("node0"), ours, 50));
  std::vector<std::string> warnings;
  const auto held = folder.open({.warn = [&](const std::string& it) { warnings.push_back(it); }});
  const auto look = [&] {
    read_certificates_anew();
    return held->context().get();
  };
  const auto before = held->context();
  SUBCASE("the key is ahead") { folder.put("tls.key", next.key); }
  SUBCASE("the certificate is empty") { folder.put("tls.crt", ""); }
  SUBCASE("a second authority is cut") {
    folder.put("ca.crt", ours.certificate + ours.certificate.substr(0, 200));
  }
  SUBCASE("certificate and key are gone") {
    std::filesystem::remove(folder.path + "/tls.crt");
    std::filesystem::remove(folder.path + "/tls.key");
  }
  CHECK((look() == before.get()));
  CHECK((look() == before.get()));
  folder.put("ca.crt", ours.certificate);
  folder.put("tls.key", next.key);
  folder.put("tls.crt", next.certificate);
  CHECK((look() != before.get()));
  CHECK(warnings.size() == 1);
}

TEST_CASE("the end is told 30 days before") {
  const Issued ours = make_authority(100);
  std::string said;
  const CertificatesOptions options{.warn = [&](const std::string& it) { said += it; }};
  Folder(ours, issue({"admin"}, ours, 31)).open(options);
  CHECK(said.empty());
  Folder(ours, issue({"admin"}, ours, 30)).open(options);
  CHECK(said.find("tls.crt expires in 30 days") != std::string::npos);
}

TEST_CASE("no certificate outlasts its authority") {
  const Issued ours = make_authority(10);
  const auto both = read_certificates(ours.certificate + issue({"a"}, ours, 99).certificate, "");
  CHECK(both.at(0).end == both.at(1).end);
}

}  // namespace
}  // namespace graftd::test
