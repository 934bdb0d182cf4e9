#pragma once

#include "store/data_directory.hpp"
#include "store/sqlite.hpp"

#include <functional>
#include <string>
#include <string_view>

// File-level operations that raft.db and state.db share: creation, checks and error reporting.

namespace graftd::store {

// Creates the database file `name` in `directory` and calls `initialize` to fill it. The database
// is built under a temporary name and renamed last, so after a crash it is either complete or
// absent. Durable on return. Throws StoreError or, if the disk is full, NoSpaceError.
void create_database(DataDirectory& directory,
                     const std::string& name,
                     Journal journal,
                     const std::function<void(Database&)>& initialize);

// Returns true if `header`, the first 100 bytes of a file, is the header of a SQLite database as
// graftd creates them with `journal`. Check this before opening a file, because SQLite
// treats an empty file as a new database.
bool has_valid_header(std::string_view header, Journal journal);

// Runs `read`, which reads the database file `name`, and converts its storage exceptions into a
// StoreError for the operator. If the error indicates corruption, calls `on_corruption` with a text
// such as "is damaged: ..."; that callback must throw the StoreError itself.
void with_read_errors_translated(
    const DataDirectory& directory,
    const std::string& name,
    const std::function<void()>& read,
    const std::function<void(const std::string& problem)>& on_corruption);

// Runs SQLite's quick_check and throws CorruptionError if the structure of any page is invalid.
// Call it after the rows have been verified: it finds corruption outside the rows, which otherwise
// only a later write would hit.
void check_page_integrity(Database& database);

// Rereads the header of an open database. Throws CorruptionError if the next start would reject it.
void verify_header(Database& database, Journal journal);

}  // namespace graftd::store
