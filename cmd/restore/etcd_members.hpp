#pragma once

#include "core/configuration.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::restore {

// Returns the members of an etcd snapshot, given as etcd's JSON records, sorted by name. Skips
// those that never started. Returns nullopt if they are invalid, duplicated or too many.
std::optional<std::vector<UnstartedMember>> parse_etcd_members(
    const std::map<std::string, std::string>& records);

// Parses a list of the form NAME=PEER-URL,... and returns it sorted by name. Throws
// cli::UsageError.
std::vector<UnstartedMember> parse_initial_cluster(const std::string& text);

}  // namespace graftd::restore
