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

namespace graftd::replica {

// The payload of a ForwardRequest.
struct GuardedRequest {
  kv::Request request;
  std::optional<kv::AuthGuard> guard{};
};

// The payload of an InstallRequest.
struct ChunkPayload {
  std::vector<kv::StateRecord> records{};
  std::vector<kv::KeyValue> kvs{};                 // Sorted by key.
  std::optional<kv::SnapshotMetadata> metadata{};  // Present in the last chunk only.
};

// Returns the data of a ForwardRequest. Status requests and watches must not be forwarded.
std::string encode_request(const kv::Request& request,
                           const std::optional<kv::AuthGuard>& guard = {});

// Returns the data of a ForwardReply. `outcome` must be that of a request that can be forwarded.
std::string encode_response(const kv::Response& response);

// Encodes `chunk` into `request.data` and sets the fields that describe it, `done` and `items`.
void set_chunk(raft::InstallSnapshotRequest& request, const ChunkPayload& chunk);

// The decoded data of a message; monostate for the kinds of messages that have none.
using MessagePayload = std::variant<std::monostate, GuardedRequest, kv::Response, ChunkPayload>;

// Decodes the data of a message, which is untrusted. Returns nullopt if the data is malformed or
// contradicts the fields that describe it.
std::optional<MessagePayload> decode_payload(const raft::MessageBody& body);

}  // namespace graftd::replica
