#include "cmd/client/options.hpp"

#include "cmd/cli/arguments.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/client/login.hpp"
#include "cmd/client/put_value_argument.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/suggest_flag.hpp"
#include "net/url_userinfo.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>

namespace graftd {
namespace {

constexpr std::uint16_t port_default = 11000;
constexpr std::uint16_t etcd_port_default = 2379;
constexpr Duration timeout_min = std::chrono::milliseconds(10);
constexpr Duration timeout_max = std::chrono::hours(1);

struct Words {
  std::string endpoints = "127.0.0.1:11000";
  std::string timeout = "5s";
  std::string output = "text";
  bool local = false;
  bool cluster = false;
  bool prefix = false;
  bool keys = false;
  std::string revision;
  std::string since;
  std::string ttl;
  std::string lease;
  std::string if_revision;
  bool if_absent = false;
  std::string watch;
  std::string roles;
  std::string from;
  bool overwrite = false;
  bool compact = false;
  std::string vizor;
  CredentialWords credentials;
  BenchWords bench;
};

void declare(CLI::App& app, Words& words) {
  app.set_help_flag();
  app.add_option("--endpoints",
                 words.endpoints,
                 "client addresses of the nodes, tried in order (default 127.0.0.1:11000)")
      ->type_name("HOST:PORT,...");
  app.add_option("--timeout", words.timeout, "total time limit, including retries (default 5s)")
      ->type_name("TIME");
  app.add_option("--o",
                 words.output,
                 "output format: text (default), json, or raw (the value without a newline)")
      ->type_name("text|json|raw");
  app.add_option("--certs", words.credentials.certs, certs_help)->type_name("DIR");
  app.add_option("--token", words.credentials.token, token_help)->type_name("TOKEN");
  app.add_option("--token-file", words.credentials.token_file, token_file_help)->type_name("FILE");
  app.add_flag("--local", words.local, "read the node's local state, which may be stale");
  app.add_flag("--cluster", words.cluster, "query all members, not only the endpoints");
  app.add_flag("--prefix", words.prefix, "treat KEY as a prefix");
  app.add_flag("--keys-only", words.keys, "print keys without their values");
  app.add_option("--revision", words.revision, "read the store as of this revision")
      ->type_name("N");
  app.add_option("--since", words.since, "start at this revision (inclusive)")->type_name("N");
  app.add_option("--ttl",
                 words.ttl,
                 "TTL of the key or token, or of the lock's lease (default for locks: 10s)")
      ->type_name("TIME");
  app.add_option("--lease", words.lease, "attach the key to this lease")->type_name("ID");
  app.add_option("--if-revision",
                 words.if_revision,
                 "change the key only if it was last modified at this revision")
      ->type_name("N");
  app.add_flag("--if-absent", words.if_absent, "write only if the key does not exist");
  app.add_option("--w", words.watch, "repeat the command at this interval (default 2s)")
      ->type_name("TIME")
      ->expected(0, 1);
  app.add_option("--role", words.roles, "also create the user, with these roles")
      ->type_name("ROLE,...");
  app.add_option("--from", words.from, "client addresses of the etcd cluster to copy from")
      ->type_name("HOST:PORT,...");
  app.add_flag("--overwrite", words.overwrite, "delete keys that exist in graftd but not in etcd");
  app.add_flag(
      "--compact", words.compact, "check etcd: also compact, which affects all keys of the store");
  app.add_option("--vizor",
                 words.vizor,
                 "report requests and responses to this vizor (http://host:8090), which checks "
                 "them for linearizability")
      ->type_name("URL");
}

// A flag that means nothing to most verbs.
struct Particular {
  std::string_view flag;
  std::array<std::string_view, 5> verbs;
};

constexpr std::array<Particular, 16> particulars = {
    {{"local", {"get", "bench", "members", "ls", "check"}},
     {"cluster", {"status"}},
     {"prefix", {"get", "del", "watch"}},
     {"keys-only", {"get"}},
     {"revision", {"get", "ls"}},
     {"since", {"watch"}},
     {"ttl", {"put", "lock", "elect", "token"}},
     {"role", {"token"}},
     {"lease", {"put"}},
     {"if-revision", {"put", "del"}},
     {"if-absent", {"put"}},
     {"w", {"get", "status", "members", "leader"}},
     {"from", {"migrate"}},
     {"overwrite", {"migrate"}},
     {"compact", {"check"}},
     {"vizor", {"put", "get", "del", "bench"}}}};

bool knows(std::string_view verb, const FlagText& flag) {
  const auto* one = std::ranges::find(particulars, flag.name, &Particular::flag);
  return one != particulars.end() && std::ranges::find(one->verbs, verb) != one->verbs.end();
}

// What a verb does not know is a mistake, never ignored. -w has a sentence of its own.
void refuse_misfits(const CLI::App& app, const std::string& verb) {
  for (const Particular& one : particulars) {
    const std::string flag(one.flag);
    if (one.flag != "w" && app.get_option("--" + flag)->count() > 0 &&
        std::ranges::find(one.verbs, verb) == one.verbs.end()) {
      throw BadUsage("-" + flag + " does not apply to " + verb);
    }
  }
}

std::vector<FlagText> bench_flags() {
  BenchWords words;
  CLI::App app;
  app.set_help_flag();
  words.declare(app);
  return flag_texts(app);
}

// Of the flags of bench, check knows one.
constexpr std::string_view flag_of_check = "duration";

void refuse_load_for_check(const CLI::App& app) {
  for (const FlagText& flag : bench_flags()) {
    if (flag.name != flag_of_check && app.get_option("--" + flag.name)->count() > 0) {
      throw BadUsage("-" + flag.name + " does not apply to check");
    }
  }
}

// Only bench and check know its flags.
bool asks_for_bench(const std::vector<std::string>& arguments) {
  Words words;
  CLI::App app;
  declare(app, words);
  words.bench.declare(app);
  const Parsed parsed = parse(app, arguments, [](const std::string&) { return std::nullopt; });
  const ClientVerb* verb = find_verb(parsed.positionals);
  if (verb != nullptr && !parsed.help) {
    refuse_misfits(app, verb->manual.name);
  }
  const bool is_check = verb != nullptr && verb->manual.name == "check";
  if (is_check && !parsed.help) {
    refuse_load_for_check(app);
  }
  return is_check || (verb != nullptr && verb->manual.name == "bench");
}

std::optional<Duration> parse_watch(const std::string& text) {
  constexpr Duration often = std::chrono::milliseconds(10);
  if (text.empty()) {
    return std::nullopt;
  }
  const Duration between = text == "auto" ? std::chrono::seconds(2) : parse_duration("-w", text);
  if (between < often || between > timeout_max) {
    throw BadUsage("-w: " + text + " is not between 10ms and 1h");
  }
  return between;
}

std::optional<Duration> parse_ttl(const std::string& text) {
  if (text.empty()) {
    return std::nullopt;
  }
  const Duration time = parse_duration("-ttl", text);
  if (time < std::chrono::seconds(1)) {
    throw BadUsage("-ttl: " + text +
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

CredentialWords parse_credentials(const Words& words) {
  require_certs_for("-endpoints", words.endpoints, words.credentials.certs);
  require_certs_for("-vizor", words.vizor, words.credentials.certs);
  if (words.from.find("https://") != std::string::npos) {
    throw BadUsage(
        "-from: TLS connections to etcd are not supported; use an http:// address, or pass an etcd "
        "snapshot to `graftd restore`");
  }
  return words.credentials;
}

std::string parse_vizor(const std::string& url) {
  if (!url.empty() && !std::holds_alternative<HostPort>(read_endpoint(without_login(url)))) {
    throw BadUsage("-vizor: \"" + without_login(url) +
                   "\" is not a vizor URL such as http://127.0.0.1:8090");
  }
  return url;
}

}  // namespace

ClientOptions parse_client_options(const std::vector<std::string>& typed,
                                   const Environment& environment) {
  if (const auto strange = find_strange_flag(typed)) {
    throw BadUsage(strange->sentence);
  }
  const std::vector<std::string> arguments = with_value_marked(typed, client_flags());
  Words words;
  CLI::App app;
  declare(app, words);
  const bool bench = asks_for_bench(arguments);
  if (bench) {
    words.bench.declare(app);
  }
  Parsed parsed = parse(app, arguments, environment);
  ClientOptions options{
      .help = parsed.help, .endpoints = {}, .words = std::move(parsed.positionals)};
  if (options.help) {
    return options;
  }
  options.endpoints_told = app.get_option("--endpoints")->count() > 0;
  options.endpoints = parse_endpoints("-endpoints", words.endpoints, port_default);
  options.timeout = parse_duration("-timeout", words.timeout);
  if (options.timeout < timeout_min || options.timeout > timeout_max) {
    throw BadUsage("-timeout: " + words.timeout + " is not between 10ms and 1h");
  }
  if (app.get_option("--timeout")->count() > 0) {
    options.glance = options.timeout;
  }
  options.output = parse_choice<Output>(
      "-o", words.output, {{"text", Output::text}, {"json", Output::json}, {"raw", Output::raw}});
  options.local = words.local;
  options.cluster = words.cluster;
  options.prefix = words.prefix;
  options.keys_only = words.keys;
  options.revision = parse_revision("-revision", words.revision);
  options.since = parse_revision("-since", words.since);
  options.ttl = parse_ttl(words.ttl);
  options.lease = words.lease;
  if (options.ttl && !options.lease.empty()) {
    throw BadUsage("-ttl and -lease cannot be combined: -ttl creates a new lease");
  }
  options.if_revision = parse_revision("-if-revision", words.if_revision);
  options.if_absent = words.if_absent;
  if (options.if_absent && !options.if_revision.empty()) {
    throw BadUsage("-if-absent and -if-revision cannot be combined");
  }
  options.watch = parse_watch(words.watch);
  if (!words.from.empty()) {
    options.from = parse_endpoints("-from", words.from, etcd_port_default);
  }
  options.roles = words.roles;
  options.overwrite = words.overwrite;
  options.compact = words.compact;
  options.credentials = parse_credentials(words);
  options.vizor_url = parse_vizor(words.vizor);
  if (bench) {
    options.bench = read_bench_options(words.bench);
    if (options.bench.api == BenchApi::etcd && !options.vizor_url.empty()) {
      throw BadUsage(
          "-vizor: cannot be combined with -api etcd; vizor checks only graftd's HTTP API");
    }
  }
  return options;
}

void use_credentials_of(const ClientOptions& options, const Environment& environment) {
  const std::string named = token_of(options.credentials, environment("GRAFTD_TOKEN"));
  const std::string token = named.empty() ? kept_login(options, environment) : named;
  use_credentials({.certificates = client_certificates(options.credentials.certs, "graftd client"),
                   .token = options.bench.api == BenchApi::etcd ? "" : token});
}

std::vector<FlagText> client_flags() {
  Words words;
  CLI::App app;
  declare(app, words);
  return flag_texts(app);
}

std::vector<FlagText> common_flags() {
  std::vector<FlagText> flags = client_flags();
  std::erase_if(flags, [](const FlagText& flag) {
    return std::ranges::find(particulars, flag.name, &Particular::flag) != particulars.end();
  });
  return flags;
}

std::vector<FlagText> flags_of_verb(std::string_view verb) {
  std::vector<FlagText> flags = client_flags();
  std::erase_if(flags, [&](const FlagText& flag) { return !knows(verb, flag); });
  for (FlagText& flag : flags) {
    flag.alone = true;
  }
  for (FlagText& flag : bench_flags()) {
    if (verb == "bench" || (verb == "check" && flag.name == flag_of_check)) {
      flags.push_back(std::move(flag));
    }
  }
  return flags;
}

}  // namespace graftd
