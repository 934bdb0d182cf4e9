#include "net/error_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

namespace graftd::net {
namespace {

void add_denial(ErrorTable& table, const std::string& address, const std::string& agent = "") {
  table.add(std::make_shared<ClientName>("", address, agent), "PUT /v1/kv/a", {"forbidden", "no"});
}

// Each character is a period: 'x' has errors, 'e' has errors and an election, and '.' has neither.
bool persists(std::string_view periods) {
  ErrorTable table;
  for (const char period : periods) {
    for (int i = 0; period != '.' && i < 100; ++i) {
      add_denial(table, "10.0.0.1");
    }
    table.end_period(period == 'e');
  }
  return std::ranges::any_of(table.entries(), &ErrorTable::Entry::is_persistent);
}

TEST_CASE("an error is persistent while it recurs at its own pace") {
  CHECK_FALSE(persists("xx"));
  CHECK(persists("xxxx"));
  CHECK(persists("xxxx."));
  CHECK_FALSE(persists("xxxxxxxx.."));
  CHECK(persists("x..x.x..x.."));
  CHECK_FALSE(persists("x..x.x..x...."));
  CHECK_FALSE(persists("xeeeeex"));
}

TEST_CASE("errors leave the table after a minute, but stay in the totals") {
  ErrorTable table;
  add_denial(table, "10.0.0.1");
  for (std::size_t period = 0; period < ErrorTable::periods; ++period) {
    REQUIRE(table.entries().size() == 1);
    table.end_period(false);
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
    table.end_period(false);
  }
  const std::vector<ErrorTable::Entry> entries = table.entries();
  REQUIRE(entries.size() == ErrorTable::entries_max);
  CHECK(entries.front().client->address == "10.0.0.1");
  CHECK(entries.front().is_persistent());
}

}  // namespace
}  // namespace graftd::net
