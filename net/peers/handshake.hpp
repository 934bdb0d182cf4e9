#pragma once

#include "core/configuration.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"
#include "core/types.hpp"
#include "net/discovery/address_book.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::peers {

// The first frame on a peer stream, from the server that dialled. Nothing else is looked at before
// it has been accepted.
struct Hello {
  ClusterId cluster;
  NodeId node;
  StorageId storage_id;
  Incarnation incarnation;
  NodeId to;  // whom the dialler believes to talk to
  std::vector<Incarnation> incarnations{};
  std::optional<Incarnation> your_last_incarnation{};  // the last start of `to`
  discovery::AddressBook addresses{};
  std::uint8_t max_version = raft::wire_version;  // the newest version that the sender knows
  bool operator==(const Hello&) const = default;
};

enum class HelloStatus : std::uint8_t {
  accepted,
  rejected,
  wrong_node,  // another server of the cluster is here; whoever was looked for has moved
  superseded,  // a later start of the same directory speaks here: the dialler is over
};

// The answer to it, the only frame before messages flow. Later ones on the same stream only bring
// news of addresses.
struct HelloResponse {
  HelloStatus status = HelloStatus::accepted;
  std::string reason;  // a sentence, unless accepted
  // Of the server that answers.
  ClusterId cluster{};
  NodeId node{};
  StorageId storage_id{};
  std::vector<Incarnation> incarnations{};
  std::optional<Incarnation> your_last_incarnation{};  // the last start of the dialler
  discovery::AddressBook addresses{};
  std::uint8_t max_version = raft::wire_version;

  bool accepted() const { return status == HelloStatus::accepted; }
};

struct HandshakeError {
  std::string reason;
  HelloStatus status = HelloStatus::rejected;
};

// Longest greeting or answer: whoever sends more is not a peer.
constexpr std::size_t hello_bytes_max = 16384;

Hello make_hello(const raft::Identity& self_identity, const NodeId& to);

// What either of them tells the replica.
raft::PeerHandshake to_peer_handshake(const Hello& hello);
raft::PeerHandshake to_peer_handshake(const HelloResponse& response);

// What a server says of itself, when it knows how it is reached.
discovery::AddressBook self_addresses(const raft::Identity& self_identity);

// An answer, by its first bytes; no message begins so.
bool is_hello_response(std::string_view payload);

// Both begin with the newest version that their sender supports. Later versions only append fields,
// which an older reader ignores.
void encode_hello(const Hello& hello, std::string& out);
std::variant<Hello, HandshakeError> decode_hello(std::string_view bytes);

void encode_hello_response(const HelloResponse& response, std::string& out);
std::optional<HelloResponse> decode_hello_response(std::string_view bytes);

// A server that lost its directory has forgotten what it promised, so its votes and
// acknowledgements must not count until it has joined again (catalogue M16). Who counts them
// judges, by its own configuration; everything else passes, because a server that lags may know
// only a configuration in which the leader it has to listen to was another one.
bool is_ack_from_replaced_member(const raft::MessageBody& body,
                                 const NodeId& from,
                                 StorageId storage_id,
                                 const Configuration& configuration);

std::string replaced_storage_message(const NodeId& node);

// Why this greeting is not accepted, as a sentence for both sides; nothing when it is. A server
// outside the configuration is accepted: one that just joins knows no configuration yet, and one
// that lags knows an old one.
std::optional<HandshakeError> validate_hello(const Hello& hello,
                                             const raft::Identity& self_identity);

// The same when a process with the same directory is `linked` already. The later start stays, if it
// knows the earlier. If not, one of them is an old copy: the newcomer, unless it alone knows the
// start that is `remembered` here. It is not told to end: the link may be that of a dead machine.
std::optional<HandshakeError> check_duplicate_process(const Hello& connected,
                                                      const Hello& newcomer,
                                                      std::optional<Incarnation> last_known);

}  // namespace graftd::peers
