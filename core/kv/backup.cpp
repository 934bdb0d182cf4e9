#include "core/kv/backup.hpp"

#include "core/bytes.hpp"
#include "core/entry.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/transaction.hpp"

#include <algorithm>
#include <utility>

namespace graftd::kv {

namespace {

constexpr std::string_view magic_line = "graftd backup, format 2\n";
constexpr std::size_t chunk_bytes_max = std::size_t{64} << 20;
// A decoded key takes many times the memory of its shortest encoding.
constexpr std::size_t chunk_keys_max = std::size_t{1} << 18;
constexpr std::size_t cluster_id_bytes_max = 1024;
// Leaves the restored cluster enough revisions below json_safe_limit.
constexpr std::uint64_t backup_revision_max = json_safe_limit - (std::uint64_t{1} << 39);
constexpr std::int64_t year_10000_us = 253'402'300'800'000'000;

enum class ChunkKind : std::uint8_t { header = 1, keys = 2, trailer = 3 };

std::string begin_payload(ChunkKind kind) { return {static_cast<char>(kind)}; }

// Returns the contribution of the leases, the users and the revision to the state hash.
std::uint64_t state_hash_of(const BackupHeader& header) {
  std::uint64_t sum = StateMachine::digest_of(Revisions{header.revision, header.revision}).value;
  for (const auto& [id, ttl] : header.leases) {
    sum += Leases::digest_of(id, Leases::encode({.ttl = ttl})).value;
  }
  return sum + header.auth.digest().value;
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
  if (header.cluster.text.size() > cluster_id_bytes_max || header.time_us < 0 ||
      header.time_us >= year_10000_us) {
    in.fail();
  }
  LeaseId last;  // IDs must be strictly ascending.
  for (std::uint64_t left = in.list_size(2); left > 0 && in.ok(); --left) {
    const LeaseId id{in.varint()};
    const Duration ttl = read_lease_duration(in);
    if (id <= last || ttl <= Duration::zero()) {
      in.fail();
    }
    header.leases.emplace_back(id, ttl);
    last = id;
  }
  header.auth = read_auth_record(in);
  if (header.auth.revision.value > backup_revision_max) {
    in.fail();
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
  write_auth_record(out, header.auth);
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
  fed_bytes_ += bytes.size();
  buffer_.erase(0, std::exchange(consumed_bytes_, 0));
  buffer_ += bytes;
  if (!has_magic_) {
    if (!buffer_.starts_with(magic_line.substr(0, buffer_.size()))) {
      return "not a graftd backup";
    }
    if (buffer_.size() < magic_line.size()) {
      return std::nullopt;
    }
    has_magic_ = true;
    consumed_bytes_ = magic_line.size();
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

bool BackupReader::is_padding(std::string_view unread) {
  const std::uint64_t offset = fed_bytes_ - unread.size();
  etcd_checksum_offset_ = etcd_checksum_offset_.value_or(offset + etcd_padding_bytes(offset));
  const std::size_t first = unread.find_first_not_of('\0');
  return first == std::string_view::npos ||
         (offset + first >= *etcd_checksum_offset_ &&
          fed_bytes_ <= *etcd_checksum_offset_ + etcd_checksum_bytes);
}

std::variant<BackupChunk, BackupReader::NeedMoreData, std::string> BackupReader::next_chunk() {
  const std::string_view unread = std::string_view(buffer_).substr(consumed_bytes_);
  if (unread.empty()) {
    return NeedMoreData{};
  }
  if (has_trailer_) {
    if (!is_padding(unread)) {
      return "unexpected data after the end of the backup";
    }
    consumed_bytes_ += unread.size();
    return NeedMoreData{};
  }
  ByteReader length_reader(unread);
  const std::uint64_t bytes = length_reader.varint();
  if (!length_reader.ok() && unread.size() < varint_bytes_max) {
    return NeedMoreData{};
  }
  if (!length_reader.ok() || bytes > chunk_bytes_max) {
    return "a chunk has an invalid length";
  }
  const std::size_t length_bytes = unread.size() - length_reader.remaining();
  if (length_reader.remaining() < bytes + sizeof(std::uint64_t)) {
    return NeedMoreData{};
  }
  const std::string_view payload = unread.substr(length_bytes, bytes);
  ByteReader checksum_reader(unread.substr(length_bytes + bytes));
  checksum_ = digest_of(payload, checksum_);
  if (checksum_reader.fixed64() != checksum_.value) {
    return "a chunk does not match its checksum";
  }
  consumed_bytes_ += length_bytes + bytes + sizeof(std::uint64_t);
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
    if (revision_ == Revision{} || revision_.value > backup_revision_max) {
      return "the backup's revision is out of range";
    }
    state_hash_ = in.ok() ? state_hash_of(header) : 0;
    for (const auto& lease : header.leases) {
      lease_ids_.push_back(lease.first);
    }
    chunk = std::move(header);
  } else if (kind == ChunkKind::keys && has_header_) {
    const std::uint64_t count = in.list_size(6);
    std::vector<KeyValue> kvs(count <= chunk_keys_max ? count : in.fail());
    for (KeyValue& kv : kvs) {
      kv = read_key_value(in);
      if (const BackupError error = in.ok() ? check_next_key(kv) : std::nullopt) {
        return *error;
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

// The checksums detect damage, but anyone can compute them. These checks reject a crafted file
// whose keys a store could not contain.
BackupError BackupReader::check_next_key(const KeyValue& kv) {
  const KeyMetadata& metadata = kv.versioned.metadata;
  if (last_key_ && kv.key <= *last_key_) {
    return "a key is duplicated or out of order";
  }
  if (kv.versioned.mod_revision > revision_) {
    return "a key has a later revision than the backup";
  }
  if (metadata.create_revision == Revision{} ||
      metadata.create_revision > kv.versioned.mod_revision || metadata.version == 0 ||
      metadata.version > backup_revision_max) {
    return "a key has an invalid create revision or version";
  }
  if (metadata.lease != LeaseId{} &&
      !std::binary_search(lease_ids_.begin(), lease_ids_.end(), metadata.lease)) {
    return "a key is attached to a lease that the backup does not contain";
  }
  last_key_ = kv.key;
  return std::nullopt;
}

BackupError BackupReader::finish() const {
  return has_trailer_ ? BackupError()
         : has_magic_ ? "the backup is truncated"
                      : "not a graftd backup";
}

}  // namespace graftd::kv
