#include "cmd/vizor/explain.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/help_text.hpp"
#include "core/json_writer.hpp"
#include "net/encoding/json_text.hpp"
#include "viz/diagnosis/finding.hpp"
#include "viz/explain/findings.hpp"
#include "viz/explain/logs.hpp"
#include "viz/explain/summary.hpp"
#include "viz/json_value.hpp"
#include "viz/timeline/format.hpp"
#include "viz/timeline/timeline.hpp"

#include <fmt/core.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <set>
#include <stdexcept>
#include <system_error>

namespace graftd::vizor {
namespace {

constexpr const char* explain_examples =
    "graftd vizor explain node0.log node1.log node2.log\n"
    "kubectl logs -l app=etcd --prefix --tail=-1 | graftd vizor explain -\n"
    "journalctl -u consul -o json | graftd vizor explain -o json -";

std::int64_t now_us() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

void feed_stream(std::istream& stream,
                 const std::string& name,
                 viz::explain::LogAnalyzer& analyzer) {
  std::vector<char> buffer(256 << 10);
  analyzer.open_file(name);
  do {
    stream.read(buffer.data(), static_cast<std::streamsize>(buffer.size()));
    analyzer.feed({buffer.data(), static_cast<std::size_t>(stream.gcount())});
  } while (stream);
  if (stream.bad()) {
    throw std::runtime_error(
        fmt::format("cannot read {} completely: {}", name, std::generic_category().message(errno)));
  }
}

void feed_file(const std::string& file, viz::explain::LogAnalyzer& analyzer) {
  if (file == "-") {
    return feed_stream(std::cin, "standard input", analyzer);
  }
  std::error_code ignored;
  if (std::filesystem::is_directory(file, ignored)) {
    throw std::runtime_error(
        fmt::format("{} is a directory; pass the log files in it: graftd vizor explain {}{}*",
                    file,
                    file,
                    file.ends_with('/') ? "" : "/"));
  }
  std::ifstream stream(file, std::ios::binary);
  if (!stream) {
    throw std::runtime_error(
        fmt::format("cannot read {}: {}", file, std::generic_category().message(errno)));
  }
  feed_stream(stream, file, analyzer);
}

// Feeds `files` to `analyzer` and returns the number of files that could not be read. Those are
// reported on standard error and skipped; if every file fails, the last error is thrown.
std::size_t feed_files(const std::vector<std::string>& files, viz::explain::LogAnalyzer& analyzer) {
  std::size_t failed_files = 0;
  for (const std::string& file : files) {
    try {
      feed_file(file, analyzer);
    } catch (const std::runtime_error& error) {
      if (++failed_files == files.size()) {
        throw;
      }
      std::cerr << "graftd vizor explain: " << error.what() << "\n";
    }
  }
  return failed_files;
}

// Returns true for the entries that describe a cluster's startup. Text output lists them, but they
// do not count as incidents.
bool is_bootstrap(const viz::timeline::Incident& incident) {
  return incident.kind == "first-election" || incident.kind == "cluster-bootstrapped";
}

boost::json::object incident_to_json(const viz::timeline::Incident& incident) {
  using viz::timeline::to_text;
  const std::string impact = to_text(incident.impact);
  const std::int64_t no_writes_ms = incident.no_writes_us.value_or(0) / 1000;
  return {
      {"type", "incident"},
      {"start", viz::explain::format_time_us(incident.from.from_us)},
      {"end",
       viz::string_or_null(incident.to ? viz::explain::format_time_us(incident.to->to_us) : "")},
      {"kind", viz::string_or_null(incident.kind)},
      {"leader", viz::string_or_null(incident.leader)},
      {"term", incident.term != 0 ? boost::json::value(incident.term) : nullptr},
      {"members", viz::to_json_array(incident.members, viz::string_value)},
      {"no_writes_ms", incident.impact_known ? boost::json::value(no_writes_ms) : nullptr},
      {"text", viz::string_or_null(to_text(incident.title) + (impact.empty() ? "" : " " + impact))},
      {"cause", viz::string_or_null(incident.cause ? name_of(*incident.cause) : "")},
      {"explanation", viz::string_or_null(to_text(incident.explanation))},
      {"certainty", incident.likely ? "likely" : "fact"}};
}

// Returns the fields that findings and other warnings share.
boost::json::object shared_fields(std::string_view type, const viz::diagnosis::Finding& finding) {
  const auto time_or_null = [](std::int64_t us) {
    return viz::string_or_null(us == 0 ? "" : viz::explain::format_time_us(us));
  };
  return {{"type", type},
          {"start", time_or_null(finding.first_us)},
          {"end", time_or_null(finding.last_us)},
          {"members", viz::to_json_array(finding.members, viz::string_value)},
          {"count", finding.count},
          {"sample", viz::string_or_null(finding.sample)},
          {"evidence", viz::string_or_null(finding.evidence)}};
}

boost::json::object finding_to_json(const viz::diagnosis::Finding& finding) {
  boost::json::object line = shared_fields("finding", finding);
  line["severity"] = name_of(finding.severity);
  line["cause"] = name_of(finding.cause);
  line["explanation"] = viz::string_or_null(finding.explanation);
  line["consequence"] = viz::string_or_null(finding.consequence);
  line["advice"] = viz::string_or_null(finding.advice);
  return line;
}

void print_json(const viz::timeline::Timeline& timeline,
                const viz::explain::LogFindings& found,
                std::ostream& out) {
  for (const viz::diagnosis::Finding& finding : found.findings) {
    out << net::to_json_text(finding_to_json(finding)) << "\n";
  }
  for (auto incident = timeline.incidents.rbegin(); incident != timeline.incidents.rend();
       ++incident) {
    if (!is_bootstrap(*incident)) {
      out << net::to_json_text(incident_to_json(*incident)) << "\n";
    }
  }
  for (const viz::explain::Burst& warning : found.other_warnings) {
    boost::json::object line = shared_fields("warning", viz::explain::warning_to_finding(warning));
    line["message"] = viz::string_or_null(warning.message);
    out << net::to_json_text(line) << "\n";
  }
  if (found.unlisted_lines > 0) {
    out << net::to_json_text({{"type", "unlisted"}, {"count", found.unlisted_lines}}) << "\n";
  }
}

std::string format_date(std::int64_t us) { return viz::explain::format_time_us(us).substr(0, 10); }

// Returns a text such as "18 lines from 10:00:00 to 10:09:30".
std::string format_occurrences(const viz::diagnosis::Finding& finding, bool with_date) {
  const auto format_time = [&](std::int64_t us) {
    return (with_date ? format_date(us) + " " : "") +
           viz::explain::format_time_us(us).substr(11, 8);
  };
  std::string text = fmt::format("{} {}", finding.count, finding.count == 1 ? "line" : "lines");
  if (finding.first_us != 0) {
    const std::string first = format_time(finding.first_us);
    const std::string last = format_time(finding.last_us);
    text += first == last ? " at " + first : fmt::format(" from {} to {}", first, last);
  }
  return text;
}

void print_finding(const viz::diagnosis::Finding& finding, bool with_date, std::ostream& out) {
  const auto print_row = [&](std::string_view label, const std::string& text) {
    out << fmt::format("{:<9}{}\n", label, escape_controls(text));
  };
  print_row(name_of(finding.severity),
            fmt::format("{}: {}", name_of(finding.cause), finding.explanation));
  print_row("  Effect", finding.consequence);
  print_row("  Next", finding.advice);
  print_row("  Seen",
            fmt::format("{}; see {}:", format_occurrences(finding, with_date), finding.evidence));
  print_row("", finding.sample);
  out << "\n";
}

void print_other_warnings(const viz::explain::LogFindings& found, std::ostream& out) {
  if (!found.other_warnings.empty()) {
    out << "\nOther warnings and errors, which do not establish a cause:\n";
  }
  for (const viz::explain::Burst& warning : found.other_warnings) {
    out << escape_controls(fmt::format("{:>6} x {}{}{} ({})",
                                       warning.count,
                                       warning.writer,
                                       warning.writer.empty() ? "" : ": ",
                                       warning.message,
                                       warning.evidence))
        << "\n";
  }
  if (found.unlisted_lines > 0) {
    out << fmt::format(
        "{:>6} x other messages; pass fewer files or a shorter time range to see them\n",
        found.unlisted_lines);
  }
}

// Returns the incidents to list, oldest first. If there are many, prints their numbers by kind and
// cause, and returns only the first and the last of each.
std::vector<const viz::timeline::Incident*> summarize_incidents(
    const viz::timeline::Timeline& timeline, std::ostream& out) {
  constexpr std::size_t listed_max = 30;
  using Incidents = std::vector<const viz::timeline::Incident*>;
  Incidents listed;
  std::map<std::string, std::map<std::string_view, Incidents>> kinds;
  for (auto incident = timeline.incidents.rbegin(); incident != timeline.incidents.rend();
       ++incident) {
    listed.push_back(&*incident);
    kinds[incident->kind][incident->cause ? name_of(*incident->cause) : "no diagnosis"].push_back(
        &*incident);
  }
  if (listed.size() <= listed_max) {
    return listed;
  }
  out << listed.size() + timeline.omitted << " incidents, by kind and cause:\n";
  std::map<std::string, std::uint64_t> omitted = timeline.omitted_by_kind;
  for (const auto& [kind, count] : omitted) {
    kinds.try_emplace(kind);
  }
  std::set<const viz::timeline::Incident*> examples;
  for (const auto& [kind, causes] : kinds) {
    std::uint64_t total = omitted[kind];
    std::string counts;
    std::set<std::string> members;
    for (const auto& [cause, incidents] : causes) {
      total += incidents.size();
      counts += fmt::format(", {} ({})", cause, incidents.size());
      examples.insert({incidents.front(), incidents.back()});
      for (const viz::timeline::Incident* incident : incidents) {
        members.insert(incident->members.begin(), incident->members.end());
      }
    }
    counts += omitted[kind] == 0 ? "" : fmt::format(", not examined ({})", omitted[kind]);
    const std::string names = viz::timeline::format_list({members.begin(), members.end()});
    out << fmt::format("{:>6} x {}{}{}:{}\n",
                       total,
                       kind,
                       names.empty() ? "" : " of ",
                       escape_controls(names),
                       counts.substr(1));
  }
  out << "\nThe first and the last of each follow. Use -o json or a shorter time range for more.\n";
  std::erase_if(listed, [&](const auto* incident) { return !examples.contains(incident); });
  return listed;
}

// Prints the report as text: the findings, the incidents from oldest to newest, and other warnings.
void print_text(const viz::timeline::Timeline& timeline,
                const viz::explain::LogAnalyzer& analyzer,
                std::ostream& out) {
  out << viz::explain::format_summary(analyzer) << "\n";
  const viz::explain::ParseStats& stats = analyzer.stats();
  const bool spans_days = format_date(stats.first_us) != format_date(stats.last_us);
  const viz::explain::LogFindings& found = analyzer.findings();
  for (const viz::diagnosis::Finding& finding : found.findings) {
    print_finding(finding, spans_days, out);
  }
  std::string date;
  bool has_incidents = false;
  for (const viz::timeline::Incident* incident : summarize_incidents(timeline, out)) {
    has_incidents = has_incidents || !is_bootstrap(*incident);
    if (spans_days && date != format_date(incident->from.from_us)) {
      out << (date.empty() ? "" : "\n");
      date = format_date(incident->from.from_us);
      out << date << "\n";
    }
    out << viz::timeline::to_text(*incident);
  }
  if (!has_incidents && found.findings.empty() && found.other_warnings.empty()) {
    out << fmt::format(
        "No incidents. Examined {} of {} lines for elections, exits, membership changes, warnings "
        "and errors.\n",
        stats.lines - stats.unparsed,
        stats.lines);
  }
  print_other_warnings(found, out);
  constexpr std::size_t width = 100;
  const std::string checks = viz::explain::format_checks(analyzer);
  out << (checks.empty() ? "" : "\n" + cli::wrap_text(checks, 0, width));
}

int explain_logs(const std::vector<std::string>& files, bool json, std::ostream& out) {
  if (files.empty()) {
    throw cli::UsageError(
        "explain requires log files, for example: graftd vizor explain node0.log node1.log "
        "node2.log");
  }
  viz::explain::LogAnalyzer analyzer({.now_us = now_us()});
  const std::size_t failed_files = feed_files(files, analyzer);
  analyzer.finish();
  const viz::timeline::Timeline timeline = viz::explain::build_timeline(analyzer);
  if (timeline.omitted > 0) {
    std::cerr << "graftd vizor explain: examined the newest " << timeline.incidents.size()
              << " incidents; the logs have " << timeline.omitted
              << " older ones; pass a shorter time range to see them\n";
  }
  if (json) {
    print_json(timeline, analyzer.findings(), out);
  } else {
    print_text(timeline, analyzer, out);
  }
  return failed_files == 0 ? 0 : 1;
}

}  // namespace

void add_explain_command(cli::Command& vizor) {
  cli::Command& command = vizor.add_command(
      {.name = "explain",
       .operands = "FILE...",
       .summary = "diagnose problems from the logs of etcd, Consul, Nomad, Vault or graftd",
       .description =
           "Each FILE is the unmodified log of one or more members: plain text, gzip, or the "
           "output of kubectl, docker, journalctl or a log collector. Use - for standard input. "
           "Pass the logs of all members if you can.\n"
           "Causes that are not proven are marked as likely. No data is sent anywhere.",
       .standalone = true,
       .examples = explain_examples});
  bool& json = command.make_state<bool>();
  const auto is_json = [](const std::string& flag, const std::string& format) {
    if (format != "text" && format != "json") {
      throw cli::UsageError(fmt::format("{}: \"{}\" is neither text nor json", flag, format));
    }
    return format == "json";
  };
  command.option("o", json, "output format; json prints one line per finding or incident", is_json)
      .placeholder("text|json");
  command.set_action([&json](const cli::Invocation& invocation) {
    return explain_logs(invocation.operands, json, invocation.streams.out);
  });
}

}  // namespace graftd::vizor
