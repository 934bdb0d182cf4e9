#include "net/auth/auth_context.hpp"

#include "net/auth/auth_edits.hpp"
#include "net/auth/auth_operations.hpp"
#include "net/password_hash.hpp"
#include "test/net/auth/node.hpp"

#include <doctest/doctest.h>

#include <future>

using namespace graftd;
using namespace graftd::test;
using namespace std::chrono_literals;

namespace {

Visitor named(const std::string& name, bool member = false) {
  return {.remote = "h:9", .certified = std::make_shared<Certified>(Certified{name, member})};
}

Visitor bearing(const std::string& token) { return {.authorization = "Bearer " + token}; }

Roster visited_shop() {
  static const std::string hash = slow_hash("secret");
  const Rights rights{{{beginning_with("shop/"), true, true}, {beginning_with("config/"), true}}};
  return {.closed = true,
          .roles = {{"shop", rights}},
          .users = {{"ann", {{"admin"}}}, {"till", {{"shop"}}}},
          .tokens = {{"1", {"till", hash, after(1h).wall}}}};
}

Request doing(Operation operation) { return TransactionRequest{{.then = {std::move(operation)}}}; }

bool is(const Outcome& outcome, ErrorCode code) {
  return std::holds_alternative<Refused>(outcome) && std::get<Refused>(outcome).code == code;
}

bool is_done(const Outcome& outcome) { return !std::holds_alternative<Refused>(outcome); }

struct Shop : GatedNode {
  Shop() : GatedNode(Encryption::required) { decide_elsewhere(visited_shop()); }

  // The gate is not told: as on a node that was cut off, or has just started.
  void decide_elsewhere(const Roster& roster) {
    gate.outlets().ask(doing(KeyValue{"", encode_roster(roster)}), far, {}, [](const Answer&) {});
    work();
  }

  std::shared_ptr<Visit> visit(const Visitor& who, Need need) {
    auto made = std::make_shared<Visit>(gate, who, need, "a test");
    bool is_judged = false;
    made->admit([&](const Admission& told) {
      refusal = told;
      is_judged = true;
    });
    work_until([&] { return is_judged; });
    return made;
  }

  Outcome ask(const Visitor& who, Request request, Need need = Need::keys) {
    const auto made = visit(who, need);
    std::optional<Outcome> told = refusal;
    if (!told) {
      gate.ask(
          made.get(), std::move(request), far, {}, [&](const Answer& it) { told = it.outcome; });
      work_until([&] { return told.has_value(); });
    }
    return *told;
  }

  Errand errand() {
    return {visit(named("ann"), Need::admin), far, [](const Outcome&) { FAIL("not changed"); }};
  }

  const Instant far = after(100h).mono;
  Admission refusal;
};

}  // namespace

