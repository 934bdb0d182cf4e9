#include "test/viz/check/fixture.hpp"
#include "viz/check/checker.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace graftd::viz::check;

namespace graftd::test {
namespace {

// Clients of a key k that holds "a", one of which has called for "b".
struct Clients {
  Clients() {
    invoke("1", R"("kind":"put","val":"a","vlen":1)");
    complete("1", R"("status":"ok")");
    invoke("2", R"("kind":"put","val":"b","vlen":1)");
  }

  void invoke(const std::string& op, const std::string& extra_fields) {
    trace.emit("client", "op.invoke", 0, "\"op\":\"" + op + "\",\"key\":\"k\"," + extra_fields);
  }

  void complete(const std::string& op, const std::string& extra_fields) {
    trace.emit("client", "op.return", 0, "\"op\":\"" + op + "\"," + extra_fields);
  }

  Verdict verdict() { return trace.verdict("linearizability"); }

  std::uint64_t checked() { return trace.report("linearizability").checked(); }

  EventTrace trace;
};

}  // namespace

TEST_CASE("reads that no order explains violate linearizability") {
  Clients clients;
  SUBCASE("while a write is under way, old and new may be read") {
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"a","vlen":1)");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"b","vlen":1)");
    clients.complete("2", R"("status":"ok")");
    CHECK(clients.verdict() == Verdict::holds);
    CHECK(clients.checked() > 0);
  }
  SUBCASE("but not the old one after the new one") {
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"b","vlen":1)");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"a","vlen":1)");
    clients.complete("2", R"("status":"ok")");
    CHECK(clients.verdict() == Verdict::violated);
  }
  SUBCASE("and not what was refused") {
    clients.complete("2", R"("status":"refused")");
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"b","vlen":1)");
    CHECK(clients.verdict() == Verdict::violated);
  }
  SUBCASE("of two writes called at once, the one whose client hears first may be the later one") {
    clients.trace.reuse_timestamp();
    clients.invoke("3", R"("kind":"put","val":"c","vlen":1)");
    clients.complete("2", R"("status":"ok")");
    clients.complete("3", R"("status":"ok")");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"b","vlen":1)");
    CHECK(clients.verdict() == Verdict::holds);
  }
}

TEST_CASE("a write of unknown outcome may come later") {
  Clients clients;
  SUBCASE("after what was read") {
    clients.complete("2", R"("status":"unknown")");
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"a","vlen":1)");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"b","vlen":1)");
    CHECK(clients.verdict() == Verdict::holds);
  }
  SUBCASE("a write that has been under way for too long to search may come later, too") {
    for (int i = 0; i < 600; ++i) {
      clients.invoke("r" + std::to_string(i), R"("kind":"get")");
      clients.complete("r" + std::to_string(i), R"("status":"ok","val":"a","vlen":1)");
    }
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"b","vlen":1)");
    clients.complete("2", R"("status":"ok")");
    CHECK(clients.verdict() == Verdict::holds);
    CHECK(clients.checked() > 100);
  }
  SUBCASE("of very many writes of unknown outcome each may come later") {
    clients.complete("2", R"("status":"ok")");
    for (int i = 0; i < 200; ++i) {
      const std::string op = "u" + std::to_string(i);
      clients.invoke(op, i == 7 ? R"("kind":"del")" : R"("kind":"put","val":"u","vlen":1)");
      clients.complete(op, R"("status":"unknown")");
    }
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"b","vlen":1)");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"missing")");
    SUBCASE("") { CHECK(clients.verdict() == Verdict::holds); }
    SUBCASE("but nothing else") {
      clients.invoke("5", R"("kind":"get")");
      clients.complete("5", R"("status":"ok","val":"a","vlen":1)");
      CHECK(clients.verdict() == Verdict::violated);
    }
  }
  SUBCASE("a write that was under way when events were lost may come later") {
    clients.trace.drop_next_event("client");
    clients.invoke("3", R"("kind":"put","val":"c","vlen":1)");
    clients.complete("3", R"("status":"ok")");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"b","vlen":1)");
    CHECK(clients.verdict() == Verdict::unknown);
  }
}

TEST_CASE("operations of two clients with one name are told apart") {
  Clients clients;
  clients.complete("2", R"("status":"unknown")");
  clients.trace.restart("client");
  clients.invoke("2", R"("kind":"put","val":"c","vlen":1)");
  clients.complete("2", R"("status":"ok")");
  clients.invoke("3", R"("kind":"get")");
  clients.complete("3", R"("status":"ok","val":"c","vlen":1)");
  clients.invoke("4", R"("kind":"get")");
  clients.complete("4", R"("status":"ok","val":"b","vlen":1)");
  CHECK(clients.verdict() == Verdict::holds);
}

