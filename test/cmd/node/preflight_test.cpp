#include "cmd/node/preflight/preflight.hpp"

#include "core/replica/replica.hpp"
#include "store/state/state.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

// Tests the preflight checks of the data directory and the event destinations.

namespace graftd::node {
namespace {

struct TempDirectory {
  TempDirectory() {
    std::string pattern = std::filesystem::temp_directory_path() / "graftd-foreign-XXXXXX";
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    path = pattern;
  }

  ~TempDirectory() { std::filesystem::remove_all(path); }

  TempDirectory(const TempDirectory&) = delete;
  TempDirectory& operator=(const TempDirectory&) = delete;

  void create_file(const std::string& name) const { std::ofstream(path + "/" + name) << "x"; }

  std::string path;
};

TEST_CASE("a new data directory that contains unrelated files causes a warning") {
  const TempDirectory directory;
  CHECK_FALSE(unrelated_files_warning(directory.path));
  CHECK_FALSE(unrelated_files_warning(directory.path + "/none"));
  std::filesystem::create_directory(directory.path + "/member");
  std::filesystem::create_directory(directory.path + "/lost+found");
  CHECK_FALSE(unrelated_files_warning(directory.path));
  directory.create_file("b.txt");
  CHECK(
      unrelated_files_warning(directory.path).value() ==
      directory.path +
          " has no node data yet, but contains other files: b.txt; is it the right directory? The "
          "node will not modify them");
  for (const char* name : {"e", "a.txt", "d", "c"}) {
    directory.create_file(name);
  }
  CHECK(
      unrelated_files_warning(directory.path).value().find(": a.txt, b.txt, c and 2 more; is it") !=
      std::string::npos);
  directory.create_file("member/identity");
  CHECK_FALSE(unrelated_files_warning(directory.path));
}

// Creates the data directory of a one-node cluster whose member is called `name`.
void create_node_data(const std::string& path, const std::string& name) {
  store::DataDirectory directory(store::member_directory(path));
  const Member self{.role = MemberRole::voter, .raft_address = "a:1", .storage_id = {7}};
  store::state::open_stores(
      directory,
      store::log::LogStore::create(
          directory, {{"c1"}, {name}, {7}, {}}, replica::bootstrap({name}, self)));
}

Finding first_finding(const Findings& findings) {
  REQUIRE_FALSE(findings.empty());
  return findings.front();
}

TEST_CASE("a directory passes only when the node would start with it") {
  const TempDirectory directory;
  Options options;
  options.id = {"y"};
  options.data_directory = directory.path + "/y";
  options.replica.disk_reserve = 0;
  create_node_data(options.data_directory, "y");
  CHECK(first_finding(check_directory(options)).message ==
        options.data_directory + " contains a node's data");
  options.id = {"x"};
  CHECK(first_finding(check_directory(options)).severity == Severity::error);
  CHECK(first_finding(check_directory(options)).message.find("belongs to y, not x") !=
        std::string::npos);
  options.id = {"y"};
  std::filesystem::remove(options.member_directory() + "/raft.db");
  CHECK(first_finding(check_directory(options)).message.find("raft.db is missing") !=
        std::string::npos);
}

TEST_CASE("checking an empty directory does not modify it") {
  const TempDirectory directory;
  std::filesystem::permissions(directory.path, std::filesystem::perms{0755});
  Options options;
  options.id = {"y"};
  options.data_directory = directory.path;
  options.replica.disk_reserve = 0;
  CHECK(first_finding(check_directory(options)).message == directory.path + " can be used");
  CHECK(std::filesystem::is_empty(directory.path));
  CHECK(std::filesystem::status(directory.path).permissions() == std::filesystem::perms{0755});
}

TEST_CASE("an unwritable events file is an error, and an unreachable vizor is a warning") {
  const TempDirectory directory;
  Options options;
  CHECK(check_events(options).empty());
  options.events_file = directory.path + "/events";
  CHECK(first_finding(check_events(options)).severity == Severity::ok);
  CHECK(std::filesystem::is_empty(directory.path));
  for (const char* invalid_path : {"/none/events", ""}) {
    options.events_file = directory.path + invalid_path;
    CHECK(first_finding(check_events(options)).severity == Severity::error);
  }
  options.events_file = "-";
  options.vizor_url = "http://127.0.0.1:1";
  CHECK(first_finding(check_events(options)).severity == Severity::warning);
}

}  // namespace

TEST_CASE("the member check skips this node if -peers lists it by name") {
  Options options;
  options.id = {"node0"};
  options.http_listen.at(0).address = options.http_advertised = {"127.0.0.1", 1};
  options.peers = {{"node0", 1}};
  CHECK(check_members(options).empty());
}

}  // namespace graftd::node
