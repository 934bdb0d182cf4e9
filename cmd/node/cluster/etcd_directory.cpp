#include "cmd/node/cluster/etcd_directory.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "cmd/node/cluster/etcd_replay.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/cluster/revision_bump.hpp"
#include "cmd/node/options/sizing.hpp"
#include "core/text/byte_size.hpp"
#include "core/text/json_writer.hpp"
#include "store/etcd/fence.hpp"
#include "store/etcd/raft_state.hpp"
#include "store/etcd/snapshot_file.hpp"
#include "store/file.hpp"
#include "store/input_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <expected>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <sys/file.h>
#include <system_error>
#include <utility>

namespace graftd::node {
namespace {

namespace files = std::filesystem;
using store::etcd::SnapshotFile;
using Contents = EtcdDirectory::Contents;
using store::etcd::RaftState;

[[noreturn]] void refuse(const Options& options, const std::string& problem) {
  throw StartupError(
      1, fmt::format("cannot use {}, which was not modified: {}", options.data_directory, problem));
}

std::string wal_directory(const Options& options) {
  return options.etcd_wal_directory.empty() ? options.member_directory() + "/wal"
                                            : options.etcd_wal_directory;
}

// etcd creates its database before its log, also in a start that fails.
bool is_unused(const std::string& database) {
  try {
    const store::InputFile input(database);
    const SnapshotFile file(input.bytes(), SnapshotFile::Checksum::ignore);
    return file.summary().revisions.current == Revision{1} &&
           file.summary().users.state.users.empty();
  } catch (const std::runtime_error&) {
    return false;
  }
}

void check_v2_keys(const Options& options, const RaftState& raft, Contents& contents) {
  if (raft.v2_keys.empty()) {
    return;
  }
  const std::string keys =
      fmt::format("etcd has keys of the v2 API, such as {}",
                  escape_controls(raft.v2_keys.begin()->first.substr(0, 200).erase(0, 2)));
  if (options.etcd_serves_v2) {
    contents.refusals.push_back(
        keys +
        ", which graftd cannot serve; move their clients to the v3 API (for Patroni, from "
        "`etcd:` to `etcd3:`), and then remove --enable-v2");
  } else {
    contents.warnings.push_back(
        keys + "; they are not converted, because without --enable-v2 no client can use them");
  }
}

// Another service can sign JWTs with etcd's own key. Only the users without a password reveal that.
void check_jwt_users(const Options& options, const auth::AuthState& state, Contents& contents) {
  const auto user = std::ranges::find_if(
      state.users, [](const auto& entry) { return entry.second.password_hash.empty(); });
  if (options.etcd_accepts_jwts && state.auth_enabled && user != state.users.end()) {
    (options.client_cert_auth ? contents.warnings : contents.refusals)
        .push_back(fmt::format("user {} has no password, and may depend on JWTs, which graftd does "
                               "not accept; on etcd, give each client and an administrator a user "
                               "with a password or a certificate, and then set --auth-token=simple",
                               escape_controls(user->first)));
  }
}

void check_contents(const Options& options,
                    const store::etcd::Summary& data,
                    const RaftState& raft,
                    Contents& contents) {
  contents.refusals =
      find_size_problems(options,
                         data.live + (raft.is_restored ? kv::Cost{} : data.history) +
                             kv::Cost{.encoded = data.delete_bytes});
  check_v2_keys(options, raft, contents);
  check_jwt_users(options, data.users.state, contents);
  if (!data.alarms.all().empty() && !raft.is_restored) {
    contents.refusals.push_back(
        fmt::format("the alarm {} is active; with etcd running, remove its cause, run `etcdctl "
                    "alarm disarm`, and put any key before you stop it with SIGTERM",
                    name_of(data.alarms.all().front().type)));
  }
  std::set<std::string> names;
  for (const auto& [id, member] : raft.members) {
    if (!member.name.empty() && !names.insert(member.name).second) {
      contents.warnings.push_back(
          fmt::format("several members have the name {}; graftd needs another --name on each",
                      escape_controls(member.name)));
    }
    if (!are_valid_peer_urls(member.peer_urls)) {
      contents.refusals.push_back(fmt::format(
          "member {0:x} has no peer URL of the form http://host:port; with etcd running, run "
          "`etcdctl member update {0:x} --peer-urls=URL`",
          id));
    }
  }
  for (const std::string& user : data.users.dropped_passwords) {
    contents.refusals.push_back(fmt::format(
        "the password of user {} is not a bcrypt hash with a cost of at most {}; set it again on "
        "etcd with a lower --bcrypt-cost",
        escape_controls(user),
        bcrypt_cost_max));
  }
}

// After a bump by etcd's tool, the revision is the old one plus the amount. Only that sum is known
// and matters, so the amount is taken to be 1.
Revision choose_restored_revision(const store::etcd::Summary& data) {
  const std::uint64_t amount = data.is_bumped ? 1 : 0;
  return kv::restored_revision(
      {data.revisions.current.value - amount}, data.time_us, make_revision_bump(amount));
}

// Loads the database of a member that has run, and applies the requests that only its log has.
std::expected<void, std::string> load_and_replay(const Options& options,
                                                 const SnapshotFile& file,
                                                 const RaftState& raft,
                                                 Contents& contents) {
  const store::etcd::Summary& data = file.summary();
  const Revision revision = data.revisions.current;
  if (data.consistent_index < raft.snapshot_index ||
      (data.consistent_index == Index{} && revision > Revision{1})) {
    return std::unexpected(
        fmt::format("its log does not continue its database, which ends at entry {}",
                    data.consistent_index.value));
  }
  try {
    contents.store = file.load(std::nullopt);
    return replay_etcd_requests(
        raft.tail, data, options.replica.election_timeout, contents.store, contents.log);
  } catch (const store::etcd::CorruptFileError& error) {
    return std::unexpected(
        fmt::format("{}, which `etcdctl compaction {}` removes", error.what(), revision.value));
  }
}

// The error says why the data cannot be converted exactly, and what to do.
std::expected<void, std::string> convert(const Options& options,
                                         const SnapshotFile& file,
                                         const RaftState& raft,
                                         Contents& contents) {
  const store::etcd::Summary& data = file.summary();
  if (raft.is_restored) {
    const Revision restored = choose_restored_revision(data);
    contents.store = file.load(restored);
    if (const std::optional<std::string> warning = revision_lead_warning(restored)) {
      contents.warnings.push_back(*warning);
    }
    return {};
  }
  if (data.consistent_index > raft.last_index) {
    return std::unexpected(fmt::format(
        "its log ends at entry {}, before its database at entry {}, so the log is damaged and the "
        "latest writes may be missing; to accept that loss, pass the database to `graftd restore`",
        raft.last_index.value,
        data.consistent_index.value));
  }
  if (const auto replayed = load_and_replay(options, file, raft, contents); !replayed) {
    return std::unexpected(replayed.error() +
                           "; start etcd on all members, stop its clients, put any key, and "
                           "stop etcd with SIGTERM");
  }
  return {};
}

Contents read_contents(const Options& options, const std::string& database, bool loads_data) {
  const store::InputFile input(database);
  const SnapshotFile file(
      input.bytes(),
      SnapshotFile::Checksum::ignore,
      store::make_file(store::FileDescriptor(input.duplicate_descriptor()), database));
  const store::etcd::Summary& data = file.summary();
  const RaftState raft =
      store::etcd::read_raft_state(files::path(database).parent_path(),
                                   wal_directory(options),
                                   data.consistent_index,
                                   [&](std::uint64_t id) { return data.knows_member(id); });
  const Digest source =
      combine_digests(raft.is_restored ? data.digest : Digest{}, {raft.cluster_id});
  Contents contents{.log = {.source_id = source.value | 1,
                            .member_id = raft.member_id,
                            .last_term = raft.last_term,
                            .last_index = raft.last_index,
                            .commit_index = raft.commit_index,
                            .members = raft.members,
                            .is_restored = raft.is_restored,
                            .is_fenced = database.ends_with(store::etcd::fenced_database_file)},
                    .description = fmt::format(
                        "{}member {:x} of {} in cluster {:x}: a database at revision {} that needs "
                        "{} of memory, and a log that continues to term {} and index {}",
                        raft.is_restored ? "restored " : "",
                        raft.member_id,
                        raft.members.size(),
                        raft.cluster_id,
                        data.revisions.current.value,
                        format_bytes((data.live + data.history).memory),
                        raft.last_term.value,
                        raft.last_index.value),
                    .cluster_version = data.cluster_version,
                    .alarms = data.alarms};
  check_contents(options, data, raft, contents);
  if (loads_data && contents.refusals.empty()) {
    if (const auto converted = convert(options, file, raft, contents); !converted) {
      contents.obstacle = converted.error();
    }
    contents.log.is_convertible = !contents.obstacle;
  }
  return contents;
}

}  // namespace

void reject_part_of_directory(const std::string& data_directory) {
  const bool is_fence = store::etcd::is_fence(data_directory);
  std::error_code ignored;
  if (is_fence ||
      files::exists(files::path(data_directory) / store::etcd::database_file, ignored)) {
    throw StartupError(
        1,
        fmt::format("cannot use {}, which was not modified: {}",
                    data_directory,
                    is_fence
                        ? store::etcd::fence_explanation
                        : "it is the subdirectory `member` of a data directory; use its parent"));
  }
}

std::string find_etcd_database(const Options& options, const formation::Record& record) {
  const std::string member = options.member_directory();
  const std::string database = member + "/" + store::etcd::database_file;
  const std::string fenced = member + "/" + store::etcd::fenced_database_file;
  const bool is_converting = record.stage == formation::Record::Stage::converting;
  const bool has_store = !is_converting && has_store_files(member);
  if (const auto damage = has_store ? store::etcd::find_fence_damage(member) : std::nullopt) {
    refuse(options, *damage + store::etcd::fence_damage_advice);
  }
  const bool is_unfenced = store::etcd::has_unfenced_database(member);
  if (const std::string file = store::etcd::find_file_in_fence(member); !file.empty()) {
    refuse(options,
           fmt::format("{} was put in the place of etcd's database, where graftd does not read it; "
                       "move it out, and pass it to `graftd restore` if you want its data",
                       file));
  }
  if (is_unfenced && has_store) {
    refuse(options,
           fmt::format(
               "it has the data of both etcd and graftd, and only you know which is current; for "
               "graftd's, move {} out of it; for etcd's, move out everything in {} except `snap` "
               "and `wal`, and lose graftd's writes",
               database,
               member));
  }
  if (std::error_code ignored; is_unfenced && files::exists(fenced, ignored) &&
                               !files::equivalent(database, fenced, ignored)) {
    refuse(options,
           fmt::format("it has two databases of etcd, {0} and the earlier {1}; move the second out "
                       "of it if etcd has run on the first, and otherwise run `{2}`",
                       database,
                       fenced,
                       store::etcd::unfence_command(member)));
  }
  if (!is_unfenced && !is_converting &&
      (has_store || record.has_seen_cluster || store::etcd::has_fence(member))) {
    return record.relies_on_etcd() ? fenced : "";
  }
  const bool has_wal = store::etcd::has_wal(wal_directory(options));
  if (!has_wal && !is_converting && (!is_unfenced || is_unused(database))) {
    return "";
  }
  if (!options.policy.converts_etcd_data) {
    refuse(options,
           "it has etcd's data; start `graftd etcd` on it with etcd's flags, or restore a snapshot "
           "into another directory");
  }
  if (!has_wal) {
    refuse(options,
           fmt::format("it has etcd's database, but {} has no log, so the latest writes may be "
                       "missing; give the --wal-dir that etcd had, or accept that loss and pass "
                       "the database to `graftd restore`",
                       wal_directory(options)));
  }
  if (!is_unfenced && !is_converting) {
    refuse(options,
           fmt::format("{} has etcd's log, but there is no {}; check --data-dir, or move that log "
                       "aside to start without data",
                       wal_directory(options),
                       database));
  }
  return is_unfenced ? database : fenced;
}

// SQLite's pages and its WAL add a little to the encoded size.
std::vector<std::string> find_size_problems(const Options& options, kv::Cost size) {
  std::vector<std::string> problems;
  if (size.memory > options.quota_bytes) {
    problems.push_back(describe_memory_shortage(options, size.memory) + ", or compact etcd");
  }
  const std::uint64_t needed = size.encoded + size.encoded / 8 + options.replica.disk_reserve;
  if (const std::uint64_t free = cli::free_disk_bytes(options.member_directory()); free < needed) {
    problems.push_back(
        fmt::format("graftd needs {} on the disk beside etcd's files, but only {} are free; free "
                    "some space, or compact and defragment etcd",
                    format_bytes(needed),
                    format_bytes(free)));
  }
  return problems;
}

EtcdDirectory::EtcdDirectory(const Options& options, std::string database)
    : options_(options),
      database_(std::move(database)),
      lock_(open(database_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)) {
  std::error_code error(errno, std::generic_category());
  if (!lock_ || !files::is_regular_file(database_, error)) {
    throw StartupError(1,
                       fmt::format("cannot read etcd's database {}: {}; check the file, and run "
                                   "graftd as the user who ran etcd",
                                   database_,
                                   error ? error.message() : "it is not a regular file"));
  }
  is_in_use_ = flock(lock_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

Contents EtcdDirectory::read_for_conversion() const {
  if (is_in_use_) {
    refuse(options_, "etcd is still running on it; stop etcd first");
  }
  Contents contents = read();
  if (!contents.refusals.empty()) {
    refuse(options_, fmt::format("{}", fmt::join(contents.refusals, "; also, ")));
  }
  return contents;
}

Contents EtcdDirectory::read() const {
  const auto describe = [](const std::string& subject, const std::exception& error) {
    return fmt::format(
        "{} is damaged, and was not modified: {}; start etcd, and replace this member there if it "
        "fails too",
        subject,
        error.what());
  };
  try {
    return read_contents(options_, database_, !is_in_use_);
  } catch (const store::etcd::CorruptFileError& error) {
    throw MalformedDatabaseError(describe("etcd's database " + database_, error));
  } catch (const store::CorruptionError& error) {
    throw StartupError(1, describe("etcd's directory " + options_.member_directory(), error));
  }
}

}  // namespace graftd::node
