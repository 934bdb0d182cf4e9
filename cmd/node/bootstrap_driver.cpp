#include "cmd/node/bootstrap_driver.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/clock.hpp"
#include "cmd/node/process.hpp"
#include "core/replica/request_traits.hpp"

#include <atomic>
#include <utility>
#include <variant>

namespace graftd {

namespace {

template <class Read>
bool is_linearizable(const Request& request) {
  const auto* read = std::get_if<Read>(&request);
  return read != nullptr && read->level == ReadLevel::linearizable;
}

// A status request counts as a read, because its response reports whether reads are rejected.
BootstrapMachine::Access bootstrap_access(const Request& request) {
  using Access = BootstrapMachine::Access;
  if (is_write(request)) {
    return Access::write;
  }
  const bool reads =
      is_linearizable<GetRequest>(request) || is_linearizable<ListRequest>(request) ||
      is_linearizable<LeasesRequest>(request) || std::holds_alternative<StatusRequest>(request);
  return reads ? Access::linearizable_read : Access::local;
}

}  // namespace

BootstrapDriver::BootstrapDriver(boost::asio::io_context& loop,
                                 const NodeOptions& options,
                                 const Identity& identity,
                                 const OpenedStore& opened,
                                 const Replica& replica,
                                 PeerNetwork& peers,
                                 NodeShutdown& shutdown)
    : options_(options),
      identity_(identity),
      replica_(replica),
      peers_(peers),
      shutdown_(shutdown),
      remove_marker_file_(opened.remove_quorum_marker),
      other_peers_(opened.bootstrap.awaiting_quorum ? other_peers(options)
                                                    : std::vector<HostPort>()),
      machine_(identity.cluster, options.peers.size(), opened.bootstrap),
      task_(loop) {}

std::optional<Answer> BootstrapDriver::intercept(const Request& request) {
  if (!machine_.inspects_requests()) {
    return std::nullopt;
  }
  const std::optional<Refused> error = machine_.on_request(bootstrap_access(request), view());
  if (!error) {
    return std::nullopt;
  }
  StatusReport status = replica_.status(instant_now());
  Answer answer{{},
                *error,
                status.term,
                status.applied,
                status.leader,
                status.revisions,
                digest_of(status.cluster.text)};
  if (std::holds_alternative<StatusRequest>(request)) {
    status.refuses = error->message;
    answer.outcome = std::move(status);
  }
  return answer;
}

void BootstrapDriver::on_tick(const StatusReport& status) {
  if (shutdown_.in_progress()) {
    return;
  }
  const Action action = machine_.on_tick(view());
  if (action == Action::remove_quorum_marker) {
    remove_quorum_marker();
  } else if (action == Action::search_peers) {
    search_peers();
  }
  if (machine_.on_divergence_sample(status.overruled, status.leader.has_value()) ==
      Action::verify_divergence) {
    verify_divergence(status);
  }
}

void BootstrapDriver::on_foreign_call(const ForeignCall& call) {
  if (!shutdown_.in_progress() && machine_.on_claim(call.cluster, view()) == Action::verify_claim) {
    verify_claim(call);
  }
}

BootstrapMachine::View BootstrapDriver::view() const {
  BootstrapMachine::View result{.members = replica_.configuration().members.size(),
                                .committed = replica_.configuration_is_committed()};
  // These calls allocate, so a node that serves clients skips them.
  if (machine_.state() == BootstrapMachine::State::awaiting_quorum) {
    result.voters = replica_.configuration().voters().size();
    result.has_keys = replica_.status(instant_now()).keys > 0;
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
  start_query(
      [this, members](const std::atomic<bool>& canceled) {
        return find_better_cluster(other_peers_, identity_.cluster, members, canceled);
      },
      [this, members](const OtherCluster& better) {
        if (machine_.on_better_cluster(better, members, view()) == Action::leave) {
          log_leaving("other nodes in -peers belong to that cluster");
          leave();
        }
      });
}

void BootstrapDriver::verify_claim(const ForeignCall& call) {
  const auto query = [this, call](const std::atomic<bool>& canceled) {
    return confirm(call, identity_.node, canceled);
  };
  start_query(query, [this, call](const OtherCluster& other) {
    const Action action = machine_.on_claim_verified(other, view());
    if (action == Action::leave) {
      log_leaving(call.caller.text + " lists this node as a member");
      leave();
    } else if (action == Action::exit) {
      exit_with_conflict(call);
    }
  });
}

void BootstrapDriver::verify_divergence(const StatusReport& status) {
  const Configuration members = replica_.contacts();
  ForeignCall own{.cluster = identity_.cluster, .caller = *status.leader, .http_addresses = {}};
  for (const auto& [id, member] : members.members) {
    if (id != identity_.node) {
      own.http_addresses.push_back(member.http_address);
    }
  }
  const std::optional<Position> committed = replica_.entry_at(status.commit);
  const auto query = [this, own, members, committed](const std::atomic<bool>& canceled) {
    return committed && leader_denies(*committed, own.caller, members)
               ? confirm(own, identity_.node, canceled)
               : std::nullopt;
  };
  start_query(query, [this](const OtherCluster& cluster) {
    if (machine_.on_divergence_verified(cluster) == Action::leave) {
      leave();
    }
  });
}

void BootstrapDriver::log_leaving(const std::string& reason) const {
  log_warning("leaving an empty cluster to join another",
              {{"cluster", identity_.cluster.text},
               {"other_cluster", destination()->cluster.text},
               {"reason", reason}});
}

// The peer connections close first, so that no node can join the cluster that is being abandoned.
void BootstrapDriver::leave() {
  peers_.close();
  shutdown_.stop_for_restart();
}

void BootstrapDriver::exit_with_conflict(const ForeignCall& call) {
  const bool is_alone = replica_.configuration().members.size() == 1;
  log_error("this node is a member of an older cluster but has bootstrapped a new one",
            {{"peer", call.caller.text},
             {"other_cluster", call.cluster.text},
             {"cluster", identity_.cluster.text},
             {"reason",
              is_alone ? "the new cluster has accepted writes"
                       : "the new cluster has other members, but fewer"},
             {"data_dir", options_.data_directory},
             {"hint",
              "the new cluster's data stays in data_dir; to rejoin the older cluster, start with "
              "another, empty directory; to keep both clusters, start once with "
              "-force-new-cluster"}});
  shutdown_.stop(node_exit_refused);
}

}  // namespace graftd
