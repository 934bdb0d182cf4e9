#pragma once

#include "store/archive/archive.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The keys of an archive at one moment. These functions throw ArchiveError.

namespace graftd::store::archive {

// One key at a moment.
struct KeyState {
  Version version{};  // The latest one, which may be a delete.
  // The size of its older versions in the moment's base and since then, as etcd's quota counts it.
  std::uint64_t history_bytes = 0;
};

using State = std::map<std::string, KeyState, std::less<>>;

// Returns the keys at `moment` that `selects` accepts, and `with_deleted` also those that were
// deleted since the history of its base begins. Verifies all files that lead to the moment, and
// that the versions of each selected key are consecutive.
State read_state(Archive& archive,
                 const Moment& moment,
                 const std::function<bool(std::string_view key)>& selects,
                 bool with_deleted = false);

// Calls `visit` with the position and the value of each of `versions`, in the order that reads each
// file once. Skips null pointers.
void for_each_value(Archive& archive,
                    const std::vector<const Version*>& versions,
                    const std::function<void(std::size_t index, std::string_view value)>& visit);

// Returns a hash of one change, and of the key that a put leaves.
Digest digest_of_change(std::string_view key, const Version& version, std::string_view value);

// Returns a hash of all keys at `moment`, with their values, revisions, versions and lease IDs.
Digest digest_at(Archive& archive, const Moment& moment);

// Passes an etcd snapshot of `moment` to `write`, piece by piece, and returns the number of keys.
// The snapshot has no history and no alarms. Its users and members are those of the moment's base.
// A lease that ended before the archiver could ask for its TTL gets 60 seconds.
std::size_t export_snapshot(Archive& archive,
                            const Moment& moment,
                            const std::function<void(std::string_view)>& write);

}  // namespace graftd::store::archive
