#include "cmd/client/options.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/client/login.hpp"
#include "cmd/client/subcommands.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <initializer_list>

namespace graftd {
namespace {

constexpr std::uint16_t port_default = 11000;
constexpr std::uint16_t etcd_port_default = 2379;
constexpr Duration timeout_min = std::chrono::milliseconds(10);
constexpr Duration timeout_max = std::chrono::hours(1);

// The flags of all subcommands. Addresses stay text until -certs is known.
struct ClientFlags {
  ClientOptions options;
  std::string endpoints = "127.0.0.1:11000";
  std::string from;
};

Duration parse_interval(const std::string& flag, const std::string& text) {
  const Duration time = parse_duration(flag, text);
  if (time < timeout_min || time > timeout_max) {
    throw BadUsage(flag + ": " + text + " is not between 10ms and 1h");
  }
  return time;
}

Output parse_output(const std::string& flag, const std::string& text) {
  return parse_choice<Output>(
      flag, text, {{"text", Output::text}, {"json", Output::json}, {"raw", Output::raw}});
}

std::optional<Duration> parse_watch(const std::string& flag, const std::string& text) {
  if (text.empty()) {
    return std::nullopt;
  }
  return text == "auto" ? std::chrono::seconds(2) : parse_interval(flag, text);
}

std::optional<Duration> parse_ttl(const std::string& flag, const std::string& text) {
  if (text.empty()) {
    return std::nullopt;
  }
  const Duration time = parse_duration(flag, text);
  if (time < std::chrono::seconds(1)) {
    throw BadUsage(flag + ": " + text +
                   " is less than 1s, so the lease could expire during any leader election");
  }
  return time;
}

// A number that an answer has told.
std::string parse_revision(const std::string& flag, const std::string& text) {
  const bool is_number = text.find_first_not_of("0123456789") == std::string::npos;
  if (!is_number || text == "0") {
    throw BadUsage(
        flag + ": \"" + text +
        "\" is not a revision; `graftd client -o json get KEY` prints the revision of a key");
  }
  return text;
}

std::string parse_vizor(const std::string& flag, const std::string& url) {
  if (!url.empty() && !std::holds_alternative<HostPort>(read_endpoint(without_login(url)))) {
    throw BadUsage(flag + ": \"" + without_login(url) +
                   "\" is not a vizor URL such as http://127.0.0.1:8090");
  }
  return url;
}

void declare_common_flags(CliCommand& client, ClientFlags& flags) {
  ClientOptions& options = flags.options;
  client
      .option("endpoints",
              flags.endpoints,
              "client addresses of the nodes, tried in order (default 127.0.0.1:11000)")
      ->type_name("HOST:PORT,...");
  client
      .option("timeout",
              options.timeout,
              "total time limit, including retries (default 5s)",
              parse_interval)
      ->type_name("TIME");
  client
      .option("o",
              options.output,
              "output format: text (default), json, or raw (the value without a newline)",
              parse_output)
      ->type_name("text|json|raw");
  declare_credentials(client, options.credentials);
}

bool is_one_of(const CliCommand& command, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, command.get_name()) > 0;
}

// Declares the flags that select what `command` reads or writes.
void declare_key_flags(CliCommand& command, ClientOptions& options) {
  if (is_one_of(command, {"get", "bench", "members", "ls", "check"})) {
    command.flag("local", options.local, "read the node's local state, which may be stale");
  }
  if (is_one_of(command, {"status"})) {
    command.flag("cluster", options.cluster, "query all members, not only the endpoints");
  }
  if (is_one_of(command, {"get", "del", "watch"})) {
    command.flag("prefix", options.prefix, "treat KEY as a prefix");
  }
  if (is_one_of(command, {"get"})) {
    command.flag("keys-only", options.keys_only, "print keys without their values");
  }
  if (is_one_of(command, {"get", "ls"})) {
    command
        .option("revision", options.revision, "read the store as of this revision", parse_revision)
        ->type_name("N");
  }
  if (is_one_of(command, {"watch"})) {
    command.option("since", options.since, "start at this revision (inclusive)", parse_revision)
        ->type_name("N");
  }
  if (is_one_of(command, {"put", "lock", "elect", "token"})) {
    command
        .option("ttl",
                options.ttl,
                "TTL of the key or token, or of the lock's lease (default for locks: 10s)",
                parse_ttl)
        ->type_name("TIME");
  }
  if (is_one_of(command, {"put"})) {
    command.option("lease", options.lease, "attach the key to this lease")->type_name("ID");
  }
  if (is_one_of(command, {"put", "del"})) {
    command
        .option("if-revision",
                options.if_revision,
                "change the key only if it was last modified at this revision",
                parse_revision)
        ->type_name("N");
  }
  if (is_one_of(command, {"put"})) {
    command.flag("if-absent", options.if_absent, "write only if the key does not exist");
  }
}

void declare_other_flags(CliCommand& command, ClientFlags& flags) {
  ClientOptions& options = flags.options;
  // Every command accepts -w, so that one that writes can explain why it cannot be repeated.
  CLI::Option* repeat = command.option(
      "w", options.watch, "repeat the command at this interval (default 2s)", parse_watch);
  make_value_optional(repeat)->type_name("TIME");
  if (!is_one_of(command, {"get", "status", "members", "leader"})) {
    repeat->group("");
  }
  if (is_one_of(command, {"token"})) {
    command.option("role", options.roles, "also create the user, with these roles")
        ->type_name("ROLE,...");
  }
  if (is_one_of(command, {"migrate"})) {
    command.option("from", flags.from, "client addresses of the etcd cluster to copy from")
        ->type_name("HOST:PORT,...");
    command.flag(
        "overwrite", options.overwrite, "delete keys that exist in graftd but not in etcd");
  }
  if (is_one_of(command, {"check"})) {
    command.flag("compact",
                 options.compact,
                 "check etcd: also compact, which affects all keys of the store");
    declare_duration_flag(command, options.bench);
  }
  if (is_one_of(command, {"put", "get", "del", "bench"})) {
    command
        .option("vizor",
                options.vizor_url,
                "report requests and responses to this vizor (http://host:8090), which checks "
                "them for linearizability",
                parse_vizor)
        ->type_name("URL");
  }
  if (is_one_of(command, {"bench"})) {
    declare_bench_flags(command, options.bench);
  }
}

void reject_conflicts(const ClientFlags& flags) {
  const ClientOptions& options = flags.options;
  if (options.ttl && !options.lease.empty()) {
    throw BadUsage("-ttl and -lease cannot be combined: -ttl creates a new lease");
  }
  if (options.if_absent && !options.if_revision.empty()) {
    throw BadUsage("-if-absent and -if-revision cannot be combined");
  }
  require_certs_for("-endpoints", flags.endpoints, options.credentials.certs);
  require_certs_for("-vizor", options.vizor_url, options.credentials.certs);
  if (flags.from.find("https://") != std::string::npos) {
    throw BadUsage(
        "-from: TLS connections to etcd are not supported; use an http:// address, or pass an etcd "
        "snapshot to `graftd restore`");
  }
  if (options.bench.api == BenchApi::etcd && options.bench.sessions) {
    throw BadUsage("-sessions cannot be used with -api etcd");
  }
  if (options.bench.api == BenchApi::etcd && !options.vizor_url.empty()) {
    throw BadUsage(
        "-vizor: cannot be combined with -api etcd; vizor checks only graftd's HTTP API");
  }
}

ClientOptions validate(const ClientFlags& flags, const Invocation& call) {
  const CliCommand& client = call.command.program();
  ClientOptions options = flags.options;
  options.endpoints = parse_endpoints("-endpoints", flags.endpoints, port_default);
  options.endpoints_told = client.count("--endpoints") > 0;
  if (client.count("--timeout") > 0) {
    options.glance = options.timeout;
  }
  if (!flags.from.empty()) {
    options.from = parse_endpoints("-from", flags.from, etcd_port_default);
  }
  reject_conflicts(flags);
  const std::vector<std::string> path = call.command.path();
  options.words.assign(path.begin() + std::ssize(client.path()), path.end());
  options.words.insert(options.words.end(), call.operands.begin(), call.operands.end());
  return options;
}

}  // namespace

