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

namespace graftd {

// What happens to a node and concerns people, as log messages: who leads and why, who is a member,
// who was lost and is back, how the disk does. It follows the events, the links and the clock, and
// decides nothing. Lives on the loop.
class News {
 public:
  // When a thing lasts long enough to be told.
  struct Patience {
    Duration lost = std::chrono::seconds(1);       // a peer; a restart is quicker
    Duration unreached = std::chrono::seconds(5);  // a peer, since our own start
    Duration silent = std::chrono::seconds(2);     // a peer that is connected
    // A follower goes on to name the last leader that it heard; for so long it counts as heard.
    Duration leader_contact = std::chrono::seconds(1);
    Duration leaderless = std::chrono::seconds(3);
    Duration write = std::chrono::milliseconds(250);  // of the log, from submitted to durable
    Duration hanging_write = std::chrono::seconds(1);
    Duration held_events = std::chrono::seconds(5);
  };

  // Events that nobody takes where they are wanted.
  struct HeldBack {
    std::string why;
    Duration lasts{};
  };

  // How the node does now.
  struct Look {
    const StatusReport& status;
    std::vector<MemberReport> members;     // in the leader, which hears each of them all the time
    std::optional<Instant> writing_since;  // the write of the log that is under way
    std::optional<HeldBack> events;
  };

  News(NodeId self, Patience patience, Pace::Say say);

  // Who are members as far as is known at the start, and the log entry that says so; 0: only what
  // others say. What has changed is told from here on, not what is read again.
  void begin(const Configuration& members, Index index, Instant now);

  void take(const std::vector<Event>& events);
  void take_link(const NodeId& peer, PeerLinkState state, const std::string& why, Instant now);
  void take_space(const SpaceLeft& left, Instant now);
  void take_write(Duration took);

  // About once a second: tells what has lasted for long enough.
  void look(const Look& look, Instant now);

  void finish() { pace_.finish(); }

 private:
  struct Peer {
    bool up = false;
    bool seen = false;  // since our own start
    bool told = false;  // that it is lost
    Instant since;
    std::string why;
    std::optional<Instant> silent_since;  // though it is connected
    bool silence_told = false;
    std::optional<Instant> back_told;
    bool again = false;  // it was lost soon after that
  };

  void on(const event::RoleChange& change, const Event& event);
  void on(const event::LeaderSeen& seen, const Event& event);
  void on(const event::Transfer& transfer, const Event& event);
  void on(const event::ConfigurationChange& change, const Event& event);
  void on(const event::LogLine& line, const Event& event);
  void tell_leader(const NodeId& leader, LogMessage message, const Event& event);
  void follow(const Configuration& members, Instant now);
  void tell_loss(const NodeId& id, Peer& peer, LogMessage message, Instant now);
  void tell_return(const NodeId& id, Peer& peer, Duration after, Instant now);
  void look_at_peers(Instant now);
  void look_for_silence(const std::vector<MemberReport>& members, Instant now);
  void look_for_leader(const StatusReport& status, Instant now);
  void look_at_disk(const Look& look, Instant now);
  void look_at_events(const std::optional<HeldBack>& events, Instant now);
  LogMessage no_leader_message(Duration duration) const;

  NodeId self_;
  Patience patience_;
  Pace pace_;
  Configuration members_;
  std::size_t current_voters_ = 0;  // in the newest configuration, which need not be committed
  Index members_index_;             // of the log entry that they came with
  bool joined_ = false;             // before, a log tells who came and went in earlier days
  std::map<NodeId, Peer> peers_;

  std::optional<NodeId> leader_;     // the last one
  bool ordered_ = false;             // our candidacy: the last leader wanted it
  std::optional<NodeId> successor_;  // to whom we hand over
  std::optional<Instant> leaderless_since_;
  std::optional<Instant> leaderless_told_;

  std::size_t slow_writes_ = 0;  // not told yet
  Duration slowest_{};
  std::optional<Instant> slow_told_;
  std::optional<Instant> hanging_told_;
  bool held_events_told_ = false;
  bool was_full_ = false;  // so that the next write took as long as there was no space
};

}  // namespace graftd
