#include "cmd/cli/output.hpp"
#include "cmd/client/incident.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "net/http/served_by_header.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace graftd {
namespace {

constexpr const char* catching_up = "catching up";

// What one endpoint said of itself, or why it said nothing.
struct EndpointStatus {
  HostPort at;
  std::string endpoint;
  boost::json::value status;
  std::string silence;  // empty when it answered
  std::optional<IncidentLine> incident;
};

EndpointStatus status_in(const HostPort& endpoint, const HttpResult& result) {
  EndpointStatus asked{.at = endpoint, .endpoint = to_string(endpoint)};
  if (!result.has_value() || !is_of_node(*result) || !is_success(*result)) {
    asked.silence = saying_of(endpoint, result);
    return asked;
  }
  boost::system::error_code failure;
  asked.status = boost::json::parse(result->body, failure);
  if (failure || !asked.status.is_object()) {
    asked.silence = asked.endpoint + ": the response is not JSON";
  }
  return asked;
}

void ask_statuses(ClientRun& run,
                  const std::vector<HostPort>& endpoints,
                  std::vector<EndpointStatus>& all) {
  const std::vector<HttpResult> results =
      run.caller.ask_each(endpoints, "/v1/status", run.options.glance);
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    all.push_back(status_in(endpoints[i], results[i]));
  }
}

// What a person would want to know first; empty when all is well.
std::string trouble_of(const EndpointStatus& asked) {
  if (!asked.silence.empty()) {
    return "no response";
  }
  if (cell(asked.status, "member") == "no") {
    return "not in the cluster";
  }
  if (cell(asked.status, "leader") == "-") {
    return "no leader";
  }
  if (const std::string space = cell(asked.status, "disk_space");
      space == "low" || space == "none") {
    return "disk full: writes rejected";
  }
  return cell(asked.status, "caught_up") == "no" ? catching_up : "";
}

// Who catches up needs only time.
bool is_in_trouble(const EndpointStatus& asked) {
  const std::string trouble = trouble_of(asked);
  return !trouble.empty() && trouble != catching_up;
}

std::string status_table(const Streams& streams, const std::vector<EndpointStatus>& all) {
  std::vector<Row> rows = {
      {"ENDPOINT", "ID", "ROLE", "TERM", "LEADER", "COMMIT", "APPLIED", "LAST", "KEYS", "PROBLEM"}};
  std::vector<std::optional<Colour>> colours = {Colour::grey};
  for (const EndpointStatus& asked : all) {
    Row row = {asked.endpoint};
    for (const char* name :
         {"id", "role", "term", "leader", "commit_index", "applied_index", "last_index", "keys"}) {
      row.push_back(cell(asked.status, name));
    }
    row.push_back(trouble_of(asked));
    colours.push_back(!asked.silence.empty() ? std::optional(Colour::red)
                      : !row.back().empty()  ? std::optional(Colour::yellow)
                      : row[2] == "leader"   ? std::optional(Colour::green)
                                             : std::nullopt);
    rows.push_back(std::move(row));
  }
  return table(streams, rows, colours);
}

std::string status_json(const std::vector<EndpointStatus>& all) {
  std::string json;
  for (const EndpointStatus& asked : all) {
    json += std::string(json.empty() ? "" : ",") + "{\"endpoint\":\"" + asked.endpoint + "\",";
    json +=
        asked.silence.empty() ? "\"status\":" + boost::json::serialize(asked.status) : "\"error\":";
    if (!asked.silence.empty()) {
      append_json_string(json, asked.silence);
    }
    if (asked.incident) {
      json += ",\"incident\":{\"from\":" + std::to_string(asked.incident->at_us) + ",\"text\":";
      append_json_string(json, asked.incident->text);
      json += "}";
    }
    json += "}";
  }
  return "[" + json + "]\n";
}

// A sentence when the endpoints are not of one cluster: what is written to one is not in the other.
std::string foreigners(const std::vector<EndpointStatus>& all) {
  std::map<std::string, std::string> clusters;  // with their endpoints
  for (const EndpointStatus& asked : all) {
    if (const std::string cluster = cell(asked.status, "cluster"); cluster != "-") {
      std::string& endpoints = clusters[cluster];
      endpoints += (endpoints.empty() ? "" : ", ") + asked.endpoint;
    }
  }
  std::string sentence;
  for (const auto& [cluster, endpoints] : clusters) {
    sentence += "\n  cluster " + cluster + ": " + endpoints;
  }
  return clusters.size() < 2 ? ""
                             : "these endpoints belong to different clusters, which do not share "
                               "their keys; list only one cluster in -endpoints:" +
                                   sentence;
}

