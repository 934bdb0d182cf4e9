#include "store/etcd/snapshot.hpp"

#include "store/etcd/bolt_file.hpp"

#include <doctest/doctest.h>
#include <openssl/sha.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace graftd {

namespace {

constexpr std::size_t page_bytes = 4096;

template <class Number>
void append(std::string& out, Number number) {
  for (std::size_t byte = 0; byte < sizeof number; ++byte) {
    out += static_cast<char>(number >> (8 * byte));
  }
}

struct Pair {
  std::string key;
  std::string value;
  std::uint32_t flags = 0;
};

// A page with these pairs, as bbolt lays it out.
std::string leaf(const std::vector<Pair>& pairs) {
  std::string page;
  append(page, std::uint64_t{3});
  append(page, std::uint16_t{2});
  append(page, static_cast<std::uint16_t>(pairs.size()));
  append(page, std::uint32_t{0});
  std::string texts;
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    append(page, pairs[i].flags);
    append(page, static_cast<std::uint32_t>((pairs.size() - i) * 16 + texts.size()));
    append(page, static_cast<std::uint32_t>(pairs[i].key.size()));
    append(page, static_cast<std::uint32_t>(pairs[i].value.size()));
    texts += pairs[i].key + pairs[i].value;
  }
  return page + texts;
}

std::string meta(std::uint64_t transaction) {
  std::string it;
  append(it, std::uint32_t{0xED0CDAED});
  append(it, std::uint32_t{2});
  append(it, static_cast<std::uint32_t>(page_bytes));
  append(it, std::uint32_t{0});
  append(it, std::uint64_t{2});  // the root
  append(it, std::uint64_t{0});
  append(it, std::uint64_t{0});
  append(it, std::uint64_t{3});
  append(it, transaction);
  std::uint64_t sum = 14695981039346656037U;
  for (const char c : it) {
    sum = (sum ^ static_cast<std::uint8_t>(c)) * 1099511628211U;
  }
  append(it, sum);
  std::string page = std::string(16, '\0') + it;
  page.resize(page_bytes);
  return page;
}

std::string name_of(std::uint8_t revision, bool erased = false) {
  return std::string(7, '\0') + static_cast<char>(revision) + '_' + std::string(8, '\0') +
         (erased ? "t" : "");
}

// etcd's message with one small key: created at 2, changed at `revision`, written `version` times.
std::string key_value(const std::string& key,
                      char revision,
                      char version,
                      const std::string& value) {
  return "\x0a" + std::string(1, static_cast<char>(key.size())) + key + "\x10\x02\x18" + revision +
         "\x20" + version + "\x2a" + static_cast<char>(value.size()) + value;
}

std::string snapshot() {
  const std::string keys = leaf({{name_of(2), key_value("a", 2, 1, "old")},
                                 {name_of(3), key_value("b", 3, 1, "x")},
                                 {name_of(4), key_value("a", 4, 2, "new")},
                                 {name_of(5, true), std::string("\x0a\x01") + "b"}});
  std::string root = leaf({{"key", std::string(16, '\0') + keys, 1}});
  root.resize(page_bytes);
  std::string file = meta(1) + meta(2) + root;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(file.data()), file.size(), digest.data());
  return file + std::string(digest.begin(), digest.end());
}

std::string read(const std::string& bytes, std::vector<BackupPart>& parts) {
  return read_etcd_snapshot(bytes, [&](BackupPart&& part) { parts.push_back(std::move(part)); })
      .value_or("");
}

}  // namespace

TEST_CASE("a snapshot of etcd has the keys as they were last") {
  std::vector<BackupPart> parts;
  CHECK(read(snapshot(), parts) == "");
  REQUIRE(parts.size() == 3);
  CHECK(std::get<BackupHead>(parts[0]).revision == Revision{5});
  CHECK(std::get<std::vector<Cell>>(parts[1]) ==
        std::vector<Cell>{{"a", {"new", {4}, {.created = {2}, .version = 2, .lease = {}}}}});
}

TEST_CASE("whatever is changed or cut in a snapshot of etcd is noticed") {
  const std::string whole = snapshot();
  for (std::size_t at = 0; at < whole.size(); at += 97) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x40);
    std::vector<BackupPart> parts;
    CHECK(read(damaged, parts) != "");
    CHECK(parts.empty());
  }
}

// Without its checksum, as in a member's folder: then it may be read as something else, and nothing
// worse.
TEST_CASE("no file of bbolt does harm, whatever it says") {
  const std::string whole = snapshot().substr(0, 3 * page_bytes);
  std::vector<BackupPart> parts;
  CHECK(read(whole, parts) == "");
  for (std::size_t at = 0; at < whole.size(); ++at) {
    for (const int change : {1, 0x80, 0xff}) {
      std::string damaged = whole;
      damaged[at] = static_cast<char>(damaged[at] ^ change);
      read(damaged, parts);
    }
    if (at % 64 == 0) {
      read(whole.substr(0, at), parts);
    }
  }
}

}  // namespace graftd
