// `graftd export`: writes a backup from the directory of a stopped node, or from an archive.
#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/cli/terminal/progress.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/node/cluster/etcd_directory.hpp"
#include "cmd/node/cluster/open_store.hpp"
#include "cmd/node/cluster/revision_bump.hpp"
#include "cmd/node/storage/backup_file.hpp"
#include "cmd/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/time_format.hpp"
#include "store/archive/state.hpp"
#include "store/archive/verify.hpp"
#include "store/etcd/fence.hpp"
#include "store/files/private_file.hpp"
#include "store/log/repair.hpp"
#include "store/state/salvage.hpp"
#include "store/state/value_files.hpp"
#include "store/state/wipe.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <system_error>
#include <unistd.h>

namespace graftd::restore {
namespace {

namespace files = std::filesystem;
using formation::Record;
using store::state::FinalState;

struct ExportFlags {
  bool salvage = false;
  bool json = false;
  When at;
};

bool is_database_file(const std::string& name) {
  return std::ranges::contains(store::state::store_files, name) || store::log::is_set_aside(name);
}

// A temporary copy of a node's files, on which SQLite can work without touching the original.
class WorkingCopy {
 public:
  explicit WorkingCopy(const std::string& beside) : path_(beside + ".XXXXXX") {
    if (mkdtemp(path_.data()) == nullptr) {
      throw std::runtime_error(
          fmt::format("cannot write {}: {}", beside, std::generic_category().message(errno)));
    }
  }

  ~WorkingCopy() {
    std::error_code ignored;
    files::remove_all(path_, ignored);
  }

  WorkingCopy(const WorkingCopy&) = delete;
  WorkingCopy& operator=(const WorkingCopy&) = delete;

