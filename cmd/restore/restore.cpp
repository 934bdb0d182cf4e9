#include "cmd/cli/backup_file.hpp"
#include "cmd/cli/command.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/node/open_store.hpp"
#include "cmd/subcommands.hpp"
#include "core/json_writer.hpp"
#include "core/kv/backup.hpp"
#include "core/kv/snapshot.hpp"
#include "core/replica/replica.hpp"
#include "store/state/state.hpp"
#include "store/state/wipe.hpp"

#include <boost/json.hpp>

#include <iostream>
#include <optional>
#include <utility>

// `graftd restore`: the data directory of a node that founds a new cluster with the keys of a
// backup.

namespace graftd {
namespace {

// Who gives no address leaves it to the node, which says at its start where it is reached.
struct Words {
  std::string id;
  std::string raft_address;
  std::string http_address;
  std::string bump_revision;
  bool json = false;
};

void declare(CliCommand& command, Words& words) {
  command.option("id", words.id, "name of the node; start it with the same -id")->type_name("ID");
  command
      .option("raddr",
              words.raft_address,
              "peer address of the node (default: the one it advertises when it starts)")
      ->type_name("HOST:PORT");
  command
      .option("haddr",
              words.http_address,
              "client address of the node (default: the one it advertises when it starts)")
      ->type_name("HOST:PORT");
  command
      .option("bump-revision",
              words.bump_revision,
              "advance the revision by N (default: to the current time in microseconds)")
      ->type_name("N");
  command.json_flag(words.json, "print the result as one JSON object");
}

std::string address_of(const char* flag, const std::string& text, std::uint16_t port_default) {
  return text.empty() ? "" : to_string(parse_host_port(flag, text, port_default));
}

void read_whole(const std::string& path, const BackupReader::Take& take) {
  if (const BackupFlaw flaw = read_backup(path, take)) {
    throw std::runtime_error(path + " cannot be restored: " + *flaw + "; nothing was written");
  }
}

// Writes the state behind the first entry of the new cluster, which says who its member is.
class Restoration {
 public:
  // `revision` is the one at which the new cluster starts.
  Restoration(DataDirectory& directory, const Words& words, Revision revision)
      : self_{.role = MemberRole::voter,
              .raft_address = words.raft_address,
              .http_address = words.http_address,
              .directory = random_directory_id(),
              .promote = false},
        first_(bootstrap({words.id}, self_)),
        stores_(with_state(
            directory,
            LogStore::create(
                directory, {make_cluster_id(), {words.id}, self_.directory, start_now()}, first_))),
        revisions_{.revision = revision, .compacted = revision} {}

  void take(BackupPart&& part) {
    SavePart saved;
    saved.first = std::exchange(is_first_, false);
    if (const auto* head = std::get_if<BackupHead>(&part)) {
      digest_change_ = StateMachine::digest_of(revisions_).value -
                       StateMachine::digest_of({.revision = head->revision}).value;
      for (const auto& [id, time] : head->leases) {
        saved.records.push_back(record_of(id, time));
      }
    } else if (auto* cells = std::get_if<std::vector<Cell>>(&part)) {
      saved.cells = std::move(*cells);
    } else {
      const Entry& entry = first_.entries.front();
      saved.head = SnapshotHead{.position = position_of(entry),
                                .configuration_index = entry.index,
                                .configuration = {},
                                .digest = {std::get<BackupEnd>(part).digest.value + digest_change_},
                                .revisions = revisions_};
      saved.head->configuration.members[stores_.log.identity().node] = self_;
    }
    const std::optional<SnapshotHead> end = saved.head;
    stores_.state.write(std::move(saved));
    if (end) {
      Write compaction;  // else whoever joins would get the log from its beginning, and no keys
      compaction.compact_to = end->position;
      stores_.log.write(compaction);
    }
  }

  const ClusterId& cluster() const { return stores_.log.identity().cluster; }

