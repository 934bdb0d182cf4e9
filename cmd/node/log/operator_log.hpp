#pragma once

#include "cmd/node/log/rate_limiter.hpp"
#include "core/event/event.hpp"
#include "core/replica/base/effects.hpp"
#include "net/peers/network.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Reports the state of a running node to its operator, in the log and to systemd.
//
// The event stream (core/event) records every step of a node for programs such as vizor. An
// operator needs far less: who leads and why, which members changed, which peers are unreachable,
// and whether the disk keeps up. This module derives those messages from the events, the peer
// connection states and a status sample taken once a second.
//
//   operator_log.hpp   OperatorLog decides what to log, and when
//   rate_limiter.hpp   RateLimiter bounds the messages per topic, but keeps the latest one
//   messages.hpp       helpers that build messages and format fields
//   sd_notify.hpp      SystemdNotifier sends readiness, status and watchdog messages
//
// Changes of leader, membership and disk space are logged at once. A condition that may be
// transient, such as a lost peer, is logged only after it has lasted for a threshold, so a quick
// restart causes no warning.
//
// The module only observes and never influences the node. OperatorLog and RateLimiter read no clock
// and write through a callback, so tests control both. Formatting and writing lines is left to
// cmd/cli/logging. docs/reference/log-messages.md lists all messages.

namespace graftd::nodelog {

// Turns a node's events, peer connection changes and periodic status into rate-limited log messages
// for the operator: leader changes, membership changes, lost and recovered peers, and disk
// problems. It does not influence the node. Use it only on the event loop's thread.
class OperatorLog {
 public:
  // How long each problem, such as a lost peer or a slow disk write, must last before it is logged.
  struct Thresholds {
    // A peer that was connected is disconnected. A restart is quicker than this.
    Duration peer_lost = std::chrono::seconds(1);
    // A member has not been connected at all since this node started.
    Duration peer_never_connected = std::chrono::seconds(5);
    // A member has not started, or the leader still cannot connect to it.
    Duration member_absent = std::chrono::seconds(10);
    // A connected peer does not respond to the leader.
    Duration peer_silent = std::chrono::seconds(2);
    // The node counts as leaderless once its last contact with a leader is older than this. The
    // reported leader is no guide, because a follower keeps reporting its last one.
    Duration leader_contact = std::chrono::seconds(1);
    // The node is leaderless.
    Duration leaderless = std::chrono::seconds(3);
    // A completed write to the Raft log took this long to become durable.
    Duration slow_write = std::chrono::milliseconds(250);
    // A write to the Raft log is still in progress.
    Duration stalled_write = std::chrono::seconds(1);
    // Events cannot be delivered to their destination.
    Duration stalled_events = std::chrono::seconds(5);
  };

  // An ongoing failure to deliver events to the -events file or to vizor: the error, and how long
  // it has lasted.
  struct EventStall {
    std::string error;
    Duration duration{};
  };

  // The current state of the node, as the input of on_tick().
  struct StatusSample {
    const kv::StatusResponse& status;
    // The status of each member. Empty unless this node is the leader, which alone is in constant
    // contact with all members.
    std::vector<kv::MemberStatus> members;
    std::optional<Instant> writing_since;   // The start of the log write in progress, if any.
    std::optional<EventStall> event_stall;  // nullopt while events are being delivered.
  };

  // `self` is this node's ID. `thresholds` sets how long a problem must last to be logged. `logger`
  // receives the messages that pass the rate limit.
  OperatorLog(NodeId self, Thresholds thresholds, RateLimiter::Logger logger);

  // Sets the members known at startup. Call it before the other methods. `index` is the log index
  // of that configuration, or 0 if a joining node learned it from other nodes. Only later
  // configurations are logged, so replaying the log does not repeat old changes.
  void start(const Configuration& members, Index index, Instant now);

