#pragma once

#include "core/kv/command.hpp"
#include "core/replica/base/effects.hpp"

#include <optional>
#include <string>

namespace graftd::node {

// The revision jump of a forced new cluster.
struct ForcedBump {
  kv::BumpRevision command;  // To be appended to the log.
  Revision revision;         // The store reaches at least this revision.
};

// Plans the jump for a node that will commit all entries of `recovered`. `requested.amount` is a
// minimum, as in kv::restored_revision(). In a log entry it is exact, so the command has the whole
// distance.
ForcedBump plan_forced_bump(const replica::RecoveredState& recovered, kv::BumpRevision requested);

// Returns a warning that says until when `revision` is ahead of the clock, or nullopt if it is not.
std::optional<std::string> revision_lead_warning(Revision revision);

}  // namespace graftd::node
