#include "store/etcd/snapshot_file.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/mvcc/freed_value.hpp"
#include "core/replica/base/options.hpp"
#include "store/etcd/fence.hpp"
#include "store/etcd/row_name.hpp"
#include "store/etcd/wal.hpp"
#include "store/values/file_cell.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <etcd_records.pb.h>
#include <unordered_map>
#include <utility>

namespace graftd::store::etcd {

namespace {

// Far above the size of any request that etcd accepts, and below the limit of a peer message.
constexpr std::size_t record_bytes_max = std::size_t{60} << 20;
// Leaves the restored cluster enough revisions below json_safe_limit.
constexpr std::uint64_t revision_max = json_safe_limit - (std::uint64_t{1} << 39);
constexpr std::int64_t year_10000_us = 253'402'300'800'000'000;

template <class Record>
void parse_record(std::string_view bytes, Record& record, std::string_view what) {
  if (bytes.size() > record_bytes_max ||
      !record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    throw CorruptFileError(fmt::format("{} cannot be decoded", what));
  }
}

Revision parse_revision(std::string_view name) {
  const Revision revision{from_big_endian(name)};
  if (name.size() < row_name_bytes || revision.value > revision_max) {
    throw CorruptFileError("a revision is malformed or out of range");
  }
  return revision;
}

// One row of the bucket `key`.
struct Row {
  Revision revision;
  bool is_tombstone = false;
  etcd_records::KeyValue record;  // Its key is empty in the row that `--bump-revision` leaves.
};

template <class Visit>
void for_each_row(const BoltFile& file, Visit visit) {
  Row row;
  file.for_each("key", [&](std::string_view name, std::string_view value) {
    row.revision = parse_revision(name);
    row.is_tombstone = name.size() > row_name_bytes;
    parse_record(value, row.record, "a key");
    const etcd_records::KeyValue& kv = row.record;
    const bool is_valid_put =
        kv.create_revision() > 0 && kv.create_revision() <= kv.mod_revision() &&
        kv.mod_revision() <= row.revision.value && kv.version() > 0 && kv.version() <= revision_max;
    if (!value.empty() && (kv.key().empty() || (!row.is_tombstone && !is_valid_put))) {
      throw CorruptFileError("a key is empty, or has an invalid revision or version");
    }
    visit(row, name, value);
  });
}

kv::KeyVersion to_version(const Row& row) {
  const etcd_records::KeyValue& kv = row.record;
  if (row.is_tombstone) {
    return {kv.key(), {.value = {}, .mod_revision = row.revision}, true};
  }
  return {kv.key(),
          {kv.value(), {kv.mod_revision()}, {{kv.create_revision()}, kv.version(), {kv.lease()}}}};
}

// Returns the place of `value` in the encoded `record` from which it was parsed. In etcd's records,
// only the lease follows the value, so the search begins near that place.
std::string_view find_value(std::string_view record, std::string_view value) {
  constexpr std::size_t lease_field_bytes_max = 11;
  const auto search = [&](std::string_view bytes) {
    return static_cast<const char*>(memmem(bytes.data(), bytes.size(), value.data(), value.size()));
  };
  const std::size_t tail_bytes = std::min(record.size(), value.size() + lease_field_bytes_max);
  const char* found = search(record.substr(record.size() - tail_bytes));
  return {found != nullptr ? found : search(record), value.size()};
}

// Finds the stamps of ascending revisions, and decodes each row of their bucket at most once.
class StampReader {
 public:
  explicit StampReader(const BoltFile& file) {
    file.for_each("graftd_stamps", [this](std::string_view name, std::string_view row) {
      rows_[from_big_endian(name)] = row;
    });
  }

  kv::Stamp stamp_of(Revision revision) {
    for (; !rows_.empty() && rows_.begin()->first <= revision.value; rows_.erase(rows_.begin())) {
      first_ = rows_.begin()->first;
      decode(rows_.begin()->second);
    }
    return revision.value - first_ < stamps_.size() ? stamps_[revision.value - first_]
                                                    : kv::Stamp{};
  }

