#include "core/replica/payloads.hpp"

#include "core/bytes.hpp"
#include "core/kv/command.hpp"
#include "core/overloaded.hpp"
#include "core/random.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

MessageBody carrying(const Request& request, const std::optional<AuthGuard>& guard = {}) {
  return ForwardRequest{.data = encode_request(request, guard)};
}

MessageBody carrying(const Outcome& outcome) {
  return ForwardReply{.request = {}, .data = encode_outcome(outcome)};
}

MessageBody carrying(const SnapshotChunk& chunk) {
  InstallRequest request;
  set_chunk(request, chunk);
  return request;
}

std::string& data_in(MessageBody& body) {
  if (auto* forward = std::get_if<ForwardRequest>(&body)) {
    return forward->data;
  }
  auto* reply = std::get_if<ForwardReply>(&body);
  return reply != nullptr ? reply->data : std::get<InstallRequest>(body).data;
}

std::vector<MessageBody> sample_payloads() {
  const Member member{MemberRole::voter, "10.0.0.1:12000", "10.0.0.1:11000", {99}, true};
  const Position position{{9}, {2}, {77}};
  SnapshotHead head{.position = position,
                    .configuration_index = {4},
                    .configuration = {},
                    .digest = {0xfedcba9876543210U},
                    .revisions = {}};
  head.configuration.members[{"n1"}] = member;
  SnapshotHead counted = head;
  counted.revisions = {.revision = {900}, .compacted = {300}};
  const Cell cell{"k", {"v", {7}, {{5}, 2}}};
  KeyTransaction transaction;
  transaction.comparisons = {{only("k"), KeyField::value, Relation::less, "v", 0},
                             {beginning_with("\xff"), KeyField::created, Relation::equal, "", 300}};
  transaction.then = {KeyValue{"k", "v"}, EraseKeys{beginning_with("k")}};
  transaction.otherwise = {ReadKeys{only("k"), 7}};
  return {
      carrying(SnapshotChunk{{}, {{"a", {"1", {4}}}, {"b", {"", {5}}}}, std::nullopt}),
      carrying(SnapshotChunk{{{"s1", std::string("\0x", 2)}, {"c", ""}}, {}, head}),
      carrying(SnapshotChunk{{{"h1", "x"}}, {cell}, std::nullopt}),
      carrying(SnapshotChunk{{}, {cell}, counted}),
      carrying(SnapshotChunk{{}, {}, counted}),
      carrying(TransactionRequest{transaction}),
      carrying(ListRequest{only("k"), 7, {300}}),
      carrying(RenewRequest{{4}}, AuthGuard{{7}, {{only("a"), beginning_with("")}}}),
      carrying(GetRequest{"key", ReadLevel::linearizable}),
      carrying(PutRequest{{{"a", "1"}, {"b", std::string("\xff\0", 2)}}}),
      carrying(DeleteRequest{"gone"}),
      carrying(PutRequest{{{"a", "1"}}, SessionKey{"shop", 7}}),
      carrying(DeleteRequest{"gone", SessionKey{"shop", 8}}),
      carrying(JoinRequest{{"n9"}, "h:1", "h:2", {12}}),
      carrying(JoinRequest{{"n9"}, "h:1", "", {0}, true, true}),
      carrying(RemoveRequest{{"n9"}}),
      carrying(PromoteRequest{{"n9"}}),
      carrying(TransferRequest{NodeId{"n1"}}),
      carrying(TransferRequest{}),
      carrying(MembersRequest{}),
      carrying(Decided{{9}, {8}, {true, {{}, KeysErased{300}, Listing{{cell}, true}}}}),
      carrying(Listed{{{cell}, false}, {300}}),
      carrying(Applied{{9}, {8}}),
      carrying(Applied{{7}}),
      carrying(Found{"value", {3}}),
      carrying(Missing{}),
      carrying(MembersReport{{{{"n1"}, member, true, true, {7}, 3, -1}}}),
      carrying(Refused{ErrorCode::busy, "later"}),
      carrying(Unknown{"who knows"}),
  };
}

MessageBody reencoded(const MessagePayload& payload) {
  return std::visit(overloaded{
                        [](std::monostate) { return MessageBody(); },
                        [](const GuardedRequest& it) { return carrying(it.request, it.guard); },
                        [](const Outcome& it) { return carrying(it); },
                        [](const SnapshotChunk& it) { return carrying(it); },
                    },
                    payload);
}

}  // namespace

TEST_CASE("every payload survives encoding and decoding") {
  for (MessageBody& body : sample_payloads()) {
    CAPTURE(kind_of(body));
    const std::optional<MessagePayload> payload = decode_payload(body);
    REQUIRE(payload.has_value());
    MessageBody again = reencoded(*payload);
    REQUIRE(again.index() == body.index());
    CHECK(data_in(again) == data_in(body));
  }
}

TEST_CASE("a payload that is truncated or has trailing bytes is rejected") {
  for (MessageBody& body : sample_payloads()) {
    CAPTURE(kind_of(body));
    const std::string data = data_in(body);
    for (std::size_t size = 0; size < data.size(); ++size) {
      data_in(body) = data.substr(0, size);
      CHECK(!decode_payload(body).has_value());
    }
    data_in(body) = data + '\0';
    CHECK(!decode_payload(body).has_value());
  }
}

TEST_CASE("a corrupted payload is rejected or decodes to a valid one") {
  Random random(1);
  const std::vector<MessageBody> bodies = sample_payloads();
  for (int round = 0; round < 20000; ++round) {
    MessageBody body = bodies[random.below(bodies.size())];
    std::string& data = data_in(body);
    for (std::uint64_t flips = 1 + random.below(4); flips > 0; --flips) {
      data[random.below(data.size())] = static_cast<char>(random.below(256));
    }
    if (const std::optional<MessagePayload> payload = decode_payload(body)) {
      CHECK(decode_payload(reencoded(*payload)).has_value());
    }
  }
}

TEST_CASE("a snapshot chunk that contradicts the fields of its message is rejected") {
  InstallRequest request;
  set_chunk(request, {});
  CHECK(decode_payload(request).has_value());
  SUBCASE("done") { request.done = true; }
  SUBCASE("items") { request.items = 1; }
  CHECK(!decode_payload(request).has_value());
}

TEST_CASE("a chunk or a command with millions of empty items is rejected") {
  const auto is_read = [](std::size_t records, std::size_t cells) {
    SnapshotChunk chunk;
    chunk.records.resize(records);
    chunk.cells.resize(cells);
    return decode_payload(carrying(chunk)).has_value();
  };
  constexpr std::size_t half = ByteReader::items_max / 2;
  CHECK(is_read(half, half));
  CHECK_FALSE(is_read(half, half + 1));
  CHECK_FALSE(decode_command(encode_command(Put{std::vector<KeyValue>(2 * half + 1, {"k", ""})})));
}

}  // namespace graftd
