#include "cmd/cert/cert_directory.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/subcommands.hpp"
#include "test/cmd/command_line.hpp"
#include "test/net/tls/folder.hpp"

#include <doctest/doctest.h>

namespace graftd::test {
namespace {

namespace fs = std::filesystem;
using doctest::Contains;

struct Made {
  Made() { folders.add({member("node0"), {"admin"}}, 365); }

  std::string text(const std::string& name) const {
    return read_small_file(top.path + "/" + name).value_or("");
  }

  Folder top;
  CertificateFolders folders{top.path};
};

TEST_CASE_FIXTURE(Made, "keys are their owner's alone, and anybody has none") {
  for (const char* key : {"/ca.key", "/node0/tls.key", "/admin/tls.key"}) {
    CHECK(fs::status(top.path + key).permissions() == fs::perms{0600});
  }
  CHECK(text("anybody/ca.crt") == text("ca.crt"));
  CHECK(text("anybody/tls.key").empty());
}

TEST_CASE_FIXTURE(Made, "who is added gets the same authority, and replaces nobody") {
  CHECK_THROWS_WITH(folders.add({member("node1"), {"admin"}}, 9), Contains("already"));
  CHECK(text("node1/tls.crt").empty());
  folders.add({member("node1")}, 9);
  CHECK(text("node1/ca.crt") == text("node0/ca.crt"));
}

TEST_CASE_FIXTURE(Made, "a renewal says the same with another key") {
  const std::string of_node = text("node0/tls.key");
  const std::string of_admin = text("admin/tls.key");
  folders.renew({"node0"}, 400);
  CHECK(text("node0/tls.key") != of_node);
  CHECK(text("admin/tls.key") == of_admin);
  CHECK(folders.list().back().holder.kind == Holder::Kind::member);
  CHECK(folders.list().back().holder.hosts == member("node0").hosts);
}

TEST_CASE_FIXTURE(Made, "the steps to a new authority keep their order") {
  const std::string old = folders.list().front().holder.name;
  CHECK_THROWS(folders.switch_authority(9));
  folders.trust_next_authority();
  folders.trust_next_authority();
  CHECK(read_certificates(text("anybody/ca.crt"), "").size() == 2);
  CHECK(folders.list().back().issuer == old);
  CHECK_THROWS(folders.retire_other_authorities());
  folders.switch_authority(9);
  CHECK(folders.list().back().issuer != old);
  folders.retire_other_authorities();
  CHECK(read_certificates(text("node0/ca.crt"), "").size() == 1);
  CHECK_NOTHROW(Certificates({.folder = top.path + "/node0", .member = "node0"}));
}

TEST_CASE("a wrong line makes nothing") {
  const Folder top;
  for (const char* word : {"../up",
                           "anybody",
                           "ca.key",
                           "a=10.0.0.1:80",
                           "a=",
                           "node0",
                           "-days=0",
                           "-authority=trust",
                           "-client=a/b"}) {
    CAPTURE(word);
    CHECK_THROWS_AS(output_of(add_cert_command, {"cert", "new", top.path, "node0", word}),
                    BadUsage);
  }
  CHECK(fs::is_empty(top.path));
}

}  // namespace
}  // namespace graftd::test
