#include "net/clients/error_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace graftd::net {
namespace {

void add_denial(ErrorTable& table, const std::string& address, const std::string& agent = "") {
  table.add(std::make_shared<ClientName>("", address, agent), "PUT /v1/kv/a", {"forbidden", "no"});
}

// Each character is a period: 'x' has errors, 'e' has errors and an election, 's' has only
// successes, and '.' has no requests.
bool persists(std::string_view periods, std::string_view agent = "") {
  ErrorTable table;
  for (const char period : periods) {
    for (int i = 0; period != '.' && period != 's' && i < 100; ++i) {
      add_denial(table, "10.0.0.1", std::string(agent));
    }
    table.end_period(period == 'e', [&](const ClientName&) { return period != '.'; });
  }
  return std::ranges::any_of(table.entries(), &ErrorTable::Entry::is_persistent);
}

TEST_CASE("an error is persistent while it recurs at its own pace") {
  CHECK_FALSE(persists("xx"));
  CHECK(persists("xxx"));
  CHECK(persists("xx.x...x......."));
  CHECK(persists("xxxx."));
  CHECK_FALSE(persists("xxxxxxxx.."));
  CHECK(persists("x..x.x..x.."));
  CHECK_FALSE(persists("x..x.x..x...."));
  CHECK_FALSE(persists("xeeeeex"));
}

TEST_CASE("a client that always fails is persistent between slow retries, unlike one that works") {
  for (const std::size_t gap : {5U, 15U, 30U, 36U}) {
    for (const std::string attempt : {"x", "xx"}) {
      const std::string retry = std::string(gap - attempt.size(), '.') + attempt;
      CAPTURE(retry);
      CHECK_FALSE(persists(attempt + retry));
      std::string history = attempt + retry + retry + retry;
      for (std::size_t wait = 0; wait < gap; ++wait) {
        CHECK(persists(history + std::string(wait, '.')));
      }
      CHECK_FALSE(persists(history + std::string(40, '.')));
      std::ranges::replace(history, '.', 's');
      CHECK_FALSE(persists(history + "ss"));
    }
  }
}

TEST_CASE(
    "an error is persistent once a backoff exceeds 30 s, but not after a fast client is cured") {
  std::string history = "xxxx";
  for (const std::size_t gap : {2U, 3U, 4U, 7U, 11U, 17U, 28U, 30U, 30U}) {
    history += std::string(gap - 1, '.');
    CHECK_MESSAGE((gap <= 7 || persists(history)), history);
    history += 'x';
  }
  CHECK_FALSE(persists(std::string(300, 'x') + ".."));
}

TEST_CASE("the console's errors are never persistent") {
  CHECK_FALSE(persists("xxxxxx", console_user_agent));
}

TEST_CASE("errors leave the table after a minute, but stay in the totals") {
  ErrorTable table;
  add_denial(table, "10.0.0.1");
  for (std::size_t period = 0; period < ErrorTable::periods; ++period) {
    REQUIRE(table.entries().size() == 1);
    table.end_period(false, [](const ClientName&) { return false; });
  }
  CHECK(table.entries().empty());
  CHECK(table.totals().at("forbidden") == 1);
}

TEST_CASE("a flood of names or addresses neither grows the error table nor hides a client") {
  ErrorTable table;
  for (int period = 0; period < 4; ++period) {
    add_denial(table, "10.0.0.1");
    for (int i = 0; i < 1000; ++i) {
      const std::string name = std::to_string(1000 * period + i);
      add_denial(table, period < 2 ? "10.0.0.2" : "fd00::" + name, name);
    }
    table.end_period(false, [](const ClientName&) { return false; });
  }
  const std::vector<ErrorTable::Entry> entries = table.entries();
  REQUIRE(entries.size() == ErrorTable::entries_max);
  CHECK(entries.front().client->address == "10.0.0.1");
  CHECK(entries.front().is_persistent());
}

}  // namespace
}  // namespace graftd::net
