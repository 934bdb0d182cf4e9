#include "core/formation/rules.hpp"

#include "core/base/ensure.hpp"

namespace graftd::formation {

RuleInfo info_of(Rule rule) {
  constexpr bool confirmed = true;
  // clang-format off
  switch (rule) {
    case Rule::listen: return {"listen", Action::wait};
    case Rule::clone: return {"clone", Action::exit};
    case Rule::unreached: return {"unreached", Action::wait};
    case Rule::move: return {"move", Action::wait, confirmed};
    case Rule::displaced: return {"displaced", Action::restart};
    case Rule::await_majority: return {"await_majority", Action::wait};
    case Rule::await_rival: return {"await_rival", Action::wait};
    case Rule::create: return {"create", Action::create};
    case Rule::await_leader: return {"await_leader", Action::wait};
    case Rule::make_room: return {"make_room", Action::discard};
    case Rule::prepare: return {"prepare", Action::prepare};
    case Rule::join: return {"join", Action::join};
    case Rule::await_join: return {"await_join", Action::wait};
    case Rule::joined: return {"joined", Action::run};
    case Rule::rejected: return {"rejected", Action::exit, confirmed};
    case Rule::other_backup: return {"other_backup", Action::exit, confirmed};
    case Rule::other_list: return {"other_list", Action::wait};
    case Rule::lost_data: return {"lost_data", Action::exit, confirmed};
    case Rule::no_place: return {"no_place", Action::exit, confirmed};
    case Rule::not_found: return {"not_found", Action::exit};
    case Rule::await_etcd_members: return {"await_etcd_members", Action::wait};
    case Rule::await_conversion: return {"await_conversion", Action::wait};
    case Rule::mixed_sources: return {"mixed_sources", Action::exit, confirmed};
    case Rule::odd_members: return {"odd_members", Action::wait, confirmed};
    case Rule::differing_members: return {"differing_members", Action::wait, confirmed};
    case Rule::abandoned: return {"abandoned", Action::wait};
    case Rule::inconvertible: return {"inconvertible", Action::exit};
    case Rule::fence: return {"fence", Action::fence};
    case Rule::convert: return {"convert", Action::convert};
    case Rule::other_source: return {"other_source", Action::exit, confirmed};
    case Rule::converter_lost: return {"converter_lost", Action::restart, confirmed};
    case Rule::nothing_to_force: return {"nothing_to_force", Action::exit};
    case Rule::await_log: return {"await_log", Action::wait};
    case Rule::better_log: return {"better_log", Action::exit};
    case Rule::rolled_back_majority: return {"rolled_back_majority", Action::exit};
    case Rule::force: return {"force", Action::force};
    case Rule::ignore_force: return {"ignore_force", Action::run};
    case Rule::force_needs_confirmation:
      return {"force_needs_confirmation", Action::wait, confirmed};
    case Rule::await_repair: return {"await_repair", Action::wait};
    case Rule::repair: return {"repair", Action::repair, confirmed};
    case Rule::irreparable: return {"irreparable", Action::exit};
    case Rule::run: return {"run", Action::run};
    case Rule::stay: return {"stay", Action::wait};
    case Rule::suspect: return {"suspect", Action::wait};
    case Rule::outdated: return {"outdated", Action::exit};
    case Rule::evicted: return {"evicted", Action::exit};
    case Rule::replaced: return {"replaced", Action::exit, confirmed};
    case Rule::outlive: return {"outlive", Action::wait, confirmed};
    case Rule::removed: return {"removed", Action::exit, confirmed};
    case Rule::diverged: return {"diverged", Action::exit, confirmed};
    case Rule::stop_to_leave: return {"stop_to_leave", Action::restart};
    case Rule::leave_forming: return {"leave_forming", Action::discard};
    case Rule::leave_duplicate: return {"leave_duplicate", Action::discard};
    case Rule::duplicate: return {"duplicate", Action::exit};
    case Rule::stalled: return {"stalled", Action::wait, confirmed};
    case Rule::foreign_endpoint: return {"foreign_endpoint", Action::wait};
  }
  // clang-format on
  abort_on_invariant_violation("the rule is valid");
}

}  // namespace graftd::formation
