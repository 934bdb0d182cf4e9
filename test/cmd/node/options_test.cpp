#include "cmd/node/options/options.hpp"

#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <thread>

// Tests the flags and environment variables of `graftd node`.

namespace graftd::node {
namespace {

using namespace std::chrono_literals;
using Args = std::vector<std::string>;

// Declares `graftd node` without a handler for its `check` subcommand.
void declare_without_check(cli::Command& graftd, cli::OptionsHandler<Options> run) {
  declare_command(graftd, std::move(run), {});
}

Options parse_args(const Args& arguments, const Variables& variables = {}) {
  return parse_options_for<Options>(declare_without_check, "node", arguments, variables);
}

// Returns the message of the usage error, or an empty string if the command line is valid.
std::string usage_error(const Args& arguments, const Variables& variables = {}) {
  try {
    parse_args(arguments, variables);
  } catch (const cli::UsageError& error) {
    return error.what();
  }
  return "";
}

// Returns a minimal valid command line that allows non-loopback addresses, followed by
// `extra_args`.
Args base_args_with(const Args& extra_args) {
  Args args = {"-id", "node0", "-insecure", "-raddr", "127.0.0.1:12000", "data"};
  args.insert(args.end(), extra_args.begin(), extra_args.end());
  return args;
}

TEST_CASE("an id and a directory are enough") {
  const Options options = parse_args({"-id", "node0", "data"});
  CHECK(options.id.text == "node0");
  CHECK(options.data_directory == "data");
  CHECK(options.http_listen.at(0).address == HostPort{"127.0.0.1", 11000});
  CHECK(options.raft_advertised == HostPort{"127.0.0.1", 12000});
  CHECK(options.raft_listen.at(0).address == options.raft_advertised);
  CHECK(options.http_advertised == HostPort{options.raft_advertised.host, 11000});
  CHECK(options.join.empty());
  CHECK(options.join_timeout == 20s);
  CHECK(options.replica.trace == event::TraceLevel::summary);
  CHECK(options.replica.election_timeout == 500ms);
  CHECK_FALSE(options.chaos);
}

TEST_CASE("the listen and advertised addresses are derived from -haddr and -raddr") {
  Options options = parse_args({"-id", "a", "-haddr", "127.0.0.1:1", "-raddr", "127.0.0.1:2", "d"});
  CHECK(options.http_advertised == HostPort{"127.0.0.1", 1});
  CHECK(options.raft_listen.at(0).address == HostPort{"127.0.0.1", 2});
  options = parse_args({"-id", "a", "-insecure", "-raddr", "node0", "d"});
  CHECK(options.raft_advertised == HostPort{"node0", 12000});
  CHECK(options.raft_listen.at(0).address == HostPort{"::", 12000});
  CHECK(options.http_advertised == HostPort{"node0", 11000});
  CHECK(options.http_listen.at(0).address == HostPort{"::", 11000});
}

TEST_CASE("a node stays on loopback unless the network is trusted") {
  for (const std::string flag : {"-haddr", "-raddr", "-join", "-peers"}) {
    for (const std::string address : {"10.0.0.1:1", "[fd00::1]:1", "kv1:1", "127.example:1"}) {
      const Args args = {"-id", "a", flag, address, "d"};
      CHECK(usage_error(args).starts_with(flag + ": " + address + " is not a loopback address"));
      CHECK(usage_error(args, {{"GRAFTD_INSECURE", "true"}}) == "");
    }
    for (const char* address : {"127.0.0.2:1", "[::1]:1", "localhost:1"}) {
      CHECK(usage_error({"-id", "a", flag, address, "d"}) == "");
    }
  }
  CHECK(usage_error({"-id", "a", "-haddr", "0.0.0.0", "d"}).find("or -insecure") !=
        std::string::npos);
  CHECK(parse_args({"-id", "a", "-raddr", "localhost", "d"}).raft_listen.at(0).address.host ==
        "127.0.0.1");
}

TEST_CASE("the first listen address with a fixed port is advertised by default") {
  const Options options = parse_args({"-id",
                                      "a",
                                      "-listen-client",
                                      "unix:///s,[::1]:0,localhost:1",
                                      "-listen-peer",
                                      "127.0.0.2:2,127.0.0.3:3",
                                      "d"});
  CHECK(options.http_listen.size() == 3);
  CHECK(options.raft_listen.size() == 2);
  CHECK(options.http_advertised == HostPort{"localhost", 1});
  CHECK(options.raft_advertised == HostPort{"127.0.0.2", 2});
  CHECK(usage_error({"-id", "a", "-listen-client", "unix:///s", "d"}).ends_with("set -haddr"));
}

TEST_CASE("listen addresses do not bypass the rules for TLS") {
  for (const std::string flag : {"-listen-client", "-listen-peer", "-listen-metrics"}) {
    CHECK(usage_error({"-id", "a", flag, "127.0.0.1:1,0.0.0.0:2", "d"})
              .starts_with(flag + ": 0.0.0.0:2 is not a loopback address"));
    CHECK(usage_error({"-id", "a", flag, "https://127.0.0.1:1", "d"}).starts_with(flag));
  }
  CHECK(usage_error({"-id", "a", "-certs", "c", "-listen-client", "http://0.0.0.0:1", "d"})
            .ends_with("add -insecure on a trusted network"));
  CHECK(usage_error({"-id",
                     "a",
                     "-certs",
                     "c",
                     "-client-cert-auth",
                     "-listen-client",
                     "http://127.0.0.1:1",
                     "d"})
            .starts_with("-client-cert-auth requires TLS"));
}

TEST_CASE("an address that is only a port gets the default host") {
  const Options defaults = parse_args({"-id", "a", "d"});
  for (const char* port : {":32300", "32300"}) {
    const Options options = parse_args({"-id", "a", "-haddr", port, "-raddr", ":32301", "d"});
    CHECK(options.http_listen.at(0).address ==
          HostPort{defaults.http_listen.at(0).address.host, 32300});
    CHECK(options.raft_advertised == HostPort{defaults.raft_advertised.host, 32301});
    CHECK(options.http_advertised == HostPort{defaults.raft_advertised.host, 32300});
  }
  CHECK(parse_args(base_args_with({"-haddr", "http://127.0.0.1:1/"})).http_listen.at(0).address ==
        HostPort{"127.0.0.1", 1});
}

TEST_CASE("-join takes several addresses, port 11000 if none is given") {
  CHECK(parse_args(base_args_with({"-join", "node0,node1:11001"})).join ==
        std::vector<HostPort>{{"node0", 11000}, {"node1", 11001}});
  CHECK(parse_args(base_args_with({"-join", "node0, node1,"})).join.size() == 2);
  CHECK(usage_error(base_args_with({"-join", "node0,,node1"}))
            .find("-join: \"node0,,node1\" has an empty") == 0);
  CHECK(parse_args(base_args_with({"-join", "a", "-join-timeout", "1m"})).join_timeout == 60s);
}

TEST_CASE("the slow-motion preset sets long timeouts and full tracing; flags override it") {
  Options options = parse_args(base_args_with({"-preset", "slow-motion", "-events", "-"}));
  CHECK(options.replica.election_timeout == 5s);
  CHECK(options.replica.heartbeat_interval == 1500ms);
  CHECK(options.replica.trace == event::TraceLevel::full);
  options = parse_args(
      base_args_with({"-preset=slow-motion", "-heartbeat=1s", "-trace=off", "-events=-"}));
  CHECK(options.replica.election_timeout == 5s);
  CHECK(options.replica.heartbeat_interval == 1s);
  CHECK(options.replica.trace == event::TraceLevel::summary);
}

TEST_CASE("events are traced only if they have a destination") {
  CHECK(parse_args(base_args_with({"-events", "-"})).replica.trace == event::TraceLevel::core);
  CHECK(parse_args(base_args_with({"-vizor", "http://v:8090"})).replica.trace ==
        event::TraceLevel::core);
  CHECK(parse_args(base_args_with({}), {{"GRAFTD_EVENTS", "file"}}).events_file == "file");
  const Options without_sink = parse_args(base_args_with({"-trace", "full"}));
  CHECK(without_sink.replica.trace == event::TraceLevel::summary);
  REQUIRE(without_sink.warnings.size() == 1);
  CHECK(without_sink.warnings.front().find("set -vizor to a URL such as http://host:8090") !=
        std::string::npos);
}

TEST_CASE("-log-format selects text or JSON") {
  CHECK(parse_args(base_args_with({})).log_format == logging::Format::text);
  CHECK(parse_args(base_args_with({"-log-format=json"})).log_format == logging::Format::json);
  CHECK(usage_error(base_args_with({"-log-format", "xml"})).find("is not one of text, json") !=
        std::string::npos);
}

TEST_CASE("the original Go demo's variables apply, but flags and GRAFTD_ variables win") {
  const Variables legacy_variables = {{"ELECTION_TIMEOUT", "900"},
                                      {"HEARTBEAT_TIMEOUT", "300"},
                                      {"COMMIT_TIMEOUT", "50"},
                                      {"SNAPSHOT_INTERVAL", "60"},
                                      {"SNAPSHOT_THRESHOLD", "4096"},
                                      {"TRAILING_LOGS", "5120"}};
  Options options = parse_args(base_args_with({}), legacy_variables);
  CHECK(options.replica.election_timeout == 900ms);
  CHECK(options.replica.heartbeat_interval == 300ms);
  CHECK(options.replica.snapshot_interval == 60s);
  CHECK(options.replica.snapshot_threshold == 4096);
  CHECK(options.replica.trailing_logs == 5120);
  options = parse_args(base_args_with({"-election-timeout", "2s"}), legacy_variables);
  CHECK(options.replica.election_timeout == 2s);
  Variables both = legacy_variables;
  both["GRAFTD_ELECTION_TIMEOUT"] = "3s";
  CHECK(parse_args(base_args_with({}), both).replica.election_timeout == 3s);
  CHECK(
      usage_error(base_args_with({}), {{"ELECTION_TIMEOUT", "soon"}}).find("ELECTION_TIMEOUT: ") ==
      0);
}

TEST_CASE("limits are set by flags and checked against their ranges") {
  CHECK(parse_args(base_args_with({"-request-bytes-max", "17"})).replica.request_bytes_max == 17);
  CHECK(usage_error(base_args_with({"-txn-ops-max", "0"})) ==
        "-txn-ops-max: \"0\" is not a number between 1 and 100000");
  CHECK(usage_error(base_args_with({"-txn-ops-max", "100001"})) != "");
  CHECK(usage_error(base_args_with({"-txn-ops-max", "1e3"})) != "");
}

TEST_CASE("-host lists the host names that browsers may use") {
  CHECK(parse_args(base_args_with({})).allowed_hosts.empty());
  CHECK(parse_args(base_args_with({"-host", "a.example", "-host", "b.example"})).allowed_hosts ==
        std::vector<std::string>{"a.example", "b.example"});
}

TEST_CASE("the number of HTTP threads depends on the cores, unless -http-threads sets it") {
  CHECK(parse_args(base_args_with({})).http_threads ==
        std::min(std::thread::hardware_concurrency() / 4, 4U));
  CHECK(parse_args(base_args_with({"-http-threads", "0"})).http_threads == 0);
  CHECK(parse_args(base_args_with({"-http-threads", "64"})).http_threads == 64);
  CHECK(usage_error(base_args_with({"-http-threads", "65"})) ==
        "-http-threads: \"65\" is not a number between 0 and 64");
}

TEST_CASE("~ is the home directory") {
  CHECK(parse_args({"-id", "a", "~/node0"}, {{"HOME", "/home/kj"}}).data_directory ==
        "/home/kj/node0");
  CHECK(parse_args({"-id", "a", "~"}, {{"HOME", "/home/kj"}}).data_directory == "/home/kj");
  CHECK(parse_args({"-id", "a", "x~/y"}, {}).data_directory == "x~/y");
  CHECK(usage_error({"-id", "a", "~/x"}).find("needs HOME") != std::string::npos);
}

TEST_CASE("an invalid command line is rejected with a message that says what to do") {
  const std::vector<std::pair<Args, std::string>> rows = {
      {{"data"}, "-id is missing"},
      {{"-id", "", "data"}, "-id is missing"},
      {{"-id", "a b", "data"}, "-id: \"a b\" is not a valid name"},
      {{"-id", "a/b", "data"}, "-id: \"a/b\" is not a valid name"},
      {{"-id", std::string(65, 'a'), "data"}, "-id: the name has 65 characters"},
      {{"-id", "a"}, "DATA-DIR is missing"},
      {{"-id", "a", ""}, "DATA-DIR is missing"},
      {{"-id", "a", "d", "e"}, "expected one DATA-DIR, but \"e\" follows \"d\""},
      {base_args_with({"-haddr", "x:y"}), "-haddr: \"x:y\""},
      {{"-id", "a", "-raddr", "0.0.0.0:12000", "d"}, "-raddr: 0.0.0.0:12000 cannot be advertised"},
      {base_args_with({"-haddr", "127.0.0.1:12000"}), "-haddr and -raddr both use port 12000"},
      {base_args_with({"-trace", "all"}), "-trace: \"all\" is not one of off, core, full"},
      {base_args_with({"-preset", "fast"}), "-preset: \"fast\" is not one of normal, slow-motion"},
      {base_args_with({"-log-level", "loud"}), "-log-level: \"loud\" is not one of trace, debug"},
      {base_args_with({"-heartbeat", "100"}),
       "-heartbeat: \"100\" has no unit; write 100ms for milliseconds"},
      {base_args_with({"-heartbeat", "0"}), "-heartbeat: 0 is not between 1ms and 1h"},
      {base_args_with({"-election-timeout", "299ms"}),
       "-election-timeout 299ms is less than three times -heartbeat 100ms"},
      {base_args_with({"-vizor", "localhost:8090"}),
       "-vizor: \"localhost:8090\" is not a valid URL"},
      {base_args_with({"-unsaved-bytes-max", "1GB"}),
       "-unsaved-bytes-max: \"1GB\" has an unsupported unit; "
       "write 1GiB"},
      {base_args_with({"-disk-reserve", "64 m"}),
       "-disk-reserve: \"64 m\" has an unsupported unit; write 64MiB"},
      {base_args_with({"-disk-reserve", "9000GiB"}),
       "-disk-reserve: \"9000GiB\" is not a valid size; use a whole number with KiB, MiB or GiB, "
       "from 1KiB to 1024GiB"},
      {base_args_with({"-txn-ops-max", "1k"}), "-txn-ops-max: \"1k\" is not a number"},
      {base_args_with({"-vizor", "http://127.0.0.1:99999"}), "-vizor: \"http://127.0.0.1:99999\""},
  };
  for (const auto& [arguments, message] : rows) {
    CHECK(usage_error(arguments).substr(0, message.size()) == message);
  }
  CHECK(usage_error(base_args_with({"-election-timeout", "300ms"})) == "");
}

TEST_CASE("a tuning flag is accepted, but the help omits it") {
  CHECK(parse_args(base_args_with({"-read-slice-work", "7"})).replica.read_slice_work == 7);
  CHECK(parse_args(base_args_with({}), {{"GRAFTD_APPEND_BYTES_MAX", "1KiB"}})
            .replica.append_bytes_max == 1024);
  const std::string help = command_output(
      [](cli::Command& graftd) { declare_command(graftd, {}, {}); }, {"node", "-help-all"});
  CHECK(help.find("-read-slice-work") == std::string::npos);
}

TEST_CASE("help names every flag and shows an example") {
  const std::string help = command_output(
      [](cli::Command& graftd) { declare_command(graftd, {}, {}); }, {"node", "-help-all"});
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
}  // namespace graftd::node
