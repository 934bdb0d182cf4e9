#include "cmd/cli/terminal/escaping_buffer.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/incident.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/encoding/json_text.hpp"
#include "net/health/member_report.hpp"
#include "net/http/served_by_header.hpp"
#include "net/loop/clock.hpp"
#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/diagnosis/verdict.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <iostream>
#include <optional>
#include <set>
#include <utility>

// The subcommand status.

namespace graftd::client {
namespace {

// The /v1/status response of one endpoint, or the reason why there is none.
struct EndpointStatus {
  HostPort address;
  std::string endpoint;  // The name shown: "host:port", or the member ID if the address is unknown.
  boost::json::value status;
  std::optional<std::string> error;  // Why the node did not return its status.
  std::optional<IncidentSummary> incident;
  // The findings that name this member or none of the members that responded, worst first.
  std::vector<viz::diagnosis::Finding> findings{};
  std::optional<health::MemberReport> report{};
  std::string id{};           // From the status or the member list; empty if unknown.
  bool is_left_out = false;   // The node was not asked, because it may not receive the credentials.
  unsigned error_status = 0;  // The HTTP status, if `error` comes from a graftd node.
  bool has_expired_certificate = false;

  bool has_answered() const { return !error || report; }
};

EndpointStatus parse_status(const HostPort& endpoint, const cli::HttpResult& result) {
  EndpointStatus node{.address = endpoint, .endpoint = to_string(endpoint)};
  if (!result.has_value() || !http::is_from_node(*result) || !is_success(*result)) {
    node.error = cli::describe_failure(endpoint, result);
    if (!result) {
      node.is_left_out = result.error().is_withheld;
      node.has_expired_certificate =
          result.error().certificate_problem == tls::CertificateProblem::remote_expired;
    } else if (http::is_from_node(*result)) {
      node.error_status = result->status;
    }
    return node;
  }
  boost::system::error_code ec;
  node.status = boost::json::parse(result->body, ec);
  if (ec || !node.status.is_object()) {
    node.error = node.endpoint + ": the response is not JSON";
    return node;
  }
  node.id = cli::field_text(node.status, "id");
  node.report = health::report_in_status(node.status.get_object());
  return node;
}

Duration status_timeout(const Context& context) {
  return context.options.has_explicit_timeout ? context.options.timeout : std::chrono::seconds(1);
}

void fetch_statuses(Context& context,
                    const std::vector<HostPort>& endpoints,
                    std::vector<EndpointStatus>& nodes) {
  const std::vector<cli::HttpResult> results =
      context.cluster.get_from_each(endpoints, "/v1/status", status_timeout(context));
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    nodes.push_back(parse_status(endpoints[i], results[i]));
  }
}

bool names_member(const viz::diagnosis::Finding& finding, const EndpointStatus& node) {
  return std::ranges::contains(finding.members, node.report ? node.report->id : node.id);
}

// A member with an expired certificate cannot return its report, so the handshake is the evidence.
void add_expired_certificates(std::vector<EndpointStatus>& nodes,
                              viz::diagnosis::Verdict& verdict) {
  for (EndpointStatus& node : nodes) {
    if (!node.has_expired_certificate) {
      continue;
    }
    const std::string& name = node.id.empty() ? node.endpoint : node.id;
    node.findings.push_back(
        {.cause = viz::diagnosis::CauseCode::peer_certificate,
         .severity = viz::diagnosis::Severity::critical,
         .members = {name},
         .ongoing = true,
         .count = 1,
         .explanation = fmt::format("The certificate of {}, or that of its CA, has expired.", name),
         .consequence = "All new TLS connections with peers and clients fail.",
         .advice = "Issue a new certificate with `graftd cert renew`. The member reloads it "
                   "without a restart.",
         .sample = *node.error});
    verdict.findings.push_back(node.findings.back());
    verdict.needs_action = true;
  }
  viz::diagnosis::sort_worst_first(verdict.findings);
}

std::int64_t wall_time_us() { return net::timestamps_now().wall.time_since_epoch().count(); }

// Gets a public report from a node that has no status yet, or at which --user could not log in.
void fetch_public_report(Context& context, EndpointStatus& node) {
  const bool lacks_login = node.error_status == 401 && !context.options.credentials.user.empty();
  if (node.error_status != 503 && !lacks_login) {
    return;
  }
  const cli::HttpResult result =
      context.cluster
          .get_from_each({node.address}, health::public_health_target, status_timeout(context))
          .front();
  if (result.has_value()) {
    node.report = health::report_in_health(
        result->body, node.id.empty() ? node.endpoint : node.id, wall_time_us());
  }
  if (lacks_login) {
    node.error = node.endpoint + ": the full status needs a login";
  }
}

// All reports are current, because the members have just returned them.
viz::diagnosis::Verdict judge_members(const std::vector<EndpointStatus>& nodes) {
  const std::int64_t now_us = wall_time_us();
  std::set<std::pair<std::string, std::string>> seen;
  std::vector<health::MemberReport> reports;
  for (const EndpointStatus& node : nodes) {
    if (node.report && seen.emplace(node.report->cluster, node.report->id).second) {
      reports.emplace_back(*node.report).observed_us = now_us;
    }
  }
  return viz::diagnosis::judge(reports, now_us);
}

void assign_findings(std::vector<EndpointStatus>& nodes,
                     const std::vector<viz::diagnosis::Finding>& findings) {
  for (const viz::diagnosis::Finding& finding : findings) {
    const auto is_named = [&](const EndpointStatus& node) {
      return node.has_answered() && names_member(finding, node);
    };
    const bool names_none = std::ranges::none_of(nodes, is_named);
    for (EndpointStatus& node : nodes) {
      if (node.has_answered() && (names_none || is_named(node))) {
        node.findings.push_back(finding);
      }
    }
  }
}

std::string format_headline(const viz::diagnosis::Verdict& verdict) {
  return fmt::format("{}{}{}",
                     fmt::join(verdict.headline, " "),
                     verdict.details.empty() ? "" : " ",
                     verdict.details);
}

std::string format_findings(const std::vector<viz::diagnosis::Finding>& findings) {
  std::string text;
  for (const viz::diagnosis::Finding& finding : findings) {
    text += fmt::format("\n{} [{}]: {}\n  {}\n  {}\n",
                        viz::diagnosis::name_of(finding.severity),
                        viz::diagnosis::name_of(finding.cause),
                        finding.explanation,
                        finding.consequence,
                        finding.advice);
  }
  return text;
}

// Returns the PROBLEM column: the node's standing, or else the cause of its worst ongoing finding.
std::string_view format_problem(const EndpointStatus& node,
                                const viz::diagnosis::Verdict& verdict) {
  using viz::diagnosis::Standing;
  Standing standing = node.error ? Standing::unreported : Standing::serving;
  if (verdict.members.contains(node.id)) {
    standing = verdict.members.at(node.id);
  }
  if (node.report && node.report->is_public) {
    standing = viz::diagnosis::standing_of(node.report->service);
  }
  if (node.is_left_out && standing == Standing::unreported) {
    return "left out";
  }
  const auto worst =
      std::ranges::find_if(node.findings, [&](const viz::diagnosis::Finding& finding) {
        return finding.ongoing && finding.severity != viz::diagnosis::Severity::info &&
               finding.cause != viz::diagnosis::CauseCode::failing_client &&
               names_member(finding, node);
      });
  return worst != node.findings.end() && standing >= Standing::unreported ? name_of(worst->cause)
                                                                          : describe(standing);
}

// Returns the usage and the quota, such as "12.5/4096MiB", or "-" if either is unknown. Shows the
// memory quota instead once that is the nearer limit and half full.
std::string format_quota(const EndpointStatus& node) {
  const auto mebibytes = [&](const char* name) {
    const boost::json::value* bytes =
        node.status.is_object() ? node.status.as_object().if_contains(name) : nullptr;
    return bytes != nullptr && bytes->is_int64()
               ? static_cast<double>(bytes->as_int64()) / (1 << 20)
               : 0;
  };
  const double quota = mebibytes("quota_bytes");
  if (quota <= 0 || (node.report && !node.report->knows_its_data())) {
    return "-";
  }
  const double memory = mebibytes("memory_used_bytes");
  const double memory_quota = mebibytes("memory_quota_bytes");
  if (memory_quota > 0 && memory / memory_quota > std::max(0.5, mebibytes("used_bytes") / quota)) {
    return fmt::format("{:.1f}/{:.0f}MiB(memory)", memory, memory_quota);
  }
  const int decimals = quota == std::floor(quota) ? 0 : 1;
  return fmt::format("{:.1f}/{:.{}f}MiB", mebibytes("used_bytes"), quota, decimals);
}

std::string format_status_table(const cli::Streams& streams,
                                const std::vector<EndpointStatus>& nodes,
                                const viz::diagnosis::Verdict& verdict) {
  std::vector<cli::Row> rows = {
      {"ENDPOINT", "ID", "ROLE", "TERM", "LEADER", "COMMIT", "USED/QUOTA", "VERSION", "PROBLEM"}};
  std::vector<std::optional<cli::Color>> colors = {cli::Color::gray};
  for (const EndpointStatus& node : nodes) {
    cli::Row row = {node.endpoint};
    for (const char* name : {"id", "role", "term", "leader", "commit_index"}) {
      row.push_back(cli::field_text(node.status, name));
    }
    if (node.report && !node.report->knows_its_data()) {
      row.back() = "-";  // The member learns the commit index from a leader.
    }
    if (!node.id.empty()) {
      row[1] = node.id;
    }
    if (node.report && node.report->role == "learner") {
      row[2] = node.report->role;
    }
    row.push_back(format_quota(node));
    row.push_back(node.report && !node.report->is_public ? node.report->version : "-");
    row.emplace_back(format_problem(node, verdict));
    std::optional<cli::Color> color;
    if (node.error) {
      color = cli::Color::red;
    } else if (!row.back().empty() && row.back() != describe(viz::diagnosis::Standing::joining)) {
      color = cli::Color::yellow;
    } else if (row[2] == "leader") {
      color = cli::Color::green;
    }
    colors.push_back(color);
    rows.push_back(std::move(row));
  }
  for (const auto& [id, standing] : verdict.members) {
    if (standing == viz::diagnosis::Standing::unstarted &&
        !std::ranges::contains(nodes, id, &EndpointStatus::id)) {
      cli::Row row(rows.front().size(), "-");
      row[1] = id;
      row.back() = describe(standing);
      rows.push_back(std::move(row));
      colors.emplace_back(cli::Color::yellow);
    }
  }
  return cli::format_table(streams, rows, colors);
}

std::string format_status_json(const std::vector<EndpointStatus>& nodes,
                               const viz::diagnosis::Verdict& verdict) {
  boost::json::array entries;
  for (const EndpointStatus& node : nodes) {
    boost::json::object entry{{"endpoint", node.endpoint}};
    if (node.error) {
      entry["error"] = *node.error;
    } else {
      entry["status"] = node.status;
    }
    if (node.report) {
      entry["service"] = graftd::name_of(node.report->service.state());
    }
    boost::json::array findings;
    for (const viz::diagnosis::Finding& finding : node.findings) {
      findings.push_back(viz::diagnosis::to_json_object(finding));
    }
    entry["findings"] = std::move(findings);
    entry["verdict"] = {{"writes", name_of(verdict.writes)},
                        {"level", name_of(verdict.level)},
                        {"text", format_headline(verdict)}};
    if (node.incident) {
      entry["incident"] = {{"from", node.incident->at_us}, {"text", node.incident->text}};
    }
    entries.push_back(std::move(entry));
  }
  return net::to_json_text(entries) + "\n";
}

// Formats the latest incidents, which follow the table. Duplicates are dropped, because usually all
// nodes share one vizor.
std::string format_incidents(const std::vector<EndpointStatus>& nodes) {
  const std::int64_t now_us = wall_time_us();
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

// Returns the member list from the local state of the first node that provides one. Works without a
// leader.
boost::json::array fetch_local_members(Context& context, const std::vector<EndpointStatus>& nodes) {
  for (const EndpointStatus& node : nodes) {
    if (node.error) {
      continue;
    }
    const cli::HttpResult result =
        context.cluster.get_from(node.address, "/v1/members?level=local");
    boost::json::array members =
        result.has_value() && is_success(*result) ? parse_members(*result) : boost::json::array();
    if (!members.empty()) {
      return members;
    }
  }
  return {};
}

// Looks up the IDs of the nodes that did not respond.
void identify_failed_nodes(const boost::json::array& members, std::vector<EndpointStatus>& nodes) {
  for (const boost::json::value& member : members) {
    for (EndpointStatus& node : nodes) {
      if (node.error && node.endpoint == cli::field_text(member, "http_address")) {
        node.id = cli::field_text(member, "id");
      }
    }
  }
}

bool was_queried(const std::vector<EndpointStatus>& nodes, const boost::json::value& member) {
  const std::string id = cli::field_text(member, "id");
  const std::string address = cli::field_text(member, "http_address");
  return std::ranges::any_of(
      nodes, [&](const EndpointStatus& node) { return node.endpoint == address || node.id == id; });
}

// Appends the status of each member that is not in `nodes` yet.
void fetch_other_statuses(Context& context,
                          const boost::json::array& members,
                          std::vector<EndpointStatus>& nodes) {
  if (members.empty() && context.options.all_members) {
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
    if (address) {
      others.push_back(*address);
    } else {
      without_address.push_back(
          {.endpoint = id, .error = id + ": its HTTP address is not known yet", .id = id});
    }
  }
  fetch_statuses(context, others, nodes);
  nodes.insert(nodes.end(), without_address.begin(), without_address.end());
}

}  // namespace

int run_status(Context& context) {
  expect_operands(context,
                  0,
                  "status takes no operands; -endpoints selects the nodes, -cluster shows all "
                  "members, and -w=5s repeats every 5 seconds");
  std::vector<EndpointStatus> nodes;
  fetch_statuses(context, context.cluster.endpoints(), nodes);
  const std::size_t endpoint_count = nodes.size();
  const boost::json::array members = fetch_local_members(context, nodes);
  fetch_other_statuses(context, members, nodes);
  identify_failed_nodes(members, nodes);
  for (EndpointStatus& node : nodes) {
    fetch_public_report(context, node);
  }
  viz::diagnosis::Verdict verdict = judge_members(nodes);
  add_expired_certificates(nodes, verdict);
  std::string errors;
  for (const EndpointStatus& node : nodes) {
    errors += node.error ? "graftd client: " + *node.error + "\n" : "";
  }
  if (!context.options.all_members) {
    nodes.resize(endpoint_count);
  }
  assign_findings(nodes, verdict.findings);
  IncidentFetcher incidents;
  for (EndpointStatus& node : nodes) {
    node.incident = incidents.fetch_latest(node.address, node.status);
  }
  const bool has_answer = std::ranges::any_of(nodes, &EndpointStatus::has_answered);
  if (context.options.output == OutputFormat::json) {
    context.streams.out << format_status_json(nodes, verdict);
  } else if (has_answer || !verdict.findings.empty()) {
    cli::write_verbatim(context.streams.out, format_status_table(context.streams, nodes, verdict));
    context.streams.out << "\n"
                        << format_headline(verdict) << "\n"
                        << format_findings(verdict.findings) << format_incidents(nodes);
  }
  context.streams.err << errors;
  const bool is_healthy =
      !verdict.needs_action &&
      std::ranges::all_of(nodes, [](const EndpointStatus& node) { return !node.error; });
  if (!has_answer) {
    return exit_unavailable;
  }
  return is_healthy ? 0 : exit_failure;
}

}  // namespace graftd::client
