#pragma once

#include "cmd/demo/rounds/round.hpp"
#include "core/base/types.hpp"
#include "viz/server/ingest/event.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace graftd::demo {

// One thing that a fault did.
struct Hit {
  std::int64_t at_us = 0;  // By the wall clock.
  std::string node;
  std::string effect;  // As in event::FaultHit, or "expired" for a lease, or "stale" for a read.
  std::string text;
  std::uint64_t lease = 0;
  Duration ttl{};
};

// What a round did to the program.
struct RoundEffects {
  std::vector<Hit> hits;          // In order of time.
  std::string why_not_exercised;  // Empty if the fault has put the program to the test.
};

// Collects the events of one round's nodes. They come from the nodes themselves, and so arrive even
// if the program enables authentication or kills a node later.
class RoundHistory {
 public:
  // `lagging` is the follower that the round `stale` delays.
  RoundHistory(RoundKind kind, std::string lagging) : kind_(kind), lagging_(std::move(lagging)) {}

  // Adds an event. Those of one node must come in order.
  void add(const viz::ingest::StoredEvent& event);

  // Returns true if each of `nodes` has sent an event from after `wall_us`, and no write is held.
  bool is_complete(const std::vector<std::string>& nodes, std::int64_t wall_us) const;

  // `ended_us` is when the program exited. A lease that expired later has tested nothing.
  RoundEffects effects(std::int64_t ended_us) const;

 private:
  // A serializable read on the lagging follower.
  struct LocalRead {
    std::int64_t at_us = 0;
    std::string key;
    std::uint64_t revision = 0;
  };

  void add_request(const viz::ingest::StoredEvent& event, const boost::json::object& details);
  void add_response(const viz::ingest::StoredEvent& event, const boost::json::object& details);
  void add_lease_end(const viz::ingest::StoredEvent& event, const boost::json::object& details);
  std::vector<Hit> stale_reads() const;
  RoundEffects lease_effects(std::int64_t ended_us) const;
  std::string why_no_chance(std::string_view chances) const;

  RoundKind kind_;
  std::string lagging_;
  std::map<std::string, std::int64_t> latest_us_;  // By node.
  std::vector<Hit> hits_;
  std::map<std::uint64_t, Hit> lease_ends_;
  bool has_used_etcd_api_ = false;
  std::uint64_t chances_ = 0;  // The requests that this round's fault can disturb.
  std::map<std::string, LocalRead> local_reads_;           // By request ID.
  std::map<std::uint64_t, std::int64_t> acknowledged_us_;  // By the revision of a write.
};

}  // namespace graftd::demo
