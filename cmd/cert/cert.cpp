#include "cmd/cert/cert_directory.hpp"
#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/terminal/output.hpp"
#include "cmd/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <iostream>
#include <set>
#include <sstream>

// `graftd cert`: creates, lists and renews the certificate directories that -certs takes. See
// cert_directory.hpp for their layout.

namespace graftd::cert {
namespace {

using Arguments = std::vector<std::string>;

constexpr int days_default = 365;
constexpr int days_max = 3650;
constexpr std::size_t name_bytes_max = 64;

struct Options {
  std::string command;
  std::string directory;
  Arguments operands{};
  Arguments clients{};
  Arguments servers{};
  std::optional<std::string> ca_rotation_step{};
  int days = days_default;
  bool json = false;
};

int parse_days(const std::string& flag, const std::string& text) {
  const int days = parse_number<int>(text).value_or(0);
  if (days < 1 || days > days_max) {
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a whole number from 1 to 3650", flag, text));
  }
  return days;
}

// Throws unless `name` is usable both as a certificate's common name and as a directory name.
void validate_name(const std::string& name) {
  const auto is_allowed_char = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == '@';
  };
  if (name.empty() || name.size() > name_bytes_max || name.starts_with('.') ||
      !std::ranges::all_of(name, is_allowed_char)) {
    throw cli::UsageError(
        fmt::format("\"{}\" is not a valid name; use up to 64 letters, digits, dots, dashes, "
                    "underscores and @, and do not begin with a dot",
                    name));
  }
  if (name == token_client_directory || name.ends_with(".crt") || name.ends_with(".key")) {
    throw cli::UsageError(fmt::format("the name {} is reserved; choose another", name));
  }
}

// Parses an argument such as "node0=10.0.0.1,node0.example". The name itself and the loopback
// addresses are always added to the hosts.
tls::Subject parse_server_subject(const std::string& argument, tls::Subject::Kind kind) {
  const std::size_t equals = std::min(argument.find('='), argument.size());
  tls::Subject subject{.name = argument.substr(0, equals), .kind = kind};
  validate_name(subject.name);
  std::istringstream hosts(
      fmt::format("{}{},localhost,127.0.0.1,::1",
                  equals < argument.size() ? argument.substr(equals + 1) + "," : "",
                  subject.name));
  for (std::string host; std::getline(hosts, host, ',');) {
    if (!tls::is_valid_san(host)) {
      throw cli::UsageError(
          fmt::format("{}: \"{}\" is not a valid host name or IP address; omit ports and brackets: "
                      "node0=10.0.0.1,node0.example",
                      argument,
                      host));
    }
    if (!std::ranges::contains(subject.hosts, host)) {
      subject.hosts.push_back(host);
    }
  }
  return subject;
}

std::vector<tls::Subject> parse_subjects(const Options& options) {
  std::vector<tls::Subject> subjects;
  for (const std::string& argument : options.operands) {
    subjects.push_back(parse_server_subject(argument, tls::Subject::Kind::member));
  }
  for (const std::string& argument : options.servers) {
    subjects.push_back(parse_server_subject(argument, tls::Subject::Kind::server));
  }
  for (const std::string& name : options.clients) {
    validate_name(name);
    subjects.push_back({.name = name});
  }
  std::set<std::string> names;
  for (const tls::Subject& subject : subjects) {
    if (!names.insert(subject.name).second) {
      throw cli::UsageError(subject.name + " is listed twice");
    }
  }
  if (subjects.empty()) {
    throw cli::UsageError(fmt::format(
        "list at least one node, server or client: cert new {} node0=10.0.0.1 -client admin",
        options.directory));
  }
  return subjects;
}

// Runs one step of a CA rotation. Returns the instructions for the operator.
std::string rotate_ca(const Options& options, const CertificateDirectory& directory) {
  const std::string& step = *options.ca_rotation_step;
  const std::string copy_hint =
      "Copy all directories to their machines. Once every node has logged that it reloaded them";
  const std::string next_step_hint =
      fmt::format(":\n  graftd cert renew {} -authority ", options.directory);
  if (!options.operands.empty()) {
    throw cli::UsageError("-authority applies to all certificates; remove " +
                          options.operands.front());
  }
  if (step == "trust") {
    directory.trust_next_ca();
    return fmt::format("{}{}switch\n", copy_hint, next_step_hint);
  }
  if (step == "switch") {
    directory.switch_ca(options.days);
    return fmt::format("{}{}retire\n", copy_hint, next_step_hint);
  }
  if (step != "retire") {
    throw cli::UsageError(
        fmt::format("-authority: \"{}\" is not one of trust, switch, retire", step));
  }
  directory.retire_old_cas();
  return copy_hint + ", certificates from the old CA are rejected.\n";
}

// Runs the subcommand. Returns the instructions for the operator, which are empty for `show`.
std::string execute(const Options& options, const CertificateDirectory& directory) {
  if (options.command == "show") {
    return "";
  }
  if (options.command == "new") {
    const std::vector<tls::Subject> subjects = parse_subjects(options);
    const std::filesystem::path root = options.directory;
    directory.add(subjects, options.days);
    return fmt::format(
        "Give each node or client only its own directory: -certs {}. Clients that use a token need "
        "only the CA certificate, in {}.\nKeep {} off the nodes: it can be used to impersonate any "
        "member or user.\n",
        (root / subjects.front().name).string(),
        (root / token_client_directory).string(),
        (root / "ca.key").string());
  }
  if (options.ca_rotation_step) {
    return rotate_ca(options, directory);
  }
  std::ranges::for_each(options.operands, validate_name);
  directory.renew(options.operands, options.days);
  return "Copy the directories to their machines; running processes reload them within a second.\n";
}

void print_certificates(const std::vector<tls::CertificateInfo>& certificates, bool as_json) {
  constexpr std::array kinds = {"authority", "member", "server", "client"};
  std::vector<cli::Row> rows = {{"NAME", "KIND", "EXPIRES", "ISSUER", "HOSTS"}};
  for (const auto& [subject, issuer, validity] : certificates) {
    const std::string kind = kinds.at(static_cast<std::size_t>(subject.kind));
    const std::string hosts = fmt::to_string(fmt::join(subject.hosts, ","));
    rows.push_back({subject.name,
                    kind,
                    tls::format_day(validity.not_after),
                    issuer,
                    hosts.empty() ? "-" : hosts});
    if (as_json) {
      std::cout << boost::json::serialize(boost::json::object{
                       {"name", subject.name},
                       {"kind", kind},
                       {"expires_at", tls::format_day(validity.not_after)},
                       {"authority", issuer},
                       {"hosts", boost::json::array(subject.hosts.begin(), subject.hosts.end())}})
                << "\n";
    }
  }
  std::cout << (as_json ? "" : cli::format_table(rows));
}

// Prints a warning for each certificate that has expired or expires soon. Returns true if there was
// one.
bool warn_about_expiry(const std::vector<tls::CertificateInfo>& certificates) {
  bool has_warned = false;
  for (const tls::CertificateInfo& certificate : certificates) {
    if (const std::string warning = tls::expiry_warning(certificate.validity, std::time(nullptr));
        !warning.empty()) {
      std::cerr << "graftd cert: the certificate of " << escape_controls(certificate.subject.name)
                << " " << warning << "\n";
      has_warned = true;
    }
  }
  return has_warned;
}

int run_cert(Options options, const cli::Invocation& invocation) {
  const Arguments& operands = invocation.operands;
  options.command = invocation.command.name();
  if (operands.empty() || operands[0].empty() ||
      (options.command == "show" && operands.size() > 1) ||
      (options.command == "new" && operands[0].contains('='))) {
    throw cli::UsageError(
        fmt::format("{} expects {}", options.command, invocation.command.spec().operands));
  }
  options.directory = operands[0];
  options.operands.assign(operands.begin() + 1, operands.end());
  const CertificateDirectory directory(options.directory);
  const std::string next_steps = execute(options, directory);
  const std::vector<tls::CertificateInfo> certificates = directory.list();
  print_certificates(certificates, options.json);
  std::cout << (options.json ? "" : next_steps);
  return warn_about_expiry(certificates) && options.command == "show" ? 1 : 0;
}

}  // namespace

