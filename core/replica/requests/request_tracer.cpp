#include "core/replica/requests/request_tracer.hpp"

#include "core/base/overloaded.hpp"
#include "core/kv/command.hpp"
#include "core/replica/requests/request_traits.hpp"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

namespace graftd::replica {

namespace {

constexpr std::size_t traced_keys_max = 16;
constexpr std::size_t traced_value_bytes_max = 128;

std::span<const kv::WatchEvent> traced_events(const std::vector<kv::WatchEvent>& events) {
  return {events.data(), std::min(events.size(), traced_keys_max)};
}

// A trace is not worth a disk read, so it omits a value that has left the memory.
std::string preview_of(kv::Value value) {
  return std::string(value.load_if_resident() ? value.view().substr(0, traced_value_bytes_max)
                                              : "");
}

event::WrittenKey to_written_key(const kv::WatchEvent& event) {
  event::WrittenKey key{.key = event.key.str()};
  if (event.current) {
    key.value = preview_of(event.current->value);
    key.value_bytes = event.current->value.size();
    key.lease = event.current->metadata.lease;
  } else {
    key.deleted = true;
  }
  return key;
}

// Adds the leases that the transaction granted and revoked to the event.
void add_lease_changes(event::TxnApply& traced,
                       const Entry& entry,
                       const kv::TxnResult& txn_result) {
  const std::optional<kv::Command> command = kv::decode_command(entry.payload);
  const kv::Txn* txn = command ? kv::find_txn(*command) : nullptr;
  if (txn == nullptr) {
    return;
  }
  for (const kv::Operation& operation : txn_result.succeeded ? txn->then_ops : txn->else_ops) {
    if (const auto* revoke = std::get_if<kv::RevokeLeaseOp>(&operation)) {
      traced.revoked_leases.push_back(revoke->id);
      traced.is_expiry = revoke->as_of != Index{};
    }
  }
  for (const kv::OperationResult& result : txn_result.results) {
    if (const auto* grant = std::get_if<kv::GrantLeaseResult>(&result)) {
      traced.granted_leases.emplace_back(grant->id, grant->ttl);
    }
  }
}

// ---- What a request is about ----

std::string_view name_of(kv::ReadConsistency consistency) {
  return consistency == kv::ReadConsistency::local ? "local" : "linearizable";
}

void trace_put(event::ClientRequest& traced, const kv::PutOp& put) {
  traced.key = put.key;
  traced.value = put.value.view().substr(0, traced_value_bytes_max);
  traced.value_bytes = put.value.size();
}

// Traces the first operation of `txn` that writes. Returns false if it has none.
bool trace_first_write(event::ClientRequest& traced, const kv::Txn& txn) {
  const auto trace = [&](const kv::Operation& operation) {
    if (const auto* put = std::get_if<kv::PutOp>(&operation)) {
      trace_put(traced, *put);
    } else if (const auto* update = std::get_if<kv::UpdateOp>(&operation)) {
      traced.key = update->key;
    } else if (const auto* del = std::get_if<kv::DeleteRangeOp>(&operation)) {
      trace_range(traced, del->range);
    } else if (const auto* revoke = std::get_if<kv::RevokeLeaseOp>(&operation)) {
      traced.lease = revoke->id;
    } else {
      const auto* nested = std::get_if<kv::NestedTxn>(&operation);
      return nested != nullptr && trace_first_write(traced, nested->nested.front());
    }
    return true;
  };
  return std::ranges::any_of(txn.then_ops, trace) || std::ranges::any_of(txn.else_ops, trace);
}

void trace_txn_request(event::ClientRequest& traced, const kv::TxnRequest& request) {
  const kv::Txn& txn = request.txn;
  if (trace_first_write(traced, txn)) {
    return;
  }
  if (kv::is_read_only(txn)) {
    traced.consistency = name_of(request.consistency);
  }
  const auto* read = txn.then_ops.empty() ? nullptr : std::get_if<kv::RangeOp>(txn.then_ops.data());
  if (read != nullptr) {
    trace_range(traced, read->range);
  } else if (!txn.comparisons.empty()) {
    trace_range(traced, txn.comparisons.front().range);
  }
}

void trace_subject(event::ClientRequest& traced, const kv::Request& request) {
  std::visit(
      Overloaded{
          [&](const kv::GetRequest& get) {
            traced.key = get.key;
            traced.consistency = name_of(get.consistency);
          },
          [&](const kv::RangeRequest& range) {
            trace_range(traced, range.range);
            traced.revision = range.revision;
            traced.consistency = range.continue_at ? "" : name_of(range.consistency);
          },
          [&](const kv::PagesRequest& pages) { trace_range(traced, pages.ranges.front().range); },
          [&](const kv::PutRequest& put) {
            if (!put.pairs.empty()) {
              trace_put(traced, put.pairs.front());
            }
          },
          [&](const kv::DeleteRequest& del) { traced.key = del.key; },
          [&](const kv::TxnRequest& txn) { trace_txn_request(traced, txn); },
          [&](const kv::WatchRequest& watch) {
            traced.key = watch.range.from;
            // One poll serves the watches of many clients, which net/service traces.
            if (watch.is_continuation) {
              traced.kind = "poll";
            }
          },
          [&](const kv::CompactRequest& compact) {
            traced.revision = compact.revision.value_or(Revision{});
          },
          [&](const kv::KeepAliveRequest& keep_alive) { traced.lease = keep_alive.leases.front(); },
          [&](const kv::LeasesRequest& leases) { traced.lease = leases.lease; },
          [](const auto&) {},
      },
      request);
}

// ---- Log entries ----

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

void RequestTracer::trace_txn(event::Context& ctx,
                              const Entry& entry,
                              Revision old_revision,
                              const kv::TxnResponse& response,
                              const kv::StateMachine& store) {
  if (!recorder_.is_full_trace()) {
    return;
  }
  event::TxnApply traced{.index = entry.index,
                         .log_hash = entry.log_hash,
                         .revision = response.revision,
                         .succeeded = response.result.succeeded};
  add_lease_changes(traced, entry, response.result);
  if (response.revision > old_revision) {
    const kv::History& history = store.history();
    traced.keys_changed = history.size() - history.index_of(response.revision);
    const std::optional<kv::WatchBatch> part =
        store.watch_events_part({}, response.revision, /*prev_kv=*/false, 0);
    const kv::WatchBatch changes =
        part ? *part : store.watch_events({}, response.revision, /*prev_kv=*/false);
    for (const kv::WatchEvent& event : traced_events(changes.events)) {
      traced.keys.push_back(to_written_key(event));
    }
  }
  recorder_.record(ctx, std::move(traced));
}

void RequestTracer::trace_request(event::Context& ctx,
                                  const PendingRequest& request,
                                  event::Client&& client) {
  if (!recorder_.is_full_trace()) {
    return;
  }
  event::ClientRequest traced{
      .op = request.op_id, .kind = traits_of(request.request).name, .client = std::move(client)};
  trace_subject(traced, request.request);
  recorder_.record_as_cause(ctx, std::move(traced));
}

void RequestTracer::trace_response(event::Context& ctx,
                                   const PendingRequest& request,
                                   const kv::Response& response) {
  if (!recorder_.is_full_trace()) {
    return;
  }
  event::ClientResponse traced{.op = request.op_id,
                               .us = (ctx.now.mono - request.received_at).count()};
  // Consumers count writes by their index, so other responses carry none. Membership changes are
  // reported by event::ConfigurationChange.
  const bool is_write_request = is_write(request.request);
  std::visit(Overloaded{
                 [&](const kv::AppliedResponse& applied) {
                   traced.status = "ok";
                   traced.index = is_write_request ? applied.index : Index{};
                   traced.revision = applied.revision;
                 },
                 [&](const kv::GetResponse& get_response) {
                   traced.status = "ok";
                   // The response to a GetAuthRequest is secret.
                   if (traits_of(request.request).subject == Subject::keys) {
                     traced.index = {get_response.mod_revision.value};
                     traced.value = preview_of(get_response.value);
                   }
                 },
                 [&](const kv::TxnResponse& txn) {
                   traced.status = txn.result.succeeded ? "ok" : "else";
                   traced.index = is_write_request ? txn.index : Index{};
                   traced.revision = txn.revision;
                 },
                 [&](const kv::RangeResponse& range) {
                   traced.status = "ok";
                   traced.revision = range.revision;
                 },
                 [&](const kv::WatchResponse& watch) {
                   traced.status = "ok";
                   for (const kv::WatchEvent& event : traced_events(watch.batch.events)) {
                     traced.watch_events.push_back({event.key.str(), event.revision});
                   }
                 },
                 [&](const kv::KeepAliveResponse& keep_alive) {
                   traced.status = keep_alive.renewals.front().ttl != Duration{} ? "ok" : "missing";
                 },
                 [&](const kv::NotFound&) { traced.status = "missing"; },
                 [&](const kv::Error& error) {
                   traced.status = "refused";
                   traced.error = error.reason();
                 },
                 [&](const kv::UnknownOutcome& unknown) {
                   traced.status = "unknown";
                   traced.error = unknown.message;
                 },
                 [&](const auto&) { traced.status = "ok"; },
             },
             response);
  recorder_.record(ctx, std::move(traced));
}

void trace_range(event::ClientRequest& request, const kv::KeyRange& range) {
  request.key = range.from;
  if (!kv::is_one_key(range)) {
    request.range_end = range.to.value_or(std::string(1, '\0'));
  }
}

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