 private:
  Member self_;
  Recovered first_;
  Stores stores_;
  Revisions revisions_;
  std::uint64_t digest_change_ = 0;  // because the revision is part of the state hash
  bool is_first_ = true;
};

// What a restore that was interrupted has left makes room; no other node does.
void begin(DataDirectory& directory) {
  if (directory.holds(restoring_mark)) {
    remove_stores(directory);
  } else if (LogStore::exists(directory)) {
    throw std::runtime_error(
        directory.path() +
        " already contains a node's data and was not modified; choose an empty directory");
  } else {
    directory.create_empty(restoring_mark);
  }
}

struct Restored {
  BackupHead head;
  std::uint64_t keys = 0;
  Revision revision{};
  std::string cluster{};
};

void print_json(const Restored& restored, const std::string& place, const Words& words) {
  boost::json::array users;
  for (const std::string& user : restored.head.dropped_users) {
    users.emplace_back(valid_utf8(user));
  }
  std::cout << boost::json::object{{"directory", valid_utf8(place)},
                                   {"id", valid_utf8(words.id)},
                                   {"from_cluster", valid_utf8(restored.head.cluster.text)},
                                   {"cluster", restored.cluster},
                                   {"keys", restored.keys},
                                   {"backup_revision", restored.head.revision.value},
                                   {"revision", restored.revision.value},
                                   {"dropped_users", users}}
            << "\n";
}

void print_text(const Restored& restored, const std::string& place, const Words& words) {
  std::cout << "Restored " << restored.keys << (restored.keys == 1 ? " key" : " keys")
            << " from a backup of cluster " << restored.head.cluster.text << " at revision "
            << restored.head.revision.value << " into " << place << ".\nThe new cluster "
            << restored.cluster << " starts at revision " << restored.revision.value
            << ". Earlier revisions are marked as compacted, so clients must read their keys "
               "again.\nStart the first node with this command, adding its usual flags (such as "
               "-certs, -haddr, -raddr and -peers):\n  graftd node -id "
            << words.id << " " << place << "\n";
}

void warn_of_dropped_users(const std::vector<std::string>& users) {
  if (users.empty()) {
    return;
  }
  std::string names;
  append_list(names, users, [&](const std::string& user) { append_ascii(names, user); });
  std::cerr << "graftd restore: warning: these etcd users and their roles were not restored: "
            << names
            << ". Start the node with -certs, so that only clients with a certificate can connect, "
               "and create the users again with `graftd client user set`.\n";
}

Restored restore(const std::string& path, const std::string& place, const Words& words) {
  const std::uint64_t by =
      words.bump_revision.empty() ? 0 : parse_revision_bump(words.bump_revision);
  std::uint64_t keys = 0;
  BackupHead head;
  read_whole(path, [&](const BackupPart& part) {
    if (const auto* begin = std::get_if<BackupHead>(&part)) {
      head = *begin;
    } else if (const auto* end = std::get_if<BackupEnd>(&part)) {
      keys = end->keys;
    }
  });
  const Revision revision = bumped_revision(head.revision, revision_bump_now(by));
  DataDirectory directory(place);
  begin(directory);
  std::string cluster;
  try {
    Restoration restoration(directory, words, revision);
    read_whole(path, [&](BackupPart&& part) { restoration.take(std::move(part)); });
    cluster = restoration.cluster().text;
  } catch (...) {
    remove_stores(directory);
    directory.remove(restoring_mark);
    throw;
  }
  directory.remove(restoring_mark);
  return {.head = std::move(head), .keys = keys, .revision = revision, .cluster = cluster};
}

int run_restore(Words words, const std::vector<std::string>& operands) {
  if (operands.size() != 2 || words.id.empty()) {
    throw BadUsage(
        "restore requires -id, a backup file and an empty directory: restore -id node0 "
        "store.backup ~/node0");
  }
  words.raft_address = address_of("-raddr", words.raft_address, 12000);
  words.http_address = address_of("-haddr", words.http_address, 11000);
  const Restored restored = restore(operands[0], operands[1], words);
  (words.json ? print_json : print_text)(restored, operands[1], words);
  warn_of_dropped_users(restored.head.dropped_users);
  return 0;
}

}  // namespace

void add_restore_command(CliCommand& graftd) {
  CliCommand& command = graftd.add_command(
      {.name = "restore",
       .operands = "-id ID FILE DATA-DIR",
       .summary = "create a new cluster from a backup",
       .text =
           "Writes the data directory of the new cluster's first node; other nodes then join it as "
           "usual. The new cluster has its own cluster ID, so its members cannot mix with those of "
           "the old one. FILE can also be an etcd snapshot from `etcdctl snapshot save`.",
       .examples = "graftd client snapshot save store.backup\n"
                   "graftd restore -id node0 store.backup ~/node0"});
  Words& words = command.make_state<Words>();
  declare(command, words);
  command.set_action(
      [&words](const Invocation& call) { return run_restore(words, call.operands); });
}

}  // namespace graftd
