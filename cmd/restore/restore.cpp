#include "cmd/restore/restore.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/restored_store.hpp"
#include "cmd/node/cluster/revision_bump.hpp"
#include "cmd/node/options/limits.hpp"
#include "cmd/node/options/options.hpp"
#include "cmd/restore/member_list.hpp"
#include "cmd/subcommands.hpp"
#include "core/hash/bcrypt.hpp"
#include "core/text/json_writer.hpp"
#include "store/etcd/fence.hpp"
#include "store/file.hpp"
#include "store/input_file.hpp"
#include "store/state/wipe.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <optional>
#include <utility>

namespace graftd::restore {
namespace {

using formation::Record;

std::string normalize_address(const char* flag,
                              const std::string& text,
                              std::uint16_t default_port) {
  return text.empty() ? "" : to_string(cli::parse_address_flag(flag, text, default_port));
}

// Marks the directory as being restored. Deletes the remains of an interrupted restore, but throws
// if the directory holds data.
void prepare_directory(store::DataDirectory& directory) {
  directory.check_format();
  const Record record = node::read_record(directory);
  const Record::Stage stage = record.stage;
  const bool has_store = stage != Record::Stage::restoring && stage != Record::Stage::discarding &&
                         store::log::LogStore::exists(directory);
  if (has_store || record.relies_on_etcd() ||
      store::etcd::has_unfenced_database(directory.path())) {
    throw std::runtime_error(directory.path() +
                             " already contains a node's data and was not modified; move it aside, "
                             "or choose an empty directory");
  }
  node::write_record(directory, {.stage = Record::Stage::restoring});
  if (const auto restricted = node::claim_directory(directory); !restricted) {
    std::cerr << "graftd restore: warning: " << restricted.error() << "\n";
  }
  store::state::remove_stores(directory);
}

std::vector<UnstartedMember> choose_members(const RestoreOptions& options,
                                            const store::etcd::Summary& summary) {
  if (!options.initial_cluster.empty()) {
    std::vector<UnstartedMember> members = parse_initial_cluster(options.initial_cluster);
    if (!std::ranges::contains(members, options.id, &UnstartedMember::name)) {
      throw cli::UsageError(fmt::format(
          "-initial-cluster has no member with the name {}; add it, or correct the name",
          options.id));
    }
    return members;
  }
  const auto recorded = summary.parse_members();
  const auto members = recorded ? named_members(*recorded) : std::nullopt;
  if (!members) {
    std::cerr
        << "graftd restore: warning: the snapshot's members are invalid, duplicated or too many. "
           "With `graftd etcd`, give all members the same complete --initial-cluster.\n";
  }
  return members.value_or(std::vector<UnstartedMember>());
}

void print_json(const RestoreOptions& options,
                const store::etcd::Summary& summary,
                Revision revision) {
  boost::json::array users;
  for (const std::string& user : summary.users.dropped_passwords) {
    users.emplace_back(to_valid_utf8(user));
  }
  std::cout << boost::json::object{{"directory", to_valid_utf8(options.data_directory)},
                                   {"id", to_valid_utf8(options.id)},
                                   {"from_cluster", to_valid_utf8(summary.cluster.text)},
                                   {"keys", summary.key_count},
                                   {"backup_revision", summary.revisions.current.value},
                                   {"revision", revision.value},
                                   {"users", summary.users.state.users.size()},
                                   {"roles", summary.users.state.roles.size()},
                                   {"dropped_passwords", users}}
            << "\n";
}

void print_text(const RestoreOptions& options,
                const store::etcd::Summary& summary,
                Revision revision) {
  std::cout << "Restored " << summary.key_count << (summary.key_count == 1 ? " key" : " keys")
            << " from a backup of cluster " << escape_controls(summary.cluster.text)
            << " at revision " << summary.revisions.current.value << " into "
            << options.data_directory << ".\n";
  if (const auth::AuthState& state = summary.users.state; state != auth::AuthState{}) {
    std::cout << fmt::format("It has users ({}) and roles ({}). Authentication is {}.\n",
                             state.users.size(),
                             state.roles.size(),
                             state.auth_enabled ? "enabled" : "disabled");
  }
  if (!summary.alarms.all().empty()) {
    std::cout
        << "It has an active alarm, which blocks writes until you run `etcdctl alarm disarm`.\n";
  }
  std::cout << "The new cluster starts at revision " << revision.value
            << ". Earlier revisions are marked as compacted, so clients must read their keys "
               "again.\n";
  if (options.initial_cluster.empty()) {
    std::cout
        << "With `graftd etcd`, restore the same file on every member, and start them "
           "with their usual flags. If their names or addresses have changed, restore again with "
           "-initial-cluster.\nOtherwise, start the first node with this command, adding "
           "its usual flags (such as -certs, -haddr, -raddr and -peers):\n  graftd node -id "
        << options.id << " " << options.data_directory << "\n";
  } else {
    std::cout << "Restore the same file on each member with -initial-cluster "
              << options.initial_cluster << ", and start them with their usual flags.\n";
  }
}

void warn_about_dropped_passwords(const std::vector<std::string>& users) {
  if (users.empty()) {
    return;
  }
  std::string names;
  append_list(
      names, users, [&](const std::string& user) { append_ascii_json_string(names, user); });
  std::cerr << fmt::format(
      "graftd restore: warning: these users cannot log in, because their password hashes are not "
      "bcrypt with a cost of at most {}: {}. Set new passwords with `etcdctl user passwd`. For "
      "root, do that on etcd with a lower --bcrypt-cost, and take another snapshot.\n",
      bcrypt_cost_max,
      names);
}

// Nothing is written before the whole backup has been verified. Returns the first revision. The
// cluster ID is provisional, because members that restore the same file later agree on one.
Revision write_directory(const RestoreOptions& options, const store::etcd::SnapshotFile& file) {
  const store::etcd::Summary& summary = file.summary();
  const Record record{.stage = Record::Stage::restored,
                      .lineage = {.backup_id = summary.digest.value | 1},
                      .backup_members = choose_members(options, summary),
                      .has_chosen_members = !options.initial_cluster.empty()};
  const Member self{.role = MemberRole::voter,
                    .raft_address = normalize_address("-raddr", options.raft_address, 12000),
                    .http_address = normalize_address("-haddr", options.http_address, 11000),
                    .storage_id = store::log::random_storage_id()};
  // The node replaces the configuration when it creates its cluster. A member that receives the
  // snapshot must not take the cluster for established before then.
  const Configuration alone{.members = {{{options.id}, self}},
                            .hash_key = cli::make_hash_key(),
                            .is_forming = true,
                            .version = cluster_version_max};
  const Revision revision = kv::restored_revision(
      summary.revisions.current, summary.time_us, node::make_revision_bump(options.bump_revision));
  kv::StateMachine data = file.load(revision);
  store::DataDirectory directory(store::member_directory(options.data_directory));
  prepare_directory(directory);
  try {
    node::create_restored_store(directory, {options.id}, alone, std::move(data), summary.alarms);
  } catch (...) {
    store::state::remove_stores(directory);
    throw;
  }
  node::write_record(directory, record);
  return revision;
}

void declare_flags(cli::Command& command, RestoreOptions& options) {
  command.option("id", options.id, "name of the node; start it with the same -id")
      .placeholder("ID");
  command
      .option("raddr",
              options.raft_address,
              "peer address of the node (default: the one it advertises when it starts)")
      .placeholder("HOST:PORT");
  command
      .option("haddr",
              options.http_address,
              "client address of the node (default: the one it advertises when it starts)")
      .placeholder("HOST:PORT");
  command
      .option("initial-cluster",
              options.initial_cluster,
              "members of the new cluster under `graftd etcd` (default: those of the backup)")
      .placeholder("NAME=URL,...");
  command
      .option("bump-revision",
              options.bump_revision,
              "advance the revision by at least N (default: derived from the clock)",
              node::parse_revision_bump)
      .placeholder("N");
  command.json_flag(options.json, "print the result as one JSON object");
}

}  // namespace

void restore(const RestoreOptions& options) {
  node::validate_etcd_name("-id", options.id);
  const store::InputFile input(options.file);
  try {
    const store::etcd::SnapshotFile file(
        input.bytes(),
        options.checksum,
        store::make_file(store::FileDescriptor(input.duplicate_descriptor()), options.file));
    const Revision revision = write_directory(options, file);
    if (options.json) {
      print_json(options, file.summary(), revision);
    } else {
      print_text(options, file.summary(), revision);
    }
    if (const std::optional<std::string> warning = node::revision_lead_warning(revision)) {
      std::cerr << "graftd restore: warning: " << *warning << "\n";
    }
    warn_about_dropped_passwords(file.summary().users.dropped_passwords);
  } catch (const store::etcd::CorruptFileError& error) {
    throw std::runtime_error(
        fmt::format("{} cannot be restored: {}; nothing was written", options.file, error.what()));
  }
}

void add_restore_command(cli::Command& graftd) {
  cli::Command& command = graftd.add_command(
      {.name = "restore",
       .operands = "-id ID FILE DATA-DIR",
       .summary = "create a new cluster from a backup",
       .description =
           "Writes the data directory of the new cluster's first node; other nodes then join it as "
           "usual. The new cluster has its own cluster ID, so its members cannot mix with those of "
           "the old one. FILE is a snapshot of graftd or etcd, or - for standard input.",
       .examples = "graftd client snapshot save store.backup\n"
                   "graftd restore -id node0 store.backup ~/node0"});
  RestoreOptions& options = command.make_state<RestoreOptions>();
  declare_flags(command, options);
  command.set_action([&options](const cli::Invocation& invocation) {
    if (invocation.operands.size() != 2 || options.id.empty()) {
      throw cli::UsageError(
          "restore requires -id, a backup file and an empty directory: restore -id node0 "
          "store.backup ~/node0");
    }
    options.file = invocation.operands[0];
    options.data_directory = invocation.operands[1];
    restore(options);
    return 0;
  });
}

}  // namespace graftd::restore
