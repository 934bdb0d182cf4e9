#include "core/replica/payloads.hpp"

#include "core/bytes.hpp"

#include <utility>

namespace graftd {

namespace {

GuardedRequest read_guarded_request(ByteReader& in) {
  GuardedRequest guarded{.request = read_request(in)};
  if (in.boolean()) {
    guarded.guard = read_guard(in);
  }
  return guarded;
}

SnapshotChunk read_chunk(ByteReader& in) {
  SnapshotChunk chunk;
  chunk.records.resize(in.count(2));
  for (Record& record : chunk.records) {
    record.name = in.text();
    record.bytes = in.text();
  }
  chunk.cells.resize(in.count(3));
  for (Cell& cell : chunk.cells) {
    cell = read_cell(in);
  }
  if (in.boolean()) {
    chunk.head = read_snapshot_head(in);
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

std::string encode_request(const Request& request, const std::optional<AuthGuard>& guard) {
  std::string data;
  data.reserve(weight_of(request));
  ByteWriter out(data);
  write_request(out, request);
  out.boolean(guard.has_value());
  if (guard) {
    write_guard(out, *guard);
  }
  return data;
}

std::string encode_outcome(const Outcome& outcome) {
  std::string data;
  ByteWriter out(data);
  write_outcome(out, outcome);
  return data;
}

void set_chunk(InstallRequest& request, const SnapshotChunk& chunk) {
  request.done = chunk.head.has_value();
  request.items = chunk.cells.size();
  request.data.clear();
  ByteWriter out(request.data);
  out.number(chunk.records.size());
  for (const Record& record : chunk.records) {
    out.text(record.name);
    out.text(record.bytes);
  }
  out.number(chunk.cells.size());
  for (const Cell& cell : chunk.cells) {
    write_cell(out, cell);
  }
  out.boolean(chunk.head.has_value());
  if (chunk.head) {
    write_snapshot_head(out, *chunk.head);
  }
}

std::optional<MessagePayload> decode_payload(const MessageBody& body) {
  if (const auto* forward = std::get_if<ForwardRequest>(&body)) {
    return decode_exactly(forward->data, read_guarded_request);
  }
  if (const auto* reply = std::get_if<ForwardReply>(&body)) {
    return decode_exactly(reply->data, read_outcome);
  }
  if (const auto* install = std::get_if<InstallRequest>(&body)) {
    return decode_exactly(install->data, [install](ByteReader& in) {
      SnapshotChunk chunk = read_chunk(in);
      if (install->done != chunk.head.has_value() || install->items != chunk.cells.size()) {
        in.fail();
      }
      return chunk;
    });
  }
  return std::optional<MessagePayload>(std::in_place);
}

}  // namespace graftd
