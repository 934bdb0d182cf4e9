#include "test/simulation/simulator/search/history.hpp"

#include "core/base/overloaded.hpp"
#include "core/kv/sessions.hpp"
#include "core/kv/state_machine.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace graftd::sim {

namespace {

bool is_unknown(const std::optional<kv::Response>& response) {
  return !response || std::holds_alternative<kv::UnknownOutcome>(*response);
}

kv::Command without_session(kv::SessionWrite command) {
  return std::visit([](auto& write) { return kv::Command(std::move(write)); }, command.write);
}

bool has_pair(const kv::Command& command, const std::string& key, const std::string& value) {
  const auto* put = std::get_if<kv::Put>(&command);
  return put != nullptr && std::ranges::any_of(put->pairs, [&](const kv::PutOp& pair) {
           return pair.key == key && pair.value == value;
         });
}

}  // namespace

std::vector<ClientHistory::LoggedCommand> ClientHistory::decode_log(const std::vector<Entry>& log) {
  std::set<std::pair<std::string, std::uint64_t>> seen;
  kv::Sessions sessions;  // Decides which first occurrences are rejected.
  std::vector<LoggedCommand> commands;
  commands.reserve(log.size());
  for (const Entry& entry : log) {
    std::optional<kv::Command> command = kv::decode_command(entry.payload);
    require(command.has_value(), "a committed entry can be decoded", [&] {
      return fmt::format("entry {}", entry.index.value);
    });
    if (const auto* open = std::get_if<kv::OpenSession>(&*command)) {
      sessions.open(entry.index, *open);
    }
    if (auto* session_write = std::get_if<kv::SessionWrite>(&*command)) {
      const bool is_first = seen.emplace(session_write->key.id, session_write->key.sequence).second;
      const bool is_new = std::holds_alternative<kv::Sessions::NewWrite>(
          sessions.register_write(entry.index, *session_write));
      commands.push_back({.command = without_session(std::move(*session_write)),
                          .is_first = is_first,
                          .is_applied = is_new});
    } else {
      commands.push_back({.command = std::move(*command)});
    }
  }
  return commands;
}

std::size_t ClientHistory::record_invoke(kv::Request request) {
  operations_.push_back({.request = std::move(request),
                         .invoked_at = ++time_,
                         .returned_at = {},
                         .response = {},
                         .duplicate_responses = {}});
  return operations_.size() - 1;
}

void ClientHistory::record_return(std::size_t operation,
                                  const std::optional<kv::Response>& response) {
  operations_[operation].returned_at = ++time_;
  operations_[operation].response = response;
}

void ClientHistory::record_duplicate(std::size_t operation, const kv::Response& response) {
  operations_[operation].duplicate_responses.push_back(response);
}

// The quota's decisions come from a state machine that never restarts or frees history. The model
// verifies the figure on which they are based.
std::vector<KeyModel::ApplyResult> ClientHistory::replay(const std::vector<Entry>& log,
                                                         std::vector<LoggedCommand>& commands,
                                                         KeyModel& model) {
  kv::StateMachine reference;
  std::vector<KeyModel::ApplyResult> results;
  for (std::size_t i = 0; i < log.size(); ++i) {
    LoggedCommand& logged = commands[i];
    const std::uint64_t live_before = reference.quota().status().live_bytes;
    logged.is_over_quota =
        logged.is_applied &&
        reference.apply(log[i].index, log[i].payload).error == kv::TxnError::quota_exceeded;
    results.push_back(
        model.apply(log[i], logged.command, logged.is_applied && !logged.is_over_quota));
    if (const kv::QuotaStatus& quota = reference.quota().status(); quota.limit_bytes != 0) {
      model.compact(reference.quota().last_forced());
      const auto detail = [&] { return fmt::format("entry {}", log[i].index.value); };
      require(
          quota.live_bytes == model.live_bytes(), "the quota counts all keys and leases", detail);
      require(quota.live_bytes <= std::max(quota.limit_bytes, live_before),
              "no write takes the live data beyond the quota",
              detail);
    }
  }
  return results;
}

void ClientHistory::check(const std::vector<Entry>& log) const {
  std::vector<LoggedCommand> commands = decode_log(log);
  KeyModel model;
  const std::vector<KeyModel::ApplyResult> results = replay(log, commands, model);
  check_applied_once(commands);
  check_txns(commands, results);
  require(model.lease_count() == 0, "a lease that is not renewed expires (L2)", [&] {
    return fmt::format("{} leases remain", model.lease_count());
  });
  std::vector<CompletedOperation> completed;
  for (const ClientOperation& operation : operations_) {
    check_response_against_log(commands, model, operation);
    check_duplicate_responses(operation);
    if (operation.returned_at && operation.response) {
      completed.push_back(
          {&operation.request, &*operation.response, operation.invoked_at, *operation.returned_at});
    }
  }
  check_revisions(log, model, results, completed);
  std::map<std::string, std::vector<viz::check::Operation>> keys = operations_by_key();
  for (auto& [key, operations] : keys) {
    require(
        viz::check::check_linearizability(std::move(operations)) != viz::check::Linearizability::no,
        "linearizability",
        [&, &name = key] { return "key " + name; });
  }
}

