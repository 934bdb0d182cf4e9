#include "cmd/cli/config_file.hpp"

#include "cmd/cli/arguments.hpp"
#include "cmd/subcommands.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

using namespace graftd;

namespace {

using Words = std::vector<std::string>;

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

const std::vector<Flag> flags_of_a_file = {{.name = "config"},
                                           {.name = "heartbeat"},
                                           {.name = "host", .repeatable = true},
                                           {.name = "chaos", .takes_value = false}};

Normalised normalised(
    const std::string& text, Words arguments = {}, const Environment& environment = [](auto&) {
      return std::nullopt;
    }) {
  const File file(text);
  arguments.insert(arguments.begin(), "-config=" + file.path);
  Normalised result = normalise(flags_of_a_file, arguments, environment);
  result.flags.erase(result.flags.begin(), result.flags.begin() + 2);
  return result;
}

std::string refusal_of_file(const std::string& text) {
  try {
    normalised(text);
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
  CHECK(normalised(text).flags ==
        Words{"--heartbeat", "1s", "--host", "a.b", "--host", "c.d", "--chaos"});
  CHECK(normalised(text, {"-heartbeat=2s", "-chaos=off", "-host=e.f"}).flags ==
        Words{"--heartbeat", "2s", "--host", "e.f"});
  const Environment variables = [](const std::string& name) -> std::optional<std::string> {
    return name == "GRAFTD_HEARTBEAT" ? std::optional<std::string>("3s")
           : name == "GRAFTD_CHAOS"   ? std::optional<std::string>("0")
                                      : std::nullopt;
  };
  CHECK(normalised("heartbeat = 1s\nchaos = on\n", {}, variables).flags ==
        Words{"--heartbeat", "3s"});
}

TEST_CASE("a doubled setting is a mistake even where the command line decides") {
  CHECK_THROWS_AS(normalised("heartbeat=1s\nheartbeat=2s", {"-heartbeat=3s"}), BadUsage);
  CHECK(normalised("heartbeat=1s\nhost=a\nhost=b", {"-heartbeat=3s"}).flags ==
        Words{"--heartbeat", "3s", "--host", "a", "--host", "b"});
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
  CHECK(origin_in_file("-heartbeat: 1 has no unit", {{"heartbeat", "line 2 of x"}}) ==
        " (set in line 2 of x)");
}
