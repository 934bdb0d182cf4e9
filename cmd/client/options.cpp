#include "cmd/client/options.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/client/login.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/encoding/url_userinfo.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

namespace graftd::client {
namespace {

constexpr std::uint16_t default_port = 11000;
constexpr Duration timeout_min = std::chrono::milliseconds(10);
constexpr Duration timeout_max = std::chrono::hours(1);

// The flags of all subcommands. Addresses stay text until -certs is known.
struct Flags {
  Options options;
  std::string endpoints;
  std::string revision;
  bool is_exact = false;
  bool is_glob = false;
};

Duration parse_interval(const std::string& flag, const std::string& text) {
  const Duration duration = cli::parse_duration_flag(flag, text);
  if (duration < timeout_min || duration > timeout_max) {
    throw cli::UsageError(fmt::format("{}: {} is not between 10ms and 1h", flag, text));
  }
  return duration;
}

OutputFormat parse_output(const std::string& flag, const std::string& text) {
  return cli::parse_choice<OutputFormat>(
      flag,
      text,
      {{"text", OutputFormat::text}, {"json", OutputFormat::json}, {"raw", OutputFormat::raw}});
}

std::optional<Duration> parse_repeat_interval(const std::string& flag, const std::string& text) {
  return text == "auto" ? std::chrono::seconds(2) : parse_interval(flag, text);
}

std::optional<Duration> parse_ttl(const std::string& flag, const std::string& text) {
  const Duration duration = cli::parse_duration_flag(flag, text);
  if (duration < std::chrono::seconds(1)) {
    throw cli::UsageError(
        fmt::format("{}: {} is less than 1s, so the lease could expire during any leader election",
                    flag,
                    text));
  }
  return duration;
}

// Checks that `text` is a positive revision number, and returns it unchanged.
std::string parse_revision(const std::string& flag, const std::string& text) {
  const bool is_number = text.find_first_not_of("0123456789") == std::string::npos;
  if (!is_number || text == "0") {
    throw cli::UsageError(
        fmt::format("{}: \"{}\" is not a revision; `graftd client -o json get KEY` prints the "
                    "revision of a key",
                    flag,
                    text));
  }
  return text;
}

std::string parse_vizor_url(const std::string& flag, const std::string& url) {
  if (!parse_endpoint(net::strip_userinfo(url))) {
    throw cli::UsageError(fmt::format("{}: \"{}\" is not a vizor URL such as http://127.0.0.1:8090",
                                      flag,
                                      net::strip_userinfo(url)));
  }
  return url;
}

void declare_common_flags(cli::Command& client, Flags& flags) {
  Options& options = flags.options;
  client
      .option("endpoints",
              flags.endpoints,
              "client addresses of the nodes, tried in order (default 127.0.0.1:11000)")
      .placeholder("HOST:PORT,...");
  client
      .option("timeout",
              options.timeout,
              "total time limit, including retries (default 5s)",
              parse_interval)
      .placeholder("TIME");
  client
      .option("o",
              options.output,
              "output format: text (default), json (same as -json), or raw (the value without a "
              "newline)",
              parse_output)
      .placeholder("text|json|raw");
  cli::declare_credential_flags(client, options.credentials);
  cli::declare_etcdctl_flags(client, options.credentials);
}

bool is_one_of(const cli::Command& command, std::initializer_list<std::string_view> names) {
  return std::ranges::contains(names, command.name());
}

// Declares the flags that select what `command` reads or writes.
void declare_key_flags(cli::Command& command, Options& options) {
  if (is_one_of(command, {"get", "bench", "members", "ls", "history", "du", "snapshot"})) {
    command.flag("local", options.local, "read the node's local state, which may be stale");
  }
  if (is_one_of(command, {"status"})) {
    command.flag("cluster", options.all_members, "query all members, not only the endpoints");
  }
  if (is_one_of(command, {"get", "del", "watch", "history"})) {
    command.flag("prefix", options.prefix, "treat KEY as a prefix");
  }
  if (is_one_of(command, {"get"})) {
    command.flag("keys-only", options.keys_only, "print keys without their values");
    command.flag("decode", options.decodes, "print Kubernetes objects, JSON and bytes legibly");
  }
  if (is_one_of(command, {"del"})) {
    command.flag(
        "yes", options.is_confirmed, "with an empty prefix, delete all keys without asking");
  }
  if (is_one_of(command, {"put", "lock", "elect", "token"})) {
    command
        .option("ttl",
                options.ttl,
                "TTL of the key or token, or of the lock's lease (default for locks: 10s)",
                parse_ttl)
        .placeholder("TIME");
  }
  if (is_one_of(command, {"put"})) {
    command.option("lease", options.lease, "attach the key to this lease").placeholder("ID");
  }
  if (is_one_of(command, {"put", "del"})) {
    command
        .option("if-revision",
                options.if_revision,
                "change the key only if it was last modified at this revision",
                parse_revision)
        .placeholder("N");
  }
  if (is_one_of(command, {"put"})) {
    command.flag("if-absent", options.if_absent, "write only if the key does not exist");
  }
}

void declare_revert_flags(cli::Command& command, Flags& flags) {
  viz::revert::Scope& scope = flags.options.scope;
  command.flag("exact",
               flags.is_exact,
               "treat each operand as one key, not as a prefix; this also overwrites a live "
               "Kubernetes object, and restores one that is otherwise left to its controller");
  command.flag("glob",
               flags.is_glob,
               "treat each operand as a pattern for whole keys, in which * also matches slashes");
  command
      .option("namespace",
              scope.name_space,
              "revert only this Kubernetes namespace and its objects (default PREFIX: /registry/)")
      .placeholder("NAME");
  command.flag("deleted", scope.only_deleted, "only bring back deleted keys, and change no other");
  command.flag("leased",
               scope.with_leased,
               "also revert keys that have or had a lease, which can give a lock two holders");
  command.flag("destructive",
               scope.is_destructive,
               "also overwrite and delete live Kubernetes objects, which bypasses their finalizers "
               "and can erase volumes");
  command.flag(
      "force",
      scope.is_forced,
      "write Kubernetes objects even while kube-controller-manager runs, and also those that were "
      "being deleted or whose encryption key seems to be retired");
  command.flag("yes", flags.options.is_confirmed, "make the changes without asking");
}

// Declares the flags of the commands that look into the past or at the load.
void declare_inspection_flags(cli::Command& command, Flags& flags) {
  Options& options = flags.options;
  const auto declare_when = [&](const char* name, When& target, const char* help) {
    command
        .option(name,
                target,
                fmt::format("{}: a revision, a time such as 2026-12-29T14:05:00Z, or 10m for ten "
                            "minutes ago",
                            help),
                cli::parse_when)
        .placeholder("REVISION|TIME");
  };
  if (is_one_of(command, {"get", "ls", "du"})) {
    declare_when(
        "at", options.at, command.name() == "du" ? "with -from" : "read the store as it was");
  }
  if (is_one_of(command, {"get", "ls"})) {
    command.option("revision", flags.revision, "the same as -at N", parse_revision)
        .placeholder("N");
  }
  if (is_one_of(command, {"history", "watch"})) {
    declare_when("since", options.since, "begin here");
  }
  if (is_one_of(command, {"history"})) {
    declare_when("until", options.at, "end here");
    command.flag("diff", options.shows_diffs, "show how each change has altered the value");
  }
  if (is_one_of(command, {"history", "du", "top"})) {
    command
        .option("limit",
                options.limit,
                "print at most this many rows (default: all changes, 30 segments, 10 clients)",
                1,
                10'000)
        .placeholder("N");
  }
  if (is_one_of(command, {"get", "ls", "du", "history", "revert"})) {
    command
        .option("from", options.from, "read the past from this archive or backup, not the cluster")
        .placeholder("DIR|FILE");
  }
  if (is_one_of(command, {"revert"})) {
    declare_when("to", options.at, "the state to return to");
    declare_revert_flags(command, flags);
  }
}

void declare_other_flags(cli::Command& command, Flags& flags) {
  Options& options = flags.options;
  // Every command accepts -w, so that one that writes can explain why it cannot be repeated.
  cli::Flag& repeat = command.option("w",
                                     options.repeat_interval,
                                     "repeat the command at this interval (default 2s)",
                                     parse_repeat_interval);
  repeat.make_value_optional().placeholder("TIME");
  if (!is_one_of(command, {"get", "status", "members", "leader", "top"})) {
    repeat.hide();
  }
  if (is_one_of(command, {"token"})) {
    command.option("role", options.roles, "also create the user, with these roles")
        .placeholder("ROLE,...");
  }
  if (is_one_of(command, {"put", "get", "del", "bench"})) {
    command
        .option("vizor",
                options.vizor_url,
                "report requests and responses to this vizor (http://host:8090), which checks "
                "them for linearizability",
                parse_vizor_url)
        .placeholder("URL");
  }
  if (is_one_of(command, {"bench"})) {
    bench::declare_flags(command, options.bench);
  }
}

void reject_conflicts(const Flags& flags) {
  const Options& options = flags.options;
  if (options.ttl && !options.lease.empty()) {
    throw cli::UsageError("-ttl and -lease cannot be combined: -ttl creates a new lease");
  }
  if (!options.at.is_latest() && !flags.revision.empty()) {
    throw cli::UsageError("-at and -revision cannot be combined");
  }
  if (flags.is_exact && flags.is_glob) {
    throw cli::UsageError("-exact and -glob cannot be combined");
  }
  if (!options.from.empty() && options.repeat_interval) {
    throw cli::UsageError("-from and -w cannot be combined, because the past does not change");
  }
  if (options.if_absent && !options.if_revision.empty()) {
    throw cli::UsageError("-if-absent and -if-revision cannot be combined");
  }
  if (options.prefix && !options.if_revision.empty()) {
    throw cli::UsageError(
        "-prefix and -if-revision cannot be combined, because a condition applies to one key; use "
        "txn");
  }
  cli::require_tls_for("-endpoints", flags.endpoints, options.credentials);
  cli::require_certs_for("-vizor", options.vizor_url, options.credentials.certs);
  if (options.bench.api == bench::Api::etcd && options.bench.sessions) {
    throw cli::UsageError("-sessions cannot be used with -api etcd");
  }
  if (options.bench.api == bench::Api::etcd && !options.vizor_url.empty()) {
    throw cli::UsageError(
        "-vizor: cannot be combined with -api etcd; vizor checks only graftd's HTTP API");
  }
}

Options validate(Flags flags, const cli::Invocation& invocation) {
  const cli::Command& client = invocation.command.program();
  cli::resolve_etcdctl_flags(flags.options.credentials, flags.endpoints, invocation.environment);
  Options options = flags.options;
  options.has_explicit_endpoints =
      client.find_flag("endpoints")->is_set() || !flags.endpoints.empty();
  options.endpoints = cli::parse_endpoints(
      "-endpoints", options.has_explicit_endpoints ? flags.endpoints : "127.0.0.1", default_port);
  options.has_explicit_timeout = client.find_flag("timeout")->is_set();
  reject_conflicts(flags);
  if (!flags.revision.empty()) {
    options.at = cli::parse_when("-revision", flags.revision);
  }
  if (flags.is_exact) {
    options.scope.match = viz::revert::Scope::Match::exact;
  } else if (flags.is_glob) {
    options.scope.match = viz::revert::Scope::Match::glob;
  } else {
    options.scope.match = viz::revert::Scope::Match::prefix;
  }
  const std::vector<std::string> path = invocation.command.path();
  options.arguments.assign(path.begin() + std::ssize(client.path()), path.end());
  options.arguments.insert(
      options.arguments.end(), invocation.operands.begin(), invocation.operands.end());
  if (std::string& password = options.credentials.password;
      password.empty() && !options.credentials.user.empty() && uses_cluster(options)) {
    password = cli::read_password(invocation.streams, options.credentials.user);
    options.is_password_redirected = invocation.streams.in_is_redirected;
  }
  options.operands_before_separator = invocation.operands_before_separator;
  if (invocation.command.name() == "du" && !options.has_explicit_timeout) {
    options.timeout = std::chrono::minutes(1);  // It visits every key and change.
  }
  return options;
}

}  // namespace

void declare_command(cli::Command& graftd, cli::OptionsHandler<Options> handler) {
  cli::Command& client = graftd.add_command(
      {.name = "client",
       .operands = "[flags] COMMAND ...",
       .summary = "read and write keys, and manage the cluster",
       .description =
           "Some commands have additional flags; see, for example, `graftd client get --help`.",
       .sections =
           {{"Exit codes",
             "0 success, 1 negative result (key not found, request rejected), 2 usage error, 3 "
             "no endpoint reachable, no quorum, or the outcome of a write is unknown."},
            {"Environment",
             "GRAFTD_ENDPOINTS, GRAFTD_TIMEOUT, GRAFTD_O, GRAFTD_CERTS, GRAFTD_TOKEN and "
             "GRAFTD_TOKEN_FILE set those flags, and etcdctl's flags use its ETCDCTL_* variables. "
             "The other flags have no variables, and one such as GRAFTD_TTL is an error."}},
       .examples = "graftd client -endpoints 127.0.0.1:11000,127.0.0.1:11001 put user kj",
       .refuses_empty_values = true,
       .refuses_ignored_variables = true});
  Flags& flags = client.make_state<Flags>();
  declare_common_flags(client, flags);
  client.require_subcommand();
  client.set_action([&flags, handler = std::move(handler)](const cli::Invocation& invocation) {
    return handler(validate(flags, invocation), invocation);
  });
  for (const Subcommand& subcommand : subcommands()) {
    cli::CommandSpec spec = subcommand.spec;
    spec.unlisted_in_subcommands = true;
    // These flags change what a command does, so a variable that was meant for something else, such
    // as the GRAFTD_LEASE that `lock` gives its program, must not set them.
    spec.env_prefix = "";
    cli::Command& command = client.add_command(std::move(spec));
    declare_key_flags(command, flags.options);
    declare_inspection_flags(command, flags);
    declare_other_flags(command, flags);
  }
}

bool uses_cluster(const Options& options) {
  return options.from.empty() || options.arguments.front() == "revert";
}

void configure_credentials(const Options& options, const cli::Environment& environment) {
  const std::string explicit_token =
      cli::resolve_token(options.credentials, environment("GRAFTD_TOKEN"));
  const std::string token =
      explicit_token.empty() ? load_login_token(options, environment) : explicit_token;
  cli::set_process_credentials(
      {.certificates = cli::load_client_certificates(options.credentials, "graftd client"),
       .token = options.bench.api == bench::Api::etcd ? "" : token},
      options.endpoints);
}

}  // namespace graftd::client
