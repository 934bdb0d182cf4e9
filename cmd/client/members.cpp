#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/responses.hpp"
#include "cmd/client/subcommands.hpp"
#include "core/json_writer.hpp"
#include "net/http/message.hpp"

#include <boost/json.hpp>

#include <sstream>

namespace graftd {
namespace {

std::string members_text(const boost::json::value& body) {
  std::vector<Row> rows = {{"ID",
                            "ROLE",
                            "LEADER",
                            "REACHABLE",
                            "PEER ADDRESS",
                            "CLIENT ADDRESS",
                            "MATCH INDEX",
                            "LAG"}};
  for (const boost::json::value& one : members_in(body)) {
    Row row;
    for (const char* name :
         {"id", "role", "is_leader", "reachable", "raft_address", "http_address", "match", "lag"}) {
      row.push_back(cell(one, name));
    }
    rows.push_back(std::move(row));
  }
  return table(rows);
}

// Empty when nobody tells.
boost::json::array members_of(Caller& caller) {
  const CallAnswer answer = caller.ask("GET", "/v1/members", "", "", Effect::read);
  const auto* response = std::get_if<HttpResponse>(&answer);
  return response == nullptr ? boost::json::array() : members_in(*response);
}

// Why nobody is called so: who there is, and whose address it may be. Empty when somebody is.
std::string fault_of_name(const std::string& id, const boost::json::array& members) {
  std::string names;
  std::string of_address;
  for (const boost::json::value& member : members) {
    const std::string name = cell(member, "id");
    if (name == id) {
      return "";
    }
    names += (names.empty() ? "" : ", ") + name;
    if (cell(member, "http_address") == id || cell(member, "raft_address") == id) {
      of_address = "; that is the address of " + name;
    }
  }
  return names.empty() ? ""
                       : "unknown member \"" + id + "\"" +
                             (of_address.empty() ? "; the members are " + names : of_address);
}

// Of a change to one member. Refusals do not always say that there is none of that name.
int report_change(ClientRun& run, const std::string& id, CallAnswer answer) {
  const auto* response = std::get_if<HttpResponse>(&answer);
  if (response != nullptr && !is_success(*response)) {
    if (const std::string fault = fault_of_name(id, members_of(run.caller)); !fault.empty()) {
      run.streams.err << "graftd client: " << fault << "\n";
      return client_exit_negative;
    }
  }
  return report_write(run, std::move(answer));
}

int add_member(ClientRun& run) {
  const bool learner = run.operands.size() == 4 && run.operands[3] == "learner";
  if (run.operands.size() != 3 && !learner) {
    throw BadUsage(
        "members add takes an ID, a peer address and optionally the word learner: members add "
        "node3 10.0.0.4:12000");
  }
  std::string body = "{\"id\":";
  append_json_string(body, run.operands[1]);
  body += ",\"addr\":";
  append_json_string(body, run.operands[2]);
  body += learner ? ",\"role\":\"learner\"}" : "}";
  return report_write(run, run.caller.ask("POST", "/v1/members", "", body, Effect::write));
}

std::string leader_text(const boost::json::value& body) {
  const std::string id = cell(body, "id");
  return (id == "-" ? cell(body, "leader") : id) + " " + cell(body, "http_address") + "\n";
}

}  // namespace

int manage_members(ClientRun& run) {
  const std::string what = run.operands.empty() ? "list" : run.operands.front();
  if (what == "list" && run.operands.size() <= 1) {
    const std::string level = run.options.local ? "level=local" : "";
    return report(run, run.caller.ask("GET", "/v1/members", level, "", Effect::read), members_text);
  }
  if (what == "add") {
    return add_member(run);
  }
  if ((what != "remove" && what != "promote") || run.operands.size() != 2) {
    throw BadUsage(
        "members takes list, add ID ADDRESS [learner], remove ID or promote ID: members remove "
        "node2");
  }
  const std::string path = "/v1/members/" + percent_encode(run.operands[1]);
  return report_change(run,
                       run.operands[1],
                       what == "remove"
                           ? run.caller.ask("DELETE", path, "", "", Effect::write)
                           : run.caller.ask("POST", path + "/promote", "", "", Effect::write));
}

int lead(ClientRun& run) {
  if (run.operands.empty()) {
    return report(run, run.caller.ask("GET", "/v1/leader", "", "", Effect::read), leader_text);
  }
  if (run.operands.size() > 2) {
    throw BadUsage(
        "leader takes no arguments, or transfer and an optional ID: leader transfer node1");
  }
  constexpr const char* path = "/v1/leader/transfer";
  if (run.operands.size() == 1) {
    return report_write(run, run.caller.ask("POST", path, "", "", Effect::write));
  }
  const std::string& id = run.operands[1];
  return report_change(
      run, id, run.caller.ask("POST", path, "to=" + percent_encode(id), "", Effect::write));
}

std::vector<std::string> members_to_offer(const std::vector<std::string>& typed) {
  constexpr Duration patience = std::chrono::milliseconds(500);
  std::vector<std::string> names;
  const auto list_members = [&](const ClientOptions& options, const Invocation& call) {
    use_credentials_of(options, call.environment);
    Caller caller(options.endpoints, patience, real_client_world());
    for (const boost::json::value& member : members_of(caller)) {
      names.push_back(cell(member, "id"));
    }
    return 0;
  };
  std::vector<std::string> arguments = {"client"};
  arguments.insert(arguments.end(), typed.begin(), typed.end());
  std::stringstream unused;
  try {
    run_command([&](CliCommand& graftd) { declare_client(graftd, list_members); },
                arguments,
                process_environment,
                {.in = unused, .out = unused, .err = unused});
  } catch (const std::exception&) {
    // A shell shows no errors; whoever runs the command gets them.
  }
  return names;
}

}  // namespace graftd
