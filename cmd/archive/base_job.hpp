#pragma once

#include "net/etcdclient/client.hpp"
#include "store/archive/writer.hpp"

#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <string>

namespace graftd::archive {

// Adds a base, a full snapshot of the source, to the archive. The work runs on a thread and a
// connection of its own, so that the archiver can go on saving changes in segments. The job
// downloads the snapshot, waits for the segments to reach its revision, and compares it with the
// previous base plus those segments.
//
// The job must not outlive the watch that was open when it began, because only that watch shows
// that the source was not restored in between.
class BaseJob {
 public:
  // Starts the download into `file`. `revision` is the latest one that the watch has delivered.
  BaseJob(const store::archive::Writer& writer,
          std::unique_ptr<store::PrivateFileWriter> file,
          const etcdclient::Options& source,
          const HostPort& endpoint,
          Revision revision);

  // Cancels the job and waits for its thread, which stops within a few seconds.
  ~BaseJob() {
    is_canceled_ = true;
    if (step_.valid()) {
      step_.wait();
    }
  }

  BaseJob(const BaseJob&) = delete;
  BaseJob& operator=(const BaseJob&) = delete;

  // Returns the revision that must be published before the job can continue, if it waits for one.
  std::optional<Revision> awaited_revision() const {
    return step_.valid() ? std::nullopt : std::optional(base_.to);
  }

  // Continues the job without waiting, and returns true once the base is ready. Throws
  // store::archive::HistoryBreak if the comparison fails, and otherwise std::runtime_error.
  bool advance(Revision published);

  // Returns the size that the source has announced, or 0 before that.
  std::uint64_t snapshot_bytes() const { return snapshot_bytes_; }

  // Returns the damage in the archive that has prevented the comparison, if any. Requires, like
  // publish(): the base is ready.
  const std::optional<std::string>& damage() const { return damage_; }

  void publish(store::archive::Writer& writer, std::uint64_t users_version) {
    writer.add_base(*file_, base_, users_version);
  }

 private:
  void download(const etcdclient::Options& source, const HostPort& endpoint, Revision revision);
  void receive(const etcdclient::Options& source, const HostPort& endpoint);
  void write(const std::string& bytes, std::uint64_t remaining_bytes);
  void compare();
  void throw_if_canceled() const;

  const std::string directory_;
  const std::uint64_t reserve_bytes_;
  std::unique_ptr<store::PrivateFileWriter> file_;
  std::atomic<std::uint64_t> snapshot_bytes_ = 0;
  std::optional<std::string> damage_;
  store::archive::ArchiveFile base_{.is_base = true};
  bool is_downloaded_ = false;
  std::atomic<bool> is_canceled_ = false;
  std::future<void> step_;  // Its thread uses the other members until it is ready.
};

}  // namespace graftd::archive
