#include "core/replica/request_tracer.hpp"

#include "core/kv/auth_key.hpp"
#include "core/overloaded.hpp"
#include "core/replica/request_traits.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace graftd {

namespace {

constexpr std::size_t traced_keys_max = 16;
constexpr std::size_t traced_value_bytes_max = 128;

std::string_view kind_of_request(const Request& request) {
  return std::visit(overloaded{
                        [](const GetRequest&) -> std::string_view { return "get"; },
                        [](const PutRequest&) -> std::string_view { return "put"; },
                        [](const DeleteRequest&) -> std::string_view { return "del"; },
                        [](const JoinRequest&) -> std::string_view { return "join"; },
                        [](const RemoveRequest&) -> std::string_view { return "remove"; },
                        [](const PromoteRequest&) -> std::string_view { return "promote"; },
                        [](const TransferRequest&) -> std::string_view { return "transfer"; },
                        [](const MembersRequest&) -> std::string_view { return "members"; },
                        [](const StatusRequest&) -> std::string_view { return "status"; },
                        [](const ListRequest&) -> std::string_view { return "list"; },
                        [](const TransactionRequest&) -> std::string_view { return "txn"; },
                        [](const WatchRequest&) -> std::string_view { return "watch"; },
                        [](const RenewRequest&) -> std::string_view { return "keepalive"; },
                        [](const LeasesRequest&) -> std::string_view { return "leases"; },
                        [](const CompactRequest&) -> std::string_view { return "compact"; },
                    },
                    request);
}

std::span<const KeyEvent> traced_events(const std::vector<KeyEvent>& events) {
  return {events.data(), std::min(events.size(), traced_keys_max)};
}

// The value of the key that stores users and roles is secret.
std::string traced_value(std::string_view key, const std::string& value) {
  return key == roster_key ? "" : value.substr(0, traced_value_bytes_max);
}

event::KeyWritten key_written(const KeyEvent& event) {
  event::KeyWritten key{.key = event.key};
  if (event.now) {
    key.value = traced_value(event.key, event.now->value);
    key.value_bytes = event.now->value.size();
    key.lease = event.now->counts.lease;
  } else {
    key.is_gone = true;
  }
  return key;
}

// Adds the leases that the transaction granted and revoked to the event.
void add_leases(event::Decide& traced, const Entry& entry, const Decision& decision) {
  const std::optional<Command> command = decode_command(entry.payload);
  const KeyTransaction* transaction = command ? transaction_in(*command) : nullptr;
  if (transaction == nullptr) {
    return;
  }
  for (const Operation& operation : decision.held ? transaction->then : transaction->otherwise) {
    if (const auto* end = std::get_if<EndLease>(&operation)) {
      traced.ended.push_back(end->id);
    }
  }
  for (const OperationResult& result : decision.results) {
    if (const auto* granted = std::get_if<LeaseGranted>(&result)) {
      traced.granted.emplace_back(granted->id, granted->time);
    }
  }
}

}  // namespace

void RequestTracer::trace_transaction(Occasion& turn,
                                      const Entry& entry,
                                      Revision before,
                                      const Decided& decided,
                                      const StateMachine& store) {
  if (!recorder_.full()) {
    return;
  }
  event::Decide traced{.index = entry.index,
                       .chain = entry.chain,
                       .revision = decided.revision,
                       .held = decided.decision.held};
  add_leases(traced, entry, decided.decision);
  if (decided.revision > before) {
    const KeyEvents changes = store.events_of(beginning_with(""), decided.revision, false);
    traced.keys_changed = changes.events.size();
    for (const KeyEvent& event : traced_events(changes.events)) {
      traced.keys.push_back(key_written(event));
    }
  }
  recorder_.record(turn, std::move(traced));
}

void RequestTracer::trace_request(Occasion& turn, const PendingRequest& request) {
  if (!recorder_.full()) {
    return;
  }
  event::ClientAsk traced{.op = request.trace_id, .kind = kind_of_request(request.request)};
  if (const auto* get = std::get_if<GetRequest>(&request.request)) {
    traced.key = get->key;
    traced.consistency = get->level == ReadLevel::local ? "local" : "linearizable";
  } else if (const auto* put = std::get_if<PutRequest>(&request.request);
             put != nullptr && !put->pairs.empty()) {
    traced.key = put->pairs.front().key;
    traced.value = put->pairs.front().value.substr(0, traced_value_bytes_max);
    traced.value_bytes = put->pairs.front().value.size();
  } else if (const auto* del = std::get_if<DeleteRequest>(&request.request)) {
    traced.key = del->key;
  } else if (const auto* watch = std::get_if<WatchRequest>(&request.request)) {
    traced.key = watch->keys.from;
  } else if (const auto* renew = std::get_if<RenewRequest>(&request.request)) {
    traced.lease = renew->lease;
  }
  recorder_.record_cause(turn, std::move(traced));
}

void RequestTracer::trace_response(Occasion& turn,
                                   const PendingRequest& request,
                                   const Outcome& outcome) {
  if (!recorder_.full()) {
    return;
  }
  event::ClientAnswer traced{.op = request.trace_id,
                             .us = (turn.now.mono - request.received_at).count()};
  // Consumers count writes by their index, so other responses carry none. Membership changes are
  // reported by event::ConfigurationChange.
  const bool writes = is_write(request.request);
  std::visit(overloaded{
                 [&](const Applied& it) {
                   traced.status = "ok";
                   traced.index = writes ? it.index : Index{};
                 },
                 [&](const Found& it) {
                   traced.status = "ok";
                   traced.index = {it.revision.value};
                   const auto* get = std::get_if<GetRequest>(&request.request);
                   traced.value = get != nullptr ? traced_value(get->key, it.value) : "";
                 },
                 [&](const Decided& it) {
                   traced.status = it.decision.held ? "ok" : "else";
                   traced.index = it.index;
                 },
                 [&](const Watched& it) {
                   traced.status = "ok";
                   for (const KeyEvent& event : traced_events(it.told.events)) {
                     traced.watched.push_back({event.key, event.at});
                   }
                 },
                 [&](const Missing&) { traced.status = "missing"; },
                 [&](const Refused&) { traced.status = "refused"; },
                 [&](const Unknown&) { traced.status = "unknown"; },
                 [&](const auto&) { traced.status = "ok"; },
             },
             outcome);
  recorder_.record(turn, std::move(traced));
}

}  // namespace graftd
