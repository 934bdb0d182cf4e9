#include "cmd/chaos/tool_errors.hpp"

#include <doctest/doctest.h>

#include <sstream>
#include <string>
#include <vector>

// Tests how diagnose() interprets the errors of tc, ip and nft.

namespace graftd::chaos {
namespace {

Command split_command(const std::string& text) {
  Command result;
  std::istringstream stream(text);
  for (std::string arg; stream >> arg;) {
    result.argv.push_back(arg);
  }
  return result;
}

// A failed command (the first three fields) and its expected diagnosis.
struct Row {
  std::string command;
  int status;
  std::string err;
  ExitCode exit;
  bool harmless;
  std::string expected;  // A substring of the message.
};

const std::string add_netem = "tc qdisc replace dev eth0 root handle 6a01: netem delay 1ms";
const std::string del_root = "tc qdisc del dev eth0 root handle 6a10:";

const std::vector<Row> table = {
    {add_netem,
     2,
     "RTNETLINK answers: Operation not permitted",
     ExitCode::no_privilege,
     false,
     "--cap-add NET_ADMIN"},
    {"ip link add name gc-ifb0 type ifb",
     2,
     "RTNETLINK answers: Operation not permitted",
     ExitCode::no_privilege,
     false,
     "-on NODE"},
    {"nft -f -",
     1,
     "Operation not permitted (you must be root)\nnetlink: Error: cache initialization failed: "
     "Operation not permitted",
     ExitCode::no_privilege,
     false,
     "CAP_NET_ADMIN"},
    {add_netem,
     2,
     "Error: Specified qdisc kind is unknown.",
     ExitCode::unsupported,
     false,
     "lacks sch_netem"},
    {"tc qdisc replace dev eth0 root handle 6a10: prio bands 4",
     2,
     "Error: Specified qdisc kind is unknown.",
     ExitCode::unsupported,
     false,
     "lacks sch_prio"},
    {"tc qdisc add dev eth0 clsact",
     2,
     "Error: Specified qdisc not found.",
     ExitCode::unsupported,
     false,
     "lacks sch_ingress"},
    {add_netem,
     2,
     "RTNETLINK answers: No such file or directory",
     ExitCode::unsupported,
     false,
     "kernel-modules-extra"},
    {"tc filter add dev eth0 parent 6a10: protocol ip prio 1 u32 match u32 0 0",
     2,
     "Error: TC classifier not found.\nWe have an error talking to the kernel",
     ExitCode::unsupported,
     false,
     "lacks cls_u32"},
    {"tc filter add dev eth0 ingress protocol ip prio 1 flower action mirred egress",
     2,
     "Error: Failed to load TC action module.",
     ExitCode::unsupported,
     false,
     "lacks act_mirred"},
    {"tc filter add dev eth0 ingress protocol ip prio 1 flower action drop",
     2,
     "Error: Failed to load TC action module.",
     ExitCode::unsupported,
     false,
     "lacks act_gact"},
    {"ip link add name gc-ifb0 type ifb",
     2,
     "Error: Unknown device type.",
     ExitCode::unsupported,
     false,
     "lacks ifb"},
    {"nft -f -",
     1,
     "netlink: Error: cache initialization failed: Invalid argument",
     ExitCode::unsupported,
     false,
     "-backend tc"},
    {"nft -f -",
     1,
     "Error: Could not process rule: Operation not supported",
     ExitCode::unsupported,
     false,
     "lacks nf_tables"},
    {add_netem, 1, "Cannot find device \"eth0\"", ExitCode::not_found, false, "no device eth0"},
    {del_root,
     1,
     "Cannot find device \"eth0\"",
     ExitCode::ok,
     true,
     "the fault is already removed"},
    {"tc qdisc add dev eth0 root netem delay 1ms",
     2,
     "Error: Exclusivity flag on, cannot modify.",
     ExitCode::conflict,
     false,
     "does not replace"},
    {"tc qdisc add dev eth0 root netem delay 1ms",
     2,
     "RTNETLINK answers: File exists",
     ExitCode::conflict,
     false,
     "does not replace"},
    {add_netem, 2, "Error: NLM_F_REPLACE needed to override.", ExitCode::conflict, false, "-force"},
    {del_root,
     2,
     "Error: Cannot delete qdisc with handle of zero.",
     ExitCode::ok,
     true,
     "nothing to clear"},
    {del_root,
     2,
     "RTNETLINK answers: No such file or directory",
     ExitCode::ok,
     true,
     "nothing to clear"},
    {del_root, 2, "RTNETLINK answers: Invalid argument", ExitCode::ok, true, "nothing to clear"},
    {del_root, 2, "Error: Invalid handle.", ExitCode::ok, true, "not created by graftd"},
    {"tc qdisc del dev eth0 clsact",
     2,
     "Error: Cannot find specified qdisc on specified device.",
     ExitCode::ok,
     true,
     "not created by graftd"},
    {"ip link del gc-ifb0",
     1,
     "Cannot find device \"gc-ifb0\"",
     ExitCode::ok,
     true,
     "no longer exists"},
    {"tc qdisc del dev eth0 root netem",
     2,
     "Error: Invalid qdisc name.",
     ExitCode::rolled_back,
     false,
     "bug in graftd"},
    {"tc qdisc replace dev eth0 parent 6a10:9 netem",
     2,
     "Error: Specified class not found.",
     ExitCode::rolled_back,
     false,
     "bug in graftd"},
    {"tc qdisc change dev eth0 root netem delay 1ms",
     2,
     "Error: Qdisc not found. To create specify NLM_F_CREATE flag.",
     ExitCode::rolled_back,
     false,
     "try again"},
    {add_netem, 1, "Illegal \"latency\"", ExitCode::usage, false, "Illegal \"latency\""},
    {add_netem, 1, "Illegal \"loss percent\"", ExitCode::usage, false, "rejected the value"},
    {add_netem, 1, "Illegal 300000000 time (too large)", ExitCode::usage, false, "275 s"},
    {add_netem, 1, "What is \"seed\"?", ExitCode::usage, false, "iproute2 6.6"},
    {add_netem,
     1,
     "No distribution data for uniform (/usr/lib/tc//uniform.dist: ...)",
     ExitCode::usage,
     false,
     "paretonormal"},
    {add_netem, 2, "Error: something new.", ExitCode::rolled_back, false, "Error: something new."},
};

}  // namespace

TEST_CASE("errors of tc, ip and nft are translated to a message and an exit code") {
  for (const Row& row : table) {
    CAPTURE(row.command);
    CAPTURE(row.err);
    const Diagnosis diagnosis =
        diagnose(split_command(row.command), {.exit_status = row.status, .err = row.err + "\n"});
    CHECK(diagnosis.exit_code == row.exit);
    CHECK(diagnosis.harmless == row.harmless);
    CHECK_MESSAGE(diagnosis.message.find(row.expected) != std::string::npos, diagnosis.message);
  }
}

TEST_CASE("only a missing classifier causes a retry with another classifier") {
  const Command filter =
      split_command("tc filter add dev eth0 parent 6a10: prio 1 flower dst_ip 1.2.3.4");
  CHECK(diagnose(filter, {.exit_status = 2, .err = "Error: TC classifier not found."})
            .classifier_missing);
  CHECK_FALSE(
      diagnose(filter, {.exit_status = 2, .err = "RTNETLINK answers: Operation not permitted"})
          .classifier_missing);
}

TEST_CASE("the message for a missing tool names its package") {
  const CommandResult missing{.termination = CommandResult::Termination::not_found};
  CHECK(diagnose(split_command("tc qdisc show"), missing).message.find("iproute2-tc (Alpine)") !=
        std::string::npos);
  CHECK(diagnose(split_command("nft -f -"), missing).message.find("package nftables") !=
        std::string::npos);
  CHECK(diagnose(split_command("nft -f -"), missing).exit_code == ExitCode::unsupported);
}

TEST_CASE("a tool that hangs is reported as timed out") {
  const Diagnosis diagnosis = diagnose(split_command("tc qdisc show"),
                                       {.termination = CommandResult::Termination::timed_out});
  CHECK(diagnosis.exit_code == ExitCode::rolled_back);
  CHECK(diagnosis.message.find("timed out") != std::string::npos);
}

TEST_CASE("an existing ifb device is not reported as an existing qdisc") {
  const Diagnosis diagnosis = diagnose(split_command("ip link add name gc-ifb0 type ifb"),
                                       {.exit_status = 2, .err = "RTNETLINK answers: File exists"});
  CHECK(diagnosis.exit_code == ExitCode::conflict);
  CHECK(diagnosis.message.starts_with("the device gc-ifb0 already exists"));
}

}  // namespace graftd::chaos
