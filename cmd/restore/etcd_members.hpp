#pragma once

#include "core/configuration.hpp"

#include <optional>
#include <string>
#include <vector>

namespace graftd::restore {

// Returns the members of an etcd snapshot, given as etcd's JSON records, sorted by name. Skips
// those that never started. Returns nullopt if they are invalid, duplicated or too many.
std::optional<std::vector<UnstartedMember>> parse_etcd_members(
    const std::vector<std::string>& records);

}  // namespace graftd::restore
