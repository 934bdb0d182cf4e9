#include "net/faults/client_faults.hpp"

#include <doctest/doctest.h>

#include <set>

namespace graftd::faults {
namespace {

using namespace std::chrono_literals;
using enum ClientFaultKind;

constexpr Instant injected_at{};

// Returns the pending events as "+ID" for a beginning and "-ID" for an end.
std::string take_changes(ClientFaults& faults) {
  std::string text;
  for (const event::Body& body : faults.take_events()) {
    const auto* begin = std::get_if<event::FaultBegin>(&body);
    text += begin != nullptr ? "+" + begin->id : "-" + std::get<event::FaultEnd>(body).id;
  }
  return text;
}

}  // namespace

TEST_CASE("each kind of fault is found by its name") {
  for (const ClientFaultWords& words : client_fault_kinds) {
    CHECK(find_client_fault(words.name) == words.kind);
    CHECK(words_of(words.kind).name == words.name);
  }
  CHECK_FALSE(find_client_fault("stale").has_value());
}

TEST_CASE("a fault replaces those with its ID or its kind") {
  ClientFaults faults({"node0"});
  faults.put("a", {lose}, injected_at);
  faults.put("b", {watch}, injected_at);
  faults.put("c", {lose}, injected_at);
  faults.put("b", {lease}, injected_at);
  CHECK(take_changes(faults) == "+a+b-a+c-b+b");
  CHECK(faults.find(watch) == nullptr);
  CHECK_FALSE(faults.remove("a"));
  CHECK(faults.remove("c"));
  CHECK(faults.clear() == 1);
  CHECK(take_changes(faults) == "-c-b");
}

TEST_CASE("a fault expires at its TTL") {
  ClientFaults faults({"node0"});
  faults.put("lasting", {lose}, injected_at);
  CHECK(faults.next_expiry() == Instant::max());
  faults.put("short", {late, 0, 2s}, injected_at);
  CHECK(faults.next_expiry() == injected_at + 2s);
  faults.expire(injected_at + 1999ms);
  CHECK(faults.all().size() == 2);
  faults.expire(injected_at + 2s);
  CHECK(take_changes(faults) == "+lasting+short-short");
}

TEST_CASE("nodes decide differently for one seed") {
  std::set<std::string> patterns;
  for (const char* name : {"node0", "node1", "node2"}) {
    ClientFaults faults({name});
    faults.put("a", {lose, 7}, injected_at);
    std::string pattern;
    while (pattern.size() < 40) {
      pattern += faults.find(lose)->schedule.take_chance() ? 'x' : '.';
    }
    patterns.insert(pattern);
  }
  CHECK(patterns.size() == 3);
}

}  // namespace graftd::faults
