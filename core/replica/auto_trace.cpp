#include "core/replica/auto_trace.hpp"

#include "core/kv/command.hpp"

#include <algorithm>
#include <span>

namespace graftd::replica {

namespace {

void erase_keys_and_values(event::Body& body) {
  if (auto* append = std::get_if<event::LogAppend>(&body)) {
    for (event::EntrySummary& entry : append->entries) {
      entry.key.clear();
      entry.value.clear();
      entry.value_bytes = 0;
    }
  } else if (auto* txn = std::get_if<event::TxnApply>(&body)) {
    txn->keys.clear();
  } else if (auto* request = std::get_if<event::ClientRequest>(&body)) {
    request->client = {};
    request->key.clear();
    request->range_end.clear();
    request->value.clear();
    request->value_bytes = 0;
  } else if (auto* response = std::get_if<event::ClientResponse>(&body)) {
    if (!response->value.empty()) {
      response->index = {};  // An index without a value would denote a write.
    }
    response->value.clear();
    response->error.clear();
    response->watch_events.clear();
  } else if (auto* hit = std::get_if<event::FaultHit>(&body)) {
    hit->text.clear();
  }
}

}  // namespace

bool changes_auth_state(const Entry& entry) {
  return kv::without_prefix(entry.payload)
      .starts_with(static_cast<char>(kv::CommandKind::set_auth));
}

AutoTrace::AutoTrace(const Options& options,
                     const raft::State& raft,
                     const AppliedState& state,
                     event::Recorder& recorder)
    : is_enabled_(options.is_trace_automatic), raft_(raft), state_(state), recorder_(recorder) {
  if (!is_enabled_) {
    return;
  }
  recorder_.omit_idle_heartbeats();
  if (has_users(state_.index().next())) {
    recorder_.set_trace(event::TraceLevel::core);
  }
}

bool AutoTrace::has_users(Index first) const {
  for (Index index = first; raft_.log.contains(index); index = index.next()) {
    if (changes_auth_state(raft_.log.at(index))) {
      return true;
    }
  }
  return state_.store().auth().revision != Revision{};
}

void AutoTrace::limit(StepContext& ctx, std::size_t earlier_events, bool has_recovered) {
  const std::span<event::Event> events = std::span(ctx.events).subspan(earlier_events);
  Index first_appended = raft_.log.last_index().next();
  for (const event::Event& event : events) {
    if (const auto* append = std::get_if<event::LogAppend>(&event.body)) {
      first_appended = std::min(first_appended, append->first);
    }
  }
  const bool must_lower = has_users(first_appended);
  if (must_lower || !has_recovered) {
    for (event::Event& event : events) {
      erase_keys_and_values(event.body);
    }
  }
  if (must_lower) {
    recorder_.set_trace(event::TraceLevel::core);
    recorder_.record(
        ctx,
        event::LogLine{.level = "info",
                       .module = "trace",
                       .message = "stopped the full trace because the cluster has users",
                       .fields = {}});
  }
}

}  // namespace graftd::replica