 private:
  void decode(std::string_view bytes) {
    constexpr std::size_t row_bytes_max = 2 << 20;
    etcd_records::Stamps row;
    parse_record(bytes.substr(0, row_bytes_max), row, "a row of times and authors");
    std::vector<SharedAuthor> authors{nullptr};
    for (const etcd_records::Stamps::Author& author : row.authors()) {
      authors.push_back(
          std::make_shared<Author>(Author{author.user().substr(0, Author::field_bytes_max),
                                          author.address().substr(0, Author::field_bytes_max),
                                          author.is_lease_expiry()}));
    }
    stamps_.clear();
    std::int64_t time_us = 0;
    for (int i = 0; i < std::min(row.time_steps_us_size(), row.author_numbers_size()); ++i) {
      time_us += std::clamp(row.time_steps_us(i), -time_us, year_10000_us - 1 - time_us);
      const std::size_t number = row.author_numbers(i);
      stamps_.push_back({WallInstant(Duration(time_us)),
                         time_us != 0 && number < authors.size() ? authors[number] : nullptr});
    }
  }

  std::map<std::uint64_t, std::string_view> rows_;  // The undecoded ones, by first revision.
  std::uint64_t first_ = 0;
  std::vector<kv::Stamp> stamps_;
};

// Returns `file` without its checksum. The size of a bbolt file is a multiple of 512.
std::string_view verify(std::string_view file, SnapshotFile::Checksum checksum) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  if (!BoltFile::has_magic(file)) {
    throw CorruptFileError(file.starts_with(fence_header)
                               ? fence_explanation
                               : "it is not a snapshot of graftd or etcd");
  }
  if (file.size() % 512 != digest.size()) {
    if (checksum != SnapshotFile::Checksum::ignore && file.size() % 512 != 0) {
      throw CorruptFileError("it is truncated");
    }
    if (checksum == SnapshotFile::Checksum::require) {
      throw CorruptFileError("it has no checksum, so it is truncated or a copy of a member's db");
    }
    return file;
  }
  const std::string_view content = file.substr(0, file.size() - digest.size());
  if (checksum != SnapshotFile::Checksum::ignore) {
    const auto* data = reinterpret_cast<const unsigned char*>(content.data());
    ensure(SHA256(data, content.size(), digest.data()) != nullptr, "OpenSSL computes SHA-256");
    if (!file.ends_with({reinterpret_cast<const char*>(digest.data()), digest.size()})) {
      throw CorruptFileError("it does not match its checksum");
    }
  }
  return content;
}

}  // namespace

SnapshotFile::SnapshotFile(std::string_view bytes,
                           Checksum checksum,
                           std::shared_ptr<const File> file)
    : bytes_(bytes), file_(std::move(file)), bolt_(verify(bytes, checksum)) {
  read_meta();
  read_keys();
  const kv::Leases leases = read_leases();
  summary_.live = summary_.live + kv::Quota::lease_cost(leases.all().size());
  summary_.digest = combine_digests(leases.digest(), summary_.digest);
  read_alarms();
  read_users_and_origin();
  summary_.cluster_version = read_small_bucket("cluster")["clusterVersion"];
  summary_.members = read_small_bucket("members");
  for (const auto& [id, value] : read_small_bucket("members_removed")) {
    summary_.removed_members.insert(id);
  }
}

// etcd resumes a scheduled compaction when it starts.
void SnapshotFile::read_meta() {
  Revision& compacted = summary_.revisions.compacted;
  for (const auto& [name, value] : read_small_bucket("meta")) {
    if (name == "scheduledCompactRev" || name == "finishedCompactRev") {
      compacted = std::max(compacted, parse_revision(value));
    } else if (name == "consistent_index") {
      summary_.consistent_index = {from_big_endian(value)};
    } else if (name == "storageVersion") {
      summary_.storage_version = value;
    }
  }
  // If the latest changes were deletes, a compaction may have removed them and their revisions.
  summary_.revisions.current = std::max(compacted, Revision{1});
}

