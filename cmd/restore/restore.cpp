#include "cmd/cli/backup_file.hpp"
#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/options/limits.hpp"
#include "cmd/node/options/options.hpp"
#include "cmd/restore/etcd_members.hpp"
#include "cmd/restore/etcd_users.hpp"
#include "cmd/subcommands.hpp"
#include "core/digest.hpp"
#include "core/formation/formation.hpp"
#include "core/json_writer.hpp"
#include "core/kv/backup.hpp"
#include "core/kv/snapshot.hpp"
#include "core/replica/replica.hpp"
#include "net/password_hash.hpp"
#include "store/state/state.hpp"
#include "store/state/wipe.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <iostream>
#include <optional>
#include <utility>

// `graftd restore`: creates the data directory of the first node of a new cluster from a backup.
//
// The input is a file from `graftd client snapshot save` or `etcdctl snapshot save`;
// cli::read_backup() decodes both. The file is read twice: first to validate it before anything is
// written, and then to stream its keys, leases and users into a snapshot.
//
// The result looks like a single-member cluster whose log has been compacted: the first log entry,
// which names the only member, is covered by a snapshot with the restored data. Nodes that join
// later therefore receive that snapshot.
//
// * The cluster gets a new ID, so members of the old cluster cannot mix with it.
// * The revision jumps ahead and all earlier revisions count as compacted. Clients may have seen
//   revisions newer than the backup, and those must not be reused.
// * The formation::Record says `restoring` while the data is incomplete. A node refuses to
//   start on such a directory, and another restore starts over in it.
//
// Login tokens and the MVCC history are not restored. etcd_users.hpp converts the users of an etcd
// snapshot.

namespace graftd::restore {
namespace {

using formation::Record;

// The flags of `graftd restore`. An address may be empty; the node then announces it when it
// starts.
struct Flags {
  std::string id;
  std::string raft_address;
  std::string http_address;
  std::string bump_revision;
  bool json = false;
};

void declare_flags(cli::Command& command, Flags& flags) {
  command.option("id", flags.id, "name of the node; start it with the same -id")->type_name("ID");
  command
      .option("raddr",
              flags.raft_address,
              "peer address of the node (default: the one it advertises when it starts)")
      ->type_name("HOST:PORT");
  command
      .option("haddr",
              flags.http_address,
              "client address of the node (default: the one it advertises when it starts)")
      ->type_name("HOST:PORT");
  command
      .option("bump-revision",
              flags.bump_revision,
              "advance the revision by N (default: derived from the clock)")
      ->type_name("N");
  command.json_flag(flags.json, "print the result as one JSON object");
}

std::string normalize_address(const char* flag,
                              const std::string& text,
                              std::uint16_t default_port) {
  return text.empty() ? "" : to_string(cli::parse_address_flag(flag, text, default_port));
}

// Returns the converted users and roles if the file is an etcd snapshot that has any.
std::optional<ImportedUsers> read_backup_or_throw(const std::string& path,
                                                  const kv::BackupReader::ChunkCallback& on_chunk,
                                                  std::vector<std::string>* members = nullptr) {
  std::optional<ImportedUsers> users;
  const auto encode_auth = [&users](const store::etcd::AuthData& data) {
    users = import_etcd_users(data);
    return auth::encode_auth_state(users->state);
  };
  if (const kv::BackupError error = cli::read_backup(path, on_chunk, encode_auth, members)) {
    throw std::runtime_error(
        fmt::format("{} cannot be restored: {}; nothing was written", path, *error));
  }
  return users;
}

// A login that was ended after the backup must not be valid again.
kv::AuthRecord without_logins(const kv::AuthRecord& record) {
  auth::AuthState state = auth::decode_auth_state(record.bytes);
  const auto is_login = [](const auto& entry) { return entry.second.from_login; };
  return std::erase_if(state.tokens, is_login) == 0
             ? record
             : kv::AuthRecord{record.revision, auth::encode_auth_state(state)};
}

// The node replaces this configuration when it creates its cluster. A member that receives the
// snapshot must not take the cluster for established before then.
raft::RecoveredLog make_initial_log(const NodeId& name, const Member& self) {
  raft::RecoveredLog log;
  formation::append_first_entries(
      log, {.members = {{name, self}}, .hash_key = cli::make_hash_key(), .is_forming = true});
  return log;
}

// Creates the stores of the new cluster's only member, and writes the chunks of a backup as a
// snapshot at the first log entry, which holds the initial configuration.
class Restorer {
 public:
  // `revision` is the one at which the new cluster starts.
  Restorer(store::DataDirectory& directory, const Flags& flags, Revision revision)
      : self_{.role = MemberRole::voter,
              .raft_address = flags.raft_address,
              .http_address = flags.http_address,
              .storage_id = store::log::random_storage_id(),
              .auto_promote = false},
        initial_log_(make_initial_log({flags.id}, self_)),
        stores_(store::state::open_stores(
            directory,
            store::log::LogStore::create(
                directory,
                {cli::make_cluster_id(), {flags.id}, self_.storage_id, node::next_incarnation()},
                initial_log_))),
        revisions_{.current = revision, .compacted = revision} {}

