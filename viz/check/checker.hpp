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
class Sequence {
 public:
  using Take = std::function<void(Seen)>;

  // `waits` = false: each node's events come in its order already, so a hole is a loss at once.
  explicit Sequence(bool waits = true) : waits_(waits) {}

  // Beyond, the client that was silent longest is forgotten; without one, the new node is not
  // checked.
  static constexpr std::size_t nodes_max = 64;
  // Events of one node that wait behind a hole; beyond, the hole is a loss.
  static constexpr std::size_t waiting_max = 4096;
  static constexpr std::size_t dropped_max = 1024;
  static constexpr std::int64_t wait_us = 2'000'000;

  void put(Seen seen, std::int64_t now_us, const Take& take);
  // Holes that are older than wait_us at this time are losses.
  void expire(std::int64_t now_us, const Take& take);
  // Nothing more will come.
  void flush(const Take& take);

 private:
  struct Node {
    std::uint64_t incarnation = 0;
    std::uint64_t next = 0;                                           // 0: nothing came yet
    std::uint64_t lost = 0;                                           // not yet told
    std::map<std::pair<std::uint64_t, std::uint64_t>, Seen> waiting;  // by incarnation and number
    std::map<std::uint64_t, std::uint64_t> dropped;  // of this incarnation: from, to
    std::int64_t waiting_since_us = 0;
    bool is_client = false;
    std::uint64_t heard = 0;  // the last of all events that was its own
    // When the first event of this incarnation and the last one were told.
    std::optional<Stamp> first;
    std::optional<Stamp> last;
    bool other_life = false;  // two have told under these numbers
  };

  Node* node_of(const Seen& seen, const Take& take);
  bool forget_a_client(const Take& take);

  static bool is_of_other_life(const Node& node, const Seen& seen);
  static void deliver(Node& node, Seen seen, const Take& take);
  static void deliver_ready(Node& node, const Take& take);
  // Gives up what is missing before the first event that waits.
  static void give_up(Node& node, const Take& take);
  static bool skip_dropped(Node& node);

  bool waits_;
  std::map<std::string, Node> nodes_;  // by counter_of()
  std::uint64_t events_ = 0;
};

}  // namespace graftd::viz::check

namespace graftd::viz {

// A finding and the property it is about.
struct CheckFinding {
  std::string property;
  std::string title;
  check::Finding finding;
};

// Checks the safety of a cluster on its event stream and nothing else. Events of one node may come
// in any order, and those of different nodes at any distance: what needs evidence waits for it. Its
// memory is bounded. One thread; the time is told.
class Checker {
 public:
  // With `recorded`, all events are there already, and each node's come in its order.
  explicit Checker(bool recorded = false);

  void put(check::Seen seen, std::int64_t now_us);
  // Call it now and then: losses are given up, checks that waited are decided.
  void settle(std::int64_t now_us);
  // Nothing more will come.
  void finish();

  const std::vector<check::Property>& properties() const { return properties_; }

  check::Verdict verdict() const;

  std::uint64_t events() const { return events_; }

  // Since the last call.
  std::vector<CheckFinding> take_new();

 private:
  // Runs of the cluster that ended: what is still told of them does not count.
  static constexpr std::size_t runs_max = 64;
  static constexpr std::uint64_t settle_every = 64;

  void take(const check::Seen& seen);
  bool belongs(const check::Seen& seen);
  void note_older_copy(const check::Seen& seen);
  void settle_rules(bool ends);

  bool recorded_;
  check::Sequence sequence_;
  check::Model model_;
  std::vector<check::Property> properties_;
  std::string run_;
  std::set<std::string> ended_runs_;
  std::set<std::string> older_copies_;  // servers that were put back to one, not taken back yet
  std::uint64_t events_ = 0;
};

// A list with an object for each property; docs/reference/invariants.md describes it. Empty as long
// as there was no event to check.
std::string checks_json(const Checker& checker, std::uint64_t upto);
// The same as a table for people.
std::string checks_table(const Checker& checker);

}  // namespace graftd::viz
