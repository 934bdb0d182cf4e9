#include "core/replica/base/payloads.hpp"

#include "core/bytes.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

GuardedRequest read_guarded_request(ByteReader& in) {
  GuardedRequest guarded{.request = kv::read_request(in)};
  if (in.boolean()) {
    guarded.guard = kv::read_guard(in);
  }
  guarded.author = kv::read_author(in);
  return guarded;
}

ForwardedResponse read_forwarded_response(ByteReader& in) {
  ForwardedResponse forwarded{kv::read_response(in)};
  for (Duration& time : forwarded.stages.times) {
    time = Duration(std::min<std::uint64_t>(in.varint(), json_safe_limit));
  }
  return forwarded;
}

ChunkPayload read_chunk(ByteReader& in) {
  ChunkPayload chunk;
  chunk.records.resize(in.list_size(2));
  for (kv::StateRecord& record : chunk.records) {
    record.name = in.text();
    record.bytes = in.text();
  }
  chunk.kvs.resize(in.list_size(3));
  for (kv::KeyValue& kv : chunk.kvs) {
    kv = kv::read_key_value(in);
  }
  chunk.changes.resize(in.list_size(6));
  for (kv::KeyVersion& change : chunk.changes) {
    const kv::VersionHeader header = kv::read_version_header(in);
    change = header.with_value(header.deleted ? std::string_view() : in.text());
  }
  if (in.boolean()) {
    chunk.metadata = kv::read_snapshot_metadata(in);
    chunk.history_digest = {in.remaining() > 0 ? in.fixed64() : 0};
  }
  return chunk;
}

// Returns the result of `read`, or nullopt unless it consumes exactly `data` without an error.
template <class Read>
std::optional<MessagePayload> decode_exactly(std::string_view data, Read read) {
  ByteReader in(data);
  std::optional<MessagePayload> payload(std::in_place, read(in));
  if (!in.finished()) {
    payload.reset();
  }
  return payload;
}

}  // namespace

std::string encode_request(const kv::Request& request,
                           const std::optional<kv::AuthGuard>& guard,
                           const SharedAuthor& author) {
  std::string data;
  data.reserve(kv::approximate_bytes(request));
  ByteWriter out(data);
  kv::write_request(out, request);
  out.boolean(guard.has_value());
  if (guard) {
    kv::write_guard(out, *guard);
  }
  kv::write_author(out, author);
  return data;
}

std::string encode_response(const kv::Response& response, const StageTimes& stages) {
  std::string data;
  ByteWriter out(data);
  kv::write_response(out, response);
  for (const Duration time : stages.times) {
    out.varint(static_cast<std::uint64_t>(time.count()));
  }
  return data;
}

std::vector<kv::Value*> values_of(ChunkPayload& chunk) {
  std::vector<kv::Value*> values;
  for (kv::KeyValue& kv : chunk.kvs) {
    values.push_back(&kv.versioned.value);
  }
  for (kv::KeyVersion& change : chunk.changes) {
    values.push_back(&change.versioned.value);
  }
  return values;
}

void set_chunk(raft::InstallSnapshotRequest& request, const ChunkPayload& chunk) {
  request.done = chunk.metadata.has_value();
  request.items = chunk.kvs.size() + chunk.changes.size();
  request.data.clear();
  ByteWriter out(request.data);
  out.varint(chunk.records.size());
  for (const kv::StateRecord& record : chunk.records) {
    out.text(record.name);
    out.text(record.bytes);
  }
  out.varint(chunk.kvs.size());
  for (const kv::KeyValue& kv : chunk.kvs) {
    kv::write_key_value(out, kv);
  }
  out.varint(chunk.changes.size());
  for (const kv::KeyVersion& change : chunk.changes) {
    kv::write_version_header(out, change);
    if (!change.deleted) {
      out.text(change.versioned.value.view());
    }
  }
  out.boolean(chunk.metadata.has_value());
  if (chunk.metadata) {
    kv::write_snapshot_metadata(out, *chunk.metadata);
    if (chunk.history_digest != Digest{}) {
      out.fixed64(chunk.history_digest.value);
    }
  }
}

std::optional<MessagePayload> decode_payload(const raft::MessageBody& body) {
  if (const auto* forward = std::get_if<raft::ForwardRequest>(&body)) {
    return decode_exactly(forward->data, read_guarded_request);
  }
  if (const auto* reply = std::get_if<raft::ForwardReply>(&body)) {
    return decode_exactly(reply->data, read_forwarded_response);
  }
  if (const auto* check = std::get_if<raft::StateCheck>(&body)) {
    return decode_exactly(check->data, integrity::read_check);
  }
  if (const auto* install = std::get_if<raft::InstallSnapshotRequest>(&body)) {
    return decode_exactly(install->data, [install](ByteReader& in) {
      ChunkPayload chunk = read_chunk(in);
      if (install->done != chunk.metadata.has_value() ||
          install->items != chunk.kvs.size() + chunk.changes.size() ||
          (chunk.metadata && (chunk.metadata->position != install->position ||
                              chunk.metadata->configuration_index > install->position.index))) {
        in.fail();
      }
      return chunk;
    });
  }
  return std::optional<MessagePayload>(std::in_place);
}

}  // namespace graftd::replica
