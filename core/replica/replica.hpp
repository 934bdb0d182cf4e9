#pragma once

#include "core/replica/effects.hpp"
#include "core/replica/options.hpp"

#include <memory>
#include <vector>

namespace graftd {

// The whole replica without its outside world: Raft, key-value state, waiting requests. It never
// blocks, never fails, never looks at a clock. One owner calls it, from one thread at a time:
// cmd/node/node in the program, cmd/sim in the simulator.
class Replica {
 public:
  Replica(Identity identity, ReplicaOptions options, Recovered recovered, Moment now);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  // One thing happened; what to do about it is added to `out`. Several steps make one batch.
  void step(Moment now, Input&& input, Effects& out);

  // step(Tick{}) no later than this.
  Instant deadline() const;
  // Something waits for a step(BatchEnd{}), which should come soon.
  bool awaits_batch_end() const;

  // The configuration in force.
  const Configuration& configuration() const;
  // Then nothing can take it back, and it names all servers to keep peer links with.
  bool configuration_is_committed() const;
  // The servers to keep peer links with: also who is on the way out.
  Configuration contacts() const;
  // As the answer to a StatusRequest, without a request.
  StatusReport status(Instant now) const;
  LeaderContact leader_contact() const;
  // A key as this server has applied it, until the next step. Null: there is none.
  const Versioned* find(std::string_view key) const;
  // Of the log, as far as it goes back.
  std::optional<Position> entry_at(Index index) const;
  // The same for a MembersRequest; only a leader knows more than the configuration.
  MembersReport members(Instant now) const;
  // The log entry that it came with: of two configurations the one of the later entry is newer.
  Index configuration_index() const;
  // What another server should know of itself (core/raft/incarnations.cpp).
  std::optional<Incarnation> last_start_of(const NodeId& peer, DirectoryId directory) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// The log of a new cluster of one: its first entry, and the term it belongs to.
Recovered bootstrap(const NodeId& node, const Member& member);

}  // namespace graftd
