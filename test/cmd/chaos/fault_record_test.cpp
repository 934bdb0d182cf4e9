#include "cmd/chaos/fault_record.hpp"

#include "cmd/chaos/host.hpp"
#include "test/cmd/chaos/fake_host.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <string>

// Tests the JSON encoding of fault records and their storage in RecordStore.

namespace graftd::chaos {

namespace {

FaultRecord delay_record(const std::string& id = "7f3a") {
  return {.fault = {.id = id,
                    .kind = "delay",
                    .egress = {.enabled = true, .peers = {*parse_address("192.168.0.11")}},
                    .ingress = {.enabled = true, .peers = {}},
                    .port = 12000,
                    .mechanism = Shaping{.device = "eth0",
                                         .netem_args = {"delay", "200ms", "20ms"},
                                         .packets_max = 1000,
                                         .all_frames = false,
                                         .include_ipv6 = true}},
          .network_namespace = 4026531840,
          .started_ms = 1'700'000'000'000,
          .expires_ms = 1'700'000'030'000,
          .owner = Process{.pid = 123, .start_time = 456},
          .commands = {"tc qdisc ..."},
          .undo_commands = {"tc qdisc del ..."},
          .vizor_url = "http://vizor:8090"};
}

FaultRecord partition_record() {
  FaultRecord record = delay_record("cut");
  record.fault.kind = "partition";
  record.fault.port.reset();
  record.fault.mechanism = FirewallBlock{.mode = BlockMode::reset};
  record.expires_ms.reset();
  record.owner.reset();
  return record;
}

void write_file(const std::filesystem::path& path, const std::string& text) {
  std::ofstream(path) << text;
}

}  // namespace

TEST_CASE("a record survives a round trip through JSON") {
  CHECK(parse_record(to_json(delay_record())) == delay_record());
  CHECK(parse_record(to_json(partition_record())) == partition_record());
}

TEST_CASE("malformed records are rejected") {
  std::string invalid_id_json = to_json(delay_record("../../etc/x"));
  for (const std::string& text : {std::string(),
                                  std::string("{}"),
                                  std::string("[1]"),
                                  std::string("{\"fault\":7}"),
                                  to_json(delay_record()).substr(0, 100),
                                  invalid_id_json}) {
    CAPTURE(text);
    CHECK_FALSE(parse_record(text));
  }
}

TEST_CASE("the store loads the written records, oldest first") {
  const testing::TemporaryDirectory temporary;
  const RecordStore store(temporary.path() / "deep" / "records");
  FaultRecord older = partition_record();
  older.started_ms -= 1;
  store.write(delay_record());
  store.write(older);
  const RecordStore::Contents contents = store.load();
  REQUIRE(contents.records.size() == 2);
  CHECK(contents.records[0] == older);
  CHECK(contents.records[1] == delay_record());
  store.remove("cut");
  store.remove("cut");
  CHECK(store.load().records.size() == 1);
}

TEST_CASE("the store converts a relative directory to an absolute path") {
  const RecordStore store("records");
  CHECK(store.path_of("a") == std::filesystem::current_path() / "records" / "a.json");
}

TEST_CASE("only the owner can access the records") {
  const testing::TemporaryDirectory temporary;
  const RecordStore store(temporary.path() / "records");
  store.write(delay_record());
  using std::filesystem::perms;
  CHECK(std::filesystem::status(temporary.path() / "records").permissions() == perms::owner_all);
  CHECK(std::filesystem::status(store.path_of("7f3a")).permissions() ==
        (perms::owner_read | perms::owner_write));
}

TEST_CASE("an unreadable record is reported and not deleted") {
  const testing::TemporaryDirectory temporary;
  const RecordStore store(temporary.path());
  write_file(store.path_of("torn"), "{\"version\":1,");
  write_file(store.path_of("other"), to_json(delay_record("7f3a")));
  const RecordStore::Contents contents = store.load();
  CHECK(contents.records.empty());
  CHECK(contents.unreadable.size() == 2);
  CHECK(std::filesystem::exists(store.path_of("torn")));
}

TEST_CASE("a missing directory has no records") {
  CHECK(RecordStore("/nowhere/at/all").load().records.empty());
}

TEST_CASE("a directory that cannot be created causes an error that mentions -records") {
  const testing::TemporaryDirectory temporary;
  write_file(temporary.path() / "file", "");
  try {
    RecordStore(temporary.path() / "file" / "records").write(delay_record());
    FAIL("the write succeeded unexpectedly");
  } catch (const Error& error) {
    CHECK(testing::contains(error.what(), "-records"));
  }
}

TEST_CASE("a fault id has 1 to 32 letters, digits, hyphens or underscores") {
  for (const char* id : {"7f3a", "a", "my-fault_2", "12345678901234567890123456789012"}) {
    CHECK(is_valid_id(id));
  }
  for (const char* id : {"", "a b", "a/b", "..", "\"", "123456789012345678901234567890123"}) {
    CHECK_FALSE(is_valid_id(id));
  }
}

}  // namespace graftd::chaos
