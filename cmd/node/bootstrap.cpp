#include "cmd/node/bootstrap.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/node/process_state.hpp"
#include "core/kv/command.hpp"
#include "core/replica/request_traits.hpp"
#include "store/state/wipe.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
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

template <class Read>
bool is_promised(const Request& request) {
  const auto* read = std::get_if<Read>(&request);
  return read != nullptr && read->level == ReadLevel::linearizable;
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

Inquiry::~Inquiry() {
  stop_ = true;
  if (asker_.joinable()) {
    asker_.join();
  }
}

bool Inquiry::ask(Question question, Told told) {
  if (asking_) {
    return false;
  }
  if (asker_.joinable()) {
    asker_.join();  // it has posted its answer
  }
  asking_ = true;
  asker_ = std::thread([this, question = std::move(question), told = std::move(told)] {
    boost::asio::post(loop_, [this, told, found = question(stop_)] {
      asking_ = false;
      if (found) {
        told(*found);
      }
    });
  });
  return true;
}

// ---- a founder that runs ----

void NodeProcess::State::note_founding(const OpenedStore& opened) {
  founder = opened.founder;
  founded = opened.founded;
  took_writes = opened.took_writes;
  end_gathering = opened.end_gathering;
  gathering = end_gathering != nullptr;
  others = gathering ? other_peers(options) : std::vector<HostPort>();
}

// A founder may be a member that lost its disk, and its cluster a second one beside an older. When
// as many have joined it as the older one has, it has a history of its own, and stays.
void NodeProcess::State::on_foreign_call(const ForeignCall& call) {
  const auto may_be_second = [this, is_older = call.cluster < identity.cluster] {
    const std::size_t members = replica->configuration().members.size();
    return !ending && founder && !gathering && (members == 1 || (members > 1 && is_older));
  };
  if (!may_be_second()) {
    return;
  }
  const auto question = [call, self = identity.node](const std::atomic<bool>& stop) {
    return confirm(call, self, stop);
  };
  inquiry.ask(question, [this, call, may_be_second](const OtherCluster& older) {
    const std::size_t members = replica->configuration().members.size();
    if (!may_be_second() || (members > 1 && members >= older.members)) {
      return;
    }
    if (members == 1 && !took_writes) {
      return go_back(older, call.caller.text + " lists this node as a member");
    }
    log_error(
        "this node is a member of an older cluster but has bootstrapped a new one",
        {{"peer", call.caller.text},
         {"other_cluster", call.cluster.text},
         {"cluster", identity.cluster.text},
         {"reason",
          members == 1 ? "the new cluster has accepted writes"
                       : "the new cluster has other members, but fewer"},
         {"data_dir", options.data_directory},
         {"hint",
          "the new cluster's data stays in data_dir; to rejoin the older cluster, start with "
          "another, empty directory; to keep both clusters, start once with -force-new-cluster"}});
    end(node_exit_refused);
  });
}

bool NodeProcess::State::gathers() {
  if (!gathering) {
    return false;
  }
  // Servers are added one by one: all others voted before the last change, which may be undone.
  const std::size_t unsettled = replica->configuration_is_committed() ? 0 : 1;
  const std::size_t voters =
      std::max(replica->configuration().voters().size(), unsettled) - unsettled;
  gathering = voters < majority_of(options.peers) && replica->status(moment_now().mono).keys == 0;
  return gathering;
}

// About once a second.
void NodeProcess::State::look_for_better_cluster() {
  if (!end_gathering || ending) {
    return;
  }
  if (!gathers()) {
    const auto question = [end = end_gathering](const std::atomic<bool>& /*stop*/) {
      end();
      return std::optional<OtherCluster>();
    };
    if (inquiry.ask(question, {})) {
      end_gathering = {};
    }
    return;
  }
  const std::size_t members = replica->configuration().members.size();
  if (members == 0 || !replica->configuration_is_committed()) {
    return;
  }
  const auto question = [this, members](const std::atomic<bool>& stop) {
    return find_better_cluster(others, identity.cluster, members, stop);
  };
  inquiry.ask(question, [this, members](const OtherCluster& better) {
    if (!ending && gathers() && replica->configuration_is_committed() &&
        replica->configuration().members.size() == members) {
      go_back(better, "other nodes in -peers belong to that cluster");
    }
  });
}

std::optional<Refused> NodeProcess::State::refusal_of_founder(const Request& request) {
  if (!is_write(request) && !is_promised<GetRequest>(request) &&
      !is_promised<ListRequest>(request) && !is_promised<LeasesRequest>(request)) {
    return std::nullopt;
  }
  if (way_back) {
    return Refused{
        ErrorCode::no_quorum,
        "this node is rejoining cluster " + way_back->cluster.text + "; retry the request"};
  }
  const std::size_t members = replica->configuration().members.size();
  if (gathers() && members > 0) {
    return Refused{ErrorCode::no_quorum,
                   "the cluster is waiting for a quorum: it has " + std::to_string(members) +
                       " of the " + std::to_string(options.peers.size()) +
                       " nodes in -peers and needs " + std::to_string(majority_of(options.peers)) +
                       " voters to rule out that they already have a cluster; start the other "
                       "nodes, or start this one without -peers"};
  }
  took_writes = took_writes || is_write(request);
  return std::nullopt;
}

// Nobody was promised anything here. The others hear no more of this server at once: nobody may
// join a cluster that is left.
void NodeProcess::State::go_back(const OtherCluster& to, const std::string& why) {
  log_warning(
      "leaving an empty cluster to join another",
      {{"cluster", identity.cluster.text}, {"other_cluster", to.cluster.text}, {"reason", why}});
  way_back = to;
  peers->close();
  end(0);
}

}  // namespace graftd
