// Parses the names that graftd events use for roles and reasons.
#include "viz/timeline/observation.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace graftd::viz::timeline {

namespace {

template <class Value>
struct NamedValue {
  std::string_view name;
  Value value;
};

constexpr std::array roles = {NamedValue<Role>{"follower", Role::follower},
                              NamedValue<Role>{"learner", Role::learner},
                              NamedValue<Role>{"pre-candidate", Role::pre_candidate},
                              NamedValue<Role>{"candidate", Role::candidate},
                              NamedValue<Role>{"leader", Role::leader}};

using Reason = RoleChanged::Reason;

constexpr std::array role_reasons = {
    NamedValue<Reason>{"message", Reason::higher_term},
    NamedValue<Reason>{"quorum-lost", Reason::quorum_lost},
    NamedValue<Reason>{"transfer", Reason::transfer_requested},
    NamedValue<Reason>{"disk-stalled", Reason::disk_stalled},
    NamedValue<Reason>{"removed", Reason::removed},
    NamedValue<Reason>{"leader-seen", Reason::leader_seen},
};

using RejectReason = VoteCast::RejectReason;

constexpr std::array reject_reasons = {
    NamedValue<RejectReason>{"log-behind", RejectReason::log_behind},
    NamedValue<RejectReason>{"already-voted", RejectReason::already_voted},
    NamedValue<RejectReason>{"leader-alive", RejectReason::leader_alive},
    NamedValue<RejectReason>{"leader", RejectReason::leader_alive},
    NamedValue<RejectReason>{"stale-term", RejectReason::stale_term},
};

template <class Value, std::size_t size>
std::optional<Value> find_by_name(const std::array<NamedValue<Value>, size>& table,
                                  std::string_view name) {
  const auto found =
      std::find_if(table.begin(), table.end(), [&](const auto& item) { return item.name == name; });
  return found == table.end() ? std::nullopt : std::optional(found->value);
}

}  // namespace

std::optional<Role> parse_role(std::string_view name) { return find_by_name(roles, name); }

Reason parse_role_reason(std::string_view name) {
  return find_by_name(role_reasons, name).value_or(Reason::unknown);
}

RejectReason parse_reject_reason(std::string_view name) {
  return find_by_name(reject_reasons, name).value_or(RejectReason::none);
}

}  // namespace graftd::viz::timeline
