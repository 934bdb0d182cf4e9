#pragma once

#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/raft/effects.hpp"
#include "core/raft/message.hpp"

#include <algorithm>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The peer handshake: the Hello and HelloResponse frames that open every peer connection, their
// encoding, and the rules for accepting a peer.

namespace graftd::peers {

// The first frame on a peer connection, in which the dialing server identifies itself. The receiver
// processes no other frame until it has accepted the Hello.
struct Hello {
  ClusterId cluster;
  NodeId node;              // The sender.
  StorageId storage_id;     // The ID of the sender's data directory.
  Incarnation incarnation;  // The sender's current incarnation, which increases with each restart.
  NodeId to;                // The member that the sender expects to reach.
  // The recent incarnations of the sender's data directory, newest first.
  std::vector<Incarnation> incarnations{};
  // The latest incarnation of `to` that the sender knows of, if any. It lets the receiver detect
  // that its own disk was rolled back.
  std::optional<Incarnation> your_last_incarnation{};
  StorageId your_storage_id{};  // The data directory that had it, which may have been replaced.
  std::string address{};        // The sender's peer address; may be empty.
  std::uint8_t max_version = raft::wire_version;  // The sender's newest wire protocol version.
  bool operator==(const Hello&) const = default;
};

// Whether the receiver of a Hello accepts the connection, and if not, why.
enum class HelloStatus : std::uint8_t {
  accepted,
  rejected,     // For a reason that needs an operator, such as a cluster ID mismatch.
  unavailable,  // For a reason that may pass, such as a start or another member at the address.
  superseded,   // Another process answers at the dialer's address, so the dialer should exit.
};

// The reply to a Hello, which accepts or rejects the connection and identifies the responder.
struct HelloResponse {
  HelloStatus status = HelloStatus::accepted;
  std::string reason;  // Why the Hello was rejected; empty if and only if it was accepted.
  // The identity of the responder. `incarnations` is ordered newest first.
  ClusterId cluster{};
  NodeId node{};
  StorageId storage_id{};
  std::vector<Incarnation> incarnations{};
  // The latest incarnation of the dialer that the responder knows of, if any.
  std::optional<Incarnation> your_last_incarnation{};
  std::uint8_t max_version = raft::wire_version;  // The responder's newest wire protocol version.

  // Returns true if the responder accepted the handshake.
  bool accepted() const { return status == HelloStatus::accepted; }
};

// Why a Hello is rejected: the human-readable reason and the status to send in the HelloResponse.
struct HandshakeError {
  std::string reason;
  HelloStatus status = HelloStatus::rejected;
};

// The maximum payload of a frame until the handshake has succeeded. A larger frame cannot be a
// Hello or HelloResponse, and closes the connection.
constexpr std::size_t hello_bytes_max = 16384;

// Returns true if a node or cluster ID from an untrusted peer may appear in log messages and
// events: it has 1 to 256 bytes and no control characters.
bool is_valid_id(std::string_view id);

// Returns an error if `max_version`, a peer's newest protocol version, is too old for this build.
std::expected<void, HandshakeError> require_supported_version(std::uint8_t max_version);

// Returns the first handshake frame that this server sends when it dials the member `to`. The
// caller fills in Hello::your_last_incarnation.
Hello make_hello(const raft::Identity& self_identity, const NodeId& to);

// Converts an accepted Hello to the input for the Raft state machine that describes the dialing
// peer: its identity, its recent process starts (incarnations) and its protocol version.
// `receiver` is the ID of this server's data directory.
raft::PeerHandshake to_peer_handshake(const Hello& hello, StorageId receiver);
// Converts an accepting HelloResponse to the input for the Raft state machine that describes the
// responding peer: its identity, its recent process starts (incarnations) and its protocol version.
raft::PeerHandshake to_peer_handshake(const HelloResponse& response);

// Appends the encoding of `hello` to `out`, without a frame header. It starts with a magic prefix
// and the sender's newest protocol version. Later versions may only append fields, which older
// readers ignore.
void encode_hello(const Hello& hello, std::string& out);
// Decodes the frame payload `bytes` as a Hello. Returns an error if it is not a handshake, is
// malformed, or comes from a version that is too old. Ignores the extra fields of a newer version.
std::expected<Hello, HandshakeError> decode_hello(std::string_view bytes);

// Appends the encoding of `response` to `out`, without a frame header. It starts with a magic
// prefix and the sender's newest protocol version. Later versions may only append fields.
void encode_hello_response(const HelloResponse& response, std::string& out);
// Decodes the frame payload `bytes` as a HelloResponse. Returns nullopt if it is malformed. Ignores
// the extra fields of a newer version. The caller must call require_supported_version().
std::optional<HelloResponse> decode_hello_response(std::string_view bytes);

// Returns true if `storage_id`, the ID of a server's data directory, differs from the one with
// which `member` joined, for example because its disk was wiped. Returns false if either ID is
// unknown (0).
bool is_replaced(StorageId storage_id, const Member& member);

// Returns true if `body` is a vote or acknowledgment and its sender `from` has a different data
// directory (`storage_id`) than `configuration` records for that member. The receiver must drop
// such a message: a server that lost its data has lost its earlier votes and entries, and must not
// count toward a quorum until it has joined again.
//
// Other messages are let through, because a lagging server's configuration may still record the old
// data directory of the current leader.
bool is_ack_from_replaced_member(const raft::MessageBody& body,
                                 const NodeId& from,
                                 StorageId storage_id,
                                 const Configuration& configuration);

// Returns the message for operators that explains that the data directory of `node` was replaced
// and that its votes do not count until it joins again.
std::string replaced_storage_message(const NodeId& node);

// Returns an error if `hello` comes from another cluster, is addressed to another node, or uses
// this server's own node ID. Both sides report the error's reason.
//
// The sender need not be in the configuration: a receiver that is joining has no configuration yet,
// and one that lags has an old one.
std::expected<void, HandshakeError> verify_hello(const Hello& hello,
                                                 const raft::Identity& self_identity);

}  // namespace graftd::peers
