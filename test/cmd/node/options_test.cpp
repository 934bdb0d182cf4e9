#include "cmd/node/options.hpp"

#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <thread>

namespace graftd {
namespace {

using namespace std::chrono_literals;
using Words = std::vector<std::string>;

void declare_without_check(CliCommand& graftd, OptionsHandler<NodeOptions> run) {
  declare_node(graftd, std::move(run), {});
}

NodeOptions read(const Words& arguments, const Variables& variables = {}) {
  return parsed_options<NodeOptions>(declare_without_check, "node", arguments, variables);
}

std::string refusal(const Words& arguments, const Variables& variables = {}) {
  try {
    read(arguments, variables);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

// The least that is accepted, and more.
Words with(const Words& more) {
  Words words = {"-id", "node0", "-insecure", "-raddr", "127.0.0.1:12000", "data"};
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

TEST_CASE("an id and a directory are enough") {
  const NodeOptions options = read({"-id", "node0", "data"});
  CHECK(options.id.text == "node0");
  CHECK(options.data_directory == "data");
  CHECK(options.http_listen == HostPort{"127.0.0.1", 11000});
  CHECK(options.raft_advertised == HostPort{"127.0.0.1", 12000});
  CHECK(options.raft_listen == options.raft_advertised);
  CHECK(options.http_advertised == HostPort{options.raft_advertised.host, 11000});
  CHECK(options.join.empty());
  CHECK(options.join_timeout == 20s);
  CHECK(options.core.trace == Trace::news);
  CHECK(options.core.election_timeout == 500ms);
  CHECK_FALSE(options.chaos);
}

TEST_CASE("addresses: others are told one that means something to them") {
  NodeOptions options = read({"-id", "a", "-haddr", "127.0.0.1:1", "-raddr", "127.0.0.1:2", "d"});
  CHECK(options.http_advertised == HostPort{"127.0.0.1", 1});
  CHECK(options.raft_listen == HostPort{"127.0.0.1", 2});
  options = read({"-id", "a", "-insecure", "-raddr", "node0", "d"});
  CHECK(options.raft_advertised == HostPort{"node0", 12000});
  CHECK(options.raft_listen == HostPort{"0.0.0.0", 12000});
  CHECK(options.http_advertised == HostPort{"node0", 11000});
  CHECK(options.http_listen == HostPort{"0.0.0.0", 11000});
}

TEST_CASE("a node stays on loopback unless the network is trusted") {
  for (const std::string flag : {"-haddr", "-raddr", "-join", "-peers"}) {
    for (const std::string address : {"10.0.0.1:1", "[fd00::1]:1", "kv1:1", "127.example:1"}) {
      const Words words = {"-id", "a", flag, address, "d"};
      CHECK(refusal(words).starts_with(flag + ": " + address + " is not a loopback address"));
      CHECK(refusal(words, {{"GRAFTD_INSECURE", "true"}}) == "");
    }
    for (const char* address : {"127.0.0.2:1", "[::1]:1", "localhost:1"}) {
      CHECK(refusal({"-id", "a", flag, address, "d"}) == "");
    }
  }
  CHECK(refusal({"-id", "a", "-haddr", "0.0.0.0", "d"}).find("or -insecure") != std::string::npos);
  CHECK(read({"-id", "a", "-raddr", "localhost", "d"}).raft_listen.host == "127.0.0.1");
}

TEST_CASE("a port is enough of an address: it is that of this machine") {
  const NodeOptions usual = read({"-id", "a", "d"});
  for (const char* port : {":32300", "32300"}) {
    const NodeOptions options = read({"-id", "a", "-haddr", port, "-raddr", ":32301", "d"});
    CHECK(options.http_listen == HostPort{usual.http_listen.host, 32300});
    CHECK(options.raft_advertised == HostPort{usual.raft_advertised.host, 32301});
    CHECK(options.http_advertised == HostPort{usual.raft_advertised.host, 32300});
  }
  CHECK(read(with({"-haddr", "http://127.0.0.1:1/"})).http_listen == HostPort{"127.0.0.1", 1});
}

TEST_CASE("-join takes several addresses, port 11000 if none is given") {
  CHECK(read(with({"-join", "node0,node1:11001"})).join ==
        std::vector<HostPort>{{"node0", 11000}, {"node1", 11001}});
  CHECK(read(with({"-join", "node0, node1,"})).join.size() == 2);
  CHECK(refusal(with({"-join", "node0,,node1"})).find("-join: \"node0,,node1\" has an empty") == 0);
  CHECK(read(with({"-join", "a", "-join-timeout", "1m"})).join_timeout == 60s);
}

TEST_CASE("slow-motion is slow and tells everything; single flags still win") {
  NodeOptions options = read(with({"-preset", "slow-motion", "-events", "-"}));
  CHECK(options.core.election_timeout == 5s);
  CHECK(options.core.heartbeat_interval == 1500ms);
  CHECK(options.core.trace == Trace::full);
  options = read(with({"-preset=slow-motion", "-heartbeat=1s", "-trace=off", "-events=-"}));
  CHECK(options.core.election_timeout == 5s);
  CHECK(options.core.heartbeat_interval == 1s);
  CHECK(options.core.trace == Trace::news);
}

TEST_CASE("events are recorded when somebody is told") {
  CHECK(read(with({"-events", "-"})).core.trace == Trace::core);
  CHECK(read(with({"-vizor", "http://v:8090"})).core.trace == Trace::core);
  CHECK(read(with({}), {{"GRAFTD_EVENTS", "file"}}).events_file == "file");
  const NodeOptions to_nobody = read(with({"-trace", "full"}));
  CHECK(to_nobody.core.trace == Trace::news);
  REQUIRE(to_nobody.warnings.size() == 1);
  CHECK(to_nobody.warnings.front().find("add -vizor http://host:8090") != std::string::npos);
}

TEST_CASE("what is told on standard error, and how") {
  CHECK(read(with({})).log_format == LogFormat::text);
  CHECK(read(with({"-log-format=json"})).log_format == LogFormat::json);
  CHECK(refusal(with({"-log-format", "xml"})).find("is not one of text, json") !=
        std::string::npos);
}

TEST_CASE("the seed's variables count, flags count more") {
  const Variables seed = {{"ELECTION_TIMEOUT", "900"},
                          {"HEARTBEAT_TIMEOUT", "300"},
                          {"COMMIT_TIMEOUT", "50"},
                          {"SNAPSHOT_INTERVAL", "60"},
                          {"SNAPSHOT_THRESHOLD", "4096"},
                          {"TRAILING_LOGS", "5120"}};
  NodeOptions options = read(with({}), seed);
  CHECK(options.core.election_timeout == 900ms);
  CHECK(options.core.heartbeat_interval == 300ms);
  CHECK(options.seed.commit_timeout == 50ms);
  CHECK(options.core.snapshot_interval == 60s);
  CHECK(options.core.snapshot_threshold == 4096);
  CHECK(options.core.trailing_logs == 5120);
  options = read(with({"-election-timeout", "2s"}), seed);
  CHECK(options.core.election_timeout == 2s);
  Variables both = seed;
  both["GRAFTD_ELECTION_TIMEOUT"] = "3s";
  CHECK(read(with({}), both).core.election_timeout == 3s);
  CHECK(refusal(with({}), {{"ELECTION_TIMEOUT", "soon"}}).find("ELECTION_TIMEOUT: ") == 0);
}

TEST_CASE("limits are flags") {
  CHECK(read(with({"-value-bytes-max", "17"})).core.value_bytes_max == 17);
  CHECK(refusal(with({"-txn-ops-max", "0"})) ==
        "-txn-ops-max: \"0\" is not a number between 1 and 100000");
  CHECK(refusal(with({"-txn-ops-max", "100001"})) != "");
  CHECK(refusal(with({"-txn-ops-max", "1e3"})) != "");
}

TEST_CASE("browsers may use the names that are given") {
  CHECK(read(with({})).hosts.empty());
  CHECK(read(with({"-host", "a.example", "-host", "b.example"})).hosts ==
        std::vector<std::string>{"a.example", "b.example"});
}

TEST_CASE("HTTP has threads of its own where the machine has cores, or as many as are told") {
  CHECK(read(with({})).http_threads == std::min(std::thread::hardware_concurrency() / 4, 4U));
  CHECK(read(with({"-http-threads", "0"})).http_threads == 0);
  CHECK(read(with({"-http-threads", "64"})).http_threads == 64);
  CHECK(refusal(with({"-http-threads", "65"})) ==
        "-http-threads: \"65\" is not a number between 0 and 64");
}

TEST_CASE("~ is the home directory") {
  CHECK(read({"-id", "a", "~/node0"}, {{"HOME", "/home/kj"}}).data_directory == "/home/kj/node0");
  CHECK(read({"-id", "a", "~"}, {{"HOME", "/home/kj"}}).data_directory == "/home/kj");
  CHECK(read({"-id", "a", "x~/y"}, {}).data_directory == "x~/y");
  CHECK(refusal({"-id", "a", "~/x"}).find("needs HOME") != std::string::npos);
}

TEST_CASE("a wrong command line gets one sentence that says what to do") {
  const std::vector<std::pair<Words, std::string>> rows = {
      {{"data"}, "-id is missing"},
      {{"-id", "", "data"}, "-id is missing"},
      {{"-id", "a b", "data"}, "-id: \"a b\" is not a valid name"},
      {{"-id", "a/b", "data"}, "-id: \"a/b\" is not a valid name"},
      {{"-id", std::string(65, 'a'), "data"}, "-id: the name has 65 characters"},
      {{"-id", "a"}, "DATA-DIR is missing"},
      {{"-id", "a", ""}, "DATA-DIR is missing"},
      {{"-id", "a", "d", "e"}, "expected one DATA-DIR, but \"e\" follows \"d\""},
      {with({"-haddr", "x:y"}), "-haddr: \"x:y\""},
      {{"-id", "a", "-raddr", "0.0.0.0:12000", "d"}, "-raddr: 0.0.0.0:12000 cannot be advertised"},
      {with({"-haddr", "127.0.0.1:12000"}), "-haddr and -raddr both use port 12000"},
      {with({"-trace", "all"}), "-trace: \"all\" is not one of off, core, full"},
      {with({"-preset", "fast"}), "-preset: \"fast\" is not one of normal, slow-motion"},
      {with({"-log-level", "loud"}), "-log-level: \"loud\" is not one of trace, debug"},
      {with({"-heartbeat", "100"}),
       "-heartbeat: \"100\" has no unit; write 100ms for milliseconds"},
      {with({"-heartbeat", "0"}), "-heartbeat: 0 is not between 1ms and 1h"},
      {with({"-election-timeout", "299ms"}),
       "-election-timeout 299ms is less than three times -heartbeat 100ms"},
      {with({"-vizor", "localhost:8090"}), "-vizor: \"localhost:8090\" is not a valid URL"},
      {with({"-log-bytes-max", "1GB"}),
       "-log-bytes-max: \"1GB\" has an unsupported unit; "
       "write 1GiB"},
      {with({"-disk-reserve", "64 m"}),
       "-disk-reserve: \"64 m\" has an unsupported unit; write 64MiB"},
      {with({"-disk-reserve", "9000GiB"}),
       "-disk-reserve: \"9000GiB\" is not a valid size; use a whole number with KiB, MiB or GiB, "
       "from 1KiB to 1024GiB"},
      {with({"-txn-ops-max", "1k"}), "-txn-ops-max: \"1k\" is not a number"},
      {with({"-vizor", "http://127.0.0.1:99999"}), "-vizor: \"http://127.0.0.1:99999\""},
  };
  for (const auto& [arguments, sentence] : rows) {
    CHECK(refusal(arguments).substr(0, sentence.size()) == sentence);
  }
  CHECK(refusal(with({"-election-timeout", "300ms"})) == "");
}

TEST_CASE("help names every flag and shows an example") {
  const std::string help =
      output_of([](CliCommand& graftd) { declare_node(graftd, {}, {}); }, {"node", "-help"});
  for (const char* text : {"-id",
                           "-haddr",
                           "-raddr",
                           "-join",
                           "-vizor",
                           "-trace",
                           "-preset",
                           "-chaos",
                           "(default 67108864, 64 MiB)",
                           "(default 8192)",
                           "graftd node -id node1 -insecure -join node0:11000 ~/node1"}) {
    CHECK(help.find(text) != std::string::npos);
  }
}

}  // namespace
}  // namespace graftd
