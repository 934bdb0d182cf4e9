#include "cmd/vizor/explain.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/help_text.hpp"
#include "core/json_writer.hpp"
#include "viz/explain/logs.hpp"
#include "viz/explain/summary.hpp"
#include "viz/timeline/timeline.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <stdexcept>

namespace graftd {
namespace {

using viz::story::Incident;
using viz::story::Story;

constexpr const char* explain_examples =
    "graftd vizor explain node0.log node1.log node2.log\n"
    "kubectl logs -l app=etcd --prefix --tail=-1 | graftd vizor explain -\n"
    "journalctl -u consul -o json | graftd vizor explain -o json -";

std::int64_t now_us() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

void read_all(std::istream& stream, const std::string& name, viz::foreign::Logs& logs) {
  std::vector<char> buffer(256 << 10);
  logs.open(name);
  do {
    stream.read(buffer.data(), static_cast<std::streamsize>(buffer.size()));
    logs.put({buffer.data(), static_cast<std::size_t>(stream.gcount())});
  } while (stream);
  if (stream.bad()) {
    throw std::runtime_error("cannot read " + name + " completely: " + std::strerror(errno));
  }
}

void read_file(const std::string& file, viz::foreign::Logs& logs) {
  if (file == "-") {
    return read_all(std::cin, "standard input", logs);
  }
  std::error_code ignored;
  if (std::filesystem::is_directory(file, ignored)) {
    throw std::runtime_error(file + " is a directory; pass the log files in it: graftd vizor " +
                             "explain " + file + (file.ends_with('/') ? "" : "/") + "*");
  }
  std::ifstream stream(file, std::ios::binary);
  if (!stream) {
    throw std::runtime_error("cannot read " + file + ": " + std::strerror(errno));
  }
  read_all(stream, file, logs);
}

// What cannot be read is said, and does not keep the others from being explained. Returns how many
// those are; throws when there is no other.
std::size_t read_files(const std::vector<std::string>& files, viz::foreign::Logs& logs) {
  std::size_t unread = 0;
  for (const std::string& file : files) {
    try {
      read_file(file, logs);
    } catch (const std::runtime_error& error) {
      if (++unread == files.size()) {
        throw;
      }
      std::cerr << "graftd vizor explain: " << error.what() << "\n";
    }
  }
  return unread;
}

// How a cluster begins is told, and is no incident.
bool is_beginning(const Incident& incident) {
  return incident.kind == "first-election" || incident.kind == "cluster-bootstrapped";
}

void append_names(std::string& line, const std::vector<std::string>& names) {
  line += ",\"members\":[";
  append_list(line, names, [&](const std::string& name) { append_json_string(line, name); });
  line += ']';
}

void append_text(std::string& line, std::string_view name, const std::string& text) {
  line += ",\"" + std::string(name) + "\":";
  if (text.empty()) {
    line += "null";
  } else {
    append_json_string(line, text);
  }
}

std::string json_of(const Incident& incident) {
  std::string line = "{\"start\":\"" + viz::foreign::time_text(incident.from.from_us) + "\"";
  append_text(line, "end", incident.to ? viz::foreign::time_text(incident.to->to_us) : "");
  append_text(line, "kind", incident.kind);
  append_text(line, "leader", incident.leader);
  line += ",\"term\":" + (incident.term == 0 ? "null" : std::to_string(incident.term));
  append_names(line, incident.members);
  line += ",\"no_writes_ms\":";
  line += incident.cost_known ? std::to_string(incident.no_writes_us.value_or(0) / 1000) : "null";
  const std::string cost = to_text(incident.cost);
  append_text(line, "text", to_text(incident.head) + (cost.empty() ? "" : " " + cost));
  append_text(line, "cause", to_text(incident.cause));
  return line + ",\"certainty\":\"" + (incident.likely ? "likely" : "fact") + "\"}";
}

void print_json(const Story& story, std::ostream& out) {
  for (auto incident = story.incidents.rbegin(); incident != story.incidents.rend(); ++incident) {
    if (!is_beginning(*incident)) {
      out << json_of(*incident) << "\n";
    }
  }
}

std::string date_of(std::int64_t us) { return viz::foreign::time_text(us).substr(0, 10); }

// The newest last, as logs are read.
void print_text(const Story& story, const viz::foreign::Logs& logs, std::ostream& out) {
  out << summary_of(logs) << "\n";
  const viz::foreign::Figures& figures = logs.figures();
  const bool has_dates = date_of(figures.first_us) != date_of(figures.last_us);
  std::string date;
  bool any = false;
  for (auto incident = story.incidents.rbegin(); incident != story.incidents.rend(); ++incident) {
    any = any || !is_beginning(*incident);
    if (has_dates && date != date_of(incident->from.from_us)) {
      out << (date.empty() ? "" : "\n");
      date = date_of(incident->from.from_us);
      out << date << "\n";
    }
    out << to_text(*incident);
  }
  if (!any) {
    out << "No incidents.\n";
  }
  constexpr std::size_t width = 100;
  const std::string checks = checks_of(logs);
  out << (checks.empty() ? "" : "\n" + wrapped(checks, 0, width));
}

int explain_logs(const std::vector<std::string>& files, bool json, std::ostream& out) {
  if (files.empty()) {
    throw BadUsage(
        "explain requires log files, for example: graftd vizor explain node0.log node1.log "
        "node2.log");
  }
  viz::foreign::Logs logs({.now_us = now_us()});
  const std::size_t unread = read_files(files, logs);
  logs.finish();
  const Story story = story_of(logs);
  if (story.left_out > 0) {
    std::cerr << "graftd vizor explain: showing the newest " << story.incidents.size()
              << " incidents; the logs have " << story.left_out
              << " older ones; pass a shorter time range to see them\n";
  }
  if (json) {
    print_json(story, out);
  } else {
    print_text(story, logs, out);
  }
  return unread == 0 ? 0 : 1;
}

}  // namespace

void add_explain_command(CliCommand& vizor) {
  CliCommand& command = vizor.add_command(
      {.name = "explain",
       .operands = "FILE...",
       .summary = "report incidents from the logs of etcd, Consul, Nomad, Vault or graftd",
       .text =
           "Each FILE is the unmodified log of one or more members: plain text, gzip, or the "
           "output of kubectl, docker, journalctl or a log collector. Use - for standard input. "
           "Pass the logs of all members if you can.\n"
           "Causes that are not proven are marked as likely. No data is sent anywhere.",
       .standalone = true,
       .examples = explain_examples});
  bool& json = command.make_state<bool>();
  const auto is_json = [](const std::string& flag, const std::string& format) {
    if (format != "text" && format != "json") {
      throw BadUsage(flag + ": \"" + format + "\" is neither text nor json");
    }
    return format == "json";
  };
  command.option("o", json, "output format; json prints one line per incident", is_json)
      ->type_name("text|json");
  command.set_action([&json](const Invocation& call) {
    return explain_logs(call.operands, json, call.streams.out);
  });
}

}  // namespace graftd