// Every put writes a unique value, so the log shows whether and how often it was applied.
void ClientHistory::check_applied_once(const std::vector<LoggedCommand>& log) const {
  std::map<Write, std::size_t> written;
  for (std::size_t i = 0; i < log.size(); ++i) {
    if (const auto* put = std::get_if<kv::Put>(&log[i].command);
        put != nullptr && log[i].is_first && !log[i].is_over_quota) {
      for (const kv::PutOp& pair : put->pairs) {
        const auto [found, inserted] = written.try_emplace({pair.key, pair.value.view()}, i + 1);
        require(inserted, "a write is applied at most once (K1, K2)", [&, first = found->second] {
          return fmt::format("{}={} at {} and {}", pair.key, pair.value.view(), first, i + 1);
        });
      }
    }
  }
  for (const ClientOperation& operation : operations_) {
    check_rejected_not_applied(written, operation);
  }
}

// Every client transaction writes a unique value, so two equal transactions in the log mean that
// one was applied twice. Transactions without a put come from nodes, which use them to revoke
// expired leases.
void ClientHistory::check_txns(const std::vector<LoggedCommand>& log,
                               const std::vector<KeyModel::ApplyResult>& results) const {
  std::set<std::string> written;
  for (std::size_t i = 0; i < log.size(); ++i) {
    const LoggedCommand& logged = log[i];
    const bool was_rejected =
        results[i].txn_result && results[i].txn_result->error != kv::TxnError::none;
    const auto* txn = std::get_if<kv::Txn>(&logged.command);
    const bool has_put =
        txn != nullptr && std::ranges::any_of(txn->then_ops, [](const kv::Operation& operation) {
          return std::holds_alternative<kv::PutOp>(operation);
        });
    if (has_put && logged.is_first && !was_rejected && !logged.is_over_quota) {
      require(written.insert(kv::encode_command(logged.command)).second,
              "a transaction is applied at most once (K1)",
              [] { return std::string(); });
    }
  }
  for (const ClientOperation& operation : operations_) {
    const auto* request = std::get_if<kv::TxnRequest>(&operation.request);
    const auto* error = operation.response ? std::get_if<kv::Error>(&*operation.response) : nullptr;
    // These errors can be the result of an entry that is in the log but had no effect. With
    // `compacted`, the entry may even have been applied, but its read results are unavailable.
    const bool may_be_logged =
        error != nullptr &&
        (error->code == kv::ErrorCode::not_found || error->code == kv::ErrorCode::conflict ||
         error->code == kv::ErrorCode::key_not_found ||
         error->code == kv::ErrorCode::future_revision || error->code == kv::ErrorCode::compacted);
    if (request != nullptr && error != nullptr && !may_be_logged) {
      require(!written.contains(kv::encode_command(request->txn)),
              "a rejected write is not applied (K3)",
              [&] { return "a transaction: " + error->message; });
    }
  }
}

// A resent session write must not be applied again, and must get the result of the original.
void ClientHistory::check_duplicate_responses(const ClientOperation& operation) {
  const auto* first_applied =
      operation.response ? std::get_if<kv::AppliedResponse>(&*operation.response) : nullptr;
  const auto* first_txn =
      operation.response ? std::get_if<kv::TxnResponse>(&*operation.response) : nullptr;
  for (const kv::Response& response : operation.duplicate_responses) {
    if (const auto* duplicate = std::get_if<kv::TxnResponse>(&response)) {
      require(first_txn != nullptr && duplicate->index == first_txn->index &&
                  duplicate->revision == first_txn->revision &&
                  duplicate->result == first_txn->result,
              "a repeated transaction returns the result of the first attempt (K7)",
              [&] { return fmt::format("repeated at {}", duplicate->index.value); });
    }
    if (const auto* duplicate = std::get_if<kv::AppliedResponse>(&response)) {
      require(first_applied != nullptr && duplicate->index == first_applied->index,
              "a repeated write in a session returns the index of the first attempt (K1, K4)",
              [&] { return fmt::format("repeated at {}", duplicate->index.value); });
    }
  }
}

