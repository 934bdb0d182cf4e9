#include "store/etcd/snapshot_file.hpp"

#include "store/etcd/bolt_format.hpp"
#include "store/etcd/row_name.hpp"
#include "test/store/etcd/buckets.hpp"

#include <doctest/doctest.h>
#include <openssl/sha.h>

#include <array>
#include <cstdint>
#include <cstring>
#include <etcd_records.pb.h>
#include <string>
#include <utility>
#include <vector>

// Tests reading etcd snapshots, using hand-built bbolt files.

namespace graftd::store::etcd {

namespace {

constexpr std::size_t page_bytes = 4096;

template <class Number>
void append_little_endian(std::string& out, Number number) {
  for (std::size_t byte = 0; byte < sizeof number; ++byte) {
    out += static_cast<char>(number >> (8 * byte));
  }
}

struct LeafElement {
  std::string key;
  std::string value;
  std::uint32_t flags = 0;
};

// Returns a bbolt leaf page that contains `elements`.
std::string leaf_page(const std::vector<LeafElement>& elements) {
  std::string page;
  append_little_endian(page, std::uint64_t{3});
  append_little_endian(page, std::uint16_t{2});
  append_little_endian(page, static_cast<std::uint16_t>(elements.size()));
  append_little_endian(page, std::uint32_t{0});
  std::string data;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    append_little_endian(page, elements[i].flags);
    append_little_endian(page,
                         static_cast<std::uint32_t>((elements.size() - i) * 16 + data.size()));
    append_little_endian(page, static_cast<std::uint32_t>(elements[i].key.size()));
    append_little_endian(page, static_cast<std::uint32_t>(elements[i].value.size()));
    data += elements[i].key + elements[i].value;
  }
  return page + data;
}

std::string meta_page(std::uint64_t txid) {
  std::string body;
  append_little_endian(body, std::uint32_t{0xED0CDAED});
  append_little_endian(body, std::uint32_t{2});
  append_little_endian(body, static_cast<std::uint32_t>(page_bytes));
  append_little_endian(body, std::uint32_t{0});
  append_little_endian(body, std::uint64_t{2});  // The page ID of the root bucket.
  append_little_endian(body, std::uint64_t{0});
  append_little_endian(body, std::uint64_t{0});
  append_little_endian(body, std::uint64_t{3});
  append_little_endian(body, txid);
  std::uint64_t checksum = 14695981039346656037U;
  for (const char c : body) {
    checksum = (checksum ^ static_cast<std::uint8_t>(c)) * 1099511628211U;
  }
  append_little_endian(body, checksum);
  std::string page = std::string(16, '\0') + body;
  page.resize(page_bytes);
  return page;
}

std::string revision_key(std::uint8_t revision, bool tombstone = false) {
  return std::string(7, '\0') + static_cast<char>(revision) + '_' + std::string(8, '\0') +
         (tombstone ? "t" : "");
}

// Encodes etcd's mvccpb.KeyValue with create_revision 2 and mod_revision `revision`. All numbers
// and lengths must be below 128.
std::string encode_key_value(const std::string& key,
                             char revision,
                             char version,
                             const std::string& value) {
  return "\x0a" + std::string(1, static_cast<char>(key.size())) + key + "\x10\x02\x18" + revision +
         "\x20" + version + "\x2a" + static_cast<char>(value.size()) + value;
}

// Returns a snapshot in which "a" is written twice and "b" is written and then deleted.
std::string sample_snapshot() {
  const std::string keys = leaf_page({{revision_key(2), encode_key_value("a", 2, 1, "old")},
                                      {revision_key(3), encode_key_value("b", 3, 1, "x")},
                                      {revision_key(4), encode_key_value("a", 4, 2, "new")},
                                      {revision_key(5, true), std::string("\x0a\x01") + "b"}});
  std::string root = leaf_page({{"key", std::string(16, '\0') + keys, 1}});
  root.resize(page_bytes);
  std::string file = meta_page(1) + meta_page(2) + root;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(file.data()), file.size(), digest.data());
  return file + std::string(digest.begin(), digest.end());
}

