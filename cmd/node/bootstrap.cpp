#include "cmd/node/bootstrap.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/open_store.hpp"
#include "core/kv/command.hpp"
#include "store/state/wipe.hpp"

#include <boost/asio/io_context.hpp>

#include <algorithm>
#include <chrono>
#include <thread>
#include <tuple>
#include <utility>

namespace graftd {

namespace {

// A member that is away is dialled at least so often (PeerLimits::redial_max, and half of it).
constexpr std::chrono::milliseconds call_comes_within{700};
// Strangers can make up any number; each address of a call takes a glance.
constexpr std::size_t calls_max = 8;
constexpr std::size_t addresses_max = 8;
// Between two rounds of questions to the others of -peers.
constexpr std::chrono::milliseconds asking_pause{200};
constexpr Duration waiting_told_every = std::chrono::minutes(1);

bool is_called(const std::string& host, const NodeOptions& options) {
  const std::string own = host_name();
  return host == options.http_advertised.host || host == own || host.starts_with(own + ".") ||
         host == options.id.text || host.starts_with(options.id.text + ".");
}

// Whoever has promised something goes before who has not, and many before few.
bool is_better(const ClusterContact& other, const ClusterId& own, std::size_t own_members) {
  const std::size_t members = other.members.members.size();
  return other.keys > 0 || members > own_members || (members == own_members && other.cluster < own);
}

void tell_of_other_cluster(const HostPort& at,
                           const ClusterId& other,
                           const ClusterId& own,
                           bool has_leader) {
  const std::string hint = has_leader ? "give every node the same -peers, and start the nodes that "
                                        "should switch clusters with an empty data directory"
                                      : "that cluster has no leader; start its other members";
  log_lasting_warning("node in -peers belongs to another cluster",
                      {{"address", to_string(at)},
                       {"other_cluster", other.text},
                       {"cluster", own.text},
                       {"hint", hint}});
}

}  // namespace

std::vector<ForeignCall> await_calls(const NodeOptions& options) {
  boost::asio::io_context loop{1};
  std::vector<ForeignCall> calls;
  const auto on_call = [&](const ForeignCall& from) {
    const bool is_known = std::ranges::any_of(calls, [&](const ForeignCall& call) {
      return call.cluster == from.cluster && call.caller == from.caller;
    });
    if (!is_known && calls.size() < calls_max) {
      calls.push_back(from);
    }
  };
  PeerNetwork peers(loop,
                    {.cluster = {}, .node = options.id, .directory = {}, .incarnation = {}},
                    PeerLimits{},
                    {.on_message = [](const Received&) {},
                     .on_link = [](const NodeId&, PeerLinkState, const std::string&) {},
                     .on_drop = [](const Message&, const std::string&) {},
                     .on_fault = {},
                     .on_foreign_call = on_call});
  peers.listen(options.raft_listen.host, options.raft_listen.port);
  loop.run_for(call_comes_within);
  return calls;
}

std::vector<HostPort> nodes_of(const ForeignCall& call, const std::atomic<bool>& stop) {
  std::vector<HostPort> nodes;
  for (std::size_t i = 0; i < std::min(call.http_addresses.size(), addresses_max) && !stop; ++i) {
    const auto read = read_endpoint(call.http_addresses[i]);
    const auto* endpoint = std::get_if<HostPort>(&read);
    if (endpoint != nullptr && cluster_at(*endpoint) == call.cluster) {
      nodes.push_back(*endpoint);
    }
  }
  return nodes;
}

std::optional<OtherCluster> confirm(const ForeignCall& call,
                                    const NodeId& self,
                                    const std::atomic<bool>& stop) {
  OtherCluster claimed{.cluster = call.cluster, .endpoints = nodes_of(call, stop)};
  if (claimed.endpoints.empty()) {
    return std::nullopt;
  }
  const auto found = find_cluster(claimed.endpoints, Duration(0), stop);
  const auto* contact = std::get_if<ClusterContact>(&found);
  const bool has_it =
      contact != nullptr && contact->cluster == call.cluster && contact->members.contains(self);
  if (!has_it) {
    return std::nullopt;
  }
  claimed.members = contact->members.members.size();
  return claimed;
}

bool leader_denies(const Position& entry, const NodeId& leader, const Configuration& members) {
  const Member* member = members.find(leader);
  const auto address = read_endpoint(member != nullptr ? member->http_address : "");
  const auto* endpoint = std::get_if<HostPort>(&address);
  const auto status = endpoint == nullptr
                          ? std::nullopt
                          : status_at(*endpoint, "?entry=" + std::to_string(entry.index.value));
  const auto number = [](const boost::json::object& object, std::string_view name) {
    const boost::json::value* found = object.if_contains(name);
    return found != nullptr && found->is_int64() ? found->get_int64() : -1;
  };
  const auto says = [&](std::string_view name, std::string_view word) {
    const boost::json::value* found = status->if_contains(name);
    return found != nullptr && found->is_string() && found->get_string() == word;
  };
  if (!status || !says("id", leader.text) || !says("role", "leader")) {
    return false;
  }
  const boost::json::value* theirs = status->if_contains("entry");
  return theirs != nullptr && theirs->is_object()
             ? number(theirs->get_object(), "term") != static_cast<std::int64_t>(entry.term.value)
             : number(*status, "last_index") < static_cast<std::int64_t>(entry.index.value);
}

bool had_other_members(const Recovered& recovered) {
  if (recovered.base.index.value > 0) {
    return recovered.snapshot.head.configuration_index > Index{1};
  }
  return std::ranges::any_of(recovered.entries, [](const Entry& entry) {
    const auto command =
        holds_configuration(entry.payload) ? decode_command(entry.payload) : std::nullopt;
    return command && std::get<ChangeConfiguration>(*command).configuration.members.size() > 1;
  });
}

bool has_taken_writes(const Recovered& recovered) {
  return recovered.base.index.value > 0 ||
         std::ranges::any_of(recovered.entries, [](const Entry& entry) {
           return !holds_configuration(entry.payload) &&
                  decode_command(entry.payload) != Command(Noop{});
         });
}

// One machine may have several of them. Unless this node listens at all of its addresses, only the
// one that -haddr names is its own.
std::vector<HostPort> other_peers(const NodeOptions& options) {
  std::vector<HostPort> others = options.peers;
  const auto leave_out = [&](const auto& is_own) {
    return std::erase_if(others, [&](const HostPort& one) {
      return one.port == options.http_advertised.port && is_own(one.host);
    });
  };
  std::size_t own = leave_out([&](const std::string& host) { return is_called(host, options); });
  const bool listens_everywhere = options.http_listen != options.http_advertised;
  if (own == 0 || listens_everywhere) {
    own += leave_out(is_local_address);
  }
  if (own != 1) {
    throw CannotRun(2,
                    "-peers must list this node exactly once; its client address is " +
                        to_string(options.http_advertised) + " (" + options.id.text + " on " +
                        host_name() + ")");
  }
  return others;
}

const HostPort& founder_of(const std::vector<HostPort>& peers) {
  return *std::ranges::min_element(peers, {}, [](const HostPort& one) {
    return std::tuple(one.host.size(), one.host, one.port);
  });
}

std::optional<std::vector<HostPort>> find_founded(const NodeOptions& options) {
  const std::vector<HostPort> others = other_peers(options);
  const HostPort& founder = founder_of(options.peers);
  const bool is_founder = std::ranges::find(others, founder) == others.end();
  auto tell_at = std::chrono::steady_clock::now();
  for (;;) {
    if (std::ranges::any_of(others,
                            [](const HostPort& one) { return cluster_at(one).has_value(); })) {
      return others;
    }
    if (is_founder) {
      return std::nullopt;
    }
    if (std::chrono::steady_clock::now() >= tell_at) {
      log_info("waiting for the lowest address in -peers to bootstrap the cluster",
               {{"address", to_string(founder)}});
      tell_at += waiting_told_every;
    }
    std::this_thread::sleep_for(asking_pause);
  }
}

std::size_t majority_of(const std::vector<HostPort>& peers) { return peers.size() / 2 + 1; }

std::optional<OtherCluster> find_better_cluster(const std::vector<HostPort>& others,
                                                const ClusterId& own,
                                                std::size_t own_members,
                                                const std::atomic<bool>& stop) {
  std::optional<OtherCluster> better;
  for (const HostPort& one : others) {
    const std::optional<ClusterId> cluster = stop ? std::nullopt : cluster_at(one);
    if (!cluster || *cluster == own) {
      continue;
    }
    const auto found = find_cluster({one}, Duration(0), stop);
    const auto* contact = std::get_if<ClusterContact>(&found);
    if (contact == nullptr || !is_better(*contact, own, own_members)) {
      tell_of_other_cluster(one, *cluster, own, contact != nullptr);
    } else if (!better || better->cluster == *cluster) {
      better = better.value_or(OtherCluster{.cluster = *cluster, .endpoints = {}});
      better->endpoints.push_back(one);
    }
  }
  return better;
}

void leave_cluster(DataDirectory& directory) {
  if (!directory.holds(leaving_mark)) {
    directory.create_empty(leaving_mark);
  }
  remove_stores(directory);
  directory.remove(gathering_mark);
  directory.remove(founder_mark);
  directory.remove(leaving_mark);
}

void finish_leaving(DataDirectory& directory) {
  finish_setting_aside(directory);
  if (directory.holds(leaving_mark)) {
    leave_cluster(directory);
  }
}

}  // namespace graftd
