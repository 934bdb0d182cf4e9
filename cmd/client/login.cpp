#include "cmd/client/login.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "net/auth/password_hash.hpp"
#include "store/files/private_file.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <filesystem>
#include <fstream>

namespace graftd::client {
namespace {

// Returns the token file of each endpoint; the result is empty without -certs or a state directory.
// A file's name is a hash of the certificate directory and the endpoint, so a token is never sent
// to another cluster or without TLS.
std::vector<std::filesystem::path> login_token_files(const Options& options,
                                                     const cli::Environment& environment) {
  const std::string home = environment("HOME").value_or("");
  std::string state_home = environment("XDG_STATE_HOME").value_or("");
  if (state_home.empty() && !home.empty()) {
    state_home = home + "/.local/state";
  }
  std::error_code ec;
  const std::string certs = std::filesystem::canonical(options.credentials.certs, ec);
  std::vector<std::filesystem::path> files;
  if (!ec && !state_home.empty()) {
    for (const HostPort& endpoint : options.endpoints) {
      files.emplace_back(
          fmt::format("{}/graftd/logins/{}",
                      state_home,
                      net::sha256(fmt::format("{} {}", certs, to_string(endpoint)))));
    }
  }
  return files;
}

void save_login_token(const std::filesystem::path& file, const std::string& token) {
  using std::filesystem::perms;
  std::filesystem::create_directories(file.parent_path());
  std::filesystem::permissions(file.parent_path(), perms::owner_all);
  try {
    store::PrivateFileWriter writer(file.string());
    writer.write(token + "\n");
    writer.commit();
  } catch (const std::runtime_error& error) {
    throw std::runtime_error(
        fmt::format("{}; set XDG_STATE_HOME to use another directory", error.what()));
  }
}

std::string format_whoami(const boost::json::value& body) {
  return cli::field_text(body, "auth_enabled") == "yes"
             ? fmt::format("{}: {}\n", cli::field_text(body, "name"), format_permissions(body))
             : "authentication is disabled: this cluster has no admin user\n";
}

cli::CallResult request_login(Context& context,
                              const std::string& user,
                              const std::string& password) {
  const boost::json::object body = {{"user", user}, {"password", password}};
  return context.cluster.call("POST", "/v1/login", "", serialize(body), cli::RequestKind::read);
}

int run_login(Context& context) {
  if (context.operands.empty()) {
    return report_read(context,
                       context.cluster.call("GET", "/v1/login", "", "", cli::RequestKind::read),
                       format_whoami);
  }
  expect_operands(context, 1, "login takes a user name and prompts for the password: login ann");
  const auto files = login_token_files(context.options, cli::process_environment);
  if (files.empty()) {
    throw cli::UsageError(context.options.credentials.certs.empty()
                              ? "passwords are sent only over TLS: add -certs DIR/anybody"
                              : "cannot store the login token: set HOME or XDG_STATE_HOME");
  }
  const std::string& user = context.operands.front();
  const auto response = response_or_report(
      context, request_login(context, user, cli::read_password(context.streams, user)));
  if (!response || !is_success(*response)) {
    return response ? report_error(context, *response) : exit_unavailable;
  }
  const std::string token = cli::field_text(boost::json::parse(response->body), "token");
  for (const std::filesystem::path& file : files) {
    save_login_token(file, token);
  }
  return report_read(context, *response, [](const boost::json::value& body) {
    return fmt::format("logged in as {} until {}; using the login extends it\n",
                       cli::field_text(body, "user"),
                       cli::field_text(body, "expires_at"));
  });
}

int run_logout(Context& context) {
  constexpr unsigned status_unauthorized = 401;
  expect_operands(context, 0, "logout takes no arguments");
  const std::string token = load_login_token(context.options, cli::process_environment);
  if (token.empty()) {
    context.streams.err << "graftd client: not logged in with this -certs and these endpoints\n";
    return exit_failure;
  }
  cli::set_process_credentials({.token = token});  // Overrides a token from flags or environment.
  const auto response = response_or_report(
      context, context.cluster.call("DELETE", "/v1/login", "", "", cli::RequestKind::read));
  if (!response || (!is_success(*response) && response->status != status_unauthorized)) {
    return response ? report_error(context, *response) : exit_unavailable;
  }
  for (const std::filesystem::path& file :
       login_token_files(context.options, cli::process_environment)) {
    std::filesystem::remove(file);
  }
  return report_write(context, http::Response{});
}

}  // namespace

std::string load_login_token(const Options& options, const cli::Environment& environment) {
  std::string token;
  for (const std::filesystem::path& file : login_token_files(options, environment)) {
    if (std::ifstream(file) >> token) {
      break;
    }
  }
  return token;
}

std::expected<void, int> authenticate_with_flags(Context& context) {
  constexpr unsigned status_authentication_disabled = 409;
  const cli::CredentialFlags& flags = context.options.credentials;
  if (flags.user.empty()) {
    return {};
  }
  const cli::CallResult result = request_login(context, flags.user, flags.password);
  if (result && is_success(*result)) {
    cli::set_process_credentials(
        {.token = cli::field_text(boost::json::parse(result->body), "token")});
  } else if (!result || result->status != status_authentication_disabled) {
    return std::unexpected(report_failure(context, result));
  }
  return {};
}

Subcommand login_subcommand() {
  return {{.name = "login",
           .aliases = {"whoami"},
           .operands = "[USER]",
           .summary = "log in with a password, or show the current user and permissions",
           .description =
               "Prompts for the password, or reads it from standard input. For the next 12 "
               "hours, commands with the same -certs and -endpoints authenticate as that user.",
           .examples = "graftd client -certs certs/anybody login ann"},
          run_login};
}

Subcommand logout_subcommand() {
  return {{.name = "logout",
           .summary = "revoke the login token and delete the local copy",
           .examples = "graftd client -certs certs/anybody logout"},
          run_logout};
}

}  // namespace graftd::client