void add_cert_command(cli::Command& graftd) {
  const std::string example =
      "graftd cert new certs node0=10.0.0.1,node0.example node1=10.0.0.2 -client admin";
  // The flags have no environment variables, because the environment must not decide who gets a
  // certificate.
  cli::Command& cert = graftd.add_command(
      {.name = "cert",
       .operands = "COMMAND DIR ...",
       .summary = "create and renew TLS certificates for -certs",
       .examples = example + "\ngraftd node -id node0 -certs certs/node0 ~/node0",
       .env_prefix = ""});
  Options& options = cert.make_state<Options>();
  cert.require_subcommand();
  cert.set_action(
      [&options](const cli::Invocation& invocation) { return run_cert(options, invocation); });
  cert.flag("json", options.json, "print the certificates as JSON, one object per line");

  cli::Command& create = cert.add_command(
      {.name = "new",
       .operands = "DIR [ID=HOST,...]...",
       .summary = "create a certificate directory for each node and client",
       .description =
           "Also creates a certificate authority (CA), unless DIR has one. List as HOST "
           "every name and IP address that clients use to reach the node; its ID and the "
           "loopback addresses are always included. DIR/anybody is for clients that "
           "authenticate with a token.",
       .examples = example});
  create.option("client", options.clients, "create a client certificate for this user (repeatable)")
      .placeholder("NAME");
  create
      .option("server",
              options.servers,
              "create a certificate for a server that is not a member, such as vizor (repeatable)")
      .placeholder("NAME=HOST,...");

  cert.add_command(
      {.name = "show",
       .operands = "DIR",
       .summary = "list the certificates and their expiry dates",
       .description =
           "DIR can also be the directory of one node or client. The exit code is 1 if a "
           "certificate is overdue for renewal.",
       .examples = "graftd cert show certs"});

  cli::Command& renew = cert.add_command(
      {.name = "renew",
       .operands = "DIR [NAME]...",
       .summary = "issue new keys and certificates for the given names, or for all",
       .description =
           "The old certificates stay valid until they expire or their CA is retired. "
           "Rotating the CA of a running cluster takes three steps (-authority); each must "
           "reach all nodes and clients before the next.",
       .examples = "graftd cert renew certs\ngraftd cert renew certs -authority trust"});
  renew
      .option("authority",
              options.ca_rotation_step,
              "CA rotation step: trust (add a new CA), switch (issue certificates "
              "from it) or retire (remove the old CA)",
              [](const std::string&, const std::string& step) { return step; })
      .placeholder("trust|switch|retire");
  for (cli::Command* command : {&create, &renew}) {
    command->option("days", options.days, "validity period in days (default 365)", parse_days)
        .placeholder("N");
  }
}

}  // namespace graftd::cert
