#pragma once

#include "net/discovery/address_selection.hpp"
#include "net/peers/inbound.hpp"
#include "net/peers/link_faults.hpp"
#include "net/peers/network.hpp"
#include "net/peers/outbound.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd {

struct PeerNetwork::State : std::enable_shared_from_this<PeerNetwork::State> {
  State(boost::asio::io_context& loop_used,
        Identity identity,
        PeerLimits bounds,
        PeerCallbacks told,
        std::shared_ptr<Certificates> shown);

  void set_configuration(const Configuration& next);
  void let_go_of_members();
  void dial_members();
  std::shared_ptr<OutboundLink> make_outbound(const NodeId& peer);

  std::optional<Incarnation> last_start_of(const NodeId& peer, DirectoryId directory) const;
  Greeting greeting_for(const NodeId& peer) const;
  GreetingAnswer answer_to(const Greeting& greeting);
  void took_answer(const NodeId& peer, const GreetingAnswer& answer);
  void hear_superseded(const NodeId& by, const std::string& why);
  void foreign_call(const Greeting& greeting) const;
  void learn(const AddressBook& news, const NodeId& teller = {});

  void receive(Message message, DirectoryId from);
  void pass(LinkDirection direction, Message message, DirectoryId from);
  void deliver(LinkDirection direction, Message message, DirectoryId from);
  void deliver_all(std::vector<HeldMessage> messages);
  void faults_changed(const NodeId& peer);
  void arm_fault_timer();

  void came_up(const NodeId& peer);
  void heard_on_dialled(const NodeId& peer);
  void dialled_broke(const NodeId& peer, const std::string& why);
  void tell_trouble(const NodeId& peer, PeerLinkState state, const std::string& why);
  std::shared_ptr<PeerTraffic> traffic_with(const NodeId& peer);
  PeerFigures figures() const;
  void close();

  boost::asio::io_context& loop;
  Identity own;
  PeerLimits limits;
  PeerCallbacks callbacks;
  std::shared_ptr<Certificates> certificates;  // null: no TLS
  bool closed = false;

  std::shared_ptr<PeerAcceptor> acceptor;
  Configuration configuration;
  AddressBook addresses;
  std::map<NodeId, std::shared_ptr<OutboundLink>> outbound;
  std::map<NodeId, std::shared_ptr<OutboundLink>> leaving;  // saying farewell
  std::set<NodeId> heard_there;  // peers that have only the stream that was dialled here to send on
  std::map<NodeId, std::string> told;  // the last trouble told of each peer
  // By whom a later start of this server is heard.
  std::map<NodeId, std::chrono::steady_clock::time_point> superseded_since;
  std::map<NodeId, std::shared_ptr<PeerTraffic>> traffic;

  LinkFaults faults;
  DelayedMessages delayed;
  boost::asio::steady_timer fault_timer;
};

}  // namespace graftd
