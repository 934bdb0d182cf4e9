#pragma once

#include "store/archive/archive.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::store::archive {

// Reads all files, replays each base and its segments, and compares the result with the next base.
// Returns a message for each file that is missing, damaged or inconsistent. The loss of the newest
// files cannot be told from an archiver that has stopped earlier.
std::vector<std::string> verify(Archive& archive);

// How much of each file find_damage() reads.
enum class Check : std::uint8_t {
  sizes,     // Its header, which says how long it must be.
  contents,  // All of it, from the disk rather than from the page cache.
};

// Checks the files that a restore of `moment` needs. Returns a message about the first one that is
// gone, unreadable or damaged, or nullopt.
std::optional<std::string> find_damage(Archive& archive, const Moment& moment, Check check);

// Returns true if the base at `path` matches its checksum, as it is on the disk.
bool is_intact_base(const std::string& path);

// Replaces the cached pages of a file with what the disk has. Call it before mapping a file that
// may have a bad sector, which would raise SIGBUS there. Throws ArchiveError.
void reread_from_disk(const std::string& path);

}  // namespace graftd::store::archive
