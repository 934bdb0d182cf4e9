#include "store/etcd/raft_state.hpp"

#include "store/data_directory.hpp"
#include "test/store/etcd/wal_writer.hpp"
#include "test/store/scratch.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <filesystem>
#include <set>
#include <string>
#include <vector>

// Tests reading the WAL and the .snap files of an etcd member, using hand-built files.

namespace graftd::store::etcd {

namespace {

namespace json = boost::json;
using etcd_log::ConfChange;
using etcd_log::Record;
using Ids = std::vector<std::uint64_t>;
using Members = std::map<std::uint64_t, UnstartedMember>;
using V2Keys = std::map<std::string, std::int64_t>;

std::string url_of(std::uint64_t id) { return fmt::format("http://host{}:2380", id); }

UnstartedMember member(std::uint64_t id, const std::string& name, bool is_learner = false) {
  return {name, {url_of(id)}, is_learner};
}

// Writes the files of member 10 in cluster 99, as etcd does.
class EtcdFiles {
 public:
  EtcdFiles() { cut(); }

  // Starts the next segment.
  void cut() {
    if (!segment_path.empty()) {
      save();
    }
    segment_path =
        scratch / fmt::format("{:016x}-{:016x}.wal", sequence_, sequence_ == 0 ? 0 : index + 1);
    ++sequence_;
    etcd_log::Metadata metadata;
    metadata.set_member_id(10);
    metadata.set_cluster_id(99);
    wal.segment.clear();
    wal.add(Record::CRC, "");
    wal.add(Record::METADATA, metadata.SerializeAsString());
  }

  void append(const std::string& data, etcd_log::Entry::Type type = etcd_log::Entry::NORMAL) {
    etcd_log::Entry entry;
    entry.set_type(type);
    entry.set_term(term);
    entry.set_index(++index);
    entry.set_data(data);
    wal.add(Record::ENTRY, entry.SerializeAsString());
  }

  void put(const std::string& content) {
    etcd_log::Request request;
    request.set_put(content);
    append(request.SerializeAsString());
  }

  void change(ConfChange::Type type, std::uint64_t id, const json::object& context = {}) {
    ConfChange change;
    change.set_type(type);
    change.set_member_id(id);
    change.set_context(json::serialize(context));
    append(change.SerializeAsString(), etcd_log::Entry::CONF_CHANGE);
  }

  void add(std::uint64_t id, const UnstartedMember& added) {
    change(added.is_learner ? ConfChange::ADD_LEARNER_NODE : ConfChange::ADD_NODE,
           id,
           {{"name", added.name},
            {"peerURLs", json::value_from(added.peer_urls)},
            {"isLearner", added.is_learner}});
  }

  void v2(const std::string& method, const std::string& path, etcd_log::V2Request request = {}) {
    request.set_method(method);
    request.set_path(path);
    append(request.SerializeAsString());
  }

  void commit() {
    etcd_log::HardState state;
    state.set_commit(index);
    wal.add(Record::STATE, state.SerializeAsString());
  }

  // Writes a .snap file at the last entry, in which member N is called "mN". Returns its path.
  std::string write_snap_file(const Ids& voters,
                              const Ids& learners = {},
                              const json::value& v2_root = {}) const {
    etcd_log::Snapshot snapshot;
    snapshot.mutable_metadata()->set_index(index);
    snapshot.mutable_metadata()->set_term(term);
    auto& configuration = *snapshot.mutable_metadata()->mutable_conf_state();
    configuration.mutable_voters()->Add(voters.begin(), voters.end());
    configuration.mutable_learners()->Add(learners.begin(), learners.end());
    json::object members;
    for (std::uint64_t id = 10; id < 14; ++id) {
      json::object& files =
          members[fmt::format("{:x}", id)].emplace_object()["Children"].emplace_object();
      files["attributes"].emplace_object()["Value"] = fmt::format(R"({{"name":"m{}"}})", id);
      files["raftAttributes"].emplace_object()["Value"] =
          fmt::format(R"({{"peerURLs":["{}"]}})", url_of(id));
    }
    snapshot.set_data(
        fmt::format(R"({{"Root":{{"Children":{{"0":{{"Children":{{"members":{{"Children":{}}}}}}},)"
                    R"("1":{}}}}}}})",
                    json::serialize(members),
                    json::serialize(v2_root)));
    const std::string path = scratch / fmt::format("{:016x}-{:016x}.snap", term, index);
    test::write_file_bytes(path, to_snap_file(snapshot.SerializeAsString()));
    return path;
  }

