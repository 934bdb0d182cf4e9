#include "store/archive/state.hpp"

#include "core/ensure.hpp"
#include "core/json_writer.hpp"
#include "core/kv/quota/quota.hpp"
#include "store/etcd/bolt_writer.hpp"
#include "store/etcd/row_name.hpp"

#include <fmt/core.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <etcd_records.pb.h>
#include <numeric>
#include <tuple>

namespace graftd::store::archive {
namespace {

bool is_successor(const Version* old, const Version& next) {
  const kv::KeyMetadata& metadata = next.metadata;
  if (old == nullptr) {
    return metadata.version == 1 && metadata.create_revision == next.revision;
  }
  return next.is_delete() || (metadata.version == old->metadata.version + 1 &&
                              metadata.create_revision == old->metadata.create_revision);
}

// Returns false if a change in a segment does not follow from the key's previous version.
bool apply(State& state, const Change& change, bool with_deleted) {
  const auto [position, is_new] = state.try_emplace(change.key);
  KeyState& key = position->second;
  const Version* old = key.version.is_delete() ? nullptr : &key.version;
  Version next = change.version;
  if (!next.file->is_base && !is_successor(old, next)) {
    return false;
  }
  if (next.revision > next.file->from || !next.file->is_base) {
    const auto old_bytes = old ? std::optional<std::size_t>(old->value_bytes) : std::nullopt;
    key.history_bytes +=
        kv::Quota::change_cost(change.key.size(), old_bytes, next.is_delete()).encoded;
  }
  if (next.lease_ttl_s == 0 && old != nullptr && old->metadata.lease == next.metadata.lease) {
    next.lease_ttl_s = old->lease_ttl_s;
  }
  key.version = next;
  if (next.is_delete() && !with_deleted) {
    state.erase(position);
  }
  return true;
}

// All keys of a moment, with their versions at the same positions.
struct AllKeys {
  AllKeys(Archive& archive, const Moment& moment)
      : state(read_state(archive, moment, [](std::string_view) { return true; })) {
    for (const auto& [key, entry] : state) {
      keys.push_back(key);
      versions.push_back(&entry.version);
    }
  }

  State state;
  std::vector<std::string_view> keys;
  std::vector<const Version*> versions;
};

// Writes the buckets of an exported snapshot. BoltWriter needs two passes.
class Export {
 public:
  Export(Archive& archive, const Moment& moment)
      : archive_(archive), moment_(moment), all_(archive, moment) {}

  std::size_t key_count() const { return all_.keys.size(); }

  etcd::BoltWriter::Layout write(const etcd::BoltWriter::Layout& layout,
                                 const std::function<void(std::string_view)>& output) {
    bolt_ = etcd::BoltWriter(layout);
    output_ = output;
    write_keys();
    write_leases();
    const etcd::SnapshotFile& base = archive_.base(*moment_.base);
    base.bolt().for_each_bucket([&](std::string_view name) {
      constexpr std::array left_out = {"key", "lease", "meta", "graftd", "graftd_stamps", "alarm"};
      if (std::ranges::count(left_out, name) == 0) {
        write_bucket(name, read_bucket(name));
      }
    });
    write_bucket("alarm", {});
    Bucket meta = read_bucket("meta");
    meta["finishedCompactRev"] = meta["scheduledCompactRev"] = etcd::row_name(moment_.revision, 0);
    write_bucket("meta", meta);
    Bucket own = read_bucket("graftd");
    etcd_records::Extension extension;
    extension.ParseFromString(own["extension"]);  // SnapshotFile has checked it.
    extension.set_revision(moment_.revision.value);
    extension.set_cluster(base.summary().cluster.text);
    extension.set_time_us(moment_.time.time_since_epoch().count());
    own["extension"] = extension.SerializeAsString();
    write_bucket("graftd", own);
    const etcd::BoltWriter::Layout result = bolt_.finish();
    output(bolt_.take_output());
    return result;
  }

 private:
  using Bucket = std::map<std::string, std::string>;

  // etcdutl takes the store's revision from the last row; see SnapshotWriter::end_pass().
  void write_keys() {
    Revision row_revision;
    std::uint64_t position = 0;
    for_each_value(archive_, all_.versions, [&](std::size_t index, std::string_view value) {
      const Version& version = *all_.versions[index];
      etcd_records::KeyValue record;
      record.set_key(std::string(all_.keys[index]));
      record.set_create_revision(version.metadata.create_revision.value);
      record.set_mod_revision(version.revision.value);
      record.set_version(version.metadata.version);
      record.set_value(std::string(value));
      record.set_lease(version.metadata.lease.value);
      position =
          std::exchange(row_revision, version.revision) == version.revision ? position + 1 : 0;
      bolt_.add(etcd::row_name(row_revision, position), record.SerializeAsString());
      output_(bolt_.take_output());
    });
    if (row_revision < moment_.revision) {
      bolt_.add(etcd::row_name(moment_.revision, 0), "");
    }
    bolt_.end_bucket("key");
  }

