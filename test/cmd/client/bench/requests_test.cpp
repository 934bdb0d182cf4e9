#include "cmd/client/bench/requests.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/client/options.hpp"
#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <vector>

// Tests the flags, the key distributions and the HTTP requests of `graftd client bench`.

namespace graftd::bench {
namespace {

Options parse_bench_flags(const std::vector<std::string>& flags) {
  std::vector<std::string> arguments = {"bench"};
  arguments.insert(arguments.end(), flags.begin(), flags.end());
  return parse_options_for<client::Options>(client::declare_command, "client", arguments).bench;
}

// Draws `draws` keys from `distribution`, and returns how often each key was drawn.
std::vector<std::uint64_t> key_counts(const char* distribution, std::uint64_t keys, int draws) {
  KeyGenerator chooser(
      parse_bench_flags({"-distribution", distribution, "-keys", std::to_string(keys)}));
  Random random(3);
  std::vector<std::uint64_t> counts(keys);
  for (int i = 0; i < draws; ++i) {
    ++counts.at(chooser.next(random));
  }
  return counts;
}

TEST_CASE("keys follow the chosen distribution") {
  CHECK(key_counts("sequential", 10, 25) ==
        std::vector<std::uint64_t>{3, 3, 3, 3, 3, 2, 2, 2, 2, 2});
  for (const std::uint64_t count : key_counts("uniform", 10, 10'000)) {
    CHECK(count > 850);
    CHECK(count < 1150);
  }
  // With a Zipf exponent of 0.99, the n-th key has the weight n^-0.99. The weights of 100 keys add
  // up to about 5.28.
  const std::vector<std::uint64_t> zipf = key_counts("zipf", 100, 100'000);
  CHECK(static_cast<double>(zipf[0]) == doctest::Approx(100'000 / 5.28).epsilon(0.05));
  CHECK(static_cast<double>(zipf[1]) == doctest::Approx(100'000 / 5.28 / 1.986).epsilon(0.05));
  CHECK(static_cast<double>(zipf[9]) == doctest::Approx(100'000 / 5.28 / 9.77).epsilon(0.1));
  CHECK(zipf[99] > 0);
  CHECK(key_counts("zipf", 1, 10) == std::vector<std::uint64_t>{10});
}

TEST_CASE("requests for graftd are complete and have the configured size and read ratio") {
  RequestGenerator requests(
      parse_bench_flags({"-reads", "30", "-value-size", "70000", "-keys", "1", "-sessions"}), true);
  std::string text;
  int reads = 0;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    if (requests.encode_next(text, "node0:11000", "s-4", i)) {
      ++reads;
      CHECK(text == "GET /v1/kv/bench-0?level=local HTTP/1.1\r\nHost: node0:11000\r\n\r\n");
      continue;
    }
    const std::string headers =
        "PUT /v1/kv/bench-0 HTTP/1.1\r\nHost: node0:11000\r\n"
        "Idempotency-Key: s-4:" +
        std::to_string(i) + "\r\nContent-Length: 70000\r\n\r\n";
    REQUIRE(text.starts_with(headers));
    CHECK(text.size() == headers.size() + 70'000);
  }
  CHECK(reads > 250);
  CHECK(reads < 350);
}

TEST_CASE("requests for etcd go to its JSON gateway") {
  RequestGenerator requests(parse_bench_flags({"-api", "etcd", "-value-size", "3", "-keys", "1"}),
                            false);
  std::string text;
  CHECK_FALSE(requests.encode_next(text, "[::1]:2379", "", 1));
  CHECK(text.starts_with("POST /v3/kv/put HTTP/1.1\r\nHost: [::1]:2379\r\nContent-Length: 37\r\n"));
  CHECK(text.find("{\"key\":\"YmVuY2gtMA==\",\"value\":\"") != std::string::npos);
}

TEST_CASE("errors are classified by the status and the server's error code") {
  CHECK(validate_response(Api::graftd, 200, "", false));
  CHECK(validate_response(Api::graftd, 404, "", true));
  CHECK(validate_response(Api::graftd, 404, "", false).error_or("") == "404");
  CHECK(
      validate_response(Api::graftd, 503, R"({"error":{"code":"no_quorum"}})", true).error_or("") ==
      "503 no_quorum");
  CHECK(
      validate_response(Api::etcd, 503, R"({"error":"no leader","code":14})", true).error_or("") ==
      "503 no leader");
  CHECK(validate_response(Api::etcd, 404, "not JSON", true).error_or("") == "404");
}

TEST_CASE("invalid bench flags are rejected, and other subcommands reject bench flags") {
  CHECK_THROWS_WITH_AS(parse_bench_flags({"-connections", "0"}),
                       "-connections: 0 is not between 1 and 4096",
                       cli::UsageError);
  CHECK_THROWS_WITH_AS(parse_bench_flags({"-reads", "101"}),
                       "-reads: 101 is not between 0 and 100",
                       cli::UsageError);
  CHECK_THROWS_WITH_AS(parse_bench_flags({"-distribution", "zipp"}),
                       "-distribution: \"zipp\" is not one of uniform, zipf, sequential",
                       cli::UsageError);
  CHECK_THROWS_AS(parse_bench_flags({"-duration", "10"}), cli::UsageError);
  CHECK_THROWS_WITH_AS(parse_bench_flags({"-api", "etcd", "-sessions"}),
                       "-sessions cannot be used with -api etcd",
                       cli::UsageError);
  CHECK_THROWS_AS(parse_options_for<client::Options>(
                      client::declare_command, "client", {"get", "user", "-rate", "5"}),
                  cli::UsageError);
}

}  // namespace
}  // namespace graftd::bench
