#include "cmd/client/options.hpp"

#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

// Tests the flags of `graftd client`.

namespace graftd::client {
namespace {

using namespace std::chrono_literals;
using Args = std::vector<std::string>;

Options parse_client_options(const Args& arguments) {
  return parse_options_for<Options>(declare_command, "client", arguments);
}

std::string client_help(Args args) {
  args.insert(args.begin(), {"client", "-h"});
  return command_output([](cli::Command& graftd) { declare_command(graftd, {}); }, args);
}

std::string usage_error(const Args& arguments) {
  try {
    parse_client_options(arguments);
  } catch (const cli::UsageError& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("etcdctl's variables apply unless graftd's own settings cover them") {
  namespace cli = graftd::cli;
  const cli::Environment etcdctl = [](const std::string& name) { return std::optional(name); };
  cli::CredentialFlags flags;
  std::string endpoints;
  cli::resolve_etcdctl_flags(flags, endpoints, etcdctl);
  CHECK(endpoints + " " + flags.key + " " + flags.user ==
        "ETCDCTL_ENDPOINTS ETCDCTL_KEY ETCDCTL_USER");
  flags = {.certs = "certs", .token = "a.b", .token_file = ""};
  cli::resolve_etcdctl_flags(flags, endpoints, etcdctl);
  CHECK((flags.cacert + flags.user).empty());
  flags = {.certs = "", .token = "", .token_file = "", .cacert = "ca.crt", .user = "ann:a:b"};
  endpoints = "";
  cli::resolve_etcdctl_flags(flags, endpoints, cli::empty_environment);
  CHECK(endpoints + " " + flags.user + " " + flags.password == "127.0.0.1:2379 ann a:b");
  endpoints = "http://a:2379";
  cli::resolve_etcdctl_flags(flags, endpoints, cli::empty_environment);
  CHECK_FALSE(flags.uses_tls());
}

TEST_CASE("the default endpoint is one node on this machine") {
  const Options options = parse_client_options({"get", "user"});
  CHECK(options.endpoints == std::vector<HostPort>{{"127.0.0.1", 11000}});
  CHECK(options.timeout == 5s);
  CHECK(options.output == OutputFormat::text);
  CHECK(options.arguments == Args{"get", "user"});
  CHECK_FALSE(options.has_explicit_endpoints);
  CHECK(parse_client_options({"get", "user", "-endpoints=a"}).has_explicit_endpoints);
}

TEST_CASE("endpoints are a list, with or without http:// and port") {
  const Options options =
      parse_client_options({"get", "-endpoints", "a:1,http://b:2,c", "-o=json", "-local"});
  CHECK(options.endpoints == std::vector<HostPort>{{"a", 1}, {"b", 2}, {"c", 11000}});
  CHECK(options.output == OutputFormat::json);
  CHECK(options.local);
}

TEST_CASE("invalid flag values are rejected with an explanation") {
  CHECK(usage_error({"get", "-endpoints", "a,,b"})
            .starts_with("-endpoints: \"a,,b\" has an empty address"));
  CHECK(usage_error({"get", "-timeout", "5"}).starts_with("-timeout: \"5\" has no unit"));
  CHECK(usage_error({"get", "-timeout", "1ms"}) == "-timeout: 1ms is not between 10ms and 1h");
  CHECK(usage_error({"get", "-o", "xml"}) == "-o: \"xml\" is not one of text, json, raw");
}

TEST_CASE("the nodes' GRAFTD_VIZOR does not make a client report its operations") {
  const Variables variables = {{"GRAFTD_VIZOR", "http://127.0.0.1:8090"}};
  const Args put = {"put", "a", "b"};
  CHECK(parse_options_for<Options>(declare_command, "client", put, variables).vizor_url == "");
  CHECK(parse_client_options({"-vizor=http://127.0.0.1:8090", "put", "a", "b"}).vizor_url != "");
}

TEST_CASE("a subcommand rejects flags that do not apply to it, and its help omits them") {
  CHECK(usage_error({"put", "--", "a", "-local"}) == "");  // Here -local is the value.
  CHECK(usage_error({"put", "a", "-local"}).contains("could be a flag or the value"));
  CHECK(usage_error({"-local", "put", "a", "b"}) == "-local does not apply to put");
  CHECK(usage_error({"rm", "a", "-cluster"}) == "-cluster does not apply to del");
  CHECK(usage_error({"members", "-vizor=http://a:1"}) == "-vizor does not apply to members");
  CHECK(usage_error({"get", "a", "-local", "-vizor=http://a:1", "-w"}) == "");
  const std::string put = client_help({"put"});
  for (const char* flag : {"\n  -local", "\n  -cluster", "\n  -w", "\n  -keys"}) {
    CHECK(put.find(flag) == std::string::npos);
  }
  CHECK(put.find("\n  -endpoints") != std::string::npos);
  CHECK(client_help({"members"}).find("\n  -w") != std::string::npos);
  CHECK(client_help({"members", "remove"}).find("\n  -w") == std::string::npos);
  CHECK(client_help({"bench"}).find("\n  -keys") != std::string::npos);
}

}  // namespace
}  // namespace graftd::client
