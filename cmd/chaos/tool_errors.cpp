#include "cmd/chaos/tool_errors.hpp"

#include "core/text/ascii.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace graftd::chaos {

// ---- Running steps ----

namespace {

StepsResult execute_steps(Host& host, const std::vector<Step>& steps, bool stop_at_failure) {
  StepsResult result;
  for (const Step& step : steps) {
    const CommandResult command_result = host.run(step.command);
    const bool failed = command_result.termination != CommandResult::Termination::exited ||
                        command_result.exit_status != 0;
    if (!failed) {
      result.changed = true;
      continue;
    }
    const Diagnosis diagnosis = diagnose(step.command, command_result);
    if (diagnosis.harmless) {
      continue;
    }
    if (result.succeeded) {
      result.succeeded = false;
      result.failed_command = step.command;
      result.diagnosis = diagnosis;
    }
    if (stop_at_failure) {
      return result;
    }
  }
  return result;
}

}  // namespace

StepsResult run_steps(Host& host, const std::vector<Step>& steps) {
  return execute_steps(host, steps, /*stop_at_failure=*/true);
}

StepsResult run_all_steps(Host& host, const std::vector<Step>& steps) {
  return execute_steps(host, steps, /*stop_at_failure=*/false);
}

std::vector<std::string> format_steps(const std::vector<Step>& steps) {
  std::vector<std::string> lines;
  lines.reserve(steps.size());
  for (const Step& step : steps) {
    lines.push_back(to_shell(step.command));
  }
  return lines;
}

std::string join_lines(const std::vector<std::string>& lines, const std::string& indent) {
  std::string text;
  for (const std::string& line : lines) {
    text += fmt::format("{}{}\n", indent, line);
  }
  return text;
}

// ---- Diagnosing failures ----

namespace {

// A failed command and its result, with helpers for inspecting both.
struct Failure {
  const Command& command;
  const CommandResult& result;

  const std::string& tool() const { return command.argv.front(); }

  bool has_arg(std::string_view arg) const { return std::ranges::contains(command.argv, arg); }

  // The match is case-sensitive, because the patterns quote the tools verbatim.
  bool stderr_contains(std::string_view text) const { return result.err.contains(text); }

  bool is_delete() const {
    return std::ranges::any_of(command.argv, [](std::string_view arg) {
      return arg == "del" || arg.starts_with("add table inet graftd_chaos; delete");
    });
  }

  std::string arg_after(std::string_view arg) const {
    const auto it = std::ranges::find(command.argv, arg);
    return it == command.argv.end() || it + 1 == command.argv.end() ? "?" : *(it + 1);
  }