  // A key whose lease has no record would never expire.
  void write_leases() {
    constexpr std::int64_t unknown_ttl_s = 60;
    std::map<std::uint64_t, std::int64_t> ttls;
    etcd_records::Lease record;
    archive_.base(*moment_.base).bolt().for_each("lease", [&](auto /*id*/, std::string_view bytes) {
      record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
      ttls[record.id()] = record.ttl();
    });
    for (const Version* version : all_.versions) {
      if (const std::uint64_t id = version->metadata.lease.value; version->lease_ttl_s != 0) {
        ttls[id] = static_cast<std::int64_t>(version->lease_ttl_s);
      } else if (id != 0) {
        ttls.try_emplace(id, unknown_ttl_s);
      }
    }
    record.Clear();
    for (const auto& [id, ttl_s] : ttls) {
      record.set_id(id);
      record.set_ttl(ttl_s);
      bolt_.add(etcd::to_big_endian(id), record.SerializeAsString());
    }
    bolt_.end_bucket("lease");
  }

  Bucket read_bucket(std::string_view name) {
    Bucket pairs;
    archive_.base(*moment_.base).bolt().for_each(name, [&](auto key, auto value) {
      pairs.emplace(key, value);
    });
    return pairs;
  }

  void write_bucket(std::string_view name, const Bucket& pairs) {
    for (const auto& [key, value] : pairs) {
      bolt_.add(key, value);
    }
    bolt_.end_bucket(std::string(name));
  }

  Archive& archive_;
  const Moment& moment_;
  const AllKeys all_;
  etcd::BoltWriter bolt_{{}};
  std::function<void(std::string_view)> output_;
};

}  // namespace

State read_state(Archive& archive,
                 const Moment& moment,
                 const std::function<bool(std::string_view key)>& selects,
                 bool with_deleted) {
  std::vector<const ArchiveFile*> files = {moment.base};
  for (const ArchiveFile* file : moment.span->segments) {
    if (std::max(file->from, moment.base->to) < std::min(file->to, moment.revision)) {
      files.push_back(file);
    }
  }
  State state;
  std::string previous_hash;
  for (const ArchiveFile* const& file : files) {
    archive.report_progress(static_cast<std::size_t>(&file - files.data()), files.size());
    if (!file->is_base) {
      const Segment& segment = archive.segment(*file, true);
      if (!previous_hash.empty() && segment.header().previous_hash != previous_hash) {
        archive.throw_damage(*file, "it does not continue the segment before it");
      }
      previous_hash = segment.hash();
    }
    const Revision after = file->is_base ? Revision{} : moment.base->to;
    archive.read(*file, [&](const Change& change) {
      const Revision revision = change.version.revision;
      if (after < revision && revision <= moment.revision && selects(change.key) &&
          !apply(state, change, with_deleted)) {
        archive.throw_damage(*file,
                             fmt::format("revision {} does not follow from the previous version "
                                         "of \"{}\"",
                                         revision.value,
                                         escape_controls(change.key)));
      }
    });
  }
  return state;
}

void for_each_value(Archive& archive,
                    const std::vector<const Version*>& versions,
                    const std::function<void(std::size_t index, std::string_view value)>& visit) {
  std::vector<std::size_t> order(versions.size());
  std::iota(order.begin(), order.end(), 0);
  std::erase_if(order, [&](std::size_t index) { return versions[index] == nullptr; });
  std::ranges::sort(
      order, {}, [&](std::size_t index) { return std::pair(versions[index]->revision, index); });
  for (std::size_t done = 0; done < order.size(); ++done) {
    archive.report_progress(done, order.size());
    visit(order[done], archive.value(*versions[order[done]]));
  }
}

Digest digest_of_change(std::string_view key, const Version& version, std::string_view value) {
  std::string numbers;
  ByteWriter out(numbers);
  out.varint(version.revision.value);
  kv::write_key_metadata(out, version.metadata);
  return digest_of(value, digest_of(key, digest_of(numbers)));
}

Digest digest_at(Archive& archive, const Moment& moment) {
  const AllKeys all(archive, moment);
  Digest sum;
  for_each_value(archive, all.versions, [&](std::size_t index, std::string_view value) {
    sum.value += digest_of_change(all.keys[index], *all.versions[index], value).value;
  });
  return sum;
}

std::size_t export_snapshot(Archive& archive,
                            const Moment& moment,
                            const std::function<void(std::string_view)>& write) {
  Export snapshot(archive, moment);
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> checksum(EVP_MD_CTX_new(),
                                                                    EVP_MD_CTX_free);
  bool is_ok = checksum && EVP_DigestInit_ex(checksum.get(), EVP_sha256(), nullptr) == 1;
  snapshot.write(snapshot.write({}, [](std::string_view) {}), [&](std::string_view bytes) {
    is_ok = is_ok && EVP_DigestUpdate(checksum.get(), bytes.data(), bytes.size()) == 1;
    write(bytes);
  });
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  ensure(is_ok && EVP_DigestFinal_ex(checksum.get(), hash.data(), nullptr) == 1,
         "OpenSSL computes SHA-256");
  write(std::string(hash.begin(), hash.end()));
  return snapshot.key_count();
}

}  // namespace graftd::store::archive
