#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

// The room that an archive has on its file system, which it may share with its source.

namespace graftd::store::archive {

// The space of a file system, from statvfs(3).
struct DiskSpace {
  std::uint64_t capacity_bytes = 0;
  std::uint64_t used_bytes = 0;
  std::uint64_t available_bytes = 0;  // For an unprivileged user.
  std::uint64_t used_inodes = 0;
  bool lacks_inodes = false;  // The few that are left should stay for other programs.
};

// Measures the file system of `path`. One that reports no size counts as practically unlimited.
// Throws std::system_error.
DiskSpace measure_disk(const std::string& path);

// Returns the bytes to leave free by default: a tenth of the disk, within 512 MiB and 4 GiB, or
// else the source's database plus 256 MiB if that is more, but at most half of the disk. etcd keeps
// six log files of 64 MB, and can crash if it lacks room for the copy that defragments its
// database.
std::uint64_t default_reserve(std::uint64_t capacity_bytes, std::uint64_t source_bytes);

// Returns the room that a file of `bytes` takes. An idle archive has 60,000 files of 200 bytes.
std::uint64_t allocated_bytes(std::uint64_t bytes);

// Thrown instead of writing a file that would take a part of the reserve.
struct NoRoom : std::runtime_error {
  enum class Cause : std::uint8_t { disk_too_small, other_programs, no_inodes };

  NoRoom(std::uint64_t bytes, Cause why)
      : std::runtime_error("the disk has no room"), needed_bytes(bytes), cause(why) {}

  std::uint64_t needed_bytes;
  Cause cause;
};

// Decides whether the archive or other programs are filling a disk, without I/O. If the archive
// gave way to a program that keeps writing, it would lose its history and the disk would still fill
// up.
//
// It counts the bytes that other programs have taken. Growth of the archive beyond its largest size
// so far is deducted, since whichever has grown more of late is the one that fills the disk.
struct OthersGrowth {
  // Begins to count without earlier observations.
  // The archiver never enters its reserve. So if the disk is already that full, other programs are
  // responsible, unless they have hardly any files there.
  static OthersGrowth estimate(const DiskSpace& disk,
                               std::uint64_t archive_bytes,
                               std::uint64_t reserve_bytes);

  void observe(const DiskSpace& disk, std::uint64_t archive_bytes);

  // Returns true if other programs have taken more than a tenth of the archive's largest size.
  // Without that tolerance, one line in a log file would stop an archive that is at its limit.
  bool is_significant() const { return taken_bytes > tolerance_bytes(); }

  std::uint64_t tolerance_bytes() const { return peak_bytes / 10; }

  std::uint64_t peak_bytes = 0;
  std::uint64_t room_bytes = 0;  // The archive plus the free space, as last observed.
  std::uint64_t taken_bytes = 0;
};

// Returns `a` - `b`, or 0 if `b` is larger.
constexpr std::uint64_t excess(std::uint64_t a, std::uint64_t b) { return a > b ? a - b : 0; }

}  // namespace graftd::store::archive
