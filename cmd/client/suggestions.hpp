#pragma once

#include "cmd/command_spec.hpp"

#include <vector>

namespace graftd {

// Verbs of etcdctl, consul and redis-cli.
std::vector<Habit> client_habits();

// What those have and graftd has not.
std::vector<Lack> client_lacks();

}  // namespace graftd