  // Logs the leader changes, committed membership changes and Raft errors among the replica's
  // `events`, and ignores the rest.
  void on_events(const std::vector<event::Event>& events);
  // Records the new state of the connection to peer `id`; `reason` is the error if it is not up.
  // on_tick() logs a disconnection once it has lasted for Thresholds::peer_lost. If it did, this
  // method logs the reconnection.
  void on_link_change(const NodeId& id,
                      peers::LinkState state,
                      const std::string& reason,
                      Instant now);
  // Logs that disk space has become low, is exhausted or has recovered.
  void on_disk_space_change(const replica::DiskSpaceChange& change, Instant now);
  // Records that a write to the Raft log took `elapsed`. on_tick() summarizes the writes that took
  // Thresholds::slow_write or longer, at most once a minute.
  void on_log_written(Duration elapsed);

  // Warns about each problem that has lasted longer than its limit in Thresholds: a disconnected or
  // unresponsive peer, a missing leader, a stalled write to the Raft log, or undeliverable events.
  // Also summarizes slow log writes and logs the deferred messages that the rate limit now allows.
  // Call it about once a second.
  void on_tick(const StatusSample& sample, Instant now);

  // Logs all messages that the rate limit has deferred. Call it before the node exits.
  void flush() { limiter_.flush(); }

 private:
  struct Peer {
    bool up = false;
    bool was_connected = false;  // At any time since this node started.
    bool loss_logged = false;    // The current disconnection has been logged.
    Instant since;               // When the connection went down, or tracking began.
    std::string error;
    std::optional<Instant> silent_since;  // Set while the peer is connected but not responding.
    bool silence_logged = false;
    std::optional<Instant> recovery_logged_at;
    bool is_flapping = false;  // The peer was lost within a minute of a logged recovery.
  };

  void handle(const event::RoleChange& change, const event::Event& event);
  void handle(const event::LeaderSeen& seen, const event::Event& event);
  void handle(const event::LeadershipTransfer& transfer, const event::Event& event);
  void handle(const event::ConfigurationChange& change, const event::Event& event);
  void handle(const event::LogLine& line, const event::Event& event);
  void log_leader(const NodeId& leader, logging::Message message, const event::Event& event);
  void set_members(const Configuration& members, Instant now);
  void log_peer_loss(const NodeId& id, Peer& peer, logging::Message message, Instant now);
  void log_peer_recovery(const NodeId& id, Peer& peer, Duration outage, Instant now);
  void check_peer_links(Instant now);
  void check_silent_peers(const std::vector<kv::MemberStatus>& members, Instant now);
  void check_absent_members(const std::vector<kv::MemberStatus>& members, Instant now);
  void check_leader(const kv::StatusResponse& status, Instant now);
  void check_disk(const StatusSample& sample, Instant now);
  void check_event_delivery(const std::optional<EventStall>& stall, Instant now);
  logging::Message no_leader_message(const kv::StatusResponse& status, Duration duration) const;

  NodeId self_;
  Thresholds thresholds_;
  RateLimiter limiter_;
  Configuration members_;
  std::size_t current_voters_ = 0;  // In the latest configuration, committed or not.
  Index members_index_;             // The log index of members_.
  // True once this node is in a committed configuration. Earlier changes to other members predate
  // it and are not logged.
  bool joined_ = false;
  std::map<NodeId, Peer> peers_;
  std::map<std::string, Instant> absences_;  // When each absent member is logged next.

  std::optional<NodeId> last_leader_;
  bool campaigning_by_transfer_ = false;  // A leadership transfer started this node's campaign.
  std::optional<NodeId> successor_;       // The target of this node's leadership transfer.
  Instant leader_contact_at_;  // When this node last led or heard from a leader, or else started.
  std::optional<Instant> leaderless_since_;  // The first tick that found no leader.
  std::optional<Instant> leaderless_logged_at_;

  std::size_t slow_writes_ = 0;  // Since the last summary.
  Duration slowest_write_{};
  std::optional<Instant> slow_writes_logged_at_;
  std::optional<Instant> stalled_write_logged_at_;
  bool event_stall_logged_ = false;
  // The next completed write includes the wait for free space, so it does not count as slow.
  bool disk_was_full_ = false;
};

}  // namespace graftd::nodelog
