#pragma once

#include "core/kv/auth_guard.hpp"
#include "core/kv/request.hpp"
#include "core/kv/snapshot.hpp"
#include "core/raft/message.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

// The encoding of the data that peer messages carry and that is opaque to Raft and to the
// transport: forwarded requests, their responses, and snapshot chunks. It is part of the wire
// format (wire_version in core/raft/message.hpp).

namespace graftd {

// The payload of a ForwardRequest.
struct GuardedRequest {
  Request request;
  std::optional<AuthGuard> guard{};
};

// The payload of an InstallRequest.
struct SnapshotChunk {
  std::vector<Record> records{};
  std::vector<Cell> cells{};           // Sorted by key.
  std::optional<SnapshotHead> head{};  // Present in the last chunk only.
};

// Returns the data of a ForwardRequest. Status requests and watches must not be forwarded.
std::string encode_request(const Request& request, const std::optional<AuthGuard>& guard = {});

// Returns the data of a ForwardReply. `outcome` must be that of a request that can be forwarded.
std::string encode_outcome(const Outcome& outcome);

// Encodes `chunk` into `request.data` and sets the fields that describe it, `done` and `items`.
void set_chunk(InstallRequest& request, const SnapshotChunk& chunk);

// The decoded data of a message; monostate for the kinds of messages that have none.
using MessagePayload = std::variant<std::monostate, GuardedRequest, Outcome, SnapshotChunk>;

// Decodes the data of a message, which is untrusted. Returns nullopt if the data is malformed or
// contradicts the fields that describe it.
std::optional<MessagePayload> decode_payload(const MessageBody& body);

}  // namespace graftd
