#include "core/replica/membership/member_change.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace graftd::replica {

namespace {

// Bounds the size of a configuration even if the options turn the other checks off.
constexpr std::size_t unstarted_members_max = 64;

// The members of a configuration as etcd counts them.
struct MemberCounts {
  std::size_t voters = 0;  // Started or not.
  std::size_t started_voters = 0;
  std::size_t connected_voters = 0;
  std::size_t learners = 0;

  bool has_started_quorum() const { return 2 * started_voters > voters; }
};

// Makes one change to `next`.
struct MemberEditor {
  using Result = std::expected<void, kv::Error>;

  static std::unexpected<kv::Error> conflict(std::string_view message) {
    return std::unexpected(kv::Error{kv::ErrorCode::conflict, std::string(message)});
  }

  MemberCounts count() const {
    MemberCounts counts;
    for (const auto& [id, member] : next.members) {
      if (member.is_permanent_learner()) {
        ++counts.learners;
      } else {
        ++counts.voters;
        ++counts.started_voters;
        counts.connected_voters += health.is_connected(id) ? 1U : 0U;
      }
    }
    for (const auto& [id, member] : next.unstarted) {
      if (member.is_learner) {
        ++counts.learners;
      } else {
        ++counts.voters;
      }
    }
    return counts;
  }

  bool exists() const { return name != nullptr || next.unstarted.contains(change.member_id); }

  bool is_learner() const {
    return name != nullptr ? next.members.at(*name).is_permanent_learner()
                           : next.unstarted.at(change.member_id).is_learner;
  }

  bool are_urls_taken() const {
    return std::ranges::any_of(change.peer_urls, [this](const std::string& url) {
      const std::uint64_t owner = next.owner_of_peer_url(url);
      return owner != 0 && owner != change.member_id;
    });
  }

  Result require_started_quorum() const {
    if (next.voters().empty()) {
      return conflict(std::string(member_errors::not_enough_started) + ": no voter would be left");
    }
    if (options.strict_reconfig_check && !count().has_started_quorum()) {
      return conflict(member_errors::not_enough_started);
    }
    return {};
  }

  Result add(bool as_learner) {
    if (exists()) {
      return {};  // An earlier attempt of this request has succeeded.
    }
    const MemberCounts counts = count();
    // A cluster of one could never grow if it had to keep a started quorum.
    const auto are_too_few = [&](std::size_t voters) {
      return options.strict_reconfig_check && counts.voters > 1 && 2 * voters <= counts.voters + 1;
    };
    if ((!as_learner && are_too_few(counts.started_voters)) ||
        next.unstarted.size() >= unstarted_members_max) {
      return conflict(member_errors::not_enough_started);
    }
    // Like etcd, this counts even a new learner as an absent voter.
    if (are_too_few(counts.connected_voters)) {
      return std::unexpected(
          kv::Error{kv::ErrorCode::unavailable, std::string(member_errors::unhealthy)});
    }
    if (are_urls_taken()) {
      return conflict(member_errors::urls_exist);
    }
    if (as_learner && counts.learners >= options.learners_max) {
      return conflict(member_errors::too_many_learners);
    }
    next.unstarted[change.member_id] = {
        .name = "", .peer_urls = change.peer_urls, .is_learner = as_learner};
    return {};
  }

  Result update() {
    if (are_urls_taken()) {
      return conflict(member_errors::urls_exist);
    }
    if (name == nullptr) {
      next.unstarted.at(change.member_id).peer_urls = change.peer_urls;
    } else {
      next.members.at(*name).peer_urls = change.peer_urls;
      next.members.at(*name).raft_address = address_of_url(change.peer_urls.front());
    }
    return {};
  }

  // A lagging voter would delay commits, and an absent one would weaken the quorum.
  Result promote() {
    if (!is_learner() && !change.waits_until_voter) {
      return conflict(member_errors::not_learner);
    }
    if (name != nullptr && next.is_voter(*name)) {
      return {};
    }
    if (name == nullptr || !health.is_caught_up(*name)) {
      return conflict(member_errors::not_in_sync);
    }
    next.members.at(*name).role = MemberRole::voter;
    next.members.at(*name).auto_promote = false;
    return require_started_quorum();
  }

  Result remove() {
    if (name == nullptr) {
      next.unstarted.erase(change.member_id);
      return {};
    }
    const bool was_learner = is_learner();
    next.members.erase(*name);
    return was_learner ? Result() : require_started_quorum();
  }

  Result apply() {
    using Action = kv::MemberChangeRequest::Action;
    const bool adds = change.action == Action::add_voter || change.action == Action::add_learner;
    if ((adds || change.action == Action::update) && !are_valid_peer_urls(change.peer_urls)) {
      return std::unexpected(
          kv::Error{kv::ErrorCode::bad_request, std::string(member_errors::invalid_urls)});
    }
    if (adds ? change.member_id == 0 : !exists()) {
      const std::string details = change.name.text.empty() ? "" : ": " + change.name.text;
      return std::unexpected(
          kv::Error{kv::ErrorCode::not_found, std::string(member_errors::not_found) + details});
    }
    if (adds) {
      return add(change.action == Action::add_learner);
    }
    if (change.action == Action::update) {
      return update();
    }
    return change.action == Action::promote ? promote() : remove();
  }

  Configuration next;
  const NodeId* name;  // Null unless the member has started. Does not point into `next`.
  const kv::MemberChangeRequest& change;
  const MemberHealth& health;
  const Options& options;
};

}  // namespace

std::expected<Configuration, kv::Error> apply_member_change(const Configuration& current,
                                                            const kv::MemberChangeRequest& change,
                                                            const MemberHealth& health,
                                                            const Options& options) {
  const auto target = std::ranges::find_if(
      current.members, [&](const auto& member) { return change.targets(member.first, current); });
  const NodeId* name = target != current.members.end() ? &target->first : nullptr;
  MemberEditor editor{current, name, change, health, options};
  if (auto applied = editor.apply(); !applied) {
    return std::unexpected(std::move(applied).error());
  }
  return std::move(editor.next);
}

}  // namespace graftd::replica