  // Records in the log that there is a .snap file at the last entry.
  void mark_snapshot() {
    etcd_log::SnapshotMarker marker;
    marker.set_index(index);
    marker.set_term(term);
    wal.add(Record::SNAPSHOT, marker.SerializeAsString());
  }

  std::string snapshot(const Ids& voters,
                       const Ids& learners = {},
                       const json::value& v2_root = {}) {
    mark_snapshot();
    commit();
    return write_snap_file(voters, learners, v2_root);
  }

  RaftState read(Index applied = {}) const {
    save();
    return read_raft_state(scratch / ".", scratch / ".", applied, [&](std::uint64_t id) {
      return known_members.contains(id);
    });
  }

  // Returns the error of read(), or "".
  std::string error() const {
    try {
      read();
      return "";
    } catch (const std::runtime_error& error) {
      return error.what();
    }
  }

  test::ScratchDirectory scratch;
  WalWriter wal;
  std::string segment_path;
  std::uint64_t term = 2;
  std::uint64_t index = 0;
  std::set<std::uint64_t> known_members;

 private:
  void save() const { test::write_file_bytes(segment_path, wal.segment); }

  std::uint64_t sequence_ = 0;
};

// Returns the contents of the puts in the tail, concatenated.
std::string tail_of(const RaftState& state) {
  std::string puts;
  for (const auto& [index, request] : state.tail) {
    puts += request.put();
  }
  return puts;
}

}  // namespace

TEST_CASE("the CRC is CRC-32C and continues across records") {
  CHECK(crc32c("123456789") == 0xE3069283);
  CHECK(crc32c("6789", crc32c("12345")) == 0xE3069283);
  CHECK(crc32c("", 77) == 77);
}

TEST_CASE("the tail has the requests that db lacks, committed or not, from all segments") {
  EtcdFiles files;
  files.put("a");
  files.put("b");
  files.commit();
  files.cut();
  files.append("");  // The first entry of a leader.
  files.put("c");
  files.wal.segment.append(4096, '\0');
  const RaftState state = files.read({1});
  CHECK(state.member_id == 10);
  CHECK(state.cluster_id == 99);
  CHECK(state.commit_index == Index{2});
  CHECK(state.last_index == Index{4});
  CHECK(state.last_term == Term{2});
  CHECK(tail_of(state) == "bc");
  CHECK(tail_of(files.read({4})) == "");
}

TEST_CASE("a request that is malformed after its first field has no type") {
  EtcdFiles files;
  files.append("\x22\x01z\xff");
  CHECK(files.read().tail.at({1}).request_case() == etcd_log::Request::REQUEST_NOT_SET);
}

TEST_CASE("an entry with a repeated index replaces the log from there on") {
  EtcdFiles files;
  files.put("a");
  files.add(11, member(11, "lost"));
  files.put("b");
  SUBCASE("in the same segment") {}
  SUBCASE("in the next segment") { files.cut(); }
  files.index = 1;
  files.term = 3;
  files.put("c");
  const RaftState state = files.read();
  CHECK(tail_of(state) == "ac");
  CHECK(state.last_index == Index{2});
  CHECK(state.last_term == Term{3});
  CHECK(state.members.empty());
}

TEST_CASE("a torn record ends the log, but only in the last segment") {
  EtcdFiles files;
  files.put("a");
  const std::size_t begin = files.wal.segment.size();
  files.put(std::string(2000, 'b'));
  const std::string intact = files.wal.segment;
  // The last seven bytes may be padding.
  for (std::size_t size = begin; size < intact.size() - 7; size += 13) {
    files.wal.segment = intact.substr(0, size);
    CHECK(tail_of(files.read()) == "a");
  }
  for (std::size_t sector = 512; sector < intact.size(); sector += 512) {
    files.wal.segment = (intact + std::string(4096, '\0')).replace(sector, 512, 512, '\0');
    CHECK(tail_of(files.read()) == "a");
  }
  const std::string torn_path = files.segment_path;
  files.cut();
  CHECK(files.error().ends_with(fmt::format("{}, the record at byte {} does not match its CRC",
                                            torn_path.substr(torn_path.rfind('/')),
                                            begin)));
}

TEST_CASE("a flipped bit in a request is an error, even in the last record") {
  EtcdFiles files;
  files.put("first");
  files.put("last");
  for (const char* content : {"first", "last"}) {
    const std::size_t offset = files.wal.segment.find(content);
    files.wal.segment[offset] ^= 1;
    CHECK(files.error().ends_with("does not match its CRC"));
    files.wal.segment[offset] ^= 1;
  }
}

TEST_CASE("a log that is incomplete or malformed is an error") {
  EtcdFiles files;
  files.put("a");
  std::string expected;
  SUBCASE("an entry is skipped") {
    ++files.index;
    files.put("b");
    expected = "the entries before 3 are missing";
  }
  SUBCASE("a committed entry is missing") {
    ++files.index;
    files.commit();
    expected = "its log ends at entry 1, but entry 2 was committed";
  }
  SUBCASE("a segment in the middle is missing") {
    files.cut();
    const std::string middle = files.segment_path;
    files.put("b");
    files.cut();
    std::filesystem::remove(middle);
    expected = "the record at byte 0 does not match its CRC";
  }
  SUBCASE("a record has an unknown type") {
    files.wal.add(static_cast<Record::Type>(9), "x");
    expected = "a record has an unknown type";
  }
  SUBCASE("an entry has an unknown type") {
    files.append("", static_cast<etcd_log::Entry::Type>(2));
    expected = "entry 2 cannot be decoded";
  }
  SUBCASE("there are no records") {
    files.wal.segment.assign(4096, '\0');
    expected = "its log does not name the member";
  }
  SUBCASE("the log adds too many members") {
    for (std::uint64_t id = 1; id <= 65; ++id) {
      files.add(id, member(id, ""));
    }
    expected = "it has more than 64 members";
  }
  SUBCASE("the .snap file has too many members") {
    files.snapshot(Ids(65, 10));
    expected = "it has more than 64 members";
  }
  SUBCASE("the keys of the v2 API cannot be parsed") {
    json::value nested;
    for (int depth = 0; depth < 300; ++depth) {
      nested = json::object{{"Children", json::object{{"directory", nested}}}};
    }
    files.snapshot({10}, {}, nested);
    expected = "the store of the v2 API in its .snap file cannot be decoded";
  }
  CAPTURE(files.error());
  CHECK(files.error().ends_with(expected));
}

TEST_CASE("purged segments are not missed if a .snap file covers them") {
  EtcdFiles files;
  const std::string first_segment = files.segment_path;
  files.put("a");
  files.cut();
  files.put("b");
  const std::string snap_file = files.snapshot({10, 11}, {12});
  files.put("c");
  std::filesystem::remove(first_segment);
  for (const std::string& stray :
       {first_segment + ".broken", files.scratch / "0.tmp", files.scratch / "x.wal"}) {
    test::write_file_bytes(stray, "garbage!");
  }
  const RaftState state = files.read({2});
  CHECK(state.snapshot_index == Index{2});
  CHECK(tail_of(state) == "c");
  CHECK((state.members ==
         Members{{10, member(10, "m10")}, {11, member(11, "m11")}, {12, member(12, "m12", true)}}));
  std::filesystem::remove(snap_file);
  CHECK(files.error().ends_with("the entries before 2 are missing"));
}

TEST_CASE("a .snap file that is damaged or that the log does not confirm is skipped") {
  EtcdFiles files;
  files.put("a");
  files.snapshot({10});
  files.put("b");
  SUBCASE("it is damaged") {
    const std::string path = files.snapshot({10, 11});
    std::string bytes = test::read_file_bytes(path);
    bytes[bytes.size() / 2] ^= 1;
    test::write_file_bytes(path, bytes);
  }
  SUBCASE("it has no marker") {
    files.commit();
    files.write_snap_file({10, 11});
  }
  SUBCASE("it is not committed") {
    files.mark_snapshot();
    files.write_snap_file({10, 11});
  }
  const RaftState state = files.read({1});
  CHECK(state.snapshot_index == Index{1});
  CHECK(state.members.size() == 1);
  CHECK(tail_of(state) == "b");
}

TEST_CASE("a snapshot from the leader replaces the log") {
  EtcdFiles files;
  for (const char* content : {"a", "b", "c"}) {
    files.put(content);
  }
  SUBCASE("the old log is shorter") { files.index = 50; }
  SUBCASE("the old log is longer") { files.index = 2; }
  files.term = 5;
  files.snapshot({10});
  const RaftState state = files.read({files.index});
  CHECK(state.last_index == Index{files.index});
  CHECK(state.last_term == Term{5});
  CHECK(state.tail.empty());
  files.put("d");
  CHECK(tail_of(files.read()) == "d");
}

TEST_CASE("the members are those of the .snap file with the changes of the log") {
  EtcdFiles files;
  files.put("a");
  files.snapshot({10, 11, 12}, {13});
  files.change(ConfChange::REMOVE_NODE, 11);
  files.change(ConfChange::UPDATE_NODE, 12, {{"peerURLs", json::array{url_of(22)}}});
  files.change(ConfChange::ADD_NODE, 13, {{"isPromote", true}});
  files.add(14, member(14, "", true));
  files.add(15, member(15, ""));
  files.add(16, member(16, ""));
  etcd_log::V2Request published;
  published.set_value(R"({"name":"by v2"})");
  files.v2("PUT", "/0/members/f/attributes", published);
  etcd_log::Request request;
  request.mutable_member_attributes()->set_member_id(16);
  request.mutable_member_attributes()->mutable_attributes()->set_name("by v3");
  files.append(request.SerializeAsString());
  const Members expected = {{10, member(10, "m10")},
                            {12, member(22, "m12")},
                            {13, member(13, "m13")},
                            {14, member(14, "", true)},
                            {15, member(15, "by v2")},
                            {16, member(16, "by v3")}};
  CHECK((files.read({files.index}).members == expected));
  CHECK((files.read({1}).members == expected));
  CHECK(files.read({1}).tail.empty());
  CHECK(files.read().v2_keys.empty());
}

TEST_CASE("a change of the members that etcd rejected has no effect") {
  EtcdFiles files;
  files.put("a");
  files.snapshot({10, 11}, {12});
  const Members before = files.read().members;
  files.add(20, member(11, ""));  // The URL is taken.
  files.add(12, member(21, ""));  // The ID is taken.
  files.change(ConfChange::UPDATE_NODE, 10, {{"peerURLs", json::array{url_of(11)}}});
  files.change(ConfChange::UPDATE_NODE, 22, {{"peerURLs", json::array{url_of(22)}}});
  files.change(ConfChange::ADD_NODE, 23, {{"isPromote", true}});
  files.add(24, member(24, "", true));  // A second learner.
  CHECK((files.read().members == before));
  files.known_members = {24};
  CHECK(files.read().members.contains(24));
}

TEST_CASE("the keys of the v2 API are found in the .snap file and in the log") {
  EtcdFiles files;
  files.put("a");
  files.snapshot({10}, {}, json::parse(R"({"Path":"/1","Children":{
      "empty":{"Path":"/1/empty","Children":{}},
      "d":{"Path":"/1/d","Children":{"a":{"Path":"/1/d/a","Children":null}}},
      "d2":{"Path":"/1/d2","Children":null}}})"));
  CHECK((files.read().v2_keys == V2Keys{{"/1/d/a", 0}, {"/1/d2", 0}}));

