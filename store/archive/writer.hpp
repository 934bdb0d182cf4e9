#pragma once

#include "store/archive/archive.hpp"
#include "store/data_directory.hpp"
#include "store/private_file.hpp"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace graftd::store::archive {

// How much an archive keeps. Age counts only the time that the segments have recorded, so that
// neither an outage nor a wrong clock lets anything expire.
struct Retention {
  Duration age = std::chrono::hours(168);        // Every moment that is younger can be restored.
  std::uint64_t bytes_max = UINT64_MAX;          // It takes precedence over `age`.
  Duration step_max = std::chrono::seconds(21);  // The most age that one segment adds.
};

// Where retention cuts an archive.
struct Cut {
  std::size_t expired = 0;            // The number of oldest files to remove.
  const ArchiveFile* base = nullptr;  // The oldest base that remains, if any file has expired.
};

// Decides which of `files`, whose `sizes` are in bytes, have expired. Only a later base
// lets files expire, so the newest base and its segments always remain. The last base of a
// generation may be all that is left of a wiped source, so the size limit removes it only once the
// later files take half of that limit.
Cut find_cut(std::span<const ArchiveFile> files,
             std::span<const std::uint64_t> sizes,
             const Retention& retention);

// The only writer of an archive. It keeps the name and size of each file. With each segment, it
// removes the files that have expired. The methods throw std::runtime_error if the disk fails or is
// full, and may be called again. Not thread-safe.
class Writer {
 public:
  // Creates and locks the directory, and removes the temporary files of an earlier writer.
  Writer(const std::string& path, Retention retention);

  // Lists the files again, since an operator may have replaced or removed some.
  void reload();

  const std::string& path() const { return directory_.path(); }

  const std::vector<ArchiveFile>& files() const { return files_; }

  // Returns the size in bytes of the files from the position `first` on.
  std::uint64_t bytes(std::size_t first = 0) const;

  // Returns true if `base` matches its checksum. Reads the whole file.
  bool is_intact(const ArchiveFile& base) const;

  // Returns the header of the newest intact segment, or an empty one.
  const SegmentHeader& header() const { return header_; }

  // Publishes an empty segment that begins a generation at `revision` and `time`. `header` has the
  // cluster and the reason.
  void begin_generation(SegmentHeader header, Revision revision, WallInstant time);

  // Publishes the revisions after the last segment, with which the archive is complete up to
  // `time`.
  // Requires: the archive has a segment.
  void add_segment(const Batch& batch, WallInstant time);

  // Returns a temporary file in the newest generation, to receive a base.
  std::unique_ptr<PrivateFileWriter> create_base() const;

  // Publishes `file`, whose revisions and time `base` has. Requires: the segments have reached it.
  void add_base(PrivateFileWriter& file, ArchiveFile base, std::uint64_t users_version);

 private:
  void publish(const ArchiveFile& file, SegmentHeader header, const Batch& batch);
  void write_segment(ArchiveFile file, SegmentHeader header, const Batch& batch);
  void commit(PrivateFileWriter& output, ArchiveFile file);
  std::size_t count_expired();
  void remove_oldest(std::size_t count);

  DataDirectory directory_;
  Retention retention_;
  std::uint64_t random_;
  std::vector<ArchiveFile> files_;
  std::vector<std::uint64_t> sizes_;  // Of files_.
  SegmentHeader header_;              // Its previous_hash is the one for the next segment.
  std::uint64_t damaged_base_ = 0;    // The number of the base that has stopped retention.
};

}  // namespace graftd::store::archive
