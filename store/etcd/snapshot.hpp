#pragma once

#include "core/kv/backup.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// The store/etcd module imports etcd snapshots, so that `graftd restore` can migrate the data of an
// etcd cluster. It converts a snapshot into the chunks of a graftd backup (core/kv/backup.hpp),
// which are then validated and restored like any other backup.
//
// An etcd snapshot is a bbolt database, which bolt_file.hpp parses. `etcdctl snapshot save` appends
// a SHA-256 checksum, which is verified if present. These buckets are read:
//
//   key         every change to a key, by revision; replayed to find the live keys
//   lease       the ID and TTL of each lease
//   meta        the compacted revision, which may be newer than any remaining change
//   authUsers   the users, with their roles and password hashes
//   authRoles   the roles, with their key permissions
//   auth        whether authentication is enabled
//   members     the name, peer URLs and learner flag of each member
//
// Keys keep their value, create revision, modification revision, version and lease. A key whose
// lease is missing from the snapshot is imported without one. Leases start again with their full
// TTL.
//
// The MVCC history is not imported. The caller maps the file into
// memory, and only an index of the live keys is built on the heap. The file is untrusted input, so
// a malformed one produces an error message.

namespace graftd::store::etcd {

// The users and roles of an etcd snapshot, as etcd stores them. Their contents are not validated.
struct AuthData {
  struct User {
    std::string password_hash{};  // bcrypt; empty if the user has no password.
    std::vector<std::string> roles{};
  };

  struct Permission {
    std::string key;
    std::string range_end;
    bool read = false;
    bool write = false;
  };

  bool enabled = false;
  std::map<std::string, User> users{};
  std::map<std::string, std::vector<Permission>> roles{};
};

// Converts etcd's users and roles into the bytes of a kv::AuthRecord.
using AuthEncoder = std::function<std::string(const AuthData&)>;

// Returns true if `bytes` looks like an etcd snapshot: a file from `etcdctl snapshot save`, or the
// `db` file of a stopped etcd member. Checks only the magic number.
bool is_snapshot(std::string_view bytes);

// Converts the etcd snapshot `bytes` into the chunks of a graftd backup and passes them to
// `on_chunk` in order. They contain the leases and the latest version of each key, with its
// revisions, version and lease. Returns nullopt on success, otherwise an error message; the caller
// must then discard the chunks that it has received. Users and roles, if the snapshot has any, are
// included only with `encode_auth`. `members`, unless null, receives the JSON record of each
// member, which is not validated.
kv::BackupError read_snapshot(std::string_view bytes,
                              const kv::BackupReader::ChunkCallback& on_chunk,
                              const AuthEncoder& encode_auth = {},
                              std::vector<std::string>* members = nullptr);

}  // namespace graftd::store::etcd
