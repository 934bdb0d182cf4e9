#include "net/peers/handshake.hpp"

#include "core/base/random.hpp"
#include "net/peers/outbound.hpp"

#include <doctest/doctest.h>

// Tests the encoding and validation of the peer handshake. The IDs in the test names are failure
// cases (docs/internals/reliability.md).

namespace graftd::peers {
namespace {

const raft::Identity node0{
    .cluster = {"A"}, .node = {"node0"}, .storage_id = {10}, .incarnation = {3}};
const raft::Identity node1{
    .cluster = {"A"}, .node = {"node1"}, .storage_id = {11}, .incarnation = {1}};

Configuration two_members() {
  Configuration configuration;
  configuration.members[{"node0"}].storage_id = {10};
  configuration.members[{"node1"}].storage_id = {11};
  return configuration;
}

// Returns the reason for which node0 rejects a hello from `from` that is addressed to `to`, or
// "accepted".
std::string hello_result(const raft::Identity& from, const NodeId& to) {
  const auto verified = verify_hello(make_hello(from, to), node0);
  return verified ? "accepted" : verified.error().reason;
}

}  // namespace

TEST_CASE("a hello round-trips through its encoding") {
  Hello hello = make_hello(node1, {"node0"});
  hello.incarnations = {{7}, {3}};
  hello.your_last_incarnation = Incarnation{5};
  hello.your_storage_id = {9};
  CHECK(to_peer_handshake(hello, {9}).our_last_incarnation == Incarnation{5});
  CHECK_FALSE(to_peer_handshake(hello, {10}).our_last_incarnation.has_value());
  hello.address = "10.0.0.1:12000";
  std::string bytes;
  encode_hello(hello, bytes);
  const auto decoded = decode_hello(bytes);
  REQUIRE(decoded.has_value());
  CHECK(decoded.value() == hello);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(!decode_hello(std::string_view(bytes).substr(0, size)).has_value());
  }
  CHECK(!decode_hello(bytes + "x").has_value());
}

TEST_CASE("a hello response round-trips through its encoding") {
  for (const std::string_view reason : {"", "go away"}) {
    std::string bytes;
    const HelloStatus status = reason.empty() ? HelloStatus::accepted : HelloStatus::superseded;
    encode_hello_response({.status = status,
                           .reason = std::string(reason),
                           .cluster = {"A"},
                           .node = {"node1"},
                           .storage_id = {7},
                           .incarnations = {{2}, {1}}},
                          bytes);
    const auto decoded = decode_hello_response(bytes);
    REQUIRE(decoded);
    CHECK(decoded->reason == reason);
    CHECK(decoded->storage_id == StorageId{7});
    CHECK(decoded->status == status);
    CHECK(decoded->incarnations == std::vector<Incarnation>{{2}, {1}});
    CHECK(decoded->accepted() == reason.empty());
  }
  CHECK_FALSE(decode_hello_response("HTTP/1.1 400 Bad Request"));
}

TEST_CASE("extra fields in a handshake from a newer version are ignored") {
  Hello newer = make_hello(node1, {"node0"});
  newer.max_version = raft::wire_version + 1;
  std::string bytes;
  encode_hello(newer, bytes);
  const auto decoded = decode_hello(bytes + "what is new in it");
  REQUIRE(decoded.has_value());
  CHECK(decoded.value() == newer);

  std::string response_bytes;
  encode_hello_response(
      {.cluster = {"A"}, .node = {"node1"}, .max_version = raft::wire_version + 1}, response_bytes);
  const auto response = decode_hello_response(response_bytes + "what is new in it");
  REQUIRE(response);
  CHECK(response->max_version == raft::wire_version + 1);
}

TEST_CASE("a hello with too old a version is rejected with a message that names both versions") {
  std::string bytes;
  encode_hello(make_hello(node1, {"node0"}), bytes);
  bytes[12] = 2;
  const auto decoded = decode_hello(bytes);
  REQUIRE(!decoded.has_value());
  CHECK(decoded.error().reason.find("versions 2 and 3") != std::string::npos);
}

TEST_CASE("a node ID that is empty, too long or contains a line break is malformed") {
  for (const std::string& id : {std::string(), std::string("a\nb"), std::string(300, 'x')}) {
    std::string bytes;
    raft::Identity malformed = node1;
    malformed.node.text = id;
    encode_hello(make_hello(malformed, {"node0"}), bytes);
    CHECK(!decode_hello(bytes).has_value());
  }
}

TEST_CASE("a hello is accepted from a member and from a server that is not yet known") {
  CHECK(hello_result(node1, {"node0"}) == "accepted");
  raft::Identity joiner = node1;
  joiner.node = {"node7"};
  CHECK(hello_result(joiner, {"node0"}) == "accepted");
}

TEST_CASE("M16: only votes and acknowledgments must come from the member's storage ID") {
  const auto is_counted =
      [](const raft::MessageBody& body, const NodeId& from, StorageId storage_id) {
        return !is_ack_from_replaced_member(body, from, storage_id, two_members());
      };
  for (const raft::MessageBody& body :
       {raft::MessageBody(raft::AppendReply{}), raft::MessageBody(raft::VoteReply{})}) {
    CHECK(is_counted(body, {"node1"}, {11}));
    CHECK(is_counted(body, {"node1"}, {}));
    CHECK(is_counted(body, {"node7"}, {70}));
    CHECK_FALSE(is_counted(body, {"node1"}, {12}));
  }
  for (const raft::MessageBody& body : {raft::MessageBody(raft::AppendRequest{}),
                                        raft::MessageBody(raft::VoteRequest{}),
                                        raft::MessageBody(raft::TimeoutNow{}),
                                        raft::MessageBody(raft::ForwardRequest{}),
                                        raft::MessageBody(raft::ForwardReply{})}) {
    CHECK(is_counted(body, {"node1"}, {12}));
  }
}

TEST_CASE("M15: the reason for rejecting a hello names both sides") {
  raft::Identity other_cluster = node1;
  other_cluster.cluster = {"B"};
  CHECK(
      hello_result(other_cluster, {"node0"}) ==
      "node1 belongs to cluster B, but node0 to cluster A; these are separate clusters: if one was "
      "restored or forced, stop the members of the other; if node0 only reuses a member's address, "
      "give it another one; if it has lost its data, remove that member, move its data directory "
      "aside and add it again; keep that directory, which may have the only copy of some writes");
  CHECK(hello_result(other_cluster, {"node2"}) ==
        "node1 belongs to cluster B, but node0 to cluster A; check the addresses");
  CHECK(hello_result(node1, {"node2"}) == "node1 expected node2, but found node0 at its address");
  CHECK(hello_result(node0, {"node0"}) == "two servers have the ID node0; give each its own name");
}

}  // namespace graftd::peers
