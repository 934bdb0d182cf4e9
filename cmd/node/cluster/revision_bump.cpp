#include "cmd/node/cluster/revision_bump.hpp"

#include "core/kv/revision_clock.hpp"
#include "core/time/time_format.hpp"

#include <fmt/format.h>

#include <chrono>
#include <variant>

namespace graftd::node {

namespace {

// Returns a lower bound for the revision after the last entry. Only applying the writes would tell
// which of them create a revision, so they are left out. A jump from this bound overshoots the
// clock by one revision for each, which the clock makes up in 20 microseconds.
Revision revision_without_writes(const replica::RecoveredState& recovered) {
  Revision revision = recovered.snapshot.state_machine.revisions().current;
  for (const Entry& entry : recovered.entries) {
    if (entry.index <= recovered.snapshot.metadata.position.index) {
      continue;
    }
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    if (command && std::holds_alternative<kv::BumpRevision>(*command)) {
      revision = kv::bumped_revision(revision, std::get<kv::BumpRevision>(*command));
    }
  }
  return revision;
}

}  // namespace

ForcedBump plan_forced_bump(const replica::RecoveredState& recovered, kv::BumpRevision requested) {
  const Revision old = revision_without_writes(recovered);
  ForcedBump bump{.command = requested, .revision = kv::restored_revision(old, 0, requested)};
  if (requested.amount != 0) {
    bump.command.amount = bump.revision.value - old.value;
  }
  return bump;
}

std::optional<std::string> revision_lead_warning(Revision revision) {
  const Duration until = kv::time_of_revision(revision).time_since_epoch();
  // In the nanoseconds of the system clock, a distant time would overflow.
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  if (until <= std::chrono::duration_cast<Duration>(now)) {
    return std::nullopt;
  }
  return fmt::format(
      "revision {} is ahead of the clock until {}; if you restore a backup before then, give a "
      "bump that leads past the latest revision, or revisions can go backward",
      revision.value,
      format_rfc3339(std::chrono::ceil<std::chrono::seconds>(until).count()));
}

}  // namespace graftd::node
