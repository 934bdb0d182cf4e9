#include "cmd/client/options.hpp"

#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using namespace std::chrono_literals;
using Words = std::vector<std::string>;

ClientOptions parse_client_options(const Words& arguments) {
  return parsed_options<ClientOptions>(declare_client, "client", arguments);
}

std::string client_help(Words words) {
  words.insert(words.begin(), {"client", "-h"});
  return output_of([](CliCommand& graftd) { declare_client(graftd, {}); }, words);
}

std::string refusal(const Words& arguments) {
  try {
    parse_client_options(arguments);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("one node on this machine is asked unless others are named") {
  const ClientOptions options = parse_client_options({"get", "user"});
  CHECK(options.endpoints == std::vector<HostPort>{{"127.0.0.1", 11000}});
  CHECK(options.timeout == 5s);
  CHECK(options.output == Output::text);
  CHECK(options.words == Words{"get", "user"});
  CHECK_FALSE(options.endpoints_told);
  CHECK(parse_client_options({"get", "user", "-endpoints=a"}).endpoints_told);
}

TEST_CASE("endpoints are a list, with or without http:// and port") {
  const ClientOptions options =
      parse_client_options({"get", "-endpoints", "a:1,http://b:2,c", "-o=json", "-local"});
  CHECK(options.endpoints == std::vector<HostPort>{{"a", 1}, {"b", 2}, {"c", 11000}});
  CHECK(options.output == Output::json);
  CHECK(options.local);
}

TEST_CASE("wrong flags are refused with a sentence") {
  CHECK(refusal({"get", "-endpoints", "a,,b"})
            .starts_with("-endpoints: \"a,,b\" has an empty address"));
  CHECK(refusal({"get", "-timeout", "5"}).starts_with("-timeout: \"5\" has no unit"));
  CHECK(refusal({"get", "-timeout", "1ms"}) == "-timeout: 1ms is not between 10ms and 1h");
  CHECK(refusal({"get", "-o", "xml"}) == "-o: \"xml\" is not one of text, json, raw");
}

TEST_CASE("a flag that does not apply to a verb is a mistake, and its help has only its own") {
  CHECK(refusal({"put", "a", "-local"}) == "");  // the value
  CHECK(refusal({"-local", "put", "a", "b"}) == "-local does not apply to put");
  CHECK(refusal({"rm", "a", "-cluster"}) == "-cluster does not apply to del");
  CHECK(refusal({"members", "-vizor=http://a:1"}) == "-vizor does not apply to members");
  CHECK(refusal({"get", "a", "-local", "-vizor=http://a:1", "-w"}) == "");
  const std::string put = client_help({"put"});
  for (const char* flag : {"\n  -local", "\n  -cluster", "\n  -w", "\n  -keys"}) {
    CHECK(put.find(flag) == std::string::npos);
  }
  CHECK(put.find("\n  -endpoints") != std::string::npos);
  CHECK(client_help({"members"}).find("\n  -w") != std::string::npos);
  CHECK(client_help({"members", "remove"}).find("\n  -w") == std::string::npos);
  CHECK(client_help({"bench"}).find("\n  -keys") != std::string::npos);
}

TEST_CASE("a flag that others mean otherwise is told of alone") {
  CHECK(refusal({"get", "a", "-w", "json"}).starts_with("-w repeats the command"));
  CHECK(refusal({"-h", "a", "-p", "1", "get", "a"}).starts_with("-h requests help"));
}

}  // namespace
}  // namespace graftd
