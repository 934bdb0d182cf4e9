#include "cmd/node/open_store.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/addresses.hpp"
#include "cmd/node/bootstrap.hpp"
#include "cmd/node/membership.hpp"
#include "cmd/node/process.hpp"
#include "core/kv/command.hpp"
#include "core/replica/replica.hpp"

#include <atomic>
#include <charconv>
#include <chrono>
#include <utility>

namespace graftd {

namespace {

const std::atomic<bool> never = false;

OpenedStore open_beside(DataDirectory& directory, LogStore log) {
  return {.stores = with_state(directory, std::move(log)),
          .recovered = {},
          .contacts = {},
          .join = {},
          .must_join = false};
}

[[noreturn]] void refuse_who_never_joined(const NodeOptions& options) {
  throw CannotRun(1,
                  "directory " + options.data_directory +
                      " was prepared to join a cluster but never did; start it with -join "
                      "host:port, or use an empty directory");
}

[[noreturn]] void refuse_to_force(const NodeOptions& options) {
  throw CannotRun(1,
                  "directory " + options.data_directory +
                      " contains no node data; -force-new-cluster requires the data directory of a "
                      "former member");
}

void refuse_half_a_backup(const NodeOptions& options, const DataDirectory& directory) {
  if (directory.holds(restoring_mark)) {
    throw CannotRun(
        1,
        "directory " + options.data_directory +
            " contains a partial restore because graftd restore did not finish; run it again");
  }
}

OpenedStore with_log(const NodeOptions& options, OpenedStore opened) {
  opened.recovered = opened.stores.take_recovered();
  const bool is_empty =
      opened.recovered.entries.empty() && opened.recovered.snapshot.head.position.index.value == 0;
  opened.must_join = opened.must_join || is_empty;
  if (opened.must_join && opened.join.empty()) {
    refuse_who_never_joined(options);
  }
  return opened;
}

void begin_gathering(const NodeOptions& options, DataDirectory& directory) {
  if (majority_of(options.peers) > 1 && !directory.holds(gathering_mark)) {
    directory.create_empty(gathering_mark);
  }
}

OpenedStore found_cluster(const NodeOptions& options, DataDirectory& directory) {
  begin_gathering(options, directory);
  if (!directory.holds(founder_mark)) {
    directory.create_empty(founder_mark);
  }
  if (const std::size_t majority = majority_of(options.peers); majority > 1) {
    log_info("bootstrapping cluster from -peers",
             {{"quorum", std::to_string(majority) + "/" + std::to_string(options.peers.size())}});
  }
  const DirectoryId id = random_directory_id();
  const Member self{.role = MemberRole::voter,
                    .raft_address = to_string(options.raft_advertised),
                    .http_address = to_string(options.http_advertised),
                    .directory = id,
                    .promote = false};
  return open_beside(directory,
                     LogStore::create(directory,
                                      {make_cluster_id(), options.id, id, start_now()},
                                      bootstrap(options.id, self)));
}

ClusterContact contact_cluster(const NodeOptions& options) {
  log_info("looking for a cluster to join", {{"addresses", names_of(options.join)}});
  auto found = find_cluster(options.join, options.join_timeout, never);
  if (const auto* failure = std::get_if<JoinFailure>(&found)) {
    throw CannotRun(failure->refused ? node_exit_refused : 3, failure->sentence);
  }
  return std::get<ClusterContact>(std::move(found));
}

OpenedStore prepare_to_join(const NodeOptions& options,
                            DataDirectory& directory,
                            ClusterContact contact) {
  begin_gathering(options, directory);
  OpenedStore opened = open_beside(
      directory,
      LogStore::create(directory,
                       {contact.cluster, options.id, random_directory_id(), start_now()},
                       RecoveredLog()));
  opened.contacts = std::move(contact.members);
  opened.join = options.join;
  opened.must_join = true;
  return opened;
}

// Of an empty directory, without -join.
OpenedStore found_or_return(NodeOptions options, DataDirectory& directory) {
  if (!options.peers.empty()) {
    if (auto others = find_founded(options)) {
      options.join = std::move(*others);
      return prepare_to_join(options, directory, contact_cluster(options));
    }
  }
  for (const ForeignCall& call : await_calls(options)) {
    options.join = nodes_of(call, never);
    if (options.join.empty()) {
      continue;  // anybody can call
    }
    log_warning("data directory is empty, but a peer lists this node as a member",
                {{"data_dir", directory.path()},
                 {"peer", call.caller.text},
                 {"cluster", call.cluster.text}});
    ClusterContact contact = contact_cluster(options);
    if (contact.members.contains(options.id)) {
      log_warning("rejoining the existing cluster instead of bootstrapping");
      return prepare_to_join(options, directory, std::move(contact));
    }
  }
  return found_cluster(options, directory);
}

constexpr const char* forced_mark = "forced";

// The flag may stay in a unit file for years.
bool was_forced(DataDirectory& directory) {
  if (!directory.holds(forced_mark)) {
    return false;
  }
  log_warning("ignoring -force-new-cluster because it was already applied",
              {{"hint", "remove the flag; to apply it again, first start once without it"}});
  return true;
}

// What a cluster has lost for good is not brought back by this; it only lets what one server has go
// on. The other members of the old cluster must never mix with the new one: it has an id of its
// own.
OpenedStore go_on_alone(const NodeOptions& options, DataDirectory& directory) {
  OpenedStore opened = open_beside(directory, LogStore::open(directory, options.id, start_now()));
  const ClusterId old = opened.stores.log.identity().cluster;
  const ClusterId fresh = make_cluster_id();
  const Member self{.role = MemberRole::voter,
                    .raft_address = to_string(options.raft_advertised),
                    .http_address = to_string(options.http_advertised),
                    .directory = opened.stores.log.identity().directory,
                    .promote = false};
  const std::optional<Position> kept =
      opened.stores.log.begin_new_cluster(fresh, self, revision_bump_now(options.bump_revision));
  if (!kept) {
    throw CannotRun(1,
                    "directory " + options.data_directory +
                        " contains no log entries, so there is nothing to recover; start the node "
                        "without -force-new-cluster");
  }
  log_warning(
      "forced a new single-member cluster; writes not replicated to this node are lost, and "
      "unacknowledged writes may "
      "have been applied",
      {{"previous_cluster", old.text},
       {"cluster", fresh.text},
       {"last_index", kept->index.value},
       {"last_term", kept->term.value},
       {"hint",
        "delete the other members' data directories and start them with -join " +
            to_string(options.http_advertised) +
            "; start this node without -force-new-cluster from now on"}});
  directory.create_empty(forced_mark);
  directory.remove(founder_mark);  // the others may call for ever, and it was said to go on
  return opened;
}

OpenedStore open_existing(const NodeOptions& options, DataDirectory& directory) {
  OpenedStore opened = open_beside(directory, LogStore::open(directory, options.id, start_now()));
  opened.join = options.peers.empty() ? options.join : other_peers(options);
  return opened;
}

Configuration last_configuration(const Recovered& recovered) {
  Configuration last = recovered.snapshot.head.configuration;
  for (const Entry& entry : recovered.entries) {
    const auto command =
        holds_configuration(entry.payload) ? decode_command(entry.payload) : std::nullopt;
    if (command) {
      last = std::get<ChangeConfiguration>(*command).configuration;
    }
  }
  return last;
}

// A cloned machine brings the directory of one that runs. Each would push the other out of the
// cluster, and what was promised since the copy was made would be forgotten with the original.
void refuse_copy_of_the_living(const OpenedStore& opened) {
  const Identity& own = opened.stores.log.identity();
  const Configuration members = last_configuration(opened.recovered);
  const Member* self = members.find(own.node);
  const auto address = read_endpoint(self != nullptr ? self->http_address : "");
  const auto* original = std::get_if<HostPort>(&address);
  const std::optional<Identity> there = original != nullptr ? server_at(*original) : std::nullopt;
  if (there && there->node == own.node && there->directory == own.directory) {
    throw CannotRun(node_exit_refused,
                    "this data directory is a copy of the directory of " + own.node.text +
                        ", which is running at " + to_string(*original) +
                        "; to add a member, start this node with an empty directory, another -id "
                        "and -join; to replace that node, stop it first");
  }
}

void refuse_out_of_reach(const NodeOptions& options, const OpenedStore& opened) {
  const std::string why = out_of_reach_sentence(last_configuration(opened.recovered), options);
  if (!why.empty()) {
    throw CannotRun(2, why);
  }
}

std::function<void()> quorum_marker_remover(DataDirectory& directory) {
  return [&directory] {
    try {
      directory.remove(gathering_mark);
    } catch (const StoreError& error) {
      log_warning("cannot remove marker file", {{"error", error.what()}});
    }
  };
}

OpenedStore open_any(const NodeOptions& options, DataDirectory& directory) {
  if (LogStore::exists(directory)) {
    const bool alone = options.force_new_cluster && !was_forced(directory);
    if (!options.force_new_cluster && directory.holds(forced_mark)) {
      directory.remove(forced_mark);
    }
    if (alone) {
      return with_log(options, go_on_alone(options, directory));
    }
    OpenedStore opened = with_log(options, open_existing(options, directory));
    refuse_out_of_reach(options, opened);
    refuse_copy_of_the_living(opened);
    return opened;
  }
  if (options.force_new_cluster) {
    refuse_to_force(options);
  }
  return with_log(options,
                  options.join.empty()
                      ? found_or_return(options, directory)
                      : prepare_to_join(options, directory, contact_cluster(options)));
}

}  // namespace

Incarnation start_at(std::chrono::system_clock::time_point now) {
  constexpr std::uint64_t kept_for_later = std::uint64_t{1} << 40;
  const auto since_1970 =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count();
  return {std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(since_1970, 0)),
                   start_max.value - kept_for_later)};
}

