#pragma once

#include "core/kv/backup.hpp"
#include "core/kv/request.hpp"
#include "net/api/answer.hpp"
#include "net/api/ask_replica.hpp"
#include "net/api/asked.hpp"
#include "net/http/server.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace graftd {

Reading read_backup(const Asked& asked);

// A backup while it is made (core/kv/backup.hpp): read from the store's history piece by piece, so
// that nothing is held up and nothing is copied in advance.
class BackupPieces : public std::enable_shared_from_this<BackupPieces> {
 public:
  // Its beginning, or the answer that says why there is none.
  using Begun = std::function<void(std::variant<std::string, Answer>)>;
  // Nothing: it cannot be had, and what there is so far is worth nothing.
  using Take = std::function<void(std::optional<HttpPiece>)>;

  // `time_us`: since 1970, for people.
  BackupPieces(AskReplica ask, std::int64_t time_us);

  void begin(Begun done);
  // After begin(), one at a time.
  void next(Take take);

  Revision revision() const { return head_.revision; }

 private:
  template <class Wanted>
  void ask_for(Request request, void (BackupPieces::*go_on)(const Wanted&));
  void ask_leader(const Watched& now);
  void ask_for_cluster(const Watched& now);
  void ask_for_leases(const StatusReport& status);
  void begin_with(const LeasesReport& report);

  AskReplica ask_;
  Begun done_;
  Revision at_least_;  // that the leader had when it was asked for
  BackupHead head_;
  BackupWriter writer_;
  std::uint64_t piece_keys_ = 16;       // then as many as are large enough
  KeyRange rest_ = beginning_with("");  // that is not there yet
};

// Answers with the whole store as it is now.
void answer_backup(const ApiTopic& topic,
                   const ApiFacts& facts,
                   const AskReplica& ask,
                   const HttpRespond& respond);

}  // namespace graftd
