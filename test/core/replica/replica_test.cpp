#include "core/replica/replica.hpp"

#include "test/core/replica/member_fixture.hpp"
#include "test/core/replica/server.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

// Tests a complete Replica through step().

namespace graftd::replica {

TEST_CASE("a cluster of one elects itself, writes and reads") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  CHECK(status_of(server).role == RaftRole::leader);
  CHECK(status_of(server).term == Term{2});
  const Effects put = server.step(after_start(std::chrono::seconds(3)),
                                  client_request(1, kv::PutRequest{{{"user", "kj"}}}));
  REQUIRE(put.responses.size() == 1);
  CHECK(std::get<kv::AppliedResponse>(put.responses[0].body).index == Index{3});
  const Effects get =
      server.step(after_start(std::chrono::seconds(3)), client_request(2, kv::GetRequest{"user"}));
  REQUIRE(get.responses.size() == 1);
  CHECK(std::get<kv::GetResponse>(get.responses[0].body).value == "kj");
  CHECK(std::get<kv::GetResponse>(get.responses[0].body).mod_revision == Revision{2});
}

TEST_CASE("R7: a member reports its status, but serves nothing else until it has recovered") {
  using std::chrono::milliseconds;
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  const auto local = kv::ReadConsistency::local;
  const std::vector<kv::Request> requests = {
      kv::GetRequest{"k", local},
      kv::RangeRequest{.range = {}, .consistency = local},
      kv::TxnRequest{.txn = {}, .consistency = local},
      kv::LeasesRequest{.consistency = local, .starts_backup = true},
      kv::WatchRequest{.range = {}, .is_continuation = true},
      kv::GetAuthRequest{}};
  std::uint64_t id = 0;
  for (const kv::Request& request : requests) {
    CHECK(server.step(start_time, client_request(++id, request)).responses.empty());
    const Effects expired = server.step(start_time, client_request(++id, request, Duration(0)));
    CHECK(std::get<kv::Error>(expired.responses.at(0).body)
              .message.starts_with("this member is recovering"));
  }
  const ClientResponse response =
      server.step(start_time, client_request(++id, kv::StatusRequest{})).responses.at(0);
  CHECK(std::get<kv::StatusResponse>(response.body).is_recovering());
  CHECK(std::get<kv::StatusResponse>(response.body).last_index == Index{1});
  CHECK(response.revisions.current == Revision{});
  const Effects recovered = server.step(after_start(milliseconds(2000)), Tick{});
  CHECK(recovered.responses.size() == requests.size());
  for (const ClientResponse& served : recovered.responses) {
    CHECK_FALSE(std::holds_alternative<kv::Error>(served.body));
  }
}

TEST_CASE("a follower recovers although steady writes keep it behind the leader") {
  Options options;
  std::uint64_t unsent = 0;  // How far the leader's commit index is ahead of its messages.
  SUBCASE("it applies late") { options.apply_slice_work = 1; }
  SUBCASE("it receives late") { unsent = 100; }
  TestServer server(MemberFixture::two_members(), options);
  Position last = server.replica().position_at({1}).value();
  const Term term{2};
  const std::string payload = kv::encode_command(kv::Put{{{"k", "v"}}});
  Timestamps now = start_time;
  for (std::uint64_t round = 1; round <= 100 && !server.replica().has_recovered(); ++round) {
    raft::AppendRequest request{.prev_index = last.index, .prev_term = last.term};
    while (request.entries.size() < 4) {
      last = {last.index.next(), term, next_log_hash(last.log_hash, term, payload)};
      request.entries.push_back({last.index, term, last.log_hash, payload});
    }
    request.commit = {last.index.value + unsent};
    now = after_start(round * options.heartbeat_interval);
    const raft::Message message{
        .from = {"n1"}, .to = {"n0"}, .id = {{1}, round}, .hlc = {}, .term = term, .body = request};
    server.step(now, raft::ReceivedMessage{message, {42}});
  }
  const kv::StatusResponse status = server.replica().status(now.mono);
  CHECK_FALSE(status.is_recovering());
  CHECK(status.applied_index.value >= 5 + unsent);  // The first commit index that it was told.
  CHECK(status.applied_index.value < last.index.value + unsent);
  CHECK(status.is_caught_up() == (unsent == 0));
}

