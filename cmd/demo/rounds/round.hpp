#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

// `graftd demo -faults` runs a program once in each round. A round has one kind of fault, because
// faults hide each other: after a failed write, for example, a program writes nothing that its
// broken watch could miss.
//
//   round.hpp    the rounds, each with the rule that programs must follow
//   history.hpp  learns from the events of the nodes what the fault did to the program
//   report.hpp   the text for the terminal
//
// cmd/demo/run_rounds.hpp starts a cluster for each round, injects its fault and runs the program.

namespace graftd::demo {

enum class RoundKind : std::uint8_t { lose, late, watch, lease, stale };

struct Round {
  RoundKind kind;
  std::string_view name;  // Except for `stale`, the operand of `graftd chaos clients`.
  std::string_view rule;
};

inline constexpr auto all_rounds = std::to_array<Round>({
    {RoundKind::lose,
     "lose",
     "A write that ends with an error may have been applied. Before you repeat it or treat it as "
     "failed, find out: write a unique receipt in the same transaction, and look for that "
     "receipt."},
    {RoundKind::late,
     "late",
     "A write that timed out can still be applied later, even after you have repeated it, read the "
     "key or released a lock. Write in a transaction that compares the revision that you read, or "
     "your lock's key, so that a late copy changes nothing."},
    {RoundKind::watch,
     "watch",
     "A watch can begin late, break, and find its history compacted. Read the keys, watch from the "
     "revision after that read, resume after the last event that you got, and read the keys again "
     "if the watch is canceled."},
    {RoundKind::lease,
     "lease",
     "A lease can expire while its owner still runs and has seen no error. Trust it only until one "
     "TTL after you sent the last confirmed keep-alive, let your writes compare a key that has the "
     "lease, and create the lease and its keys again after it has expired."},
    {RoundKind::stale,
     "stale",
     "A serializable read or a watch can lag behind a write that was already acknowledged. Where a "
     "decision depends on the latest value, use the default, linearizable read."},
});

// Returns the round with this name, or null.
inline const Round* find_round(std::string_view name) {
  const auto* found = std::ranges::find(all_rounds, name, &Round::name);
  return found == all_rounds.end() ? nullptr : found;
}

}  // namespace graftd::demo
