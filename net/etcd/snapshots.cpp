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

class SavedSnapshot : public EtcdCall, public std::enable_shared_from_this<SavedSnapshot> {
 public:
  explicit SavedSnapshot(std::shared_ptr<EtcdStore> store)
      : pieces_(std::make_shared<BackupPieces>(
            [store = std::move(store)](Request request, Duration patience, EtcdStore::Done done) {
              store->ask(std::move(request), patience, std::move(done));
            },
            0)) {}

  void hear(const ProtoMessage& /*message*/) override {
    pieces_->begin([weak = weak_from_this()](std::variant<std::string, Answer> begun) {
      const auto self = weak.lock();
      if (self == nullptr) {
        return;
      }
      if (const auto* refused = std::get_if<Answer>(&begun)) {
        return self->out_.put(status_of(refused->outcome));
      }
      self->has_begun_ = true;
      self->put(std::get<std::string>(std::move(begun)));
    });
  }

  void next(EtcdTake take) override {
    const auto self = shared_from_this();
    out_.next(std::move(take));
    if (has_begun_ && out_.is_wanted()) {
      pieces_->next([weak = weak_from_this()](std::optional<HttpPiece> piece) {
        if (const auto open = weak.lock()) {
          open->go_on(std::move(piece));
        }
      });
    }
  }

 private:
  void put(std::string bytes) {
    bytes_ += bytes.size();
    auto message = std::make_unique<pb::SnapshotResponse>();
    message->set_blob(std::move(bytes));
    out_.put(std::move(message));
  }

  void go_on(std::optional<HttpPiece> piece) {
    if (!piece) {
      return out_.put(GrpcStatus{GrpcCode::unavailable,
                                 "graftd: the snapshot could not be read completely; try again"});
    }
    if (piece->last) {
      piece->bytes += padding_behind(bytes_ + piece->bytes.size());
    }
    put(std::move(piece->bytes));
    if (piece->last) {
      out_.put(GrpcStatus{});
    }
  }

  std::shared_ptr<BackupPieces> pieces_;
  bool has_begun_ = false;
  std::size_t bytes_ = 0;
  EtcdOutlet out_;
};

}  // namespace

std::shared_ptr<EtcdCall> save_snapshot(std::shared_ptr<EtcdStore> store) {
  return std::make_shared<SavedSnapshot>(std::move(store));
}

}  // namespace graftd