void ClientHistory::check_rejected_not_applied(const std::map<Write, std::size_t>& written,
                                               const ClientOperation& operation) const {
  const auto* put = std::get_if<kv::PutRequest>(&operation.request);
  if (put == nullptr || !operation.response ||
      !std::holds_alternative<kv::Error>(*operation.response)) {
    return;
  }
  if (put->session && std::get<kv::Error>(*operation.response).code == kv::ErrorCode::conflict) {
    // The entry is in the log, but its session rejected it. Any read that sees it fails the
    // linearizability check.
    return;
  }
  for (const kv::PutOp& pair : put->pairs) {
    require(!written.contains({pair.key, pair.value.view()}),
            "a rejected write is not applied (K3)",
            [&] { return fmt::format("{}={}", pair.key, pair.value.view()); });
  }
}

// An acknowledged write must be at the log index in its response, and a value that was read must
// have been written at its reported revision.
void ClientHistory::check_response_against_log(const std::vector<LoggedCommand>& log,
                                               const KeyModel& model,
                                               const ClientOperation& operation) const {
  if (!operation.response) {
    return;
  }
  const auto command_at = [&](Index index) -> const kv::Command& {
    const auto detail = [&] { return fmt::format("index {}", index.value); };
    require(index.value >= 1 && index.value <= log.size(),
            "an acknowledged write is in the log (D1)",
            detail);
    require(log[index.value - 1].is_first,
            "a write in a session is applied at most once (K1, K4)",
            detail);
    require(!log[index.value - 1].is_over_quota,
            "a write that the quota rejects is not acknowledged",
            detail);
    return log[index.value - 1].command;
  };
  const auto detail = [](Index index) {
    return [index] { return fmt::format("index {}", index.value); };
  };
  std::visit(
      Overloaded{
          [&](const kv::AppliedResponse& applied) {
            const kv::Command& command = command_at(applied.index);
            if (const auto* put = std::get_if<kv::PutRequest>(&operation.request)) {
              const auto* written = std::get_if<kv::Put>(&command);
              require(written != nullptr && written->pairs == put->pairs,
                      "an acknowledged write is in the log (D1)",
                      detail(applied.index));
            } else if (const auto* del = std::get_if<kv::DeleteRequest>(&operation.request)) {
              require(command == kv::Command(kv::Delete{del->key}),
                      "an acknowledged delete is in the log (D1)",
                      detail(applied.index));
            }
          },
          [&](const kv::GetResponse& response) {
            const auto& get = std::get<kv::GetRequest>(operation.request);
            const Index index = model.index_of(response.mod_revision);
            require(has_pair(command_at(index), get.key, response.value.bytes().str()),
                    "a value that is read was written at its reported revision",
                    detail(index));
          },
          [](const auto&) {},
      },
      *operation.response);
}

void ClientHistory::add_put(std::map<std::string, std::vector<viz::check::Operation>>& keys,
                            const ClientOperation& operation,
                            const kv::PutRequest& put) {
  const bool has_known_outcome = operation.returned_at && !is_unknown(operation.response);
  for (const kv::PutOp& pair : put.pairs) {
    keys[pair.key].push_back(
        {.kind = viz::check::OperationKind::write,
         .value = pair.value.str(),
         .called = operation.invoked_at,
         .returned = has_known_outcome ? operation.returned_at : std::nullopt});
  }
}

// Builds the input of the linearizability check. Rejected operations and local reads are omitted,
// and a write with an unknown outcome never returns.
std::map<std::string, std::vector<viz::check::Operation>> ClientHistory::operations_by_key() const {
  std::map<std::string, std::vector<viz::check::Operation>> keys;
  for (const ClientOperation& operation : operations_) {
    if (operation.response && std::holds_alternative<kv::Error>(*operation.response)) {
      continue;
    }
    const bool has_known_outcome = operation.returned_at && !is_unknown(operation.response);
    if (const auto* put = std::get_if<kv::PutRequest>(&operation.request)) {
      add_put(keys, operation, *put);
    } else if (const auto* del = std::get_if<kv::DeleteRequest>(&operation.request)) {
      keys[del->key].push_back(
          {.kind = viz::check::OperationKind::remove,
           .called = operation.invoked_at,
           .returned = has_known_outcome ? operation.returned_at : std::nullopt});
    } else if (const auto* get = std::get_if<kv::GetRequest>(&operation.request);
               get != nullptr && has_known_outcome &&
               get->consistency == kv::ReadConsistency::linearizable) {
      const auto* found = std::get_if<kv::GetResponse>(&*operation.response);
      keys[get->key].push_back(
          {.kind = viz::check::OperationKind::read,
           .value = found ? std::optional(found->value.bytes().str()) : std::nullopt,
           .called = operation.invoked_at,
           .returned = operation.returned_at});
    }
  }
  return keys;
}

}  // namespace graftd::sim
