#include "core/kv/state_machine.hpp"

#include "core/kv/command.hpp"
#include "core/random.hpp"

#include <doctest/doctest.h>

#include <string>

namespace graftd {

TEST_CASE("a put sets all its pairs at one revision") {
  StateMachine values;
  values.apply({3}, encode_command(Put{{{"a", "1"}, {"b", "2"}}}));
  REQUIRE(values.find("a") != nullptr);
  CHECK(values.find("a")->value == "1");
  CHECK(values.find("b")->revision == Revision{2});
  CHECK(values.size() == 2);
}

TEST_CASE("deleting a key that is not there changes nothing") {
  StateMachine values;
  values.apply({1}, encode_command(Put{{{"a", "1"}}}));
  const Digest before = values.digest();
  values.apply({2}, encode_command(Delete{"b"}));
  CHECK(values.digest() == before);
}

TEST_CASE("the digest is of the state, not of the way to it") {
  StateMachine direct;
  for (const char* key : {"b", "b"}) {
    direct.apply({1}, encode_command(Put{{{key, "y"}}}));
  }
  direct.apply({3}, encode_command(Delete{"b"}));
  direct.apply({5}, encode_command(Put{{{"a", "1"}}}));
  StateMachine around;
  around.apply({2}, encode_command(Put{{{"b", "x"}}}));
  around.apply({3}, encode_command(Put{{{"c", "0"}}}));
  around.apply({4}, encode_command(KeyTransaction{.then = {EraseKeys{}}}));
  around.apply({5}, encode_command(Put{{{"a", "1"}}}));
  CHECK(direct.digest() == around.digest());
}

TEST_CASE("updates lead from one state to a later one") {
  StateMachine values;
  values.load("a", {"old", {5}});
  values.load("b", {"old", {5}});
  values.update({.key = "a", .value = "new", .revision = {6}});
  values.update({.key = "b", .value = {}, .revision = {6}});
  values.update({.key = "c", .value = {}, .revision = {6}});
  StateMachine direct;
  direct.load("a", {"new", {6}});
  CHECK(values.digest() == direct.digest());
  CHECK(values.size() == 1);
}

TEST_CASE("the digest tells value, key and revision apart") {
  const auto digest_of_one = [](Revision revision, const KeyValue& pair) {
    StateMachine values;
    values.load(pair.key, {pair.value, revision});
    return values.digest();
  };
  const Digest digest = digest_of_one({1}, {"a", "1"});
  CHECK(digest != digest_of_one({1}, {"a", "2"}));
  CHECK(digest != digest_of_one({1}, {"b", "1"}));
  CHECK(digest != digest_of_one({2}, {"a", "1"}));
  CHECK(digest != Digest{});
}

namespace {

const NodeId reader{"n1"};

void put(StateMachine& values,
         std::uint64_t index,
         const std::string& key,
         const std::string& value) {
  values.apply({index}, encode_command(Put{{{key, value}}}));
}

std::string text_of(const Changes& part) {
  std::string text;
  for (const auto& [key, version] : part) {
    text += key + "=" + (version ? version->value : "erased") + " ";
  }
  return text;
}

// The part of the digest that a copy of the keys alone has too.
std::uint64_t digest_of_keys(const StateMachine& values) {
  return values.digest().value - StateMachine::digest_of(values.revisions()).value;
}

// Reads to the end; each part must come before the next one.
StateMachine read_all(StateMachine& values, std::uint64_t bytes_max) {
  StateMachine copy;
  std::string last;
  while (!values.view_is_read(reader)) {
    for (auto& [key, version] : values.read_view(reader, bytes_max)) {
      CHECK((last.empty() || last < key));
      last = key;
      copy.load(key, *version);
    }
  }
  return copy;
}

}  // namespace

TEST_CASE("a view shows the keys as they were when it was opened") {
  StateMachine values;
  put(values, 1, "a", "1");
  put(values, 2, "c", "1");
  put(values, 3, "e", "1");
  values.open_view(reader);
  CHECK(text_of(values.read_view(reader, 1)) == "a=1 ");
  put(values, 4, "a", "2");                        // passed already
  put(values, 5, "b", "new");                      // was not there
  values.apply({6}, encode_command(Delete{"c"}));  // erased
  put(values, 7, "c", "back");                     // and there again
  put(values, 8, "e", "2");
  put(values, 9, "f", "new");
  CHECK(text_of(values.read_view(reader, 1)).empty());  // "b" is passed
  CHECK(text_of(values.read_view(reader, 1)) == "c=1 ");
  CHECK(!values.view_is_read(reader));
  CHECK(text_of(values.read_view(reader, 1000)) == "e=1 ");
  CHECK(values.view_is_read(reader));
}

TEST_CASE("a view of nothing is read at once") {
  StateMachine values;
  values.open_view(reader);
  CHECK(values.read_view(reader, 100).empty());
  CHECK(values.view_is_read(reader));
}

TEST_CASE(
    "S4: whatever is written while a view is read, it adds up to the state of its beginning") {
  Random random(7);
  for (int round = 0; round < 300; ++round) {
    StateMachine values;
    std::uint64_t index = 0;
    const auto write_some = [&] {
      for (std::uint64_t i = random.next() % 6; i > 0; --i) {
        const std::string key = "k" + std::to_string(random.next() % 20);
        ++index;
        if (random.next() % 3 == 0) {
          values.apply({index}, encode_command(Delete{key}));
        } else {
          put(values, index, key, std::to_string(index));
        }
      }
    };
    for (int i = 0; i < 10; ++i) {
      write_some();
    }
    values.open_view(reader);
    const std::uint64_t wanted = digest_of_keys(values);
    StateMachine copy;
    while (!values.view_is_read(reader)) {
      for (auto& [key, version] : values.read_view(reader, random.next() % 300)) {
        copy.load(key, *version);
      }
      write_some();
    }
    CHECK(digest_of_keys(copy) == wanted);
  }
}

TEST_CASE("a state that is loaded has the digest of the one it was read from") {
  StateMachine values;
  for (std::uint64_t i = 1; i < 200; ++i) {
    put(values, i, "key" + std::to_string(i), std::to_string(i));
  }
  values.open_view(reader);
  StateMachine copy = read_all(values, 500);
  CHECK(digest_of_keys(copy) == digest_of_keys(values));
  CHECK(copy.size() == values.size());
  values.close_view(reader);
  CHECK_FALSE(values.has_view(reader));
  CHECK_FALSE(copy.discard_some(100));
  CHECK(copy.discard_some(200));
}

}  // namespace graftd