void declare_client(CliCommand& graftd, OptionsHandler<ClientOptions> handler) {
  CliCommand& client = graftd.add_command(
      {.name = "client",
       .operands = "[flags] COMMAND ...",
       .summary = "read and write keys, and manage the cluster",
       .text = "Some commands have additional flags; see, for example, `graftd client get --help`.",
       .notes =
           {{"Exit codes",
             "0 success, 1 negative result (key not found, request rejected), 2 usage error, 3 "
             "no endpoint reachable, no quorum, or the outcome of a write is unknown."},
            {"Environment",
             "every flag can also be set by an environment variable, such as GRAFTD_ENDPOINTS "
             "for -endpoints."}},
       .examples = "graftd client -endpoints 127.0.0.1:11000,127.0.0.1:11001 put user kj"});
  ClientFlags& flags = client.make_state<ClientFlags>();
  declare_common_flags(client, flags);
  client.require_subcommand(1);
  client.set_action([&flags, handler = std::move(handler)](const Invocation& call) {
    return handler(validate(flags, call), call);
  });
  for (const ClientVerb& verb : client_verbs()) {
    CommandSpec spec = verb.spec;
    spec.unlisted_in_subcommands = true;
    CliCommand& command = client.add_command(std::move(spec));
    declare_key_flags(command, flags.options);
    declare_other_flags(command, flags);
  }
}

void use_credentials_of(const ClientOptions& options, const Environment& environment) {
  const std::string named = token_of(options.credentials, environment("GRAFTD_TOKEN"));
  const std::string token = named.empty() ? kept_login(options, environment) : named;
  use_credentials({.certificates = client_certificates(options.credentials.certs, "graftd client"),
                   .token = options.bench.api == BenchApi::etcd ? "" : token});
}

}  // namespace graftd