  // Returns the qdisc type that the command names, for example "netem", or "qdisc" if it names
  // none.
  std::string qdisc_kind() const {
    for (const std::string_view kind : {"netem", "prio", "clsact", "ingress"}) {
      if (has_arg(kind)) {
        return std::string(kind);
      }
    }
    return "qdisc";
  }
};

std::string first_line(const std::string& text) {
  const std::string trimmed = boost::trim_left_copy_if(text, is_char_of("\n "));
  return trimmed.substr(0, trimmed.find('\n'));
}

std::string missing_module_message(const std::string& module) {
  return fmt::format(
      "the host's kernel lacks {}: try `modprobe {}` on the host; it comes with "
      "kernel-modules-extra on RHEL, Rocky and Alibaba Linux and with linux-modules-extra-$(uname "
      "-r) on Ubuntu; WSL2 before its 6.6 kernel, minikube's VM and Firecracker guests have none. "
      "In-process faults need no kernel: -on NODE",
      module,
      module);
}

std::string qdisc_module(const std::string& qdisc) {
  return "sch_" + (qdisc == "clsact" ? std::string("ingress") : qdisc);
}

Diagnosis harmless(const std::string& message) {
  return {.exit_code = ExitCode::ok, .message = message, .harmless = true};
}

// Maps a substring of a tool's standard error to the function that diagnoses the failure.
struct ErrorPattern {
  std::string_view tool;  // Empty matches any tool.
  std::string_view text;
  Diagnosis (*diagnose)(const Failure& failure);
};

Diagnosis no_privilege(const Failure&) {
  return {.exit_code = ExitCode::no_privilege, .message = missing_privilege_message()};
}

Diagnosis no_qdisc(const Failure& failure) {
  return {.exit_code = ExitCode::unsupported,
          .message = missing_module_message(qdisc_module(failure.qdisc_kind()))};
}

Diagnosis no_qdisc_unless_delete(const Failure& failure) {
  return failure.is_delete() ? harmless("nothing to clear") : no_qdisc(failure);
}

Diagnosis no_classifier(const Failure& failure) {
  std::string kind = "classifier";
  for (const std::string_view name : {"u32", "flower", "matchall"}) {
    if (failure.has_arg(name)) {
      kind = name;
    }
  }
  return {.exit_code = ExitCode::unsupported,
          .message = missing_module_message("cls_" + kind),
          .classifier_missing = true};
}

Diagnosis no_action(const Failure& failure) {
  const std::string module = failure.has_arg("mirred") ? "act_mirred" : "act_gact";
  return {.exit_code = ExitCode::unsupported,
          .message = "ingress faults are not supported on this machine; " +
                     missing_module_message(module)};
}

Diagnosis no_ifb(const Failure&) {
  return {.exit_code = ExitCode::unsupported,
          .message =
              "ingress faults are not supported on this machine; " + missing_module_message("ifb")};
}

Diagnosis no_nf_tables(const Failure&) {
  return {.exit_code = ExitCode::unsupported,
          .message =
              "the host's kernel lacks nf_tables: try `modprobe nf_tables` on the host, "
              "else -backend tc -dev DEVICE"};
}

Diagnosis no_device(const Failure& failure) {
  if (failure.is_delete()) {
    return harmless("the device no longer exists, so the fault is already removed");
  }
  return {.exit_code = ExitCode::not_found,
          .message = fmt::format("there is no device {} on this machine; if its container has just "
                                 "exited, the fault was removed with it",
                                 failure.arg_after("dev"))};
}

Diagnosis already_exists(const Failure& failure) {
  return {.exit_code = ExitCode::conflict,
          .message = fmt::format("a qdisc already exists on {}: `tc add` does not replace it; "
                                 "clear it first, or omit -seed-compatible",
                                 failure.arg_after("dev"))};
}

Diagnosis device_exists(const Failure& failure) {
  return {.exit_code = ExitCode::conflict,
          .message = fmt::format("the device {} already exists; `graftd chaos clear` removes it",
                                 failure.arg_after("name"))};
}

Diagnosis unowned_root(const Failure& failure) {
  return {.exit_code = ExitCode::conflict,
          .message = fmt::format(
              "the root qdisc of {} was not created by graftd; -force replaces it permanently",
              failure.arg_after("dev"))};
}

Diagnosis nothing_to_clear(const Failure&) { return harmless("nothing to clear"); }

Diagnosis not_ours(const Failure& failure) {
  if (failure.is_delete()) {
    return harmless("nothing to clear: already removed, or not created by graftd");
  }
  return {.exit_code = ExitCode::rolled_back, .message = first_line(failure.result.err)};
}

Diagnosis invalid_command(const Failure& failure) {
  return {.exit_code = ExitCode::rolled_back,
          .message = fmt::format("graftd ran an invalid command, which is a bug in graftd: {}: {}",
                                 to_shell(failure.command),
                                 first_line(failure.result.err))};
}

Diagnosis qdisc_vanished(const Failure&) {
  return {.exit_code = ExitCode::rolled_back,
          .message =
              "the qdisc to change no longer exists because another process cleared the device; "
              "try again"};
}

Diagnosis invalid_command_unless_delete(const Failure& failure) {
  return failure.is_delete() ? harmless("nothing to clear") : invalid_command(failure);
}

Diagnosis bad_argument(const Failure& failure) {
  return {.exit_code = ExitCode::usage,
          .message = "tc rejected the value: " + first_line(failure.result.err)};
}

Diagnosis time_too_large(const Failure&) {
  return {.exit_code = ExitCode::usage,
          .message =
              "this version of tc does not support times of 275 s or more; use a shorter time, or "
              "use iproute2 6.9"};
}

Diagnosis seed_unsupported(const Failure&) {
  return {.exit_code = ExitCode::usage,
          .message = "this version of tc does not support -seed; omit it, or use iproute2 6.6"};
}

Diagnosis no_distribution(const Failure&) {
  return {.exit_code = ExitCode::usage,
          .message =
              "tc has no table for that distribution; normal, pareto and paretonormal come with "
              "iproute2, and uniform needs no table"};
}

Diagnosis no_such_table(const Failure& failure) {
  return failure.is_delete() ? harmless("nothing to clear") : invalid_command(failure);
}

// The first matching pattern wins, so specific patterns come before general ones.
constexpr std::array error_patterns = {
    ErrorPattern{"", "Operation not permitted", no_privilege},
    ErrorPattern{"", "Permission denied", no_privilege},
    ErrorPattern{"tc", "Specified qdisc kind is unknown", no_qdisc},
    ErrorPattern{"tc", "Specified qdisc not found", no_qdisc},
    ErrorPattern{"tc", "TC classifier not found", no_classifier},
    ErrorPattern{"tc", "Specified filter kind does not match existing one", no_classifier},
    ErrorPattern{"tc", "Failed to load TC action module", no_action},
    ErrorPattern{"ip", "Unknown device type", no_ifb},
    ErrorPattern{"nft", "cache initialization failed: Invalid argument", no_nf_tables},
    ErrorPattern{"nft", "Operation not supported", no_nf_tables},
    ErrorPattern{"nft", "Protocol not supported", no_nf_tables},
    ErrorPattern{"", "Cannot find device", no_device},
    ErrorPattern{"tc", "Exclusivity flag on", already_exists},
    ErrorPattern{"tc", "RTNETLINK answers: File exists", already_exists},
    ErrorPattern{"ip", "RTNETLINK answers: File exists", device_exists},
    ErrorPattern{"tc", "NLM_F_REPLACE needed to override", unowned_root},
    ErrorPattern{"tc", "Cannot delete qdisc with handle of zero", nothing_to_clear},
    ErrorPattern{"tc", "Invalid handle", not_ours},
    ErrorPattern{"tc", "Cannot find specified qdisc on specified device", not_ours},
    ErrorPattern{"tc", "Invalid qdisc name", invalid_command},
    ErrorPattern{"tc", "Specified class not found", invalid_command},
    ErrorPattern{"tc", "Qdisc not found. To create specify NLM_F_CREATE flag", qdisc_vanished},
    ErrorPattern{"tc", "time (too large)", time_too_large},
    ErrorPattern{"tc", "What is \"seed\"", seed_unsupported},
    ErrorPattern{"tc", "No distribution data", no_distribution},
    ErrorPattern{"tc", "Illegal \"", bad_argument},
    ErrorPattern{"tc", "What is \"", bad_argument},
    ErrorPattern{"tc", "RTNETLINK answers: No such file or directory", no_qdisc_unless_delete},
    ErrorPattern{"tc", "RTNETLINK answers: Invalid argument", invalid_command_unless_delete},
    ErrorPattern{"nft", "No such file or directory", no_such_table},
};

}  // namespace

