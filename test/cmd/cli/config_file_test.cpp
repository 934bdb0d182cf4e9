#include "cmd/cli/parsing/config_file.hpp"

#include "test/cmd/cli/fixture.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

// Tests the configuration file that -config names.

using namespace graftd::cli;
using namespace graftd;

namespace {

std::vector<Setting> parse_text(const std::string& text) {
  return parse_settings(text, "x.conf").value();
}

struct TempConfigFile {
  explicit TempConfigFile(const std::string& text) {
    std::string pattern = std::filesystem::temp_directory_path() / "graftd-settings-XXXXXX";
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    directory = pattern;
    path = directory + "/x.conf";
    std::ofstream(path) << text;
  }

  ~TempConfigFile() { std::filesystem::remove_all(directory); }

  TempConfigFile(const TempConfigFile&) = delete;
  TempConfigFile& operator=(const TempConfigFile&) = delete;

  std::string directory;
  std::string path;
};

Sample parse_with_config(const std::string& text,
                         Args args = {"node"},
                         const Variables& variables = {}) {
  const TempConfigFile file(text);
  args.push_back("-config=" + file.path);
  return parse_sample(args, variables);
}

// Returns the usage error for a configuration file with `text`, or an empty string if it is valid.
std::string config_error(const std::string& text) {
  try {
    parse_with_config(text);
  } catch (const UsageError& error) {
    return error.what();
  }
  return "";
}

}  // namespace

TEST_CASE("a file has one setting per line, with comments, spaces and quotes") {
  const auto settings =
      parse_text("# first\n\n  id=node0 \r\n-join = a:1,b:2\n host = \" x \"\nvizor =\n");
  REQUIRE(settings.size() == 4);
  CHECK(settings[0].name == "id");
  CHECK(settings[0].value == "node0");
  CHECK(settings[0].location == "line 3 of x.conf");
  CHECK(settings[1].name == "join");
  CHECK(settings[1].value == "a:1,b:2");
  CHECK(settings[2].value == " x ");
  CHECK(settings[3].value.empty());
  CHECK(parse_settings("id: node0\n", "x.conf").error_or("") ==
        "line 1 of x.conf: \"id: node0\" is not a setting; write name = value, as in "
        "haddr = 0.0.0.0:11000");
}

TEST_CASE("a comment may follow a value, and a value may contain #") {
  const auto parse_value = [](const std::string& line) { return parse_text(line).front().value; };
  CHECK(parse_value("events = /tmp/ev.ndjson  # the events") == "/tmp/ev.ndjson");
  CHECK(parse_value("vizor = http://kv1:8090\t#the page") == "http://kv1:8090");
  CHECK(parse_value("events = /tmp/a#b") == "/tmp/a#b");
  CHECK(parse_value("events = \"/tmp/a #b\" # c") == "/tmp/a #b");
  CHECK(parse_value("events = # none") == "");
  CHECK(parse_value("events = '/tmp/a #b' # it's c") == "/tmp/a #b");
  CHECK(parse_value("events = /tmp/ada's # c") == "/tmp/ada's");
  CHECK(parse_value("events = \"'a'\"") == "'a'");
  CHECK(parse_value("# caf\xe9\nevents = a # caf\xe9") == "a");
}

TEST_CASE("the command line and the environment take precedence over the file") {
  const std::string text = "heartbeat = 1s\nhost = a.b\nhost = c.d\nchaos = on\n";
  Sample sample = parse_with_config(text);
  CHECK(sample.heartbeat == std::chrono::seconds(1));
  CHECK(sample.hosts == Args{"a.b", "c.d"});
  CHECK(sample.chaos);
  sample = parse_with_config(text, {"node", "-heartbeat=2s", "-chaos=off", "-host=e.f"});
  CHECK(sample.heartbeat == std::chrono::seconds(2));
  CHECK(sample.hosts == Args{"e.f"});
  CHECK_FALSE(sample.chaos);
  sample = parse_with_config(text, {"node"}, {{"GRAFTD_HEARTBEAT", "3s"}, {"GRAFTD_CHAOS", "0"}});
  CHECK(sample.heartbeat == std::chrono::seconds(3));
  CHECK_FALSE(sample.chaos);
}

TEST_CASE("a variable can name the file, and the file can set a flag of a subcommand") {
  const TempConfigFile file("id = a\njson = true\n");
  const Sample sample = parse_sample({"node", "check"}, {{"GRAFTD_CONFIG", file.path}});
  CHECK(sample.id == "a");
  CHECK(sample.json);
}

TEST_CASE("a duplicate setting is an error even if the command line overrides it") {
  CHECK_THROWS_AS(parse_with_config("heartbeat=1s\nheartbeat=2s", {"node", "-heartbeat=3s"}),
                  UsageError);
  CHECK(parse_with_config("host=a\nheartbeat=1s\nhost=b", {"node", "-heartbeat=3s"}).hosts ==
        Args{"a", "b"});
}

TEST_CASE("an error in the file is reported with its line number") {
  CHECK(config_error("\nheartbaet = 1s\n").find("line 2 of /") == 0);
  CHECK(config_error("heartbaet = 1s").ends_with("\"heartbaet\"; did you mean heartbeat?"));
  CHECK(config_error("colour = red").find("unknown setting \"colour\"; settings are the flags") !=
        std::string::npos);
  CHECK(config_error("heartbeat=1s\nheartbeat=2s").find("is given twice; line 1 of") !=
        std::string::npos);
  CHECK(config_error("config = x").ends_with("put all settings in this file"));
  CHECK(config_error("chaos = perhaps").find("neither true nor false") != std::string::npos);
  CHECK(read_settings("/nowhere/x.conf").error_or("") ==
        "-config: /nowhere/x.conf cannot be read: No such file or directory");
  CHECK_FALSE(read_settings("/tmp").has_value());
  CHECK(usage_error({"node", "-config", "/nowhere/x.conf"}).ends_with("No such file or directory"));
  CHECK(usage_error({"node", "-config", "/tmp"}) == "-config: /tmp cannot be read: Is a directory");
  CHECK(usage_error({"node", "-config="}).ends_with("No such file or directory"));
  CHECK(config_error("chaos =").find("neither true nor false") != std::string::npos);
  CHECK(config_error("\nheartbeat = 1").find(" (set in line 2 of /") != std::string::npos);
  CHECK(config_error("haddr = bad").find(" (set in line 1 of /") != std::string::npos);
}
