// The verbs user, role and token: who may do what.
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/output.hpp"
#include "cmd/client/login.hpp"

#include <boost/json.hpp>

#include <span>
#include <sstream>

namespace graftd {
namespace {

// Each with a space and `mark` before it.
std::string marked_words(const boost::json::value& list, const std::string& mark = "") {
  std::string text;
  for (const boost::json::value& word : list.as_array()) {
    text += " " + mark + std::string(word.as_string());
  }
  return text;
}

std::string or_dash(const std::string& words) { return words.empty() ? "-" : words.substr(1); }

std::string users_text(const boost::json::value& body) {
  std::vector<Row> rows = {{"USER", "PASSWORD", "ROLES"}};
  for (const boost::json::value& user : body.at("users").as_array()) {
    rows.push_back({cell(user, "name"),
                    user.at("has_password").as_bool() ? "yes" : "no",
                    or_dash(marked_words(user.at("roles")))});
  }
  return table(rows);
}

std::string roles_text(const boost::json::value& body) {
  std::vector<Row> rows = {{"ROLE", "PERMISSIONS"}};
  for (const boost::json::value& role : body.at("roles").as_array()) {
    rows.push_back({cell(role, "name"), rights_text(role)});
  }
  return table(rows);
}

std::string tokens_text(const boost::json::value& body) {
  std::vector<Row> rows = {{"ID", "USER", "LOGIN", "EXPIRES"}};
  for (const boost::json::value& token : body.at("tokens").as_array()) {
    rows.push_back({cell(token, "id"),
                    cell(token, "user"),
                    token.at("from_login").as_bool() ? "yes" : "no",
                    cell(token, "expires_at")});
  }
  return table(rows);
}

// Which of the verb's commands was typed, with as many operands as it takes. Throws BadUsage.
std::string command_of(const ClientRun& run, const CommandSpec& verb) {
  std::string all;
  for (const CommandSpec& one : verb.commands) {
    const std::size_t least = one.operands.empty() ? 1 : 2;
    const std::size_t count = run.operands.size();
    const bool fits = count == least || (count > least && one.operands.ends_with("...]"));
    if (count == 0 || (fits && one.name == run.operands.front())) {
      return one.name;
    }
    all += (all.empty() ? "" : ", ") + one.name + (least == 1 ? "" : " ") + one.operands;
  }
  throw BadUsage("wrong number of arguments; " + verb.name + " takes one of: " + all);
}

// "a,b" "c" as a, b and c.
boost::json::array role_names(std::span<const std::string> words) {
  boost::json::array names;
  for (const std::string& word : words) {
    std::istringstream parts(word);
    for (std::string name; std::getline(parts, name, ',');) {
      names.emplace_back(name);
    }
  }
  return names;
}

boost::json::object rights_form(std::span<const std::string> words) {
  boost::json::array read;
  boost::json::array write;
  boost::json::array rights;
  for (const std::string& word : words) {
    if (word.starts_with("read=") || word.starts_with("write=")) {
      (word.front() == 'r' ? read : write).emplace_back(word.substr(word.find('=') + 1));
    } else if (word == "observe" || word == "chaos" || word == "admin") {
      rights.emplace_back(word);
    } else {
      throw BadUsage(
          "\"" + word +
          "\" is not a permission; use one of read=PREFIX, write=PREFIX, observe, chaos, admin");
    }
  }
  return {{"read", read}, {"write", write}, {"permissions", rights}};
}

int set_named(ClientRun& run, const std::string& folder, const boost::json::object& form) {
  const std::string path = folder + percent_encode(run.operands[1]);
  return report_write(run, run.caller.ask("PUT", path, "", serialize(form), Effect::write));
}

int remove_named(ClientRun& run, const std::string& folder, const std::string& name) {
  const std::string path = folder + percent_encode(name);
  return report_write(run, run.caller.ask("DELETE", path, "", "", Effect::write));
}

int manage_users(ClientRun& run) {
  const std::string command = command_of(run, user_verb().spec);
  if (command == "list") {
    return report(run, run.caller.ask("GET", "/v1/users", "", "", Effect::read), users_text);
  }
  if (command == "remove") {
    return remove_named(run, "/v1/users/", run.operands[1]);
  }
  boost::json::object form;
  if (command == "password") {
    form["password"] = read_password(run, run.operands[1]);
  } else {
    form["roles"] = role_names(std::span(run.operands).subspan(2));
  }
  return set_named(run, "/v1/users/", form);
}

int manage_roles(ClientRun& run) {
  const std::string command = command_of(run, role_verb().spec);
  if (command == "list") {
    return report(run, run.caller.ask("GET", "/v1/roles", "", "", Effect::read), roles_text);
  }
  return command == "remove"
             ? remove_named(run, "/v1/roles/", run.operands[1])
             : set_named(run, "/v1/roles/", rights_form(std::span(run.operands).subspan(2)));
}

int manage_tokens(ClientRun& run) {
  const std::string command = command_of(run, token_verb().spec);
  if (command == "list") {
    return report(run, run.caller.ask("GET", "/v1/tokens", "", "", Effect::read), tokens_text);
  }
  const std::string& name = run.operands[1];
  if (command == "revoke") {
    return remove_named(run, "/v1/tokens/", name.substr(0, name.find('.')));
  }
  boost::json::object form = {{"user", name}};
  if (!run.options.roles.empty()) {
    form["roles"] = role_names({&run.options.roles, 1});
  }
  if (run.options.ttl) {
    form["ttl"] = std::to_string(*run.options.ttl / std::chrono::milliseconds(1)) + "ms";
  }
  return report(run,
                run.caller.ask("POST", "/v1/tokens", "", serialize(form), Effect::write),
                [](const boost::json::value& body) { return cell(body, "token") + "\n"; });
}

CommandSpec removal_spec(const char* summary) {
  return {.name = "remove", .aliases = {"delete", "rm"}, .operands = "NAME", .summary = summary};
}

}  // namespace

std::string rights_text(const boost::json::value& told) {
  const bool has_ranges = !told.at("ranges").as_array().empty();
  return or_dash(marked_words(told.at("read"), "read=") + marked_words(told.at("write"), "write=") +
                 marked_words(told.at("permissions")) + (has_ranges ? " (more with -o json)" : ""));
}

ClientVerb user_verb() {
  return {{.name = "user",
           .aliases = {"users"},
           .operands = "[COMMAND]",
           .summary = "manage users and their roles",
           .text = "A user authenticates with a client certificate issued to that name, a token or "
                   "a password.",
           .examples = "graftd client user set ann shop observe\n"
                       "graftd client user password ann",
           .commands = {{.name = "list", .summary = "list users"},
                        {.name = "set",
                         .operands = "NAME [ROLE...]",
                         .summary = "create a user, or replace the user's roles"},
                        {.name = "password",
                         .aliases = {"passwd"},
                         .operands = "NAME",
                         .summary = "set a new password and revoke the user's logins"},
                        removal_spec("delete a user and the user's tokens")}},
          manage_users};
}

ClientVerb role_verb() {
  return {{.name = "role",
           .aliases = {"roles"},
           .operands = "[COMMAND]",
           .summary = "manage roles and their permissions",
           .text = "The permissions are read=PREFIX, write=PREFIX (includes read), observe (status "
                   "and metrics), chaos (fault injection) and admin (everything). An empty PREFIX "
                   "matches all keys. The roles observe, chaos and admin are built in.",
           .examples = "graftd client role set shop write=shop/ read=config/",
           .commands = {{.name = "list", .summary = "list roles"},
                        {.name = "set",
                         .operands = "NAME [PERMISSION...]",
                         .summary = "create a role, or replace its permissions"},
                        removal_spec("delete a role and remove it from all users")}},
          manage_roles};
}

ClientVerb token_verb() {
  return {{.name = "token",
           .aliases = {"tokens"},
           .operands = "[COMMAND]",
           .summary = "manage authentication tokens",
           .text = "A token is printed only once; the cluster stores only its hash. Creating the "
                   "first user with the admin role enables authentication: unauthenticated "
                   "requests are then rejected.",
           .examples = "graftd client -certs certs/admin token new admin -role admin\n"
                       "graftd client -certs certs/admin token new checkout -role shop -ttl 720h",
           .commands = {{.name = "list", .summary = "list tokens, without their secrets"},
                        {.name = "new",
                         .aliases = {"create"},
                         .operands = "USER",
                         .summary = "create a token and print it; -role also creates the user"},
                        {.name = "revoke",
                         .aliases = {"remove", "delete"},
                         .operands = "ID",
                         .summary = "revoke a token and close its watches"}}},
          manage_tokens};
}

}  // namespace graftd
