#include "core/replica/entry_summary.hpp"

#include "core/kv/command.hpp"

#include <optional>

namespace graftd {

namespace {

// What the stream shows of a value; the hash covers all of it.
constexpr std::size_t shown_bytes_max = 128;

void describe(const Noop&, event::EntrySummary& summary) { summary.op = "noop"; }

void describe(const ChangeConfiguration&, event::EntrySummary& summary) { summary.op = "config"; }

void describe(const Put& put, event::EntrySummary& summary) {
  summary.op = "put";
  if (!put.pairs.empty()) {
    summary.key = put.pairs.front().key;
    summary.value = put.pairs.front().value.substr(0, shown_bytes_max);
    summary.value_bytes = put.pairs.front().value.size();
  }
}

void describe(const Delete& del, event::EntrySummary& summary) {
  summary.op = "del";
  summary.key = del.key;
}

// What it wrote is decided when it is applied.
void describe(const KeyTransaction&, event::EntrySummary& summary) { summary.op = "txn"; }

void describe(const InSession& it, event::EntrySummary& summary) {
  std::visit([&](const auto& write) { describe(write, summary); }, it.write);
}

void describe(const CompactHistory&, event::EntrySummary& summary) { summary.op = "compact"; }

void describe(const LeaseCheckpoint&, event::EntrySummary& summary) {
  summary.op = "lease-checkpoint";
}

void describe(const BumpRevision&, event::EntrySummary& summary) { summary.op = "bump-revision"; }

}  // namespace

event::EntrySummary summary_of(const Entry& entry) {
  event::EntrySummary summary{.index = entry.index, .term = entry.term, .chain = entry.chain};
  const std::optional<Command> command = decode_command(entry.payload);
  if (!command) {
    summary.op = "unreadable";
  } else {
    std::visit([&](const auto& it) { describe(it, summary); }, *command);
  }
  return summary;
}

}  // namespace graftd