  void write_chunk(kv::BackupChunk&& backup_chunk) {
    if (const auto* header = std::get_if<kv::BackupHeader>(&backup_chunk)) {
      state_hash_delta_ = kv::StateMachine::digest_of(revisions_).value -
                          kv::StateMachine::digest_of({.current = header->revision}).value;
      for (const auto& [id, ttl] : header->leases) {
        batch_.records.push_back(kv::to_record(id, ttl));
      }
      if (header->auth.revision != Revision{}) {
        const kv::AuthRecord auth = without_logins(header->auth);
        state_hash_delta_ += auth.digest().value - header->auth.digest().value;
        batch_.records.push_back(kv::to_record(auth));
      }
    } else if (auto* kvs = std::get_if<std::vector<kv::KeyValue>>(&backup_chunk)) {
      for (kv::KeyValue& item : *kvs) {
        batch_bytes_ += kv::approximate_bytes(item.key, item.versioned);
        batch_.kvs.push_back(std::move(item));
      }
    } else {
      const Entry& entry = initial_log_.entries.front();
      batch_.metadata = kv::SnapshotMetadata{
          .position = position_of(entry),
          .configuration_index = entry.index,
          .configuration = decode_configuration_entry(entry.payload).value(),
          .state_hash = {std::get<kv::BackupTrailer>(backup_chunk).state_hash.value +
                         state_hash_delta_},
          .revisions = revisions_};
    }
    if (batch_.metadata || batch_bytes_ >= batch_bytes_max) {
      write_batch();
    }
  }

  const ClusterId& cluster() const { return stores_.log.identity().cluster; }

 private:
  // Each write ends with an fsync, so it should hold many of the backup's small chunks.
  static constexpr std::size_t batch_bytes_max = std::size_t{8} << 20;

  void write_batch() {
    const std::optional<kv::SnapshotMetadata> metadata = batch_.metadata;
    batch_.first = std::exchange(is_first_chunk_, false);
    batch_bytes_ = 0;
    stores_.state.write(std::exchange(batch_, kv::SnapshotChunk()));
    if (metadata) {
      // Compact the log. Otherwise a joining node would receive the log from its first entry
      // instead of the snapshot, and would have no keys.
      raft::LogWrite compaction;
      compaction.compact_to = metadata->position;
      stores_.log.write(compaction);
    }
  }

