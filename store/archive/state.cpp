#include "store/archive/state.hpp"

#include "core/kv/quota/quota.hpp"
#include "core/text/json_writer.hpp"
#include "store/etcd/snapshot_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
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

// Returns the leases of the base and those of `all`. A key whose lease has no record would never
// expire.
std::vector<std::pair<LeaseId, Duration>> collect_leases(const etcd::SnapshotFile& base,
                                                         const AllKeys& all) {
  constexpr std::int64_t unknown_ttl_s = 60;
  constexpr std::int64_t ttl_s_max = 9'000'000'000;  // etcd's limit, which fits a Duration.
  std::map<std::uint64_t, std::int64_t> ttls;
  base.bolt().for_each("lease", [&](auto /*id*/, std::string_view bytes) {
    etcd_records::Lease record;
    if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      throw etcd::CorruptFileError("a lease cannot be decoded");
    }
    ttls[record.id()] = record.ttl();
  });
  for (const Version* version : all.versions) {
    const std::uint64_t id = version->metadata.lease.value;
    if (version->lease_ttl_s != 0) {
      ttls[id] = static_cast<std::int64_t>(version->lease_ttl_s);
    } else if (id != 0) {
      ttls.try_emplace(id, unknown_ttl_s);
    }
  }
  std::vector<std::pair<LeaseId, Duration>> leases;
  leases.reserve(ttls.size());
  for (const auto& [id, ttl_s] : ttls) {
    leases.emplace_back(LeaseId{id},
                        std::chrono::seconds(std::clamp<std::int64_t>(ttl_s, 0, ttl_s_max)));
  }
  return leases;
}

}  // namespace

State read_state(Archive& archive,
                 const Moment& moment,
                 const std::function<bool(std::string_view key)>& selects,
                 bool with_deleted) {
  const std::vector<const ArchiveFile*> files = files_of(moment);
  State state;
  std::string previous_hash;
  for (const ArchiveFile* const& file : files) {
    archive.report_progress(static_cast<std::size_t>(&file - files.data()), files.size());
    if (!file->is_base) {
      const Segment& segment = archive.segment(*file, /*with_values=*/true);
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
  const AllKeys all(archive, moment);
  const etcd::SnapshotFile& base = archive.base(*moment.base);
  etcd::SnapshotWriter writer(
      {.cluster = base.summary().cluster,
       .time_us = moment.time.time_since_epoch().count(),
       .revisions = {.current = moment.revision, .compacted = moment.revision},
       .leases = collect_leases(base, all),
       .buckets = etcd::copy_buckets(base.bolt())});
  while (!writer.is_finished()) {
    for_each_value(archive, all.versions, [&](std::size_t index, std::string_view value) {
      const Version& version = *all.versions[index];
      writer.write_key(all.keys[index], {kv::Value(value), version.revision, version.metadata});
      write(writer.take_output());
    });
    if (!writer.end_pass()) {
      throw ArchiveError("the archive changed during the export; try again");
    }
  }
  write(writer.take_output());
  return all.keys.size();
}

}  // namespace graftd::store::archive
