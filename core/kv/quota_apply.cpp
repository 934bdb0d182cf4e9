#include "core/kv/command.hpp"
#include "core/kv/state_machine.hpp"

#include <algorithm>

// The StateMachine methods that enforce the storage quota (quota.hpp).

namespace graftd::kv {

// A put that shrinks its key earns no credit, and neither does a delete in the same command. The
// sum is therefore an upper bound, even if a command writes a key twice.
Cost StateMachine::growth_of_put(std::string_view key,
                                 std::optional<std::size_t> value_bytes,
                                 std::optional<LeaseId> lease) const {
  const VersionedValue* old = keys_.find(key);
  if (old == nullptr) {
    return Quota::key_cost(key.size(), value_bytes.value_or(0), lease.value_or(LeaseId{})) +
           quota_.history_growth(key.size(), std::nullopt);
  }
  const Cost before = Quota::key_cost(key.size(), old->value.size(), old->metadata.lease);
  const Cost after = Quota::key_cost(key.size(),
                                     value_bytes.value_or(old->value.size()),
                                     lease.value_or(old->metadata.lease)) +
                     quota_.history_growth(key.size(), old->value.size());
  return Cost{std::max(after.total, before.total),
              std::max(after.memory, before.memory),
              std::max(after.encoded, before.encoded)} -
         before;
}

bool StateMachine::fits_quota(std::string_view payload) const {
  // Every encoded put takes at least two bytes. Far from the limit, that bound saves the lookups.
  const std::uint64_t bound =
      payload.size() * (2 + (Quota::bytes_per_key + Quota::bytes_per_change) / 2);
  if (quota_.allows({bound, bound, bound})) {
    return true;
  }
  std::optional<Cost> growth;
  for_each_write(
      payload,
      [&](std::string_view key, std::string_view value) {
        growth = growth.value_or(Cost{}) + growth_of_put(key, value.size(), LeaseId{});
      },
      [](std::string_view) {});
  return !growth || quota_.allows(*growth);
}

bool StateMachine::fits_quota(const std::vector<const Operation*>& operations) const {
  // Far from the limit, counting every put as a new key saves the lookups.
  const auto fits = [&](bool assumes_new_keys) {
    std::optional<Cost> growth;
    const auto add = [&](Cost cost) { growth = growth.value_or(Cost{}) + cost; };
    for (const Operation* operation : operations) {
      if (const auto* op = std::get_if<PutOp>(operation)) {
        add(assumes_new_keys ? Quota::key_cost(op->key.size(), op->value.size(), op->lease) +
                                   quota_.history_growth(op->key.size(), std::nullopt)
                             : growth_of_put(op->key, op->value.size(), op->lease));
      } else if (const auto* update = std::get_if<UpdateOp>(operation)) {
        add(growth_of_put(update->key,
                          update->value ? std::optional(update->value->size()) : std::nullopt,
                          update->lease));
      } else if (std::holds_alternative<GrantLeaseOp>(*operation)) {
        add(Quota::lease_cost(1));
      }
    }
    return !growth || quota_.allows(*growth);
  };
  return fits(true) || fits(false);
}

void StateMachine::enforce_quota(TxnError error) {
  if (error == TxnError::quota_exceeded) {
    quota_.raise_alarm();
    return;
  }
  quota_.update_status(leases_.all().size());
  if (const std::optional<Revision> target = quota_.enforce(revisions())) {
    compact({target});
    quota_.update_status(leases_.all().size());
  }
}

void StateMachine::restore_metadata(const Configuration& configuration, const Alarms& alarms) {
  quota_.set_limit(configuration);
  quota_.alarms() = alarms;
}

}  // namespace graftd::kv
