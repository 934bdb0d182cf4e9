#pragma once

#include "core/kv/request.hpp"
#include "net/auth/auth_state.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

// Which keys a request reaches, in whatever protocol it came.

namespace graftd::auth {

// Ranges that begin before all keys begin behind the roster. False: it names the roster itself.
[[nodiscard]] bool exclude_auth_key(kv::Request& request);

struct KeyAccess {
  std::vector<kv::KeyRange> read_ranges;  // or compared: that tells as much
  std::vector<kv::KeyRange> write_ranges;
  // Whose keys it ends, keeps alive or joins: that is writing them. Or, for `shows_leases`, tells.
  std::set<LeaseId> leases;
  bool inspects_leases = false;
  bool grants_lease = false;
};

// Of a transaction both ways, whichever it will go.
KeyAccess key_access_of(const kv::Request& request);

// Whether it is carried out by the leader, or confirmed by it.
bool involves_leader(const kv::Request& request);

// All of them: several grants may hold a range together. `rights` are as rights_of() gives them.
bool can_read(const Permissions& permissions, const kv::KeyRange& range);
bool can_write(const Permissions& permissions, const kv::KeyRange& range);

// "write \"a\"": what of it is not allowed, besides the keys of leases. Nothing: all is.
std::optional<std::string> first_denied_access(const Permissions& permissions,
                                               const KeyAccess& access);

}  // namespace graftd::auth
