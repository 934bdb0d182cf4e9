#include "cmd/etcd/translate.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/etcd/config_file.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd::etcdmain {
namespace {

using namespace std::chrono_literals;
using Words = std::vector<std::string>;
using Variables = std::map<std::string, std::string>;

node::Options options_of(const Words& arguments, const Variables& variables = {}) {
  const cli::Environment environment = [&](const std::string& name) {
    return variables.contains(name) ? std::optional(variables.at(name)) : std::nullopt;
  };
  Words names;
  for (const auto& variable : variables) {
    names.push_back(variable.first);
  }
  Settings settings = parse_command_line(arguments);
  read_environment(names, environment, settings);
  return translate(settings, environment);
}

TEST_CASE("without flags, etcd's defaults apply") {
  const node::Options options = options_of({});
  CHECK(options.id.text == "default");
  CHECK(options.data_directory == "default.etcd");
  CHECK(options.http_listen.at(0).address == HostPort{"127.0.0.1", 2379});
  CHECK(options.initial_cluster.at(options.id) == Words{"http://localhost:2380"});
  CHECK(options.replica.election_timeout == 1s);
  CHECK(options.replica.history_retention == 0s);
  CHECK(options.quota_bytes <= options.memory_limit.usable_bytes / 2);
  CHECK(options.strict_quota_bytes == std::uint64_t{2} << 30);
  CHECK(options.warnings.empty());
}

TEST_CASE("the command line follows the rules of Go's flag package") {
  const Settings settings = parse_command_line({"-name",
                                                "a",
                                                "--name",
                                                "-b",
                                                "-max-txn-ops=0x10",
                                                "--strict-reconfig-check=F",
                                                "--experimental-max-learners",
                                                "3",
                                                "--force-new-cluster",
                                                "false",
                                                "--debug"});
  CHECK(settings.name == "-b");
  CHECK(settings.max_txn_ops == 16);
  CHECK(settings.max_learners == 3);
  CHECK_FALSE(settings.strict_reconfig_check);
  CHECK(settings.force_new_cluster);
  CHECK(settings.operands == Words{"false", "--debug"});
  for (const std::string word : {"--nam=a",
                                 "---name=a",
                                 "--=a",
                                 "-=",
                                 "--name",
                                 "--experimental-name=a",
                                 "--auto-tls=yes",
                                 "--max-wals=5x",
                                 "--raft-read-timeout=5",
                                 "--listen-peer-urls=a:1",
                                 "--listen-peer-urls=http://a",
                                 "--listen-peer-urls=http://a:1/"}) {
    CAPTURE(word);
    CHECK_THROWS_AS(parse_command_line({word}), cli::UsageError);
  }
}

TEST_CASE("a variable sets a flag, unless it is empty or the flag is given") {
  CHECK(options_of({}, {{"ETCD_NAME", "a"}, {"ETCD_VERSION", "3.5"}, {"ETCD_PORT", "1"}}).id.text ==
        "a");
  CHECK(options_of({"--name=b"}, {{"ETCD_NAME", ""}}).id.text == "b");
  CHECK_THROWS_AS(options_of({"--name=a"}, {{"ETCD_NAME", "a"}}), cli::UsageError);
}

TEST_CASE("a GRAFTD_ variable applies only to a setting that etcd has no equivalent for") {
  const node::Options options = options_of({},
                                           {{"GRAFTD_CHAOS", "yes"},
                                            {"GRAFTD_EVENTS", "file"},
                                            {"GRAFTD_TRACE", "full"},
                                            {"GRAFTD_HOST", "a.example"},
                                            {"GRAFTD_SESSIONS_MAX", "7"},
                                            {"GRAFTD_VIZOR", "tcp://10.0.0.1:8090"},
                                            {"GRAFTD_ID", "unused"},
                                            {"GRAFTD_HEARTBEAT", "1s"},
                                            {"GRAFTD_ACCESS_RULES", "graftd"},
                                            {"SNAPSHOT_THRESHOLD", "1"}});
  CHECK(options.chaos);
  CHECK(options.events_file == "file");
  CHECK(options.replica.trace == event::TraceLevel::full);
  CHECK(options.allowed_hosts == Words{"a.example"});
  CHECK(options.replica.sessions_max == 7);
  CHECK(options.vizor_url.empty());
  CHECK(options.id.text == "default");
  CHECK(options.replica.heartbeat_interval == 100ms);
  CHECK(options.policy.access.open_until_auth_enable);
  CHECK(options.replica.snapshot_threshold == 8192);
  CHECK_THROWS_WITH(options_of({}, {{"GRAFTD_SESSIONS_MAX", "0"}}),
                    "GRAFTD_SESSIONS_MAX: \"0\" is not a number between 1 and 16384");
  CHECK_THROWS_AS(options_of({}, {{"GRAFTD_VIZOR", "https://a:1"}}), cli::UsageError);
}

TEST_CASE("messages name a setting by a flag that etcd honors, or else by its variable") {
  using node::Setting;
  const node::Options options = options_of({});
  CHECK(node::Options().name_of(Setting::quota_bytes) == "-quota-bytes");
  CHECK(options.name_of(Setting::quota_bytes) == "--quota-backend-bytes");
  CHECK(options.name_of(Setting::client_memory) == "GRAFTD_CLIENT_MEMORY");
  CHECK_FALSE(options.can_set(Setting::certs));
  for (int index = 0; index < static_cast<int>(Setting::count); ++index) {
    const auto setting = static_cast<Setting>(index);
    const std::string name = options.name_of(setting);
    if (options.can_set(setting) && !name.starts_with("GRAFTD_")) {
      CAPTURE(name);
      const Flag* flag = find_flag(name.substr(2));
      CHECK((flag != nullptr && flag->handling == Handling::honored));
    }
  }
}

TEST_CASE("an empty value restores the default") {
  const Settings settings = parse_command_line({"--name=a", "--name=", "--listen-peer-urls=,"});
  CHECK(settings.name == "default");
  CHECK(settings.listen_peer_urls == Words{"http://localhost:2380"});
  CHECK(settings.given().empty());
}

TEST_CASE("the token flags set the lifetime of logins") {
  CHECK(options_of({}).login_ttl == 12h);
  CHECK(options_of({"--auth-token-ttl=10"}).login_ttl == 10s);
  CHECK(options_of({"--auth-token=jwt,priv-key=k"}).login_ttl == 5min);
  CHECK(options_of({"--auth-token=jwt,priv-key=k,ttl=10m"}).login_ttl == 10min);
}

TEST_CASE("unsafe and invalid settings are refused") {
  for (const std::string word : {"--cipher-suites=ALL",
                                 "--tls-max-version=TLS1.1",
                                 "--client-crl-file=f",
                                 "--peer-cert-allowed-cn=a",
                                 "--auth-token=saml",
                                 "--auth-token=jwt,ttl=soon",
                                 "--auth-token=",
                                 "--auth-token=jwt,pub-key=k",
                                 "--auth-token=jwt,pub-key=k,priv-key=",
                                 "--feature-gates=LeaseCheckpoint",
                                 "--listen-client-http-urls=http://localhost:2379",
                                 "--client-cert-auth",
                                 "--peer-client-cert-auth",
                                 "--listen-client-urls=https://127.0.0.1:1",
                                 "--listen-metrics-urls=https://127.0.0.1:1",
                                 "--listen-client-urls=http://kv1:1",
                                 "--listen-peer-urls=unix://s",
                                 "--initial-cluster=default=https://a:1",
                                 "--initial-cluster-state=old",
                                 "--election-timeout=499",
                                 "--election-timeout=50001",
                                 "--heartbeat-interval=0",
                                 "--auto-compaction-retention=-1",
                                 "--name=a\nb"}) {
    CAPTURE(word);
    CHECK_THROWS_AS(options_of({word}), cli::UsageError);
  }
  CHECK_NOTHROW(options_of({"--auto-tls=0"}));
}

std::vector<node::Severity> severities_of(const Words& arguments) {
  std::vector<node::Severity> severities;
  for (const node::Finding& finding : check_flags(parse_command_line(arguments))) {
    severities.push_back(finding.severity);
  }
  return severities;
}

TEST_CASE("an unsupported flag is an error unless it has its default, and an ignored one warns") {
  using enum node::Severity;
  CHECK(severities_of({"--host-whitelist=a", "--proxy=on"}) == std::vector{error, error});
  CHECK(severities_of({"--host-whitelist=*", "--proxy=off"}).empty());
  CHECK(severities_of({"--max-wals=5"}) == std::vector{warning});
}

TEST_CASE("each feature gate is judged by itself") {
  using enum node::Severity;
  CHECK(severities_of({"--feature-gates=InitialCorruptCheck=true, SetMemberLocalAddr=1"}) ==
        std::vector{warning, error});
  CHECK(severities_of({"--feature-gates=SetMemberLocalAddr=F"}) == std::vector{warning});
  CHECK(parse_command_line({"--feature-gates=New=true"}).unknown == Words{"--feature-gates=New"});
}

TEST_CASE("a restriction that only etcd's YAML file can express is not dropped") {
  CHECK_THROWS_AS(parse_config("ClientTLSInfo: {CRLFile: a}"), cli::UsageError);
  CHECK(parse_config("client-crl-file: a").client_crl_file == "a");
  CHECK(parse_config("auth-token: ''").auth_token.empty());
  CHECK(parse_config("auth-token:").auth_token == "simple");
}

TEST_CASE("the YAML file takes a whole number in every notation that etcd takes") {
  for (const std::string number : {"1000000",
                                   "+1000000",
                                   "1_000_000",
                                   "1e+06",
                                   "1E6",
                                   "1.0e6",
                                   "1000000.",
                                   "1_000.0e3",
                                   ".1e7",
                                   "0xF4240",
                                   "0o3641100",
                                   "03641100",
                                   "0b11110100001001000000"}) {
    CAPTURE(number);
    const Settings settings = parse_config("quota-backend-bytes: " + number +
                                           "\nwatch-progress-notify-interval: " + number);
    CHECK(settings.given() == Variables{{"quota-backend-bytes", "1000000"},
                                        {"watch-progress-notify-interval", "1000000ns"}});
  }
  CHECK(parse_config("max-txn-ops: 089").given().at("max-txn-ops") == "89");
  CHECK_NOTHROW(parse_config("snapshot-count: 18446744073709551615\ngrpc-keepalive-interval: -1"));
  for (const std::string number : {"1.5", "1e-3", "1e30", ".inf", ".nan", "0x", "ten"}) {
    CAPTURE(number);
    CHECK_THROWS_AS(parse_config("quota-backend-bytes: " + number), cli::UsageError);
  }
}

TEST_CASE("a discovery flag is refused only for a directory without data") {
  const test::ScratchDirectory scratch;
  const Words arguments = {"--discovery-srv=a", "--data-dir=" + scratch / "data"};
  CHECK(severities_of(arguments) == std::vector{node::Severity::error});
  std::filesystem::create_directories(scratch / "data/member/snap");
  test::write_file_bytes(scratch / "data/member/snap/db", "");  // Left by a failed discovery.
  CHECK(severities_of(arguments) == std::vector{node::Severity::error});
  std::filesystem::create_directories(scratch / "data/member/wal");
  test::write_file_bytes(scratch / "data/member/wal/0000000000000000-0000000000000000.wal", "");
  CHECK(severities_of(arguments) == std::vector{node::Severity::warning});
}

TEST_CASE("the flags that describe etcd's files are passed on with a warning") {
  const node::Options options = options_of({"--wal-dir=w", "--enable-v2"});
  CHECK(options.etcd_wal_directory == "w");
  CHECK(options.etcd_serves_v2);
  CHECK(options.warnings.size() == 2);
}

TEST_CASE("Bitnami's variables never leave the store open or empty") {
  const Variables password = {{"ETCD_ROOT_PASSWORD", "secret"}};
  CHECK_NOTHROW(options_of({}, password));
  CHECK_THROWS_AS(options_of({"--listen-client-urls=http://0.0.0.0:1"}, password), cli::UsageError);
  CHECK_THROWS_AS(options_of({}, {{"ETCD_START_FROM_SNAPSHOT", "yes"}}), cli::UsageError);
}

TEST_CASE("the retention is in hours, a duration, or in revisions") {
  CHECK(options_of({"--auto-compaction-retention=8"}).replica.history_retention == 8h);
  CHECK(options_of({"--auto-compaction-retention=5m"}).replica.history_retention == 5min);
  const node::Options options =
      options_of({"--auto-compaction-mode=revision", "--auto-compaction-retention=1000"});
  CHECK(options.replica.history_revisions == 1000);
  CHECK(options.replica.history_retention == 0s);
}

TEST_CASE("the YAML file has nested sections, lists, merges and durations in nanoseconds") {
  const Settings settings = parse_config(R"(
name: 'a'
wal-dir:
log-outputs: [stderr, file]
watch-progress-notify-interval: 5000000000
color: blue
client-transport-security: &tls
  cert-file: c.crt
  client-cert-auth: yes
peer-transport-security:
  <<: *tls
  cert-file: p.crt
  allowed-cn: [x]
)");
  CHECK(settings.given() == Variables{{"name", "a"},
                                      {"log-outputs", "stderr,file"},
                                      {"watch-progress-notify-interval", "5000000000ns"},
                                      {"cert-file", "c.crt"},
                                      {"client-cert-auth", "true"},
                                      {"peer-cert-file", "p.crt"},
                                      {"peer-client-cert-auth", "true"},
                                      {"peer-cert-allowed-cn", "x"}});
  CHECK(settings.unknown == Words{"color"});
  CHECK(parse_config("").given().empty());
  for (const std::string& yaml : Words{"ETCD_NAME=a",
                                       "name: [",
                                       "name: {a: b}",
                                       "max-wals: x",
                                       "client-transport-security: {allowed-cn: [a]}",
                                       "name: &a [*a]",
                                       std::string(100'000, '[')}) {
    CHECK_THROWS_AS(parse_config(yaml), std::runtime_error);
  }
}

}  // namespace
}  // namespace graftd::etcdmain
