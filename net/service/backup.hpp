#pragma once

#include "core/kv/request.hpp"
#include "net/http/server.hpp"
#include "net/service/submit.hpp"
#include "store/etcd/snapshot_writer.hpp"

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

// Online backups, streamed by GET /v1/snapshot and by etcd's Snapshot RPC.

namespace graftd::service {

// Produces a consistent backup of the store at one revision, as an etcd snapshot (store/etcd). It
// reads the keys and their history piece by piece, once to measure the file and once to write it,
// so it neither blocks other requests nor copies the values. It pins the history
// (replica::RevisionPins), so compactions do not interrupt it. It does copy the keys, so only two
// backups of a process run at once, and further ones wait.
//
// Not thread-safe. Must be owned by a shared_ptr.
class BackupStream : public std::enable_shared_from_this<BackupStream> {
 public:
  // The error is the response that explains why the backup could not start or continue.
  using Result = std::expected<void, replica::ClientResponse>;
  using ResultCallback = std::function<void(const Result&)>;
  // Receives the next chunk of the backup; the final one has `last` set. If a read failed, it
  // receives the reason instead, and the incomplete backup must be discarded.
  using ChunkCallback = std::function<void(std::expected<http::Chunk, std::string>)>;

  // Creates a backup that reads from the replica through `submit`. `time_us` is the Unix time in
  // microseconds.
  BackupStream(SubmitFunction submit, std::int64_t time_us);

  ~BackupStream() { end_turn(); }

  BackupStream(const BackupStream&) = delete;
  BackupStream& operator=(const BackupStream&) = delete;

  // Chooses the backup's revision and measures the file. If a leader is reachable, the backup
  // contains all writes committed before this call; otherwise it contains this member's local
  // state, unless the member is recovering. Call it once.
  void start(ResultCallback done);
  // Passes the next chunk to `on_chunk`, after a short pause if clients are writing. Requires:
  // start() has succeeded, and the previous chunk has been delivered and was not the last.
  void next_chunk(ChunkCallback on_chunk);

  // Return the revision that the backup captures, and the number of bytes that next_chunk() has yet
  // to deliver. Valid once start() has succeeded.
  Revision revision() const { return writer_->manifest().revisions.current; }

  std::uint64_t remaining_bytes() const { return writer_->file_bytes() - delivered_bytes_; }

 private:
  using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

  template <class Expected>
  void submit_step(kv::Request request,
                   void (BackupStream::*on_success)(const Expected&,
                                                    const replica::ClientResponse&));
  void on_status(const kv::StatusResponse& status, const replica::ClientResponse& result);
  void on_members(const kv::MembersResponse& response, const replica::ClientResponse& result);
  void on_leases(const kv::LeasesResponse& response, const replica::ClientResponse& result);
  void end_turn();
  void watch_for_release();
  void measure();
  void begin_pass();
  // Passes the next piece of the store to the writer, and then calls `done`.
  void read(ResultCallback done);
  void after(Duration delay, std::function<void()> action);
  kv::Request next_request() const;
  void add_keys(const kv::RangeResult& result);
  bool add_changes(const kv::WatchBatch& batch);

  bool is_writing_changes() const { return resume_at_ == 0 && !unwritten_.empty(); }

  void deliver(const ChunkCallback& on_chunk);

  SubmitFunction submit_;
  ResultCallback on_started_;
  Revision min_revision_;           // From the linearizable read in start(); 0 if that read failed.
  store::etcd::Manifest manifest_;  // Moved into the writer.
  kv::AuthRecord auth_;
  kv::Alarms alarms_;
  std::optional<store::etcd::SnapshotWriter> writer_;
  replica::RevisionPin pin_;
  bool has_turn_ = false;
  int retries_ = 0;  // How often the current piece was rejected.

  // The position within a pass.
  std::optional<kv::KeyRange> unread_keys_;
  Revision next_revision_;
  std::uint64_t resume_at_ = 0;
  std::deque<kv::WatchEvent> unwritten_;  // Complete revisions, unless resume_at_ is set.

  std::string output_;
  std::size_t output_offset_ = 0;  // The size of the part of output_ that has been delivered.
  std::uint64_t delivered_bytes_ = 0;
  Revisions last_seen_;                 // The store's revisions at the previous read.
  bool has_concurrent_writes_ = false;  // The revision changed between the last two reads.
  Duration pause_budget_;
  std::string failure_ =
      "the history of the backup was compacted, or this member is overloaded; try again";
};

}  // namespace graftd::service
