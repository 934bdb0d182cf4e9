#pragma once

#include "core/kv/auth_record.hpp"
#include "core/kv/key_map.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

// The backup file format, which holds the keys, leases and users of a store at one revision.
//
// A file starts with a line that identifies the format, followed by a header chunk, any number of
// key chunks and a trailer chunk. Each chunk has a length and a checksum that also covers all
// earlier chunks. A reader therefore detects a truncated, concatenated or corrupted file, even
// while the file is being streamed.

namespace graftd::kv {

// etcd clients expect a snapshot to consist of whole pages and their SHA-256. A backup may
// therefore be followed by zeros up to the end of a page, and by a checksum that graftd ignores.
constexpr std::size_t etcd_page_bytes = 512;
constexpr std::size_t etcd_checksum_bytes = 32;

// Returns the number of zeros that fill the last page of a backup of `bytes` bytes.
constexpr std::size_t etcd_padding_bytes(std::uint64_t bytes) {
  return (etcd_page_bytes - bytes % etcd_page_bytes) % etcd_page_bytes;
}

// The first chunk of a backup file: the backup's origin and the store's leases and users.
struct BackupHeader {
  ClusterId cluster;         // The cluster that was backed up.
  Revision revision;         // The revision at which the keys were read.
  std::int64_t time_us = 0;  // Unix time of the backup, by the clock of the node that wrote it.
  std::vector<std::pair<LeaseId, Duration>> leases;  // IDs and TTLs, in ascending order of ID.
  AuthRecord auth{};
};

// The last chunk of a backup file, with totals that verify the preceding chunks.
struct BackupTrailer {
  std::uint64_t key_count = 0;
  Digest state_hash;  // The hash of the state machine that restoring the backup produces.
};

// One decoded chunk of a backup file. A file has one header, then batches of keys in ascending key
// order, then one trailer.
using BackupChunk = std::variant<BackupHeader, std::vector<KeyValue>, BackupTrailer>;

// Encodes a backup file incrementally. Call begin() once, add() for each batch of keys, and end()
// once, and concatenate the returned bytes.
class BackupWriter {
 public:
  // Returns the first bytes of the file: the format line and the header chunk.
  std::string begin(const BackupHeader& header);
  // Returns the bytes of one chunk that holds `kvs`. Keys must be in ascending order across all
  // calls.
  std::string add(const std::vector<KeyValue>& kvs);
  // Returns the last bytes of the file: the trailer chunk with the key count and the state hash.
  std::string end();

 private:
  std::string frame_chunk(const std::string& payload);

  Digest checksum_;
  std::uint64_t key_count_ = 0;
  std::uint64_t state_hash_ = 0;
};

// A message for the user that says why a backup file is invalid, or nullopt if no error was found.
using BackupError = std::optional<std::string>;

// Decodes and verifies a backup file incrementally. Pass the file's bytes to feed(), then call
// finish(). The file is untrusted: a backup that passes yields a store that a node can load.
class BackupReader {
 public:
  // Receives each decoded chunk of the backup, in file order, after its checksum has been verified.
  using ChunkCallback = std::function<void(BackupChunk&& chunk)>;

  // Consumes the next bytes of the file, which may be split anywhere, and calls `on_chunk` for each
  // chunk that they complete. Returns an error at the first invalid chunk; the reader must not be
  // used after that.
  BackupError feed(std::string_view bytes, const ChunkCallback& on_chunk);
  // Call at the end of the input. Returns nullopt if the trailer was read, or an error if the file
  // is truncated or is not a backup.
  BackupError finish() const;

 private:
  struct NeedMoreData {};

  // Removes the next complete chunk from the buffer and decodes it. A string result is an error.
  std::variant<BackupChunk, NeedMoreData, std::string> next_chunk();
  std::variant<BackupChunk, NeedMoreData, std::string> decode(std::string_view payload);
  BackupError check_next_key(const KeyValue& kv);
  // Returns true if `unread`, the last bytes that were fed, may follow the trailer.
  bool is_padding(std::string_view unread);

  std::string buffer_;
  std::size_t consumed_bytes_ = 0;  // The decoded prefix of buffer_, which feed() removes.
  std::uint64_t fed_bytes_ = 0;
  std::optional<std::uint64_t> etcd_checksum_offset_;
  std::vector<LeaseId> lease_ids_;  // In ascending order.
  std::optional<std::string> last_key_;
  bool has_magic_ = false;
  bool has_trailer_ = false;
  bool has_header_ = false;
  Revision revision_;
  Digest checksum_;
  std::uint64_t key_count_ = 0;
  std::uint64_t state_hash_ = 0;
};

}  // namespace graftd::kv
