#include "cmd/node/bootstrap.hpp"

#include "cmd/node/open_store.hpp"
#include "core/kv/command.hpp"
#include "core/replica/replica.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace graftd {

namespace {

const Member somebody{.role = MemberRole::voter,
                      .raft_address = "a:1",
                      .http_address = "a:2",
                      .directory = {1},
                      .promote = false};

// The log of a founder, with what came later.
Recovered log_with(const std::vector<Command>& commands) {
  Recovered log = bootstrap({"node0"}, somebody);
  for (const Command& command : commands) {
    log.entries.push_back({.index = log.entries.back().index.next(),
                           .term = {2},
                           .chain = {},
                           .payload = encode_command(command)});
  }
  return log;
}

Configuration members(const std::vector<std::string>& names) {
  Configuration configuration;
  for (const std::string& name : names) {
    configuration.members[{name}] = somebody;
  }
  return configuration;
}

NodeOptions listening_at(const HostPort& address, const std::vector<HostPort>& peers) {
  NodeOptions options;
  options.id = {"some-node"};
  options.http_listen = options.http_advertised = address;
  options.peers = peers;
  return options;
}

}  // namespace

TEST_CASE("whatever the order of -peers is, the same one founds") {
  std::vector<HostPort> peers = {{"kv-10", 1}, {"kv-2", 2}, {"kv-2", 1}, {"kv-3", 1}};
  std::ranges::sort(peers);
  do {
    CHECK(founder_of(peers) == HostPort{"kv-2", 1});
  } while (std::ranges::next_permutation(peers).found);
}

TEST_CASE("who founds alone waits for nobody") {
  CHECK(majority_of({}) == 1);
  CHECK(majority_of({{"a", 1}}) == 1);
  CHECK(majority_of({{"a", 1}, {"b", 1}}) == 2);
  CHECK(majority_of({{"a", 1}, {"b", 1}, {"c", 1}}) == 2);
  CHECK(majority_of({{"a", 1}, {"b", 1}, {"c", 1}, {"d", 1}}) == 3);
}

TEST_CASE("of several addresses of one machine in -peers, the one of -haddr is this node") {
  for (const std::vector<HostPort>& peers :
       {std::vector<HostPort>{{"127.0.0.1", 1}, {"127.0.0.2", 1}, {"127.0.0.3", 1}},
        std::vector<HostPort>{{"::1", 1}, {"127.0.0.1", 1}, {"127.0.0.2", 1}}}) {
    for (const HostPort& own : peers) {
      const std::vector<HostPort> others = other_peers(listening_at(own, peers));
      CHECK(others.size() == 2);
      CHECK(std::ranges::find(others, own) == others.end());
    }
  }
}

TEST_CASE("a node that listens at all addresses is at each of them") {
  const std::vector<HostPort> peers = {{"127.0.0.1", 1}, {"127.0.0.2", 1}, {"10.255.255.1", 1}};
  NodeOptions options = listening_at({"127.0.0.1", 1}, peers);
  options.http_listen.host = "0.0.0.0";
  CHECK_THROWS_AS(other_peers(options), CannotRun);
  options.peers.erase(options.peers.begin());
  CHECK(other_peers(options) == std::vector<HostPort>{{"10.255.255.1", 1}});
}

TEST_CASE("a founder has no history of its own until others join or something is written") {
  const ChangeConfiguration moved{members({"node0"})};
  const ChangeConfiguration joined{members({"node0", "node1"})};
  const Recovered fresh = log_with({Noop{}, moved, Noop{}});
  CHECK_FALSE(had_other_members(fresh));
  CHECK_FALSE(has_taken_writes(fresh));
  CHECK(had_other_members(log_with({Noop{}, joined, moved})));
  CHECK(has_taken_writes(log_with({Noop{}, Put{{{"a", "1"}}}, Delete{"a"}})));
  CHECK(has_taken_writes(log_with({Noop{}, KeyTransaction{}})));
  Recovered compacted;
  compacted.base.index = {9};
  CHECK(has_taken_writes(compacted));
}

}  // namespace graftd
