#include "cmd/node/open_store.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/initial_cluster.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/peer_query.hpp"
#include "cmd/node/process.hpp"
#include "core/kv/command.hpp"
#include "core/replica/replica.hpp"

#include <fmt/core.h>

#include <atomic>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <utility>

namespace graftd::node {

namespace {

const std::atomic<bool> never_canceled = false;
constexpr const char* backup_id_file = "backup-id";

OpenedStore open_with_log(store::DataDirectory& directory, store::log::LogStore log) {
  return {.stores = store::state::open_stores(directory, std::move(log)),
          .recovered = {},
          .known_members = {},
          .join = {},
          .must_join = false};
}

[[noreturn]] void throw_never_joined(const Options& options) {
  throw StartupError(1,
                     fmt::format("directory {} was prepared to join a cluster but never did; start "
                                 "it with -join host:port, or use an empty directory",
                                 options.data_directory));
}

[[noreturn]] void throw_nothing_to_force(const Options& options) {
  throw StartupError(1,
                     fmt::format("directory {} contains no node data; -force-new-cluster requires "
                                 "the data directory of a former member",
                                 options.data_directory));
}

void reject_partial_restore(const Options& options, const store::DataDirectory& directory) {
  if (directory.contains(restoring_marker)) {
    throw StartupError(1,
                       fmt::format("directory {} contains a partial restore because graftd restore "
                                   "did not finish; run it again",
                                   options.data_directory));
  }
}

// Moves the recovered state into `opened`. A node with an empty log must join, so this throws if it
// has no address to join through.
OpenedStore finish_recovery(const Options& options, OpenedStore opened) {
  opened.recovered = opened.stores.release_recovered();
  opened.must_join = opened.must_join || opened.is_empty();
  if (opened.must_join && opened.join.empty()) {
    throw_never_joined(options);
  }
  return opened;
}

void create_quorum_marker(const Options& options, store::DataDirectory& directory) {
  if (quorum_size(options.peers) > 1 && !directory.contains(awaiting_quorum_marker)) {
    directory.create_empty(awaiting_quorum_marker);
  }
}

OpenedStore bootstrap_cluster(const Options& options, store::DataDirectory& directory) {
  create_quorum_marker(options, directory);
  if (!directory.contains(bootstrapped_marker)) {
    directory.create_empty(bootstrapped_marker);
  }
  if (const std::size_t quorum = quorum_size(options.peers); quorum > 1) {
    logging::log_info("bootstrapping cluster from -peers",
                      {{"quorum", fmt::format("{}/{}", quorum, options.peers.size())}});
  }
  const StorageId id = store::log::random_storage_id();
  const Member self = make_own_member(options, id);
  return open_with_log(
      directory,
      store::log::LogStore::create(directory,
                                   {cli::make_cluster_id(), options.id, id, next_incarnation()},
                                   replica::bootstrap(options.id, self, cli::make_hash_key())));
}

ClusterInfo find_cluster_to_join(const Options& options) {
  logging::log_info("looking for a cluster to join",
                    {{"addresses", format_endpoints(options.join)}});
  reject_etcd_servers(options, options.join);
  auto found = find_cluster(options.join, options.join_timeout, never_canceled);
  if (const auto* error = std::get_if<JoinError>(&found)) {
    throw StartupError(error->rejected ? exit_rejected : 3, error->message);
  }
  return std::get<ClusterInfo>(std::move(found));
}

OpenedStore prepare_to_join(const Options& options,
                            store::DataDirectory& directory,
                            ClusterInfo info) {
  create_quorum_marker(options, directory);
  OpenedStore opened = open_with_log(
      directory,
      store::log::LogStore::create(
          directory,
          {info.cluster, options.id, store::log::random_storage_id(), next_incarnation()},
          raft::RecoveredLog()));
  opened.known_members = std::move(info.members);
  opened.join = options.join;
  opened.must_join = true;
  return opened;
}

// Handles an empty directory without -join. Joins a cluster that is found through -peers or that
// dials this node as its member; otherwise bootstraps a new one.
OpenedStore bootstrap_or_rejoin(Options options, store::DataDirectory& directory) {
  if (!options.peers.empty()) {
    if (auto others = wait_for_bootstrap_node(options)) {
      options.join = std::move(*others);
      return prepare_to_join(options, directory, find_cluster_to_join(options));
    }
  }
  for (const peers::ClusterMismatch& claim : listen_for_claims(options)) {
    options.join = verify_claim_endpoints(claim, never_canceled);
    if (options.join.empty()) {
      continue;  // The claim may be forged.
    }
    logging::log_warning("data directory is empty, but a peer lists this node as a member",
                         {{"data_dir", directory.path()},
                          {"peer", claim.sender.text},
                          {"cluster", claim.cluster.text}});
    ClusterInfo info = find_cluster_to_join(options);
    if (info.members.contains(options.id)) {
      logging::log_warning("rejoining the existing cluster instead of bootstrapping");
      return prepare_to_join(options, directory, std::move(info));
    }
  }
  return bootstrap_cluster(options, directory);
}

// Exists from the start that applies -force-new-cluster until the next start without that flag.
constexpr const char* forced_marker = "forced";

// The flag may stay in a systemd unit for years, and must not create a new cluster at every
// restart.
bool is_force_already_applied(store::DataDirectory& directory) {
  if (!directory.contains(forced_marker)) {
    return false;
  }
  logging::log_warning(
      "ignoring -force-new-cluster because it was already applied",
      {{"hint", "remove the flag; to apply it again, first start once without it"}});
  return true;
}

// Makes this node the only member of a new cluster with the data that it has. Writes that only
// other members had stay lost. The cluster gets a new ID, so that the members of the old one can
// never mix with it.
OpenedStore force_new_cluster(const Options& options, store::DataDirectory& directory) {
  OpenedStore opened = open_with_log(
      directory, store::log::LogStore::open(directory, options.id, next_incarnation()));
  const ClusterId old_cluster = opened.stores.log.identity().cluster;
  const ClusterId new_cluster = cli::make_cluster_id();
  Member self = make_own_member(options, opened.stores.log.identity().storage_id);
  if (const Member* old = opened.stores.snapshot.metadata.configuration.find(options.id)) {
    self.member_id = old->member_id;
  }
  const std::optional<Position> last =
      opened.stores.log.force_new_cluster(new_cluster,
                                          self,
                                          make_revision_bump(options.bump_revision),
                                          opened.stores.snapshot.metadata.configuration.hash_key);
  if (!last) {
    throw StartupError(1,
                       fmt::format("directory {} contains no log entries, so there is nothing to "
                                   "recover; start the node without -force-new-cluster",
                                   options.data_directory));
  }
  logging::log_warning(
      "forced a new single-member cluster; writes not replicated to this node are lost, and "
      "unacknowledged writes may "
      "have been applied",
      {{"previous_cluster", old_cluster.text},
       {"cluster", new_cluster.text},
       {"last_index", last->index.value},
       {"last_term", last->term.value},
       {"hint",
        options.initial_cluster
            ? "add the other members again with `etcdctl member add`, and start them with empty "
              "data directories; start this one without --force-new-cluster from now on"
            : fmt::format(
                  "delete the other members' data directories and start them with -join {}; "
                  "start this node without -force-new-cluster from now on",
                  to_string(options.http_advertised))}});
  directory.create_empty(forced_marker);
  // The old members may keep dialing this node, but the operator has chosen the new cluster, so
  // their claims must be ignored.
  directory.remove(bootstrapped_marker);
  return opened;
}

OpenedStore open_existing(const Options& options, store::DataDirectory& directory) {
  OpenedStore opened = open_with_log(
      directory, store::log::LogStore::open(directory, options.id, next_incarnation()));
  opened.join = options.peers.empty() ? options.join : other_peers(options);
  return opened;
}

Configuration last_configuration(const replica::RecoveredState& recovered) {
  Configuration last = recovered.snapshot.metadata.configuration;
  for (const Entry& entry : recovered.entries) {
    const auto command =
        is_configuration_entry(entry.payload) ? kv::decode_command(entry.payload) : std::nullopt;
    if (command) {
      last = std::get<kv::ChangeConfiguration>(*command).configuration;
    }
  }
  return last;
}

std::optional<raft::Identity> identify_node_at(const Options& options, const HostPort& address) {
  if (!options.initial_cluster) {
    return fetch_identity(address);
  }
  const PeerSurvey survey = query_peers(options, {address}, {}, std::chrono::milliseconds(300));
  if (survey.reports.empty()) {
    return std::nullopt;
  }
  return raft::Identity{.node = survey.reports.front().node,
                        .storage_id = survey.reports.front().storage_id};
}

// A cloned machine has a copy of a running member's data directory. The two nodes would keep
// displacing each other, and everything that the original acknowledged since the copy was made
// would be lost with it.
void reject_clone_of_running_node(const Options& options, const OpenedStore& opened) {
  const raft::Identity& identity = opened.stores.log.identity();
  const Configuration members = last_configuration(opened.recovered);
  const Member* self = members.find(identity.node);
  if (self == nullptr || (options.initial_cluster && members.members.size() == 1)) {
    return;
  }
  const auto address =
      parse_endpoint(options.initial_cluster ? self->raft_address : self->http_address);
  const auto* original = std::get_if<HostPort>(&address);
  const std::optional<raft::Identity> running =
      original != nullptr ? identify_node_at(options, *original) : std::nullopt;
  if (running && running->node == identity.node && running->storage_id == identity.storage_id) {
    throw StartupError(
        exit_rejected,
        fmt::format("this data directory is a copy of the directory of {}, which is running at {}; "
                    "to add a member, start this node with an empty directory, another -id and "
                    "-join; to replace that node, stop it first",
                    identity.node.text,
                    to_string(*original)));
  }
}

void reject_loopback_conflict(const Options& options, const OpenedStore& opened) {
  const std::string message =
      loopback_conflict_message(last_configuration(opened.recovered), options);
  if (!message.empty()) {
    throw StartupError(2, message);
  }
}

std::function<void()> quorum_marker_remover(store::DataDirectory& directory) {
  return [&directory] {
    try {
      directory.remove(awaiting_quorum_marker);
    } catch (const store::StoreError& error) {
      logging::log_warning("cannot remove marker file", {{"error", error.what()}});
    }
  };
}

OpenedStore reopen_with_initial_cluster(const Options& options, store::DataDirectory& directory) {
  OpenedStore opened = open_existing(options, directory);
  opened.recovered = opened.stores.release_recovered();
  if (opened.is_empty() || directory.contains(restored_marker)) {
    return enter_initial_cluster(options, directory, std::move(opened));
  }
  reject_clone_of_running_node(options, opened);
  return opened;
}

OpenedStore open_or_create(const Options& options, store::DataDirectory& directory) {
  if (store::log::LogStore::exists(directory)) {
    const bool must_force = options.force_new_cluster && !is_force_already_applied(directory);
    if (!options.force_new_cluster && directory.contains(forced_marker)) {
      directory.remove(forced_marker);
    }
    if (must_force) {
      directory.remove(restored_marker);
      return finish_recovery(options, force_new_cluster(options, directory));
    }
    if (options.initial_cluster) {
      return reopen_with_initial_cluster(options, directory);
    }
    OpenedStore opened = finish_recovery(options, open_existing(options, directory));
    reject_loopback_conflict(options, opened);
    reject_clone_of_running_node(options, opened);
    return opened;
  }
  if (options.force_new_cluster) {
    throw_nothing_to_force(options);
  }
  if (options.initial_cluster) {
    return enter_initial_cluster(options, directory, std::nullopt);
  }
  return finish_recovery(options,
                         options.join.empty()
                             ? bootstrap_or_rejoin(options, directory)
                             : prepare_to_join(options, directory, find_cluster_to_join(options)));
}

}  // namespace

Incarnation incarnation_at(std::chrono::system_clock::time_point now) {
  constexpr std::uint64_t headroom = std::uint64_t{1} << 40;
  const auto since_epoch =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  return {std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(since_epoch, 0)),
                   incarnation_max.value - headroom)};
}

