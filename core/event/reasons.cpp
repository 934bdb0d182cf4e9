#include "core/event/reasons.hpp"

namespace graftd::event {

std::string_view name_of(RoleChangeReason reason) {
  switch (reason) {
    case RoleChangeReason::higher_term:
      return "message";
    case RoleChangeReason::leader_seen:
      return "leader-seen";
    case RoleChangeReason::election_timeout:
      return "election-timeout";
    case RoleChangeReason::election_won:
      return "election-won";
    case RoleChangeReason::election_lost:
      return "election-lost";
    case RoleChangeReason::pre_vote_won:
      return "pre-vote-won";
    case RoleChangeReason::pre_vote_lost:
      return "pre-vote-lost";
    case RoleChangeReason::transfer:
      return "transfer";
    case RoleChangeReason::quorum_lost:
      return "quorum-lost";
    case RoleChangeReason::removed:
      return "removed";
    case RoleChangeReason::disk_stalled:
      return "disk-stalled";
    case RoleChangeReason::disk_full:
      return "disk-full";
    case RoleChangeReason::rolled_back:
      return "forgot";
  }
  return "";
}

std::string_view name_of(VoteRejection rejection) {
  switch (rejection) {
    case VoteRejection::none:
      return "";
    case VoteRejection::stale_term:
      return "stale-term";
    case VoteRejection::already_voted:
      return "already-voted";
    case VoteRejection::log_behind:
      return "log-behind";
    case VoteRejection::leader_alive:
      return "leader-alive";
    case VoteRejection::leader:
      return "leader";
    case VoteRejection::disk_full:
      return "disk-full";
    case VoteRejection::disk_busy:
      return "disk-busy";
    case VoteRejection::rolled_back:
      return "forgot";
  }
  return "";
}

}  // namespace graftd::event
