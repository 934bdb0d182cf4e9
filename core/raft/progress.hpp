#pragma once

#include "core/raft/options.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <vector>

namespace graftd::raft {

// What the leader knows of one other server, and how much it may send it.
//
//   probe      where the logs agree is not known: one message at a time, until one is accepted;
//   replicate  it is known: messages are sent without waiting, within a window;
//   snapshot   the leader has compacted what it lacks: it is sent the state instead.
class Progress {
 public:
  enum class State : std::uint8_t { probe, replicate, snapshot };

  static constexpr std::uint64_t latest_round = std::numeric_limits<std::uint64_t>::max();

  explicit Progress(Index next) : next_(next) {}

  State state() const { return state_; }

  Index match() const { return match_; }

  // What a majority is counted with: 0 for a server that has forgotten what it promised.
  Index quorum_match() const { return fenced_ ? Index{} : match_; }

  std::uint64_t quorum_round() const { return fenced_ ? 0 : acked_round; }

  Index next() const { return next_; }

  std::uint64_t inflight() const { return inflight_.size(); }

  // May entries be sent now? A heartbeat always may.
  bool can_send(const Options& options) const;

  void on_sent(Index last, std::uint64_t bytes);
  void on_accepted(Index match, MessageId message = {}, std::uint64_t request_round = latest_round);
  // The log there does not have `prev`; try again after `agreeing`. False: an old answer, which
  // says nothing any more.
  bool on_rejected(Index prev, Index hint, std::uint64_t request_round = latest_round);

  // The probe after a refusal is the first message of this round.
  void set_probe_round(std::uint64_t round) { probe_round_ = round; }

  // What it has acknowledged counts no more, nor what it will.
  void fence();
  // Whether a refusal of `prev` in a later message than the last acceptance takes that one back.
  bool is_ack_retracted(Index prev, MessageId message) const;
  // What was under way is lost, or may be.
  void become_probe();
  void become_snapshot();

  // Without an answer to a probe for a whole heartbeat interval: it may be asked again.
  void allow_probe() { probe_sent_ = false; }

  // Returns slowest_write, or 0 if it was reported more than 10 s ago.
  Duration recent_slowest_write(Instant now) const {
    return now - slowest_write_at < std::chrono::seconds(10) ? slowest_write : Duration{};
  }

  std::optional<Instant> last_contact;  // when the last answer in this term came
  bool link_broken = false;             // since then
  bool silence_logged = false;          // to people, since then
  std::uint64_t acked_round = 0;        // the last confirmation round it answered
  Duration slowest_write{};  // the longest wait for its disk that it has reported recently
  Instant slowest_write_at{};

 private:
  struct Inflight {
    Index last;
    std::uint64_t bytes = 0;
  };

  State state_ = State::probe;
  Index match_;
  Index next_;
  MessageId last_accept_id_;  // the newest message that accepted anything
  std::uint64_t probe_round_ = 0;
  bool fenced_ = false;
  bool probe_sent_ = false;
  std::deque<Inflight> inflight_;
  std::uint64_t inflight_bytes_ = 0;
};

// Majority arithmetic, without any knowledge of Raft.

enum class VoteOutcome { pending, lost, won };

// The smallest number of voters of which any two sets have one in common.
inline std::size_t quorum_size(std::size_t voters) { return voters / 2 + 1; }

// The highest index that a majority has reached; one number per voter, 0 for one not heard. With
// no voters at all nothing holds it back: the largest index there is.
Index majority_index(std::vector<Index> values);

// The same for confirmation rounds.
std::uint64_t majority_round(std::vector<std::uint64_t> values);

// With no voters, won: nobody can object.
VoteOutcome tally_votes(std::size_t granted, std::size_t rejected, std::size_t voters);

}  // namespace graftd::raft
