#include "net/etcd/snapshots.hpp"

#include "net/api/backup.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace graftd {

namespace pb = etcdserverpb;

namespace {

// Pages, and a checksum behind them: no other size is a snapshot to `etcdctl snapshot save`.
std::string padding_behind(std::size_t bytes) {
  constexpr std::size_t page = 512;
  constexpr std::size_t checksum = 32;
  return std::string((page - bytes % page) % page + checksum, '\0');
}

// Reads the next chunk of the backup only when the client has received the previous one.
class SnapshotHandler final : public StreamHandler<pb::SnapshotRequest, pb::SnapshotResponse> {
  void on_request(const pb::SnapshotRequest& /*request*/) override {
    if (backup_ != nullptr) {
      return;  // The method has one request; any others are ignored.
    }
    // The backup can outlive this handler while a read is pending, so it shares the store.
    const auto submit = [shared = store().shared_from_this()](
                            Request request, Duration timeout, EtcdStore::Done done) {
      shared->ask(std::move(request), timeout, std::move(done));
    };
    backup_ = std::make_shared<BackupPieces>(submit, 0);
    backup_->begin(if_alive([this](std::variant<std::string, Answer> header) {
      if (const auto* error = std::get_if<Answer>(&header)) {
        return finish(status_of(error->outcome));
      }
      has_sent_header_ = true;
      send_blob(std::get<std::string>(std::move(header)));
    }));
  }

  void on_writable() override {
    if (has_sent_header_) {
      backup_->next(
          if_alive([this](std::optional<HttpPiece> chunk) { on_chunk(std::move(chunk)); }));
    }
  }

  void on_chunk(std::optional<HttpPiece> chunk) {
    if (!chunk) {
      return finish(
          {GrpcCode::unavailable, "graftd: the snapshot could not be read completely; try again"});
    }
    if (chunk->last) {
      chunk->bytes += padding_behind(sent_bytes_ + chunk->bytes.size());
    }
    send_blob(std::move(chunk->bytes));
    if (chunk->last) {
      finish({});
    }
  }

  void send_blob(std::string bytes) {
    sent_bytes_ += bytes.size();
    pb::SnapshotResponse response;
    response.set_blob(std::move(bytes));
    send(response);
  }

  std::shared_ptr<BackupPieces> backup_;
  bool has_sent_header_ = false;
  std::size_t sent_bytes_ = 0;
};

}  // namespace

std::shared_ptr<EtcdHandler> make_snapshot_handler() { return std::make_shared<SnapshotHandler>(); }

}  // namespace graftd
