#include "core/kv/backup.hpp"

#include "core/bytes.hpp"
#include "core/entry.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transaction.hpp"

#include <utility>

namespace graftd::kv {

namespace {

constexpr std::string_view magic_line = "graftd backup, format 1\n";
constexpr std::size_t chunk_bytes_max = std::size_t{64} << 20;

enum class ChunkKind : std::uint8_t { header = 1, keys = 2, trailer = 3 };

std::string begin_payload(ChunkKind kind) { return {static_cast<char>(kind)}; }

// Returns the contribution of the leases and the revision to the state hash.
std::uint64_t state_hash_of(const BackupHeader& header) {
  Leases leases;
  for (const auto& [id, ttl] : header.leases) {
    leases.grant(id, ttl);
  }
  return leases.digest().value +
         StateMachine::digest_of(Revisions{header.revision, header.revision}).value;
}

std::uint64_t state_hash_of(const std::vector<KeyValue>& kvs) {
  std::uint64_t sum = 0;
  for (const KeyValue& kv : kvs) {
    sum += StateMachine::digest_of_key(kv.key, kv.versioned).value;
  }
  return sum;
}

BackupHeader read_header(ByteReader& in) {
  BackupHeader header{.cluster = {std::string(in.text())}, .revision = {in.varint()}, .leases = {}};
  header.time_us = in.signed_varint();
  header.leases.resize(in.list_size(2));
  LeaseId last;  // IDs must be strictly ascending.
  for (auto& [id, ttl] : header.leases) {
    id = {in.varint()};
    ttl = read_lease_duration(in);
    if (id <= last || ttl <= Duration::zero()) {
      in.fail();
    }
    last = id;
  }
  return header;
}

}  // namespace

std::string BackupWriter::frame_chunk(const std::string& payload) {
  checksum_ = digest_of(payload, checksum_);
  std::string chunk;
  ByteWriter out(chunk);
  out.text(payload);
  out.fixed64(checksum_.value);
  return chunk;
}

std::string BackupWriter::begin(const BackupHeader& header) {
  state_hash_ = state_hash_of(header);
  std::string payload = begin_payload(ChunkKind::header);
  ByteWriter out(payload);
  out.text(header.cluster.text);
  out.varint(header.revision.value);
  out.signed_varint(header.time_us);
  out.varint(header.leases.size());
  for (const auto& [id, ttl] : header.leases) {
    out.varint(id.value);
    out.signed_varint(ttl.count());
  }
  return std::string(magic_line) + frame_chunk(payload);
}

std::string BackupWriter::add(const std::vector<KeyValue>& kvs) {
  key_count_ += kvs.size();
  state_hash_ += state_hash_of(kvs);
  std::string payload = begin_payload(ChunkKind::keys);
  ByteWriter out(payload);
  out.varint(kvs.size());
  for (const KeyValue& kv : kvs) {
    write_key_value(out, kv);
  }
  return frame_chunk(payload);
}

std::string BackupWriter::end() {
  std::string payload = begin_payload(ChunkKind::trailer);
  ByteWriter out(payload);
  out.varint(key_count_);
  out.fixed64(state_hash_);
  return frame_chunk(payload);
}

BackupError BackupReader::feed(std::string_view bytes, const ChunkCallback& on_chunk) {
  buffer_ += bytes;
  if (!has_magic_) {
    if (!buffer_.starts_with(magic_line.substr(0, buffer_.size()))) {
      return "not a graftd backup";
    }
    if (buffer_.size() < magic_line.size()) {
      return std::nullopt;
    }
    has_magic_ = true;
    buffer_.erase(0, magic_line.size());
  }
  for (;;) {
    auto next = next_chunk();
    if (auto* error = std::get_if<std::string>(&next)) {
      return std::move(*error);
    }
    if (std::holds_alternative<NeedMoreData>(next)) {
      return std::nullopt;
    }
    on_chunk(std::move(std::get<BackupChunk>(next)));
  }
}

std::variant<BackupChunk, BackupReader::NeedMoreData, std::string> BackupReader::next_chunk() {
  if (buffer_.empty()) {
    return NeedMoreData{};
  }
  if (has_trailer_) {
    if (buffer_.find_first_not_of('\0') != std::string::npos) {
      return "unexpected data after the end of the backup";
    }
    buffer_.clear();  // Zero padding is allowed, because etcd clients expect certain sizes.
    return NeedMoreData{};
  }
  ByteReader length_reader(buffer_);
  const std::uint64_t bytes = length_reader.varint();
  if (!length_reader.ok() && buffer_.size() < varint_bytes_max) {
    return NeedMoreData{};
  }
  if (!length_reader.ok() || bytes > chunk_bytes_max) {
    return "a chunk has an invalid length";
  }
  const std::size_t length_bytes = buffer_.size() - length_reader.remaining();
  if (length_reader.remaining() < bytes + sizeof(std::uint64_t)) {
    return NeedMoreData{};
  }
  const std::string payload = buffer_.substr(length_bytes, bytes);
  ByteReader checksum_reader(std::string_view(buffer_).substr(length_bytes + bytes));
  checksum_ = digest_of(payload, checksum_);
  if (checksum_reader.fixed64() != checksum_.value) {
    return "a chunk does not match its checksum";
  }
  buffer_.erase(0, length_bytes + bytes + sizeof(std::uint64_t));
  return decode(payload);
}

std::variant<BackupChunk, BackupReader::NeedMoreData, std::string> BackupReader::decode(
    std::string_view payload) {
  ByteReader in(payload, payload.size());  // No item limit: the header lists all leases.
  const auto kind = static_cast<ChunkKind>(in.byte());
  BackupChunk chunk;
  if (kind == ChunkKind::header && !has_header_) {
    BackupHeader header = read_header(in);
    has_header_ = true;
    revision_ = header.revision;
    if (revision_ == Revision{} || revision_.value >= json_safe_limit) {
      return "the backup's revision is out of range";
    }
    state_hash_ = in.ok() ? state_hash_of(header) : 0;
    chunk = std::move(header);
  } else if (kind == ChunkKind::keys && has_header_) {
    std::vector<KeyValue> kvs(in.list_size(6));
    for (KeyValue& kv : kvs) {
      kv = read_key_value(in);
      if (kv.versioned.mod_revision > revision_) {
        return "a key has a later revision than the backup";
      }
    }
    key_count_ += kvs.size();
    state_hash_ += state_hash_of(kvs);
    chunk = std::move(kvs);
  } else if (kind == ChunkKind::trailer && has_header_) {
    const BackupTrailer trailer{.key_count = in.varint(), .state_hash = {in.fixed64()}};
    if (trailer.key_count != key_count_ || trailer.state_hash.value != state_hash_) {
      return "the keys do not match the backup's recorded totals";
    }
    has_trailer_ = true;
    chunk = trailer;
  } else {
    in.fail();
  }
  if (!in.finished()) {
    return "a chunk cannot be decoded; a newer graftd may have written it";
  }
  return chunk;
}

BackupError BackupReader::finish() const {
  return has_trailer_ ? BackupError()
         : has_magic_ ? "the backup is truncated"
                      : "not a graftd backup";
}

}  // namespace graftd::kv