  etcd_log::V2Request recursive, conditional, expiring, sync;
  recursive.set_recursive(true);
  conditional.set_prev_index(7);
  expiring.set_expiration(100);
  files.v2("DELETE", "/1/d", recursive);
  files.v2("DELETE", "/1/d2", conditional);
  files.v2("PUT", "/1/d2", expiring);
  files.v2("PUT", "/1/leader", expiring);
  files.v2("POST", "/1/queue");
  files.v2("PUT", "/0/version");
  files.v2("QGET", "/1/read");
  sync.set_time(99);
  files.v2("SYNC", "", sync);
  CHECK((files.read({files.index}).v2_keys ==
         V2Keys{{"/1/d2", 0}, {"/1/leader", 100}, {"/1/queue/*", 0}}));
  sync.set_time(100);
  files.v2("SYNC", "", sync);
  CHECK((files.read().v2_keys == V2Keys{{"/1/d2", 0}, {"/1/queue/*", 0}}));
  CHECK(files.read().tail.empty());
}

TEST_CASE("a directory counts as restored until a leader appends to its log") {
  EtcdFiles files;
  files.term = 1;
  files.add(10, member(10, "new10"));
  files.add(11, member(11, "new11"));
  CHECK_FALSE(files.read().is_restored);  // A new cluster has no .snap file.
  files.write_snap_file({10, 11});
  CHECK(files.error().find(" was restored from a backup, but") != std::string::npos);
  files.snapshot({10, 11});
  CHECK(files.read().is_restored);
  CHECK((files.read().members == Members{{10, member(10, "new10")}, {11, member(11, "new11")}}));
  files.term = 2;
  files.append("");
  CHECK_FALSE(files.read().is_restored);
}

TEST_CASE("a directory has a log only if it has a segment") {
  EtcdFiles files;
  test::write_file_bytes(files.scratch / "0.tmp", "");
  CHECK_FALSE(has_wal(files.scratch / "."));
  CHECK_FALSE(has_wal(files.scratch / "missing"));
  CHECK_THROWS_AS(has_wal(files.scratch / "0.tmp"), StoreError);
  files.cut();
  CHECK(has_wal(files.scratch / "."));
}

}  // namespace graftd::store::etcd
