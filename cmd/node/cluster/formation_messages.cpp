#include "cmd/node/cluster/formation_messages.hpp"

#include "cmd/node/cluster/startup_error.hpp"
#include "core/base/ensure.hpp"
#include "store/etcd/fence.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>

namespace graftd::node {

namespace {

using formation::Rule;

// What selects among the texts of one rule.
struct Facts {
  bool always = true;
  bool has_evidence;
  bool lacks_evidence;
  bool is_peer_starting;
  bool can_peer_create;
  bool is_name_taken;
  bool has_join_flag;
  bool may_only_join;
  bool has_lost_store;
  bool was_restored;
  bool wants_force;
  bool has_peer_etcd_data;
  bool has_same_source;
  bool has_etcd_data;
  bool has_members;
  bool has_majority;
  bool has_peer_leader;
  bool holds_source;
  bool is_convertible;
  bool is_own_address;
};

// The detail can refer to the values in explain(). For a removal, it is only the reason.
struct Text {
  Rule rule;
  bool Facts::* condition;
  std::string_view message;
  std::string_view detail;
  int exit_code = 0;
};

constexpr std::string_view refusal = "cannot start";
constexpr std::string_view removal = "this node was removed from the cluster";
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
     &Facts::always,
     refusal,
     "this data directory is a copy of the directory of {name}, which is running at {address}; to "
     "move that member here, stop it for good, copy its directory again because this copy lacks "
     "the latest writes, and start this node with {moved_from}={address}; to "
     "add a member, use an empty directory and another name",
     exit_rejected},
    {Rule::unreached,
     &Facts::is_own_address,
     misplaced,
     "{address} does not lead to this node yet{failures}, so it waits, because it could be a copy; "
     "check DNS, the firewall and {raddr}; under Kubernetes, a cached DNS answer expires within "
     "about 30 s, "
     "and the headless Service needs publishNotReadyAddresses: true"},
    {Rule::unreached,
     &Facts::has_etcd_data,
     misplaced,
     "etcd has registered {name} at {address}, where this node cannot be reached{failures}; it may "
     "run on a copy, so it takes no part; if the member has moved, run `etcdctl member update` "
     "under etcd first; {undo}"},
    {Rule::unreached,
     &Facts::always,
     misplaced,
     "the cluster has registered {name} at {address}, where this node cannot be reached{failures}; "
     "it may run on a copy, so it takes no part; only if the member has moved and the original is "
     "gone for good, restart it with its new address in {raddr}, the current {listed} of all "
     "members in {list}, and {moved_from}={address}; if the original has run since this copy was "
     "made, copy its directory again first"},
    {Rule::move,
     &Facts::always,
     "moving this member",
     "{name} leaves {address}; {moved_from} has no further effect once the member list shows that"},
    {Rule::await_majority,
     &Facts::has_evidence,
     "peer has another member list",
     "{address} has another {list} or token; give all members the same"},
    {Rule::await_majority, &Facts::has_lost_store, "waiting for the cluster", lost_store},
    {Rule::await_majority, &Facts::may_only_join, "waiting for the cluster", "{errors}"},
    {Rule::await_majority,
     &Facts::was_restored,
     "waiting for a majority of the initial members",
     "{errors}; start the other members, which the backup may name instead of {list}; to restore "
     "to fewer members, start exactly one with {force}"},
    {Rule::await_majority,
     &Facts::has_members,
     "waiting for all initial members",
     "waiting for {members}{failures}; a member that does not answer may have data, so an empty "
     "cluster is created only when all members in {list} have none; start them with the same "
     "{list} and TLS settings"},
    {Rule::await_majority,
     &Facts::always,
     "waiting for a majority of the initial members",
     "{errors}; start the other members in {list}"},
    {Rule::await_rival,
     &Facts::has_peer_etcd_data,
     "waiting for the cluster",
     "{address} has etcd's data and this node has none, so it creates no cluster; check "
     "--data-dir, or remove this member with etcd first"},
    {Rule::await_rival,
     &Facts::is_peer_starting,
     "waiting for the cluster",
     "{errors}; that node may be loading the data of a cluster, so this one creates none"},
    {Rule::await_rival,
     &Facts::can_peer_create,
     "peer has another member list",
     "{address} may create a cluster from another {list}, so this node creates none; "
     "give all members the same list and restart them"},
    {Rule::await_rival,
     &Facts::always,
     "waiting for the cluster",
     "{address} had a cluster or could create one, so this node creates none; "
     "start it or, if it is lost for good, restart the new nodes without it in {list}"},
    {Rule::other_list,
     &Facts::always,
     "peer has another member list",
     "the cluster at {address} was created from another {list} or token; start this node with the "
     "same"},
    {Rule::await_leader,
     &Facts::always,
     "waiting for the cluster",
     "{address} has no leader; {no_leader}"},
    {Rule::await_join,
     &Facts::always,
     "waiting for the cluster",
     "the cluster has not added this node yet"},
    {Rule::rejected,
     &Facts::always,
     refusal,
     "rejected by the cluster: {rejection}",
     exit_rejected},
    {Rule::other_backup, &Facts::always, refusal, partly_restored, exit_rejected},
    {Rule::lost_data, &Facts::was_restored, refusal, partly_restored, exit_rejected},
    {Rule::lost_data,
     &Facts::has_peer_leader,
     refusal,
     "member {member_id:x} has already been bootstrapped, but this directory does not have its "
     "data; check --data-dir, or {replace}",
     exit_rejected},
    {Rule::lost_data,
     &Facts::always,
     refusal,
     "member {member_id:x} has already been bootstrapped, and cannot be replaced while {address} "
     "has no leader, so check --data-dir; {no_leader}",
     exit_rejected},
    {Rule::no_place,
     &Facts::always,
     refusal,
     "error validating peerURLs: the cluster at {address} has no member with the peer URL "
     "{peer_url}; run `etcdctl member add {name} --peer-urls={peer_url}` first",
     exit_rejected},
    {Rule::not_found,
     &Facts::has_evidence,
     refusal,
     "cannot join through {address}: it has no leader or cannot add a member; {no_leader}",
     exit_not_found},
    {Rule::not_found,
     &Facts::has_join_flag,
     refusal,
     "found no cluster to join: {errors}; start a node there first, pass a member's client address "
     "with -join host:port, or start without -join to create a cluster",
     exit_not_found},
    {Rule::not_found, &Facts::has_lost_store, refusal, lost_store, exit_not_found},
    {Rule::not_found,
     &Facts::always,
     refusal,
     "cannot fetch cluster info from peer urls: {errors}; start the other members, or use "
     "--initial-cluster-state=new to create a cluster",
     exit_not_found},
    {Rule::await_etcd_members,
     &Facts::has_majority,
     etcd_wait,
     "waiting for {members}{failures}; start graftd on the data directory of each voter; to go on "
     "without voters that are lost, restart this member with {abandon}={members}, which loses no "
     "acknowledged write; {undo}"},
    {Rule::await_etcd_members,
     &Facts::always,
     etcd_wait,
     "waiting for {members}{failures}; start graftd on the data directory of each voter; only if "
     "no majority is left, restart {best}, which has the best log so far, with {force}, and lose "
     "the writes that only the others have; {undo}"},
    {Rule::await_conversion,
     &Facts::always,
     "waiting for the conversion of etcd's data",
     "{peer} has the latest writes, and converts them once all voters agree; see their logs"},
    {Rule::odd_members,
     &Facts::always,
     etcd_difference,
     "the committed data of {members} differs from that of the majority; to go on with the "
     "majority's, restart any member with {abandon}={members}; {undo}"},
    {Rule::differing_members,
     &Facts::always,
     etcd_difference,
     "the committed data of {members} differs, and no majority shows which is right; find that out "
     "with etcd, and start a member that is right with the names of the others in {abandon}, and "
     "also with {force} if that leaves no majority; {undo}"},
    {Rule::abandoned,
     &Facts::always,
     "waiting for the conversion of etcd's data",
     "{abandon} names this member, so it receives the data of the others once they serve"},
    {Rule::fence,
     &Facts::always,
     "replacing etcd's database with a fence",
     "{directory}/member/snap/db has no data from now on, so a copy of that file is no backup; "
     "change jobs that copy it to `etcdctl snapshot save`"},
    {Rule::convert,
     &Facts::has_members,
     "the data of some etcd members was not compared",
     "damaged or too far behind to compare: {members}; such members receive the data of this one"},
    {Rule::mixed_sources,
     &Facts::has_same_source,
     refusal,
     "two members have the name {peer}; give each its own --name; {undo}",
     exit_rejected},
    {Rule::mixed_sources,
     &Facts::always,
     refusal,
     "{peer} at {address} has other data than this member: the directories are a mixture of "
     "restored and live ones, or come from different backups, member lists or clusters; restore "
     "the same file with the same tool on every member, or on none; {undo}",
     exit_rejected},
    {Rule::inconvertible,
     &Facts::is_convertible,
     refusal,
     "{directory} has the latest writes of the etcd cluster, but one of them removes this member "
     "({undo}); start etcd on all members, put any key, and stop etcd",
     1},
    {Rule::inconvertible,
     &Facts::always,
     refusal,
     "{directory} has the latest writes of the etcd cluster, but cannot be converted exactly "
     "({undo}): ",
     1},
    {Rule::other_source,
     &Facts::wants_force,
     refusal,
     "{peer} at {address} already runs cluster {other} on the data of this etcd cluster, so "
     "{force} would make a second one; remove that flag; if that cluster has lost its quorum, use "
     "it on {peer} instead; only to lose its writes, stop that cluster",
     exit_rejected},
    {Rule::other_source,
     &Facts::always,
     refusal,
     "{directory} has etcd's data, but {peer} at {address} runs cluster {other}, which was not "
     "converted from it, or has no place for this member; if that cluster is the right one, "
     "{replace}; otherwise stop that cluster, and lose its writes; {keep}",
     exit_rejected},
    {Rule::nothing_to_force,
     &Facts::always,
     refusal,
     "directory {directory} contains no node data, or only a damaged log; {force} requires the "
     "data directory of a former member",
     1},
    {Rule::await_log,
     &Facts::always,
     "waiting for the cluster",
     "{address} is starting too, and may have to go first; see its log"},
    {Rule::better_log,
     &Facts::always,
     refusal,
     "{peer} at {address} has writes that this member lacks, which {force} would discard; use that "
     "flag on {peer} instead or, to lose those writes, add {confirmation}",
     exit_rejected},
    {Rule::ignore_force,
     &Facts::has_evidence,
     "ignoring the force flag because the quorum is not lost",
     "{force} would stop {peer} and the other members, which run without this one; remove that "
     "flag or, to lose the later writes, add {confirmation}"},
    {Rule::ignore_force,
     &Facts::always,
     "ignoring the force flag because it counts only once",
     "remove {force} from the configuration"},
    {Rule::force_needs_confirmation,
     &Facts::has_evidence,
     "no leader, and the force flag was ignored",
     "{peer} has writes that this member lacks; if the other members are permanently lost, use "
     "{force} on {peer} instead"},
    {Rule::force_needs_confirmation,
     &Facts::always,
     "no leader, and the force flag was ignored",
     "{force} was set at an earlier start and has no effect now; if the other members are "
     "permanently lost, restart this one with {confirm}={cluster}, which loses the writes that "
     "only they have"},
    {Rule::outdated,
     &Facts::always,
     refusal,
     "{directory} is an old copy from when {name} was the only voter, but {peer} at {address} has "
     "a later membership; {replace}; {keep}",
     exit_rejected},
    {Rule::evicted,
     &Facts::lacks_evidence,
     replacement,
     "{name} was removed when a new cluster was forced from {cluster}; to rejoin, {replace}; only "
     "if all other members are stopped for good, add {confirmation} to go back to this copy and "
     "lose the later writes; {keep}",
     exit_rejected},
    {Rule::evicted, &Facts::wants_force, refusal, already_forced, exit_rejected},
    {Rule::evicted, &Facts::always, removal, "{peer} has replaced that cluster with {force}"},
    {Rule::replaced, &Facts::wants_force, refusal, already_forced, exit_rejected},
    {Rule::replaced,
     &Facts::always,
     replacement,
     "{peer} at {address} runs cluster {other}, which was forced from {cluster}; if that was a "
     "mistake, stop it and start this node again; otherwise {replace}; {keep}",
     exit_rejected},
    {Rule::removed,
     &Facts::is_name_taken,
     removal,
     "the members report that another node now has its name"},
    {Rule::removed, &Facts::has_evidence, removal, "according to the other members"},
    {Rule::removed, &Facts::always, removal, "according to its own log"},
    {Rule::diverged,
     &Facts::always,
     "this node has committed entries that its cluster has lost",
     "the cluster lacks writes that are committed in {directory}, because the disks of other "
     "members were rolled back; {replace}; `graftd export` saves the lost writes from the old "
     "directory",
     exit_rejected},
    // The caller appends the damage and its remedy to the next two.
    {Rule::await_repair,
     &Facts::always,
     "data directory is damaged; waiting for the other members",
     "this member repairs itself once the other voters have a quorum and a leader without it, so "
     "start the other members. With fewer than three voters, that never happens. Until then: "},
    {Rule::irreparable, &Facts::always, refusal, "", 1},
    {Rule::leave_forming, &Facts::always, "leaving an empty cluster to join another", leaving},
    {Rule::leave_duplicate, &Facts::always, "leaving an empty cluster to join another", leaving},
    {Rule::duplicate,
     &Facts::always,
     "this node is a member of an older cluster but has bootstrapped a new one",
     "{peer} lists this node in cluster {other}, but the new cluster {cluster} has accepted writes "
     "or has other members; to rejoin the older cluster without those writes, {replace}; to keep "
     "both clusters, start once with {force}; {keep}",
     exit_rejected},
    {Rule::stalled,
     &Facts::holds_source,
     "waiting for a majority of the initial members",
     "cluster {cluster} is still forming, and this member has its data; start the other members "
     "or, if they are lost or in another such cluster, restart this one with {force}"},
    {Rule::stalled,
     &Facts::always,
     "waiting for a majority of the initial members",
     "cluster {cluster} has served no client yet; start the other members in {list}; if they are "
     "lost or in another such cluster, stop all nodes, move their directories aside and start them "
     "again"},
    {Rule::foreign_endpoint,
     &Facts::always,
     "peer address belongs to another cluster",
     "{address} belongs to cluster {other}, {name} to cluster {cluster}, where it stays; each "
     "may have the only copy of some writes, so keep all data directories; if that cluster is "
     "unrelated, restart this node without its address; otherwise back up both clusters, and merge "
     "them as docs/operations/disaster-recovery.md describes"},
};

