#include "store/archive/disk_space.hpp"

#include <algorithm>
#include <cerrno>
#include <sys/statvfs.h>
#include <system_error>

namespace graftd::store::archive {

DiskSpace measure_disk(const std::string& path) {
  constexpr std::uint64_t unlimited_bytes = std::uint64_t{1} << 60;
  constexpr std::uint64_t reserved_inodes = 1000;
  struct statvfs info{};
  if (::statvfs(path.c_str(), &info) != 0) {
    throw std::system_error(errno, std::generic_category(), "cannot measure the disk of " + path);
  }
  if (info.f_blocks == 0) {
    return {.capacity_bytes = unlimited_bytes, .available_bytes = unlimited_bytes};
  }
  return {
      .capacity_bytes = info.f_blocks * info.f_frsize,
      .used_bytes = excess(info.f_blocks, info.f_bfree) * info.f_frsize,
      .available_bytes = info.f_bavail * info.f_frsize,
      .used_inodes = excess(info.f_files, info.f_ffree),
      .lacks_inodes = info.f_favail < std::min<std::uint64_t>(reserved_inodes, info.f_files / 2)};
}

std::uint64_t default_reserve(std::uint64_t capacity_bytes, std::uint64_t source_bytes) {
  constexpr std::uint64_t bytes_min = std::uint64_t{512} << 20;
  constexpr std::uint64_t bytes_max = std::uint64_t{4} << 30;
  const std::uint64_t share_bytes = std::clamp(capacity_bytes / 10, bytes_min, bytes_max);
  const std::uint64_t defragmentation_bytes = source_bytes + (256 << 20);
  return std::min(std::max(share_bytes, defragmentation_bytes), capacity_bytes / 2);
}

std::uint64_t allocated_bytes(std::uint64_t bytes) {
  constexpr std::uint64_t block_bytes = 4096;
  return (bytes + block_bytes - 1) / block_bytes * block_bytes;
}

OthersGrowth OthersGrowth::estimate(const DiskSpace& disk,
                                    std::uint64_t archive_bytes,
                                    std::uint64_t reserve_bytes) {
  OthersGrowth growth{.peak_bytes = archive_bytes,
                      .room_bytes = archive_bytes + disk.available_bytes};
  if (disk.available_bytes < reserve_bytes) {
    const std::uint64_t others_bytes = excess(disk.used_bytes, archive_bytes);
    growth.taken_bytes =
        std::min(others_bytes, reserve_bytes - disk.available_bytes + growth.tolerance_bytes());
  }
  return growth;
}

void OthersGrowth::observe(const DiskSpace& disk, std::uint64_t archive_bytes) {
  const std::uint64_t new_room_bytes = archive_bytes + disk.available_bytes;
  taken_bytes = excess(taken_bytes + room_bytes, new_room_bytes);
  room_bytes = new_room_bytes;
  if (archive_bytes > peak_bytes) {
    taken_bytes = excess(taken_bytes, archive_bytes - peak_bytes);
    peak_bytes = archive_bytes;
  }
}

}  // namespace graftd::store::archive
