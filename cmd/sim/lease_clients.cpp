#include "cmd/sim/clients.hpp"
#include "cmd/sim/violation.hpp"

#include <utility>

// Clients that hold a lease with a key of their own. By the true time since they asked for what was
// confirmed, they know how long the key is there for sure, whoever leads and whatever its clock
// says.

namespace graftd::sim {

namespace {

constexpr Duration time_min = std::chrono::seconds(1);
constexpr Duration time_max = std::chrono::seconds(4);

}  // namespace

void Clients::hold(Holder holder) {
  schedule_.after(chance_.time(Duration(1), holder.time / 2),
                  [this, holder = std::move(holder)]() mutable {
                    if (stopped_) {
                      return;  // and its lease has to end by itself
                    }
                    Node& node = *nodes_[chance_.below(nodes_.size())];
                    if (!node.running()) {
                      return hold(std::move(holder));
                    }
                    ask_as_holder(node, std::move(holder));
                  });
}

void Clients::ask_as_holder(Node& node, Holder holder) {
  Request request;
  if (holder.lease == LeaseId{}) {
    // An earlier attempt may yet be carried out: it must not take the key along.
    holder.key = "l" + new_value(0);
    holder.time = chance_.time(time_min, time_max);
    TransactionRequest grant;
    grant.transaction.then.emplace_back(GrantLease{{}, holder.time});
    grant.transaction.then.emplace_back(KeyValue{holder.key, new_value(0), lease_granted_here});
    request = std::move(grant);
  } else if (chance_.happens(600'000)) {
    request = RenewRequest{holder.lease};
  } else {
    request = ListRequest{.keys = only(holder.key)};
  }
  const std::size_t operation = history_.called(request);
  const Duration asked = schedule_.now();
  desk_.ask(node,
            std::move(request),
            chance_.time(plan_.timeout_min, plan_.timeout_max),
            [this, operation, asked, holder = std::move(holder)](
                const std::optional<Outcome>& outcome) mutable {
              count(outcome);
              history_.returned(operation, outcome);
              if (outcome) {
                see_as_holder(holder, asked, *outcome);
              }
              hold(std::move(holder));
            });
}

void Clients::see_as_holder(Holder& holder, Duration asked, const Outcome& outcome) {
  const auto sure = [&](Duration time) {
    return asked + time - time * static_cast<Duration::rep>(plan_.clock_rate_spread) / 1'000'000;
  };
  if (const auto* decided = std::get_if<Decided>(&outcome)) {
    const auto& granted = std::get<LeaseGranted>(decided->decision.results.front());
    holder.lease = granted.id;
    holder.sure_until = sure(granted.time);
  } else if (const auto* renewed = std::get_if<Renewed>(&outcome)) {
    holder.sure_until = sure(renewed->time);
    counts_.add(Mark::leases_renewed);
  } else {
    const auto* listed = std::get_if<Listed>(&outcome);
    const bool is_gone = std::holds_alternative<Missing>(outcome) ||
                         (listed != nullptr && listed->listing.cells.empty());
    require(!is_gone || schedule_.now() >= holder.sure_until,
            "no lease ends before its holder expects it (L1)",
            [&] { return "lease " + std::to_string(holder.lease.value); });
    if (is_gone) {
      holder.lease = {};
      counts_.add(Mark::leases_ended);
    }
  }
}

}  // namespace graftd::sim