std::ptrdiff_t count_etcd_voters(const std::optional<formation::EtcdLog>& log) {
  return log ? std::ranges::count_if(log->members,
                                     [](const auto& member) { return !member.second.is_learner; })
             : 0;
}

Explanation template_for(const formation::Decision& decision,
                         const formation::View& view,
                         const formation::Record& record,
                         const Options& options) {
  const Facts facts{
      .has_evidence = !decision.evidence.node.text.empty(),
      .lacks_evidence = decision.evidence.node.text.empty(),
      .is_peer_starting = decision.evidence.is_starting,
      .can_peer_create = decision.evidence.can_create,
      .is_name_taken = decision.evidence.configuration.contains(options.id),
      .has_join_flag = !options.join.empty(),
      .may_only_join = !options.join.empty() || record.has_seen_cluster,
      .has_lost_store = options.join.empty() && options.may_create_cluster &&
                        (record.has_seen_cluster || decision.rule == Rule::not_found),
      .was_restored = record.lineage.backup_id != 0,
      .wants_force = options.force_new_cluster && !view.is_running,
      .has_peer_etcd_data = decision.evidence.etcd.has_value(),
      .has_same_source = view.etcd && decision.evidence.etcd &&
                         decision.evidence.etcd->source_id == view.etcd->source_id,
      .has_etcd_data = view.etcd.has_value(),
      .has_members = !decision.members.empty(),
      .has_majority =
          2 * std::ssize(decision.members) <
          count_etcd_voters(decision.evidence.etcd ? decision.evidence.etcd : view.etcd),
      .has_peer_leader = decision.evidence.is_current,
      .holds_source = record.lineage.backup_id != 0 && view.has_data,
      .is_convertible = view.etcd && view.etcd->is_convertible,
      .is_own_address = decision.evidence.endpoint.address == to_string(options.raft_advertised)};
  const Text* text = std::ranges::find_if(
      texts, [&](const Text& row) { return row.rule == decision.rule && facts.*row.condition; });
  if (text == std::end(texts)) {
    ensure(decision.action() != formation::Action::exit, "a node says why it exits");
    return {};
  }
  if (text->message != removal) {
    return {std::string(text->message), std::string(text->detail), text->exit_code};
  }
  const std::string message = options.policy.etcd_log_lines
                                  ? "the member has been permanently removed from the cluster"
                                  : std::string(removal);
  // Only `graftd node` joins freely. `graftd etcd` always exits with 0 after a removal, like etcd.
  const bool is_failed_start = !view.is_running && options.policy.joins_freely;
  const int exit_code = is_failed_start ? exit_rejected : 0;
  return {message,
          "{name} was removed from cluster {cluster} (" + std::string(text->detail) +
              "), and is exiting; to rejoin, {replace}; {keep}",
          exit_code};
}

}  // namespace

Explanation explain(const formation::Decision& decision,
                    const formation::View& view,
                    const formation::Record& record,
                    const Options& options,
                    const std::string& errors) {
  const formation::Report& evidence = decision.evidence;
  const std::string& force = options.name_of(Setting::force_new_cluster);
  Explanation explanation = template_for(decision, view, record, options);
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
      fmt::arg("keep",
               "keep what you move aside, because it may have the only copy of some writes"),
      fmt::arg("replace", fmt::format("move {} aside{}", options.data_directory, rejoin_steps)));
  return explanation;
}

}  // namespace graftd::node
