#include "cmd/node/options/addresses.hpp"

#include <doctest/doctest.h>

// Tests the detection of member addresses that other members cannot reach.

using namespace graftd::node;
using namespace graftd;

TEST_CASE("a loopback-only node reports that other members know it by a network address") {
  Options options;
  options.id = {"a"};
  Configuration members;
  members.members[{"a"}].raft_address = "10.0.0.1:12000";
  CHECK(validate_loopback_only(members, options));
  members.members[{"b"}].raft_address = "127.0.0.1:12001";
  CHECK(validate_loopback_only(members, options)
            .error_or("")
            .starts_with("the other members reach a at 10."));
  options.loopback_only = false;
  CHECK(validate_loopback_only(members, options));
  options.loopback_only = true;
  options.id = {"b"};
  CHECK(validate_loopback_only(members, options));
}

TEST_CASE("a loopback address advertised by a member on another machine causes a warning") {
  Configuration members;
  members.members[NodeId{"node0"}] = {.raft_address = "127.0.0.1:12000"};
  members.members[NodeId{"node1"}] = {.raft_address = "127.0.0.1:12001"};
  members.members[NodeId{"node2"}] = {.raft_address = "203.0.113.7:12000"};
  const auto warnings = find_address_conflicts(members, NodeId{"node1"}, {"203.0.113.1", 11000});
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].starts_with("node0 advertises the peer address 127.0.0.1:12000, "));
  CHECK(warnings[0].find("give node0 its own unique peer address") != std::string::npos);
  CHECK(find_address_conflicts(members, NodeId{"node1"}, {"127.0.0.1", 11000}).empty());
}