TEST_CASE_FIXTURE(Shop, "a node that has just started does not take a closed cluster for open") {
  CHECK(is(ask({}, GetRequest{"a", ReadLevel::local}), ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(Shop, "no restart revives a token that was revoked after the last snapshot") {
  warden.adopt(Revision{1}, encode_roster(visited_shop()));
  Roster roster = visited_shop();
  roster.tokens.clear();
  decide_elsewhere(roster);
  CHECK(is(ask(bearing("1.secret"), GetRequest{"shop/a", ReadLevel::local}),
           ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(Shop, "who may write nothing takes no session from those who may") {
  Roster roster = visited_shop();
  roster.roles["shop"].grants = {{beginning_with("shop/"), true}};
  decide_elsewhere(roster);
  const auto reading = [](const char* key) {
    return TransactionRequest{{.then = {ReadKeys{only(key)}}}, SessionKey{"mine", 1}};
  };
  CHECK(is_done(ask(named("till"), reading("shop/a"))));
  CHECK(is_done(ask(named("ann"), reading("b"))));
  CHECK(is(ask(named("ann"), reading("c")), ErrorCode::conflict));  // hers was opened
}

TEST_CASE_FIXTURE(Shop, "the audit tells what an administrator asks of which member") {
  ask(named("ann"), RemoveRequest{{"n7"}}, Need::admin);
  CHECK(audits.back().what == "remove n7");
}

TEST_CASE_FIXTURE(Shop, "a node that has missed a revocation writes nothing for that token") {
  CHECK(is_done(ask(bearing("1.secret"), DeleteRequest{"shop/a"})));
  Roster roster = visited_shop();
  roster.tokens = {{"2", roster.tokens["1"]}};
  decide_elsewhere(roster);
  SUBCASE("a new token holds at once") {
    CHECK(is_done(ask(bearing("2.secret"), DeleteRequest{"shop/a"})));
  }
  SUBCASE("the old one reads nothing either") {
    CHECK(is(ask(bearing("1.secret"), GetRequest{"shop/a"}), ErrorCode::unauthenticated));
  }
  SUBCASE("the old one ends at once") {}
  CHECK(is(ask(bearing("1.secret"), DeleteRequest{"shop/a"}), ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(Shop, "a token holds with its secret and in its time, whatever else is shown") {
  Visitor both = named("ann");
  both.authorization = "Bearer 1.wrong";
  for (const Visitor& who : {both, bearing("1."), bearing("1"), bearing("9.secret"), both}) {
    CHECK(is(ask(who, GetRequest{"shop/a"}), ErrorCode::unauthenticated));
    CHECK(is_done(ask(bearing("1.secret"), GetRequest{"shop/a"})));
  }
  passed += 1h;
  CHECK(is(ask(bearing("1.secret"), GetRequest{"shop/a"}), ErrorCode::unauthenticated));
}

TEST_CASE_FIXTURE(Shop, "no part of a transaction reaches beyond the role") {
  const KeyRange more = beginning_with("shop");
  const std::vector<Operation> trespasses = {KeyValue{"config/a", "1"},
                                             ChangeKey{"bank", "1", {}},
                                             EraseKeys{more},
                                             ReadKeys{more},
                                             InnerTransaction{{{.comparisons = {{more}}}}}};
  for (const Operation& one : trespasses) {
    CHECK(is(ask(named("till"), doing(one)), ErrorCode::forbidden));
    CHECK(is(ask(named("till"), doing(InnerTransaction{{{.otherwise = {one}}}})),
             ErrorCode::forbidden));
  }
  CHECK(audits.size() == 2 * trespasses.size());
  CHECK(audits.front().why == "till may not write \"config/a\"");
  CHECK(is_done(ask(named("till"), doing(ReadKeys{beginning_with("config/")}))));
}

TEST_CASE_FIXTURE(Shop, "a lease is no way to the keys of others") {
  for (const auto& [id, key] : {std::pair(LeaseId{1}, "bank"), std::pair(LeaseId{2}, "shop/a")}) {
    REQUIRE(is_done(ask(named("ann"), doing(GrantLease{id, 1min}))));
    REQUIRE(is_done(ask(named("ann"), doing(KeyValue{key, "1", id}))));
    const bool is_own = id == LeaseId{2};
    const std::vector<Request> requests = {LeasesRequest{id},
                                           RenewRequest{id},
                                           doing(KeyValue{"shop/b", "", id}),
                                           doing(EndLease{id})};
    for (const Request& request : requests) {
      const Outcome told = ask(named("till"), request);
      CHECK((is_own ? is_done(told) : is(told, ErrorCode::forbidden)));
    }
  }
}

TEST_CASE_FIXTURE(Shop,
                  "a lease is authorized by the keys that it has when the request takes effect") {
  const LeaseId id{77};
  const auto till = visit(named("till"), Need::keys);
  for (const Request& request :
       {doing(EndLease{id}), doing(KeyValue{"shop/b", "", id}), Request(RenewRequest{id})}) {
    // The lease does not exist when the request is authorized, but does when it reaches the
    // replica.
    const KeyTransaction grant{.then = {GrantLease{id, 1min}, KeyValue{"bank", "1", id}}};
    gate.outlets().ask(TransactionRequest{grant}, far, {}, [](const Answer&) {});
    Outcome outcome;
    gate.ask(
        till.get(), Request(request), far, {}, [&](const Answer& it) { outcome = it.outcome; });
    work();
    CHECK(is(outcome, ErrorCode::forbidden));
    CHECK(std::holds_alternative<Found>(ask(named("ann"), GetRequest{"bank"})));
    REQUIRE(is_done(ask(named("ann"), doing(EndLease{id}))));
  }
}

TEST_CASE_FIXTURE(Shop, "a permission that this member has not applied yet is not denied") {
  REQUIRE(is(ask(named("till"), DeleteRequest{"bank"}), ErrorCode::forbidden));
  Roster roster = visited_shop();
  roster.roles["shop"].grants.push_back({only("bank"), true, true});
  decide_elsewhere(roster);
  CHECK(is_done(ask(named("till"), DeleteRequest{"bank"})));
}

TEST_CASE_FIXTURE(Shop, "lease IDs are random and exact in JSON") {
  std::set<std::uint64_t> high_bits;
  for (int i = 0; i < 20; ++i) {
    const auto decided = std::get<Decided>(ask(named("ann"), doing(GrantLease{{}, 1min})));
    const LeaseId id = std::get<LeaseGranted>(decided.decision.results.at(0)).id;
    CHECK(id.value < json_safe_limit);
    high_bits.insert(id.value >> 20U);
  }
  CHECK(high_bits.size() > 15);
}

TEST_CASE_FIXTURE(
    Shop, "without authentication, a node with TLS serves only callers with a certificate") {
  decide_elsewhere(Roster{});
  for (const Need need : {Need::keys, Need::observe, Need::user, Need::admin}) {
    CHECK(is(ask({}, GetRequest{"a"}, need), ErrorCode::unauthenticated));
    CHECK(is(ask(bearing("1.secret"), GetRequest{"a"}, need), ErrorCode::unauthenticated));
    CHECK(is_done(ask(named("anyone"), GetRequest{"a"}, need)));
  }
}

TEST_CASE_FIXTURE(Shop, "only a client certificate creates the first user") {
  decide_elsewhere(Roster{});
  const auto creates = [&](const Certified& certificate) {
    const Visitor who{.certified = std::make_shared<Certified>(certificate)};
    bool is_created = false;
    change_roster(
        {visit(who, Need::admin), far, [](const Outcome&) {}},
        [](Roster& roster) { return set_user(roster, "first", {"admin"}); },
        [&] { is_created = true; });
    work();
    return is_created;
  };
  CHECK_FALSE(creates({.name = "vizor", .server = true}));
  CHECK_FALSE(creates({.name = "n1", .member = true}));
  CHECK(creates({.name = "ann"}));
}

TEST_CASE_FIXTURE(Shop, "not even an administrator reaches the roster as a key") {
  CHECK(is(ask(named("ann"), doing(ChangeKey{"", "1", {}})), ErrorCode::bad_request));
  CHECK(is(ask(named("ann"), GetRequest{""}), ErrorCode::bad_request));
  CHECK(std::get<Listed>(ask(named("ann"), ListRequest{})).listing.cells.empty());
  CHECK(is_done(ask(named("ann"), doing(EraseKeys{}))));
  const Listed backup = std::get<Listed>(ask(named("ann"), ListRequest{}, Need::admin));
  REQUIRE(backup.listing.cells.size() == 1);
  const WatchRequest watch{.from = backup.listing.cells[0].versioned.revision, .at_once = true};
  CHECK(std::get<Watched>(ask(named("ann"), watch)).told.events.empty());
}

TEST_CASE_FIXTURE(Shop, "a member's certificate joins under its own name only, and has no keys") {
  CHECK(is(ask(named("n1", true), JoinRequest{{"n2"}}, Need::join), ErrorCode::forbidden));
  CHECK(is(ask(named("till"), JoinRequest{{"till"}}, Need::join), ErrorCode::forbidden));
  CHECK(is(ask(named("n1", true), GetRequest{"a"}), ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(Shop, "a watch that waits is told nothing of keys that its role has lost") {
  const Revision now = std::get<Listed>(ask(named("ann"), ListRequest{})).revision;
  const auto watcher = visit(named("till"), Need::keys);
  Outcome told;
  gate.ask(
      watcher.get(), WatchRequest{only("config/a"), now.next()}, far, {}, [&](const Answer& it) {
        told = it.outcome;
      });
  const auto narrow = [](Roster& roster) {
    return set_role(roster, "shop", {{{only("x"), true}}});
  };
  change_roster(errand(), narrow, [] {});
  ask(named("ann"), doing(KeyValue{"config/a", "1"}));
  CHECK(is(told, ErrorCode::forbidden));
}

TEST_CASE_FIXTURE(Shop, "changes that are made at once are all kept") {
  const Errand one = errand();
  for (const char* name : {"a", "b", "c"}) {
    change_roster(
        one, [name](Roster& roster) { return set_user(roster, name, {}); }, [] {});
  }
  work();
  CHECK(gate.in_force().roster.users.size() == visited_shop().users.size() + 3);
}

TEST_CASE_FIXTURE(Shop, "a crowd that guesses passwords keeps no token from being tried") {
  std::promise<void> begun;
  std::promise<void> go_on;
  warden.work(Warden::Urgency::password, [&] {
    begun.set_value();
    go_on.get_future().wait();
  });
  begun.get_future().wait();
  std::size_t taken = 0;
  while (warden.work(Warden::Urgency::password, [] {})) {
    ++taken;
  }
  CHECK(taken == Warden::works_max);
  CHECK(warden.work(Warden::Urgency::token, [] {}));
  go_on.set_value();
  warden.stop_working();
}

TEST_CASE_FIXTURE(Shop, "a flood of refusals is counted, and hides no administrative act") {
  for (std::size_t n = 0; n < Warden::refusals_max + 7; ++n) {
    visit({}, Need::keys);
  }
  visit(named("ann"), Need::admin);
  CHECK(audits.size() == Warden::refusals_max + 1);
  CHECK(audits.back().allowed);
  passed += 1s;
  visit({}, Need::keys);
  CHECK(audits.at(Warden::refusals_max + 1).what == "7 more requests");
}
