#include "core/kv/auth_key.hpp"
#include "core/overloaded.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <span>
#include <utility>

// What the stream of events tells of clients' requests, and of what came of them.

namespace graftd {

namespace {

constexpr std::size_t keys_told_max = 16;
constexpr std::size_t value_told_max = 128;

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

std::span<const KeyEvent> first_of(const std::vector<KeyEvent>& events) {
  return {events.data(), std::min(events.size(), keys_told_max)};
}

std::string shown_of(std::string_view key, const std::string& value) {
  return key == roster_key ? "" : value.substr(0, value_told_max);
}

event::KeyWritten written(const KeyEvent& event) {
  event::KeyWritten key{.key = event.key};
  if (event.now) {
    key.value = shown_of(event.key, event.now->value);
    key.value_bytes = event.now->value.size();
    key.lease = event.now->counts.lease;
  } else {
    key.is_gone = true;
  }
  return key;
}

// The leases that a transaction has granted and ended.
void tell_leases(event::Decide& told, const Entry& entry, const Decision& decision) {
  const std::optional<Command> command = decode_command(entry.payload);
  const KeyTransaction* transaction = command ? transaction_in(*command) : nullptr;
  if (transaction == nullptr) {
    return;
  }
  for (const Operation& one : decision.held ? transaction->then : transaction->otherwise) {
    if (const auto* end = std::get_if<EndLease>(&one)) {
      told.ended.push_back(end->id);
    }
  }
  for (const OperationResult& result : decision.results) {
    if (const auto* granted = std::get_if<LeaseGranted>(&result)) {
      told.granted.emplace_back(granted->id, granted->time);
    }
  }
}

}  // namespace

void Replica::State::record_decision(Turn& turn,
                                     const Entry& entry,
                                     Revision before,
                                     const Decided& decided) {
  if (!recorder.full()) {
    return;
  }
  event::Decide told{.index = entry.index,
                     .chain = entry.chain,
                     .revision = decided.revision,
                     .held = decided.decision.held};
  tell_leases(told, entry, decided.decision);
  if (decided.revision > before) {
    const KeyEvents changes = values.events_of(beginning_with(""), decided.revision, false);
    told.keys_changed = changes.events.size();
    for (const KeyEvent& event : first_of(changes.events)) {
      told.keys.push_back(written(event));
    }
  }
  recorder.record(turn, std::move(told));
}

void Replica::State::record_ask(Turn& turn, const WaitingRequest& request) {
  if (!recorder.full()) {
    return;
  }
  event::ClientAsk ask{.op = request.op, .kind = kind_of_request(request.request)};
  if (const auto* get = std::get_if<GetRequest>(&request.request)) {
    ask.key = get->key;
    ask.consistency = get->level == ReadLevel::local ? "local" : "linearizable";
  } else if (const auto* put = std::get_if<PutRequest>(&request.request);
             put != nullptr && !put->pairs.empty()) {
    ask.key = put->pairs.front().key;
    ask.value = put->pairs.front().value.substr(0, value_told_max);
    ask.value_bytes = put->pairs.front().value.size();
  } else if (const auto* del = std::get_if<DeleteRequest>(&request.request)) {
    ask.key = del->key;
  } else if (const auto* watch = std::get_if<WatchRequest>(&request.request)) {
    ask.key = watch->keys.from;
  } else if (const auto* renew = std::get_if<RenewRequest>(&request.request)) {
    ask.lease = renew->lease;
  }
  recorder.record_cause(turn, std::move(ask));
}

void Replica::State::record_answer(Turn& turn,
                                   const WaitingRequest& request,
                                   const Outcome& outcome) {
  if (!recorder.full()) {
    return;
  }
  event::ClientAnswer told{.op = request.op, .us = (turn.now.mono - request.asked).count()};
  // Only a write has a place in the log: who counts writes goes by it. Members are told of by
  // event::ConfigurationChange.
  const bool writes = is_write(request.request);
  std::visit(overloaded{
                 [&](const Applied& it) {
                   told.status = "ok";
                   told.index = writes ? it.index : Index{};
                 },
                 [&](const Found& it) {
                   told.status = "ok";
                   told.index = {it.revision.value};
                   const auto* get = std::get_if<GetRequest>(&request.request);
                   told.value = get != nullptr ? shown_of(get->key, it.value) : "";
                 },
                 [&](const Decided& it) {
                   told.status = it.decision.held ? "ok" : "else";
                   told.index = it.index;
                 },
                 [&](const Watched& it) {
                   told.status = "ok";
                   for (const KeyEvent& event : first_of(it.told.events)) {
                     told.watched.push_back({event.key, event.at});
                   }
                 },
                 [&](const Missing&) { told.status = "missing"; },
                 [&](const Refused&) { told.status = "refused"; },
                 [&](const Unknown&) { told.status = "unknown"; },
                 [&](const auto&) { told.status = "ok"; },
             },
             outcome);
  recorder.record(turn, std::move(told));
}

}  // namespace graftd
