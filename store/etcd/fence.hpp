#pragma once

#include "store/data_directory.hpp"

#include <optional>
#include <string>
#include <string_view>

// The fence keeps etcd from serving an empty or outdated store from a directory that graftd uses.
// In the place of etcd's database is a text file, so etcd exits when it starts. Launchers evict a
// member unless `snap/db` is a regular file and `wal` is a directory, so both always exist.

namespace graftd::store::etcd {

// etcd's database and its name behind the fence, relative to DATA-DIR/member.
constexpr const char* database_file = "snap/db";
constexpr const char* fenced_database_file = "snap/db.etcd";

// The first line of the fence. No later format may change it.
constexpr std::string_view fence_header = "This is graftd's fence, not a database of etcd.\n";

// Says why a command cannot use the fence, or a copy of it.
constexpr const char* fence_explanation =
    "it is graftd's fence, a text file that takes the place of member/snap/db to keep etcd from "
    "starting, and has no data; take backups with `etcdctl snapshot save` or `graftd export`";

// Returns true if the file `path` is the fence or a copy of it.
bool is_fence(const std::string& path);

// Returns true if the fence is up in `member_directory`.
bool has_fence(const std::string& member_directory);

// Returns the path of a snapshot that has replaced the fence, or an empty string.
std::string find_file_in_fence(const std::string& member_directory);

// Returns true if `member_directory` has a database on which etcd would start. Throws StoreError if
// the file in its place cannot be read, because it may just as well be the fence.
bool has_unfenced_database(const std::string& member_directory);

// Returns a message if the file in the place of the fence is unreadable, or is neither the fence
// nor a database of etcd. Call it only for a directory that has graftd's data.
std::optional<std::string> find_fence_damage(const std::string& member_directory);

// What to do about the message of find_fence_damage().
constexpr const char* fence_damage_advice =
    "; it has none of graftd's data, so unless etcd has run here since graftd did, move it out of "
    "the directory, and try again";

// Puts up the fence, and keeps etcd's database as `fenced_database_file`. Durable on return; after
// a crash, etcd either starts on its data or not at all. Throws StoreError.
void fence(DataDirectory& directory);

// Returns the shell command with which an operator takes the fence down.
std::string unfence_command(const std::string& member_directory);

}  // namespace graftd::store::etcd
