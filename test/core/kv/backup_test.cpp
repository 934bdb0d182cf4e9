#include "core/kv/backup.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace graftd;

namespace {

const BackupHead head{{"C"}, {9}, 1'000'000, {{{4}, std::chrono::seconds(30)}}};
const std::vector<Cell> some{{"a", {"x", {3}, {{2}, 2}}}, {"b", {"", {9}, {{9}, 1, {4}}}}};
const std::vector<Cell> more{{"c", {std::string(3000, 'y'), {5}, {{5}, 1}}}};

std::string file() {
  BackupWriter writer;
  std::string bytes = writer.begin(head);
  bytes += writer.add(some);
  bytes += writer.add(more);
  return bytes + writer.end();
}

// In pieces of this size; the parts, or the flaw.
std::string read(const std::string& bytes,
                 std::size_t piece,
                 std::vector<BackupPart>* parts = nullptr) {
  BackupReader reader;
  BackupFlaw flaw;
  for (std::size_t at = 0; at < bytes.size() && !flaw; at += piece) {
    flaw = reader.read(std::string_view(bytes).substr(at, piece), [&](BackupPart&& part) {
      if (parts != nullptr) {
        parts->push_back(std::move(part));
      }
    });
  }
  flaw = flaw ? flaw : reader.finish();
  return flaw.value_or("");
}

}  // namespace

TEST_CASE("a backup is read as it was written, however it comes") {
  for (const std::size_t piece : {std::size_t{1}, std::size_t{7}, std::size_t{100'000}}) {
    std::vector<BackupPart> parts;
    CHECK(read(file(), piece, &parts).empty());
    REQUIRE(parts.size() == 4);
    CHECK(std::get<BackupHead>(parts[0]).revision == Revision{9});
    CHECK(std::get<BackupHead>(parts[0]).leases == head.leases);
    CHECK(std::get<std::vector<Cell>>(parts[1]) == some);
    CHECK(std::get<std::vector<Cell>>(parts[2]) == more);
    CHECK(std::get<BackupEnd>(parts[3]).keys == 3);
  }
}

TEST_CASE("no byte of a backup can change, and none can be missing, without being noticed") {
  const std::string whole = file();
  for (std::size_t at = 0; at < whole.size(); at += at < 200 ? 1 : 97) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    CHECK(!read(damaged, 512).empty());
    CHECK(!read(whole.substr(0, at), 512).empty());
  }
  CHECK(read(whole + "x", 512) == "unexpected data after the end of the backup");
  CHECK(read(whole + std::string(300, '\0'), 512).empty());
  CHECK(read("PK\x03\x04", 512) == "not a graftd backup");
}

TEST_CASE("a part that is missing in the middle is noticed") {
  BackupWriter writer;
  std::string bytes = writer.begin(head);
  writer.add(some);  // lost
  bytes += writer.add(more) + writer.end();
  CHECK(read(bytes, 512) == "a chunk does not match its checksum");
}
