#pragma once

#include "core/base/types.hpp"
#include "core/raft/options.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <vector>

namespace graftd::raft {

// The leader's view of one follower or learner: how much of the log the follower has, and how much
// more may be sent (flow control). Corresponds to Progress in etcd-io/raft.
class Progress {
 public:
  // How the leader currently replicates to the follower.
  //   probe      The point where the logs agree is unknown. The leader sends one request at a
  //              time until one is accepted.
  //   replicate  That point is known. The leader pipelines requests within a window.
  //   snapshot   The follower needs entries that the leader has compacted, and is sent a snapshot.
  enum class State : std::uint8_t { probe, replicate, snapshot };

  // The default `request_round` of on_accepted() and on_rejected(). It is newer than every
  // heartbeat round, so it skips the check for replies from before the current probe.
  static constexpr std::uint64_t latest_round = std::numeric_limits<std::uint64_t>::max();

  // Starts in the probe state with a match index of 0. `next` is the first index to send.
  explicit Progress(Index next) : next_(next) {}

  // Returns how the leader sends to this follower: one request at a time until the logs match
  // (`probe`), pipelined (`replicate`), or no entries until it has a snapshot (`snapshot`).
  State state() const { return state_; }

  // Returns the highest index that the follower is known to store (matchIndex), or 0.
  Index match() const { return match_; }

  // Returns the index of the next entry to send (nextIndex).
  Index next() const { return next_; }

  // Returns the number of pipelined AppendEntries requests that are not acknowledged yet.
  std::uint64_t inflight() const { return inflight_.size(); }

  // Returns true if entries may be sent now: no probe is outstanding, the pipelining window has
  // room, and the follower is not waiting for a snapshot. Heartbeats may always be sent.
  bool can_send(const Options& options) const;

  // Records that an AppendEntries request with `bytes` of entries, ending at index `last`, was
  // sent. A probe blocks further requests; a pipelined request advances next() and takes room in
  // the window. Requires: the state is not `snapshot`.
  void on_sent(Index last, std::uint64_t bytes);
  // Handles a reply that acknowledges the log up to `match`: raises match(), frees room in the
  // pipelining window, and enters the replicate state.
  //
  // `request_round` is the heartbeat round that the reply echoes. A round before the one given to
  // set_probe_round() does not end the probe state; the default always does. `message` is the
  // reply's ID, by which is_ack_retracted() recognizes later replies.
  void on_accepted(Index match, MessageId message = {}, std::uint64_t request_round = latest_round);
  // Handles the rejection of an AppendEntries request whose prev_index was `prev`. Enters the probe
  // state, moves next() back using `hint`, the last index at which the logs may agree, and returns
  // true.
  //
  // Returns false and changes nothing in the snapshot state or for a stale reply. A reply is stale
  // if `prev` is already acknowledged or no longer outstanding. It is also stale if
  // `request_round`, the heartbeat round that it echoes, is before the one given to
  // set_probe_round().
  bool on_rejected(Index prev, Index hint, std::uint64_t request_round = latest_round);

  // Records the heartbeat round in which the probe after a rejection is sent. Replies that echo an
  // earlier round are stale: they neither restart nor end the probing.
  void set_probe_round(std::uint64_t round) { probe_round_ = round; }

  // Resets match(), because the follower's disk was rolled back. Returns to probing, unless a
  // snapshot is being sent.
  void forget_match();
  // Returns true if a rejection shows that the follower has lost acknowledged entries: the rejected
  // index `prev` is at most match(), and the reply, whose ID is `message`, was sent after the last
  // acknowledgment. Always false in the snapshot state.
  bool is_ack_retracted(Index prev, MessageId message) const;
  // Enters the probe state and treats all requests in flight as lost, for example after a
  // connection has broken. Does nothing in the snapshot state.
  void become_probe();
  // Enters the snapshot state, in which no entries are sent until on_accepted() is called.
  void become_snapshot();

  // Allows another probe although the previous one is unanswered, unless that one is large and may
  // still be in transit. The leader calls it with each heartbeat. If a large probe was lost, the
  // heartbeat itself takes its place.
  void allow_probe();

  // Returns true if the follower has replied less than `window` ago.
  bool was_active_within(Instant now, Duration window) const {
    return last_contact && now - *last_contact < window;
  }

  // Returns true if the follower has replied within three heartbeat intervals (at least 500 ms, at
  // most an election timeout), and its connection has not broken since.
  bool is_responsive(Instant now, const Options& options) const;

  // Returns the longest disk wait that the follower has recently reported with WriteInProgress, or
  // 0 if that report is 10 s old or more.
  Duration recent_slowest_write(Instant now) const {
    return now - slowest_write_at < std::chrono::seconds(10) ? slowest_write : Duration{};
  }

  std::optional<Instant> last_contact;  // When the last reply in this term arrived, if any.
  bool link_broken = false;             // The connection broke after last_contact.
  bool silence_logged = false;          // The current silence has been logged as an error.
  std::uint64_t acked_round = 0;        // The highest heartbeat round that a reply has echoed.
  bool confirmed_last_read = false;     // The follower was in the quorum of the last read round.
  Index sent_commit;                    // The commit index in the latest AppendEntries request.
  Duration slowest_write{};             // The longest recent disk wait reported by WriteInProgress.
  Instant slowest_write_at{};           // When slowest_write was reported.
  // The latest AppendReply::write_rate. While it is 0, no entries are pipelined.
  std::uint64_t write_rate = unlimited_rate;
  bool lacks_space = false;  // The latest AppendReply::lacks_space.

 private:
  // An unacknowledged AppendEntries request: the index of its last entry, and its size.
  struct Inflight {
    Index last;
    std::uint64_t bytes = 0;
  };

  void become_replicate();
  bool awaits_large_probe() const;

  State state_ = State::probe;
  Index match_;
  Index next_;
  MessageId last_accept_id_;       // The ID of the newest reply that was an acknowledgment.
  std::uint64_t probe_round_ = 0;  // See set_probe_round().
  bool probe_sent_ = false;
  Inflight probe_;  // The unanswered probe, while `probe_sent_` is true.
  std::deque<Inflight> inflight_;
  std::uint64_t inflight_bytes_ = 0;
};

// The state of an election: undecided, impossible to win, or won by a majority.
enum class VoteOutcome { pending, lost, won };

// Returns the size of a majority of `voters` servers. Any two such majorities overlap.
inline std::size_t quorum_size(std::size_t voters) { return voters / 2 + 1; }

// Returns the highest index that a majority of the voters has reached. `values` holds one match
// index per voter, 0 if unknown. If it is empty, returns the largest possible index.
Index majority_index(std::vector<Index> values);

// Returns the highest heartbeat round that a majority of the voters has acknowledged. `values`
// holds one round per voter. If it is empty, returns the largest possible value.
std::uint64_t majority_round(std::vector<std::uint64_t> values);

// Returns the state of an election among `voters` servers, given the numbers of granted and
// rejected votes: `won` with a majority or if there are no voters, `lost` if a majority has become
// impossible, and otherwise `pending`.
VoteOutcome tally_votes(std::size_t granted, std::size_t rejected, std::size_t voters);

}  // namespace graftd::raft
