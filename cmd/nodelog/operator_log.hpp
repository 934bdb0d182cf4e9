#pragma once

#include "cmd/nodelog/rate_limiter.hpp"
#include "core/event/event.hpp"
#include "core/replica/effects.hpp"
#include "net/peers/network.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::nodelog {

// What happens to a node and concerns people, as log messages: who leads and why, who is a member,
// who was lost and is back, how the disk does. It follows the events, the links and the clock, and
// decides nothing. Lives on the loop.
class OperatorLog {
 public:
  // When a thing lasts long enough to be told.
  struct Thresholds {
    Duration peer_lost = std::chrono::seconds(1);             // a peer; a restart is quicker
    Duration peer_never_connected = std::chrono::seconds(5);  // a peer, since our own start
    Duration peer_silent = std::chrono::seconds(2);           // a peer that is connected
    // A follower goes on to name the last leader that it heard; for so long it counts as heard.
    Duration leader_contact = std::chrono::seconds(1);
    Duration leaderless = std::chrono::seconds(3);
    Duration slow_write = std::chrono::milliseconds(250);  // of the log, from submitted to durable
    Duration stalled_write = std::chrono::seconds(1);
    Duration stalled_events = std::chrono::seconds(5);
  };

  // Events that nobody takes where they are wanted.
  struct EventStall {
    std::string error;
    Duration duration{};
  };

  // How the node does now.
  struct StatusSample {
    const kv::StatusResponse& status;
    std::vector<kv::MemberStatus> members;  // in the leader, which hears each of them all the time
    std::optional<Instant> writing_since;   // the write of the log that is under way
    std::optional<EventStall> event_stall;
  };

  OperatorLog(NodeId self, Thresholds thresholds, RateLimiter::Logger logger);

  // Who are members as far as is known at the start, and the log entry that says so; 0: only what
  // others say. What has changed is told from here on, not what is read again.
  void start(const Configuration& members, Index index, Instant now);

  void on_events(const std::vector<event::Event>& events);
  void on_link_change(const NodeId& id,
                      peers::LinkState state,
                      const std::string& reason,
                      Instant now);
  void on_disk_space_change(const replica::DiskSpaceChange& change, Instant now);
  void on_log_written(Duration elapsed);

  // About once a second: tells what has lasted for long enough.
  void on_tick(const StatusSample& sample, Instant now);

  void flush() { limiter_.flush(); }

 private:
  struct Peer {
    bool up = false;
    bool was_connected = false;  // since our own start
    bool loss_logged = false;    // that it is lost
    Instant since;
    std::string error;
    std::optional<Instant> silent_since;  // though it is connected
    bool silence_logged = false;
    std::optional<Instant> recovery_logged_at;
    bool is_flapping = false;  // it was lost soon after that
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
  void check_leader(const kv::StatusResponse& status, Instant now);
  void check_disk(const StatusSample& sample, Instant now);
  void check_event_delivery(const std::optional<EventStall>& stall, Instant now);
  logging::Message no_leader_message(Duration duration) const;

  NodeId self_;
  Thresholds thresholds_;
  RateLimiter limiter_;
  Configuration members_;
  std::size_t current_voters_ = 0;  // in the newest configuration, which need not be committed
  Index members_index_;             // of the log entry that they came with
  bool joined_ = false;             // before, a log tells who came and went in earlier days
  std::map<NodeId, Peer> peers_;

  std::optional<NodeId> last_leader_;     // the last one
  bool campaigning_by_transfer_ = false;  // our candidacy: the last leader wanted it
  std::optional<NodeId> successor_;       // to whom we hand over
  std::optional<Instant> leaderless_since_;
  std::optional<Instant> leaderless_logged_at_;

  std::size_t slow_writes_ = 0;  // not told yet
  Duration slowest_write_{};
  std::optional<Instant> slow_writes_logged_at_;
  std::optional<Instant> stalled_write_logged_at_;
  bool event_stall_logged_ = false;
  bool disk_was_full_ = false;  // so that the next write took as long as there was no space
};

}  // namespace graftd::nodelog
