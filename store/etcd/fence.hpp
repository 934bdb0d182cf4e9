#pragma once

#include "store/data_directory.hpp"

#include <string>

// The fence keeps etcd from serving an empty or outdated store from a directory that graftd uses.
// In the place of etcd's database is a symbolic link to a directory, so etcd exits when it starts,
// and a script that copies the database as a backup fails. That directory has one file, so the
// fence survives tools that follow links or drop empty directories.

namespace graftd::store::etcd {

// etcd's database and its name behind the fence, relative to DATA-DIR/member.
constexpr const char* database_file = "snap/db";
constexpr const char* fenced_database_file = "snap/db.etcd";

// Returns true if the fence is up in `member_directory`.
bool has_fence(const std::string& member_directory);

// Returns the path of a file that a `cp` or `mv` to etcd's database has put into the fence, or an
// empty string.
std::string find_file_in_fence(const std::string& member_directory);

// Returns true if `member_directory` has a database on which etcd would start.
bool has_unfenced_database(const std::string& member_directory);

// Puts up the fence, unless it is there, and keeps etcd's database as `fenced_database_file`.
// Durable on return; after a crash, etcd either starts on its data or not at all. Throws
// StoreError.
void fence(DataDirectory& directory);

// Returns the shell command with which an operator takes the fence down.
std::string unfence_command(const std::string& member_directory);

}  // namespace graftd::store::etcd