std::string branch_page(const std::vector<std::uint64_t>& children) {
  std::string page(8, '\0');
  append_little_endian(page, std::uint16_t{1});
  append_little_endian(page, static_cast<std::uint16_t>(children.size()));
  append_little_endian(page, std::uint32_t{0});
  for (const std::uint64_t child : children) {
    page.append(8, '\0');
    append_little_endian(page, child);
  }
  return page;
}

// Returns the error of parsing and loading `file`, or "" if there is none.
std::string load_error_of(const std::string& file,
                          Checksum checksum = Checksum::verify_if_present) {
  try {
    SnapshotFile(file, checksum).load(std::nullopt);
    return "";
  } catch (const CorruptFileError& error) {
    return error.what();
  }
}

// Returns the error for a file in which `pages` have the IDs from 3, and page 3 is the root of the
// `key` bucket.
std::string error_for_key_pages(std::vector<std::string> pages) {
  pages.insert(pages.begin(), leaf_page({{"key", '\3' + std::string(15, '\0'), 1}}));
  std::string file = meta_page(1) + meta_page(2);
  for (std::string& page : pages) {
    page.resize(page_bytes);
    file += page;
  }
  return load_error_of(file);
}

// Returns a row of the bucket `key` that puts `key`.
Buckets::mapped_type::value_type put_row(std::uint64_t revision,
                                         const std::string& key,
                                         const kv::KeyMetadata& metadata) {
  etcd_records::KeyValue record;
  record.set_key(key);
  record.set_mod_revision(revision);
  record.set_create_revision(metadata.create_revision.value);
  record.set_version(metadata.version);
  record.set_lease(metadata.lease.value);
  return {row_name({revision}, 0), record.SerializeAsString()};
}

}  // namespace

TEST_CASE("an etcd snapshot yields the latest version of each live key") {
  const std::string bytes = sample_snapshot();
  const SnapshotFile file(bytes, Checksum::require);
  CHECK(file.summary().revisions == Revisions{{5}, {}});
  CHECK(file.summary().key_count == 1);
  for (const std::optional<Revision> jump_to : {std::optional<Revision>(), {Revision{99}}}) {
    const kv::StateMachine store = file.load(jump_to);
    CHECK(store.revisions() == (jump_to ? Revisions{{99}, {99}} : Revisions{{5}, {}}));
    CHECK(store.history().size() == (jump_to ? 0 : 4));
    CHECK(store.range({.range = kv::prefix_range("")}).kvs ==
          std::vector<kv::KeyValue>{
              {"a", {"new", {4}, {.create_revision = {2}, .version = 2, .lease = {}}}}});
  }
}

TEST_CASE("the row that --bump-revision leaves counts as a revision but not as a key") {
  Buckets buckets = {{"key", {put_row(2, "a", {{2}, 1}), {row_name({1000}, 0), ""}}},
                     {"meta", {{"scheduledCompactRev", row_name({1000}, 0)}}}};
  Revision current{1000};
  SUBCASE("it is the last row") {}
  SUBCASE("a write follows it") {
    buckets["key"].insert(put_row(1001, "a", {{2}, 2}));
    current = {1001};
  }
  const std::string bytes = write_buckets(buckets);
  const SnapshotFile file(bytes, Checksum::ignore);
  CHECK(file.summary().is_bumped == (current == Revision{1000}));
  CHECK(file.summary().key_count == 1);
  const kv::StateMachine store = file.load(std::nullopt);
  CHECK(store.revisions() == Revisions{current, {1000}});
  CHECK(store.size() == 1);
}

