#include "cmd/node/storage/log_disk.hpp"

#include "cmd/cli/logging/log.hpp"

namespace graftd::node {

namespace {

constexpr const char* displaced_file_advice =
    "do not stop this process yet, because it may have the last copy of the data; if the path was "
    "only moved, move it back; if the other members have a quorum, remove this member, move its "
    "data directory aside and add it again; otherwise, save a backup from this member with "
    "`etcdctl snapshot save` or `graftd client snapshot save -local`, and restore that on all "
    "members";

}  // namespace

LogDisk::LogDisk(store::log::LogStore store,
                 const Options& options,
                 SnapshotWriterThread& snapshot_writer,
                 Callbacks callbacks)
    : store_(std::move(store)),
      snapshot_writer_(snapshot_writer),
      callbacks_(std::move(callbacks)),
      space_(options.member_directory(), options.replica.disk_reserve),
      random_(options.replica.seed),
      writer_(writer_callbacks()) {}

void LogDisk::scrub(std::uint64_t bytes,
                    std::function<void(const store::log::LogStore::ScrubResult&)> done) {
  writer_.post([this, bytes, done = std::move(done)] { done(store_.scrub(bytes)); });
}

LogWriterThread::Callbacks LogDisk::writer_callbacks() {
  return {.try_write =
              [this](const raft::LogWrite& write) {
                return !snapshot_writer_.displaced_file() && store_.try_write(write);
              },
          .check_space = [this](bool out_of_space) { check_space(out_of_space); },
          .run_maintenance = [this] { run_maintenance(); },
          .record_synced = [this] { store_.record_synced(); },
          .on_damage = callbacks_.on_damage};
}

// A write waits for a majority of the disks, so the members must not pause their logs together. A
// nearly full disk cannot afford the longer WAL.
void LogDisk::run_maintenance() {
  constexpr int pages = store::log::LogStore::maintenance_pages;
  const int delay_pages = is_short_ ? 0 : 1 + static_cast<int>(random_.below(pages));
  store_.run_maintenance(pages, delay_pages);
}

// Returns false while the next start would not find a file that the member has open. The member
// does not write that file again, because the operator may have meant to wipe it.
bool LogDisk::check_files() {
  std::optional<std::string> path = store_.find_displaced_file();
  if (!path) {
    path = snapshot_writer_.displaced_file();
  }
  if (path) {
    logging::log_persistent_warning(
        "data was deleted or moved; not voting or acknowledging entries",
        {{"path", *path}, {"hint", displaced_file_advice}});
  }
  return !path;
}

void LogDisk::check_space(bool out_of_space) {
  const bool is_displaced = !check_files();
  if (const auto change =
          space_.check(out_of_space || is_displaced, snapshot_writer_.is_blocked())) {
    is_short_ = change->space != DiskSpace::enough;
    snapshot_writer_.set_disk_short(is_short_);
    callbacks_.on_space_change(*change, is_displaced);
  }
  if (is_short_ && !is_displaced) {
    store_.release_space(snapshot_writer_.saved_index());
  }
}

}  // namespace graftd::node
