#pragma once

#include "core/raft/effects.hpp"
#include "store/data_directory.hpp"
#include "store/log/files.hpp"
#include "store/log/incarnations_file.hpp"

#include <optional>
#include <string_view>

// Makes a directory usable after LogStore::open() has thrown DamagedFileError. core/formation
// decides when that is safe. All functions throw StoreError.

namespace graftd::store::log {

// The suffixes of the files of a damaged log: during a repair, and after a force has ended one.
constexpr const char* damaged_suffix = ".damaged";
constexpr const char* kept_suffix = ".kept";

// What can still be read of a log and its small files.
struct Remains {
  IdentityFile owner{};      // Derived from the log if the `identity` file is damaged.
  raft::RecoveredLog log{};  // The entries before the first defect.
  bool is_log_intact = false;
  bool is_synced_file_readable = false;
  IncarnationsFile incarnations{};  // Empty if that file is damaged.
  bool has_read_error = false;      // Another attempt may find more.
};

// Returns nullopt if neither the `identity` file nor an intact log shows whose directory this is.
// Changes no file.
std::optional<Remains> read_remains(const DataDirectory& directory,
                                    std::uint64_t memory_max = UINT64_MAX);

// Records that the incarnations up to at least `lost` may have lost writes, and writes the small
// files again. Then renames the files of a damaged log to NAME.damaged, and creates an empty log
// with `hard_state`. After a crash, the next start finds the damage again or the record of the
// loss.
void repair(DataDirectory& directory,
            const Remains& remains,
            Incarnation lost,
            const raft::HardState& hard_state);

// Deletes the files that repair() has set aside. The log may be open in another thread.
void remove_damaged_files(DataDirectory& directory);

// Renames those files to NAME.kept, which nothing deletes. Returns false if there are none.
bool keep_damaged_files(DataDirectory& directory);

// Returns true if `name` is that of a file of the log with one of the two suffixes.
bool is_set_aside(std::string_view name);

// Replaces the log with the files that have `suffix`, so that a salvage can read them. Returns
// false if there are none. Requires: `directory` is a copy.
bool put_back(DataDirectory& directory, const char* suffix);

}  // namespace graftd::store::log
