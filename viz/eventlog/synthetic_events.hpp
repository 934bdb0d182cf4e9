#pragma once

#include "viz/check/checker.hpp"
#include "viz/eventlog/cluster_view.hpp"
#include "viz/ingest/event.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::eventlog {

// Watches the numbers of settled events: the numbers of a node are dense, so a hole is a loss. What
// the node said itself that it dropped is not told twice.
class GapDetector {
 public:
  static constexpr std::size_t nodes_max = 64;
  static constexpr std::size_t reported_drops_max = 1024;

  // Call it for each event when it arrives.
  void record_reported_drop(const ingest::StoredEvent& event);
  // Call it for each event in its settled order. Returns events that tell of the losses just before
  // it. The first number of a node that vizor hears of is where its record begins, no loss; a later
  // incarnation begins with 1.
  std::vector<ingest::StoredEvent> detect(const ingest::StoredEvent& event);

 private:
  struct NodeSequence {
    std::uint64_t incarnation = 0;
    std::uint64_t next_seq = 0;
    // from -> to, of this and later incarnations
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> reported_drops;
  };

  NodeSequence* find_or_add_node(const std::string& name);

  std::map<std::string, NodeSequence> nodes_;
};

// The event check.violation or check.unknown by which vizor tells of a finding.
ingest::StoredEvent make_finding_event(const check::PropertyFinding& finding,
                                       std::uint64_t seq,
                                       std::int64_t now_us);

// Log lines of other programs say little of their own node, and something of others: whose vote
// they got, who takes their entries, where nobody listens. This makes it an event of the node that
// is meant. Nothing when that is no news, or the node has told nothing itself: then it is an id or
// an address, and not known whose.
std::optional<ingest::StoredEvent> event_from_peer_report(const ingest::StoredEvent& line,
                                                          const ClusterView& view);

}  // namespace graftd::viz::eventlog