TEST_CASE("two clients with one name at the same time are both heard") {
  Checker checker;
  std::int64_t mono_us = 0;
  const auto emit = [&](std::uint64_t client, std::uint64_t seq, auto body) {
    Event event{.cluster_id = "r", .node = "client", .incarnation = client, .seq = seq};
    event.mono_us = ++mono_us;
    event.body = std::move(body);
    checker.add(std::move(event), mono_us);
  };

  emit(1, 1, Invoke{"", "1", "put", "k", "old"});
  emit(2, 1, Invoke{"", "1", "get", "other", ""});
  emit(2, 2, Return{"", "1", "missing", ""});
  emit(1, 2, Return{"", "1", "ok", ""});
  emit(1, 3, Invoke{"", "2", "put", "k", "new"});
  emit(1, 4, Return{"", "2", "ok", ""});
  // More of them than are followed; those two still speak.
  for (std::uint64_t other = 3; other < 3 + 2 * ReorderBuffer::nodes_max; ++other) {
    emit(other, 1, Invoke{"", "1", "get", "k", ""});
    emit(other, 2, Return{"", "1", "ok", "new"});
    emit(1, 2 * other - 1, Invoke{"", std::to_string(other), "put", "k", "new"});
    emit(1, 2 * other, Return{"", std::to_string(other), "ok", ""});
  }
  std::string read_value = "new";
  Verdict expected = Verdict::holds;
  SUBCASE("what the first one wrote is known") {}
  SUBCASE("an old value is a violation") {
    read_value = "old";
    expected = Verdict::violated;
  }
  emit(2, 3, Invoke{"", "2", "get", "k", ""});
  emit(2, 4, Return{"", "2", "ok", read_value});
  checker.finish();
  const auto property = std::ranges::find(checker.properties(), "linearizability", &Property::name);
  CHECK(property->report.verdict() == expected);
}

TEST_CASE("of what is not recorded nothing is known") {
  Clients clients;
  SUBCASE("of a value that no recorded client wrote nothing is known") {
    clients.complete("2", R"("status":"ok")");
    clients.invoke("3", R"("kind":"get")");
    clients.complete("3", R"("status":"ok","val":"z","vlen":1)");
    CHECK(clients.verdict() == Verdict::unknown);
  }
  SUBCASE("times on another machine are compared with none") {
    clients.complete("2", R"("status":"ok")");
    clients.invoke("3", R"("kind":"put","val":"c","vlen":1,"clock":"elsewhere")");
    clients.complete("3", R"("status":"ok","clock":"elsewhere")");
    clients.invoke("4", R"("kind":"get")");
    clients.complete("4", R"("status":"ok","val":"c","vlen":1)");
    CHECK(clients.verdict() == Verdict::unknown);
  }
}

TEST_CASE("what a client tells too late is of unknown outcome") {
  Checker checker;
  std::int64_t now_us = 0;
  const auto emit =
      [&](const std::string& client, std::uint64_t seq, std::int64_t mono_us, auto body) {
        Event event{.cluster_id = "r", .node = client, .incarnation = 1, .seq = seq};
        event.mono_us = mono_us;
        event.body = std::move(body);
        checker.add(std::move(event), now_us);
      };

  emit("a", 1, 10, Invoke{"", "1", "put", "k", "x"});
  emit("a", 2, 20, Return{"", "1", "ok", ""});
  now_us = 5'000'000;
  checker.tick(now_us);
  SUBCASE("a write") {
    emit("b", 1, 5, Invoke{"", "1", "put", "k", "y"});
    emit("b", 2, 7, Return{"", "1", "ok", ""});
  }
  SUBCASE("a read") {
    emit("b", 1, 5, Invoke{"", "1", "get", "k", ""});
    emit("b", 2, 7, Return{"", "1", "missing", ""});
  }
  emit("a", 3, 30, Invoke{"", "2", "get", "k", ""});
  emit("a", 4, 40, Return{"", "2", "ok", "x"});
  checker.finish();
  const auto property = std::ranges::find(checker.properties(), "linearizability", &Property::name);
  CHECK(property->report.verdict() == Verdict::unknown);
  CHECK(property->report.violations() == 0);
  CHECK(property->report.unknowns() == 2);  // two events
}

}  // namespace graftd::test
