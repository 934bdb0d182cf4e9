#pragma once

#include "core/auth/auth_state.hpp"
#include "core/kv/auth_record.hpp"

#include <map>
#include <string>
#include <vector>

// Converts users and roles between graftd's form and etcd's. No user gains access either way.

namespace graftd::store::etcd {

// The content of etcd's buckets `auth`, `authRoles` and `authUsers`.
struct AuthBuckets {
  using Bucket = std::map<std::string, std::string>;

  Bucket settings{};
  Bucket roles{};
  Bucket users{};

  // Returns a hash that changes whenever etcd changes a user, a role or whether they are enforced.
  Digest digest() const;
  // Returns etcd's auth revision, or 0 if there is none.
  std::uint64_t revision() const;
};

// The users and roles of a snapshot in graftd's form.
struct Users {
  auth::AuthState state{};
  // The users who lose their password, because is_supported_bcrypt() rejects its hash.
  std::vector<std::string> dropped_passwords{};
};

// Administrators get etcd's role "root". Tokens and the permissions that etcd lacks are left out.
AuthBuckets to_etcd(const auth::AuthState& state, Revision auth_revision);

// A role that etcd calls "admin" keeps only its key permissions, and undefined roles and empty key
// ranges are left out. Throws CorruptFileError if a record is malformed.
Users from_etcd(const AuthBuckets& buckets);

}  // namespace graftd::store::etcd
