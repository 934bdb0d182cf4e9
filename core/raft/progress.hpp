#pragma once

#include "core/raft/options.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <vector>

namespace graftd {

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
  Index promised() const { return distrusted_ ? Index{} : match_; }

  std::uint64_t confirmed_round() const { return distrusted_ ? 0 : round; }

  Index next() const { return next_; }

  std::uint64_t inflight() const { return inflight_.size(); }

  // May entries be sent now? A heartbeat always may.
  bool may_send(const RaftOptions& options) const;

  void sent(Index last, std::uint64_t bytes);
  void accepted(Index match, MessageId message = {}, std::uint64_t asked_in = latest_round);
  // The log there does not have `prev`; try again after `agreeing`. False: an old answer, which
  // says nothing any more.
  bool rejected(Index prev, Index agreeing, std::uint64_t asked_in = latest_round);

  // The probe after a refusal is the first message of this round.
  void probe_in(std::uint64_t number) { probed_in_ = number; }

  // What it has acknowledged counts no more, nor what it will.
  void distrust();
  // Whether a refusal of `prev` in a later message than the last acceptance takes that one back.
  bool is_denied_by(Index prev, MessageId message) const;
  // What was under way is lost, or may be.
  void probe_again();
  void await_snapshot();

  // Without an answer to a probe for a whole heartbeat interval: it may be asked again.
  void allow_probe() { probe_sent_ = false; }

  // Returns slowest_write, or 0 if it was reported more than 10 s ago.
  Duration recent_slowest_write(Instant now) const {
    return now - slowest_write_at < std::chrono::seconds(10) ? slowest_write : Duration{};
  }

  std::optional<Instant> heard;  // when the last answer in this term came
  bool link_broken = false;      // since then
  bool silence_told = false;     // to people, since then
  std::uint64_t round = 0;       // the last confirmation round it answered
  Duration slowest_write{};      // the longest wait for its disk that it has reported recently
  Instant slowest_write_at{};

 private:
  struct Sent {
    Index last;
    std::uint64_t bytes = 0;
  };

  State state_ = State::probe;
  Index match_;
  Index next_;
  MessageId accepted_in_;  // the newest message that accepted anything
  std::uint64_t probed_in_ = 0;
  bool distrusted_ = false;
  bool probe_sent_ = false;
  std::deque<Sent> inflight_;
  std::uint64_t inflight_bytes_ = 0;
};

// Majority arithmetic, without any knowledge of Raft.

enum class VoteOutcome { pending, lost, won };

// The smallest number of voters of which any two sets have one in common.
inline std::size_t majority_of(std::size_t voters) { return voters / 2 + 1; }

// The highest index that a majority has reached; one number per voter, 0 for one not heard. With
// no voters at all nothing holds it back: the largest index there is.
Index majority_index(std::vector<Index> reached);

// The same for confirmation rounds.
std::uint64_t majority_round(std::vector<std::uint64_t> reached);

// With no voters, won: nobody can object.
VoteOutcome outcome_of(std::size_t granted, std::size_t refused, std::size_t voters);

}  // namespace graftd
