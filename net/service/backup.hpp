#pragma once

#include "core/kv/backup.hpp"
#include "core/kv/request.hpp"
#include "net/http/server.hpp"
#include "net/service/submit.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

// Online backups, streamed by GET /v1/snapshot and by etcd's Snapshot RPC.

namespace graftd::service {

// Decides whether a backup pauses between two chunks to let concurrent writes through.
//
// At full speed a backup monopolizes the replica's event loop, and each write waits behind several
// chunks. However, once the backup's revision is compacted, the member keeps the history for it
// only up to a limit. The throttle therefore stops pausing when compaction approaches that
// revision.
class BackupThrottle {
 public:
  // The length of one pause between two chunks of a backup.
  static constexpr Duration pause_duration = std::chrono::milliseconds(2);
  // The limit on the sum of all pauses of one backup.
  static constexpr Duration total_pause_max = std::chrono::seconds(60);

  // Creates a throttle for one backup. `initial` is the member's status at the start of the backup,
  // from which should_pause() measures the growth and compaction of the MVCC history.
  explicit BackupThrottle(const kv::StatusResponse& initial)
      : initial_revisions_(initial.revisions), initial_quota_(initial.quota) {}

  // Returns true if the backup should pause for `pause_duration` before its next chunk, to let
  // writes through. Pausing ends for good once the pauses add up to `total_pause_max`, or once the
  // member's current `status` shows that compaction is approaching the backup's revision.
  bool should_pause(const kv::StatusResponse& status);

 private:
  Revisions initial_revisions_;
  kv::QuotaStatus initial_quota_;
  Duration pause_budget_ = total_pause_max;
};

// Produces a consistent backup of the store at one revision, in the format of core/kv/backup.hpp.
// It reads the MVCC history chunk by chunk, so it does not block other requests or copy the store
// in advance. It pins its revision (replica::RevisionPins), so compactions do not interrupt it.
//
// Not thread-safe. Must be owned by a shared_ptr.
class BackupStream : public std::enable_shared_from_this<BackupStream> {
 public:
  // Receives the first bytes of the backup (its header), or the error response that explains why
  // the backup could not start.
  using StartCallback = std::function<void(std::variant<std::string, replica::ClientResponse>)>;
  // Receives the next chunk of the backup; the final one has `last` set. Receives nullopt if the
  // read failed, in which case the backup is incomplete and must be discarded.
  using ChunkCallback = std::function<void(std::optional<http::Chunk>)>;

  // Creates a backup that reads from the replica through `submit`. `time_us`, in microseconds since
  // the Unix epoch, is stored in the backup's header for information only.
  BackupStream(SubmitFunction submit, std::int64_t time_us);

  // Chooses the backup's revision and passes the encoded header, or an error response, to `done`.
  // If a leader is reachable, the backup contains all writes committed before this call; otherwise
  // it contains this member's local state, unless the member is recovering. Call it once.
  void start(StartCallback done);
  // Reads the next chunk of keys and passes it to `on_chunk`, after a short pause if clients are
  // writing. Requires: start() has succeeded, and the previous chunk has been delivered and was not
  // the last.
  void next_chunk(ChunkCallback on_chunk);

  // Returns the revision that the backup captures. Valid once start() has succeeded.
  Revision revision() const { return header_.revision; }

 private:
  template <class Expected>
  void submit_step(kv::Request request, void (BackupStream::*on_success)(const Expected&));
  void fetch_leases(const kv::StatusResponse& status);
  void write_header(const kv::LeasesResponse& response);
  void read_chunk(ChunkCallback on_chunk);
  // `current` is the store's latest known revision.
  void read_chunk_after(Duration delay, Revision current, ChunkCallback on_chunk);

  SubmitFunction submit_;
  StartCallback on_started_;
  Revision min_revision_;  // From the linearizable read in start(); 0 if that read failed.
  kv::BackupHeader header_;
  replica::RevisionPin pin_;
  int retries_ = 0;  // How often the current chunk was rejected.
  kv::BackupWriter writer_;
  std::optional<BackupThrottle> throttle_;
  Revision last_seen_revision_;         // The store's revision at the previous chunk.
  bool has_concurrent_writes_ = false;  // The revision changed between the last two reads.
  std::uint64_t keys_per_chunk_ = 16;   // Adapts to the size of the keys and values.
  kv::KeyRange remaining_ = kv::prefix_range("");  // The keys that have not been read yet.
};

}  // namespace graftd::service
