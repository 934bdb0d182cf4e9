#include "cmd/vizor/check.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "net/encoding/json_text.hpp"
#include "viz/raft/check/check_files.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <iterator>
#include <stdexcept>
#include <system_error>

namespace graftd::vizor {
namespace {

void append_all(std::istream& stream, std::string& text) {
  text.append(std::istreambuf_iterator<char>(stream), {});
  if (!text.empty() && text.back() != '\n') {
    text += '\n';
  }
}

std::string summarize_verdicts(const viz::check::Checker& checker) {
  using viz::check::Verdict;
  if (checker.verdict() == Verdict::violated) {
    return "an invariant is violated";
  }
  const std::size_t unchecked = checker.count(Verdict::not_checked);
  const std::string rest = unchecked == 0 ? "" : fmt::format("; {} not checked", unchecked);
  if (checker.verdict() == Verdict::unknown) {
    return "no violation found, but evidence is missing" + rest;
  }
  return fmt::format("{} of {} invariants hold{}",
                     checker.count(Verdict::holds),
                     checker.properties().size(),
                     rest);
}

void print_summary(const viz::check::Checker& checker,
                   const viz::check::FileStats& stats,
                   double seconds,
                   std::ostream& out) {
  out << viz::check::render_table(checker) << stats.events << " events in " << std::fixed
      << std::setprecision(2) << seconds << " s: " << summarize_verdicts(checker) << "\n";
  if (stats.unparsed > 0) {
    out << stats.unparsed << " lines are not events; the first is line "
        << stats.first_unparsed_line << "\n";
  }
}

int run_check(const std::vector<std::string>& files, bool json, std::ostream& out) {
  if (files.empty()) {
    throw cli::UsageError(
        "check requires an event file, for example: graftd vizor check run.ndjson");
  }
  const std::string text = read_event_files(files);
  const auto begin = std::chrono::steady_clock::now();
  viz::check::Checker checker(/*recorded=*/true);
  const viz::check::FileStats stats = viz::check::check_lines(text, checker);
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
  if (stats.events == 0) {
    throw std::runtime_error(fmt::format(
        "no events found in {}; vizor check expects the output of `graftd node -events FILE`",
        files.front()));
  }
  if (json) {
    out << net::to_json_text(viz::check::render_json(checker, stats.events)) << "\n";
  } else {
    print_summary(checker, stats, elapsed.count(), out);
  }
  return checker.verdict() == viz::check::Verdict::violated ? 1 : 0;
}

}  // namespace

void add_check_command(cli::Command& vizor) {
  cli::Command& command = vizor.add_command(
      {.name = "check",
       .operands = "FILE...",
       .summary = "check recorded events for violations of Raft's invariants",
       .description =
           "Each FILE contains one event per line, as written by `graftd node -events FILE`, "
           "from any number of nodes and in any order; - is "
           "standard input. All files are checked together as one run. The exit code is 1 if an "
           "invariant is violated.",
       .standalone = true,
       .examples = "graftd vizor check n1.ndjson n2.ndjson n3.ndjson"});
  bool& json = command.make_state<bool>();
  command.json_flag(json, "print the result as JSON");
  command.set_action([&json](const cli::Invocation& invocation) {
    return run_check(invocation.operands, json, invocation.streams.out);
  });
}

std::string read_event_files(const std::vector<std::string>& files) {
  std::string text;
  for (const std::string& file : files) {
    if (file == "-") {
      append_all(std::cin, text);
      continue;
    }
    std::error_code ignored;
    if (std::filesystem::is_directory(file, ignored)) {
      throw std::runtime_error(file + " is a directory; specify an event file");
    }
    std::ifstream stream(file, std::ios::binary);
    if (!stream) {
      throw std::runtime_error(
          fmt::format("cannot read {}: {}", file, std::generic_category().message(errno)));
    }
    append_all(stream, text);
  }
  return text;
}

}  // namespace graftd::vizor
