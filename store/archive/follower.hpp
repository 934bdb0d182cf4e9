#pragma once

#include "store/archive/archive.hpp"

#include <deque>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::store::archive {

// Thrown when the source does not provably continue the archived history, so that a new generation
// must begin. what() is the reason, as a clause for the operator.
struct HistoryBreak : std::runtime_error {
  explicit HistoryBreak(const std::string& reason, bool refutes = false)
      : std::runtime_error(reason), refutes_previous(refutes) {}

  bool refutes_previous;  // See SegmentHeader.
};

// The end of a generation.
struct Tail {
  Revision revision{};
  WallInstant time{};
  // The sums of digest_of_change() of up to 100 consecutive revisions, which end at `revision`.
  std::map<Revision, Digest> digests{};
};

// Returns the end of the archive's last span. Throws ArchiveError.
Tail read_tail(Archive& archive);

// Turns one connection's watch on all keys into batches of whole revisions. It has no I/O and no
// clock. The methods throw HistoryBreak; take() still returns the earlier revisions afterward.
//
// A restored etcd has the same cluster ID and term as before, and resumes a watch without an error.
// So each watch starts before the end of the archive, and must deliver the same revisions again. A
// compaction can remove part of the revision at which it is made, so the first revision of a watch
// is always ignored. If a quiet source has compacted all others, its keys are compared instead.
//
// Silence proves nothing, because a member without a quorum is silent too. Only a linearizable
// read, or a change that arrives promptly after one, advances the time up to which the archive is
// complete.
class Follower {
 public:
  // A change that may have waited longer than this gets an interval instead of a time.
  static constexpr Duration delay_max = std::chrono::seconds(3);

  // Begins a generation after `revision`, the result of a linearizable read that began at `time`.
  Follower(Revision revision, WallInstant time);
  // Continues a generation. `revision` is the result of a linearizable read.
  Follower(Tail tail, Revision revision);

  // Returns the revision at which the watch must start.
  Revision watch_start() const { return ignored_; }

  // Handles the end of the watch, because the source has compacted its history at `revision`. The
  // caller starts another watch.
  void on_compacted(Revision revision);

  // Returns true if the caller must compare the source's keys at revision() with the archived ones,
  // and call on_comparison() before it starts the watch.
  bool needs_comparison() const { return needs_comparison_; }

  // Handles the result of that comparison.
  void on_comparison(bool is_equal);

  // Handles the next event of the watch. `change.stamp` is the source's, if it has sent one. A
  // stamp's time is used only if it is within clock_tolerance of what the archiver has observed.
  void on_change(Change change, std::string_view value, WallInstant now);

  // Handles the end of a watch response that is not a fragment, and so of its last revision.
  void on_response_end();

  // Handles the result of a linearizable read that began at `time`, after the last call of
  // on_change().
  void on_read(Revision revision, WallInstant time);

  // Returns the last complete revision, and the time up to which no later one is known to exist.
  Revision revision() const { return tail_.revision; }

  WallInstant time() const { return tail_.time; }

  // Returns true once the source has proved that it continues the generation.
  bool is_verified() const { return tail_.digests.empty() && !needs_comparison_; }

  // Returns true if a read has shown a revision that the watch has not delivered.
  bool is_behind() const { return !reads_.empty(); }

  // Returns the approximate memory of what take() would return, in bytes.
  std::size_t batch_bytes() const { return batch_bytes_; }

  // Returns the approximate memory of the unfinished revision, in bytes.
  std::size_t partial_bytes() const { return partial_bytes_; }

  // Returns the approximate memory of one change, in bytes.
  static std::size_t change_bytes(std::string_view key, std::size_t value_bytes);

  // Returns the complete revisions since the previous call.
  Batch take();

 private:
  void end_revision();
  void end_repeated_revision();
  void end_new_revision();
  void settle_reads();

  Tail tail_;         // Its digests are those that the watch has yet to repeat.
  Revision ignored_;  // The first revision of the watch.
  Revision late_;     // The revisions up to this one were made before the connection.
  Revision next_;     // The revision that the watch is delivering, or must deliver next.
  bool needs_comparison_ = false;
  std::optional<Digest> repeated_;  // The sum of the changes of next_, if the archive has it.
  std::deque<std::pair<Change, std::string>> partial_;  // Otherwise its changes and their values.
  std::size_t partial_bytes_ = 0;
  std::deque<std::pair<Revision, WallInstant>> reads_;  // Those that are ahead of the watch.
  WallInstant read_time_;  // The revisions after revision() were made after this time.
  Batch batch_;
  std::size_t batch_bytes_ = 0;
};

}  // namespace graftd::store::archive
