#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/responses.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/encoding/json_text.hpp"
#include "net/http/message.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <expected>
#include <sstream>

// The subcommands members and leader.

namespace graftd::client {
namespace {

std::string format_members(const boost::json::value& body) {
  std::vector<cli::Row> rows = {{"ID",
                                 "ROLE",
                                 "LEADER",
                                 "REACHABLE",
                                 "PEER ADDRESS",
                                 "CLIENT ADDRESS",
                                 "MATCH INDEX",
                                 "LAG"}};
  for (const boost::json::value& member : parse_members(body)) {
    cli::Row row;
    for (const char* name :
         {"id", "role", "is_leader", "reachable", "raft_address", "http_address", "match", "lag"}) {
      row.push_back(cli::field_text(member, name));
    }
    rows.push_back(std::move(row));
  }
  for (const boost::json::object& member :
       objects_in(body.is_object() ? body.get_object() : boost::json::object(), "unstarted")) {
    const auto field = [&](const char* name) { return cli::field_text(member, name); };
    rows.push_back({field("id"), "unstarted", "-", "-", field("peer_url"), "-", "-", "-"});
  }
  return cli::format_table(rows);
}

// Returns the member list, or an empty array if the request fails.
boost::json::array fetch_members(cli::ClusterClient& cluster) {
  const cli::CallResult result = cluster.call("GET", "/v1/members", "", "", cli::RequestKind::read);
  return result ? parse_members(*result) : boost::json::array();
}

// Fails if `members` is not empty and none has the ID `id`. The error names the member whose
// address is `id`, or else lists all members.
std::expected<void, std::string> require_member(const std::string& id,
                                                const boost::json::array& members) {
  std::vector<std::string> names;
  std::string hint;
  for (const boost::json::value& member : members) {
    names.push_back(cli::field_text(member, "id"));
    if (cli::field_text(member, "http_address") == id ||
        cli::field_text(member, "raft_address") == id) {
      hint = "that is the address of " + names.back();
    }
  }
  if (names.empty() || std::ranges::contains(names, id)) {
    return {};
  }
  if (hint.empty()) {
    hint = fmt::format("the members are {}", fmt::join(names, ", "));
  }
  return std::unexpected(fmt::format("unknown member \"{}\"; {}", id, hint));
}

// Reports the result of a change to the member `id`. After a rejection it checks whether the member
// exists, because the node's error does not always say so.
int report_member_change(Context& context, const std::string& id, cli::CallResult result) {
  if (result && !is_success(*result)) {
    if (const auto known = require_member(id, fetch_members(context.cluster)); !known) {
      context.streams.err << "graftd client: " << known.error() << "\n";
      return exit_failure;
    }
  }
  return report_write(context, std::move(result));
}

int add_member(Context& context) {
  const bool is_learner = context.operands.size() == 4 && context.operands[3] == "learner";
  if (context.operands.size() != 3 && !is_learner) {
    throw cli::UsageError(
        "members add takes an ID, a peer address and optionally the word learner: members add "
        "node3 10.0.0.4:12000");
  }
  boost::json::object member{{"id", context.operands[1]}, {"addr", context.operands[2]}};
  if (is_learner) {
    member["role"] = "learner";
  }
  const std::string body = net::to_json_text(member);
  return report_write(
      context, context.cluster.call("POST", "/v1/members", "", body, cli::RequestKind::write));
}

std::string format_leader(const boost::json::value& body) {
  const std::string id = cli::field_text(body, "id");
  return fmt::format("{} {}\n",
                     id == "-" ? cli::field_text(body, "leader") : id,
                     cli::field_text(body, "http_address"));
}

}  // namespace

int run_members(Context& context) {
  const std::string action = context.operands.empty() ? "list" : context.operands.front();
  if (action == "list" && context.operands.size() <= 1) {
    const std::string level = context.options.local ? "level=local" : "";
    return report_read(
        context,
        context.cluster.call("GET", "/v1/members", level, "", cli::RequestKind::read),
        format_members);
  }
  if (action == "add") {
    return add_member(context);
  }
  if ((action != "remove" && action != "promote") || context.operands.size() != 2) {
    throw cli::UsageError(
        "members takes list, add ID ADDRESS [learner], remove ID or promote ID: members remove "
        "node2");
  }
  const std::string path = "/v1/members/" + http::percent_encode(context.operands[1]);
  return report_member_change(
      context,
      context.operands[1],
      action == "remove"
          ? context.cluster.call("DELETE", path, "", "", cli::RequestKind::write)
          : context.cluster.call("POST", path + "/promote", "", "", cli::RequestKind::write));
}

int run_leader(Context& context) {
  if (context.operands.empty()) {
    return report_read(context,
                       context.cluster.call("GET", "/v1/leader", "", "", cli::RequestKind::read),
                       format_leader);
  }
  if (context.operands.size() > 2) {
    throw cli::UsageError(
        "leader takes no arguments, or transfer and an optional ID: leader transfer node1");
  }
  constexpr const char* path = "/v1/leader/transfer";
  if (context.operands.size() == 1) {
    return report_write(context,
                        context.cluster.call("POST", path, "", "", cli::RequestKind::write));
  }
  const std::string& id = context.operands[1];
  return report_member_change(
      context,
      id,
      context.cluster.call(
          "POST", path, "to=" + http::percent_encode(id), "", cli::RequestKind::write));
}

std::vector<std::string> complete_member_ids(const std::vector<std::string>& typed) {
  constexpr Duration completion_timeout = std::chrono::milliseconds(500);
  std::vector<std::string> names;
  const auto list_members = [&](const Options& options, const cli::Invocation& invocation) {
    configure_credentials(options, invocation.environment);
    cli::ClusterClient cluster(options.endpoints, completion_timeout, cli::default_client_env());
    for (const boost::json::value& member : fetch_members(cluster)) {
      names.push_back(cli::field_text(member, "id"));
    }
    return 0;
  };
  std::vector<std::string> arguments = {"client"};
  arguments.insert(arguments.end(), typed.begin(), typed.end());
  std::stringstream unused;
  try {
    cli::run_command([&](cli::Command& graftd) { declare_command(graftd, list_members); },
                     arguments,
                     cli::process_environment,
                     {.in = unused, .out = unused, .err = unused});
  } catch (const std::exception&) {
    // Completion must not print errors. The user sees them when the command is run.
  }
  return names;
}

}  // namespace graftd::client
