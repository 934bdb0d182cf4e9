#include "net/etcd/snapshots.hpp"

#include "net/service/backup.hpp"
#include "net/service/etcd_version.hpp"

#include <expected>
#include <memory>
#include <string>
#include <utility>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// Reads the next chunk of the backup only when the client has received the previous one.
class SnapshotHandler final : public StreamHandler<pb::SnapshotRequest, pb::SnapshotResponse> {
  void on_request(const pb::SnapshotRequest& /*request*/) override {
    if (backup_ != nullptr) {
      return;  // The method has one request; any others are ignored.
    }
    // Only its pending request keeps the backup alive after this handler, so it ends with the call.
    const auto submit = if_alive(
        [this](kv::Request request, Duration timeout, ServiceContext::ResponseCallback done) {
          context().submit(std::move(request), std::move(done), timeout);
        });
    const WallInstant now = context().auth_context()->authorizer().wall_now();
    backup_ = std::make_shared<service::BackupStream>(submit, now.time_since_epoch().count());
    backup_->start(if_alive([this](const service::BackupStream::Result& started) {
      if (!started) {
        return finish(to_grpc_status(started.error().body));
      }
      needs_chunk_ = true;
      on_writable();
    }));
  }

  void on_writable() override {
    if (is_writable() && needs_chunk_) {
      needs_chunk_ = false;
      backup_->next_chunk(if_alive(
          [this](std::expected<http::Chunk, std::string> chunk) { on_chunk(std::move(chunk)); }));
    }
  }

  void on_chunk(std::expected<http::Chunk, std::string> chunk) {
    if (!chunk) {
      // etcdctl would retry `unavailable` without end, and never show the cause.
      return finish({grpc::StatusCode::internal,
                     "graftd: the snapshot could not be read completely: " + chunk.error()});
    }
    pb::SnapshotResponse response;
    response.set_remaining_bytes(backup_->remaining_bytes());
    response.set_blob(std::move(chunk->bytes));
    response.set_version(std::string(net::etcd_cluster_version));
    needs_chunk_ = !chunk->last;  // The transport may pull again from within send().
    send(response);
    if (chunk->last) {
      finish({});
    }
  }

  std::shared_ptr<service::BackupStream> backup_;
  bool needs_chunk_ = false;  // The backup has another chunk, which has not been requested yet.
};

}  // namespace

std::shared_ptr<Handler> make_snapshot_handler() { return std::make_shared<SnapshotHandler>(); }

}  // namespace graftd::etcd
