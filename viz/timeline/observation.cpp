// How events of graftd call roles and reasons.
#include "viz/timeline/observation.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

namespace graftd::viz::story {

namespace {

template <class Value>
struct Named {
  std::string_view name;
  Value value;
};

constexpr std::array roles = {Named<Role>{"follower", Role::follower},
                              Named<Role>{"learner", Role::learner},
                              Named<Role>{"pre-candidate", Role::pre_candidate},
                              Named<Role>{"candidate", Role::candidate},
                              Named<Role>{"leader", Role::leader}};

using Why = RoleTaken::Why;

constexpr std::array role_reasons = {
    Named<Why>{"message", Why::higher_term},
    Named<Why>{"quorum-lost", Why::no_majority},
    Named<Why>{"transfer", Why::asked},
    Named<Why>{"disk-stalled", Why::disk},
    Named<Why>{"removed", Why::removed},
    Named<Why>{"leader-seen", Why::leader_heard},
};

using Refusal = VoteAnswered::Refusal;

constexpr std::array refusals = {
    Named<Refusal>{"log-behind", Refusal::log_behind},
    Named<Refusal>{"already-voted", Refusal::already_voted},
    Named<Refusal>{"leader-alive", Refusal::leader_alive},
    Named<Refusal>{"leader", Refusal::leader_alive},
    Named<Refusal>{"stale-term", Refusal::old_term},
};

template <class Value, std::size_t size>
std::optional<Value> find_named(const std::array<Named<Value>, size>& all, std::string_view name) {
  const auto found =
      std::find_if(all.begin(), all.end(), [&](const auto& it) { return it.name == name; });
  return found == all.end() ? std::nullopt : std::optional(found->value);
}

}  // namespace

std::optional<Role> role_named(std::string_view name) { return find_named(roles, name); }

Why reason_named(std::string_view name) {
  return find_named(role_reasons, name).value_or(Why::unknown);
}

Refusal refusal_named(std::string_view name) {
  return find_named(refusals, name).value_or(Refusal::none);
}

}  // namespace graftd::viz::story
