#include "cmd/cli/config_file.hpp"

#include "test/cmd/cli/fixture.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

using namespace graftd;

namespace {

std::vector<Setting> read(const std::string& text) {
  std::istringstream in(text);
  return read_settings(in, "x.conf");
}

struct File {
  explicit File(const std::string& text) {
    std::string pattern = std::filesystem::temp_directory_path() / "graftd-settings-XXXXXX";
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    directory = pattern;
    path = directory + "/x.conf";
    std::ofstream(path) << text;
  }

  ~File() { std::filesystem::remove_all(directory); }

  File(const File&) = delete;
  File& operator=(const File&) = delete;

  std::string directory;
  std::string path;
};

Sample with_file(const std::string& text, Words words = {"node"}, const Variables& variables = {}) {
  const File file(text);
  words.push_back("-config=" + file.path);
  return parse_sample(words, variables);
}

std::string refusal_of_file(const std::string& text) {
  try {
    with_file(text);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

}  // namespace

TEST_CASE("a setting a line, with comments, spaces and quotes") {
  const auto settings =
      read("# first\n\n  id=node0 \r\n-join = a:1,b:2\n host = \" x \"\nvizor =\n");
  REQUIRE(settings.size() == 4);
  CHECK(settings[0].name == "id");
  CHECK(settings[0].value == "node0");
  CHECK(settings[0].where == "line 3 of x.conf");
  CHECK(settings[1].name == "join");
  CHECK(settings[1].value == "a:1,b:2");
  CHECK(settings[2].value == " x ");
  CHECK(settings[3].value.empty());
  CHECK_THROWS_WITH_AS(
      read("id: node0\n"),
      "line 1 of x.conf: \"id: node0\" is not a setting; write name = value, as in "
      "haddr = 0.0.0.0:11000",
      BadUsage);
}

TEST_CASE("a comment may stand behind a value, and a value may hold a #") {
  const auto value_in = [](const std::string& line) { return read(line).front().value; };
  CHECK(value_in("events = /tmp/ev.ndjson  # the events") == "/tmp/ev.ndjson");
  CHECK(value_in("vizor = http://kv1:8090\t#the page") == "http://kv1:8090");
  CHECK(value_in("events = /tmp/a#b") == "/tmp/a#b");
  CHECK(value_in("events = \"/tmp/a #b\" # c") == "/tmp/a #b");
  CHECK(value_in("events = # none") == "");
}

TEST_CASE("the file gives what neither the command line nor the environment says") {
  const std::string text = "heartbeat = 1s\nhost = a.b\nhost = c.d\nchaos = on\n";
  Sample sample = with_file(text);
  CHECK(sample.heartbeat == std::chrono::seconds(1));
  CHECK(sample.hosts == Words{"a.b", "c.d"});
  CHECK(sample.chaos);
  sample = with_file(text, {"node", "-heartbeat=2s", "-chaos=off", "-host=e.f"});
  CHECK(sample.heartbeat == std::chrono::seconds(2));
  CHECK(sample.hosts == Words{"e.f"});
  CHECK_FALSE(sample.chaos);
  sample = with_file(text, {"node"}, {{"GRAFTD_HEARTBEAT", "3s"}, {"GRAFTD_CHAOS", "0"}});
  CHECK(sample.heartbeat == std::chrono::seconds(3));
  CHECK_FALSE(sample.chaos);
}

TEST_CASE("a variable can name the file, and the file can set a flag of a subcommand") {
  const File file("id = a\njson = true\n");
  const Sample sample = parse_sample({"node", "check"}, {{"GRAFTD_CONFIG", file.path}});
  CHECK(sample.id == "a");
  CHECK(sample.json);
}

TEST_CASE("a doubled setting is a mistake even where the command line decides") {
  CHECK_THROWS_AS(with_file("heartbeat=1s\nheartbeat=2s", {"node", "-heartbeat=3s"}), BadUsage);
  CHECK(with_file("host=a\nheartbeat=1s\nhost=b", {"node", "-heartbeat=3s"}).hosts ==
        Words{"a", "b"});
}

TEST_CASE("what is wrong in a file is told with its line") {
  CHECK(refusal_of_file("\nheartbaet = 1s\n").find("line 2 of /") == 0);
  CHECK(refusal_of_file("heartbaet = 1s").ends_with("\"heartbaet\"; did you mean heartbeat?"));
  CHECK(
      refusal_of_file("colour = red").find("unknown setting \"colour\"; settings are the flags") !=
      std::string::npos);
  CHECK(refusal_of_file("heartbeat=1s\nheartbeat=2s").find("is given twice; line 1 of") !=
        std::string::npos);
  CHECK(refusal_of_file("config = x").ends_with("put all settings in this file"));
  CHECK(refusal_of_file("chaos = perhaps").find("neither true nor false") != std::string::npos);
  CHECK_THROWS_WITH_AS(read_settings("/nowhere/x.conf"),
                       "-config: cannot read /nowhere/x.conf: No such file or directory",
                       BadUsage);
  CHECK_THROWS_AS(read_settings("/tmp"), BadUsage);
  CHECK(usage_error({"node", "-config", "/nowhere/x.conf"}).ends_with("No such file or directory"));
  CHECK(usage_error({"node", "-config", "/tmp"}).starts_with("-config: cannot read /tmp"));
  CHECK(usage_error({"node", "-config="}).starts_with("-config: cannot read"));
  CHECK(refusal_of_file("chaos =").find("neither true nor false") != std::string::npos);
  CHECK(refusal_of_file("\nheartbeat = 1").find(" (set in line 2 of /") != std::string::npos);
  CHECK(refusal_of_file("haddr = bad").find(" (set in line 1 of /") != std::string::npos);
}