void SnapshotFile::read_keys() {
  std::unordered_map<std::uint64_t, std::size_t> value_bytes;  // By the hash of each live key.
  Revisions& revisions = summary_.revisions;
  for_each_row(bolt_, [&](const Row& row, std::string_view name, std::string_view value) {
    revisions.current = std::max(revisions.current, row.revision);
    summary_.is_bumped = value.empty() && row.revision == revisions.compacted;
    summary_.digest = digest_of(value, digest_of(name, summary_.digest));
    if (value.empty()) {
      return;
    }
    const std::string& key = row.record.key();
    const std::uint64_t hash = digest_of(key).value;
    std::optional<std::size_t> old_bytes;
    if (const auto old = value_bytes.extract(hash)) {
      old_bytes = old.mapped();
      summary_.live = summary_.live - kv::Quota::key_cost(key.size(), *old_bytes, {});
      summary_.delete_bytes -= kv::Quota::encoded_bytes_per_record + key.size();
    }
    if (!row.is_tombstone) {
      value_bytes[hash] = row.record.value().size();
      summary_.live = summary_.live + kv::Quota::key_cost(key.size(), value_bytes[hash], {});
      summary_.delete_bytes += kv::Quota::encoded_bytes_per_record + key.size();
    }
    if (row.revision > revisions.compacted) {
      summary_.history =
          summary_.history + kv::Quota::change_cost(key.size(), old_bytes, row.is_tombstone);
    }
  });
  summary_.key_count = value_bytes.size();
}

