#pragma once

#include "cmd/node/cluster/background_task.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/cluster/peer_query.hpp"
#include "cmd/node/options/options.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "cmd/node/serving/shutdown.hpp"
#include "core/replica/replica.hpp"
#include "net/peers/network_thread.hpp"

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace graftd::node {

// Maintains the membership of a running node: keeps the peer connections in line with the
// configuration, announces a changed address, answers the queries of other nodes, and stops the
// node when core/formation says so.
//
// Use it only on the loop's thread. Everything that it holds by reference must outlive it.
class LocalMember {
 public:
  // `submit` passes the node's own requests, which announce a changed address, to the replica.
  // The other arguments are held by reference.
  LocalMember(boost::asio::io_context& loop,
              const Options& options,
              const raft::Identity& identity,
              const replica::Replica& replica,
              peers::NetworkThread& peers,
              auth::AuthService& auth,
              Shutdown& shutdown,
              SubmitFunction submit,
              StoredFormation& formation);

  // Opens peer connections to `known_members`, the members that a joining node knows before it has
  // a configuration; empty for other nodes. Call it once, before the other methods.
  void connect(Configuration known_members);

  // Submits a request to update this node's client addresses and quota if the cluster configuration
  // lists different ones, and its peer address if it has moved. A lower quota is announced only
  // once the node has caught up, and thus knows that the store fits.
  void announce_address();

  // Returns why the node must exit if it has recovered and is too small for the store; see
  // find_share_shortage().
  std::optional<std::string> find_memory_shortage() const;

  // Updates the peer connections to match the replica's cluster configuration. Returns true if that
  // changed known_members(). Does not allocate while the configuration is committed and unchanged.
  bool refresh();

  // Checks the node's membership, with a survey in the background if there is reason for doubt.
  // Call it about once a second with the replica's current status.
  void on_tick(const kv::StatusResponse& status);

  // See formation::Formation.
  void on_dialed(const std::string& address, const ClusterId& cluster) {
    formation_.machine().on_dialed(view(), address, cluster);
  }

  void on_link_rejected();

  std::set<std::string> foreign_peers() const { return formation_.machine().foreign_peers(); }

  // Answers a formation::Query from another node. Does not respond if it is malformed.
  void on_query(const peers::Query& encoded, const peers::QueryResponder& respond);

  // Stores this member's numeric ID and role in `state`, unless they are not known yet.
  void publish(etcd::LocalMemberState& state) const;

  // Returns the members that the node keeps peer connections to.
  const Configuration& known_members() const { return known_members_; }

  // Starts to write the formation record again, and retries while the disk is full. Calls
  // `on_repaired` once the record is durable, unless a later call has replaced that function.
  void repair_record(std::function<void()> on_repaired);

 private:
  formation::View view() const;
  bool knows_size_of_store() const;
  void survey();
  void decide(const SurveyResult& survey);
  void save_in_background();
  void remove_damaged_log();
  void dial_members();

  const Options& options_;
  const raft::Identity& identity_;
  const replica::Replica& replica_;
  peers::NetworkThread& peers_;
  auth::AuthService& auth_;
  Shutdown& shutdown_;
  const SubmitFunction submit_;
  StoredFormation& formation_;
  Configuration known_members_;
  Index announced_at_;  // The index of the configuration at the latest announcement.
  bool has_removed_damaged_log_ = false;
  bool is_record_unsaved_ = false;  // The next decide() writes the formation record.
  std::function<void()> on_record_repaired_;
  BackgroundTask survey_task_;
};

}  // namespace graftd::node