TEST_CASE("the revision survives a compaction that removed the last delete") {
  const std::string bytes = write_buckets(
      {{"key", {put_row(2, "a", {{2}, 1})}}, {"meta", {{"finishedCompactRev", row_name({7}, 0)}}}});
  CHECK(SnapshotFile(bytes, Checksum::ignore).load(std::nullopt).revisions() ==
        Revisions{{7}, {7}});
}

TEST_CASE("a key whose lease is missing is loaded without a lease") {
  const std::string bytes = write_buckets({{"key", {put_row(2, "a", {{2}, 1, {5}})}}});
  const kv::StateMachine store = SnapshotFile(bytes, Checksum::ignore).load(std::nullopt);
  REQUIRE(store.find("a") != nullptr);
  CHECK(store.find("a")->metadata.lease == LeaseId{});
}

TEST_CASE("a history with a missing revision or version loads only with a revision jump") {
  for (const auto& row : {put_row(4, "b", {{4}, 1}), put_row(3, "a", {{2}, 3})}) {
    const std::string bytes = write_buckets({{"key", {put_row(2, "a", {{2}, 1}), row}}});
    CHECK(load_error_of(bytes).starts_with("its history has a gap"));
    CHECK(SnapshotFile(bytes, Checksum::ignore).load(Revision{9}).find("a") != nullptr);
  }
}

TEST_CASE("a bbolt file with a long chain of branch pages is rejected") {
  std::string file = meta_page(1) + meta_page(2);
  for (std::uint64_t child = 3; child < 100; ++child) {
    append_little_endian(file, child - 1);
    append_little_endian(file, std::uint16_t{1});  // A branch page.
    append_little_endian(file, std::uint16_t{1});  // One element.
    file.append(12, '\0');
    append_little_endian(file, child);
    file.resize(child * page_bytes);
  }
  file += leaf_page({});
  file.resize(100 * page_bytes);
  CHECK_THROWS_WITH_AS(BoltFile(file).for_each("key", [](std::string_view, std::string_view) {}),
                       "the pages are nested too deeply",
                       CorruptFileError);
}

TEST_CASE("a bbolt file with cycles, shared bytes or unordered keys is rejected") {
  const LeafElement first{revision_key(2), encode_key_value("a", 2, 1, "x")};
  const LeafElement second{revision_key(3), encode_key_value("b", 3, 1, "y")};
  CHECK(error_for_key_pages({branch_page({4, 5}), leaf_page({first}), leaf_page({second})}) == "");
  CHECK(error_for_key_pages({branch_page({3})}).ends_with("referenced twice"));
  CHECK(error_for_key_pages({branch_page({4, 4}), leaf_page({})}).ends_with("referenced twice"));
  CHECK(error_for_key_pages({branch_page({~0ULL})}).ends_with("page is missing"));
  CHECK(error_for_key_pages({leaf_page({second, first})}).ends_with("out of order"));
  CHECK(error_for_key_pages({leaf_page({first, first})}).ends_with("out of order"));

  std::string overflowing = leaf_page({first});
  overflowing[12] = 1;  // The page continues in the next one.
  CHECK(error_for_key_pages({branch_page({4, 5}), overflowing, leaf_page({second})})
            .ends_with("referenced twice"));
  overflowing.replace(12, 4, 4, '\xff');
  CHECK(error_for_key_pages({overflowing}).ends_with("a page is corrupt"));

  std::string overlapping = leaf_page({first, second});
  overlapping[36] = 16;  // The second element points to the first one's key.
  CHECK(error_for_key_pages({overlapping}).ends_with("overlap"));
}