  Member self_;
  raft::RecoveredLog initial_log_;
  store::state::Stores stores_;
  Revisions revisions_;
  std::uint64_t state_hash_delta_ = 0;  // Corrects the backup's state hash for what changes.
  bool is_first_chunk_ = true;
  kv::SnapshotChunk batch_;
  std::size_t batch_bytes_ = 0;
};

// Marks the directory as being restored. Deletes the remains of an interrupted restore, but throws
// if the directory holds a node's data.
void prepare_directory(store::DataDirectory& directory) {
  const Record::Stage stage = node::read_record(directory).stage;
  if (stage != Record::Stage::restoring && stage != Record::Stage::discarding &&
      store::log::LogStore::exists(directory)) {
    throw std::runtime_error(
        directory.path() +
        " already contains a node's data and was not modified; choose an empty directory");
  }
  node::write_record(directory, {.stage = Record::Stage::restoring});
  store::state::remove_stores(directory);
}

struct Summary {
  kv::BackupHeader header;
  std::uint64_t key_count = 0;
  Revision revision{};
  std::string cluster{};
  ImportedUsers etcd_users{};
};

void print_json(const Summary& summary, const std::string& data_directory, const Flags& flags) {
  boost::json::array users;
  for (const std::string& user : summary.etcd_users.dropped_passwords) {
    users.emplace_back(to_valid_utf8(user));
  }
  std::cout << boost::json::object{{"directory", to_valid_utf8(data_directory)},
                                   {"id", to_valid_utf8(flags.id)},
                                   {"from_cluster", to_valid_utf8(summary.header.cluster.text)},
                                   {"cluster", summary.cluster},
                                   {"keys", summary.key_count},
                                   {"backup_revision", summary.header.revision.value},
                                   {"revision", summary.revision.value},
                                   {"etcd_users", summary.etcd_users.state.users.size()},
                                   {"etcd_roles", summary.etcd_users.state.roles.size()},
                                   {"dropped_passwords", users}}
            << "\n";
}

void print_text(const Summary& summary, const std::string& data_directory, const Flags& flags) {
  if (const auth::AuthState& state = summary.etcd_users.state; state != auth::AuthState{}) {
    std::cout << fmt::format("Took over etcd's users ({}) and roles ({}). Authentication is {}.\n",
                             state.users.size(),
                             state.roles.size(),
                             state.auth_enabled ? "enabled" : "disabled");
  }
  std::cout << "Restored " << summary.key_count << (summary.key_count == 1 ? " key" : " keys")
            << " from a backup of cluster " << escape_controls(summary.header.cluster.text)
            << " at revision " << summary.header.revision.value << " into " << data_directory
            << ".\nThe new cluster " << summary.cluster << " starts at revision "
            << summary.revision.value
            << ". Earlier revisions are marked as compacted, so clients must read their keys "
               "again.\nStart the first node with this command, adding its usual flags (such as "
               "-certs, -haddr, -raddr and -peers):\n  graftd node -id "
            << flags.id << " " << data_directory
            << "\nWith `graftd etcd`, restore the same file on every member. Members of an etcd "
               "snapshot keep their flags; all others need the same --initial-cluster.\n";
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
      net::bcrypt_cost_max,
      names);
}

// Validates the backup in a first pass and writes it in a second. If writing fails, removes the
// partial data.
Summary restore_backup(const std::string& path,
                       const std::string& data_directory,
                       const Flags& flags) {
  const std::uint64_t bump_amount =
      flags.bump_revision.empty()
          ? 0
          : node::parse_revision_bump("-bump-revision", flags.bump_revision);
  std::uint64_t key_count = 0;
  kv::BackupHeader header;
  const auto summarize = [&](const kv::BackupChunk& backup_chunk) {
    if (const auto* found_header = std::get_if<kv::BackupHeader>(&backup_chunk)) {
      header = *found_header;
    } else if (const auto* trailer = std::get_if<kv::BackupTrailer>(&backup_chunk)) {
      key_count = trailer->key_count;
    }
  };
  std::vector<std::string> members;
  const auto etcd_users = read_backup_or_throw(path, summarize, &members);
  const Revision revision =
      kv::restored_revision(header.revision, header.time_us, node::make_revision_bump(bump_amount));
  store::DataDirectory directory(data_directory);
  prepare_directory(directory);
  std::string cluster;
  try {
    Restorer restorer(directory, flags, revision);
    read_backup_or_throw(path, [&](kv::BackupChunk&& backup_chunk) {
      restorer.write_chunk(std::move(backup_chunk));
    });
    cluster = restorer.cluster().text;
  } catch (...) {
    store::state::remove_stores(directory);
    directory.remove(node::record_file);
    throw;
  }
  // Peers see this ID, so it covers no stored values.
  const Digest backup_id = digest_of(fmt::format("{} {} {} {}",
                                                 header.cluster.text,
                                                 header.revision.value,
                                                 header.auth.revision.value,
                                                 key_count));
  const std::optional<std::vector<UnstartedMember>> backup_members = parse_etcd_members(members);
  if (!backup_members) {
    std::cerr
        << "graftd restore: warning: the snapshot's members are invalid, duplicated or too many. "
           "With `graftd etcd`, give all members the same complete --initial-cluster.\n";
  }
  node::write_record(directory,
                     {.stage = Record::Stage::restored,
                      .lineage = {.backup_id = backup_id.value | 1},
                      .backup_members = backup_members.value_or(std::vector<UnstartedMember>())});
  return {.header = std::move(header),
          .key_count = key_count,
          .revision = revision,
          .cluster = cluster,
          .etcd_users = etcd_users.value_or(ImportedUsers{})};
}

int run_restore(Flags flags, const std::vector<std::string>& operands) {
  if (operands.size() != 2 || flags.id.empty()) {
    throw cli::UsageError(
        "restore requires -id, a backup file and an empty directory: restore -id node0 "
        "store.backup ~/node0");
  }
  node::validate_etcd_name("-id", flags.id);
  flags.raft_address = normalize_address("-raddr", flags.raft_address, 12000);
  flags.http_address = normalize_address("-haddr", flags.http_address, 11000);
  const Summary summary = restore_backup(operands[0], operands[1], flags);
  (flags.json ? print_json : print_text)(summary, operands[1], flags);
  warn_about_dropped_passwords(summary.etcd_users.dropped_passwords);
  return 0;
}

}  // namespace

void add_restore_command(cli::Command& graftd) {
  cli::Command& command = graftd.add_command(
      {.name = "restore",
       .operands = "-id ID FILE DATA-DIR",
       .summary = "create a new cluster from a backup",
       .description =
           "Writes the data directory of the new cluster's first node; other nodes then join it as "
           "usual. The new cluster has its own cluster ID, so its members cannot mix with those of "
           "the old one. FILE can also be an etcd snapshot from `etcdctl snapshot save`.",
       .examples = "graftd client snapshot save store.backup\n"
                   "graftd restore -id node0 store.backup ~/node0"});
  Flags& flags = command.make_state<Flags>();
  declare_flags(command, flags);
  command.set_action([&flags](const cli::Invocation& invocation) {
    return run_restore(flags, invocation.operands);
  });
}

}  // namespace graftd::restore
