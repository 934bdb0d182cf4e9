#include "core/entry.hpp"
#include "core/kv/command.hpp"

#include <doctest/doctest.h>

namespace graftd {

namespace {

// What a payload does to keys, as text; nothing if it is damaged.
std::optional<std::string> writes_of(std::string_view payload) {
  std::string writes;
  const bool whole = read_writes(
      payload,
      [&](std::string_view key, std::string_view value) {
        writes += std::string(key) + "=" + std::string(value) + " ";
      },
      [&](std::string_view key) { writes += std::string(key) + " erased "; });
  return whole ? std::optional(writes) : std::nullopt;
}

}  // namespace

TEST_CASE("every command comes back as it was, and damaged ones do not") {
  Configuration configuration;
  configuration.members[{"n0"}] = {MemberRole::voter, "a:1", "a:2", {7}, false};
  configuration.members[{"n1"}] = {MemberRole::learner, "b:1", "b:2", {0}, true};
  const std::vector<Command> commands = {
      Noop{},
      Put{{{"k", "v"}, {"", ""}}},
      Delete{"k"},
      ChangeConfiguration{configuration},
      CompactHistory{Revision{300}},
      CompactHistory{},
      BumpRevision{.wall_us = 5, .by = 7},
      LeaseCheckpoint{Duration(9), {4}, {{{7}, Duration(300)}}},
      KeyTransaction{{{only("k"), {}, {}, "v", 0}}, {KeyValue{"k", "v"}}, {ReadKeys{only("k"), 0}}},
      InSession{{"shop", 7}, {-1, 2, 3}, Put{{{"k", "v"}}}},
      InSession{{"shop", 8}, {1, 2, 3}, Delete{"k"}}};
  for (const Command& command : commands) {
    const std::string payload = encode_command(command);
    CHECK(decode_command(payload) == command);
    CHECK(holds_configuration(payload) == std::holds_alternative<ChangeConfiguration>(command));
    CHECK(!decode_command(payload.substr(0, payload.size() - 1)).has_value());
    CHECK(!decode_command(payload + "x").has_value());
    if (!holds_configuration(payload)) {
      CHECK(!writes_of(payload.substr(0, payload.size() - 1)).has_value());
      CHECK(!writes_of(payload + "x").has_value());
    }
  }
  CHECK(!decode_command("\x7f").has_value());
  CHECK(!writes_of("\x7f").has_value());
}

TEST_CASE("the writes of a payload are those of its command") {
  const Put put{{{"k", "v"}, {"", ""}}};
  CHECK(writes_of(encode_command(put)) == "k=v = ");
  CHECK(writes_of(encode_command(Delete{"k"})) == "k erased ");
  CHECK(writes_of(encode_command(InSession{{"shop", 7}, {-1, 2, 3}, put})) == "k=v = ");
  CHECK(writes_of(encode_command(InSession{{"shop", 8}, {1, 2, 3}, Delete{"k"}})) == "k erased ");
  CHECK(writes_of(encode_command(Noop{})) == "");
  CHECK(writes_of(encode_command(ChangeConfiguration{})) == "");
}

TEST_CASE("the entries that Raft creates are commands of the state machine") {
  Configuration configuration;
  configuration.members[{"n0"}] = {MemberRole::voter, "a:1", "a:2", {7}, false};
  const std::string payload = encode_command(ChangeConfiguration{configuration});
  CHECK(encode_noop_entry().text() == encode_command(Noop{}));
  CHECK(encode_configuration_entry(configuration).text() == payload);
  CHECK(decode_configuration_entry(payload) == configuration);
  CHECK_FALSE(decode_configuration_entry(payload.substr(0, payload.size() - 1)));
  CHECK_FALSE(decode_configuration_entry(payload + "x"));
  CHECK_FALSE(decode_configuration_entry(encode_noop_entry()));
}

}  // namespace graftd
