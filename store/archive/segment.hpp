#pragma once

#include "core/kv/mvcc/key_map.hpp"
#include "core/kv/mvcc/stamp.hpp"
#include "store/archive/catalog.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct z_stream_s;

// The format of a segment, without I/O. A segment has these parts:
//
//   "graftd segment 1\n"
//   SHA-256   of the head; it identifies the segment
//   head      its length, the SegmentHeader, the SHA-256 of the values, and the compressed index
//   values    all values in the order of the index, compressed
//
// The index has the leases, and each change without its value. It is about a tenth of
// the file, so a search for a key needs no further index. Both parts are zlib streams.

namespace graftd::store::archive {

// What one put or delete has made of a key. The value stays in its file.
struct Version {
  Revision revision{};
  kv::KeyMetadata metadata{};     // Its version is 0 for a delete.
  std::uint64_t lease_ttl_s = 0;  // The granted TTL of its lease; 0 if unknown.
  const ArchiveFile* file = nullptr;
  std::uint64_t value_offset = 0;  // In the base, or in the uncompressed values of the segment.
  std::uint64_t value_bytes = 0;

  bool is_delete() const { return metadata.version == 0; }
};

// One put or delete.
struct Change {
  std::string key{};
  Version version{};
  // graftd's stamp, or else the time at which the archiver received the change. Unknown for the
  // changes in a base of etcd.
  kv::Stamp stamp{};
  // Not 0 if the archiver was late, and the change was made between this time and `stamp.time`.
  WallInstant not_before{};
};

// The content of one segment: whole revisions, oldest first.
struct Batch {
  std::vector<Change> changes{};
  std::string values{};                           // Those of all changes, joined.
  std::map<LeaseId, std::uint64_t> lease_ttls{};  // In seconds; 0 if unknown.
};

// What a segment records besides its changes.
struct SegmentHeader {
  std::string name{};  // ArchiveFile::name(), so that a renamed file is noticed.
  // The hash() of the preceding segment that has changes, or empty if the archiver knew none.
  std::string previous_hash{};
  std::uint64_t cluster_id = 0;
  std::uint64_t users_version = 0;  // Identifies the users and roles of the newest base.
  std::uint64_t oldest_number = 0;  // Retention has removed the files with lower numbers.
  std::string reason{};             // In the first segment of a generation, why that has begun.
  // Also there: the source contradicted what the previous generation has after its last base.
  bool refutes_previous = false;
};

// Returns the 32 bytes of the SHA-256 of `bytes`.
std::string sha256_of(std::string_view bytes);

// Returns the bytes of a segment.
std::string encode_segment(const SegmentHeader& header, const Batch& batch);

// A parsed segment. The input is untrusted: all methods throw CorruptionError. Not thread-safe.
class Segment {
 public:
  // Verifies the head, and that it belongs to `file`. Both arguments must outlive this object.
  Segment(std::string_view bytes, const ArchiveFile& file);

  const SegmentHeader& header() const { return header_; }

  std::string_view hash() const { return hash_; }

  // Calls `visit` for each change, oldest first. Checks that the revisions are consecutive.
  void for_each(const std::function<void(const Change&)>& visit) const;

  // Checks the values against their SHA-256.
  void verify_values() const;

  // Returns the value of a version from for_each(). It is valid as long as this object.
  std::string_view value(const Version& version);

 private:
  // A zlib stream that is decompressed only as far as it is read.
  class Inflater {
   public:
    Inflater(std::string_view compressed, std::uint64_t size);
    std::string_view read(std::uint64_t offset, std::uint64_t size);

   private:
    std::shared_ptr<z_stream_s> stream_;
    std::uint64_t size_;
    std::unique_ptr<char[]> output_;
  };

  const ArchiveFile& file_;
  SegmentHeader header_;
  std::string_view hash_;
  std::string_view index_;
  std::uint64_t index_bytes_ = 0;  // Uncompressed.
  std::string_view values_;
  std::string_view values_hash_;
  std::uint64_t values_bytes_ = 0;  // Uncompressed.
  std::optional<Inflater> inflated_values_;
};

}  // namespace graftd::store::archive
