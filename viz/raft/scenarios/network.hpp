#pragma once

#include "viz/raft/scenarios/observer.hpp"

#include <functional>
#include <list>
#include <set>
#include <utility>

namespace graftd::scenarios {

// The messages in flight and the links that are cut. It delivers nothing by itself. Not
// thread-safe.
class Network {
 public:
  using Link = std::pair<NodeId, NodeId>;

  // `observer` must outlive this object.
  explicit Network(Observer& observer) : observer_(observer) {}

  // Numbers `packet` and puts it in flight. If its link is cut, it is lost instead.
  void send(Packet packet);
  // Removes the messages for which `is_selected` returns true, and returns them oldest first.
  std::list<Packet> extract(const std::function<bool(const Packet&)>& is_selected);
  // Removes and returns the message with this number. Requires: it is in flight.
  Packet extract_one(std::uint64_t number);
  // Removes and returns the oldest message. Requires: a message is in flight.
  Packet extract_oldest();

  // Forgets all messages and cuts.
  void clear();

  // Cuts the link between two servers in both directions. Its messages in flight are lost.
  void cut(const NodeId& a, const NodeId& b);
  // Undoes cut(). Does nothing if the link is not cut.
  void heal(const NodeId& a, const NodeId& b);

  // Returns true if the link that `packet` takes is cut.
  bool is_cut(const Packet& packet) const;

  // Returns the messages that were sent but not yet delivered, oldest first.
  const std::list<Packet>& in_flight() const { return in_flight_; }

  // Returns each link that is cut once, with its servers in ascending order.
  const std::set<Link>& cuts() const { return cuts_; }

 private:
  Observer& observer_;
  std::list<Packet> in_flight_;
  std::set<Link> cuts_;
  std::uint64_t last_number_ = 0;
};

}  // namespace graftd::scenarios
