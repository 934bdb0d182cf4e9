#include "cmd/client/login.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/output.hpp"
#include "net/password_hash.hpp"

#include <boost/json.hpp>

#include <filesystem>
#include <fstream>
#include <termios.h>
#include <unistd.h>

namespace graftd {
namespace {

// One for each endpoint, and only with TLS: a token goes to no other cluster, and never as it is.
std::vector<std::filesystem::path> login_files(const ClientOptions& options,
                                               const Environment& environment) {
  const std::string home = environment("HOME").value_or("");
  std::string state = environment("XDG_STATE_HOME").value_or("");
  state = state.empty() && !home.empty() ? home + "/.local/state" : state;
  std::error_code missing;
  const std::string certs = std::filesystem::canonical(options.credentials.certs, missing);
  std::vector<std::filesystem::path> files;
  if (!missing && !state.empty()) {
    for (const HostPort& endpoint : options.endpoints) {
      files.emplace_back(state + "/graftd/logins/" + sha256(certs + " " + to_string(endpoint)));
    }
  }
  return files;
}

void keep_login(const std::filesystem::path& file, const std::string& token) {
  using std::filesystem::perms;
  std::filesystem::create_directories(file.parent_path());
  std::filesystem::permissions(file.parent_path(), perms::owner_all);
  if (!(std::ofstream(file) << token << std::endl)) {
    throw std::runtime_error("cannot write " + file.string() +
                             "; set XDG_STATE_HOME to use another directory");
  }
  std::filesystem::permissions(file, perms::owner_read | perms::owner_write);
}

std::string whoami_text(const boost::json::value& body) {
  return cell(body, "auth_enabled") == "true"
             ? cell(body, "name") + ": " + rights_text(body) + "\n"
             : "authentication is disabled: this cluster has no admin user\n";
}

int log_in(ClientRun& run) {
  if (run.operands.empty()) {
    return report(run, run.caller.ask("GET", "/v1/login", "", "", Effect::read), whoami_text);
  }
  expect_operands(run, 1, "login takes a user name and prompts for the password: login ann");
  const auto files = login_files(run.options, process_environment);
  if (files.empty()) {
    throw BadUsage(run.options.credentials.certs.empty()
                       ? "passwords are sent only over TLS: add -certs DIR/anybody"
                       : "cannot store the login token: set HOME or XDG_STATE_HOME");
  }
  const std::string& user = run.operands.front();
  const boost::json::object form = {{"user", user}, {"password", read_password(run, user)}};
  const auto response =
      answer_of(run, run.caller.ask("POST", "/v1/login", "", serialize(form), Effect::read));
  if (!response || !is_success(*response)) {
    return response ? refuse(run, *response) : client_exit_unreachable;
  }
  const std::string token = cell(boost::json::parse(response->body), "token");
  for (const std::filesystem::path& file : files) {
    keep_login(file, token);
  }
  return report(run, *response, [](const boost::json::value& body) {
    return "logged in as " + cell(body, "user") + " until " + cell(body, "expires_at") + "\n";
  });
}

int log_out(ClientRun& run) {
  constexpr unsigned status_unknown_token = 401;
  expect_operands(run, 0, "logout takes no arguments");
  const std::string token = kept_login(run.options, process_environment);
  if (token.empty()) {
    run.streams.err << "graftd client: not logged in with this -certs and these endpoints\n";
    return client_exit_negative;
  }
  use_credentials({.token = token});  // whatever else the environment has
  const auto response = answer_of(run, run.caller.ask("DELETE", "/v1/login", "", "", Effect::read));
  if (!response || (!is_success(*response) && response->status != status_unknown_token)) {
    return response ? refuse(run, *response) : client_exit_unreachable;
  }
  for (const std::filesystem::path& file : login_files(run.options, process_environment)) {
    std::filesystem::remove(file);
  }
  return report_write(run, HttpResponse{});
}

}  // namespace

std::string kept_login(const ClientOptions& options, const Environment& environment) {
  std::string token;
  for (const std::filesystem::path& file : login_files(options, environment)) {
    if (std::ifstream(file) >> token) {
      break;
    }
  }
  return token;
}

std::string read_password(ClientRun& run, const std::string& user) {
  termios before{};
  const bool is_typed = !run.streams.in_brings_data && ::tcgetattr(STDIN_FILENO, &before) == 0;
  if (is_typed) {
    termios hidden = before;
    hidden.c_lflag = (hidden.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    run.streams.err << "Password for " << user << ": " << std::flush;
  }
  std::string password;
  std::getline(run.streams.in, password);
  if (is_typed) {
    ::tcsetattr(STDIN_FILENO, TCSANOW, &before);
  }
  return password;
}

ClientVerb login_verb() {
  return {{.name = "login",
           .aliases = {"whoami"},
           .operands = "[USER]",
           .summary = "log in with a password, or show the current user and permissions",
           .text = "Prompts for the password, or reads it from standard input. For the next 12 "
                   "hours, commands with the same -certs and -endpoints authenticate as that user.",
           .examples = "graftd client -certs certs/anybody login ann"},
          log_in};
}

ClientVerb logout_verb() {
  return {{.name = "logout",
           .summary = "revoke the login token and delete the local copy",
           .examples = "graftd client -certs certs/anybody logout"},
          log_out};
}

}  // namespace graftd
