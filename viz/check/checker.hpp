#pragma once

#include "viz/check/event.hpp"
#include "viz/check/property.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::check {

// Brings the events of each node back into the node's own order, whatever order they arrive in, and
// says where some are lost. It waits for what is missing until the node says that it dropped it, or
// begins anew, or the time is over.
class ReorderBuffer {
 public:
  using EventCallback = std::function<void(Event)>;

  // `waits` = false: each node's events come in its order already, so a hole is a loss at once.
  explicit ReorderBuffer(bool wait_for_gaps = true) : wait_for_gaps_(wait_for_gaps) {}

  // Beyond, the client that was silent longest is forgotten; without one, the new node is not
  // checked.
  static constexpr std::size_t nodes_max = 64;
  // Events of one node that wait behind a hole; beyond, the hole is a loss.
  static constexpr std::size_t buffered_max = 4096;
  static constexpr std::size_t dropped_max = 1024;
  static constexpr std::int64_t gap_timeout_us = 2'000'000;

  void add(Event event, std::int64_t now_us, const EventCallback& on_event);
  // Holes that are older than wait_us at this time are losses.
  void expire(std::int64_t now_us, const EventCallback& on_event);
  // Nothing more will come.
  void flush(const EventCallback& on_event);

 private:
  struct Node {
    std::uint64_t incarnation = 0;
    std::uint64_t next_seq = 0;                                         // 0: nothing came yet
    std::uint64_t lost = 0;                                             // not yet told
    std::map<std::pair<std::uint64_t, std::uint64_t>, Event> buffered;  // by incarnation and number
    std::map<std::uint64_t, std::uint64_t> dropped;  // of this incarnation: from, to
    std::int64_t gap_since_us = 0;
    bool is_client = false;
    std::uint64_t last_active = 0;  // the last of all events that was its own
    // When the first event of this incarnation and the last one were told.
    std::optional<HlcTime> first_hlc;
    std::optional<HlcTime> last_hlc;
    bool duplicate_incarnation = false;  // two have told under these numbers
  };

  Node* find_or_add_node(const Event& event, const EventCallback& on_event);
  bool evict_idle_client(const EventCallback& on_event);

  static bool is_duplicate_incarnation(const Node& node, const Event& event);
  static void deliver(Node& node, Event event, const EventCallback& on_event);
  static void deliver_ready(Node& node, const EventCallback& on_event);
  // Gives up what is missing before the first event that waits.
  static void skip_gap(Node& node, const EventCallback& on_event);
  static bool skip_dropped(Node& node);

  bool wait_for_gaps_;
  std::map<std::string, Node> nodes_;  // by counter_of()
  std::uint64_t events_ = 0;
};

}  // namespace graftd::viz::check

namespace graftd::viz::check {

// A finding and the property it is about.
struct PropertyFinding {
  std::string property;
  std::string title;
  Finding finding;
};

// Checks the safety of a cluster on its event stream and nothing else. Events of one node may come
// in any order, and those of different nodes at any distance: what needs evidence waits for it. Its
// memory is bounded. One thread; the time is told.
class Checker {
 public:
  // With `recorded`, all events are there already, and each node's come in its order.
  explicit Checker(bool recorded = false);

  void add(Event event, std::int64_t now_us);
  // Call it now and then: losses are given up, checks that waited are decided.
  void tick(std::int64_t now_us);
  // Nothing more will come.
  void finish();

  const std::vector<Property>& properties() const { return properties_; }

  Verdict verdict() const;

  std::uint64_t events() const { return events_; }

  // Since the last call.
  std::vector<PropertyFinding> drain_new_findings();

 private:
  // Runs of the cluster that ended: what is still told of them does not count.
  static constexpr std::size_t old_clusters_max = 64;
  static constexpr std::uint64_t resolve_every = 64;

  void process(const Event& event);
  bool select_cluster(const Event& event);
  void track_stale_storage(const Event& event);
  void resolve_rules(bool at_end);

  bool recorded_;
  ReorderBuffer reorder_buffer_;
  Model model_;
  std::vector<Property> properties_;
  std::string cluster_id_;
  std::set<std::string> old_cluster_ids_;
  std::set<std::string> stale_nodes_;  // servers that were put back to one, not taken back yet
  std::uint64_t events_ = 0;
};

// A list with an object for each property; docs/reference/invariants.md describes it. Empty as long
// as there was no event to check.
std::string render_json(const Checker& checker, std::uint64_t upto);
// The same as a table for people.
std::string render_table(const Checker& checker);

}  // namespace graftd::viz::check
