#pragma once

#include "store/data_directory.hpp"
#include "store/sqlite.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace graftd::store {

// What raft.db and state.db have in common as files: how one comes to be, and what is told of one
// that cannot be read.

// A database that is complete and durable, or none: it gets its name last.
void create_database(DataDirectory& directory,
                     const std::string& name,
                     const std::function<void(Database&)>& initialize);

// Whether a file that begins so is a database as graftd makes them. SQLite would take an empty one
// for a new database.
bool has_valid_header(std::string_view header);

// Calls `read`, and makes a StoreError of what is wrong; `refuse` throws the one for damage.
void with_read_errors_translated(
    const DataDirectory& directory,
    const std::string& name,
    const std::function<void()>& read,
    const std::function<void(const std::string& problem)>& on_corruption);

// Of what is read already: SQLite's own look at all pages. LogDamage for a flaw where no row is:
// the next write would find it.
void check_page_integrity(Database& database);

}  // namespace graftd::store