TEST_CASE("a result is cut short only if the request asks for pages") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const auto execute = [&](kv::Request request) {
    return server.step(after_start(std::chrono::seconds(3)), client_request(1, std::move(request)))
        .responses.at(0)
        .body;
  };
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    execute(kv::PutRequest{{{key, std::string(1 << 20, 'v')}}});
  }
  const kv::RangeOp all{kv::prefix_range("")};
  CHECK(std::holds_alternative<kv::Error>(execute(kv::RangeRequest{all.range})));
  CHECK(std::holds_alternative<kv::Error>(execute(kv::TxnRequest{{.then_ops = {all}}})));
  CHECK(std::holds_alternative<kv::UnknownOutcome>(
      execute(kv::TxnRequest{{.then_ops = {kv::PutOp{"f", ""}, all}}})));
  const kv::Response page =
      execute(kv::RangeRequest{.range = all.range, .paging = kv::Paging::truncated});
  CHECK(std::get<kv::RangeResponse>(page).result.more);
}

TEST_CASE("D6: deletes and compactions may use the disk reserve, and puts may not") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const Timestamps now = after_start(std::chrono::seconds(3));
  const auto is_rejected = [&](kv::Request request) {
    return std::holds_alternative<kv::Error>(
        server.step(now, client_request(1, std::move(request))).responses.at(0).body);
  };
  REQUIRE_FALSE(is_rejected(kv::PutRequest{{{"a", "1"}, {"b", "2"}}}));
  server.step(now, DiskSpaceChange{DiskSpace::low});
  const kv::Txn put{.else_ops = {kv::PutOp{"c", "3"}}};
  CHECK(is_rejected(kv::PutRequest{{{"c", "3"}}}));
  CHECK(is_rejected(kv::TxnRequest{{.then_ops = {kv::NestedTxn{{put}}}}}));
  CHECK_FALSE(is_rejected(kv::DeleteRequest{"a"}));
  CHECK_FALSE(is_rejected(kv::TxnRequest{{.then_ops = {kv::DeleteRangeOp{kv::prefix_range("")}}}}));
  CHECK_FALSE(is_rejected(kv::CompactRequest{}));
  server.step(now, DiskSpaceChange{DiskSpace::none});
  CHECK(is_rejected(kv::DeleteRequest{"a"}));
}

TEST_CASE("only the trace event for the response to a write has a log index") {
  Options options;
  options.trace = event::TraceLevel::full;
  TestServer server(bootstrap({"n0"}, voter_at("h:1")), options);
  server.elect();
  const auto traced_response_index = [&](kv::Request request) {
    const Effects out =
        server.step(after_start(std::chrono::seconds(3)), client_request(1, std::move(request)));
    const auto found = std::ranges::find_if(out.events, [](const event::Event& event) {
      return std::holds_alternative<event::ClientResponse>(event.body);
    });
    REQUIRE(found != out.events.end());
    return std::get<event::ClientResponse>(found->body).index;
  };
  CHECK(traced_response_index(kv::PutRequest{{{"k", "v"}}}) == Index{3});
  CHECK(traced_response_index(kv::TransferRequest{NodeId{"n0"}}) == Index{});
}

TEST_CASE("V1: a sole voter does not become leader before its vote is durable") {
  Replica replica(make_identity("n0"), {}, bootstrap({"n0"}, voter_at("h:1")), start_time);
  Effects out;
  replica.step(after_start(std::chrono::seconds(2)), Tick{}, out);
  REQUIRE(out.write.hard_state.has_value());
  CHECK(out.write.hard_state->term == Term{2});
  Effects status;
  replica.step(
      after_start(std::chrono::seconds(2)), client_request(1, kv::StatusRequest{}), status);
  CHECK(std::get<kv::StatusResponse>(status.responses.at(0).body).role == RaftRole::candidate);
}

TEST_CASE("a request without a leader waits and fails with quorum_timeout at its deadline") {
  TestServer server({});
  const Effects submitted =
      server.step(after_start(Duration(1)),
                  client_request(1, kv::PutRequest{{{"k", "v"}}}, std::chrono::seconds(1)));
  CHECK(submitted.responses.empty());
  CHECK(server.replica().deadline() <= after_start(std::chrono::seconds(1)).mono);
  const Effects late = server.step(after_start(std::chrono::seconds(1)), Tick{});
  REQUIRE(late.responses.size() == 1);
  CHECK(std::get<kv::Error>(late.responses[0].body).code == kv::ErrorCode::quorum_timeout);
}