Incarnation start_now() { return start_at(std::chrono::system_clock::now()); }

std::uint64_t parse_revision_bump(const std::string& text) {
  constexpr std::uint64_t most = json_safe_limit / 2;
  std::uint64_t by = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), by);
  if (error != std::errc{} || end != text.data() + text.size() || by == 0 || by > most) {
    throw BadUsage("-bump-revision: \"" + text + "\" is not a number from 1 to " +
                   std::to_string(most) +
                   "; give more than the number of writes that may have been lost");
  }
  return by;
}

BumpRevision revision_bump_now(std::uint64_t by) {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return {.wall_us = std::chrono::duration_cast<Duration>(since_1970).count(), .by = by};
}

void check_store(const NodeOptions& options, DataDirectory& directory) {
  refuse_half_a_backup(options, directory);
  if (directory.holds(leaving_mark)) {
    return;  // what is left there goes at the start
  }
  const bool holds_node = LogStore::exists(directory);
  if (options.force_new_cluster && !holds_node) {
    refuse_to_force(options);
  }
  if (holds_node) {
    const NodeId node = options.id.text.empty() ? LogStore::held_node(directory) : options.id;
    if (!check_stores(directory, node) && options.join.empty() && options.peers.empty()) {
      refuse_who_never_joined(options);
    }
  }
}

OpenedStore open_store(const NodeOptions& options, DataDirectory& directory) {
  finish_leaving(directory);
  refuse_half_a_backup(options, directory);
  const bool is_alone = majority_of(options.peers) == 1 || options.force_new_cluster;
  if (is_alone && directory.holds(gathering_mark)) {
    directory.remove(gathering_mark);  // whoever says so knows that there is no older cluster
  }
  OpenedStore opened = open_any(options, directory);
  const bool bootstrapped_here = directory.holds(founder_mark);
  opened.bootstrap = {.awaiting_quorum = directory.holds(gathering_mark),
                      .bootstrapped_here = bootstrapped_here,
                      .had_other_members = bootstrapped_here && had_other_members(opened.recovered),
                      .accepted_writes = has_taken_writes(opened.recovered)};
  opened.remove_quorum_marker = quorum_marker_remover(directory);
  return opened;
}

}  // namespace graftd
