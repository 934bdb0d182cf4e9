#include "cmd/chaos/doctor.hpp"

#include "cmd/chaos/tool_errors.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>

namespace graftd::chaos {
namespace {

using Result = Check::Result;

// A command that succeeds only if the kernel has the feature `name`.
struct KernelProbe {
  std::string_view name;
  // The feature's kernel module. If the command cannot be tried, a loaded module counts as support.
  std::string_view module;
  std::vector<std::string> argv;
  std::string input;
};

std::string version_line(const std::string& text) { return text.substr(0, text.find('\n')); }

Check check_tool(Host& host, const std::string& tool, const std::string& version_flag) {
  const CommandResult result = host.run({.argv = {tool, version_flag}});
  if (result.termination == CommandResult::Termination::not_found) {
    return {tool, Result::failed, missing_tool_message(tool)};
  }
  return {tool, Result::ok, version_line(result.out.empty() ? result.err : result.out)};
}

// Returns a tc batch that adds a clsact qdisc and attaches `filter` to it. Each command gets its
// own temporary network namespace, so both must run in a single tc process.
std::string with_clsact(const std::string& filter) {
  return fmt::format("qdisc add dev lo clsact\nfilter add dev lo ingress protocol ip prio 1 {}\n",
                     filter);
}

std::vector<KernelProbe> kernel_probes() {
  const std::vector<std::string> batch = {"tc", "-batch", "-"};
  return {
      {"netem", "sch_netem", {"tc", "qdisc", "add", "dev", "lo", "root", "netem"}, ""},
      {"prio", "sch_prio", {"tc", "qdisc", "add", "dev", "lo", "root", "prio"}, ""},
      {"u32", "cls_u32", batch, with_clsact("u32 match u32 0 0")},
      {"flower", "cls_flower", batch, with_clsact("flower dst_ip 192.0.2.1")},
      {"matchall", "cls_matchall", batch, with_clsact("matchall")},
      {"clsact", "sch_ingress", {"tc", "qdisc", "add", "dev", "lo", "clsact"}, ""},
      {"mirred",
       "act_mirred",
       batch,
       with_clsact("u32 match u32 0 0 action mirred egress redirect dev lo")},
      {"ifb", "ifb", {"ip", "link", "add", "name", "gc-ifb0", "type", "ifb"}, ""},
      {"nf_tables", "nf_tables", {"nft", "-f", "-"}, "add table inet graftd_chaos\n"},
  };
}

Check check_kernel(Host& host, const KernelProbe& probe) {
  const std::string name(probe.name);
  const Command command{.argv = probe.argv, .input = probe.input, .temporary_netns = true};
  const CommandResult result = host.run(command);
  if (result.termination == CommandResult::Termination::exited && result.exit_status == 0) {
    return {name, Result::ok, "supported by the kernel"};
  }
  if (result.termination == CommandResult::Termination::unshare_failed) {
    if (host.module_loaded(std::string(probe.module))) {
      return {name, Result::ok, "kernel module is loaded"};
    }
    return {name, Result::unknown, diagnose(command, result).message};
  }
  // diagnose() looks for the feature's name in argv, but a batch has it on standard input.
  Command labeled = command;
  labeled.argv.push_back(name);
  return {name, Result::failed, diagnose(labeled, result).message};
}

// A kind of fault and the names of the checks that it depends on.
struct Feature {
  std::string_view name;
  std::vector<std::string> requirements;
};

std::vector<Feature> features() {
  return {{"egress faults (delay, loss, ...)", {"privilege", "tc", "netem", "prio"}},
          {"egress faults, with -all-frames", {"privilege", "tc", "netem"}},
          {"ingress faults (-from)", {"privilege", "tc", "ip", "netem", "clsact", "mirred", "ifb"}},
          {"partition, isolate", {"privilege", "nft", "nf_tables"}}};
}

const Check* find_check(const std::vector<Check>& checks, std::string_view name) {
  const auto it = std::ranges::find(checks, name, &Check::name);
  return it == checks.end() ? nullptr : &*it;
}

Check evaluate_feature(const Feature& feature, const std::vector<Check>& checks) {
  Check summary{std::string(feature.name), Result::ok, "possible"};
  for (const std::string& requirement : feature.requirements) {
    const Check* check = find_check(checks, requirement);
    if (check == nullptr || check->result == Result::ok) {
      continue;
    }
    if (check->result == Result::failed) {
      return {summary.name, Result::failed, "unavailable, requires " + requirement};
    }
    summary = {
        summary.name, Result::unknown, fmt::format("unknown: {} could not be tested", requirement)};
  }
  return summary;
}

std::string_view result_label(Result result) {
  switch (result) {
    case Result::ok:
      return "ok";
    case Result::failed:
      return "NO";
    case Result::unknown:
      return "??";
  }
  return "";
}

std::string_view json_name(Result result) {
  switch (result) {
    case Result::ok:
      return "ok";
    case Result::failed:
      return "missing";
    case Result::unknown:
      return "unknown";
  }
  return "";
}

boost::json::array checks_to_json(const std::vector<Check>& checks) {
  boost::json::array array;
  for (const Check& check : checks) {
    const std::string_view result = json_name(check.result);
    array.push_back({{"name", check.name}, {"result", result}, {"text", check.message}});
  }
  return array;
}

void print_checks(std::ostream& out, const std::vector<Check>& checks) {
  for (const Check& check : checks) {
    out << result_label(check.result) << "  " << check.name << ": " << check.message << "\n";
  }
}

}  // namespace

std::vector<Check> run_checks(Host& host) {
  const bool privileged = host.has_net_admin();
  std::vector<Check> checks = {
      {"privilege",
       privileged ? Result::ok : Result::failed,
       privileged ? "CAP_NET_ADMIN is available" : missing_privilege_message()},
      check_tool(host, "tc", "-V"),
      check_tool(host, "ip", "-V"),
      check_tool(host, "nft", "-v"),
  };
  for (const KernelProbe& probe : kernel_probes()) {
    const Check* tool = find_check(checks, probe.argv.front());
    if (tool != nullptr && tool->result == Result::ok) {
      checks.push_back(check_kernel(host, probe));
    }
  }
  return checks;
}

ExitCode run_doctor(Host& host, const Output& output) {
  const std::vector<Check> checks = run_checks(host);
  std::vector<Check> summaries;
  for (const Feature& feature : features()) {
    summaries.push_back(evaluate_feature(feature, checks));
  }
  if (output.json) {
    output.out << boost::json::serialize(boost::json::object{
                      {"checks", checks_to_json(checks)}, {"abilities", checks_to_json(summaries)}})
               << "\n";
  } else {
    print_checks(output.out, checks);
    output.out << "\n";
    print_checks(output.out, summaries);
  }
  if (checks.front().result == Result::failed) {
    return ExitCode::no_privilege;
  }
  const bool any_unavailable = std::ranges::any_of(
      summaries, [](const Check& summary) { return summary.result == Result::failed; });
  return any_unavailable ? ExitCode::unsupported : ExitCode::ok;
}

}  // namespace graftd::chaos
