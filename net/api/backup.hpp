#pragma once

#include "core/kv/backup.hpp"
#include "core/kv/request.hpp"
#include "net/api/responses.hpp"
#include "net/api/route_request.hpp"
#include "net/api/submit.hpp"
#include "net/http/server.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

namespace graftd {

Reading read_backup(const Asked& asked);

// At full speed a backup has the loop to itself, and each write waits behind several of its pieces.
// So it rests after each piece while others write. But it lives on the history from its revision
// on: it hurries before that is forgotten, for its size or its age.
class BackupPace {
 public:
  static constexpr Duration rest = std::chrono::milliseconds(2);
  static constexpr Duration rests_max = std::chrono::seconds(60);

  explicit BackupPace(const StatusReport& at_begin)
      : begin_(at_begin.revisions), history_percent_(at_begin.history_percent) {}

  // Counts the rest. Once it has said no, it does so for good.
  bool allows_rest(const StatusReport& now);

 private:
  Revisions begin_;
  std::uint64_t history_percent_;
  Duration rests_left_ = rests_max;
};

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
  void ask_for_leases(const StatusReport& status);
  void begin_with(const LeasesReport& report);
  void read_piece(Take take);

  AskReplica ask_;
  Begun done_;
  Revision at_least_;  // that the leader had when it was asked for
  BackupHead head_;
  BackupWriter writer_;
  std::optional<BackupPace> pace_;
  Revision seen_;                       // of the store, at the last piece
  bool others_write_ = false;           // since the one before it
  std::uint64_t piece_keys_ = 16;       // then as many as are large enough
  KeyRange rest_ = beginning_with("");  // that is not there yet
};

// Answers with the whole store as it is now.
void answer_backup(const ApiTopic& topic,
                   const ApiFacts& facts,
                   const AskReplica& ask,
                   const HttpRespond& respond);

}  // namespace graftd
