#include "test/simulation/simulator/search/auth_clients.hpp"

#include "core/kv/command.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace graftd::sim {

void AuthClients::start() {
  for (std::uint64_t client = 0; client < cluster_.plan.clients.auth_clients; ++client) {
    schedule_read();
  }
}

// Every change triggers a snapshot. The pauses are long enough for other snapshots to occur too.
void AuthClients::schedule_read() {
  constexpr Duration pause_max = std::chrono::seconds(2);
  const Duration time = cluster_.scheduler.now() + cluster_.rng.duration(Duration(1), pause_max);
  if (time < cluster_.plan.duration) {
    cluster_.scheduler.at(time, [this] { read(); });
  }
}

void AuthClients::read() {
  submit(kv::GetAuthRequest{},
         [this, known = latest_](const std::optional<kv::Response>& response) {
           const auto* record = response ? std::get_if<kv::GetResponse>(&*response) : nullptr;
           if (record == nullptr) {
             return schedule_read();
           }
           const Revision revision = record->mod_revision;
           require(revision >= known, "a read of the users and roles is linearizable", [&] {
             return fmt::format("auth revision {} after {}", revision.value, known.value);
           });
           observe({revision, record->value.bytes()});
           // The delay gives another client the chance to change the record first.
           const Duration delay =
               cluster_.rng.duration(Duration(0), cluster_.plan.clients.think_time_max);
           cluster_.scheduler.after(delay, [this, revision] { write(revision.next()); });
         });
}

void AuthClients::write(Revision revision) {
  if (cluster_.scheduler.now() >= cluster_.plan.duration) {
    return;
  }
  const kv::AuthRecord record{revision, fmt::format("change {}", ++writes_)};
  submit(kv::SetAuthRequest{record}, [this, record](const std::optional<kv::Response>& response) {
    if (response && std::holds_alternative<kv::AppliedResponse>(*response)) {
      observe(record);
    } else if (response && std::holds_alternative<kv::Error>(*response)) {
      rejected_.push_back(record);
    }
    schedule_read();
  });
}

void AuthClients::submit(kv::Request request, ResponseCallback on_response) {
  Node* node = cluster_.random_running_node();
  if (node == nullptr) {
    return on_response(std::nullopt);
  }
  const ClientPlan& plan = cluster_.plan.clients;
  const Duration timeout = cluster_.rng.duration(plan.timeout_min, plan.timeout_max);
  cluster_.requests.submit(*node, std::move(request), timeout, std::move(on_response));
}

void AuthClients::observe(kv::AuthRecord record) {
  latest_ = std::max(latest_, record.revision);
  observed_.push_back(std::move(record));
}

void AuthClients::check(const std::vector<Entry>& log) const {
  if (observed_.empty()) {
    return;  // Every write follows a read.
  }
  std::vector<kv::AuthRecord> applied(1);  // Indexed by auth revision.
  for (const Entry& entry : log) {
    const std::optional<kv::Command> command = kv::decode_command(entry.payload);
    const auto* set = command ? std::get_if<kv::SetAuth>(&*command) : nullptr;
    if (set != nullptr && set->record.revision.value == applied.size()) {
      applied.push_back(set->record);
    }
  }
  const auto is_applied = [&](const kv::AuthRecord& record) {
    return record.revision.value < applied.size() && applied[record.revision.value] == record;
  };
  for (const kv::AuthRecord& record : observed_) {
    require(is_applied(record), "an auth change that was acknowledged or read is applied", [&] {
      return std::string(record.bytes.view());
    });
  }
  for (const kv::AuthRecord& record : rejected_) {
    require(!is_applied(record), "a rejected auth change is not applied", [&] {
      return std::string(record.bytes.view());
    });
  }
}

}  // namespace graftd::sim
