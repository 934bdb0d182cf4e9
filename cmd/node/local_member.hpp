#pragma once

#include "cmd/node/background_task.hpp"
#include "cmd/node/client_server.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/options.hpp"
#include "cmd/node/peer_query.hpp"
#include "cmd/node/shutdown.hpp"
#include "core/replica/replica.hpp"
#include "net/peers/network.hpp"

#include <cstdint>
#include <variant>

namespace graftd::node {

// Maintains this node's membership in its cluster: joins the cluster, keeps the peer connections in
// line with the configuration, announces a changed address, and stops the node when the cluster
// rejects or removes it.
//
// Use it only on the loop's thread. Everything that it holds by reference must outlive it.
class LocalMember {
 public:
  // `submit` passes the node's own requests, which announce a changed address, to the replica.
  // `backup_id` is OpenedStore::backup_id. The other arguments are held by reference.
  LocalMember(boost::asio::io_context& loop,
              const Options& options,
              const raft::Identity& identity,
              const replica::Replica& replica,
              peers::Network& peers,
              Shutdown& shutdown,
              SubmitFunction submit,
              std::uint64_t backup_id);

  // Opens peer connections to `known_members`, the members that a joining node knows before it has
  // a configuration; empty for other nodes. Call it once, before the other methods.
  void connect(Configuration known_members);

  // Asks the members at `options.join`, in the background, to add this node or record its
  // addresses. If that list is empty or this node is the only member, submits any address change to
  // the local replica instead. Pass true for `must_join` if the node is not a member yet: any
  // failure to join then stops the node. With false, only a rejection by the cluster stops it.
  void join(bool must_join);

  // Makes a background join request give up at its next retry. Does not wait for it.
  void cancel_join() { join_task_.cancel(); }

  // Updates the peer connections to match the replica's cluster configuration. Returns true if that
  // changed known_members(). Does not allocate while the configuration is committed and unchanged.
  bool refresh();

  // Checks whether the node was removed from the cluster, and if so stops it with exit code 0. Call
  // it about once a second with the replica's current status.
  void check_removal(const kv::StatusResponse& status);

  // See RemovalDetector::on_link_rejected().
  void on_link_rejected(const NodeId& peer) { removal_detector_.on_link_rejected(peer); }

  // Submits a request to update this node's addresses and quota if the cluster configuration
  // lists different ones. That happens when a node runs on an old copy of its data directory. Does
  // nothing until the replica has caught up. Call it about once a second.
  void check_address(const kv::StatusResponse& status);

  // Answers a PeerQuery from another node. Does not respond if it is malformed.
  void on_query(const peers::Query& encoded, const peers::QueryResponder& respond);

  // Stores this member's numeric ID and role in `state`, unless they are not known yet.
  void publish(etcd::LocalMemberState& state) const;

  // Returns the members that the node keeps peer connections to.
  const Configuration& known_members() const { return known_members_; }

  // Returns true if the cluster rejected this node before it ever was a member.
  bool never_joined() const { return never_joined_; }

 private:
  void on_join_finished(const std::variant<Joined, JoinError>& result, bool must_join);
  void announce_address(bool is_starting = true);
  PeerReport make_report(Index entry_index) const;

  boost::asio::io_context& loop_;
  const Options& options_;
  const raft::Identity& identity_;
  const replica::Replica& replica_;
  peers::Network& peers_;
  Shutdown& shutdown_;
  const SubmitFunction submit_;
  const std::uint64_t backup_id_;
  Configuration known_members_;
  Index announced_at_;  // The index of the configuration at the latest announcement.
  bool never_joined_ = false;
  RemovalDetector removal_detector_;
  BackgroundTask join_task_;
};

}  // namespace graftd::node
