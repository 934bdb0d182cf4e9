#include "cmd/cli/parsing/command.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/help_text.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/etcd/config_file.hpp"
#include "cmd/etcd/translate.hpp"
#include "cmd/node/node.hpp"
#include "cmd/subcommands.hpp"
#include "net/service/etcd_version.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <iostream>

namespace graftd::etcdmain {
namespace {

// Returns the settings of the configuration file if there is one, and otherwise those of the
// command line and the environment.
Settings resolve_settings(Settings settings) {
  if (!settings.operands.empty()) {
    if (const std::string& name = settings.operands.front();
        name == "gateway" || name == "grpc-proxy") {
      throw cli::UsageError(fmt::format(
          "graftd has no {} command; keep etcd's binary for it, or use a load balancer", name));
    }
    throw cli::UsageError(
        fmt::format("\"{}\" is not a valid flag; etcd takes no operands, and a boolean flag takes "
                    "its value after '='",
                    settings.operands.front()));
  }
  const std::string file = settings.has(&Settings::config_file)
                               ? settings.config_file
                               : cli::process_environment("ETCD_CONFIG_FILE").value_or("");
  if (!file.empty()) {
    logging::log_info(
        "reading the configuration file; other flags and ETCD_* variables have no effect",
        {{"path", file}});
    return read_config_file(file);
  }
  read_environment(cli::process_env_var_names(), cli::process_environment, settings);
  if (settings.has(&Settings::listen_client_urls) &&
      !settings.has(&Settings::advertise_client_urls)) {
    throw cli::UsageError(
        "--advertise-client-urls is required when --listen-client-urls is set explicitly");
  }
  return settings;
}

// The values are not logged, because they may be secrets.
void log_unused_settings(const Settings& settings) {
  for (const auto& [name, value] : settings.given()) {
    if (const Flag& flag = *find_flag(name);
        flag.handling != Handling::honored && flag.handling != Handling::refused) {
      logging::log_warning("ignoring etcd flag",
                           {{"flag", "--" + name}, {"detail", std::string(flag.help)}});
    }
  }
  for (const std::string& name : settings.unknown) {
    logging::log_warning("ignoring unrecognized setting", {{"name", name}});
  }
}

int run_member(const Settings& command_line) {
  logging::initialize("etcd", logging::Level::info, logging::Format::json);
  try {
    const Settings settings = resolve_settings(command_line);
    for (const node::Finding& finding : check_flags(settings)) {
      if (finding.severity == node::Severity::error) {
        throw cli::UsageError(finding.message);
      }
    }
    const node::Options options = translate(settings, cli::process_environment);
    logging::initialize(options.id.text, options.log_level, options.log_format);
    log_unused_settings(settings);
    return node::run_node(options) == 0 ? 0 : 1;
  } catch (const std::exception& error) {
    logging::log_error("cannot run node", {{"detail", cli::redact_url_credentials(error.what())}});
    return 1;
  }
}

// Removes -json or `-o json`, which etcd's flags do not include. Returns true if it was there.
bool take_json_flag(std::vector<std::string>& arguments) {
  const std::vector<std::vector<std::string>> spellings = {
      {"-json"}, {"--json"}, {"-o", "json"}, {"-o=json"}};
  for (const std::vector<std::string>& spelling : spellings) {
    const auto found =
        std::search(arguments.begin(), arguments.end(), spelling.begin(), spelling.end());
    if (found != arguments.end()) {
      arguments.erase(found, found + std::ssize(spelling));
      return true;
    }
  }
  return false;
}

int run_check(const Settings& command_line, bool json) {
  logging::initialize("etcd", logging::Level::warn, logging::Format::text);
  node::Findings findings;
  try {
    const Settings settings = resolve_settings(command_line);
    findings = check_flags(settings);
    for (const std::string& name : settings.unknown) {
      findings.push_back({node::Severity::warning, name + " is ignored: etcd has no such setting"});
    }
    node::Options options = translate(settings, cli::process_environment);
    options.json = json;
    return node::run_preflight_checks(options, findings);
  } catch (const std::exception& error) {
    findings.push_back({node::Severity::error, cli::redact_url_credentials(error.what())});
    node::print_findings("flags", findings, json);
    return 1;
  }
}

}  // namespace

cli::Command& add_etcd_command(cli::Command& graftd) {
  return graftd.add_command(
      {.name = "etcd",
       .operands = "[check [-json]] [flags of etcd]",
       .summary = "run a member from etcd's flags, variables or YAML file",
       .description =
           "A binary or link named etcd runs this command. Each flag of etcd is honored, refused "
           "with the reason, or ignored with one log line; `graftd etcd --help` lists them. Every "
           "flag can also be set in the environment, such as ETCD_DATA_DIR. A setting of `graftd "
           "node` that etcd lacks is read from its variable, such as GRAFTD_VIZOR.\n"
           "The data directory may be that of a stopped etcd member. With `check` before the "
           "flags, the command only reports what would prevent that, and can run beside etcd.",
       .examples = "graftd etcd --name kv1 --data-dir /var/lib/etcd",
       .list_flags = flags_help,
       .env_prefix = ""},
      [](const cli::Invocation& invocation) {
        return run_etcd_command(invocation.command, invocation.operands);
      });
}

int run_etcd_command(const cli::Command& command, const std::vector<std::string>& arguments) {
  const bool only_checks = !arguments.empty() && arguments.front() == "check";
  std::vector<std::string> flags(arguments.begin() + (only_checks ? 1 : 0), arguments.end());
  bool json = false;
  if (only_checks) {
    json = take_json_flag(flags);
  }
  Settings settings;
  try {
    settings = parse_command_line(flags);
  } catch (const cli::UsageError& error) {
    std::cerr << "graftd etcd: " << cli::redact_url_credentials(error.what())
              << "\nTry: graftd etcd --help\n";
    return 2;
  }
  if (settings.wants_help) {
    std::cout << cli::help_text(command);
    return 0;
  }
  if (settings.version) {
    // Scripts read the third word, or the line that contains "Version".
    std::cout << fmt::format(
        "etcd Version: {}\nImplemented by graftd {}\n", net::etcd_server_version, GRAFTD_VERSION);
    return 0;
  }
  return only_checks ? run_check(settings, json) : run_member(settings);
}

}  // namespace graftd::etcdmain
