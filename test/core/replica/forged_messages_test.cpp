#include "core/kv/command.hpp"
#include "core/replica/base/payloads.hpp"
#include "test/core/replica/server.hpp"

#include <doctest/doctest.h>

#include <limits>
#include <string>
#include <utility>

// Tests messages that no correct member sends. They may come from an attacker who can reach the
// peer port, or from a member with faulty memory or a corrupt disk. The server must drop them and
// keep running.

namespace graftd::replica {

namespace {

raft::Message forged_message(Term term, raft::MessageBody body) {
  return {.from = {"n1"},
          .to = {"n0"},
          .id = {{1}, 1},
          .hlc = {},
          .term = term,
          .body = std::move(body)};
}

// Passes `input` to the leader of a single-member cluster. Returns true if that member still leads
// the same term and applies a write afterward.
bool still_leads_after(Input input) {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  server.step(after_start(std::chrono::seconds(3)), std::move(input));
  const Effects put = server.step(after_start(std::chrono::seconds(4)),
                                  client_request(1, kv::PutRequest{{{"user", "kj"}}}));
  return status_of(server).term == Term{2} && put.responses.size() == 1 &&
         std::holds_alternative<kv::AppliedResponse>(put.responses[0].body);
}

bool still_leads_after(raft::Message message) {
  return still_leads_after(raft::ReceivedMessage{std::move(message), {7}});
}

Entry make_entry(const Position& prev, Term term, const std::string& payload) {
  return {prev.index.next(), term, next_log_hash(prev.log_hash, term, payload), payload};
}

// Returns a log whose configuration has the voters n0 and n1. The storage ID of n1 is 42.
RecoveredState bootstrap_two_members() {
  RecoveredState recovered = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  members.members[{"n0"}] = voter_at("h:1");
  members.members[{"n1"}] = voter_at("h:2");
  members.members[{"n1"}].storage_id = {42};
  Entry& first = recovered.entries.front();
  first.payload = kv::encode_command(kv::ChangeConfiguration{members});
  first.log_hash = next_log_hash({}, first.term, first.payload);
  return recovered;
}

}  // namespace

TEST_CASE("a leader ignores entries and snapshots from another leader of its own term") {
  CHECK(still_leads_after(forged_message({2}, raft::AppendRequest{})));
  raft::InstallSnapshotRequest install{.position = {{9}, {2}, {5}}};
  set_chunk(install, {});
  CHECK(still_leads_after(forged_message({2}, install)));
}

TEST_CASE("a message with a malformed payload has no effect, even if its term is higher") {
  CHECK(still_leads_after(
      forged_message({3}, raft::InstallSnapshotRequest{.position = {}, .data = "\xff"})));
  CHECK(still_leads_after(forged_message({3}, raft::ForwardRequest{.data = "\xff"})));
  CHECK(
      still_leads_after(forged_message({3}, raft::ForwardReply{.request_id = {}, .data = "\xff"})));
}

TEST_CASE("a leader ignores acknowledgments of entries that it does not have") {
  const Index huge_index{1'000'000'000};
  CHECK(still_leads_after(
      forged_message({2}, raft::AppendReply{.accepted = true, .match = huge_index})));
  CHECK(still_leads_after(
      forged_message({2}, raft::InstallSnapshotReply{.transfer_id = 1, .match = huge_index})));
}

TEST_CASE("an implausibly high term is not adopted, so elections remain possible") {
  const Term max_term{std::numeric_limits<std::uint64_t>::max()};
  CHECK(still_leads_after(forged_message(max_term, raft::AppendRequest{})));
  CHECK(still_leads_after(forged_message(max_term, raft::VoteRequest{.transfer = true})));
  CHECK(still_leads_after(forged_message(max_term, raft::VoteReply{})));
}

// Forged messages raised the cluster's term while this server was down, or before it joined. The
// server's configuration may list outdated storage IDs for the other members.
TEST_CASE("a server without a leader catches up with a huge term in steps") {
  const Term huge_term{(std::uint64_t{1} << 52) + (std::uint64_t{1} << 32) + 5'000'000};
  for (const RecoveredState& disk : {RecoveredState{}, bootstrap_two_members()}) {
    TestServer server(disk);
    std::size_t ignored = 0;
    while (server
               .step(start_time,
                     raft::ReceivedMessage{forged_message(huge_term, raft::AppendRequest{}), {43}})
               .messages_after_persist.empty()) {
      REQUIRE(++ignored <= 3);
    }
    CHECK(ignored == 3);
    CHECK(status_of(server).term == huge_term);
  }
}

TEST_CASE("an implausible incarnation in a handshake is not treated as a disk rollback") {
  const Incarnation max_incarnation{std::numeric_limits<std::uint64_t>::max()};
  CHECK(still_leads_after(raft::PeerHandshake{{"n1"}, {7}, {{5}}, max_incarnation}));
}

// No minimum incarnation could supersede the reported one, so the leader would keep proposing
// configuration changes for that member forever.
TEST_CASE("a report of an implausible lost incarnation causes no configuration change") {
  RecoveredState recovered = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  members.members[{"n0"}] = voter_at("h:1");
  members.members[{"n1"}] = voter_at("h:2");
  members.members[{"n1"}].role = MemberRole::learner;
  Entry& first = recovered.entries.front();
  first.payload = kv::encode_command(kv::ChangeConfiguration{members});
  first.log_hash = next_log_hash({}, first.term, first.payload);
  TestServer server(std::move(recovered));
  server.elect();
  const Index before = status_of(server).last_index;
  const Incarnation max_incarnation{std::numeric_limits<std::uint64_t>::max()};
  for (int second = 3; second < 6; ++second) {
    server.step(
        after_start(std::chrono::seconds(second)),
        raft::ReceivedMessage{
            forged_message({2}, raft::AppendReply{.lost_incarnation = max_incarnation}), {42}});
  }
  CHECK(status_of(server).last_index == before);
}

TEST_CASE("a non-member cannot stop a member from voting by reporting a lost incarnation") {
  RecoveredState recovered = bootstrap({"n0"}, voter_at("h:1"));
  Configuration members;
  for (const char* name : {"n0", "n1", "n2"}) {
    members.members[{name}] = voter_at(std::string(name) + ":1");
  }
  Entry& first = recovered.entries.front();
  first.payload = kv::encode_command(kv::ChangeConfiguration{members});
  first.log_hash = next_log_hash({}, first.term, first.payload);
  const auto votes_after_handshake = [&](const char* name) {
    TestServer server(recovered);
    server.step(start_time, raft::PeerHandshake{{name}, {42}, {{9}}, Incarnation{5}});
    const Effects out = server.step(
        after_start(std::chrono::seconds(1)),
        raft::ReceivedMessage{
            forged_message({3}, raft::VoteRequest{.last_index = {9}, .last_term = {2}}), {42}});
    REQUIRE(out.messages_after_persist.size() == 1);
    return std::get<raft::VoteReply>(out.messages_after_persist[0].body).granted;
  };
  CHECK(votes_after_handshake("stranger"));
  CHECK_FALSE(votes_after_handshake("n2"));
}

TEST_CASE("an entry that cannot be decoded is not stored") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const kv::StatusResponse status = status_of(server);
  const Position last = server.replica().position_at(status.last_index).value();
  for (const std::string payload : {"", "\xff", "\x01\x05", "\x03"}) {
    const Entry entry = make_entry(last, {3}, payload);
    const Effects out = server.step(
        after_start(std::chrono::seconds(3)),
        raft::ReceivedMessage{forged_message({3},
                                             raft::AppendRequest{.prev_index = last.index,
                                                                 .prev_term = last.term,
                                                                 .commit = entry.index,
                                                                 .entries = {entry}}),
                              {7}});
    CHECK(out.messages_after_persist.empty());
    CHECK(status_of(server).last_index == last.index);
  }
}

TEST_CASE("entries with impossible terms or hashes are not stored") {
  const RecoveredState recovered = bootstrap_two_members();
  const Position first = position_of(recovered.entries.front());
  TestServer server(recovered);
  const auto is_acknowledged = [&](std::vector<Entry> entries) {
    const raft::AppendRequest request{
        .prev_index = first.index, .prev_term = first.term, .entries = std::move(entries)};
    return !server.step(start_time, raft::ReceivedMessage{forged_message({3}, request), {42}})
                .messages_after_persist.empty();
  };
  const std::string noop = kv::encode_command(kv::Noop{});
  CHECK_FALSE(is_acknowledged({make_entry(first, {0}, noop)}));
  CHECK_FALSE(is_acknowledged({make_entry(first, {4}, noop)}));
  const Entry second = make_entry(first, {3}, noop);
  const Entry third = make_entry(position_of(second), {3}, noop);
  CHECK(is_acknowledged({second, third}));
  CHECK_FALSE(is_acknowledged({make_entry(first, {2}, noop), third}));
}

TEST_CASE("a snapshot in which a change replaces a later value fails verification") {
  for (const Revision replaced : {Revision{2}, Revision{5}, Revision{6}}) {
    kv::StateMachine store;
    store.load("k", {"old", replaced, {{2}, 1}});
    REQUIRE(store.load_change({"k", {"new", {5}, {{2}, 2}}}));
    CHECK(store.finish_loading({.current = {5}, .compacted = {4}}, {}) == (replaced < Revision{5}));
  }
}

TEST_CASE("the status counts rejected messages and leader changes") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  CHECK(status_of(server).rejected_messages == 0);
  CHECK(status_of(server).leader_changes == 0);
  server.elect();
  CHECK(status_of(server).leader_changes == 1);
  for (std::uint64_t count = 1; count <= 3; ++count) {
    server.step(after_start(std::chrono::seconds(3)),
                raft::ReceivedMessage{forged_message({2}, raft::AppendRequest{}), {7}});
    CHECK(status_of(server).rejected_messages == count);
  }
  CHECK(status_of(server).leader_changes == 1);
}

}  // namespace graftd::replica
