// The subcommands user, role and token.
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/client/login.hpp"
#include "core/time/duration.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <span>
#include <sstream>

namespace graftd::client {
namespace {

// Returns the strings in `list`, each preceded by `prefix`.
std::vector<std::string> words_of(const boost::json::value& list, const std::string& prefix = "") {
  std::vector<std::string> words;
  for (const boost::json::value& item : list.as_array()) {
    words.push_back(prefix + std::string(item.as_string()));
  }
  return words;
}

std::string words_or_dash(const std::vector<std::string>& words) {
  return words.empty() ? "-" : fmt::to_string(fmt::join(words, " "));
}

std::string format_users(const boost::json::value& body) {
  std::vector<cli::Row> rows = {{"USER", "PASSWORD", "ROLES"}};
  for (const boost::json::value& user : body.at("users").as_array()) {
    rows.push_back({cli::field_text(user, "name"),
                    user.at("has_password").as_bool() ? "yes" : "no",
                    words_or_dash(words_of(user.at("roles")))});
  }
  return cli::format_table(rows);
}

std::string format_roles(const boost::json::value& body) {
  std::vector<cli::Row> rows = {{"ROLE", "PERMISSIONS"}};
  for (const boost::json::value& role : body.at("roles").as_array()) {
    rows.push_back({cli::field_text(role, "name"), format_permissions(role)});
  }
  return cli::format_table(rows);
}

std::string format_tokens(const boost::json::value& body) {
  std::vector<cli::Row> rows = {{"ID", "USER", "LOGIN", "EXPIRES"}};
  for (const boost::json::value& token : body.at("tokens").as_array()) {
    rows.push_back({cli::field_text(token, "id"),
                    cli::field_text(token, "user"),
                    token.at("from_login").as_bool() ? "yes" : "no",
                    cli::field_text(token, "expires_at")});
  }
  return cli::format_table(rows);
}

// Returns the name of the nested command that was given, or of the first one (list) if there is
// none. Throws cli::UsageError if the number of operands is wrong.
std::string validate_action(const Context& context, const cli::CommandSpec& spec) {
  std::vector<std::string> usages;
  for (const cli::CommandSpec& action : spec.commands) {
    const std::size_t count_min = action.operands.empty() ? 1 : 2;
    const std::size_t count = context.operands.size();
    const bool count_matches =
        count == count_min || (count > count_min && action.operands.ends_with("...]"));
    if (count == 0 || (count_matches && action.name == context.operands.front())) {
      return action.name;
    }
    usages.push_back(action.name + (count_min == 1 ? "" : " ") + action.operands);
  }
  throw cli::UsageError(fmt::format(
      "wrong number of arguments; {} takes one of: {}", spec.name, fmt::join(usages, ", ")));
}

// Splits the operands at commas: "a,b" and "c" become ["a","b","c"].
boost::json::array parse_role_names(std::span<const std::string> operands) {
  boost::json::array names;
  for (const std::string& operand : operands) {
    std::istringstream parts(operand);
    for (std::string name; std::getline(parts, name, ',');) {
      names.emplace_back(name);
    }
  }
  return names;
}

boost::json::object parse_permissions(std::span<const std::string> operands) {
  boost::json::array read;
  boost::json::array write;
  boost::json::array permissions;
  for (const std::string& operand : operands) {
    if (operand.starts_with("read=") || operand.starts_with("write=")) {
      (operand.front() == 'r' ? read : write).emplace_back(operand.substr(operand.find('=') + 1));
    } else if (operand == "observe" || operand == "chaos" || operand == "admin") {
      permissions.emplace_back(operand);
    } else {
      throw cli::UsageError(fmt::format(
          "\"{}\" is not a permission; use one of read=PREFIX, write=PREFIX, observe, chaos, admin",
          operand));
    }
  }
  return {{"read", read}, {"write", write}, {"permissions", permissions}};
}

int put_resource(Context& context,
                 const std::string& collection_path,
                 const boost::json::object& request_body) {
  const std::string path = collection_path + http::percent_encode(context.operands[1]);
  return report_write(
      context,
      context.cluster.call("PUT", path, "", serialize(request_body), cli::RequestKind::write));
}

int delete_resource(Context& context, const std::string& collection_path, const std::string& name) {
  const std::string path = collection_path + http::percent_encode(name);
  return report_write(context,
                      context.cluster.call("DELETE", path, "", "", cli::RequestKind::write));
}

int run_user(Context& context) {
  const std::string action = validate_action(context, user_subcommand().spec);
  if (action == "list") {
    return report_read(context,
                       context.cluster.call("GET", "/v1/users", "", "", cli::RequestKind::read),
                       format_users);
  }
  if (action == "remove") {
    return delete_resource(context, "/v1/users/", context.operands[1]);
  }
  boost::json::object request_body;
  if (action == "password") {
    request_body["password"] = cli::read_password(context.streams, context.operands[1]);
  } else {
    request_body["roles"] = parse_role_names(std::span(context.operands).subspan(2));
  }
  return put_resource(context, "/v1/users/", request_body);
}

int run_role(Context& context) {
  const std::string action = validate_action(context, role_subcommand().spec);
  if (action == "list") {
    return report_read(context,
                       context.cluster.call("GET", "/v1/roles", "", "", cli::RequestKind::read),
                       format_roles);
  }
  return action == "remove"
             ? delete_resource(context, "/v1/roles/", context.operands[1])
             : put_resource(context,
                            "/v1/roles/",
                            parse_permissions(std::span(context.operands).subspan(2)));
}

int run_token(Context& context) {
  const std::string action = validate_action(context, token_subcommand().spec);
  if (action == "list") {
    return report_read(context,
                       context.cluster.call("GET", "/v1/tokens", "", "", cli::RequestKind::read),
                       format_tokens);
  }
  const std::string& name = context.operands[1];
  if (action == "revoke") {
    return delete_resource(context, "/v1/tokens/", name.substr(0, name.find('.')));
  }
  boost::json::object request_body = {{"user", name}};
  if (!context.options.roles.empty()) {
    request_body["roles"] = parse_role_names({&context.options.roles, 1});
  }
  if (context.options.ttl) {
    request_body["ttl"] = format_duration(*context.options.ttl);
  }
  return report_read(
      context,
      context.cluster.call(
          "POST", "/v1/tokens", "", serialize(request_body), cli::RequestKind::write),
      [](const boost::json::value& body) { return cli::field_text(body, "token") + "\n"; });
}

cli::CommandSpec remove_spec(const char* summary) {
  return {.name = "remove", .aliases = {"delete", "rm"}, .operands = "NAME", .summary = summary};
}

}  // namespace

std::string format_permissions(const boost::json::value& object) {
  std::vector<std::string> words = words_of(object.at("read"), "read=");
  words.append_range(words_of(object.at("write"), "write="));
  words.append_range(words_of(object.at("permissions")));
  if (!object.at("ranges").as_array().empty()) {
    words.emplace_back("(more with -o json)");
  }
  return words_or_dash(words);
}

Subcommand user_subcommand() {
  return {{.name = "user",
           .aliases = {"users"},
           .operands = "[COMMAND]",
           .summary = "manage users and their roles",
           .description =
               "A user authenticates with a client certificate issued to that name, a token or "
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
                        remove_spec("delete a user and the user's tokens")}},
          run_user};
}

Subcommand role_subcommand() {
  return {{.name = "role",
           .aliases = {"roles"},
           .operands = "[COMMAND]",
           .summary = "manage roles and their permissions",
           .description =
               "The permissions are read=PREFIX, write=PREFIX (includes read), observe (status "
               "and metrics), chaos (fault injection) and admin (everything). An empty PREFIX "
               "matches all keys. The roles observe, chaos and admin are built in.",
           .examples = "graftd client role set shop write=shop/ read=config/",
           .commands = {{.name = "list", .summary = "list roles"},
                        {.name = "set",
                         .operands = "NAME [PERMISSION...]",
                         .summary = "create a role, or replace its permissions"},
                        remove_spec("delete a role and remove it from all users")}},
          run_role};
}

Subcommand token_subcommand() {
  return {{.name = "token",
           .aliases = {"tokens"},
           .operands = "[COMMAND]",
           .summary = "manage authentication tokens",
           .description =
               "A token is printed only once; the cluster stores only its hash. Creating the "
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
          run_token};
}

}  // namespace graftd::client