TEST_CASE("a server that is in no configuration never campaigns") {
  TestServer server({});
  for (int second = 1; second < 60; ++second) {
    const Effects out = server.step(after_start(std::chrono::seconds(second)), Tick{});
    CHECK(out.messages.empty());
    CHECK(out.messages_after_persist.empty());
  }
}

TEST_CASE("the last voter cannot be removed") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const Effects out =
      server.step(after_start(std::chrono::seconds(3)), client_request(1, kv::removal_of({"n0"})));
  REQUIRE(out.responses.size() == 1);
  CHECK(std::get<kv::Error>(out.responses[0].body).code == kv::ErrorCode::conflict);
}

TEST_CASE(
    "M7: a joining server that never responds stays a learner and does not affect the quorum") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const Effects join = server.step(after_start(std::chrono::seconds(3)),
                                   client_request(1, kv::JoinRequest{{"n1"}, "h:9", "h:8", {7}}));
  CHECK(join.responses.empty());
  const Effects put = server.step(after_start(std::chrono::seconds(4)),
                                  client_request(2, kv::PutRequest{{{"k", "v"}}}));
  REQUIRE(put.responses.size() == 1);
  CHECK(std::holds_alternative<kv::AppliedResponse>(put.responses[0].body));
  const Effects late = server.step(after_start(std::chrono::seconds(9)), Tick{});
  REQUIRE(late.responses.size() == 1);
  // The server was added as a learner and can still become a voter, so the response is not an
  // error.
  CHECK(std::get<kv::UnknownOutcome>(late.responses[0].body)
            .message.starts_with("server n1 is now a member"));
  CHECK(server.replica().configuration().voters().size() == 1);
}

TEST_CASE("M2: a member that is being removed stays a peer until its removal is committed") {
  RecoveredState stored = bootstrap({"n0"}, voter_at("h:1"));
  const auto add = [&stored](Configuration members) {
    const Entry& last = stored.entries.back();
    const std::string payload = kv::encode_command(kv::ChangeConfiguration{std::move(members)});
    stored.entries.push_back(
        {last.index.next(), last.term, next_log_hash(last.log_hash, last.term, payload), payload});
  };
  add({{{{"n0"}, voter_at("h:1")}, {{"n1"}, voter_at("h:2")}, {{"n2"}, voter_at("h:3")}}});
  add({{{{"n1"}, voter_at("h:9")}, {{"n2"}, voter_at("h:3")}}});
  TestServer server(std::move(stored));
  CHECK_FALSE(server.replica().configuration().contains({"n0"}));
  const Configuration peers = server.replica().peers_to_connect();
  CHECK(peers.members.size() == 3);
  CHECK(peers.contains({"n0"}));
  REQUIRE(peers.contains({"n1"}));
  CHECK(peers.find({"n1"})->raft_address == "h:9");
  const raft::AppendRequest heartbeat{
      .prev_index = {3}, .prev_term = {1}, .commit = {3}, .round = 0, .entries = {}};
  server.step(after_start(Duration(1)),
              raft::ReceivedMessage{{{"n1"}, {"n0"}, {{1}, 1}, {}, {1}, heartbeat}, {42}});
  CHECK(server.replica().peers_to_connect() == server.replica().configuration());
}

TEST_CASE("M17: a server cannot join with the address of another member") {
  TestServer server(bootstrap({"n0"}, voter_at("h:1")));
  server.elect();
  const Effects join = server.step(after_start(std::chrono::seconds(3)),
                                   client_request(1, kv::JoinRequest{{"n1"}, "h:1", "h:8", {7}}));
  REQUIRE(join.responses.size() == 1);
  CHECK(std::get<kv::Error>(join.responses[0].body).code == kv::ErrorCode::conflict);
}

TEST_CASE("G1: only the requests beyond the pending limit are rejected as busy") {
  Options options;
  options.pending_requests_max = 2;
  Replica replica(make_identity("n0"), options, {}, start_time);
  Effects out;
  for (std::uint64_t id = 1; id <= 3; ++id) {
    replica.step(after_start(Duration(1)), client_request(id, kv::GetRequest{"k"}), out);
  }
  REQUIRE(out.responses.size() == 1);
  CHECK(out.responses[0].id == kv::RequestId{3});
  CHECK(std::get<kv::Error>(out.responses[0].body).code == kv::ErrorCode::busy);
}

