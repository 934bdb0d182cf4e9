#include "cmd/archive/base_job.hpp"

#include "net/loop/clock.hpp"
#include "store/archive/follower.hpp"
#include "store/archive/state.hpp"
#include "store/etcd/snapshot_file.hpp"

#include <fmt/core.h>

namespace graftd::archive {

BaseJob::BaseJob(const store::archive::Writer& writer,
                 const etcdclient::Options& source,
                 const HostPort& endpoint,
                 Revision revision)
    : file_(writer.create_base()),
      step_(std::async(std::launch::async, &BaseJob::download, this, source, endpoint, revision)) {}

void BaseJob::throw_if_canceled() const {
  if (is_canceled_) {
    throw std::runtime_error("the base was canceled");
  }
}

void BaseJob::download(const etcdclient::Options& source,
                       const HostPort& endpoint,
                       Revision revision) {
  using Clock = std::chrono::steady_clock;
  // graftd reads its whole store once before it sends the first byte.
  constexpr Duration silence_max = std::chrono::minutes(5);
  etcdclient::Connection connection(source, endpoint);
  const auto stream = connection.start("Maintenance/Snapshot", etcdserverpb::SnapshotRequest());
  try {
    for (auto deadline = Clock::now() + silence_max; Clock::now() < deadline; throw_if_canceled()) {
      const auto message =
          connection.transport().receive(stream, Clock::now() + std::chrono::milliseconds(100));
      if (etcdserverpb::SnapshotResponse response; message && response.ParseFromString(*message)) {
        if (base_.time == WallInstant{}) {
          base_.time = net::wall_now();
        }
        file_->write(response.blob());
        deadline = Clock::now() + silence_max;
      }
    }
    throw std::runtime_error("the snapshot has stalled");
  } catch (const grpc::CallError& error) {
    if (error.code != grpc::StatusCode::ok) {
      throw;
    }
  }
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
void BaseJob::compare(const std::string& directory) {
  using store::archive::Archive;
  const auto check_cancellation = [this](std::size_t, std::size_t) { throw_if_canceled(); };
  Archive archive(directory, check_cancellation);
  const store::archive::Span& span = archive.spans().back();
  if (span.bases.empty()) {
    return;
  }
  Archive snapshot(file_->flush(), check_cancellation);
  const Digest expected = digest_at(snapshot, snapshot.find({}));
  try {
    if (digest_at(archive, moment_in(span, base_.to)) == expected) {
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
      true);
}

bool BaseJob::advance(store::archive::Writer& writer,
                      Revision published,
                      std::uint64_t users_version) {
  if (step_.valid()) {
    if (step_.wait_for(Duration(0)) != std::future_status::ready) {
      return false;
    }
    step_.get();
    if (is_downloaded_) {
      writer.add_base(*file_, base_, users_version);
      return true;
    }
    is_downloaded_ = true;
  }
  if (published >= base_.to) {
    step_ = std::async(std::launch::async, &BaseJob::compare, this, writer.path());
  }
  return false;
}

}  // namespace graftd::archive
