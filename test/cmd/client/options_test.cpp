#include "cmd/client/options.hpp"

#include "cmd/subcommands.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using namespace std::chrono_literals;
using Words = std::vector<std::string>;

std::optional<std::string> nothing(const std::string&) { return std::nullopt; }

std::string refusal(const Words& arguments) {
  try {
    parse_client_options(arguments, nothing);
  } catch (const BadUsage& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("one node on this machine is asked unless others are named") {
  const ClientOptions options = parse_client_options({"get", "user"}, nothing);
  CHECK(options.endpoints == std::vector<HostPort>{{"127.0.0.1", 11000}});
  CHECK(options.timeout == 5s);
  CHECK(options.output == Output::text);
  CHECK(options.words == Words{"get", "user"});
  CHECK_FALSE(options.endpoints_told);
  CHECK(parse_client_options({"get", "user", "-endpoints=a"}, nothing).endpoints_told);
}

TEST_CASE("endpoints are a list, with or without http:// and port") {
  const ClientOptions options =
      parse_client_options({"-endpoints", "a:1,http://b:2,c", "-o=json", "-local"}, nothing);
  CHECK(options.endpoints == std::vector<HostPort>{{"a", 1}, {"b", 2}, {"c", 11000}});
  CHECK(options.output == Output::json);
  CHECK(options.local);
}

TEST_CASE("wrong flags are refused with a sentence") {
  CHECK(refusal({"-endpoints", "a,,b"}).starts_with("-endpoints: \"a,,b\" has an empty address"));
  CHECK(refusal({"-timeout", "5"}).starts_with("-timeout: \"5\" has no unit"));
  CHECK(refusal({"-timeout", "1ms"}) == "-timeout: 1ms is not between 10ms and 1h");
  CHECK(refusal({"-o", "xml"}) == "-o: \"xml\" is not one of text, json, raw");
}

TEST_CASE("a flag that does not apply to a verb is a mistake, and its help has only its own") {
  CHECK(refusal({"put", "a", "-local"}) == "");  // the value
  CHECK(refusal({"-local", "put", "a", "b"}) == "-local does not apply to put");
  CHECK(refusal({"rm", "a", "-cluster"}) == "-cluster does not apply to del");
  CHECK(refusal({"members", "-vizor=http://a:1"}) == "-vizor does not apply to members");
  CHECK(refusal({"get", "a", "-local", "-vizor=http://a:1", "-w"}) == "");
  const std::string put = help_text(client_manual(), {"put"});
  for (const char* flag : {"\n  -local", "\n  -cluster", "\n  -w", "\n  -keys"}) {
    CHECK(put.find(flag) == std::string::npos);
  }
  CHECK(put.find("\n  -endpoints") != std::string::npos);
  CHECK(help_text(client_manual(), {"members"}).find("\n  -w") != std::string::npos);
  CHECK(help_text(client_manual(), {"members", "remove"}).find("\n  -w") == std::string::npos);
  CHECK(help_text(client_manual(), {"bench"}).find("\n  -keys") != std::string::npos);
}

TEST_CASE("a flag that others mean otherwise is told of alone") {
  CHECK(refusal({"get", "a", "-w", "json"}).starts_with("-w repeats the command"));
  CHECK(refusal({"-h", "a", "-p", "1", "get", "a"}).starts_with("-h requests help"));
}

}  // namespace
}  // namespace graftd