kv::Leases SnapshotFile::read_leases() const {
  kv::Leases leases;
  etcd_records::Lease record;
  bolt_.for_each("lease", [&](std::string_view /*id*/, std::string_view value) {
    parse_record(value, record, "a lease");
    const LeaseId id{record.id()};
    if (id == LeaseId{} || leases.find(id) != nullptr) {
      throw CorruptFileError("the ID of a lease is invalid or duplicated");
    }
    leases.grant(id,
                 std::chrono::seconds(std::clamp<std::int64_t>(record.ttl(), 1, 9'000'000'000)));
  });
  return leases;
}

void SnapshotFile::read_alarms() {
  etcd_records::Alarm record;
  for (const auto& [name, value] : read_small_bucket("alarm")) {
    parse_record(name, record, "an alarm");
    for (const kv::AlarmType type : {kv::AlarmType::no_space, kv::AlarmType::corrupt}) {
      if (record.type() == static_cast<std::uint32_t>(type)) {
        summary_.alarms.raise({type, record.member_id()});
      }
    }
  }
}

void SnapshotFile::read_users_and_origin() {
  constexpr std::size_t cluster_id_bytes_max = 1024;
  const AuthBuckets buckets{
      read_small_bucket("auth"), read_small_bucket("authRoles"), read_small_bucket("authUsers")};
  std::map<std::string, std::string> own = read_small_bucket("graftd");
  if (const std::uint64_t format = from_big_endian(own["format"]); format > buckets_format) {
    throw CorruptFileError(
        fmt::format("it has format {}, but this version of graftd reads only formats up to {}",
                    format,
                    buckets_format));
  }
  etcd_records::Extension extension;
  parse_record(own["extension"], extension, "graftd's bucket");
  summary_.users = extension.auth_digest() == buckets.digest().value
                       ? Users{auth::decode_auth_state(extension.auth_state())}
                       : from_etcd(buckets);
  if (auth::encode_auth_state(summary_.users.state).size() > replica::request_bytes_ceiling) {
    throw CorruptFileError("its users and roles exceed 16 MiB");
  }
  summary_.auth_revision = buckets.revision();
  summary_.digest = combine_digests(buckets.digest(), summary_.digest);
  if (extension.revision() == summary_.revisions.current.value) {
    summary_.is_bumped = false;  // The jump preceded the backup, so clients have seen it.
    summary_.cluster = {extension.cluster().substr(0, cluster_id_bytes_max)};
    summary_.time_us = std::clamp<std::int64_t>(extension.time_us(), 0, year_10000_us - 1);
  }
}

std::map<std::string, std::string> SnapshotFile::read_small_bucket(std::string_view name) const {
  constexpr std::size_t bytes_max = 32 << 20;
  constexpr std::size_t bytes_per_pair = 32;
  std::map<std::string, std::string> pairs;
  std::size_t bytes = 0;
  bolt_.for_each(name, [&](std::string_view key, std::string_view value) {
    bytes += bytes_per_pair + key.size() + value.size();
    if (bytes > bytes_max) {
      throw CorruptFileError(fmt::format("its bucket {} exceeds 32 MiB", name));
    }
    pairs.emplace(key, value);
  });
  return pairs;
}

void SnapshotFile::leave_in_file(kv::Value& value, std::string_view record) const {
  const char* place = find_value(record, value.view()).data();
  value.make_evictable(values::make_cell);
  values::evict(value, file_, static_cast<std::uint64_t>(place - bytes_.data()));
}

kv::StateMachine SnapshotFile::load(std::optional<Revision> jump_to) const {
  const Revisions revisions = jump_to ? Revisions{*jump_to, *jump_to} : summary_.revisions;
  const auto throw_gap = [](Revision revision) {
    throw CorruptFileError(
        fmt::format("its history has a gap at or before revision {}", revision.value));
  };
  kv::StateMachine store;
  store.make_cell = values::make_cell;
  std::uint32_t order = 0;
  Revision previous;
  StampReader stamps(bolt_);
  for_each_row(bolt_, [&](const Row& row, std::string_view /*name*/, std::string_view value) {
    if (value.empty()) {
      return;
    }
    kv::KeyVersion version = to_version(row);
    if (file_ != nullptr && version.versioned.value.is_large()) {
      leave_in_file(version.versioned.value, value);
    }
    if (jump_to || row.revision < revisions.compacted) {
      return store.load_compacted(std::move(version));
    }
    order = row.revision == previous ? order + 1 : 0;
    previous = row.revision;
    version.order = order;
    version.stamp = stamps.stamp_of(row.revision);
    if (row.revision == revisions.compacted) {
      kv::load_predecessor(store, version);
    }
    if (version.revision() != row.revision || !store.load_change(std::move(version))) {
      throw_gap(row.revision);
    }
  });
  if (summary_.users.state != auth::AuthState{}) {
    store.load_auth({.revision = {1}, .bytes = auth::encode_auth_state(summary_.users.state)});
  }
  kv::Leases leases = read_leases();
  store.detach_missing_leases(leases);
  if (!store.finish_loading(revisions, std::move(leases))) {
    throw_gap(revisions.current);
  }
  return store;
}

void SnapshotFile::for_each_version(
    const std::function<void(const kv::VersionHeader&, std::string_view value)>& visit) const {
  StampReader stamps(bolt_);
  for_each_row(bolt_, [&](const Row& row, std::string_view /*name*/, std::string_view record) {
    const etcd_records::KeyValue& kv = row.record;
    if (record.empty()) {
      return;
    }
    kv::VersionHeader header{.key = kv.key(),
                             .revision = row.revision,
                             .deleted = row.is_tombstone,
                             .stamp = stamps.stamp_of(row.revision)};
    if (!row.is_tombstone) {
      header.revision = {kv.mod_revision()};
      header.metadata = {{kv.create_revision()}, kv.version(), {kv.lease()}};
    }
    visit(header, find_value(record, kv.value()));
  });
}

std::uint32_t SnapshotFile::hash() const {
  std::uint32_t hash = 0;
  bolt_.for_each_bucket([&](std::string_view bucket) {
    hash = crc32c(bucket, hash);
    bolt_.for_each(bucket, [&](std::string_view key, std::string_view value) {
      hash = crc32c(value, crc32c(key, hash));
    });
  });
  return hash;
}

std::optional<std::vector<UnstartedMember>> Summary::parse_members() const {
  std::vector<UnstartedMember> parsed;
  try {
    for (const auto& [id, text] : members) {
      const boost::json::object record = boost::json::parse(text).as_object();
      UnstartedMember& member = parsed.emplace_back();
      if (const auto* name = record.if_contains("name")) {
        member.name = boost::json::value_to<std::string>(*name);
      }
      member.peer_urls = boost::json::value_to<std::vector<std::string>>(record.at("peerURLs"));
      member.is_learner = record.contains("isLearner") && record.at("isLearner").as_bool();
    }
  } catch (const std::exception&) {
    return std::nullopt;
  }
  return parsed;
}

bool Summary::knows_member(std::uint64_t id) const {
  const std::string name = fmt::format("{:x}", id);
  return members.contains(name) || removed_members.contains(name);
}

}  // namespace graftd::store::etcd