TEST_CASE("a put that exceeds the limit on size or pair count is rejected") {
  Options options;
  options.request_bytes_max = 6;
  options.txn_ops_max = 2;
  Replica replica(make_identity("n0"), options, bootstrap({"n0"}, voter_at("h:1")), start_time);
  const std::vector<std::pair<kv::PutRequest, bool>> cases = {
      {{{{"abc", "abc"}}}, true},
      {{{{"abcd", "abc"}}}, false},
      {{{{"abc", "abcd"}}}, false},
      {{{{"a", ""}, {"b", ""}}}, true},
      {{{{"a", ""}, {"b", ""}, {"c", ""}}}, false},
  };
  for (const auto& [put, fits] : cases) {
    Effects out;
    replica.step(after_start(Duration(1)), client_request(1, put), out);
    CHECK(out.responses.empty() == fits);
  }
}

// Three members start at the same time. The Raft timeouts are so long that each member's next
// deadline is its snapshot check.
TEST_CASE("S16: members stagger their checks of whether a snapshot is due") {
  Options options;
  options.snapshot_interval = std::chrono::seconds(120);
  options.election_timeout = std::chrono::hours(10);
  options.heartbeat_interval = std::chrono::hours(1);
  RecoveredState stored = bootstrap({"n0"}, voter_at("h:1"));
  Configuration configuration;
  for (const char* node : {"n0", "n1", "n2"}) {
    configuration.members[{node}] = voter_at("h:1");
  }
  Entry& entry = stored.entries.front();
  entry.payload = kv::encode_command(kv::ChangeConfiguration{configuration});
  entry.log_hash = next_log_hash({}, entry.term, entry.payload);
  std::vector<Instant> due;
  for (const auto& [node, member] : configuration.members) {
    due.push_back(Replica(make_identity(node.text), options, stored, start_time).deadline());
  }
  CHECK(due == std::vector<Instant>{start_time.mono + std::chrono::seconds(119),
                                    start_time.mono + std::chrono::seconds(39),
                                    start_time.mono + std::chrono::seconds(79)});
  // The next check is at most one interval later, even if the wall clock has jumped.
  Replica replica(make_identity("n1"), options, stored, start_time);
  const Timestamps due_time{due[1], start_time.wall + std::chrono::hours(5)};
  Effects out;
  replica.step(due_time, Tick{}, out);
  CHECK(replica.deadline() > due_time.mono);
  CHECK(replica.deadline() <= due_time.mono + options.snapshot_interval);
}

TEST_CASE("H7: during a long revocation, only the keep-alives of the revoked lease wait") {
  Options options;
  options.apply_slice_work = 64;
  TestServer server(bootstrap({"n0"}, voter_at("h:1")), options);
  server.elect();
  const Timestamps now = after_start(std::chrono::seconds(2));
  const auto submit = [&](std::uint64_t id, kv::Request request) {
    return server.step(now, client_request(id, std::move(request))).responses;
  };
  const auto txn_of = [](std::vector<kv::Operation> operations) {
    return kv::TxnRequest{{.comparisons = {}, .then_ops = std::move(operations), .else_ops = {}}};
  };
  const Duration ttl = std::chrono::seconds(60);
  submit(1, txn_of({kv::GrantLeaseOp{{7}, ttl}}));
  submit(2, txn_of({kv::GrantLeaseOp{{8}, ttl}}));
  for (std::uint64_t i = 0; i < 20; ++i) {
    REQUIRE(submit(10 + i, txn_of({kv::PutOp{"k" + std::to_string(i), "v", {7}}})).size() == 1);
  }
  const kv::StatusResponse before = status_of(server);

  CHECK(submit(3, txn_of({kv::RevokeLeaseOp{.id = {7}}})).empty());
  CHECK(submit(4, kv::KeepAliveRequest{{LeaseId{7}}}).empty());
  CHECK(submit(5, kv::KeepAliveRequest{{LeaseId{8}}}).size() == 1);
  CHECK(status_of(server).keys == 20);
  CHECK(status_of(server).state_hash == before.state_hash);
  CHECK(status_of(server).is_caught_up());

  std::vector<ClientResponse> responses;
  for (int ticks = 0; ticks < 20 && responses.empty(); ++ticks) {
    CHECK(server.replica().deadline() <= now.mono);
    responses = server.step(now, Tick{}).responses;
  }
  REQUIRE(responses.size() == 2);
  const auto& [lease, renewed_ttl] =
      std::get<kv::KeepAliveResponse>(responses[1].body).renewals.at(0);
  CHECK(lease == LeaseId{7});
  CHECK(renewed_ttl == Duration{});
  CHECK(status_of(server).keys == 0);
}

}  // namespace graftd::replica