TEST_CASE("an etcd snapshot with an impossible key is rejected") {
  const auto error_of = [](const Buckets::mapped_type::value_type& row) {
    return load_error_of(write_buckets({{"key", {row}}}));
  };
  CHECK(error_of(put_row(2, "a", {{2}, 1})) == "");
  CHECK(error_of(put_row(2, "", {{2}, 1})).starts_with("a key is empty"));
  for (const kv::KeyMetadata& metadata :
       {kv::KeyMetadata{{0}, 1}, {{3}, 1}, {{2}, 0}, {{2}, ~0ULL}}) {
    CHECK(error_of(put_row(2, "a", metadata)).ends_with("invalid revision or version"));
  }
  CHECK(error_of(put_row(json_safe_limit - 1, "a", {{2}, 1})).ends_with("out of range"));
  CHECK(
      error_of({"short", put_row(2, "a", {{2}, 1}).second}).starts_with("a revision is malformed"));
  CHECK(error_of({row_name({2}, 0), "\xff"}) == "a key cannot be decoded");
}

TEST_CASE("an etcd snapshot with an impossible lease is rejected") {
  const std::string lease_7 = "\x08\x07\x10\x3c";
  CHECK(load_error_of(write_buckets({{"lease", {{"a", lease_7}}}})) == "");
  CHECK(load_error_of(write_buckets({{"lease", {{"a", lease_7}, {"b", lease_7}}}}))
            .ends_with("duplicated"));
  CHECK(load_error_of(write_buckets({{"lease", {{"a", "\x10\x3c"}}}}))
            .ends_with("invalid or duplicated"));
}

TEST_CASE("a time that cannot be printed is replaced by one that can") {
  etcd_records::Extension extension;
  extension.set_revision(1);
  extension.set_time_us(INT64_MAX);
  const std::string bytes =
      write_buckets({{"graftd", {{"extension", extension.SerializeAsString()}}}});
  CHECK(SnapshotFile(bytes, Checksum::ignore).summary().time_us / 1'000'000 == 253'402'300'799);
}

TEST_CASE("a corrupted, truncated or extended etcd snapshot is rejected") {
  const std::string intact = sample_snapshot();
  for (std::size_t offset = 0; offset < intact.size(); offset += 97) {
    CAPTURE(offset);
    std::string corrupted = intact;
    corrupted[offset] = static_cast<char>(corrupted[offset] ^ 0x40);
    CHECK(load_error_of(corrupted) != "");
    CHECK(load_error_of(intact.substr(0, offset), Checksum::require) != "");
  }
  CHECK(load_error_of(intact + "x", Checksum::require) == "it is truncated");
  CHECK(load_error_of(std::string(intact).erase(page_bytes, page_bytes)) ==
        "it does not match its checksum");
  CHECK(load_error_of("PK\x03\x04") == "it is not a snapshot of graftd or etcd");
  const std::string wrong_checksum = intact.substr(0, 3 * page_bytes) + std::string(32, 'x');
  CHECK(load_error_of(wrong_checksum, Checksum::ignore) == "");
}

TEST_CASE("a later version of bbolt's format is rejected") {
  std::string bytes = sample_snapshot().substr(0, 3 * page_bytes);
  bytes[bolt::header_bytes + 4] = 3;
  const std::uint64_t checksum =
      bolt::meta_checksum(bytes.substr(bolt::header_bytes, bolt::meta_bytes));
  std::memcpy(&bytes[bolt::header_bytes + bolt::meta_bytes], &checksum, sizeof checksum);
  CHECK(load_error_of(bytes).starts_with("it has version 3 of bbolt's format"));
}

// The database in an etcd member's data directory has no trailing checksum. Corruption may then go
// undetected, but must not crash the reader.
TEST_CASE("a corrupted or truncated bbolt file never crashes the reader") {
  const std::string intact = sample_snapshot().substr(0, 3 * page_bytes);
  CHECK(load_error_of(intact) == "");
  for (std::size_t offset = 0; offset < intact.size(); ++offset) {
    for (const int mask : {1, 0x80, 0xff}) {
      std::string corrupted = intact;
      corrupted[offset] = static_cast<char>(corrupted[offset] ^ mask);
      load_error_of(corrupted);
    }
    if (offset % 64 == 0) {
      load_error_of(intact.substr(0, offset));
    }
  }
}

}  // namespace graftd::store::etcd
