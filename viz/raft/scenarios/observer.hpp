#pragma once

#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"
#include "viz/raft/scenarios/omissions.hpp"

#include <cstdint>
#include <string>

namespace graftd::scenarios {

// A Raft message in flight, with the storage IDs that a real connection's handshake would carry.
struct Packet {
  raft::Message message;
  StorageId from_storage_id;      // The sender's actual storage ID.
  StorageId expected_storage_id;  // The receiver's ID in the sender's configuration, or 0.
  Duration sent_at{};             // See ScenarioCluster::now().
  std::uint64_t number = 0;       // Counts the messages of the whole scenario from 1.
  bool is_copy = false;           // The network has duplicated the message.

  // Returns the name by which a command selects this message, such as "m12".
  std::string name() const { return "m" + std::to_string(number); }
};

// The reason why a message does not reach its receiver.
enum class Loss : std::uint8_t { dropped, link_cut, receiver_down, wrong_storage_id };

// Receives everything that happens in a scenario, as it happens. A server reports its events only
// after its disk write, so they can follow the messages and responses that they caused.
class Observer {
 public:
  virtual ~Observer() = default;

  // All servers were removed, to make room for a new cluster.
  virtual void on_clear() {}

  virtual void on_event(const event::Event&) {}

  virtual void on_send(const Packet&) {}

  // The message has left the network for its receiver, and nothing else has changed yet.
  // on_delivery() or on_loss() follows.
  virtual void before_delivery(const Packet&) {}

  // Called before the receiver processes the message.
  virtual void on_delivery(const Packet&) {}

  virtual void on_loss(const Packet&, Loss) {}

  // The message has left the network, and waits for a later command.
  virtual void on_hold(const Packet&) {}

  // The link between two servers has been cut, or repaired.
  virtual void on_cut(const NodeId&, const NodeId&) {}

  virtual void on_heal(const NodeId&, const NodeId&) {}

  // Called before the server processes the request, and also if the server is down.
  virtual void on_request(const NodeId&, kv::RequestId, const kv::Request&) {}

  virtual void on_response(kv::RequestId, const kv::Response&) {}

  // Called while the server still runs.
  virtual void on_crash(const NodeId&) {}

  // From now on, all servers lack the rule.
  virtual void on_omission(Rule) {}

  // The missing rule would have changed a decision of the server. Called just before on_idle().
  virtual void on_deviation(const NodeId&, Rule) {}

  // The disk of a server that crashes forgets this vote. Called after on_crash().
  virtual void on_vote_lost(const NodeId&, const raft::HardState&) {}

  // All clocks are about to advance.
  virtual void before_time_passes() {}

  // All clocks have advanced by the duration, and no timer has run.
  virtual void on_pause(Duration) {}

  // A server has processed an input, and has reported all of its effects.
  virtual void on_idle() {}
};

}  // namespace graftd::scenarios
