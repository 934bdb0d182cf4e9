#pragma once

#include "store/archive/archive.hpp"
#include "store/archive/disk_space.hpp"
#include "store/data_directory.hpp"
#include "store/files/private_file.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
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
  std::optional<std::uint64_t> reserve_bytes{};  // If not set, default_reserve().
  bool is_hard_limit = false;                    // Nothing can be written beyond `bytes_max`.
};

// Where retention cuts an archive.
struct Cut {
  std::size_t expired = 0;            // The number of oldest files to remove.
  const ArchiveFile* base = nullptr;  // The oldest base that remains, if any file has expired.
};

// Decides which of `files`, whose `sizes` are in bytes, have expired. Only a later base
// lets files expire, so the newest base and its segments always remain. The last base of a
// generation may be all that is left of a wiped source, so a soft size limit removes it only once
// the later files take half of that limit. The bases with the numbers in `damaged` let nothing
// expire.
Cut find_cut(std::span<const ArchiveFile> files,
             std::span<const std::uint64_t> sizes,
             const Retention& retention,
             const std::set<std::uint64_t>& damaged = {});

// Why the oldest files were removed.
enum class Removal : std::uint8_t { expired, no_room };

// The only writer of an archive. It keeps the name and size of each file. It leaves a reserve on
// the disk, and reads each segment back before publishing it. The methods throw NoRoom, or
// std::runtime_error if the disk fails, and may be called again. Not thread-safe.
class Writer {
 public:
  // Creates and locks the directory, and removes the temporary files of an earlier writer.
  // `on_removal` is called after each removal of the oldest files. `others` is the last result of
  // others() of an earlier writer, if that is known.
  Writer(const std::string& path,
         Retention retention,
         const std::optional<OthersGrowth>& others,
         std::function<void(Removal)> on_removal);

  // Lists the files again, since an operator may have replaced or removed some.
  void reload();

  const std::string& path() const { return directory_.path(); }

  const std::vector<ArchiveFile>& files() const { return files_; }

  // Returns the size in bytes of the files from the position `first` on.
  std::uint64_t bytes(std::size_t first = 0) const;

  // Like bytes(), but counts whole blocks of the disk.
  std::uint64_t disk_bytes(std::size_t first = 0) const;

  // The size of the source's database, on which the default reserve depends.
  std::uint64_t source_bytes() const { return source_bytes_; }

  void set_source_bytes(std::uint64_t bytes) { source_bytes_ = bytes; }

  // Returns the bytes that must stay free.
  std::uint64_t reserve_bytes() const;

  // Returns the size to which the disk lets the archive grow, in bytes.
  std::uint64_t room_bytes() const;

  const OthersGrowth& others() const { return others_; }

  // Makes sure that a file of `size` bytes leaves the reserve free. It drops the oldest history for
  // that, unless other programs are filling the disk or dropping would not be enough.
  void make_room(std::uint64_t size);

  // Removes the files that have expired.
  void remove_expired();

  // Throws if the disk is read-only, or the permission to add files is missing.
  void check_writable() const;

  // Returns the header of the newest intact segment, or an empty one.
  const SegmentHeader& header() const { return header_; }

  // Publishes an empty segment that begins a generation at `revision` and `time`. `header` has the
  // cluster and the reason.
  void begin_generation(const SegmentHeader& header, Revision revision, WallInstant time);

  // Publishes the revisions after the last segment, with which the archive is complete up to
  // `time`.
  // Requires: the newest generation has a segment.
  void add_segment(const Batch& batch, WallInstant time);

  // Returns a temporary file in the newest generation, to receive a base of about `size` bytes.
  std::unique_ptr<PrivateFileWriter> create_base(std::uint64_t size);

  // Publishes `file`, whose revisions and time `base` has. Requires: the segments have reached it.
  void add_base(PrivateFileWriter& file, ArchiveFile base, std::uint64_t users_version);

 private:
  const ArchiveFile* last_segment() const;
  SegmentHeader next_header() const;
  void publish(ArchiveFile file, const SegmentHeader& header, const Batch& batch);
  std::string encode(ArchiveFile& file, SegmentHeader header, const Batch& batch) const;
  void write_segment(const ArchiveFile& file, std::string_view bytes);
  void commit(PrivateFileWriter& output, ArchiveFile file);
  void measure();
  std::uint64_t missing_bytes(std::uint64_t size) const;
  NoRoom::Cause shortage_cause() const;
  bool verify_cut(const Cut& cut);
  void drop_history(std::uint64_t wanted_bytes);
  void announce_removal(std::uint64_t oldest_number);
  void remove_oldest(std::size_t count);

  DataDirectory directory_;
  Retention retention_;
  std::function<void(Removal)> on_removal_;
  std::uint64_t random_;
  std::vector<ArchiveFile> files_;
  std::vector<std::uint64_t> sizes_;       // Of files_.
  SegmentHeader header_;                   // Its previous_hash is the one for the next segment.
  std::set<std::uint64_t> damaged_bases_;  // Their numbers.
  std::uint64_t announced_number_ = 0;     // The oldest file that the latest removal leaves.
  DiskSpace disk_;  // As last measured, without the room that a temporary base will still take.
  OthersGrowth others_;
  std::uint64_t source_bytes_ = 0;
  std::string base_path_;         // Of the latest temporary base, which may be gone.
  std::uint64_t base_bytes_ = 0;  // Its expected size.
};

}  // namespace graftd::store::archive
