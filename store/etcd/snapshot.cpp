#include "store/etcd/snapshot.hpp"

#include "core/bytes.hpp"
#include "core/ensure.hpp"
#include "store/etcd/bolt_file.hpp"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

namespace graftd {

namespace {

constexpr std::size_t part_bytes = 256 << 10;
constexpr std::size_t sector_bytes = 512;  // the file has whole ones, and then its checksum

// The tag of a field of protobuf: its number, and whether bytes follow or a number.
constexpr std::uint64_t number_field(std::uint64_t number) { return number << 3U; }

constexpr std::uint64_t bytes_field(std::uint64_t number) { return number << 3U | 2U; }

// mvccpb.KeyValue; etcd.proto has its fields.
Cell read_key_value(std::string_view bytes) {
  Cell cell;
  Versioned& it = cell.versioned;
  ByteReader in(bytes);
  while (in.ok() && in.left() > 0) {
    switch (in.number()) {
      case bytes_field(1):
        cell.key = in.text();
        break;
      case number_field(2):
        it.counts.created = {in.number()};
        break;
      case number_field(3):
        it.revision = {in.number()};
        break;
      case number_field(4):
        it.counts.version = in.number();
        break;
      case bytes_field(5):
        it.value = in.text();
        break;
      case number_field(6):
        it.counts.lease = {in.number()};
        break;
      default:
        in.fail();
    }
  }
  if (!in.finished()) {
    throw DamagedFile("a key cannot be decoded");
  }
  return cell;
}

// leasepb.Lease: its number and its time in seconds; what was left of it does not count.
std::pair<LeaseId, Duration> read_lease(std::string_view bytes) {
  LeaseId id;
  std::uint64_t seconds = 1;
  ByteReader in(bytes);
  while (in.ok() && in.left() > 0) {
    const std::uint64_t field = in.number();
    const std::uint64_t value = in.number();
    if (field == number_field(1)) {
      id = {value};
    } else if (field == number_field(2)) {
      seconds = std::clamp<std::uint64_t>(value, 1, 9'000'000'000);
    }
  }
  if (!in.finished() || id == LeaseId{}) {
    throw DamagedFile("a lease cannot be decoded");
  }
  return {id, std::chrono::seconds(seconds)};
}

constexpr std::size_t revision_bytes = 17;

Revision read_revision(std::string_view bytes) {
  if (bytes.size() < revision_bytes) {
    throw DamagedFile("a revision cannot be decoded");
  }
  std::uint64_t revision = 0;
  for (const char c : bytes.substr(0, 8)) {
    revision = revision << 8U | static_cast<std::uint8_t>(c);
  }
  return {revision};
}

// Each change is a pair of its own: the revision, big endian, '_', its place in it, and a 't' if
// the key was deleted.
struct Keys {
  void add(std::string_view name, std::string_view value) {
    revision = std::max(revision, read_revision(name));
    Cell cell = read_key_value(value);
    if (name.size() > revision_bytes) {
      living.erase(cell.key);
    } else {
      living.insert_or_assign(std::move(cell.key), value);
    }
  }

  Revision revision{1};
  std::map<std::string, std::string_view> living;  // as the file has them
};

void read(std::string_view bytes, BackupReader& reader, const BackupReader::Take& take) {
  const BoltFile file(bytes);
  Keys keys;
  file.each("key", [&](std::string_view name, std::string_view value) { keys.add(name, value); });
  std::map<LeaseId, Duration> leases;
  file.each("lease", [&](std::string_view /*id*/, std::string_view value) {
    leases.insert(read_lease(value));
  });
  // A compaction may have removed the last changes, if they were deletes.
  file.each("meta", [&](std::string_view name, std::string_view value) {
    if (name == "scheduledCompactRev" || name == "finishedCompactRev") {
      keys.revision = std::max(keys.revision, read_revision(value));
    }
  });
  std::vector<std::string> users;
  file.each("authUsers",
            [&](std::string_view name, std::string_view /*user*/) { users.emplace_back(name); });

  const auto pass_on = [&](const std::string& part) {
    const BackupFlaw flaw = reader.read(part, [&](BackupPart&& parsed) {
      if (auto* head = std::get_if<BackupHead>(&parsed)) {
        head->dropped_users = users;
      }
      take(std::move(parsed));
    });
    if (flaw) {
      throw DamagedFile(*flaw);
    }
  };
  BackupWriter writer;
  pass_on(writer.begin(
      {.cluster = {"etcd"}, .revision = keys.revision, .leases = {leases.begin(), leases.end()}}));
  std::vector<Cell> cells;
  std::size_t size = 0;
  const auto add = [&] {
    pass_on(writer.add(std::exchange(cells, {})));
    size = 0;
  };
  for (const auto& [key, value] : keys.living) {
    cells.push_back(read_key_value(value));
    Counts& counts = cells.back().versioned.counts;
    counts.lease = leases.contains(counts.lease) ? counts.lease : LeaseId{};
    size += key.size() + value.size();
    if (size >= part_bytes) {
      add();
    }
  }
  if (!cells.empty()) {
    add();
  }
  pass_on(writer.end());
}

// Returns true if the last 32 bytes of `file` are the SHA-256 digest of all the bytes before them.
bool ends_with_own_sha256(std::string_view file) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const unsigned char* result = SHA256(reinterpret_cast<const unsigned char*>(file.data()),
                                       file.size() - digest.size(),
                                       digest.data());
  ensure(result != nullptr, "OpenSSL has SHA-256");
  return file.ends_with({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace

bool is_etcd_snapshot(std::string_view bytes) { return BoltFile::is_one(bytes); }

BackupFlaw read_etcd_snapshot(std::string_view bytes, const BackupReader::Take& take) {
  const std::size_t sum_bytes = bytes.size() % sector_bytes;
  if (sum_bytes == SHA256_DIGEST_LENGTH) {
    if (!ends_with_own_sha256(bytes)) {
      return "the etcd snapshot does not match its checksum";
    }
    bytes.remove_suffix(sum_bytes);
  }
  BackupReader reader;
  try {
    read(bytes, reader, take);
  } catch (const DamagedFile& damage) {
    return "the etcd snapshot is damaged: " + std::string(damage.what());
  }
  return reader.finish();
}

}  // namespace graftd
