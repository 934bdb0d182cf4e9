#pragma once

#include "store/file.hpp"

#include <optional>
#include <string>
#include <string_view>

// Checks the bytes of raft.db's write-ahead log (WAL) before SQLite opens it.
//
// SQLite treats the first invalid frame as the end of the WAL. That is correct for a transaction
// that a crash interrupted. But if a durable transaction was corrupted later, SQLite would silently
// drop it and all that follow (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based
// Storage", FAST 2018).
//
// The two cases can be distinguished because every commit is fsynced, so only the last transaction
// can be torn. An invalid frame that is followed by a later transaction is corruption. Only
// the file `synced` (files.hpp) reveals corruption of the very last transaction.

namespace graftd::store::log {

// Returns true if `wal`, the contents of a WAL file, is empty or all zeros, so that it holds no
// committed transaction.
bool is_unused_wal(std::string_view wal);

// Returns true if `wal`, the contents of a WAL file, has an invalid header or no complete
// transaction. Such a WAL must be truncated before use. Otherwise SQLite would overwrite it from
// the start with the same salts (the values that mark a frame as current), and leftover frames
// would look like later transactions.
bool lacks_complete_transaction(std::string_view wal);

// Returns a description of the corruption in `wal`, the contents of a WAL file: an invalid header,
// or an invalid frame followed by a later transaction. Returns nullopt if the WAL is intact or only
// its last transaction is torn, as after a crash.
std::optional<std::string> find_wal_corruption(std::string_view wal);

// Reads the header and the committed frames [first, end) of `wal` from the disk. Throws
// CorruptionError if one is invalid.
void verify_wal_frames(File& wal, std::size_t page_bytes, std::size_t first, std::size_t end);

// Returns `wal` with a valid header and the checksums of what its frames contain now, so that
// SQLite reads on behind a corruption. Only for salvage, which verifies each row on its own.
std::string recompute_wal_checksums(std::string wal);

}  // namespace graftd::store::log