  void copy_from(const store::DataDirectory& source) const {
    for (const std::string& name : source.list()) {
      const files::path copy = files::path(path_) / name;
      // Existing value files are never written, so a link will do where it is possible.
      const bool needs_copy = store::state::is_value_file(name)
                                  ? link(source.path_of(name).c_str(), copy.c_str()) != 0
                                  : is_database_file(name);
      std::error_code error;
      if (needs_copy && files::copy_file(source.path_of(name), copy, error)) {
        files::permissions(copy, files::perms::owner_read | files::perms::owner_write, error);
      }
      if (error) {
        throw std::runtime_error(
            fmt::format("cannot copy {} to {}: {}; an export needs room for a temporary copy of "
                        "the directory beside FILE",
                        source.path_of(name),
                        path_,
                        error.message()));
      }
    }
  }

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

void check_fence(const store::DataDirectory& directory,
                 const Record& record,
                 const ExportFlags& flags,
                 boost::json::array& losses) {
  // Until graftd has a store, the file may be etcd's only database.
  const bool has_store =
      record.stage != Record::Stage::converting && node::has_store_files(directory.path());
  if (const auto damage =
          has_store ? store::etcd::find_fence_damage(directory.path()) : std::nullopt) {
    if (!flags.salvage) {
      throw std::runtime_error(*damage + store::etcd::fence_damage_advice);
    }
    losses.emplace_back(to_valid_utf8(*damage + "; it has none of graftd's data"));
  } else if (store::etcd::has_unfenced_database(directory.path())) {
    throw std::runtime_error(
        fmt::format("{} is a database of etcd, which may be newer than graftd's data; take a "
                    "snapshot with etcd, or move that file away if graftd's data is current",
                    directory.path_of(store::etcd::database_file)));
  }
}

void require_complete_store(const store::DataDirectory& directory,
                            const ExportFlags& flags,
                            boost::json::array& losses) {
  Record record;
  try {
    directory.check_format();
    record = node::read_record(directory);
  } catch (const store::StoreError&) {
    if (!flags.salvage) {
      throw;
    }
  }
  check_fence(directory, record, flags, losses);
  if (record.stage == Record::Stage::converting ||
      (record.relies_on_etcd() && !flags.salvage && !directory.contains("identity"))) {
    throw std::runtime_error(
        fmt::format("graftd has not served from {}; export the other members, and only if it has "
                    "served on none, let etcd start again with `{}`",
                    directory.path(),
                    store::etcd::unfence_command(directory.path())));
  }
  if (record.stage == Record::Stage::restoring || record.has_obsolete_store() ||
      !node::has_store_files(directory.path())) {
    throw std::runtime_error(
        directory.path() +
        " has only the remains of an interrupted restore or join; export another member");
  }
}

FinalState read_state(const std::string& member,
                      const std::string& file,
                      const ExportFlags& flags,
                      boost::json::array& losses) {
  const store::DataDirectory original(member);
  require_complete_store(original, flags, losses);
  cli::raise_open_file_limit();  // All value files stay open.
  const WorkingCopy copy(file);
  copy.copy_from(original);
  const auto about_original = [&](const std::string& message) {
    return boost::replace_all_copy(message, copy.path(), member);
  };
  try {
    store::DataDirectory directory(copy.path());
    if (!flags.salvage) {
      return store::state::read_final_state(directory);
    }
    return store::state::salvage_final_state(directory, [&](const std::string& loss) {
      losses.emplace_back(to_valid_utf8(about_original(loss)));
    });
  } catch (const store::StoreError& error) {
    throw std::runtime_error(about_original(error.what()));
  }
}

void print_result(const FinalState& state,
                  const std::string& file,
                  const ExportFlags& flags,
                  const boost::json::array& losses) {
  const std::uint64_t revision = state.store.revisions().current.value;
  if (flags.json) {
    std::cout << boost::json::object{{"cluster", to_valid_utf8(state.cluster.text)},
                                     {"term", state.position.term.value},
                                     {"index", state.position.index.value},
                                     {"revision", revision},
                                     {"keys", state.store.size()},
                                     {"losses", losses}}
              << "\n";
    return;
  }
  for (const boost::json::value& loss : losses) {
    std::cout << "Damage: " << escape_controls(loss.get_string()) << "\n";
  }
  const std::string of_cluster =
      state.cluster.text.empty() ? "" : " of cluster " + escape_controls(state.cluster.text);
  std::cout << fmt::format(
      "Exported {} {}{} at revision {} to {}.\nThe log ends at term {}, index {}.\n",
      state.store.size(),
      state.store.size() == 1 ? "key" : "keys",
      of_cluster,
      revision,
      file,
      state.position.term.value,
      state.position.index.value);
  if (losses.empty()) {
    std::cout
        << "To lose no write, stop all members and export each. Take the file with the highest "
           "term and, among those, the highest index. If a disk was rolled back to an older copy, "
           "ignore the terms, and compare the keys.\n";
  } else {
    std::cout << "This file may be incomplete, so prefer the export of an undamaged member. On "
                 "etcd, restore it with --bump-revision and --mark-compacted.\n";
  }
}

void reject_file_inside(const std::string& directory, const std::string& file) {
  std::error_code ignored;
  if ((files::weakly_canonical(files::absolute(file), ignored).string() + "/")
          .starts_with(files::canonical(directory).string() + "/")) {
    throw cli::UsageError(fmt::format(
        "{} is in the directory to export, which is never modified; choose another file", file));
  }
}

// A database of etcd differs from a backup in that it does not end with a checksum.
void reject_overwriting_data(const std::string& file) {
  std::error_code ignored;
  if (files::is_regular_file(file, ignored) && !files::is_empty(file, ignored) &&
      !store::archive::is_intact_base(file)) {
    throw cli::UsageError(file + " exists and is not a backup; choose another file");
  }
}

// Returns the records of a base's users, roles and authentication settings, or nullopt if they are
// unreadable. Damage to a base that an export does not need must not make it fail.
std::optional<std::string> read_auth_records(const std::string& base_path) {
  try {
    const store::InputFile input(base_path);
    const store::etcd::BoltFile bolt(input.bytes());
    std::string records;
    for (const char* bucket : {"auth", "authRoles", "authUsers"}) {
      bolt.for_each(bucket, [&](auto key, auto value) {
        if (key != "authRevision") {  // Logins advance it too.
          records.append(key).append(value);
        }
      });
    }
    return records;
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }
}

// Returns a warning if the source may have had other users at `moment` than its base has.
std::optional<std::string> users_warning(const store::archive::Archive& archive,
                                         const store::archive::Moment& moment) {
  const store::archive::ArchiveFile& base = *moment.base;
  const std::optional<std::string> records = read_auth_records(archive.path_of(base));
  for (const store::archive::ArchiveFile& later : archive.files()) {
    if (!later.is_base || later.time <= base.time) {
      continue;
    }
    const std::optional<std::string> later_records = read_auth_records(archive.path_of(later));
    if (later_records && later_records != records) {
      return fmt::format(
          "The users, roles or authentication settings changed between {0} and {1}, and this file "
          "has the earlier ones. For the later ones, with the keys of that time, use -at {1}",
          format_rfc3339_us(base.time),
          format_rfc3339_us(later.time));
    }
    if (later.to != moment.revision) {
      break;
    }
  }
  return std::nullopt;
}

void warn_about_users(const store::archive::Archive& archive,
                      const store::archive::Moment& moment,
                      const When& at) {
  if (at.revision ? moment.base->to >= *at.revision : moment.base->time > *at.time) {
    std::cerr << "graftd export: No snapshot precedes that moment, so the users, roles and "
                 "authentication settings are from a later time. Check them.\n";
  }
  if (const std::optional<std::string> warning = users_warning(archive, moment)) {
    std::cerr << "graftd export: " << *warning << "\n";
  }
}

// How far a restore must advance the revision.
struct Bump {
  std::uint64_t amount = 0;
  // `graftd restore` gets that far by itself. Its default is safer than the number, whose margin
  // would put the revision ahead of the clock.
  bool is_default_enough = false;
};

// Clients may have seen any revision in the archive, some that it has missed, and those of an
// earlier restore. The bump follows the clock in order to pass them all.
Bump choose_bump(const store::archive::Archive& archive, const store::archive::Moment& moment) {
  const kv::BumpRevision clock = node::make_revision_bump(0);
  const auto highest = std::ranges::max(archive.files(), {}, &store::archive::ArchiveFile::to);
  const Revision unused =
      kv::restored_revision(highest.to, highest.time.time_since_epoch().count(), clock);
  const Revision by_default =
      kv::restored_revision(moment.revision, moment.time.time_since_epoch().count(), clock);
  Bump bump{.amount = unused.value - moment.revision.value,
            .is_default_enough = by_default >= unused};
  // A source that is level with the clock may overtake it before the operator has stopped it. The
  // margin is small, because a later restore that follows the clock is safe only once the clock has
  // passed it, which takes 200 s.
  constexpr std::uint64_t margin = 10'000'000;
  if (unused.value - highest.to.value < margin) {
    bump.amount += margin;
  }
  return bump;
}

int export_archive(const ExportFlags& flags, const cli::Invocation& invocation) {
  const std::string& file = invocation.operands[1];
  cli::Progress progress(invocation.streams, "Reading " + invocation.operands[0]);
  store::archive::Archive archive(invocation.operands[0], progress.callback());
  reject_file_inside(archive.path(), file);
  reject_overwriting_data(file);
  const store::archive::Moment moment = archive.find(flags.at);
  store::PrivateFileWriter output(file);
  const std::size_t keys =
      export_snapshot(archive, moment, [&](std::string_view bytes) { output.write(bytes); });
  output.commit();
  progress.clear();
  const Bump bump = choose_bump(archive, moment);
  const std::string time = format_rfc3339_us(moment.time);
  const std::string users_time = format_rfc3339_us(moment.base->time);
  std::cerr << (moment.caveat.empty() ? "" : "graftd export: " + moment.caveat + "\n");
  if (!flags.at.is_latest()) {
    warn_about_users(archive, moment, flags.at);
  }
  if (flags.at.is_latest() && archive.spans().size() > 1) {
    std::cerr << fmt::format(
        "graftd export: This state follows a gap, because {}. For the state before that, add -at "
        "{}\n",
        archive.describe_gap_before(*moment.span),
        format_rfc3339_us((moment.span - 1)->back().time));
  }
  if (const auto warning = node::revision_lead_warning({moment.revision.value + bump.amount})) {
    std::cerr << "graftd export: After the bump, " << *warning << "\n";
  }
  if (flags.json) {
    std::cout << boost::json::object{{"revision", moment.revision.value},
                                     {"time", time},
                                     {"keys", keys},
                                     {"users_time", users_time},
                                     {"bump_revision", bump.amount},
                                     {"caveat", moment.caveat}}
              << "\n";
    return 0;
  }
  std::string origin;
  if (!archive.is_backup()) {
    if (flags.at.is_latest()) {
      origin = fmt::format(" The archive ends there, at {}.", time);
    }
    origin +=
        fmt::format("\nIts users and roles are from {}, when its base was saved.", users_time);
  }
  std::cout << fmt::format(
      "Exported {0} {1} at revision {2} to {3}.{4}\n"
      "Stop all members, and restore it on each with its own name, directory and peer URLs:\n"
      "  etcdutl snapshot restore {3} --bump-revision {5} --mark-compacted \\\n"
      "      --name NAME --data-dir DIR --initial-cluster NAME=URL,... "
      "--initial-advertise-peer-urls URL\n"
      "or, for graftd:\n"
      "  graftd restore -id NAME{6} -initial-cluster NAME=URL,... {3} DIR\n"
      "Then start the members. The bump of the revision makes all clients read their keys again.\n"
      "Use the same file and the same bump on every member, or etcd's members diverge.\n"
      "If you later restore the whole cluster again, export again first, to get a new bump.\n"
      "With etcd 3.4, use etcdctl without --bump-revision and --mark-compacted, and restart all "
      "clients.\n",
      keys,
      keys == 1 ? "key" : "keys",
      moment.revision.value,
      cli::shell_quote(file),
      origin,
      bump.amount,
      bump.is_default_enough ? "" : fmt::format(" -bump-revision {}", bump.amount));
  return 0;
}

// A backup is read as an archive with one base.
bool is_archive(const std::string& path) {
  if (std::error_code ignored; files::is_regular_file(path, ignored)) {
    return !store::etcd::is_fence(path);
  }
  try {
    return !store::archive::list_files(path).empty();
  } catch (const store::archive::ArchiveError&) {
    return false;  // The error for a data directory follows.
  }
}

int run_export(const ExportFlags& flags, const cli::Invocation& invocation) {
  const std::vector<std::string>& operands = invocation.operands;
  if (operands.size() != 2) {
    throw cli::UsageError(
        "export requires a data directory or an archive, and a file: export ~/node0 store.backup");
  }
  if (!flags.at.is_latest() || is_archive(operands[0])) {
    if (flags.salvage) {
      throw cli::UsageError("-salvage applies only to the data directory of a node");
    }
    return export_archive(flags, invocation);
  }
  node::reject_part_of_directory(operands[0]);
  const std::string member = store::member_directory(operands[0]);
  const std::string& file = operands[1];
  if (std::error_code ignored;
      !node::has_store_files(member) && !files::exists(member + "/" + node::record_file, ignored)) {
    throw std::runtime_error(fmt::format(
        "{} has no data of graftd, or is not readable; give the data directory of a stopped node",
        member));
  }
  reject_file_inside(member, file);
  reject_overwriting_data(file);
  store::PrivateFileWriter output(file);
  boost::json::array losses;
  const FinalState state = read_state(member, file, flags, losses);
  if (state.position.index == Index{} && state.store.size() == 0) {
    throw std::runtime_error(member +
                             " has not received its cluster's data yet; export another member");
  }
  node::write_backup(state.store, state.cluster, state.configuration, [&](std::string_view bytes) {
    output.write(bytes);
  });
  output.commit();
  print_result(state, file, flags, losses);
  return 0;
}

}  // namespace

void add_export_command(cli::Command& graftd) {
  cli::Command& command = graftd.add_command(
      {.name = "export",
       .operands = "DATA-DIR|ARCHIVE|BACKUP FILE",
       .summary = "write a backup from a stopped node, or from any moment of an archive",
       .description =
           "From an archive or a backup, writes an etcd snapshot of one moment, and prints the "
           "commands that restore it.\n"
           "From a data directory, applies the node's whole log, writes an etcd snapshot, and "
           "prints the last term and "
           "index. The directory is never modified. To lose no write, stop all members, and "
           "restore the file with the highest term and index, with `graftd "
           "restore` or with etcd's own etcdutl.",
       .examples = "graftd export -at 26h archive old.db\n"
                   "graftd export ~/node0 store.backup\n"
                   "graftd export -salvage ~/node0 store.backup"});
  ExportFlags& flags = command.make_state<ExportFlags>();
  command
      .option("at",
              flags.at,
              "the moment of an archive or a backup: a revision, a time such as "
              "2026-12-29T14:05:00Z, or 26h for 26 hours ago (default: the latest)",
              cli::parse_when)
      .placeholder("REVISION|TIME");
  command.flag("salvage",
               flags.salvage,
               "recover what is intact in a damaged directory, and list what is not");
  command.json_flag(flags.json, "print the result as one JSON object");
  command.set_action(
      [&flags](const cli::Invocation& invocation) { return run_export(flags, invocation); });
}

}  // namespace graftd::restore
