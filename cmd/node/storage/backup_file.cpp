#include "cmd/node/storage/backup_file.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "store/etcd/snapshot_writer.hpp"
#include "store/files/private_file.hpp"
#include "store/values/file_cell.hpp"

#include <filesystem>
#include <thread>

namespace graftd::node {
namespace {

// A read error may pass, and the state that a backup keeps may be about to be replaced.
void load_patiently(std::span<kv::Value> values) {
  constexpr int retries = 10;
  for (int retry = 0; retry < retries; ++retry) {
    try {
      return store::values::load_all(values);
    } catch (const store::values::DamagedValueError&) {
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }
  store::values::load_all(values);
}

}  // namespace

void write_backup(const kv::StateMachine& data,
                  const ClusterId& cluster,
                  const Configuration& configuration,
                  const std::function<void(std::string_view)>& write) {
  store::etcd::Manifest manifest{.cluster = cluster,
                                 .time_us = make_revision_bump(0).wall_us,
                                 .revisions = data.revisions(),
                                 .buckets = store::etcd::encode_buckets(
                                     data.auth(), data.quota().status().alarms, configuration)};
  for (const auto& [id, lease] : data.leases().all()) {
    manifest.leases.emplace_back(id, lease.ttl);
  }
  store::etcd::SnapshotWriter writer(std::move(manifest));
  const auto flush = [&] {
    for (auto values = writer.missing_values(); !values.empty(); values = writer.missing_values()) {
      load_patiently(values);
      writer.add_values(values);
      write(writer.take_output());
    }
    write(writer.take_output());
  };
  const auto add = [&](const auto& items) {
    for (const auto& item : items) {
      writer.add(item);
    }
    flush();
  };
  while (!writer.is_finished()) {
    kv::RangeOp keys{.range = kv::prefix_range(""), .revision = writer.first_revision()};
    for (bool has_more = writer.base_revision().has_value(); has_more;) {
      const kv::RangeResult page = data.range(keys);
      add(page.kvs);
      has_more = page.more;
      if (has_more) {
        keys.range.from = *kv::single_key_range(page.kvs.back().key).to;
      }
    }
    while (writer.write_keys()) {
      flush();
    }
    flush();
    for (Revision next = writer.first_revision(); next <= data.revisions().current;) {
      const kv::WatchBatch batch = data.watch_events(kv::prefix_range(""), next, /*prev_kv=*/false);
      add(batch.events);
      next = batch.next_revision;
    }
    writer.end_pass();
  }
  write(writer.take_output());
  if (!data.memory_damage().empty()) {
    throw std::runtime_error(data.memory_damage() + " was damaged in memory");
  }
}

void keep_outvoted_state(const Options& options,
                         const ClusterId& cluster,
                         const kv::Snapshot& outvoted) {
  const std::string directory = options.member_directory();
  const std::string path = directory + "/outvoted.backup";
  const std::uint64_t bytes = outvoted.state_machine.quota().status().used_bytes();
  try {
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
      if (entry.path().string().starts_with(path) &&
          entry.path().extension() == store::PrivateFileWriter::temporary_suffix) {
        std::filesystem::remove(entry);  // A crash has left it.
      }
    }
    store::PrivateFileWriter file(path);
    write_backup(outvoted.state_machine,
                 cluster,
                 outvoted.metadata.configuration,
                 [&](std::string_view part) {
                   if (std::filesystem::space(directory).available <
                       part.size() + bytes + options.replica.disk_reserve) {
                     throw std::runtime_error("the disk has no room for it beside the repair");
                   }
                   file.write(part);
                 });
    file.commit();
    logging::log_warning("kept the outvoted state as a backup", {{"file", path}});
  } catch (const std::runtime_error& error) {
    logging::log_warning("cannot keep the outvoted state", {{"error", error.what()}});
  }
}

}  // namespace graftd::node
