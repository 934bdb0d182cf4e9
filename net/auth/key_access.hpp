#pragma once

#include "core/kv/request.hpp"
#include "net/auth/auth_state.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

// Which keys a request reaches, in whatever protocol it came.

namespace graftd {

// Ranges that begin before all keys begin behind the roster. False: it names the roster itself.
[[nodiscard]] bool keep_off_roster(Request& request);

struct KeyReach {
  std::vector<KeyRange> read;  // or compared: that tells as much
  std::vector<KeyRange> written;
  // Whose keys it ends, keeps alive or joins: that is writing them. Or, for `shows_leases`, tells.
  std::set<LeaseId> leases;
  bool shows_leases = false;
  bool grants_lease = false;
};

// Of a transaction both ways, whichever it will go.
KeyReach reach_of(const Request& request);

// Whether it is carried out by the leader, or confirmed by it.
bool goes_to_leader(const Request& request);

// All of them: several grants may hold a range together. `rights` are as rights_of() gives them.
bool may_read(const Rights& rights, const KeyRange& keys);
bool may_write(const Rights& rights, const KeyRange& keys);

// "write \"a\"": what of it is not allowed, besides the keys of leases. Nothing: all is.
std::optional<std::string> trespass_of(const Rights& rights, const KeyReach& reach);

}  // namespace graftd
