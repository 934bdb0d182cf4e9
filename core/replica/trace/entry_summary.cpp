#include "core/replica/trace/entry_summary.hpp"

#include "core/kv/command.hpp"

#include <optional>

namespace graftd::replica {

namespace {

// The maximum number of bytes of a value that a summary includes. The log hash covers all bytes.
constexpr std::size_t value_preview_bytes = 128;

void describe(const kv::Noop&, event::EntrySummary& summary) { summary.op = "noop"; }

void describe(const kv::ChangeConfiguration&, event::EntrySummary& summary) {
  summary.op = "config";
}

void describe(const kv::Put& put, event::EntrySummary& summary) {
  summary.op = "put";
  if (!put.pairs.empty()) {
    summary.key = put.pairs.front().key;
    summary.value = put.pairs.front().value.view().substr(0, value_preview_bytes);
    summary.value_bytes = put.pairs.front().value.size();
  }
}

void describe(const kv::Delete& del, event::EntrySummary& summary) {
  summary.op = "del";
  summary.key = del.key;
}

// The keys that a transaction writes are known only when it is applied.
void describe(const kv::Txn&, event::EntrySummary& summary) { summary.op = "txn"; }

void describe(const kv::SessionWrite& session_write, event::EntrySummary& summary) {
  std::visit([&](const auto& write) { describe(write, summary); }, session_write.write);
}

void describe(const kv::OpenSession&, event::EntrySummary& summary) { summary.op = "open-session"; }

void describe(const kv::CompactHistory&, event::EntrySummary& summary) { summary.op = "compact"; }

void describe(const kv::LeaseCheckpoint&, event::EntrySummary& summary) {
  summary.op = "lease-checkpoint";
}

void describe(const kv::SetAlarm&, event::EntrySummary& summary) { summary.op = "alarm"; }

void describe(const kv::SetAuth&, event::EntrySummary& summary) { summary.op = "set-auth"; }

void describe(const kv::BumpRevision&, event::EntrySummary& summary) {
  summary.op = "bump-revision";
}

}  // namespace

event::EntrySummary summarize_entry(const Entry& entry) {
  event::EntrySummary summary{.index = entry.index, .term = entry.term, .log_hash = entry.log_hash};
  const std::optional<kv::Command> command = kv::decode_command(entry.payload);
  if (!command) {
    summary.op = "unreadable";
  } else {
    std::visit([&](const auto& alternative) { describe(alternative, summary); }, *command);
  }
  return summary;
}

}  // namespace graftd::replica
