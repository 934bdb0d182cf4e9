#include "cmd/node/cluster/formation_messages.hpp"

#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/cluster/startup_error.hpp"

#include <fmt/core.h>

namespace graftd::node {

namespace {

using formation::Rule;

// The texts, which can refer to the values in format().
Explanation template_for(const formation::Decision& decision,
                         const formation::View& view,
                         const formation::Record& record,
                         const Options& options) {
  const bool has_evidence = !decision.evidence.node.text.empty();
  const char* removed = options.policy.etcd_log_lines
                            ? "the member has been permanently removed from the cluster"
                            : "this node was removed from the cluster";
  const auto refusal = [](std::string detail, int exit_code = exit_rejected) {
    return Explanation{"cannot start", std::move(detail), exit_code};
  };
  const auto removal = [&](const std::string& reason) {
    return Explanation{removed,
                       "{name} was removed from cluster {cluster} (" + reason +
                           "), and is exiting; to rejoin, delete its data directory and {join}",
                       view.is_running || options.join.empty() ? 0 : exit_rejected};
  };
  switch (decision.rule) {
    case Rule::listen:
    case Rule::create:
    case Rule::make_room:
    case Rule::prepare:
    case Rule::join:
    case Rule::joined:
    case Rule::force:
    case Rule::run:
    case Rule::stay:
    case Rule::suspect:
    case Rule::outlive:
    case Rule::stop_to_leave:
      return {};
    case Rule::await_majority:
      if (has_evidence) {
        return {"peer has another member list",
                "{address} has another {list} or token; give all members the same"};
      }
      if (!options.join.empty() || record.has_seen_cluster) {
        return {"waiting for the cluster", "{errors}"};
      }
      return {"waiting for a majority of the initial members",
              record.lineage.backup_id == 0
                  ? "{errors}; start the other members in {list}"
                  : "{errors}; start the other members, which an etcd snapshot may name instead of "
                    "{list}; to restore to fewer members, start exactly one with {force}"};
    case Rule::await_rival:
      if (decision.evidence.is_starting) {
        return {
            "waiting for the cluster",
            "{errors}; that node may be loading the data of a cluster, so this one creates none"};
      }
      return {"peer has another member list",
              "{address} has a cluster or may create one from another {list}, so this node creates "
              "none; start it, or give all members the same list and restart them"};
    case Rule::other_list:
      return {"peer has another member list",
              "the cluster at {address} was created from another {list} or token; start this node "
              "with the same"};
    case Rule::await_leader:
      return {"waiting for the cluster", "{address} has no leader; {no_leader}"};
    case Rule::await_join:
      return {"waiting for the cluster", "the cluster has not added this node yet"};
    case Rule::rejected:
      return refusal("rejected by the cluster: {rejection}");
    case Rule::other_backup:
      return refusal(
          "this data directory was restored from a backup, but the cluster at {address} was not "
          "restored from that backup; stop all members and restore the same file on each, or start "
          "this one with an empty directory",
          1);
    case Rule::lost_data:
      return refusal(
          "member {member_id:x} has already been bootstrapped, but this directory does not have "
          "its "
          "data; run `etcdctl member remove {member_id:x}` and `etcdctl member add`, then start it "
          "with --initial-cluster-state=existing",
          1);
    case Rule::no_place:
      return refusal(
          "error validating peerURLs: the cluster at {address} has no member with the peer URL "
          "{peer_url}; run `etcdctl member add {name} --peer-urls={peer_url}` first",
          1);
    case Rule::not_found:
      return refusal(
          has_evidence ? "cannot join through {address}: it has no leader or cannot add a member; "
                         "{no_leader}"
          : options.join.empty() && options.may_create_cluster
              ? "this node belonged to a cluster with other members, and will not create an empty "
                "cluster; start the others and {join}, or delete {record_file} to start without "
                "data"
          : options.join.empty()
              ? "cannot fetch cluster info from peer urls: {errors}; start the other members, or "
                "use "
                "--initial-cluster-state=new to create a cluster"
              : "found no cluster to join: {errors}; start a node there first, or pass a member's "
                "client "
                "address "
                "with -join host:port, or start without -join to create a cluster",
          exit_not_found);
    case Rule::nothing_to_force:
      return refusal(
          "directory {directory} contains no node data; {force} requires the data directory of a "
          "former member",
          1);
    case Rule::ignore_force:
      return {"ignoring the force flag because it was already applied",
              "remove {force} from the configuration"};
    case Rule::force_needs_confirmation:
      return {"no leader, and the force flag was ignored",
              "{force} was applied at an earlier start and has no effect now; if the other members "
              "are permanently lost, restart this one with {confirm}={cluster}"};
    case Rule::clone:
      return refusal(
          "this data directory is a copy of the directory of {name}, which is running at "
          "{address}; "
          "to add a member, use an empty directory and another name, and {join}; to replace that "
          "node, stop it first");
    case Rule::evicted:
    case Rule::replaced:
      if (options.force_new_cluster && !view.is_running) {
        return refusal(
            "{peer} runs cluster {other}, which has already replaced {cluster} by force, so this "
            "directory is out of date; delete it and {join}, or set {confirm}={other} to force it "
            "as well");
      }
      if (decision.rule == Rule::evicted) {
        return removal("{peer} has replaced that cluster with {force}");
      }
      return {"another cluster has replaced this one by force",
              "{peer} at {address} runs cluster {other}, which was forced from {cluster}; if that "
              "was a mistake, stop it and start this node again; otherwise delete {directory} and "
              "{join}",
              exit_rejected};
    case Rule::removed:
      return removal(!has_evidence ? "according to its own log"
                     : decision.evidence.configuration.contains(options.id)
                         ? "the members report that another node now has its name"
                         : "according to the other members");
    case Rule::diverged:
      return {
          "this node has committed entries that its cluster has lost",
          "the cluster lacks writes that are committed in {directory}, because the disks "
          "of other members were rolled back; move that directory aside and {join}; to read the "
          "lost writes, start a node on it at another address with {force}",
          exit_rejected};
    case Rule::leave_forming:
    case Rule::leave_duplicate:
      return {"leaving an empty cluster to join another",
              "{peer} at {address} belongs to cluster {other}, which takes the place of {cluster}"};
    case Rule::duplicate:
      return {
          "this node is a member of an older cluster but has bootstrapped a new one",
          "{peer} lists this node in cluster {other}, but the new cluster {cluster} has accepted "
          "writes or has other members; its data stays in {directory}; to rejoin the older "
          "cluster, start with another, empty directory; to keep both clusters, start once with "
          "{force}",
          exit_rejected};
    case Rule::stalled:
      return {"waiting for a majority of the initial members",
              "cluster {cluster} has served no client yet; start the other members in {list}; if "
              "they are lost or in another such cluster, stop all nodes and set them up again"};
    case Rule::foreign_endpoint:
      return {
          "peer address belongs to another cluster",
          "{address} belongs to cluster {other}, {name} to cluster {cluster}, where it stays; to "
          "move this node there, start it with another, empty directory"};
  }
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
  Explanation explanation = template_for(decision, view, record, options);
  explanation.detail = fmt::format(
      fmt::runtime(explanation.detail),
      fmt::arg("name", options.id.text),
      fmt::arg("cluster", view.cluster.text),
      fmt::arg("directory", options.data_directory),
      fmt::arg("record_file", options.data_directory + "/" + record_file),
      fmt::arg("peer_url", options.peer_urls.empty() ? "" : options.peer_urls.front()),
      fmt::arg("peer", evidence.node.text),
      fmt::arg("address", evidence.endpoint.address),
      fmt::arg("other", evidence.cluster.text),
      fmt::arg("rejection", evidence.join_rejection),
      fmt::arg("member_id", decision.member_id),
      fmt::arg("errors", errors.empty() ? "no address belongs to a running member" : errors),
      fmt::arg("list", options.name_of(Setting::peers)),
      fmt::arg("force", force),
      fmt::arg("confirm", options.name_of(Setting::confirm_force)),
      fmt::arg("no_leader",
               "start the other members of its cluster or, if they are permanently lost, restart "
               "that node with " +
                   force),
      fmt::arg("join",
               options.policy.joins_freely ? "start this node with -join"
                                           : "add this member again with `etcdctl member add`"));
  return explanation;
}

}  // namespace graftd::node
