#include "cmd/node/bootstrap_driver.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/formation.hpp"
#include "cmd/node/peer_query.hpp"
#include "cmd/node/process.hpp"
#include "core/replica/request_traits.hpp"

#include <atomic>
#include <utility>
#include <variant>

namespace graftd::node {

namespace {

template <class ReadRequest>
// Returns true if `request` is a ReadRequest with linearizable consistency.
bool is_linearizable(const kv::Request& request) {
  const auto* read = std::get_if<ReadRequest>(&request);
  return read != nullptr && read->consistency == kv::ReadConsistency::linearizable;
}

// A change by name stays possible while the cluster waits for its quorum.
bool changes_member_by_id(const kv::Request& request) {
  const auto* change = std::get_if<kv::MemberChangeRequest>(&request);
  return change != nullptr && change->name.text.empty();
}

// A status request counts as a read, because its response reports whether reads are rejected.
BootstrapMachine::Access bootstrap_access(const kv::Request& request) {
  using Access = BootstrapMachine::Access;
  if (replica::is_write(request) || changes_member_by_id(request)) {
    return Access::write;
  }
  const bool is_read =
      is_linearizable<kv::GetRequest>(request) || is_linearizable<kv::RangeRequest>(request) ||
      is_linearizable<kv::TxnRequest>(request) || is_linearizable<kv::LeasesRequest>(request) ||
      std::holds_alternative<kv::GetAuthRequest>(request) ||
      std::holds_alternative<kv::StatusRequest>(request);
  return is_read ? Access::linearizable_read : Access::local;
}

std::vector<HostPort> other_initial_members(const Options& options) {
  return options.initial_cluster ? other_initial_addresses(*options.initial_cluster, options.id)
                                 : other_peers(options);
}

// Queries the peer ports at `addresses`, and returns the cluster of the first matching report.
template <class Predicate>
std::optional<OtherCluster> find_by_peer_port(const Options& options,
                                              const std::vector<HostPort>& addresses,
                                              const PeerQuery& query,
                                              Predicate matches) {
  const PeerSurvey survey = query_peers(options, addresses, query);
  for (const PeerReport& report : survey.reports) {
    if (matches(report)) {
      return OtherCluster{report.cluster, {report.address}, report.configuration.members.size()};
    }
  }
  return std::nullopt;
}

// Like confirm_claim(), on the peer port.
std::optional<OtherCluster> confirm_claim_by_peer_port(const Options& options,
                                                       const peers::ClusterMismatch& claim) {
  std::vector<HostPort> sender;
  add_peer_address(sender, claim.raft_address);
  return find_by_peer_port(options, sender, {}, [&](const PeerReport& report) {
    return report.cluster == claim.cluster && report.is_current && report.is_established() &&
           report.configuration.contains(options.id);
  });
}

// Returns `cluster` if its leader confirms on the peer port that its log lacks `entry`.
std::optional<OtherCluster> confirm_divergence_by_peer_port(const Options& options,
                                                            const ClusterId& cluster,
                                                            const Configuration& members,
                                                            const Position& entry) {
  const auto lacks_entry = [&](const PeerReport& report) {
    return report.cluster == cluster && report.is_leader &&
           (report.entry_term != Term{} ? report.entry_term != entry.term
                                        : report.last_index < entry.index);
  };
  return find_by_peer_port(options,
                           other_peer_addresses(members, options.id),
                           {.entry_index = entry.index},
                           lacks_entry);
}

}  // namespace

BootstrapDriver::BootstrapDriver(boost::asio::io_context& loop,
                                 const Options& options,
                                 const raft::Identity& identity,
                                 const OpenedStore& opened,
                                 const replica::Replica& replica,
                                 peers::Network& peers,
                                 Shutdown& shutdown)
    : options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      shutdown_(shutdown),
      remove_marker_file_(opened.remove_quorum_marker),
      backup_id_(opened.backup_id),
      other_peers_(opened.bootstrap.awaiting_quorum ? other_initial_members(options)
                                                    : std::vector<HostPort>()),
      machine_(identity.cluster, options.initial_member_count(), opened.bootstrap),
      task_(loop) {}

std::optional<replica::ClientResponse> BootstrapDriver::intercept(const kv::Request& request) {
  if (!machine_.inspects_requests()) {
    return std::nullopt;
  }
  const std::optional<kv::Error> error = machine_.on_request(bootstrap_access(request), view());
  // With an initial cluster, the replica holds reads and writes until the initial members have
  // joined, as etcd does. That includes the read of a readiness probe.
  const bool replica_waits = options_.initial_cluster &&
                             machine_.state() == BootstrapMachine::State::awaiting_quorum &&
                             !changes_member_by_id(request);
  if (!error || replica_waits) {
    return std::nullopt;
  }
  kv::StatusResponse status = replica_.status(instant_now());
  replica::ClientResponse response{{},
                                   *error,
                                   status.term,
                                   status.applied_index,
                                   status.leader,
                                   status.revisions,
                                   digest_of(status.cluster.text)};
  if (std::holds_alternative<kv::StatusRequest>(request)) {
    status.unavailable_reason = error->message;
    response.body = std::move(status);
  }
  return response;
}

void BootstrapDriver::on_tick(const kv::StatusResponse& status) {
  if (shutdown_.in_progress()) {
    return;
  }
  const Action action = machine_.on_tick(view());
  if (action == Action::remove_quorum_marker) {
    remove_quorum_marker();
  } else if (action == Action::search_peers) {
    search_peers();
  }
  if (machine_.on_divergence_sample(status.diverged, status.leader.has_value()) ==
      Action::verify_divergence) {
    verify_divergence(status);
  }
}

void BootstrapDriver::on_cluster_mismatch(const peers::ClusterMismatch& claim) {
  if (!shutdown_.in_progress() &&
      machine_.on_claim(claim.cluster, view()) == Action::verify_claim) {
    verify_claim(claim);
  }
}

BootstrapMachine::View BootstrapDriver::view() const {
  BootstrapMachine::View result{.members = replica_.configuration().members.size(),
                                .committed = replica_.configuration_is_committed()};
  // These calls allocate, so a node that serves clients skips them.
  if (machine_.state() == BootstrapMachine::State::awaiting_quorum) {
    result.voters = replica_.configuration().voters().size();
    // The keys of a restored initial member do not show that its cluster has served clients.
    result.has_data = !options_.initial_cluster && (replica_.status(instant_now()).keys > 0 ||
                                                    replica_.auth().revision != Revision{});
    result.is_established = options_.initial_cluster && result.committed && result.members > 1 &&
                            !replica_.configuration().awaits_voters();
  }
  return result;
}

template <class Query, class OnFound>
void BootstrapDriver::start_query(Query query, OnFound on_found) {
  task_.start_if_idle(std::move(query), [this, on_found](const std::optional<OtherCluster>& found) {
    if (found && !shutdown_.in_progress()) {
      on_found(*found);
    }
  });
}

void BootstrapDriver::remove_quorum_marker() {
  task_.start_if_idle(
      [this](const std::atomic<bool>& /*canceled*/) {
        remove_marker_file_();
        return std::monostate();
      },
      [this](std::monostate) { machine_.on_quorum_marker_removed(); });
}

void BootstrapDriver::search_peers() {
  const std::size_t members = replica_.configuration().members.size();
  const PeerReport own{.node = identity_.node,
                       .backup_id = backup_id_,
                       .cluster = identity_.cluster,
                       .configuration = replica_.configuration()};
  start_query(
      [this, members, own](const std::atomic<bool>& canceled) {
        if (options_.initial_cluster) {
          return find_by_peer_port(options_, other_peers_, {}, [&](const PeerReport& other) {
            return should_switch_cluster(*options_.initial_cluster, own, other);
          });
        }
        return find_better_cluster(other_peers_, identity_.cluster, members, canceled);
      },
      [this, members](const OtherCluster& better) {
        if (machine_.on_better_cluster(better, members, view()) == Action::leave) {
          log_leaving(options_.initial_cluster ? "other initial members belong to that cluster"
                                               : "other nodes in -peers belong to that cluster");
          leave();
        }
      });
}

void BootstrapDriver::verify_claim(const peers::ClusterMismatch& claim) {
  const auto query = [this, claim](const std::atomic<bool>& canceled) {
    return options_.initial_cluster ? confirm_claim_by_peer_port(options_, claim)
                                    : confirm_claim(claim, identity_.node, canceled);
  };
  start_query(query, [this, claim](const OtherCluster& other) {
    const Action action = machine_.on_claim_verified(other, view());
    if (action == Action::leave) {
      log_leaving(claim.sender.text + " lists this node as a member");
      leave();
    } else if (action == Action::exit) {
      exit_with_conflict(claim);
    }
  });
}

// Asks the leader whether it lacks the last entry committed here, and leaves if so. The
// node's own cluster is verified like a claim, which yields the addresses to rejoin through.
void BootstrapDriver::verify_divergence(const kv::StatusResponse& status) {
  const Configuration members = replica_.peers_to_connect();
  peers::ClusterMismatch own_cluster{
      .cluster = identity_.cluster, .sender = *status.leader, .http_addresses = {}};
  for (const auto& [id, member] : members.members) {
    if (id != identity_.node) {
      own_cluster.http_addresses.push_back(member.http_address);
    }
  }
  const std::optional<Position> committed = replica_.position_at(status.commit_index);
  const auto query = [this, own_cluster, members, committed](const std::atomic<bool>& canceled) {
    if (committed && options_.initial_cluster) {
      return confirm_divergence_by_peer_port(options_, identity_.cluster, members, *committed);
    }
    return committed && leader_lacks_entry(*committed, own_cluster.sender, members)
               ? confirm_claim(own_cluster, identity_.node, canceled)
               : std::nullopt;
  };
  start_query(query, [this](const OtherCluster& cluster) {
    if (machine_.on_divergence_verified(cluster) == Action::leave) {
      leave();
    }
  });
}

void BootstrapDriver::log_leaving(const std::string& reason) const {
  logging::log_warning("leaving an empty cluster to join another",
                       {{"cluster", identity_.cluster.text},
                        {"other_cluster", destination()->cluster.text},
                        {"reason", reason}});
}

// The peer connections close first, so that no node can join the cluster that is being abandoned.
void BootstrapDriver::leave() {
  peers_.close();
  shutdown_.stop_for_restart();
}

void BootstrapDriver::exit_with_conflict(const peers::ClusterMismatch& claim) {
  const bool is_alone = replica_.configuration().members.size() == 1;
  logging::log_error(
      "this node is a member of an older cluster but has bootstrapped a new one",
      {{"peer", claim.sender.text},
       {"other_cluster", claim.cluster.text},
       {"cluster", identity_.cluster.text},
       {"reason",
        is_alone ? "the new cluster has accepted writes or had other members"
                 : "the new cluster has other members, but fewer"},
       {"data_dir", options_.data_directory},
       {"hint",
        "the new cluster's data stays in data_dir; to rejoin the older cluster, start with "
        "another, empty directory; to keep both clusters, start once with "
        "-force-new-cluster"}});
  shutdown_.stop(exit_rejected);
}

}  // namespace graftd::node
