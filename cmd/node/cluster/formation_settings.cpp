#include "cmd/node/cluster/formation_settings.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/startup_error.hpp"
#include "cmd/node/options/addresses.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

namespace graftd::node {

namespace {

// One machine may run several of the nodes in -peers on the same port. Any local address therefore
// counts as this node's only if the node listens on all interfaces or if no entry matches by name.
std::vector<HostPort> find_own_entries(const Options& options) {
  const auto find_own = [&](bool accepts_local_addresses) {
    std::vector<HostPort> own;
    std::ranges::copy_if(options.peers, std::back_inserter(own), [&](const HostPort& peer) {
      return peer.port == options.http_advertised.port &&
             (is_own_host(peer.host, options.http_advertised, options.id) ||
              (accepts_local_addresses && cli::is_local_address(peer.host)));
    });
    return own;
  };
  const bool listens_everywhere = std::ranges::any_of(options.http_listen, [&](const auto& listen) {
    return listen.path.empty() && listen.address.port == options.http_advertised.port &&
           listen.address != options.http_advertised;
  });
  return find_own(listens_everywhere || find_own(false).empty());
}

void validate_initial_cluster(const Options& options) {
  std::set<std::string> seen;
  for (const auto& [name, urls] : options.initial_cluster) {
    const auto is_new = [&](const std::string& url) {
      return seen.insert(address_of_url(url)).second;
    };
    if (!are_valid_peer_urls(urls) || !std::ranges::all_of(urls, is_new)) {
      throw StartupError(1,
                         fmt::format("--initial-cluster has an invalid or duplicate url for {}; "
                                     "give each member its own URLs of the form http://host:port",
                                     name.text));
    }
  }
  const auto own = options.initial_cluster.find(options.id);
  if (own == options.initial_cluster.end()) {
    throw StartupError(1,
                       fmt::format("couldn't find local name \"{}\" in the initial cluster "
                                   "configuration; add it to --initial-cluster, or correct --name",
                                   options.id.text));
  }
  // Host names are not compared: one list may have a name, which need not resolve yet, where the
  // other has its address.
  const auto has_same_port = [](const std::string& a, const std::string& b) {
    return a.substr(a.rfind(':') + 1) == b.substr(b.rfind(':') + 1);
  };
  if (!std::ranges::is_permutation(own->second, options.peer_urls, has_same_port)) {
    throw StartupError(1,
                       fmt::format("--initial-cluster and --initial-advertise-peer-urls have "
                                   "different URLs for {}; make them equal",
                                   options.id.text));
  }
}

}  // namespace

formation::Settings make_formation_settings(const Options& options, bool is_member) {
  formation::Settings settings{.name = options.id,
                               .peer_address = to_string(options.raft_advertised),
                               .listed_as = options.id.text,
                               .token = options.cluster_token,
                               .may_create = options.may_create_cluster && options.join.empty(),
                               .joins_freely = options.policy.joins_freely,
                               .join_timeout = options.join_timeout,
                               .force = options.force_new_cluster,
                               .confirmed_cluster = options.confirm_force,
                               .abandoned = options.abandoned_members,
                               .moved_from = options.moved_from,
                               .follows_address = options.policy.follows_peer_address};
  for (const net::ListenAddress& listen : options.raft_listen) {
    settings.listen_addresses.insert(to_string(listen.address));
  }
  for (const HostPort& address : options.join) {
    settings.join.push_back({.address = to_string(address), .is_client_address = true});
  }
  if (!options.initial_cluster.empty()) {
    if (!is_member) {
      validate_initial_cluster(options);
    }
    for (const auto& [name, urls] : options.initial_cluster) {
      settings.members.push_back({name.text, urls});
    }
  } else if (!options.peers.empty()) {
    if (!is_member || find_own_entries(options).size() == 1) {
      settings.listed_as = to_string(find_self_in_peers(options));
    }
    for (const HostPort& address : std::set(options.peers.begin(), options.peers.end())) {
      settings.members.push_back({to_string(address), {}});
    }
  } else if (options.join.empty()) {
    settings.members.push_back({options.id.text, {}});
  }
  return settings;
}

Member make_own_member(const Options& options, StorageId storage_id) {
  return {.role = MemberRole::voter,
          .raft_address = to_string(options.raft_advertised),
          .http_address = to_string(options.http_advertised),
          .storage_id = storage_id,
          .quota_bytes = options.quota_bytes,
          .strict_quota_bytes = options.strict_quota_bytes,
          .disk_quota_bytes = options.disk_quota_bytes,
          .peer_urls = options.peer_urls,
          .client_urls = options.client_urls};
}

kv::JoinRequest make_own_join_request(const Options& options, StorageId storage_id) {
  return {.id = options.id,
          .raft_address = to_string(options.raft_advertised),
          .http_address = to_string(options.http_advertised),
          .storage_id = storage_id,
          .stay_learner = options.learner,
          .quota_bytes = options.quota_bytes,
          .strict_quota_bytes = options.strict_quota_bytes,
          .disk_quota_bytes = options.disk_quota_bytes,
          .peer_urls = options.peer_urls,
          .client_urls = options.client_urls};
}

HostPort find_self_in_peers(const Options& options) {
  const std::vector<HostPort> own = find_own_entries(options);
  if (own.size() != 1) {
    throw StartupError(
        2,
        fmt::format("-peers must list this node exactly once, by its client address {}, its ID {} "
                    "or its host name {}, with port {}",
                    to_string(options.http_advertised),
                    options.id.text,
                    cli::host_name(),
                    options.http_advertised.port));
  }
  return own.front();
}

}  // namespace graftd::node
