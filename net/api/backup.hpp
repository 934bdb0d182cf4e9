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

namespace graftd::api {

ParseResult parse_backup(const RouteRequest& input);

// At full speed a backup has the loop to itself, and each write waits behind several of its pieces.
// So it rests after each piece while others write. But it lives on the history from its revision
// on: it hurries before that is forgotten, for its size or its age.
class BackupThrottle {
 public:
  static constexpr Duration pause_duration = std::chrono::milliseconds(2);
  static constexpr Duration total_pause_max = std::chrono::seconds(60);

  explicit BackupThrottle(const kv::StatusResponse& initial)
      : initial_revisions_(initial.revisions), initial_history_percent_(initial.history_percent) {}

  // Counts the rest. Once it has said no, it does so for good.
  bool should_pause(const kv::StatusResponse& status);

 private:
  Revisions initial_revisions_;
  std::uint64_t initial_history_percent_;
  Duration pause_budget_ = total_pause_max;
};

// A backup while it is made (core/kv/backup.hpp): read from the store's history piece by piece, so
// that nothing is held up and nothing is copied in advance.
class BackupStream : public std::enable_shared_from_this<BackupStream> {
 public:
  // Its beginning, or the answer that says why there is none.
  using StartCallback = std::function<void(std::variant<std::string, replica::ClientResponse>)>;
  // Nothing: it cannot be had, and what there is so far is worth nothing.
  using ChunkCallback = std::function<void(std::optional<http::Chunk>)>;

  // `time_us`: since 1970, for people.
  BackupStream(SubmitFunction submit, std::int64_t time_us);

  void start(StartCallback done);
  // After begin(), one at a time.
  void next_chunk(ChunkCallback on_chunk);

  Revision revision() const { return header_.revision; }

 private:
  template <class Expected>
  void submit_step(kv::Request request, void (BackupStream::*on_success)(const Expected&));
  void fetch_leases(const kv::StatusResponse& status);
  void write_header(const kv::LeasesResponse& response);
  void read_chunk(ChunkCallback on_chunk);

  SubmitFunction submit_;
  StartCallback on_started_;
  Revision min_revision_;  // that the leader had when it was asked for
  kv::BackupHeader header_;
  kv::BackupWriter writer_;
  std::optional<BackupThrottle> throttle_;
  Revision last_seen_revision_;                    // of the store, at the last piece
  bool has_concurrent_writes_ = false;             // since the one before it
  std::uint64_t keys_per_chunk_ = 16;              // then as many as are large enough
  kv::KeyRange remaining_ = kv::prefix_range("");  // that is not there yet
};

// Answers with the whole store as it is now.
void handle_backup(const RouteContext& route,
                   const NodeInfo& node,
                   const SubmitFunction& submit,
                   const http::Responder& respond);

}  // namespace graftd::api
