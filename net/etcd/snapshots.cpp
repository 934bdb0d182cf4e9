#include "net/etcd/snapshots.hpp"

#include "net/api/backup.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// Returns the zeros to append to a backup of `bytes` bytes. `etcdctl snapshot save` accepts only a
// size that is a multiple of 512 plus 32 bytes for a checksum.
std::string padding_after(std::size_t bytes) {
  constexpr std::size_t page_bytes = 512;
  constexpr std::size_t checksum_bytes = 32;
  return std::string((page_bytes - bytes % page_bytes) % page_bytes + checksum_bytes, '\0');
}

// Reads the next chunk of the backup only when the client has received the previous one.
class SnapshotHandler final : public StreamHandler<pb::SnapshotRequest, pb::SnapshotResponse> {
  void on_request(const pb::SnapshotRequest& /*request*/) override {
    if (backup_ != nullptr) {
      return;  // The method has one request; any others are ignored.
    }
    // The backup can outlive this handler while a read is pending, so it shares the context.
    const auto submit =
        [shared_context = context().shared_from_this()](
            kv::Request request, Duration timeout, ServiceContext::ResponseCallback done) {
          shared_context->submit(std::move(request), timeout, std::move(done));
        };
    backup_ = std::make_shared<api::BackupStream>(submit, 0);
    backup_->start(if_alive([this](std::variant<std::string, replica::ClientResponse> header) {
      if (const auto* error = std::get_if<replica::ClientResponse>(&header)) {
        return finish(to_grpc_status(error->body));
      }
      has_sent_header_ = true;
      send_blob(std::get<std::string>(std::move(header)));
    }));
  }

  void on_writable() override {
    if (has_sent_header_) {
      backup_->next_chunk(
          if_alive([this](std::optional<http::Chunk> chunk) { on_chunk(std::move(chunk)); }));
    }
  }

  void on_chunk(std::optional<http::Chunk> chunk) {
    if (!chunk) {
      return finish({grpc::StatusCode::unavailable,
                     "graftd: the snapshot could not be read completely; try again"});
    }
    if (chunk->last) {
      chunk->bytes += padding_after(sent_bytes_ + chunk->bytes.size());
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

  std::shared_ptr<api::BackupStream> backup_;
  bool has_sent_header_ = false;
  std::size_t sent_bytes_ = 0;
};

}  // namespace

std::shared_ptr<Handler> make_snapshot_handler() { return std::make_shared<SnapshotHandler>(); }

}  // namespace graftd::etcd