// What happened last, below the table. Nearly always all nodes have one vizor, and it one answer.
std::string incidents_text(const std::vector<EndpointStatus>& all) {
  const std::int64_t now_us = std::chrono::duration_cast<std::chrono::microseconds>(
                                  std::chrono::system_clock::now().time_since_epoch())
                                  .count();
  std::set<std::string> lines;
  for (const EndpointStatus& asked : all) {
    if (asked.incident) {
      lines.insert(to_text(*asked.incident, now_us));
    }
  }
  std::string text;
  for (const std::string& line : lines) {
    text += "\n" + line + "\n";
  }
  return text;
}

boost::json::array ask_members(ClientRun& run, const EndpointStatus& asked, const char* path) {
  const HttpResult result = run.caller.ask_one(asked.at, path);
  return result.has_value() && is_success(*result) ? members_in(*result) : boost::json::array();
}

// Only a leader hears all others. Empty without one.
boost::json::array members_of_leader(ClientRun& run, const std::vector<EndpointStatus>& all) {
  for (const EndpointStatus& asked : all) {
    boost::json::array members = cell(asked.status, "leader") == "-"
                                     ? boost::json::array()
                                     : ask_members(run, asked, "/v1/members?timeout=1s");
    if (!members.empty()) {
      return members;
    }
  }
  return {};
}

// As the first that answers knows them, with or without a leader.
boost::json::array members_known(ClientRun& run, const std::vector<EndpointStatus>& all) {
  for (const EndpointStatus& asked : all) {
    boost::json::array members = asked.silence.empty()
                                     ? ask_members(run, asked, "/v1/members?level=local")
                                     : boost::json::array();
    if (!members.empty()) {
      return members;
    }
  }
  return {};
}

bool was_asked(const std::vector<EndpointStatus>& all, const boost::json::value& member) {
  const std::string id = cell(member, "id");
  const std::string address = cell(member, "http_address");
  return std::ranges::any_of(all, [&](const EndpointStatus& one) {
    return one.endpoint == address || cell(one.status, "id") == id;
  });
}

void ask_other_members(ClientRun& run,
                       const boost::json::array& members,
                       std::vector<EndpointStatus>& all) {
  if (members.empty()) {
    run.streams.err << "graftd client: no endpoint returned the member list\n";
  }
  std::vector<HostPort> others;
  std::vector<EndpointStatus> unknown;
  for (const boost::json::value& member : members) {
    if (was_asked(all, member)) {
      continue;
    }
    const std::string id = cell(member, "id");
    const auto address = read_endpoint(cell(member, "http_address"));
    if (const auto* endpoint = std::get_if<HostPort>(&address)) {
      others.push_back(*endpoint);
    } else {
      unknown.push_back({.endpoint = id, .silence = id + ": its HTTP address is not known yet"});
    }
  }
  ask_statuses(run, others, all);
  all.insert(all.end(), unknown.begin(), unknown.end());
}

// Whom nobody asked here may be gone all the same. `members` are the leader's.
std::string missing_members(const boost::json::array& members,
                            const std::vector<EndpointStatus>& all) {
  std::string missing;
  for (const boost::json::value& member : members) {
    if (cell(member, "reachable") == "no" && !was_asked(all, member)) {
      missing += (missing.empty() ? "" : ", ") + cell(member, "id");
    }
  }
  return missing.empty() ? ""
                         : "the leader cannot reach " + missing + "; -cluster shows all members";
}

}  // namespace

int show_status(ClientRun& run) {
  expect_operands(run,
                  0,
                  "status takes no operands; -endpoints selects the nodes, -cluster queries all "
                  "members, and -w=5s repeats every 5 seconds");
  std::vector<EndpointStatus> all;
  ask_statuses(run, run.caller.endpoints(), all);
  const boost::json::array members = members_of_leader(run, all);
  if (run.options.cluster) {
    ask_other_members(run, members.empty() ? members_known(run, all) : members, all);
  }
  NewestIncidents incidents;
  for (EndpointStatus& asked : all) {
    asked.incident = incidents.ask(asked.at, asked.status);
  }
  const auto silent = static_cast<std::size_t>(std::ranges::count_if(
      all, [](const EndpointStatus& asked) { return !asked.silence.empty(); }));
  if (run.options.output == Output::json) {
    run.streams.out << status_json(all);
  } else if (silent < all.size()) {
    run.streams.out << status_table(run.streams, all) << incidents_text(all);
  }
  for (const EndpointStatus& asked : all) {
    if (!asked.silence.empty()) {
      run.streams.err << "graftd client: " << asked.silence << "\n";
    }
  }
  const std::string mixed = foreigners(all);
  const std::string missing = missing_members(members, all);
  for (const std::string& sentence : {mixed, missing}) {
    if (!sentence.empty()) {
      run.streams.err << "graftd client: " << sentence << "\n";
    }
  }
  const bool is_well = mixed.empty() && missing.empty() && std::ranges::none_of(all, is_in_trouble);
  return silent == all.size() ? client_exit_unreachable : is_well ? 0 : client_exit_negative;
}

}  // namespace graftd
