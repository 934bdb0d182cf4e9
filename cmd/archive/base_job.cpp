#include "cmd/archive/base_job.hpp"

#include "net/loop/clock.hpp"
#include "store/archive/follower.hpp"
#include "store/archive/state.hpp"
#include "store/archive/verify.hpp"
#include "store/etcd/snapshot_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::archive {

BaseJob::BaseJob(const store::archive::Writer& writer,
                 std::unique_ptr<store::PrivateFileWriter> file,
                 const etcdclient::Options& source,
                 const HostPort& endpoint,
                 Revision revision)
    : directory_(writer.path()),
      reserve_bytes_(writer.reserve_bytes()),
      file_(std::move(file)),
      step_(std::async(std::launch::async, &BaseJob::download, this, source, endpoint, revision)) {}

void BaseJob::throw_if_canceled() const {
  if (is_canceled_) {
    throw std::runtime_error("the base was canceled");
  }
}

// The snapshot can be larger than expected, and other programs can take the room meanwhile.
void BaseJob::write(const std::string& bytes, std::uint64_t remaining_bytes) {
  const std::uint64_t needed_bytes = reserve_bytes_ + bytes.size() + remaining_bytes;
  if (store::archive::measure_disk(directory_).available_bytes < needed_bytes) {
    throw std::runtime_error("the snapshot would not leave the disk's reserve free");
  }
  file_->write(bytes);
}

// While etcd sends a snapshot, a defragmentation waits for it and blocks all writes. So another
// thread writes the file, and this one can close the connection if the disk hangs.
void BaseJob::receive(const etcdclient::Options& source, const HostPort& endpoint) {
  using Clock = std::chrono::steady_clock;
  // graftd reads its whole store once before it sends the first byte.
  constexpr Duration silence_max = std::chrono::minutes(5);
  constexpr std::size_t write_bytes = 1 << 20;
  std::string unwritten;
  std::future<void> writing;  // Its destructor waits, and so must run after the connection's.
  try {
    etcdclient::Connection connection(source, endpoint);
    const auto stream = connection.start("Maintenance/Snapshot", etcdserverpb::SnapshotRequest());
    for (auto deadline = Clock::now() + silence_max; Clock::now() < deadline; throw_if_canceled()) {
      const auto message =
          connection.transport().receive(stream, Clock::now() + std::chrono::milliseconds(100));
      etcdserverpb::SnapshotResponse response;
      if (!message || !response.ParseFromString(*message)) {
        continue;
      }
      const std::uint64_t remaining_bytes = std::min(response.remaining_bytes(), json_safe_limit);
      if (base_.time == WallInstant{}) {
        base_.time = net::wall_now();
        snapshot_bytes_ = response.blob().size() + remaining_bytes;
      }
      unwritten += response.blob();
      if (unwritten.size() >= write_bytes) {
        writing = std::async(std::launch::async,
                             &BaseJob::write,
                             this,
                             std::exchange(unwritten, {}),
                             remaining_bytes);
        if (writing.wait_for(2 * source.timeout) != std::future_status::ready) {
          throw std::runtime_error(
              "the archive's disk has stalled; check it, or raise -command-timeout");
        }
        writing.get();
      }
      deadline = Clock::now() + silence_max;
    }
    throw std::runtime_error("the snapshot has stalled");
  } catch (const grpc::CallError& error) {
    if (error.code != grpc::StatusCode::ok) {
      throw;
    }
  }
  write(unwritten, 0);
}

void BaseJob::download(const etcdclient::Options& source,
                       const HostPort& endpoint,
                       Revision revision) {
  receive(source, endpoint);
  file_->sync();
  store::archive::reread_from_disk(file_->flush());
  const store::InputFile input(file_->flush());
  const store::etcd::SnapshotFile snapshot(input.bytes(),
                                           store::etcd::SnapshotFile::Checksum::require);
  base_.from = std::max(snapshot.summary().revisions.compacted, Revision{1});
  base_.to = snapshot.summary().revisions.current;
  if (base_.to < revision) {
    throw std::runtime_error(
        fmt::format("the snapshot has only revision {}, although the watch has {}",
                    base_.to.value,
                    revision.value));
  }
}

// This also exercises, once per base, the code that a restore depends on.
void BaseJob::compare() {
  using store::archive::Archive;
  const auto check_cancellation = [this](std::size_t, std::size_t) { throw_if_canceled(); };
  Archive archive(directory_, check_cancellation);
  const store::archive::Span& span = archive.spans().back();
  if (span.bases.empty()) {
    return;
  }
  const store::archive::Moment moment = moment_in(span, base_.to);
  damage_ = find_damage(archive, moment, store::archive::Check::contents);
  if (damage_) {
    return;
  }
  Archive snapshot(file_->flush(), check_cancellation);
  const Digest expected = digest_at(snapshot, snapshot.find({}));
  try {
    if (digest_at(archive, moment) == expected) {
      return;
    }
  } catch (const store::archive::ArchiveError& error) {
    throw store::archive::HistoryBreak(error.what());
  }
  throw store::archive::HistoryBreak(
      fmt::format("the source's keys at revision {} differed from the archived ones, so it was "
                  "replaced or a member is damaged; the changes after revision {} may mix two "
                  "histories, and can be read only by giving the directory {} itself",
                  base_.to.value,
                  span.bases.back()->to.value,
                  span.back().generation),
      /*refutes=*/true);
}

bool BaseJob::advance(Revision published) {
  if (step_.valid()) {
    if (step_.wait_for(Duration(0)) != std::future_status::ready) {
      return false;
    }
    step_.get();
    if (is_downloaded_) {
      return true;
    }
    is_downloaded_ = true;
  }
  if (published >= base_.to) {
    step_ = std::async(std::launch::async, &BaseJob::compare, this);
  }
  return false;
}

}  // namespace graftd::archive
