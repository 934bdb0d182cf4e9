#include "core/kv/command.hpp"
#include "core/replica/payloads.hpp"
#include "test/core/replica/server.hpp"

#include <doctest/doctest.h>

#include <limits>
#include <string>
#include <utility>

// Frames that no member sends: from a stranger who has found the peers' port, or from a member
// whose memory or disk is broken. Each is dropped, and the server goes on.

namespace graftd {

namespace {

Message from_stranger(Term term, MessageBody body) {
  return {.from = {"n1"},
          .to = {"n0"},
          .id = {{1}, 1},
          .hlc = {},
          .term = term,
          .body = std::move(body)};
}

// Whether a leader that has heard this still leads its term and takes a write.
bool leads_on_after(Input input) {
  Server server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  server.step(after(std::chrono::seconds(3)), std::move(input));
  const Effects put =
      server.step(after(std::chrono::seconds(4)), ask(1, PutRequest{{{"user", "kj"}}}));
  return status_of(server).term == Term{2} && put.answers.size() == 1 &&
         std::holds_alternative<Applied>(put.answers[0].outcome);
}

bool leads_on_after(Message message) { return leads_on_after(Received{std::move(message), {7}}); }

Entry entry_with(const Position& before, Term term, const std::string& payload) {
  return {before.index.next(), term, chain_after(before.chain, term, payload), payload};
}

// A server that knows one other, by the directory 42.
Recovered bootstrap_pair() {
  Recovered pair = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  members.members[{"n0"}] = voter_at("h:1");
  members.members[{"n1"}] = voter_at("h:2");
  members.members[{"n1"}].directory = {42};
  Entry& first = pair.entries.front();
  first.payload = encode_command(ChangeConfiguration{members});
  first.chain = chain_after({}, first.term, first.payload);
  return pair;
}

}  // namespace

TEST_CASE("a leader bears entries, or a state, of another leader of its own term") {
  CHECK(leads_on_after(from_stranger({2}, AppendRequest{})));
  InstallRequest install{.position = {{9}, {2}, {5}}};
  set_chunk(install, {});
  CHECK(leads_on_after(from_stranger({2}, install)));
}

TEST_CASE("a message with a malformed payload has no effect, even if its term is higher") {
  CHECK(leads_on_after(from_stranger({3}, InstallRequest{.position = {}, .data = "\xff"})));
  CHECK(leads_on_after(from_stranger({3}, ForwardRequest{.data = "\xff"})));
  CHECK(leads_on_after(from_stranger({3}, ForwardReply{.request = {}, .data = "\xff"})));
}

TEST_CASE("a leader bears acknowledgements of what it does not have") {
  const Index far{1'000'000'000};
  CHECK(leads_on_after(from_stranger({2}, AppendReply{.accepted = true, .match = far})));
  CHECK(leads_on_after(from_stranger({2}, InstallReply{.transfer = 1, .match = far})));
}

TEST_CASE("a term that there cannot have been is not taken up, so that elections go on") {
  const Term last{std::numeric_limits<std::uint64_t>::max()};
  CHECK(leads_on_after(from_stranger(last, AppendRequest{})));
  CHECK(leads_on_after(from_stranger(last, VoteRequest{.transfer = true})));
  CHECK(leads_on_after(from_stranger(last, VoteReply{})));
}

// Strangers drove the others so far while it was away, or before it was there. It may know them by
// directories that they have no more (catalogue V23).
TEST_CASE("who hears no leader follows a cluster whose terms are far ahead, in steps") {
  const Term far{(std::uint64_t{1} << 52) + (std::uint64_t{1} << 32) + 5'000'000};
  for (const Recovered& disk : {Recovered{}, bootstrap_pair()}) {
    Server server(disk);
    std::size_t lost = 0;
    while (server.step(start, Received{from_stranger(far, AppendRequest{}), {43}}).speak.empty()) {
      REQUIRE(++lost <= 3);
    }
    CHECK(lost == 3);
    CHECK(status_of(server).term == far);
  }
}

TEST_CASE("a start that there cannot have been is not taken for one that was forgotten") {
  const Incarnation last{std::numeric_limits<std::uint64_t>::max()};
  CHECK(leads_on_after(Introduction{{"n1"}, {7}, {{5}}, last}));
}

// Its start would never be void, and the leader would let it begin anew for ever.
TEST_CASE("a member that forgot an impossible start changes no configuration") {
  Recovered pair = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  members.members[{"n0"}] = voter_at("h:1");
  members.members[{"n1"}] = voter_at("h:2");
  members.members[{"n1"}].role = MemberRole::learner;
  Entry& first = pair.entries.front();
  first.payload = encode_command(ChangeConfiguration{members});
  first.chain = chain_after({}, first.term, first.payload);
  Server server(std::move(pair));
  server.elect();
  const Index before = status_of(server).last;
  const Incarnation last{std::numeric_limits<std::uint64_t>::max()};
  for (int second = 3; second < 6; ++second) {
    server.step(after(std::chrono::seconds(second)),
                Received{from_stranger({2}, AppendReply{.forgot = last}), {42}});
  }
  CHECK(status_of(server).last == before);
}

TEST_CASE("a stranger silences no member of a cluster by what it says to remember") {
  Recovered three = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  for (const char* name : {"n0", "n1", "n2"}) {
    members.members[{name}] = voter_at(std::string(name) + ":1");
  }
  Entry& first = three.entries.front();
  first.payload = encode_command(ChangeConfiguration{members});
  first.chain = chain_after({}, first.term, first.payload);
  const auto votes_after_meeting = [&](const char* name) {
    Server server(three);
    server.step(start, Introduction{{name}, {42}, {{9}}, Incarnation{5}});
    const Effects out = server.step(
        after(std::chrono::seconds(1)),
        Received{from_stranger({3}, VoteRequest{.last_index = {9}, .last_term = {2}}), {42}});
    REQUIRE(out.speak.size() == 1);
    return std::get<VoteReply>(out.speak[0].body).granted;
  };
  CHECK(votes_after_meeting("stranger"));
  CHECK_FALSE(votes_after_meeting("n2"));
}

TEST_CASE("an entry that nobody can read is not stored") {
  Server server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const StatusReport status = status_of(server);
  const Position last{status.last, status.last_term, status.chain};
  for (const std::string payload : {"", "\xff", "\x01\x05", "\x03"}) {
    const Entry entry = entry_with(last, {3}, payload);
    const Effects out = server.step(after(std::chrono::seconds(3)),
                                    Received{from_stranger({3},
                                                           AppendRequest{.prev_index = last.index,
                                                                         .prev_term = last.term,
                                                                         .commit = entry.index,
                                                                         .entries = {entry}}),
                                             {7}});
    CHECK(out.speak.empty());
    CHECK(status_of(server).last == last.index);
  }
}

TEST_CASE("what no member sends is counted, and so are leaders") {
  Server server(bootstrap({"n0"}, voter_at("h:1")));
  CHECK(status_of(server).refused_messages == 0);
  CHECK(status_of(server).leader_changes == 0);
  server.elect();
  CHECK(status_of(server).leader_changes == 1);
  for (std::uint64_t count = 1; count <= 3; ++count) {
    server.step(after(std::chrono::seconds(3)), Received{from_stranger({2}, AppendRequest{}), {7}});
    CHECK(status_of(server).refused_messages == count);
  }
  CHECK(status_of(server).leader_changes == 1);
}

}  // namespace graftd
