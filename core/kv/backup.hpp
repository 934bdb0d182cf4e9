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

namespace graftd {

// A store at one revision, as a file: a line that says what it is, then parts, each with its length
// and a checksum over it and all before it. So a file that is cut, joined or damaged is told from a
// whole one, also while it is still coming.

struct BackupHead {
  ClusterId cluster;  // that it comes from
  Revision revision;
  std::int64_t time_us = 0;  // since 1970, by the clock of the node that wrote it
  std::vector<std::pair<LeaseId, Duration>> leases;
  // The users of an etcd snapshot, which cannot be taken over. Not part of the file format.
  std::vector<std::string> dropped_users{};
};

// Behind the last key.
struct BackupEnd {
  std::uint64_t keys = 0;
  Digest digest;  // of the state that it makes
};

// Keys come in their order.
using BackupPart = std::variant<BackupHead, std::vector<Cell>, BackupEnd>;

class BackupWriter {
 public:
  std::string begin(const BackupHead& head);
  std::string add(const std::vector<Cell>& cells);
  std::string end();

 private:
  std::string close(std::string payload);

  Digest sum_;
  std::uint64_t keys_ = 0;
  std::uint64_t state_ = 0;
};

// What is wrong with a file, as a sentence; nothing: so far it is whole.
using BackupFlaw = std::optional<std::string>;

class BackupReader {
 public:
  using Take = std::function<void(BackupPart&& part)>;

  // The next bytes, however they were cut; each part as soon as it is whole. Nothing comes behind a
  // flaw.
  BackupFlaw read(std::string_view bytes, const Take& take);
  // Whether the end is missing.
  BackupFlaw finish() const;

 private:
  struct Waits {};  // for more bytes

  std::variant<BackupPart, Waits, std::string> next_part();
  std::variant<BackupPart, Waits, std::string> decode(std::string_view payload);

  std::string rest_;
  bool began_ = false;
  bool ended_ = false;
  bool has_head_ = false;
  Revision revision_;
  Digest sum_;
  std::uint64_t keys_ = 0;
  std::uint64_t state_ = 0;
};

}  // namespace graftd
