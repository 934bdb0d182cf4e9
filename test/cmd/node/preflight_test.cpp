#include "cmd/node/preflight.hpp"

#include "core/replica/replica.hpp"
#include "store/state/state.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace graftd {
namespace {

struct Folder {
  Folder() {
    std::string pattern = std::filesystem::temp_directory_path() / "graftd-foreign-XXXXXX";
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    path = pattern;
  }

  ~Folder() { std::filesystem::remove_all(path); }

  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  void add(const std::string& name) const { std::ofstream(path + "/" + name) << "x"; }

  std::string path;
};

TEST_CASE("who founds a node among files of others is asked whether that is meant") {
  const Folder folder;
  CHECK(foreign_files_sentence(folder.path).empty());
  CHECK(foreign_files_sentence(folder.path + "/none").empty());
  folder.add("lock");
  std::filesystem::create_directory(folder.path + "/lost+found");
  CHECK(foreign_files_sentence(folder.path).empty());
  folder.add("b.txt");
  CHECK(
      foreign_files_sentence(folder.path) ==
      folder.path +
          " has no node data yet, but contains other files: b.txt; is it the right directory? The "
          "node will not modify them");
  for (const char* name : {"e", "a.txt", "d", "c"}) {
    folder.add(name);
  }
  CHECK(foreign_files_sentence(folder.path).find(": a.txt, b.txt, c and 2 more; is it") !=
        std::string::npos);
  folder.add("identity");
  CHECK(foreign_files_sentence(folder.path).empty());
}

void make_node(const std::string& path, const std::string& name) {
  DataDirectory directory(path);
  const Member self{.role = MemberRole::voter, .raft_address = "a:1", .directory = {7}};
  with_state(directory,
             LogStore::create(directory, {{"c1"}, {name}, {7}, {}}, bootstrap({name}, self)));
}

Finding first_of(const Findings& findings) {
  REQUIRE_FALSE(findings.empty());
  return findings.front();
}

TEST_CASE("a directory passes only when the node would start with it") {
  const Folder folder;
  NodeOptions options;
  options.id = {"y"};
  options.data_directory = folder.path + "/y";
  options.core.disk_reserve = 0;
  make_node(options.data_directory, "y");
  CHECK(first_of(check_directory(options)).sentence ==
        options.data_directory + " contains a node's data");
  options.id = {"x"};
  CHECK(first_of(check_directory(options)).grade == Grade::error);
  CHECK(first_of(check_directory(options)).sentence.find("belongs to y, not x") !=
        std::string::npos);
  options.id = {"y"};
  std::filesystem::remove(options.data_directory + "/raft.db");
  CHECK(first_of(check_directory(options)).sentence.find("raft.db is missing") !=
        std::string::npos);
}

TEST_CASE("a check of an empty directory leaves it as it was") {
  const Folder folder;
  std::filesystem::permissions(folder.path, std::filesystem::perms{0755});
  NodeOptions options;
  options.id = {"y"};
  options.data_directory = folder.path;
  options.core.disk_reserve = 0;
  CHECK(first_of(check_directory(options)).sentence == folder.path + " can be used");
  CHECK(std::filesystem::is_empty(folder.path));
  CHECK(std::filesystem::status(folder.path).permissions() == std::filesystem::perms{0755});
}

TEST_CASE("events need a place that takes them") {
  const Folder folder;
  NodeOptions options;
  CHECK(check_events(options).empty());
  options.events_file = folder.path + "/events";
  CHECK(first_of(check_events(options)).grade == Grade::ok);
  CHECK(std::filesystem::is_empty(folder.path));
  for (const char* wrong : {"/none/events", ""}) {
    options.events_file = folder.path + wrong;
    CHECK(first_of(check_events(options)).grade == Grade::error);
  }
  options.events_file = "-";
  options.vizor_url = "http://127.0.0.1:1";
  CHECK(first_of(check_events(options)).grade == Grade::warning);
}

}  // namespace
}  // namespace graftd
