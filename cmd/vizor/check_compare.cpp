#include "cmd/vizor/check_compare.hpp"

#include "cmd/cli/command.hpp"
#include "viz/check/check_files.hpp"
#include "viz/compare/comparison.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <iterator>
#include <stdexcept>

namespace graftd {
namespace {

void append_all(std::istream& stream, std::string& text) {
  text.append(std::istreambuf_iterator<char>(stream), {});
  if (!text.empty() && text.back() != '\n') {
    text += '\n';
  }
}

void print_summary(const viz::Checker& checker,
                   const viz::FileFigures& figures,
                   double seconds,
                   std::ostream& out) {
  out << viz::checks_table(checker) << figures.events << " events in " << std::fixed
      << std::setprecision(2) << seconds << " s: "
      << (checker.verdict() == viz::check::Verdict::violated ? "an invariant is violated"
          : checker.verdict() == viz::check::Verdict::unknown
              ? "no violation found, but evidence is missing"
              : "all invariants hold")
      << "\n";
  if (figures.unreadable > 0) {
    out << figures.unreadable << " lines are not events; the first is line "
        << figures.unreadable_first << "\n";
  }
}

viz::Outline outline_of_file(const std::string& text, const std::string& name) {
  viz::Outline outline = viz::outline_of(text);
  if (outline.events == 0) {
    throw std::runtime_error("no events found in " + name +
                             "; vizor compare expects the output of `graftd node -events FILE`");
  }
  return outline;
}

viz::Comparison compare_texts(const std::string& one_text,
                              const std::string& one,
                              const std::string& other) {
  const viz::Outline outline = outline_of_file(one_text, one);
  return viz::compare(outline, outline_of_file(read_recorded({other}), other));
}

int check_recorded(const std::vector<std::string>& files, bool json, std::ostream& out) {
  if (files.empty()) {
    throw BadUsage("check requires an event file, for example: graftd vizor check run.ndjson");
  }
  const std::string text = read_recorded(files);
  const auto begin = std::chrono::steady_clock::now();
  viz::Checker checker(true);
  const viz::FileFigures figures = viz::check_lines(text, checker);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  if (figures.events == 0) {
    throw std::runtime_error("no events found in " + files.front() +
                             "; vizor check expects the output of `graftd node -events FILE`");
  }
  if (json) {
    out << viz::checks_json(checker, figures.events) << "\n";
  } else {
    print_summary(checker, figures, took.count(), out);
  }
  return checker.verdict() == viz::check::Verdict::violated ? 1 : 0;
}

int compare_recorded(const std::vector<std::string>& files, bool json, std::ostream& out) {
  if (files.size() != 2) {
    throw BadUsage(
        "compare requires two event files, for example: graftd vizor compare before.ndjson "
        "after.ndjson");
  }
  const std::string& one = files[0];
  const std::string& other = files[1];
  const viz::Comparison comparison = compare_texts(read_recorded({one}), one, other);
  out << (json ? viz::comparison_json(comparison, one, other) + "\n"
               : viz::comparison_table(comparison, one, other));
  return comparison.same_histories ? 0 : 1;
}

// Declares -json on `command`, and makes `run` its action.
void set_report_action(CliCommand& command,
                       int (*run)(const std::vector<std::string>& files,
                                  bool json,
                                  std::ostream& out)) {
  bool& json = command.make_state<bool>();
  command.json_flag(json, "print the result as JSON");
  command.set_action(
      [&json, run](const Invocation& call) { return run(call.operands, json, call.streams.out); });
}

}  // namespace

void add_check_command(CliCommand& vizor) {
  CliCommand& command = vizor.add_command(
      {.name = "check",
       .operands = "FILE...",
       .summary = "check recorded events for violations of Raft's invariants",
       .text =
           "Each FILE contains one event per line, as written by `graftd node -events FILE` or "
           "`graftd chaos sim -events FILE`, from any number of nodes and in any order; - is "
           "standard input. All files are checked together as one run. The exit code is 1 if an "
           "invariant is violated.",
       .standalone = true,
       .examples = "graftd vizor check n1.ndjson n2.ndjson n3.ndjson"});
  set_report_action(command, check_recorded);
}

void add_compare_command(CliCommand& vizor) {
  CliCommand& command = vizor.add_command(
      {.name = "compare",
       .operands = "RUN OTHER",
       .summary = "compare two recorded runs",
       .text =
           "RUN and OTHER are event files, as for `graftd vizor check`. The output shows the "
           "first difference in leaders, applied entries and roles; milestone times since the "
           "first election; and statistics. A * marks each difference. The exit code is 1 "
           "if leaders, entries or roles differ; times and statistics do not affect it.\nTo see "
           "the comparison in the web UI, run `graftd vizor replay RUN "
           "-compare OTHER`.",
       .standalone = true,
       .examples = "graftd chaos sim --seed 7 -events before.ndjson\n"
                   "graftd vizor compare before.ndjson after.ndjson"});
  set_report_action(command, compare_recorded);
}

std::string read_recorded(const std::vector<std::string>& files) {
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
      throw std::runtime_error("cannot read " + file + ": " + std::strerror(errno));
    }
    append_all(stream, text);
  }
  return text;
}

std::string comparison_with(const std::string& text,
                            const std::string& name,
                            const std::string& other) {
  return viz::comparison_json(compare_texts(text, name, other), name, other);
}

}  // namespace graftd
