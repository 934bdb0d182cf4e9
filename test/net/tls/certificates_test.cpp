#include "test/net/tls/temp_cert_directory.hpp"

#include <doctest/doctest.h>

#include <vector>

// Tests the loading, validation and reloading of a certificate directory.

using namespace graftd::tls;

namespace graftd::test {
namespace {

using doctest::Contains;

TEST_CASE("a node does not start with certificates that its peers would reject") {
  const KeyPair ca = create_ca(100);
  const KeyPair good = issue_certificate(member_subject("node0"), ca, 50);
  const auto start = [&](const KeyPair& key_pair) {
    TempCertDirectory(ca, key_pair).open({.is_server = true, .member_id = "node0"});
  };
  CHECK_NOTHROW(start(good));
  CHECK_THROWS_WITH(start(issue_certificate(member_subject("node1"), ca, 50)),
                    Contains("issued to node1"));
  CHECK_THROWS_WITH(start(issue_certificate({"node0"}, ca, 50)),
                    Contains("not a member certificate"));
  CHECK_THROWS_WITH(start(issue_certificate(member_subject("node0"), ca, -1)),
                    Contains("expired on"));
  CHECK_THROWS_WITH(start(issue_certificate(member_subject("node0"), create_ca(9), 5)),
                    Contains("would reject"));
  CHECK_THROWS_WITH(start({good.certificate, ca.key}), Contains("does not match tls.crt"));
  CHECK_THROWS_WITH(TempCertDirectory(ca).open({.is_server = true}), Contains("no tls.crt"));
  CHECK_THROWS_WITH(TempCertDirectory().open(), Contains("no ca.crt"));
}

TEST_CASE("reloading a partly written directory keeps the old certificates and warns once") {
  const KeyPair ca = create_ca(100);
  const KeyPair next = issue_certificate(member_subject("node0"), ca, 60);
  const TempCertDirectory directory(ca, issue_certificate(member_subject("node0"), ca, 50));
  std::vector<std::string> warnings;
  const auto certificates = directory.open(
      {.log_warning = [&](const std::string& message) { warnings.push_back(message); }});
  const auto reload = [&] {
    request_reload();
    return certificates->context().get();
  };
  const auto before = certificates->context();
  SUBCASE("the key was replaced before the certificate") {
    directory.write_file("tls.key", next.key);
  }
  SUBCASE("the certificate is empty") { directory.write_file("tls.crt", ""); }
  SUBCASE("a second CA certificate is truncated") {
    directory.write_file("ca.crt", ca.certificate + ca.certificate.substr(0, 200));
  }
  SUBCASE("the certificate and the key are missing") {
    std::filesystem::remove(directory.path + "/tls.crt");
    std::filesystem::remove(directory.path + "/tls.key");
  }
  CHECK((reload() == before.get()));
  CHECK((reload() == before.get()));
  directory.write_file("ca.crt", ca.certificate);
  directory.write_file("tls.key", next.key);
  directory.write_file("tls.crt", next.certificate);
  CHECK((reload() != before.get()));
  CHECK(warnings.size() == 1);
}

TEST_CASE("a warning is logged only for a certificate that is overdue") {
  const KeyPair ca = create_ca(10);
  std::string warnings;
  const CertificatesOptions options{
      .log_warning = [&](const std::string& message) { warnings += message; }};
  TempCertDirectory(ca, issue_certificate({"admin"}, ca, 1)).open(options);
  CHECK(warnings.empty());
  TempCertDirectory(ca, issue_certificate({"admin"}, ca, -1)).open(options);
  CHECK(warnings.find("tls.crt expired on") != std::string::npos);
}

constexpr std::time_t day = 86'400;

TEST_CASE("a certificate is overdue well after two thirds of its lifetime") {
  for (const std::time_t lifetime : {day / 24, day, 7 * day, 90 * day}) {
    CHECK(expiry_warning({0, lifetime}, lifetime * 8 / 10).empty());
    CHECK(expiry_warning({0, lifetime}, lifetime * 9 / 10).starts_with("expires"));
  }
  CHECK(expiry_warning({0, 365 * day}, 334 * day).empty());
  CHECK(expiry_warning({0, 365 * day}, 335 * day).starts_with("expires in 30 days"));
}

TEST_CASE("a fresh certificate does not hide an overdue one that expires later") {
  const Validity yearly{0, 365 * day};
  const Validity daily{350 * day, 351 * day};
  CHECK(is_more_urgent(yearly, daily, 350 * day));
  CHECK(is_more_urgent(daily, yearly, 351 * day));
}

TEST_CASE("an issued certificate does not outlive its CA") {
  const KeyPair ca = create_ca(10);
  const auto both =
      parse_certificates(ca.certificate + issue_certificate({"a"}, ca, 99).certificate, "");
  CHECK(both.at(0).validity.not_after == both.at(1).validity.not_after);
}

}  // namespace
}  // namespace graftd::test
