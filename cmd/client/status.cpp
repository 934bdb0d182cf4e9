#include "cmd/cli/escaping_buffer.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/incident.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/diagnosis/finding.hpp"
#include "net/diagnosis/member_report.hpp"
#include "net/diagnosis/rules.hpp"
#include "net/http/served_by_header.hpp"
#include "net/json_text.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <utility>

// The subcommand status.

namespace graftd::client {
namespace {

constexpr const char* catching_up = "catching up";

// The /v1/status response of one endpoint, or the reason why there is none.
struct EndpointStatus {
  HostPort address;
  std::string endpoint;  // The name shown: "host:port", or the member ID if the address is unknown.
  boost::json::value status;
  std::string error;  // Empty if the node returned its status.
  std::optional<IncidentSummary> incident;
  // The findings that name this member or none of the members that responded, worst first.
  std::vector<diagnosis::Finding> findings{};
  std::string listed_id{};   // For a node that did not respond, its ID in the member list, if any.
  bool is_left_out = false;  // The node was not asked, because it may not receive the credentials.
};

EndpointStatus parse_status(const HostPort& endpoint, const cli::HttpResult& result) {
  EndpointStatus node{.address = endpoint, .endpoint = to_string(endpoint)};
  if (!result.has_value() || !http::is_from_node(*result) || !is_success(*result)) {
    node.error = cli::describe_failure(endpoint, result);
    node.is_left_out = result.has_error() && result.error().is_withheld;
    return node;
  }
  boost::system::error_code ec;
  node.status = boost::json::parse(result->body, ec);
  if (ec || !node.status.is_object()) {
    node.error = node.endpoint + ": the response is not JSON";
  }
  return node;
}

void fetch_statuses(Context& context,
                    const std::vector<HostPort>& endpoints,
                    std::vector<EndpointStatus>& nodes) {
  const Duration timeout =
      context.options.has_explicit_timeout ? context.options.timeout : std::chrono::seconds(1);
  const std::vector<cli::HttpResult> results =
      context.cluster.get_from_each(endpoints, "/v1/status", timeout);
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    nodes.push_back(parse_status(endpoints[i], results[i]));
  }
}

bool names_member(const diagnosis::Finding& finding, const EndpointStatus& node) {
  return std::ranges::count(finding.members, cli::field_text(node.status, "id")) > 0;
}

// A member with an expired certificate cannot return its report, so the handshake is the evidence.
void add_expired_certificates(std::vector<EndpointStatus>& nodes,
                              std::vector<diagnosis::Finding>& findings) {
  for (EndpointStatus& node : nodes) {
    if (node.error.find("its certificate has expired") == std::string::npos) {
      continue;
    }
    const std::string& name = node.listed_id.empty() ? node.endpoint : node.listed_id;
    node.findings.push_back(
        {.cause = diagnosis::CauseCode::peer_certificate,
         .severity = diagnosis::Severity::critical,
         .members = {name},
         .ongoing = true,
         .count = 1,
         .explanation = fmt::format("The certificate of {}, or that of its CA, has expired.", name),
         .consequence = "All new TLS connections with peers and clients fail.",
         .advice = "Issue a new certificate with `graftd cert renew`. The member reloads it "
                   "without a restart.",
         .sample = node.error});
    findings.push_back(node.findings.back());
  }
  diagnosis::sort_worst_first(findings);
}

// Returns the findings for the health reports of `nodes`, and assigns them to the nodes.
std::vector<diagnosis::Finding> diagnose_members(std::vector<EndpointStatus>& nodes) {
  std::vector<diagnosis::MemberReport> reports;
  for (const EndpointStatus& node : nodes) {
    const auto* health =
        node.error.empty() ? node.status.as_object().if_contains("health") : nullptr;
    const auto report = health != nullptr && health->is_object()
                            ? diagnosis::parse_report(health->get_object())
                            : std::nullopt;
    if (report && std::ranges::count(reports, report->id, &diagnosis::MemberReport::id) == 0) {
      reports.push_back(*report);
    }
  }
  std::vector<diagnosis::Finding> findings = diagnosis::diagnose(reports);
  for (const diagnosis::Finding& finding : findings) {
    const auto is_named = [&](const EndpointStatus& node) { return names_member(finding, node); };
    const bool names_none = std::ranges::none_of(nodes, is_named);
    for (EndpointStatus& node : nodes) {
      if (node.error.empty() && (names_none || is_named(node))) {
        node.findings.push_back(finding);
      }
    }
  }
  add_expired_certificates(nodes, findings);
  return findings;
}

std::string format_findings(const std::vector<diagnosis::Finding>& findings) {
  std::string text;
  for (const diagnosis::Finding& finding : findings) {
    text += fmt::format("\n{} [{}]: {}\n  {}\n  {}\n",
                        diagnosis::name_of(finding.severity),
                        diagnosis::name_of(finding.cause),
                        finding.explanation,
                        finding.consequence,
                        finding.advice);
  }
  return text;
}

// Returns the node's most important problem, or an empty string if the node is healthy.
std::string describe_problem(const EndpointStatus& node) {
  if (!node.error.empty()) {
    return node.is_left_out        ? "left out"
           : node.findings.empty() ? "no response"
                                   : "certificate expired";
  }
  if (cli::field_text(node.status, "member") == "no") {
    return "not in the cluster";
  }
  if (cli::field_text(node.status, "leader") == "-") {
    return cli::field_text(node.status, "recovering") == "yes" ? "no leader; recovering"
                                                               : "no leader";
  }
  if (const std::string space = cli::field_text(node.status, "disk_space");
      space == "low" || space == "none") {
    return "disk full: writes rejected";
  }
  if (cli::field_text(node.status, "alarm") == "CORRUPT") {
    return "CORRUPT alarm: writes rejected";
  }
  if (cli::field_text(node.status, "alarm") == "NOSPACE") {
    return "NOSPACE alarm: new data rejected";
  }
  return cli::field_text(node.status, "caught_up") == "no" ? catching_up : "";
}

// Returns the PROBLEM column: the node's problem, or else the cause of its worst ongoing finding.
std::string format_problem(const EndpointStatus& node) {
  std::string problem = describe_problem(node);
  const auto worst = std::ranges::find_if(node.findings, [&](const diagnosis::Finding& finding) {
    return finding.ongoing && finding.severity != diagnosis::Severity::info &&
           finding.cause != diagnosis::CauseCode::failing_client && names_member(finding, node);
  });
  if (worst != node.findings.end() && (problem.empty() || problem == catching_up)) {
    problem = diagnosis::name_of(worst->cause);
  }
  return problem;
}

// Catching up does not count as a problem, because it resolves itself. Neither does a warning.
bool has_problem(const EndpointStatus& node) {
  const std::string problem = describe_problem(node);
  return (!problem.empty() && problem != catching_up) ||
         std::ranges::count(
             node.findings, diagnosis::Severity::critical, &diagnosis::Finding::severity) > 0;
}

// Returns the usage and the quota, such as "12.5/4096MiB", or "-" if the node reports no quota.
std::string format_quota(const EndpointStatus& node) {
  const auto mebibytes = [&](const char* name) {
    const boost::json::value* bytes =
        node.status.is_object() ? node.status.as_object().if_contains(name) : nullptr;
    return bytes != nullptr && bytes->is_int64()
               ? static_cast<double>(bytes->as_int64()) / (1 << 20)
               : 0;
  };
  const double quota = mebibytes("quota_bytes");
  if (quota <= 0) {
    return "-";
  }
  const int decimals = quota == std::floor(quota) ? 0 : 1;
  return fmt::format("{:.1f}/{:.{}f}MiB", mebibytes("used_bytes"), quota, decimals);
}

std::string format_status_table(const cli::Streams& streams,
                                const std::vector<EndpointStatus>& nodes) {
  std::vector<cli::Row> rows = {{"ENDPOINT",
                                 "ID",
                                 "ROLE",
                                 "TERM",
                                 "LEADER",
                                 "COMMIT",
                                 "APPLIED",
                                 "LAST",
                                 "KEYS",
                                 "USED/QUOTA",
                                 "PROBLEM"}};
  std::vector<std::optional<cli::Color>> colors = {cli::Color::gray};
  for (const EndpointStatus& node : nodes) {
    cli::Row row = {node.endpoint};
    for (const char* name :
         {"id", "role", "term", "leader", "commit_index", "applied_index", "last_index", "keys"}) {
      row.push_back(cli::field_text(node.status, name));
    }
    if (!node.listed_id.empty()) {
      row[1] = node.listed_id;
    }
    row.push_back(format_quota(node));
    row.push_back(format_problem(node));
    colors.push_back(!node.error.empty()   ? std::optional(cli::Color::red)
                     : !row.back().empty() ? std::optional(cli::Color::yellow)
                     : row[2] == "leader"  ? std::optional(cli::Color::green)
                                           : std::nullopt);
    rows.push_back(std::move(row));
  }
  return cli::format_table(streams, rows, colors);
}

std::string format_status_json(const std::vector<EndpointStatus>& nodes) {
  boost::json::array entries;
  for (const EndpointStatus& node : nodes) {
    boost::json::object entry{{"endpoint", node.endpoint}};
    if (node.error.empty()) {
      entry["status"] = node.status;
    } else {
      entry["error"] = node.error;
    }
    boost::json::array findings;
    for (const diagnosis::Finding& finding : node.findings) {
      findings.push_back(diagnosis::to_json_object(finding));
    }
    entry["findings"] = std::move(findings);
    if (node.incident) {
      entry["incident"] = {{"from", node.incident->at_us}, {"text", node.incident->text}};
    }
    entries.push_back(std::move(entry));
  }
  return net::to_json_text(entries) + "\n";
}

// Returns a warning if the endpoints belong to different clusters, otherwise an empty string.
std::string cluster_mismatch_warning(const std::vector<EndpointStatus>& nodes) {
  std::map<std::string, std::string> clusters;  // Maps each cluster ID to its endpoints.
  for (const EndpointStatus& node : nodes) {
    if (const std::string cluster = cli::field_text(node.status, "cluster"); cluster != "-") {
      std::string& endpoints = clusters[cluster];
      endpoints += (endpoints.empty() ? "" : ", ") + node.endpoint;
    }
  }
  std::string message;
  for (const auto& [cluster, endpoints] : clusters) {
    message += fmt::format("\n  cluster {}: {}", cluster, endpoints);
  }
  return clusters.size() < 2 ? ""
                             : "these endpoints belong to different clusters, which do not share "
                               "their keys; list only one cluster in -endpoints:" +
                                   message;
}

// Formats the latest incidents, which follow the table. Duplicates are dropped, because usually all
// nodes share one vizor.
std::string format_incidents(const std::vector<EndpointStatus>& nodes) {
  const std::int64_t now_us = std::chrono::duration_cast<std::chrono::microseconds>(
                                  std::chrono::system_clock::now().time_since_epoch())
                                  .count();
  std::set<std::string> lines;
  for (const EndpointStatus& node : nodes) {
    if (node.incident) {
      lines.insert(to_text(*node.incident, now_us));
    }
  }
  std::string text;
  for (const std::string& line : lines) {
    text += fmt::format("\n{}\n", line);
  }
  return text;
}

boost::json::array fetch_members_from(Context& context,
                                      const EndpointStatus& node,
                                      const char* path) {
  const cli::HttpResult result = context.cluster.get_from(node.address, path);
  return result.has_value() && is_success(*result) ? parse_members(*result) : boost::json::array();
}

// Returns the leader's member list, or an empty array if there is no leader. Only the leader knows
// which members are reachable.
boost::json::array fetch_leader_members(Context& context,
                                        const std::vector<EndpointStatus>& nodes) {
  for (const EndpointStatus& node : nodes) {
    boost::json::array members = cli::field_text(node.status, "leader") == "-"
                                     ? boost::json::array()
                                     : fetch_members_from(context, node, "/v1/members?timeout=1s");
    if (!members.empty()) {
      return members;
    }
  }
  return {};
}

// Returns the member list from the local state of the first node that provides one. Works without a
// leader.
boost::json::array fetch_local_members(Context& context, const std::vector<EndpointStatus>& nodes) {
  for (const EndpointStatus& node : nodes) {
    boost::json::array members = node.error.empty()
                                     ? fetch_members_from(context, node, "/v1/members?level=local")
                                     : boost::json::array();
    if (!members.empty()) {
      return members;
    }
  }
  return {};
}

// Looks up the IDs of the nodes that did not respond. `members` is the leader's list, or empty.
void identify_failed_nodes(Context& context,
                           const boost::json::array& members,
                           std::vector<EndpointStatus>& nodes) {
  if (std::ranges::all_of(nodes, [](const EndpointStatus& node) { return node.error.empty(); })) {
    return;
  }
  for (const boost::json::value& member :
       members.empty() ? fetch_local_members(context, nodes) : members) {
    for (EndpointStatus& node : nodes) {
      if (!node.error.empty() && node.endpoint == cli::field_text(member, "http_address")) {
        node.listed_id = cli::field_text(member, "id");
      }
    }
  }
}

bool was_queried(const std::vector<EndpointStatus>& nodes, const boost::json::value& member) {
  const std::string id = cli::field_text(member, "id");
  const std::string address = cli::field_text(member, "http_address");
  return std::ranges::any_of(nodes, [&](const EndpointStatus& node) {
    return node.endpoint == address || cli::field_text(node.status, "id") == id;
  });
}

// Implements -cluster: appends the status of each member that is not in `nodes` yet.
void fetch_other_statuses(Context& context,
                          const boost::json::array& members,
                          std::vector<EndpointStatus>& nodes) {
  if (members.empty()) {
    context.streams.err << "graftd client: no endpoint returned the member list\n";
  }
  std::vector<HostPort> others;
  std::vector<EndpointStatus> without_address;
  for (const boost::json::value& member : members) {
    if (was_queried(nodes, member)) {
      continue;
    }
    const std::string id = cli::field_text(member, "id");
    const auto address = parse_endpoint(cli::field_text(member, "http_address"));
    if (const auto* endpoint = std::get_if<HostPort>(&address)) {
      others.push_back(*endpoint);
    } else {
      without_address.push_back(
          {.endpoint = id, .error = id + ": its HTTP address is not known yet"});
    }
  }
  fetch_statuses(context, others, nodes);
  nodes.insert(nodes.end(), without_address.begin(), without_address.end());
}

// Returns a warning that names the members that the leader cannot reach and that were not queried,
// or an empty string if there are none. `members` is the leader's list.
std::string unreachable_members_warning(const boost::json::array& members,
                                        const std::vector<EndpointStatus>& nodes) {
  std::string unreachable;
  for (const boost::json::value& member : members) {
    if (cli::field_text(member, "reachable") == "no" && !was_queried(nodes, member)) {
      unreachable += (unreachable.empty() ? "" : ", ") + cli::field_text(member, "id");
    }
  }
  return unreachable.empty()
             ? ""
             : fmt::format("the leader cannot reach {}; -cluster shows all members", unreachable);
}

}  // namespace

