// `graftd etcdutl`: the commands `snapshot status` and `snapshot restore` of etcd's etcdutl.
#include "cmd/cli/parsing/command.hpp"
#include "cmd/restore/restore.hpp"
#include "cmd/subcommands.hpp"
#include "core/text/json_writer.hpp"
#include "store/input_file.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <iostream>

namespace graftd::restore {
namespace {

using store::etcd::SnapshotFile;

struct Flags {
  std::string write_out = "simple";
  RestoreOptions restore{.id = "default"};
  bool skip_hash_check = false;
  bool mark_compacted = false;
  std::string unused;
};

const std::string& file_operand(const cli::Invocation& invocation) {
  if (invocation.operands.size() != 1) {
    throw cli::UsageError("give exactly one snapshot file");
  }
  return invocation.operands.front();
}

// Rounds as etcdutl does.
std::string format_size(std::uint64_t bytes) {
  auto size = static_cast<double>(bytes) / 1000;
  const char* prefix = "kMGT";
  for (; size >= 1000 && prefix[1] != '\0'; ++prefix) {
    size /= 1000;
  }
  return fmt::format("{:.{}f} {}B", size, size < 10 ? 1 : 0, *prefix);
}

void print_status(const SnapshotFile& file, const std::string& format) {
  const std::uint32_t hash = file.hash();
  const std::uint64_t revision = file.summary().revisions.current.value;
  const std::uint64_t keys = file.summary().key_count;
  const std::uint64_t size = file.bolt().size();
  const std::string version = escape_controls(to_valid_utf8(file.summary().storage_version));
  if (format == "json") {
    std::cout << boost::json::object{{"hash", hash},
                                     {"revision", revision},
                                     {"totalKey", keys},
                                     {"totalSize", size},
                                     {"version", version}}
              << "\n";
  } else if (format == "fields") {
    std::cout << fmt::format(
        "\"Hash\" : {}\n\"Revision\" : {}\n\"Keys\" : {}\n\"Size\" : {}\n\"Version\" : {}\n",
        hash,
        revision,
        keys,
        size,
        version);
  } else if (format == "table") {
    std::cout << fmt::format(
        "{0}\n|   HASH   |    REVISION     | TOTAL KEYS | TOTAL SIZE | VERSION |\n{0}\n| {1:8x} | "
        "{2:15} | "
        "{3:10} | {4:>10} | {5:>7} |\n{0}\n",
        "+----------+-----------------+------------+------------+---------+",
        hash,
        revision,
        keys,
        format_size(size),
        version);
  } else if (format == "simple") {
    std::cout << fmt::format(
        "{:x}, {}, {}, {}, {}\n", hash, revision, keys, format_size(size), version);
  } else {
    throw cli::UsageError("--write-out must be simple, json, fields or table");
  }
}

int run_status(const Flags& flags, const std::string& path) {
  const store::InputFile input(path);
  try {
    print_status(SnapshotFile(input.bytes(), SnapshotFile::Checksum::verify_if_present),
                 flags.write_out);
  } catch (const store::etcd::CorruptFileError& error) {
    throw std::runtime_error(fmt::format("{} is not a valid snapshot: {}", path, error.what()));
  }
  return 0;
}

int run_restore(const Flags& flags, const std::string& path) {
  RestoreOptions options = flags.restore;
  if ((options.bump_revision != 0) != flags.mark_compacted) {
    throw cli::UsageError("--bump-revision and --mark-compacted require each other");
  }
  if (options.id == "default" && options.initial_cluster.empty()) {
    options.initial_cluster = "default=http://localhost:2380";
    std::cerr << "warning: without --name and --initial-cluster, this directory becomes a cluster "
                 "of its own, as in etcd; to restore several members, give each its --name\n";
  }
  options.file = path;
  if (options.data_directory.empty()) {
    options.data_directory = options.id + ".etcd";
  }
  options.checksum =
      flags.skip_hash_check ? SnapshotFile::Checksum::ignore : SnapshotFile::Checksum::require;
  restore(options);
  return 0;
}

void declare_restore_flags(cli::Command& command, Flags& flags) {
  RestoreOptions& options = flags.restore;
  command.option("data-dir", options.data_directory, "the directory to write (default NAME.etcd)")
      .placeholder("DIR");
  command.option("name", options.id, "the name of this member (default: default)")
      .placeholder("NAME");
  command
      .option("initial-cluster",
              options.initial_cluster,
              "NAME=PEER-URL of each member (default: with --name, those of the snapshot)")
      .placeholder("NAME=URL,...");
  command.flag("skip-hash-check",
               flags.skip_hash_check,
               "accept a file without a checksum, such as the db of an etcd member");
  command.option("bump-revision",
                 options.bump_revision,
                 "advance the revision by at least N (default: derived from the clock)",
                 0,
                 static_cast<std::int64_t>(json_safe_limit >> 1));
  command.flag("mark-compacted", flags.mark_compacted, "required with --bump-revision");
  for (const auto& [name, value] : {std::pair("initial-advertise-peer-urls", "URL,..."),
                                    std::pair("initial-cluster-token", "TOKEN"),
                                    std::pair("wal-dir", "DIR"),
                                    std::pair("initial-memory-map-size", "SIZE")}) {
    command.option(name, flags.unused, "accepted, but not needed").placeholder(value);
  }
}

}  // namespace

void add_etcdutl_command(cli::Command& graftd) {
  cli::Command& etcdutl =
      graftd.add_command({.name = "etcdutl",
                          .operands = "snapshot COMMAND FILE",
                          .summary = "inspect or restore a backup with the flags of etcd's etcdutl",
                          .description = "A binary or link named etcdutl runs this command. It "
                                         "restores for graftd; to go back to "
                                         "etcd, use etcd's own etcdutl.",
                          .examples = "graftd etcdutl snapshot status store.backup",
                          .env_prefix = ""});
  Flags& flags = etcdutl.make_state<Flags>();
  etcdutl.option("write-out", flags.write_out, "the format of the status")
      .placeholder("simple|json|fields|table");
  etcdutl.option("w", flags.write_out, "the same as -write-out").placeholder("FORMAT");
  etcdutl.require_subcommand();
  cli::Command& snapshot = etcdutl.add_command(
      {.name = "snapshot", .operands = "COMMAND FILE", .summary = "inspect or restore a backup"});
  snapshot.require_subcommand();
  snapshot.add_command({.name = "status",
                        .operands = "FILE",
                        .summary = "verify a backup and print its hash, revision, keys and size"},
                       [&flags](const cli::Invocation& invocation) {
                         return run_status(flags, file_operand(invocation));
                       });
  declare_restore_flags(
      snapshot.add_command({.name = "restore",
                            .operands = "FILE",
                            .summary = "write a member's data directory from a backup"},
                           [&flags](const cli::Invocation& invocation) {
                             return run_restore(flags, file_operand(invocation));
                           }),
      flags);
}

}  // namespace graftd::restore
