#pragma once

#include "viz/raft/lessons/observers.hpp"
#include "viz/raft/lessons/report.hpp"
#include "viz/raft/scenarios/commands.hpp"

#include <boost/json/object.hpp>

#include <optional>

namespace graftd::lessons {

// What has happened to a cluster. The command `cluster` begins a new history.
struct History final : scenarios::Observer {
  // `observed` must outlive this object.
  explicit History(const scenarios::ScenarioCluster& observed)
      : cluster(&observed), report(observed) {}

  void on_clear() override { *this = History(*cluster); }

  const scenarios::ScenarioCluster* cluster;
  RoundReport report;
  Diagram diagram;
  ClientLog clients;
  Removals removals;
  InvariantChecks checks;
  boost::json::object damage;  // The latest that DamageFinder has found, or empty.
  bool is_goal_met = false;
};

// Divides the shown step into rounds, and keeps the state between them. A round ends before time
// passes, before one of its own messages arrives, between deliveries and other commands, and when
// the goal is reached. An uneventful round, such as one of heartbeats, joins the next. The 100th
// round has all the rest, and so has an earlier one once the states have filled 1 MiB.
//
// It must observe before the observers of the history do. Not thread-safe.
class Rounds final : public scenarios::Observer {
 public:
  // `history` must outlive this object.
  explicit Rounds(History& history) : history_(history) {}

  // Begins the shown step. A step that creates the cluster is a setup, and has no rounds.
  void begin();
  void before_command(scenarios::CommandKind kind);
  // Returns the State after the last round, with the others as "earlier_states". See
  // viz/ui/lessons/types.js.
  boost::json::object finish();

  void on_clear() override;

  void on_send(const scenarios::Packet& packet) override { last_sent_ = packet.number; }

  void before_delivery(const scenarios::Packet& packet) override;

  void before_time_passes() override;

 private:
  // `arriving` has left the network, but belongs to the state as if it had not. It may be null.
  void end_round(const scenarios::Packet* arriving);
  boost::json::object make_state(const scenarios::Packet* arriving) const;
  // Returns false if the state does not fit.
  bool keep_state(const scenarios::Packet* arriving);
  void begin_round();

  History& history_;
  bool is_shown_ = false;
  boost::json::array states_;
  std::size_t bytes_left_ = 0;
  bool was_delivering_ = false;  // The step's latest command has delivered messages.
  // The numbers of the newest message, and of the newest that is older than the present round.
  std::uint64_t last_sent_ = 0;
  std::uint64_t last_sent_before_ = 0;
  bool was_goal_met_ = false;  // When the present round began.
};

}  // namespace graftd::lessons
