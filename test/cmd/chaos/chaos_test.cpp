#include "cmd/chaos/chaos.hpp"

#include "cmd/chaos/fault_record.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "test/cmd/chaos/fake_host.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sstream>
#include <string>
#include <vector>

// Tests the `graftd chaos` command line, from the arguments to the output and the exit code, on a
// fake host.

namespace graftd::chaos {

namespace {

// Runs `graftd chaos` on a FakeHost. Calling the object returns the exit code and stores the output
// in `out` and `err`.
struct Shell {
  testing::TemporaryDirectory temporary;
  testing::FakeHost host;
  std::map<std::string, std::string> variables;
  std::string out;
  std::string err;

  std::string records() const { return (temporary.path() / "records").string(); }

  int operator()(std::vector<std::string> arguments) {
    variables["GRAFTD_CHAOS_RECORDS"] = records();
    std::ostringstream out_stream;
    std::ostringstream err_stream;
    const auto environment = [this](const std::string& name) -> std::optional<std::string> {
      const auto it = variables.find(name);
      return it == variables.end() ? std::nullopt : std::optional(it->second);
    };
    const int code = run_chaos(arguments, environment, host, out_stream, err_stream);
    out = out_stream.str();
    err = err_stream.str();
    return code;
  }

  // Returns the message of the usage error, or an empty string if the command line is valid.
  std::string usage_error(const std::vector<std::string>& arguments) {
    try {
      (*this)(arguments);
    } catch (const cli::UsageError& error) {
      return error.what();
    }
    return "";
  }

  // Returns the netem arguments that a dry run of `arguments` prints, or the whole output if it has
  // no netem command.
  std::string netem_args(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"-dev", "eth0", "-dry-run"});
    CHECK((*this)(arguments) == 0);
    const std::size_t begin = out.find("limit 100000 ");
    return begin == std::string::npos ? out
                                      : out.substr(begin + 13, out.find('\n', begin) - begin - 13);
  }
};

}  // namespace

TEST_CASE("the original Go demo's 10-second delay takes one command") {
  Shell shell;
  CHECK(shell({"delay", "10000ms", "-dev", "eth0"}) == 0);
  CHECK(shell.host.command_log[1] ==
        "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay 10s");
  CHECK(shell({"clear"}) == 0);
}

TEST_CASE("-seed-compatible runs exactly the tc command of the original Go demo") {
  Shell shell;
  CHECK(shell({"delay", "10000ms", "--seed-compatible"}) == 0);
  CHECK(shell.host.command_log ==
        std::vector<std::string>{"tc qdisc add dev eth0 root netem delay 10000ms"});
  CHECK(shell({"clear"}) == 0);
  CHECK(shell.host.command_log.back() == "tc qdisc del dev eth0 root handle 8001:");
}

TEST_CASE("each traffic-shaping fault is translated to netem arguments") {
  Shell shell;
  CHECK(shell.netem_args({"delay", "200ms", "20ms", "25%"}) == "delay 200ms 20ms 25%");
  CHECK(shell.netem_args({"delay", "200ms", "20ms", "-distribution", "normal"}) ==
        "delay 200ms 20ms distribution normal");
  CHECK(shell.netem_args({"delay", "200ms", "20ms", "-distribution", "uniform"}) ==
        "delay 200ms 20ms");
  CHECK(shell.netem_args({"loss", "5%", "25%"}) == "loss 5% 25%");
  CHECK(shell.netem_args({"loss", "5", "-ecn"}) == "loss 5% ecn");
  CHECK(shell.netem_args({"loss", "-state", "1,2%,3"}) == "loss state 1% 2% 3%");
  CHECK(shell.netem_args({"loss", "-gemodel", "1,10,70,0.1"}) == "loss gemodel 1% 10% 70% 0.1%");
  CHECK(shell.netem_args({"duplicate", "1%"}) == "duplicate 1%");
  CHECK(shell.netem_args({"corrupt", "0.1%"}) == "corrupt 0.1%");
  CHECK(shell.netem_args({"reorder", "25%", "50%", "-delay", "10ms", "-gap", "5"}) ==
        "delay 10ms reorder 25% 50% gap 5");
  CHECK(shell.netem_args({"rate", "1mbit"}) == "rate 1mbit");
  CHECK(shell.netem_args({"loss", "5%", "-seed", "42"}) == "loss 5% seed 42");
}

