#include "cmd/node/cluster/formation_messages.hpp"

#include "cmd/node/cluster/startup_error.hpp"
#include "core/base/ensure.hpp"
#include "core/cluster/server_state.hpp"
#include "store/etcd/fence.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>

namespace graftd::node {

namespace {

using formation::Rule;

// What a decision was made from.
struct Situation {
  const formation::Decision& decision;
  const formation::Report& peer;  // The decision's evidence.
  const formation::View& view;
  const formation::Record& record;
  const Options& options;
};

// The conditions that select among the texts of one rule.
namespace when {

bool always(const Situation&) { return true; }

bool has_evidence(const Situation& s) { return !s.peer.node.text.empty(); }

bool lacks_evidence(const Situation& s) { return !has_evidence(s); }

bool is_peer_starting(const Situation& s) { return s.peer.is_starting; }

bool can_peer_create(const Situation& s) { return s.peer.can_create; }

bool has_peer_leader(const Situation& s) { return s.peer.is_current; }

bool has_peer_etcd_data(const Situation& s) { return s.peer.etcd.has_value(); }

bool is_name_taken(const Situation& s) { return s.peer.configuration.contains(s.options.id); }

bool is_own_address(const Situation& s) {
  return s.peer.endpoint.address == to_string(s.options.raft_advertised);
}

bool has_members(const Situation& s) { return !s.decision.members.empty(); }

bool has_join_flag(const Situation& s) { return !s.options.join.empty(); }

bool may_only_join(const Situation& s) { return has_join_flag(s) || s.record.has_seen_cluster; }

bool has_lost_store(const Situation& s) {
  return !has_join_flag(s) && s.options.may_create_cluster &&
         (s.record.has_seen_cluster || s.decision.rule == Rule::not_found);
}

bool was_restored(const Situation& s) { return s.record.lineage.backup_id != 0; }

bool holds_source(const Situation& s) { return was_restored(s) && s.view.has_data; }

bool wants_force(const Situation& s) { return s.options.force_new_cluster && !s.view.is_running; }

bool has_etcd_data(const Situation& s) { return s.view.etcd.has_value(); }

bool is_convertible(const Situation& s) { return s.view.etcd && s.view.etcd->is_convertible; }

bool has_same_source(const Situation& s) {
  return s.view.etcd && s.peer.etcd && s.peer.etcd->source_id == s.view.etcd->source_id;
}

// The decision's members, which are missing, are a minority of etcd's voters.
bool has_majority(const Situation& s) {
  const std::optional<formation::EtcdLog>& log = s.peer.etcd ? s.peer.etcd : s.view.etcd;
  const auto is_voter = [](const auto& member) { return !member.second.is_learner; };
  return log && 2 * std::ssize(s.decision.members) < std::ranges::count_if(log->members, is_voter);
}

}  // namespace when

// The detail can refer to the values in explain().
struct Text {
  Rule rule;
  bool (*condition)(const Situation&);
  std::string_view message;
  std::string_view detail;
  int exit_code = 0;
};

constexpr std::string_view refusal = "cannot start";
constexpr std::string_view already_forced =
    "{peer} runs cluster {other}, which has already replaced {cluster} by force, so this directory "
    "is out of date; {replace}, or stop that cluster and add {confirmation} to go back to this "
    "copy and lose the later writes; {keep}";
constexpr std::string_view replacement = "another cluster has replaced this one by force";
constexpr std::string_view lost_store =
    "{directory} belonged to a cluster but does not have its data, so this node will not create an "
    "empty cluster; start the other members and restart this node; only if it still does not join, "
    "{replace}; if none has the data, move the directory aside, and restore a backup or start "
    "without data";
constexpr std::string_view partly_restored =
    "this data directory was restored from a backup, but the cluster at {address} was not "
    "restored from that backup at the same time; to keep that cluster's data, {replace}; to lose "
    "the writes since "
    "the backup instead, stop all members and restore the same file on each; {keep}";
constexpr std::string_view etcd_wait = "waiting for the other members of the etcd cluster";
constexpr std::string_view etcd_difference = "the members of the etcd cluster have different data";
constexpr std::string_view misplaced = "this node is not at its registered peer address";
constexpr std::string_view leaving =
    "{peer} at {address} belongs to cluster {other}, which takes the place of {cluster}";

// The first matching row applies.
constexpr Text texts[] = {
    {Rule::clone,
     when::always,
     refusal,
     "this data directory is a copy of the directory of {name}, which is running at {address}; to "
     "move that member here, stop it for good, copy its directory again because this copy lacks "
     "the latest writes, and start this node with {moved_from}={address}; to "
     "add a member, use an empty directory and another name",
     exit_rejected},
    {Rule::unreached,
     when::is_own_address,
     misplaced,
     "{address} does not lead to this node yet{failures}, so it waits, because it could be a copy; "
     "check DNS, the firewall and {raddr}; under Kubernetes, a cached DNS answer expires within "
     "about 30 s, "
     "and the headless Service needs publishNotReadyAddresses: true"},
    {Rule::unreached,
     when::has_etcd_data,
     misplaced,
     "etcd has registered {name} at {address}, where this node cannot be reached{failures}; it may "
     "run on a copy, so it takes no part; if the member has moved, run `etcdctl member update` "
     "under etcd first; {undo}"},
    {Rule::unreached,
     when::always,
     misplaced,
     "the cluster has registered {name} at {address}, where this node cannot be reached{failures}; "
     "it may run on a copy, so it takes no part; only if the member has moved and the original is "
     "gone for good, restart it with its new address in {raddr}, the current {listed} of all "
     "members in {list}, and {moved_from}={address}; if the original has run since this copy was "
     "made, copy its directory again first"},
    {Rule::move,
     when::always,
     "moving this member",
     "{name} leaves {address}; {moved_from} has no further effect once the member list shows that"},
    {Rule::await_majority,
     when::has_evidence,
     "peer has another member list",
     "{address} has another {list} or token; give all members the same"},
    {Rule::await_majority, when::has_lost_store, "waiting for the cluster", lost_store},
    {Rule::await_majority, when::may_only_join, "waiting for the cluster", "{errors}"},
    {Rule::await_majority,
     when::was_restored,
     "waiting for a majority of the initial members",
     "{errors}; start the other members, which the backup may name instead of {list}; to restore "
     "to fewer members, start exactly one with {force}"},
    {Rule::await_majority,
     when::has_members,
     "waiting for all initial members",
     "waiting for {members}{failures}; a member that does not answer may have data, so an empty "
     "cluster is created only when all members in {list} have none; start them with the same "
     "{list} and TLS settings"},
    {Rule::await_majority,
     when::always,
     "waiting for a majority of the initial members",
     "{errors}; start the other members in {list}"},
    {Rule::await_rival,
     when::has_peer_etcd_data,
     "waiting for the cluster",
     "{address} has etcd's data and this node has none, so it creates no cluster; check "
     "--data-dir, or remove this member with etcd first"},
    {Rule::await_rival,
     when::is_peer_starting,
     "waiting for the cluster",
     "{errors}; that node may be loading the data of a cluster, so this one creates none"},
    {Rule::await_rival,
     when::can_peer_create,
     "peer has another member list",
     "{address} may create a cluster from another {list}, so this node creates none; "
     "give all members the same list and restart them"},
    {Rule::await_rival,
     when::always,
     "waiting for the cluster",
     "{address} had a cluster or could create one, so this node creates none; "
     "start it or, if it is lost for good, restart the new nodes without it in {list}"},
    {Rule::other_list,
     when::always,
     "peer has another member list",
     "the cluster at {address} was created from another {list} or token; start this node with the "
     "same"},
    {Rule::await_leader,
     when::always,
     "waiting for the cluster",
     "{address} has no leader; {no_leader}"},
    {Rule::await_join,
     when::always,
     "waiting for the cluster",
     "the cluster has not added this node yet"},
    {Rule::rejected, when::always, refusal, "rejected by the cluster: {rejection}", exit_rejected},
    {Rule::other_backup, when::always, refusal, partly_restored, exit_rejected},
    {Rule::lost_data, when::was_restored, refusal, partly_restored, exit_rejected},
    {Rule::lost_data,
     when::has_peer_leader,
     refusal,
     "member {member_id:x} has already been bootstrapped, but this directory does not have its "
     "data; check --data-dir, or {replace}",
     exit_rejected},
    {Rule::lost_data,
     when::always,
     refusal,
     "member {member_id:x} has already been bootstrapped, and cannot be replaced while {address} "
     "has no leader, so check --data-dir; {no_leader}",
     exit_rejected},
    {Rule::no_place,
     when::always,
     refusal,
     "error validating peerURLs: the cluster at {address} has no member with the peer URL "
     "{peer_url}; run `etcdctl member add {name} --peer-urls={peer_url}` first",
     exit_rejected},
    {Rule::not_found,
     when::has_evidence,
     refusal,
     "cannot join through {address}: it has no leader or cannot add a member; {no_leader}",
     exit_not_found},
    {Rule::not_found,
     when::has_join_flag,
     refusal,
     "found no cluster to join: {errors}; start a node there first, pass a member's client address "
     "with -join host:port, or start without -join to create a cluster",
     exit_not_found},
    {Rule::not_found, when::has_lost_store, refusal, lost_store, exit_not_found},
    {Rule::not_found,
     when::always,
     refusal,
     "cannot fetch cluster info from peer urls: {errors}; start the other members, or use "
     "--initial-cluster-state=new to create a cluster",
     exit_not_found},
    {Rule::await_etcd_members,
     when::has_majority,
     etcd_wait,
     "waiting for {members}{failures}; start graftd on the data directory of each voter; to go on "
     "without voters that are lost, restart this member with {abandon}={members}, which loses no "
     "acknowledged write; {undo}"},
    {Rule::await_etcd_members,
     when::always,
     etcd_wait,
     "waiting for {members}{failures}; start graftd on the data directory of each voter; only if "
     "no majority is left, restart {best}, which has the best log so far, with {force}, and lose "
     "the writes that only the others have; {undo}"},
    {Rule::await_conversion,
     when::always,
     "waiting for the conversion of etcd's data",
     "{peer} has the latest writes, and converts them once all voters agree; see their logs"},
    {Rule::odd_members,
     when::always,
     etcd_difference,
     "the committed data of {members} differs from that of the majority; to go on with the "
     "majority's, restart any member with {abandon}={members}; {undo}"},
    {Rule::differing_members,
     when::always,
     etcd_difference,
     "the committed data of {members} differs, and no majority shows which is right; find that out "
     "with etcd, and start a member that is right with the names of the others in {abandon}, and "
     "also with {force} if that leaves no majority; {undo}"},
    {Rule::abandoned,
     when::always,
     "waiting for the conversion of etcd's data",
     "{abandon} names this member, so it receives the data of the others once they serve"},
    {Rule::fence,
     when::always,
     "replacing etcd's database with a fence",
     "{directory}/member/snap/db has no data from now on, so a copy of that file is no backup; "
     "change jobs that copy it to `etcdctl snapshot save`"},
    {Rule::convert,
     when::has_members,
     "the data of some etcd members was not compared",
     "damaged or too far behind to compare: {members}; such members receive the data of this one"},
    {Rule::mixed_sources,
     when::has_same_source,
     refusal,
     "two members have the name {peer}; give each its own --name; {undo}",
     exit_rejected},
    {Rule::mixed_sources,
     when::always,
     refusal,
     "{peer} at {address} has other data than this member: the directories are a mixture of "
     "restored and live ones, or come from different backups, member lists or clusters; restore "
     "the same file with the same tool on every member, or on none; {undo}",
     exit_rejected},
    {Rule::inconvertible,
     when::is_convertible,
     refusal,
     "{directory} has the latest writes of the etcd cluster, but one of them removes this member "
     "({undo}); start etcd on all members, put any key, and stop etcd",
     1},
    {Rule::inconvertible,
     when::always,
     refusal,
     "{directory} has the latest writes of the etcd cluster, but cannot be converted exactly "
     "({undo}): ",
     1},
    {Rule::other_source,
     when::wants_force,
     refusal,
     "{peer} at {address} already runs cluster {other} on the data of this etcd cluster, so "
     "{force} would make a second one; remove that flag; if that cluster has lost its quorum, use "
     "it on {peer} instead; only to lose its writes, stop that cluster",
     exit_rejected},
    {Rule::other_source,
     when::always,
     refusal,
     "{directory} has etcd's data, but {peer} at {address} runs cluster {other}, which was not "
     "converted from it, or has no place for this member; if that cluster is the right one, "
     "{replace}; otherwise stop that cluster, and lose its writes; {keep}",
     exit_rejected},
    {Rule::nothing_to_force,
     when::always,
     refusal,
     "directory {directory} contains no node data, or only a damaged log; {force} requires the "
     "data directory of a former member",
     1},
    {Rule::await_log,
     when::always,
     "waiting for the cluster",
     "{address} is starting too, and may have to go first; see its log"},
    {Rule::better_log,
     when::always,
     refusal,
     "{peer} at {address} has writes that this member lacks, which {force} would discard; use that "
     "flag on {peer} instead or, to lose those writes, add {confirmation}",
     exit_rejected},
    {Rule::rolled_back_majority,
     when::always,
     refusal,
     "a majority was rolled back, and members that {force} would stop may have the only copy of "
     "some writes: {survivor}",
     exit_rejected},
    {Rule::ignore_force,
     when::has_evidence,
     "ignoring the force flag because the quorum is not lost",
     "{force} would stop {peer} and the other members, which run without this one; remove that "
     "flag or, to lose the later writes, add {confirmation}"},
    {Rule::ignore_force,
     when::always,
     "ignoring the force flag because it counts only once",
     "remove {force} from the configuration"},
    {Rule::force_needs_confirmation,
     when::has_evidence,
     "no leader, and the force flag was ignored",
     "{peer} has writes that this member lacks; if the other members are permanently lost, use "
     "{force} on {peer} instead"},
    {Rule::force_needs_confirmation,
     when::always,
     "no leader, and the force flag was ignored",
     "{force} was set at an earlier start and has no effect now; if the other members are "
     "permanently lost, restart this one with {confirm}={cluster}, which loses the writes that "
     "only they have"},
    {Rule::outdated,
     when::always,
     refusal,
     "{directory} is an old copy from when {name} was the only voter, but {peer} at {address} has "
     "a later membership; {replace}; {keep}",
     exit_rejected},
    {Rule::evicted,
     when::lacks_evidence,
     replacement,
     "{name} was removed when a new cluster was forced from {cluster}; to rejoin, {replace}; only "
     "if all other members are stopped for good, add {confirmation} to go back to this copy and "
     "lose the later writes; {keep}",
     exit_rejected},
    {Rule::evicted, when::wants_force, refusal, already_forced, exit_rejected},
    {Rule::replaced, when::wants_force, refusal, already_forced, exit_rejected},
    {Rule::replaced,
     when::always,
     replacement,
     "{peer} at {address} runs cluster {other}, which was forced from {cluster}; if that was a "
     "mistake, stop it and start this node again; otherwise {replace}; {keep}",
     exit_rejected},
    {Rule::diverged,
     when::always,
     "this node has committed entries that its cluster has lost",
     "the cluster lacks writes that are committed in {directory}, because the disks of other "
     "members were rolled back; {replace}; `graftd export` saves the lost writes from the old "
     "directory",
     exit_rejected},
    // The caller appends the damage and its remedy to the next two.
    {Rule::await_repair,
     when::always,
     "data directory is damaged; waiting for the other members",
     "this member repairs itself once the other voters have a quorum and a leader without it, so "
     "start the other members. With fewer than three voters, that never happens. Until then: "},
    {Rule::irreparable, when::always, refusal, "", 1},
    {Rule::leave_forming, when::always, "leaving an empty cluster to join another", leaving},
    {Rule::leave_duplicate, when::always, "leaving an empty cluster to join another", leaving},
    {Rule::duplicate,
     when::always,
     "this node is a member of an older cluster but has bootstrapped a new one",
     "{peer} lists this node in cluster {other}, but the new cluster {cluster} has accepted writes "
     "or has other members; to rejoin the older cluster without those writes, {replace}; to keep "
     "both clusters, start once with {force}; {keep}",
     exit_rejected},
    {Rule::stalled,
     when::holds_source,
     "waiting for a majority of the initial members",
     "cluster {cluster} is still forming, and this member has its data; start the other members "
     "or, if they are lost or in another such cluster, restart this one with {force}"},
    {Rule::stalled,
     when::always,
     "waiting for a majority of the initial members",
     "cluster {cluster} has served no client yet; start the other members in {list}; if they are "
     "lost or in another such cluster, stop all nodes, move their directories aside and start them "
     "again"},
    {Rule::foreign_endpoint,
     when::always,
     "peer address belongs to another cluster",
     "{address} belongs to cluster {other}, {name} to cluster {cluster}, where it stays; each "
     "may have the only copy of some writes, so keep all data directories; if that cluster is "
     "unrelated, restart this node without its address; otherwise back up both clusters, and merge "
     "them as docs/operations/disaster-recovery.md describes"},
};

// How this node knows of its removal, if no row of `texts` applies.
struct Removal {
  Rule rule;
  bool (*condition)(const Situation&);
  std::string_view reason;
};

constexpr Removal removals[] = {
    {Rule::evicted, when::always, "{peer} has replaced that cluster with {force}"},
    {Rule::removed, when::is_name_taken, "the members report that another node now has its name"},
    {Rule::removed, when::has_evidence, "according to the other members"},
    {Rule::removed, when::always, "according to its own log"},
};

Explanation removal_template(const Removal& removal, const Situation& situation) {
  const auto& policy = situation.options.policy;
  // Only `graftd node` joins freely. `graftd etcd` always exits with 0 after a removal, like etcd.
  const bool is_failed_start = !situation.view.is_running && policy.joins_freely;
  return {policy.etcd_log_lines ? "the member has been permanently removed from the cluster"
                                : "this node was removed from the cluster",
          "{name} was removed from cluster {cluster} (" + std::string(removal.reason) +
              "), and is exiting; to rejoin, {replace}; {keep}",
          is_failed_start ? exit_rejected : 0};
}

Explanation template_for(const Situation& situation) {
  const auto applies = [&](const auto& row) {
    return row.rule == situation.decision.rule && row.condition(situation);
  };
  if (const Text* text = std::ranges::find_if(texts, applies); text != std::end(texts)) {
    return {std::string(text->message), std::string(text->detail), text->exit_code};
  }
  if (const Removal* row = std::ranges::find_if(removals, applies); row != std::end(removals)) {
    return removal_template(*row, situation);
  }
  ensure(situation.decision.action() != formation::Action::exit, "a node says why it exits");
  return {};
}

}  // namespace

Explanation explain(const formation::Decision& decision,
                    const formation::View& view,
                    const formation::Record& record,
                    const Options& options,
                    const std::string& errors) {
  const formation::Report& evidence = decision.evidence;
  const std::string& force = options.name_of(Setting::force_new_cluster);
  Explanation explanation = template_for({decision, evidence, view, record, options});
  const std::string peer_url = options.peer_urls.empty() ? "" : options.peer_urls.front();
  const std::string errors_or_default =
      errors.empty() ? "no address belongs to a running member" : errors;
  const std::string failures = errors.empty() ? "" : " (" + errors + ")";
  const std::string& best = evidence.etcd ? evidence.node.text : options.id.text;
  const std::string undo =
      view.etcd && view.etcd->is_fenced
          ? fmt::format("if graftd has not served on any member, `{}` lets etcd start again",
                        store::etcd::unfence_command(options.member_directory()))
          : "nothing was modified, so etcd can be started again";
  const std::string confirmation =
      view.etcd ? fmt::format("{}={}",
                              options.name_of(Setting::abandon_members),
                              fmt::join(decision.members, ","))
                : options.name_of(Setting::confirm_force) + "=" + view.cluster.text;
  const char* rejoin_steps =
      options.policy.joins_freely
          ? " and start this node with -join or its usual -peers"
          : ", run `etcdctl member remove` if this member is listed, and add it "
            "again with `etcdctl member add` and the settings that it prints";
  explanation.detail = fmt::format(
      fmt::runtime(explanation.detail),
      fmt::arg("name", options.id.text),
      fmt::arg("cluster", view.cluster.text),
      fmt::arg("directory", options.data_directory),
      fmt::arg("peer_url", peer_url),
      fmt::arg("peer", evidence.node.text),
      fmt::arg("address", evidence.endpoint.address),
      fmt::arg("other", evidence.cluster.text),
      fmt::arg("rejection", evidence.join_rejection),
      fmt::arg("member_id", decision.member_id),
      fmt::arg("errors", errors_or_default),
      fmt::arg("failures", failures),
      fmt::arg("list", options.name_of(Setting::peers)),
      fmt::arg("listed", options.policy.joins_freely ? "client addresses" : "peer URLs"),
      fmt::arg("members", fmt::to_string(fmt::join(decision.members, ","))),
      fmt::arg("best", best),
      fmt::arg("raddr", options.name_of(Setting::raddr)),
      fmt::arg("moved_from", options.name_of(Setting::moved_from)),
      fmt::arg("abandon", options.name_of(Setting::abandon_members)),
      fmt::arg("undo", undo),
      fmt::arg("force", force),
      fmt::arg("confirm", options.name_of(Setting::confirm_force)),
      fmt::arg("confirmation", confirmation),
      fmt::arg("no_leader",
               "start the other members of its cluster or, if they are permanently lost, force a "
               "new cluster as docs/operations/disaster-recovery.md describes"),
      fmt::arg("survivor", survivor_advice),
      fmt::arg("keep",
               "keep what you move aside, because it may have the only copy of some writes"),
      fmt::arg("replace", fmt::format("move {} aside{}", options.data_directory, rejoin_steps)));
  return explanation;
}

}  // namespace graftd::node