int run_status(Context& context) {
  expect_operands(context,
                  0,
                  "status takes no operands; -endpoints selects the nodes, -cluster queries all "
                  "members, and -w=5s repeats every 5 seconds");
  std::vector<EndpointStatus> nodes;
  fetch_statuses(context, context.cluster.endpoints(), nodes);
  const boost::json::array members = fetch_leader_members(context, nodes);
  if (context.options.all_members) {
    fetch_other_statuses(
        context, members.empty() ? fetch_local_members(context, nodes) : members, nodes);
  }
  identify_failed_nodes(context, members, nodes);
  const std::string mismatch = cluster_mismatch_warning(nodes);
  const auto findings =
      mismatch.empty() ? diagnose_members(nodes) : std::vector<diagnosis::Finding>();
  IncidentFetcher incidents;
  for (EndpointStatus& node : nodes) {
    node.incident = incidents.fetch_latest(node.address, node.status);
  }
  const auto failed_count = static_cast<std::size_t>(
      std::ranges::count_if(nodes, [](const EndpointStatus& node) { return !node.error.empty(); }));
  if (context.options.output == OutputFormat::json) {
    context.streams.out << format_status_json(nodes);
  } else if (failed_count < nodes.size() || !findings.empty()) {
    cli::write_verbatim(context.streams.out, format_status_table(context.streams, nodes));
    context.streams.out << format_findings(findings) << format_incidents(nodes);
  }
  for (const EndpointStatus& node : nodes) {
    if (!node.error.empty()) {
      context.streams.err << "graftd client: " << node.error << "\n";
    }
  }
  const std::string unreachable = unreachable_members_warning(members, nodes);
  for (const std::string& message : {mismatch, unreachable}) {
    if (!message.empty()) {
      context.streams.err << "graftd client: " << message << "\n";
    }
  }
  const bool is_healthy =
      mismatch.empty() && unreachable.empty() && std::ranges::none_of(nodes, has_problem);
  return failed_count == nodes.size() ? exit_unavailable : is_healthy ? 0 : exit_failure;
}

}  // namespace graftd::client