Incarnation next_incarnation() { return incarnation_at(std::chrono::system_clock::now()); }

std::uint64_t parse_revision_bump(const std::string& text) {
  constexpr std::uint64_t amount_max = 10'000'000'000'000;  // See kv::bumped_revision().
  std::uint64_t amount = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount);
  if (error != std::errc{} || end != text.data() + text.size() || amount == 0 ||
      amount > amount_max) {
    throw cli::UsageError(
        fmt::format("-bump-revision: \"{}\" is not a number from 1 to {}; give more than the "
                    "number of writes that may have been lost",
                    text,
                    amount_max));
  }
  return amount;
}

kv::BumpRevision make_revision_bump(std::uint64_t amount) {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return {.wall_us = std::chrono::duration_cast<Duration>(since_epoch).count(), .amount = amount};
}

std::uint64_t read_backup_id(const store::DataDirectory& directory) {
  return std::strtoull(directory.read(backup_id_file, 16).value_or("").c_str(), nullptr, 16);
}

void write_backup_id(store::DataDirectory& directory, std::uint64_t id) {
  directory.replace(backup_id_file, fmt::format("{:016x}\n", id));
}

void check_store(const Options& options, store::DataDirectory& directory) {
  reject_partial_restore(options, directory);
  if (directory.contains(wiping_marker)) {
    return;  // The next start deletes the remaining data.
  }
  const bool has_log = store::log::LogStore::exists(directory);
  if (options.force_new_cluster && !has_log) {
    throw_nothing_to_force(options);
  }
  if (has_log) {
    const NodeId node =
        options.id.text.empty() ? store::log::LogStore::stored_node_id(directory) : options.id;
    if (!store::state::verify_stores(directory, node) && options.join.empty() &&
        options.peers.empty()) {
      throw_never_joined(options);
    }
  }
}

OpenedStore open_store(const Options& options, store::DataDirectory& directory) {
  resume_wipe(directory);
  reject_partial_restore(options, directory);
  // An operator who drops -peers or forces a new cluster asserts that there is no older cluster.
  const bool needs_no_quorum = options.initial_member_count() <= 1 || options.force_new_cluster;
  if (needs_no_quorum && directory.contains(awaiting_quorum_marker)) {
    directory.remove(awaiting_quorum_marker);
  }
  OpenedStore opened = open_or_create(options, directory);
  if (directory.contains(restored_marker)) {
    directory.remove(restored_marker);
  }
  opened.backup_id = read_backup_id(directory);
  const bool bootstrapped_here = directory.contains(bootstrapped_marker);
  opened.bootstrap = {.awaiting_quorum = directory.contains(awaiting_quorum_marker),
                      .bootstrapped_here = bootstrapped_here,
                      .had_other_members = bootstrapped_here && had_other_members(opened.recovered),
                      .accepted_writes = has_accepted_writes(opened.recovered)};
  opened.remove_quorum_marker = quorum_marker_remover(directory);
  return opened;
}

}  // namespace graftd::node
