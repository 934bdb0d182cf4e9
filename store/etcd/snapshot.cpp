#include "store/etcd/snapshot.hpp"

#include "core/ensure.hpp"
#include "store/etcd/bolt_file.hpp"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <etcd_records.pb.h>
#include <map>
#include <utility>
#include <vector>

namespace graftd::store::etcd {

namespace {

constexpr std::size_t chunk_bytes = 256 << 10;
// The size of a bbolt file is a multiple of this, so a remainder reveals an appended checksum.
constexpr std::size_t sector_bytes = 512;

// Far above the size of any request that etcd accepts, and below that of a backup's largest chunk.
constexpr std::size_t record_bytes_max = std::size_t{60} << 20;
// All users and roles together become a single value.
constexpr std::size_t auth_bytes_max = 4 << 20;

bool parse_record(std::string_view bytes, google::protobuf::MessageLite& record) {
  return bytes.size() <= record_bytes_max &&
         record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

kv::KeyValue parse_key_value(std::string_view bytes) {
  etcd_records::KeyValue record;
  if (!parse_record(bytes, record) || record.key().empty()) {
    throw CorruptFileError("a key cannot be decoded");
  }
  return {std::move(*record.mutable_key()),
          {record.value(),
           {record.mod_revision()},
           {.create_revision = {record.create_revision()},
            .version = record.version(),
            .lease = {record.lease()}}}};
}

// Returns the ID and the granted TTL of a lease. The remaining TTL is ignored.
std::pair<LeaseId, Duration> parse_lease(std::string_view bytes) {
  etcd_records::Lease record;
  if (!parse_record(bytes, record) || record.id() == 0) {
    throw CorruptFileError("a lease cannot be decoded");
  }
  const std::uint64_t seconds = std::clamp<std::uint64_t>(record.ttl(), 1, 9'000'000'000);
  return {LeaseId{record.id()}, std::chrono::seconds(seconds)};
}

constexpr std::size_t revision_bytes = 17;

// Returns the main revision of an encoded etcd revision, which is in its first eight bytes.
Revision parse_revision(std::string_view bytes) {
  if (bytes.size() < revision_bytes) {
    throw CorruptFileError("a revision cannot be decoded");
  }
  std::uint64_t revision = 0;
  for (const char c : bytes.substr(0, 8)) {
    revision = revision << 8U | static_cast<std::uint8_t>(c);
  }
  return {revision};
}

// Replays the `key` bucket to find the live keys and the latest revision. Each change is one pair,
// whose key is the big-endian revision, '_', the sub-revision, and a final 't' for a tombstone.
struct KeyIndex {
  void add(std::string_view revision_key, std::string_view value) {
    revision = std::max(revision, parse_revision(revision_key));
    kv::KeyValue kv = parse_key_value(value);
    if (revision_key.size() > revision_bytes) {
      live_keys.erase(kv.key);
    } else {
      live_keys.insert_or_assign(std::move(kv.key), value);
    }
  }

  Revision revision{1};
  std::map<std::string, std::string_view> live_keys;  // Key to encoded mvccpb.KeyValue.
};

AuthData read_auth_data(const BoltFile& file) {
  std::size_t total_bytes = 0;
  const auto parse =
      [&](std::string_view name, std::string_view bytes, google::protobuf::MessageLite& record) {
        total_bytes += name.size() + bytes.size();
        if (total_bytes > auth_bytes_max) {
          throw CorruptFileError("its users and roles exceed 4 MiB");
        }
        if (name.empty() || !parse_record(bytes, record)) {
          throw CorruptFileError("a user or role cannot be decoded");
        }
      };
  AuthData data;
  file.for_each("auth", [&](std::string_view name, std::string_view value) {
    data.enabled = data.enabled || (name == "authEnabled" && value == "\1");
  });
  file.for_each("authUsers", [&](std::string_view name, std::string_view value) {
    etcd_records::User record;
    parse(name, value, record);
    AuthData::User& user = data.users[std::string(name)];
    user.password_hash = record.options().no_password() ? "" : record.password();
    user.roles.assign(record.roles().begin(), record.roles().end());
  });
  file.for_each("authRoles", [&](std::string_view name, std::string_view value) {
    using Stored = etcd_records::Role::Permission;
    etcd_records::Role record;
    parse(name, value, record);
    std::vector<AuthData::Permission>& permissions = data.roles[std::string(name)];
    for (const Stored& stored : record.permissions()) {
      const bool has_both = stored.type() == Stored::READWRITE;
      permissions.push_back({.key = stored.key(),
                             .range_end = stored.range_end(),
                             .read = has_both || stored.type() == Stored::READ,
                             .write = has_both || stored.type() == Stored::WRITE});
    }
  });
  return data;
}

std::vector<std::string> read_member_records(const BoltFile& file) {
  constexpr std::size_t members_bytes_max = 1 << 20;
  std::vector<std::string> records;
  std::size_t total_bytes = 0;
  file.for_each("members", [&](std::string_view /*id*/, std::string_view value) {
    total_bytes += sizeof(std::string) + value.size();
    if (total_bytes > members_bytes_max) {
      throw CorruptFileError("its members exceed 1 MiB");
    }
    records.emplace_back(value);
  });
  return records;
}

void convert_to_backup(std::string_view bytes,
                       kv::BackupReader& reader,
                       const kv::BackupReader::ChunkCallback& on_chunk,
                       const AuthEncoder& encode_auth) {
  const BoltFile file(bytes);
  KeyIndex keys;
  file.for_each("key",
                [&](std::string_view name, std::string_view value) { keys.add(name, value); });
  std::map<LeaseId, Duration> leases;
  file.for_each("lease", [&](std::string_view /*id*/, std::string_view value) {
    if (!leases.insert(parse_lease(value)).second) {
      throw CorruptFileError("two leases have the same ID");
    }
  });
  // If the latest changes were deletes, a compaction may have removed them and their revisions.
  file.for_each("meta", [&](std::string_view name, std::string_view value) {
    if (name == "scheduledCompactRev" || name == "finishedCompactRev") {
      keys.revision = std::max(keys.revision, parse_revision(value));
    }
  });
  const AuthData auth = read_auth_data(file);

  const auto feed = [&](const std::string& chunk) {
    if (const kv::BackupError error = reader.feed(chunk, on_chunk)) {
      throw CorruptFileError(*error);
    }
  };
  kv::BackupHeader header{
      .cluster = {"etcd"}, .revision = keys.revision, .leases = {leases.begin(), leases.end()}};
  if (encode_auth && (auth.enabled || !auth.users.empty() || !auth.roles.empty())) {
    header.auth = {.revision = {1}, .bytes = encode_auth(auth)};
  }
  kv::BackupWriter writer;
  feed(writer.begin(header));
  std::vector<kv::KeyValue> kvs;
  std::size_t pending_bytes = 0;
  const auto flush = [&] {
    feed(writer.add(std::exchange(kvs, {})));
    pending_bytes = 0;
  };
  for (const auto& [key, value] : keys.live_keys) {
    kvs.push_back(parse_key_value(value));
    kv::KeyMetadata& metadata = kvs.back().versioned.metadata;
    metadata.lease = leases.contains(metadata.lease) ? metadata.lease : LeaseId{};
    pending_bytes += key.size() + value.size();
    if (pending_bytes >= chunk_bytes) {
      flush();
    }
  }
  if (!kvs.empty()) {
    flush();
  }
  feed(writer.end());
}

// Returns true if the last 32 bytes of `file` are the SHA-256 digest of all the bytes before them.
bool ends_with_own_sha256(std::string_view file) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const unsigned char* result = SHA256(reinterpret_cast<const unsigned char*>(file.data()),
                                       file.size() - digest.size(),
                                       digest.data());
  ensure(result != nullptr, "OpenSSL computes SHA-256");
  return file.ends_with({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

}  // namespace

bool is_snapshot(std::string_view bytes) { return BoltFile::has_magic(bytes); }

kv::BackupError read_snapshot(std::string_view bytes,
                              const kv::BackupReader::ChunkCallback& on_chunk,
                              const AuthEncoder& encode_auth,
                              std::vector<std::string>* members) {
  const std::size_t checksum_bytes = bytes.size() % sector_bytes;
  if (checksum_bytes == SHA256_DIGEST_LENGTH) {
    if (!ends_with_own_sha256(bytes)) {
      return "the etcd snapshot does not match its checksum";
    }
    bytes.remove_suffix(checksum_bytes);
  }
  kv::BackupReader reader;
  try {
    convert_to_backup(bytes, reader, on_chunk, encode_auth);
    if (members != nullptr) {
      *members = read_member_records(BoltFile(bytes));
    }
  } catch (const CorruptFileError& error) {
    return "the etcd snapshot is damaged: " + std::string(error.what());
  }
  return reader.finish();
}

}  // namespace graftd::store::etcd
