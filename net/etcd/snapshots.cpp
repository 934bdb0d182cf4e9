#include "net/etcd/snapshots.hpp"

#include "core/ensure.hpp"
#include "core/kv/backup.hpp"
#include "net/etcd_version.hpp"
#include "net/service/backup.hpp"

#include <openssl/evp.h>

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace graftd::etcd {

namespace pb = etcdserverpb;

namespace {

// Computes the SHA-256 with which etcd ends a snapshot.
class SnapshotChecksum {
 public:
  SnapshotChecksum() {
    check(context_ != nullptr ? EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) : 0);
  }

  void add(std::string_view bytes) {
    check(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()));
  }

  std::string finish() {
    std::array<unsigned char, kv::etcd_checksum_bytes> hash{};
    check(EVP_DigestFinal_ex(context_.get(), hash.data(), nullptr));
    return {hash.begin(), hash.end()};
  }

 private:
  static void check(int status) { ensure(status == 1, "OpenSSL computes SHA-256"); }

  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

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
          shared_context->submit(std::move(request), std::move(done), timeout);
        };
    const WallInstant now = context().auth_context()->authorizer().wall_now();
    backup_ = std::make_shared<service::BackupStream>(submit, now.time_since_epoch().count());
    backup_->start(if_alive([this](std::variant<std::string, replica::ClientResponse> header) {
      if (const auto* error = std::get_if<replica::ClientResponse>(&header)) {
        return finish(to_grpc_status(error->body));
      }
      has_sent_header_ = true;
      send_blob(std::get<std::string>(std::move(header)), false);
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
    send_blob(std::move(chunk->bytes), chunk->last);
    if (chunk->last) {
      finish({});
    }
  }

  void send_blob(std::string bytes, bool is_last) {
    sent_bytes_ += bytes.size();
    bytes.append(is_last ? kv::etcd_padding_bytes(sent_bytes_) : 0, '\0');
    checksum_.add(bytes);
    if (is_last) {
      bytes += checksum_.finish();
    }
    pb::SnapshotResponse response;
    response.set_blob(std::move(bytes));
    response.set_version(std::string(net::etcd_cluster_version));
    send(response);
  }

  SnapshotChecksum checksum_;
  std::shared_ptr<service::BackupStream> backup_;
  bool has_sent_header_ = false;
  std::size_t sent_bytes_ = 0;
};

}  // namespace

std::shared_ptr<Handler> make_snapshot_handler() { return std::make_shared<SnapshotHandler>(); }

}  // namespace graftd::etcd
