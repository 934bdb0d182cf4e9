#include "core/kv/command.hpp"

#include "core/kv/state_machine.hpp"
#include "core/random.hpp"

#include <doctest/doctest.h>

#include <map>

// Tests last_writes(), which reduces applied commands to the final write of each key.

using namespace graftd::kv;

namespace graftd::test {
namespace {

// Returns placeholder key metadata, enough for commands with up to eight puts each.
std::deque<KeyMetadata> metadata_for(const AppliedCommands& commands) {
  return std::deque<KeyMetadata>(8 * commands.size());
}

std::string format_last_writes(const AppliedCommands& commands) {
  std::string text;
  for (const KeyWrite& write : last_writes(commands, metadata_for(commands))) {
    text += std::string(write.key) + "=" + std::string(write.value.value_or("erased")) + "@" +
            std::to_string(write.revision.value) + " ";
  }
  return text;
}

AppliedCommand command_at(std::uint64_t index, const Command& command) {
  return {{index}, encode_command(command)};
}

}  // namespace

TEST_CASE("S5: the last write to each key is saved, in key order") {
  CHECK(format_last_writes({}).empty());
  CHECK(format_last_writes({command_at(1, Put{{{"b", "1"}}}), command_at(2, Put{{{"a", "1"}}})}) ==
        "a=1@2 b=1@1 ");
  CHECK(format_last_writes({command_at(3, Put{{{"a", "1"}}}),
                            command_at(4, Delete{"a"}),
                            command_at(5, Put{{{"b", ""}}})}) == "a=erased@4 b=@5 ");
  CHECK(format_last_writes({command_at(3, Delete{"a"}), command_at(4, Put{{{"a", "2"}}})}) ==
        "a=2@4 ");
}

TEST_CASE("if a command puts the same key twice, the later value wins") {
  CHECK(format_last_writes({command_at(1, Put{{{"k", "1"}, {"j", "x"}, {"k", "2"}}})}) ==
        "j=x@1 k=2@1 ");
}

TEST_CASE("the writes of a command in a session are included") {
  const SessionStamp stamp{.time_us = -7, .ttl_us = 1'000'000'000, .sessions_max = 300};
  CHECK(format_last_writes({command_at(1, SessionWrite{{"client", 300}, stamp, Put{{{"k", "v"}}}}),
                            command_at(2, SessionWrite{{"client", 301}, stamp, Delete{"l"}})}) ==
        "k=v@1 l=erased@2 ");
  CHECK(format_last_writes({command_at(1, Noop{}), command_at(2, ChangeConfiguration{})}).empty());
}

TEST_CASE("applying the last writes to the previously saved state yields the current state") {
  Random random(7);
  StateMachine state;
  std::map<std::string, VersionedValue> disk;
  std::uint64_t index = 0;
  for (int save = 0; save < 200; ++save) {
    for (std::uint64_t remaining = random.below(30); remaining > 0; --remaining) {
      const std::string key = "key" + std::to_string(random.below(20));
      Command command = Delete{key};
      if (random.below(3) > 0) {
        command = Put{{{key, std::to_string(index)}, {"last", key}}};
      }
      state.apply({++index}, encode_command(command));
    }
    const StateMachine::Unsaved unsaved = state.drain_unsaved();
    for (const KeyWrite& write : last_writes(unsaved.commands, unsaved.put_metadata)) {
      if (write.value) {
        disk.insert_or_assign(
            std::string(write.key),
            VersionedValue{std::string(*write.value), write.revision, write.metadata});
      } else {
        disk.erase(std::string(write.key));
      }
    }
    StateMachine loaded;
    for (const auto& [key, versioned] : disk) {
      loaded.load(key, versioned);
    }
    CHECK(loaded.digest().value + StateMachine::digest_of(state.revisions()).value ==
          state.digest().value);
  }
}

TEST_CASE("only the last write of each key remains of a large number of writes") {
  AppliedCommands commands;
  constexpr std::uint64_t write_count = 100'000;
  constexpr std::uint64_t key_count = 9'973;
  for (std::uint64_t index = 1; index <= write_count; ++index) {
    commands.push_back(command_at(index, Put{{{"key" + std::to_string(index % key_count), "v"}}}));
  }
  const std::vector<KeyWrite> writes = last_writes(commands, metadata_for(commands));
  CHECK(writes.size() == key_count);
  for (const KeyWrite& write : writes) {
    CHECK(write.revision.value > write_count - key_count);
    CHECK(write.key == "key" + std::to_string(write.revision.value % key_count));
  }
}

}  // namespace graftd::test
