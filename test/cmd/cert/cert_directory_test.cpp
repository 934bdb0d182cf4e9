#include "cmd/cert/cert_directory.hpp"

#include "cmd/cli/usage_error.hpp"
#include "cmd/subcommands.hpp"
#include "test/cmd/command_line.hpp"
#include "test/net/tls/temp_cert_directory.hpp"

#include <doctest/doctest.h>

// Tests CertificateDirectory and `graftd cert`.

using namespace graftd::cert;

namespace graftd::test {
namespace {

namespace fs = std::filesystem;
using doctest::Contains;

// A temporary certificate directory with a CA, the member node0 and the client admin.
struct CertFixture {
  CertFixture() { directories.add({member_subject("node0"), {"admin"}}, 365); }

  std::string read_file(const std::string& name) const {
    return tls::read_small_file(root.path + "/" + name).value_or("");
  }

  TempCertDirectory root;
  CertificateDirectory directories{root.path};
};

TEST_CASE_FIXTURE(CertFixture,
                  "only the owner can read private keys, and the anybody directory has no key") {
  for (const char* key : {"/ca.key", "/node0/tls.key", "/admin/tls.key"}) {
    CHECK(fs::status(root.path + key).permissions() == fs::perms{0600});
  }
  CHECK(read_file("anybody/ca.crt") == read_file("ca.crt"));
  CHECK(read_file("anybody/tls.key").empty());
}

TEST_CASE_FIXTURE(CertFixture,
                  "an added certificate uses the same CA and never replaces an existing one") {
  CHECK_THROWS_WITH(directories.add({member_subject("node1"), {"admin"}}, 9), Contains("already"));
  CHECK(read_file("node1/tls.crt").empty());
  directories.add({member_subject("node1")}, 9);
  CHECK(read_file("node1/ca.crt") == read_file("node0/ca.crt"));
}

TEST_CASE_FIXTURE(CertFixture, "a renewal keeps the subject and replaces the key") {
  const std::string node_key = read_file("node0/tls.key");
  const std::string admin_key = read_file("admin/tls.key");
  directories.renew({"node0"}, 400);
  CHECK(read_file("node0/tls.key") != node_key);
  CHECK(read_file("admin/tls.key") == admin_key);
  CHECK(directories.list().back().subject.kind == tls::Subject::Kind::member);
  CHECK(directories.list().back().subject.hosts == member_subject("node0").hosts);
}

TEST_CASE_FIXTURE(CertFixture, "the steps of a CA rotation must be run in order") {
  const std::string old_issuer = directories.list().front().subject.name;
  CHECK_THROWS(directories.switch_ca(9));
  directories.trust_next_ca();
  directories.trust_next_ca();
  CHECK(tls::parse_certificates(read_file("anybody/ca.crt"), "").size() == 2);
  CHECK(directories.list().back().issuer == old_issuer);
  CHECK_THROWS(directories.retire_old_cas());
  directories.switch_ca(9);
  CHECK(directories.list().back().issuer != old_issuer);
  directories.retire_old_cas();
  CHECK(tls::parse_certificates(read_file("node0/ca.crt"), "").size() == 1);
  CHECK_NOTHROW(tls::Certificates({.directory = root.path + "/node0", .member_id = "node0"}));
}

TEST_CASE("an invalid command line creates no files") {
  const TempCertDirectory root;
  for (const char* argument : {"../up",
                               "anybody",
                               "ca.key",
                               "a=10.0.0.1:80",
                               "a=",
                               "node0",
                               "-days=0",
                               "-authority=trust",
                               "-client=a/b"}) {
    CAPTURE(argument);
    CHECK_THROWS_AS(command_output(add_cert_command, {"cert", "new", root.path, "node0", argument}),
                    cli::UsageError);
  }
  CHECK(fs::is_empty(root.path));
}

}  // namespace
}  // namespace graftd::test