TEST_CASE("Go style and GNU style flags are equivalent, before and after operands") {
  Shell shell;
  CHECK(shell({"-dev=eth0", "delay", "--dry-run", "1s", "--to", "10.0.0.1"}) == 0);
  const std::string first = shell.out;
  CHECK(shell({"delay", "1s", "-to=10.0.0.1", "-dev", "eth0", "-dry-run"}) == 0);
  CHECK(shell.out == first);
  CHECK(testing::contains(first, "match ip dst 10.0.0.1/32"));
}

TEST_CASE("-to accepts several host names, addresses and networks") {
  Shell shell;
  shell.host.dns_records["node1"] = {{false, "10.0.0.1", 32}, {true, "fd00::1", 128}};
  CHECK(shell({"delay", "1s", "-to", "node1,10.1.0.0/16", "-to", "10.0.0.9", "-dry-run"}) == 0);
  for (const char* peer : {"10.0.0.1/32", "10.1.0.0/16", "10.0.0.9/32", "ip6 dst fd00::1/128"}) {
    CHECK(testing::contains(shell.out, peer));
  }
  CHECK(shell({"delay", "1s", "-to", "node7"}) == 5);
  CHECK(testing::contains(shell.err, "cannot resolve node7"));
}

TEST_CASE("the default device is the one that routes to the peer") {
  Shell shell;
  shell.host.stubs = {
      {.pattern = "route get 10.0.0.1", .result = {.out = R"([{"dst":"10.0.0.1","dev":"eth1"}])"}}};
  CHECK(shell({"delay", "1s", "-to", "10.0.0.1", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "tc qdisc replace dev eth1 root"));
}

TEST_CASE("partition and isolate are translated to nft or tc rules") {
  Shell shell;
  CHECK(shell({"partition", "10.0.0.1", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out,
                          "set from4 { type ipv4_addr; flags interval; elements = { 10.0.0.1 }"));
  CHECK(testing::contains(shell.out,
                          "set to4 { type ipv4_addr; flags interval; elements = { 10.0.0.1 }"));
  CHECK(shell({"partition", "-from", "10.0.0.1", "-raft", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "ip saddr @from4 tcp dport 12000 counter drop"));
  CHECK(testing::contains(shell.out, "set to4 { type ipv4_addr; flags interval; }"));
  CHECK(shell({"isolate", "-direction", "in", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "    tcp dport 12000 counter drop"));
  CHECK(testing::contains(shell.out,
                          "chain output {\n    type filter hook output priority -300; policy "
                          "accept;\n  }"));
  CHECK(shell({"partition", "10.0.0.1", "-mode", "reset", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "reject with tcp reset"));
  CHECK(shell({"partition", "10.0.0.1", "-backend", "tc", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "loss 100%"));
  CHECK(testing::contains(shell.out, "action drop"));
}

TEST_CASE("an invalid command line is rejected before anything is changed") {
  struct Row {
    std::vector<std::string> arguments;
    std::string expected;
  };

  const std::vector<Row> table = {
      {{"delay", "100"}, "\"100\" needs a unit"},
      {{"delay"}, "graftd chaos delay TIME"},
      {{"delay", "1s", "2s", "3%", "4"}, "graftd chaos delay TIME"},
      {{"delay", "1s", "-for", "30"}, "\"30\" needs a unit: write 30s"},
      {{"delay", "1s", "-for", "0s"}, "must be greater than zero"},
      {{"delay", "1s", "-detach"}, "-detach requires -for"},
      {{"delay", "1s", "-distribution", "normal"}, "requires a jitter"},
      {{"delay", "1s", "1s", "-distribution", "odd"}, "must be one of normal"},
      {{"delay", "1s", "-id", "a b"}, "is invalid; use at most 32"},
      {{"delay", "1s", "-all-frames", "-to", "10.0.0.1"}, "cannot be combined with -to"},
      {{"delay", "1s", "-seed-compatible", "-raft"}, "cannot be combined with -to"},
      {{"delay", "1s", "-raft", "-port", "80"}, "use only one of them"},
      {{"delay", "1s", "-port", "70000"}, "port"},
      {{"delay", "1s", "-gap", "5"}, "-gap does not apply to delay"},
      {{"delay", "1s", "-on", "container:node0"}, "the node's address"},
      {{"delay", "1s", "-on", ""}, "-on has an empty value"},
      {{"isolate", ""}, "an argument is empty"},
      {{"partition", ""}, "an argument is empty"},
      {{"partition", ","}, "names no peer"},
      {{"delay", "1s", "-to", ","}, "names no peer"},
      {{"kill", "a", "b"}, "takes one node"},
      {{"delay", "1s", "-rpc", "append"}, "-rpc applies only to in-process faults"},
      {{"delay", "1s", "-vizor", "http://"}, "-vizor"},
      {{"delay", "1s", "-too", "x"}, "did you mean -to?"},
      {{"loss", "101%"}, "from 0% to 100%"},
      {{"loss", "5%", "-state", "1"}, "exactly one of"},
      {{"loss", "-gemodel", "1,2,3,4,5"}, "at most 4"},
      {{"reorder", "25%"}, "requires -delay"},
      {{"rate", "100kbps"}, "ambiguous"},
      {{"partition"}, "missing peer"},
      {{"partition", "10.0.0.1", "-to", "10.0.0.2"}, "either as arguments or with"},
      {{"partition", "10.0.0.1", "-mode", "odd"}, "must be one of drop"},
      {{"partition", "10.0.0.1", "-backend", "pf"}, "must be one of nft"},
      {{"partition", "10.0.0.1", "-backend", "tc", "-mode", "reset"}, "can only drop"},
      {{"isolate", "-direction", "up"}, "must be one of in, out, both"},
      {{"clear", "a", "-all"}, "not both"},
      {{"clear", "-stale", "-all"}, "-stale cannot be combined"},
      {{"clear", "-stale", "-on", "node:127.0.0.1:11000"}, "-stale cannot be combined"},
      {{"slow", "1s"}, "unknown command \"slow\""},
      {{"-dev", "eth0"}, "missing command"},
  };
  for (const Row& row : table) {
    CAPTURE(row.expected);
    Shell shell;
    const std::string message = shell.usage_error(row.arguments);
    CHECK_MESSAGE(testing::contains(message, row.expected), message);
    CHECK(shell.host.command_log.empty());
  }
}

TEST_CASE("a value that tc or netem would change is refused, and the advised one is accepted") {
  struct Row {
    std::vector<std::string> refused;
    std::string advice;
    std::vector<std::string> accepted;
  };

  const std::vector<Row> table = {
      {{"delay", "10s", "5s"}, "at most 2.147s", {"delay", "10s", "2.147s"}},
      {{"delay", "10s", "2147483648ns"}, "at most 2.147s", {"delay", "10s", "2147483647ns"}},
      {{"delay", "9s", "3s", "-distribution", "normal"},
       "at most 2.147s",
       {"delay", "9s", "2s", "-distribution", "normal"}},
      {{"delay", "9s", "3000ms", "-seed-compatible"},
       "at most 2.147s",
       {"delay", "9s", "2000ms", "-seed-compatible"}},
      {{"delay", "72m"}, "above 1h", {"delay", "1h"}},
      {{"delay", "1d", "-from", "any"}, "above 1h", {"delay", "1m", "-from", "any"}},
      {{"reorder", "5%", "-delay", "72m"}, "above 1h", {"reorder", "5%", "-delay", "1h"}},
      {{"reorder", "5%", "-delay", "1s", "-gap", "0"},
       "at least 1",
       {"reorder", "5%", "-delay", "1s", "-gap", "1"}},
      {{"rate", "7bit"}, "use 8bit", {"rate", "8bit"}},
      {{"rate", "15bit"}, "use 16bit", {"rate", "16bit"}},
      {{"rate", "0.1kbit"}, "use 104bit", {"rate", "104bit"}},
  };
  for (const Row& row : table) {
    CAPTURE(fmt::format("{}", fmt::join(row.refused, " ")));
    Shell shell;
    std::vector<std::string> forced = row.refused;
    forced.emplace_back("-force");
    const std::string message = shell.usage_error(forced);
    CHECK_MESSAGE(testing::contains(message, row.advice), message);
    CHECK(shell.host.command_log.empty());
    CHECK(shell(row.accepted) == 0);
  }
}

TEST_CASE("a partition from all hosts on all ports needs -force, however it is spelled") {
  const std::vector<std::vector<std::string>> table = {
      {"partition", "any"},
      {"partition", "10.0.0.1,any"},
      {"partition", "10.0.0.1", "any"},
      {"partition", "any", "-direction", "in"},
      {"partition", "any", "-mode", "reject"},
      {"partition", "any", "-backend", "tc"},
      {"partition", "any", "-for", "1s"},
      {"partition", "-to", "any"},
      {"partition", "-from", "any", "-to", "10.0.0.1"},
      {"partition", "0.0.0.0/0"},
      {"partition", "10.1.2.3/0"},
      {"partition", "::/0"},
      {"partition", "0.0.0.0/1,128.0.0.0/1"},
      {"partition", "192.0.0.0/2", "0.0.0.0/1", "10.0.0.0/8", "128.0.0.0/2"},
      {"partition", "-to", "::/1", "-to", "8000::/1"},
      {"isolate", "-to", "any"},
      {"isolate", "-from", "0.0.0.0/0"},
  };
  for (const std::vector<std::string>& arguments : table) {
    CAPTURE(fmt::format("{}", fmt::join(arguments, " ")));
    Shell refused;
    CHECK(refused(arguments) == 6);
    CHECK(testing::contains(refused.err, "add -port PORT or -raft, or pass -force"));
    CHECK(refused.host.command_log.empty());
    for (const char* advice : {"-port=2380", "-raft", "-force"}) {
      std::vector<std::string> advised = arguments;
      advised.emplace_back(advice);
      CHECK(Shell()(advised) == 0);
    }
  }
}

TEST_CASE("a partition that spares some hosts needs no -force") {
  for (const char* peers :
       {"10.0.0.0/8", "0.0.0.0/1,128.0.0.0/2", "0.0.0.0/1,1.0.0.0/1", "0.0.0.0/1,8000::/1"}) {
    CAPTURE(std::string(peers));
    CHECK(Shell()({"partition", peers}) == 0);
  }
}

TEST_CASE("each kind of failure has its own exit code") {
  Shell shell;
  CHECK(shell({"clear"}) == 0);
  CHECK(shell.out == "nothing was cleared\n");
  CHECK(shell({"clear", "x"}) == 5);
  CHECK(shell({"delay", "1s", "-dev", "eth9"}) == 5);
  CHECK(shell({"delay", "1s", "-dev", "lo"}) == 6);
  shell.host.roots["eth0"] = {.kind = "tbf", .handle = "1:"};
  CHECK(shell({"delay", "1s", "-dev", "eth0"}) == 6);
  shell.host.roots.clear();
  shell.host.privileged = false;
  CHECK(shell({"delay", "1s"}) == 3);
  shell.host.privileged = true;
  shell.host.stubs = {{.pattern = "tc filter", .result = {.exit_status = 2, .err = "Error: odd."}}};
  CHECK(shell({"delay", "1s"}) == 7);
  shell.host.stubs.push_back(
      {.pattern = "tc qdisc del", .result = {.exit_status = 2, .err = "Error: odd."}});
  CHECK(shell({"delay", "1s"}) == 8);
  shell.host.stubs = {
      {.pattern = "tc", .result = {.termination = CommandResult::Termination::not_found}}};
  CHECK(shell({"delay", "1s", "-dev", "eth1"}) == 4);
  CHECK(testing::contains(shell.err, "iproute2"));
  shell.host.stubs.clear();
  shell.host.wake_reason = WakeReason::interrupted;
  CHECK(shell({"delay", "1s", "-dev", "eth1", "-for", "30s"}) == 130);
}

TEST_CASE("a dry run prints the exact commands and changes nothing") {
  Shell shell;
  CHECK(shell({"delay", "10000ms", "-dev", "eth0", "-dry-run"}) == 0);
  CHECK(shell.out ==
        "tc qdisc replace dev eth0 root handle 6a10: prio bands 4 priomap 1 2 2 2 1 2 0 0 1 1 1 1 "
        "1 1 1 1\n"
        "tc qdisc replace dev eth0 parent 6a10:4 handle 6a14: netem limit 100000 delay 10s\n"
        "tc filter add dev eth0 parent 6a10: protocol ip prio 1 matchall classid 6a10:4\n"
        "# undo:\n"
        "tc qdisc del dev eth0 root handle 6a10:\n");
  CHECK(shell.host.command_log.empty());
  CHECK_FALSE(std::filesystem::exists(shell.records()));
}

TEST_CASE("-json prints one event per line") {
  Shell shell;
  CHECK(shell({"delay", "1s", "-id", "a", "-for", "30s", "-to", "10.0.0.1", "-json"}) == 0);
  std::istringstream lines(shell.out);
  std::vector<boost::json::object> events;
  for (std::string line; std::getline(lines, line);) {
    events.push_back(boost::json::parse(line).as_object());
  }
  REQUIRE(events.size() == 2);
  CHECK(events[0].at("@module") == "chaos");
  CHECK(events[0].at("@level") == "info");
  CHECK(events[0].at("event") == "fault.begin");
  CHECK(events[0].at("id") == "a");
  CHECK(events[0].at("kind") == "delay");
  CHECK(events[0].at("to") == "10.0.0.1");
  CHECK(events[0].at("@timestamp") == "1970-01-01T00:16:40.000Z");
  CHECK(events[1].at("event") == "fault.end");
  CHECK(events[1].at("type") == "fault.end");
  CHECK(events[1].at("node") == "chaos");
  CHECK(events[1].at("d").at("id") == "a");
  CHECK(events[0].at("inc") != events[1].at("inc"));
}

TEST_CASE("status reports the kernel's packet counters") {
  Shell shell;
  CHECK(shell({"status"}) == 0);
  CHECK(shell.out.starts_with("no active faults found\nnot checked for in-process faults: "));
  CHECK(shell({"delay", "1s", "-id", "a", "-all-frames"}) == 0);
  CHECK(shell({"status", "-on", "local"}) == 0);
  CHECK(shell.out ==
        "ID  KIND    NODE  FAULT                          DURATION       EFFECT\n"
        "a   kernel  -     delay 1s to all hosts on eth0  until cleared  matched 7 packets, "
        "dropped 2, queued 1\n");
  CHECK(shell({"status", "-json"}) == 0);
  const auto faults = boost::json::parse(shell.out).at("faults").as_array();
  REQUIRE(faults.size() == 1);
  CHECK(faults[0].at("in_force") == true);
  CHECK(faults[0].at("drops") == 2);
  shell.host.roots.clear();
  CHECK(shell({"status"}) == 0);
  CHECK(testing::contains(shell.out, "NOT found in the kernel"));
}

TEST_CASE("status finds the band of a fault among several") {
  Shell shell;
  CHECK(shell({"delay", "1s", "-id", "a", "-to", "10.0.0.1", "-dev", "eth0"}) == 0);
  shell.host.now += 1;
  CHECK(shell({"delay", "2s", "-id", "b", "-to", "10.0.0.2", "-dev", "eth0"}) == 0);
  shell.host.stubs = {{.pattern = "qdisc show", .result = {.out = R"([
    {"kind":"prio","handle":"6a11:","dev":"eth0","root":true},
    {"kind":"netem","handle":"6a15:","dev":"eth0","parent":"6a11:4","packets":11,"drops":1},
    {"kind":"netem","handle":"6a41:","dev":"eth0","parent":"6a11:5","packets":22,"drops":0}
  ])"}}};
  CHECK(shell({"status"}) == 0);
  CHECK(testing::contains(shell.out,
                          "delay 1s to 10.0.0.1 on eth0  until cleared  matched 11 packets"));
  CHECK(testing::contains(shell.out,
                          "delay 2s to 10.0.0.2 on eth0  until cleared  matched 22 packets"));
}

TEST_CASE("status sums the nft counters of a partition") {
  Shell shell;
  CHECK(shell({"partition", "10.0.0.1", "-id", "cut"}) == 0);
  shell.host.stubs = {{.pattern = "nft -j list table", .result = {.out = R"({"nftables":[
    {"metainfo":{}},
    {"rule":{"comment":"id=cut","expr":[{"counter":{"packets":4,"bytes":9}},{"drop":null}]}},
    {"rule":{"comment":"id=cut","expr":[{"counter":{"packets":1,"bytes":9}},{"drop":null}]}}]})"}}};
  CHECK(shell({"status"}) == 0);
  CHECK(testing::contains(shell.out, "matched 5 packets, dropped 5"));
}

TEST_CASE("doctor reports which faults are available and what is missing") {
  Shell shell;
  CHECK(shell({"doctor"}) == 0);
  CHECK(testing::contains(shell.out, "ok  netem"));
  shell.host.stubs = {
      {.pattern = "netem",
       .result = {.exit_status = 2, .err = "Error: Specified qdisc kind is unknown."}},
      {.pattern = "qdisc add dev lo clsact\nfilter add dev lo ingress protocol ip prio 1 flower",
       .result = {.exit_status = 1, .err = "Error: TC classifier not found.\nCommand failed -:2"}}};
  CHECK(shell({"doctor"}) == 4);
  CHECK(testing::contains(shell.out, "NO  netem: the host's kernel lacks sch_netem"));
  CHECK(testing::contains(shell.out, "NO  flower: the host's kernel lacks cls_flower"));
  CHECK(testing::contains(shell.out, "ok  partition, isolate: possible"));
  CHECK(testing::contains(shell.out, "unavailable, requires netem"));
  shell.host.privileged = false;
  CHECK(shell({"doctor", "-json"}) == 3);
  CHECK(boost::json::parse(shell.out).at("checks").as_array().size() > 5);
}

TEST_CASE("doctor reports that it lacks the permission to probe the kernel") {
  Shell shell;
  shell.host.stubs = {
      {.pattern = "lo", .result = {.termination = CommandResult::Termination::unshare_failed}}};
  CHECK(shell({"doctor"}) == 0);
  CHECK(testing::contains(shell.out,
                          "??  netem: no permission to create a temporary network namespace"));
}

TEST_CASE("doctor names the package of a missing tool") {
  Shell shell;
  shell.host.stubs = {
      {.pattern = "nft -v", .result = {.termination = CommandResult::Termination::not_found}}};
  CHECK(shell({"doctor"}) == 4);
  CHECK(testing::contains(shell.out,
                          "NO  nft: command not found: nft; install the package nftables"));
}

TEST_CASE("flags are read from GRAFTD_CHAOS_ variables, and a node's variables are ignored") {
  Shell shell;
  shell.variables = {{"GRAFTD_ID", "node0"}, {"GRAFTD_CHAOS_DEV", "eth1"}};
  CHECK(shell({"delay", "1s", "-dry-run"}) == 0);
  CHECK(testing::contains(shell.out, "dev eth1"));
  CHECK(shell({"status"}) == 0);
}

TEST_CASE("help has an example for each fault") {
  Shell shell;
  CHECK(shell({}) == 0);
  CHECK(testing::contains(shell.out, "graftd chaos delay 10000ms -dev eth0"));
  for (const char* subcommand : {"delay",
                                 "loss",
                                 "duplicate",
                                 "corrupt",
                                 "reorder",
                                 "rate",
                                 "partition",
                                 "isolate",
                                 "clear",
                                 "status",
                                 "doctor"}) {
    CHECK(shell({subcommand, "-help"}) == 0);
    CHECK(testing::contains(shell.out, std::string("Example:\n  graftd chaos ") + subcommand));
  }
}

TEST_CASE("status does not report a fault without counters as missing") {
  Shell shell;
  CHECK(shell({"partition", "10.0.0.1", "-backend", "tc", "-direction", "in"}) == 0);
  CHECK(shell({"status"}) == 0);
  CHECK(testing::contains(shell.out, "not available for this backend"));
  CHECK(shell({"status", "-json"}) == 0);
  CHECK(boost::json::parse(shell.out).at("faults").at(0).at("in_force").is_null());
}

}  // namespace graftd::chaos
