#pragma once

#include "core/configuration.hpp"
#include "core/event/event.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/link_faults.hpp"
#include "net/peers/stats.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::tls {
class Certificates;
}

namespace boost::asio {
class io_context;
}

namespace graftd::peers {

enum class LinkState : std::uint8_t {
  up,           // the peer opened its stream to this server
  down,         // the stream that the peer sent on broke: a hint that it died
  rejected,     // by this server or by the peer, for a reason that people must look at
  unreachable,  // the peer was dialled in vain; told again only when the reason changes
};

// "up", "down", "refused", "unreachable".
std::string_view name_of(LinkState state);

// Who takes a founder for a member that is away: it may have lost its disk.
struct ClusterMismatch {
  ClusterId cluster;
  NodeId sender;
  std::vector<std::string> http_addresses;  // of the members that the caller knows, itself first
};

// All called on the loop thread, never from within send() of the same message, except on_drop.
struct Callbacks {
  std::function<void(raft::ReceivedMessage)> on_message;  // from a peer whose greeting was accepted
  std::function<void(const NodeId& peer, LinkState state, std::string reason)> on_link;
  // why: queue-full, closed, down, too-long, partition, loss,
  // replaced.
  std::function<void(const raft::Message&, std::string reason)> on_drop;
  std::function<void(event::Body)> on_fault;  // event::FaultBegin and event::FaultEnd; may be empty
  // A greeting told who a peer is; before its link is up, and before any message of it.
  std::function<void(raft::PeerHandshake)> on_handshake = {};
  // The last start of a server that the replica remembers, to be told to it.
  std::function<std::optional<Incarnation>(const NodeId&, StorageId)> last_incarnation_of = {};
  // A member of another cluster took this server for one of its own.
  std::function<void(const ClusterMismatch&)> on_cluster_mismatch = {};
  // A later start of this directory, or of a copy of it, has taken this server's place.
  std::function<void(const std::string& reason)> on_superseded = {};
  // Somebody called who showed no certificate of the member that it wanted to be.
  std::function<void(const std::string& remote, const std::string& reason)> on_auth_failure = {};
};

// The streams between this server and its peers, on one loop thread. It dials every member of the
// configuration to send, and accepts the streams that the others dial to receive. Messages may be
// lost, delayed and, with a link fault, duplicated; between two breaks of a stream they keep their
// order. With certificates both ends of a stream prove their ids, wherever they are.
class Network {
 public:
  Network(boost::asio::io_context& loop,
          raft::Identity self_identity,
          Limits limits,
          Callbacks callbacks,
          std::shared_ptr<tls::Certificates> certificates = nullptr);
  // Closes; handlers that Asio still holds find nothing to do.
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // Throws std::runtime_error with a sentence when the address cannot be used. Port 0: any free
  // one.
  void listen(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;

  // Dials members that are new or have moved, lets those go that are members no longer.
  void set_configuration(const Configuration& configuration);
  // Where members may be besides: what somebody else said, or what is known of them elsewhere.
  void learn_addresses(const Configuration& members);
  void send(raft::Message message);

  // In force for every message from now on; inert while empty.
  LinkFaults& faults();

  Stats stats() const;

  void close();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace graftd::peers