std::string missing_privilege_message() {
  return "changing this machine's network requires CAP_NET_ADMIN; start the container with `docker "
         "run --cap-add NET_ADMIN`, or run as root, or use an in-process fault, which needs no "
         "privilege: -on NODE";
}

std::string missing_tool_message(const std::string& tool) {
  if (tool == "nft") {
    return "command not found: nft; install the package nftables, or use -backend tc";
  }
  return fmt::format(
      "there is no {} command on this machine; install iproute2 (Debian, Ubuntu), iproute2-tc "
      "(Alpine) or iproute-tc (Fedora, RHEL)",
      tool);
}

Diagnosis diagnose(const Command& command, const CommandResult& result) {
  const Failure failure{command, result};
  switch (result.termination) {
    case CommandResult::Termination::not_found:
      return {.exit_code = ExitCode::unsupported, .message = missing_tool_message(failure.tool())};
    case CommandResult::Termination::timed_out:
      return {.exit_code = ExitCode::rolled_back,
              .message = to_shell(command) + " timed out and was killed"};
    case CommandResult::Termination::unshare_failed:
      return {.exit_code = ExitCode::no_privilege,
              .message =
                  "no permission to create a temporary network namespace, so kernel support cannot "
                  "be tested in advance"};
    case CommandResult::Termination::exited:
      break;
  }
  for (const ErrorPattern& pattern : error_patterns) {
    if ((pattern.tool.empty() || pattern.tool == failure.tool()) &&
        failure.stderr_contains(pattern.text)) {
      return pattern.diagnose(failure);
    }
  }
  const std::string detail = first_line(result.err);
  return {.exit_code = ExitCode::rolled_back,
          .message = fmt::format("{} failed with exit status {}{}",
                                 to_shell(command),
                                 result.exit_status,
                                 detail.empty() ? "" : ": " + detail)};
}

}  // namespace graftd::chaos
