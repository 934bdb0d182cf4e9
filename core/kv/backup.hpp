#pragma once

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

namespace graftd::kv {

// A store at one revision, as a file: a line that says what it is, then parts, each with its length
// and a checksum over it and all before it. So a file that is cut, joined or damaged is told from a
// whole one, also while it is still coming.

struct BackupHeader {
  ClusterId cluster;  // that it comes from
  Revision revision;
  std::int64_t time_us = 0;  // since 1970, by the clock of the node that wrote it
  std::vector<std::pair<LeaseId, Duration>> leases;
  // The users of an etcd snapshot, which cannot be taken over. Not part of the file format.
  std::vector<std::string> dropped_users{};
};

// Behind the last key.
struct BackupTrailer {
  std::uint64_t key_count = 0;
  Digest state_hash;  // of the state that it makes
};

// Keys come in their order.
using BackupChunk = std::variant<BackupHeader, std::vector<KeyValue>, BackupTrailer>;

class BackupWriter {
 public:
  std::string begin(const BackupHeader& header);
  std::string add(const std::vector<KeyValue>& kvs);
  std::string end();

 private:
  std::string frame_chunk(std::string payload);

  Digest checksum_;
  std::uint64_t key_count_ = 0;
  std::uint64_t state_hash_ = 0;
};

// What is wrong with a file, as a sentence; nothing: so far it is whole.
using BackupError = std::optional<std::string>;

class BackupReader {
 public:
  using ChunkCallback = std::function<void(BackupChunk&& chunk)>;

  // The next bytes, however they were cut; each part as soon as it is whole. Nothing comes behind a
  // flaw.
  BackupError feed(std::string_view bytes, const ChunkCallback& on_chunk);
  // Whether the end is missing.
  BackupError finish() const;

 private:
  struct NeedMoreData {};  // for more bytes

  std::variant<BackupChunk, NeedMoreData, std::string> next_chunk();
  std::variant<BackupChunk, NeedMoreData, std::string> decode(std::string_view payload);

  std::string buffer_;
  bool has_magic_ = false;
  bool has_trailer_ = false;
  bool has_header_ = false;
  Revision revision_;
  Digest checksum_;
  std::uint64_t key_count_ = 0;
  std::uint64_t state_hash_ = 0;
};

}  // namespace graftd::kv
